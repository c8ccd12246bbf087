#!/usr/bin/env bash
# Prometheus silently sends no native histograms by remote write 2.0 unless `send_native_histograms` is set.
#
# Seen with Prometheus 3.16.0. Its reference of the configuration says that the option has no effect with 2.0, where histograms are always
# sent. They are not: floats arrive, the histograms do not, and nothing is logged or counted as failed or dropped.
#
# What follows for senders: docs/metrics.md sets the option for both versions.
#
# Builds Prometheus from its Go module in a temporary folder, which takes a few minutes, and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill ${server:-} 2>/dev/null || true; wait; rm -rf "$folder"' EXIT
export GOMODCACHE="$folder/modules" GOCACHE="$folder/cache" GOFLAGS=-modcacherw GOWORK=off CGO_ENABLED=0
cd "$folder"
go mod download github.com/prometheus/prometheus@v0.316.0
cp -r modules/github.com/prometheus/prometheus@v0.316.0 source
grep -F 'this option is noop (always true)' source/docs/configuration/configuration.md
go build -C source -tags remove_all_sd -gcflags='all=-N -l -dwarf=false' -o "$folder/prometheus" ./cmd/prometheus 2>build.log

# It scrapes itself, and writes its own histograms back to itself twice, under two new job names.
address=127.0.0.1:$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
cat >prometheus.yaml <<YAML
global: { scrape_interval: 1s, scrape_native_histograms: true }
scrape_configs: [{ job_name: self, static_configs: [{ targets: ["$address"] }] }]
remote_write:
YAML
for queue in "default" "explicit, send_native_histograms: true"; do
    cat >>prometheus.yaml <<YAML
  - { name: $queue, url: "http://$address/api/v1/write", protobuf_message: io.prometheus.write.v2.Request,
      queue_config: { batch_send_deadline: 1s },
      write_relabel_configs: [{ source_labels: [job], regex: self, action: keep }, { target_label: job, replacement: ${queue%%,*} }] }
YAML
done
./prometheus --config.file=prometheus.yaml --web.listen-address="$address" --web.enable-remote-write-receiver 2>prometheus.log &
server=$!
sleep 30
count() {
    curl -sS "http://$address/api/v1/query" --data-urlencode "query=count($1) or vector(0)" |
        python3 -c 'import json, sys; print(json.load(sys.stdin)["data"]["result"][0]["value"][1])'
}
floats=$(count 'up{job="default"}')
default=$(count 'histogram_count(prometheus_http_request_duration_seconds{job="default"})')
explicit=$(count 'histogram_count(prometheus_http_request_duration_seconds{job="explicit"})')
echo "by default: $floats series of up, $default histograms; with the option: $explicit histograms"
if [ "$floats" -eq 0 ] || [ "$default" -ne 0 ] || [ "$explicit" -eq 0 ]; then
    echo "the behaviour has changed" >&2
    exit 1
fi
echo "as described"

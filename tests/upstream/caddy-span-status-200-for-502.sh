#!/usr/bin/env bash
# Caddy's span says 200, and no error, for a request that Caddy answered with 502.
#
# Seen with Caddy 2.11.2. When the backend of `reverse_proxy` cannot be reached, the client gets 502 and the access log has 502,
# but the request's only span has `http.response.status_code` 200 and an unset status. Error rates made from its spans stay at 0
# during an outage.
#
# Installs Caddy from conda-forge in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
caddy=
trap '[ -z "$caddy" ] || kill "$caddy" 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create --quiet --yes --prefix "$folder/env" --channel conda-forge caddy=2.11.2
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
cat > Caddyfile <<CADDY
{
    admin off
}
http://127.0.0.1:$port {
    bind 127.0.0.1
    tracing
    reverse_proxy 127.0.0.1:1
}
CADDY
HOME=$folder OTEL_TRACES_EXPORTER=console OTEL_BSP_SCHEDULE_DELAY=100 env/bin/caddy run --config Caddyfile > spans.json 2> caddy.log &
caddy=$!
answered=$(curl --silent --retry 20 --retry-connrefused --retry-delay 1 --retry-max-time 3 --output /dev/null --write-out '%{http_code}' "http://127.0.0.1:$port/")
for _ in $(seq 50); do [ -s spans.json ] && break; sleep 0.1; done
seen=$(head -n 1 spans.json | python3 -c '
import json, sys
span = json.load(sys.stdin)
codes = [one["Value"]["Value"] for one in span["Attributes"] if one["Key"] == "http.response.status_code"]
print(codes[0], span["Status"]["Code"])')
echo "the client got $answered; the span says $seen"
[ "$answered $seen" = "502 200 Unset" ]

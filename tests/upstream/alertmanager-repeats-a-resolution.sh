#!/usr/bin/env bash
# Alertmanager tells a webhook twice that an alert has resolved, if its source resends the resolution just before other news of the group.
#
# Seen with Debian's Alertmanager 0.25.0. Rule evaluators resend a resolved alert for 15 minutes. A resend alone causes no message, but it puts
# the alert back into its group. Output: "a firing, b firing", "a resolved, b firing", "a resolved, b resolved".
#
# What follows for Outrigger: its own webhooks list a resolution once. docs/reference/rules.md names the difference.
#
# Unpacks the Debian package in a temporary folder, and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill ${server:-} 2>/dev/null || true; wait; rm -rf "$folder"' EXIT
cd "$folder"
apt-get download -qq prometheus-alertmanager=0.25.0-1+b4 2>/dev/null
dpkg-deb --extract prometheus-alertmanager_*.deb .
# The folder of its templates is compiled in. This makes the path relative.
LC_ALL=C sed -i 's|/usr/share/prometheus/alertmanager|usr//share/prometheus/alertmanager|g' usr/bin/prometheus-alertmanager

port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }
manager=$(port) hook=$(port)
cat >config.yml <<YAML
route: { receiver: hook, group_by: [alertname], group_wait: 1s, group_interval: 3s }
receivers: [{ name: hook, webhook_configs: [{ url: "http://127.0.0.1:$hook" }] }]
YAML
usr/bin/prometheus-alertmanager --config.file=config.yml --storage.path=data --cluster.listen-address= \
    --web.listen-address="127.0.0.1:$manager" 2>log &
server=$!
curl -sS --retry 20 --retry-delay 1 --retry-connrefused "http://127.0.0.1:$manager/-/ready" >/dev/null 2>&1

python3 - "$manager" "$hook" <<'PYTHON'
import http.server, json, sys, time, urllib.request

told = []

class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        alerts = json.loads(self.rfile.read(int(self.headers["content-length"])))["alerts"]
        told.append(", ".join(sorted(f"{alert['labels']['name']} {alert['status']}" for alert in alerts)))
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass

hook = http.server.HTTPServer(("127.0.0.1", int(sys.argv[2])), Hook)
hook.timeout = 20

def at(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))

def send(**ends):
    alerts = [{"labels": {"alertname": "Down", "name": name}, "startsAt": start, "endsAt": end} for name, end in ends.items()]
    url, headers = f"http://127.0.0.1:{sys.argv[1]}/api/v2/alerts", {"content-type": "application/json"}
    urllib.request.urlopen(urllib.request.Request(url, json.dumps(alerts).encode(), headers))
    hook.handle_request()
    time.sleep(1)

start, later = at(-60), at(600)
send(a=later, b=later)
ended = at(-1)
send(a=ended)
send(a=ended, b=at(-1))
print(told)
sys.exit(told != ["a firing, b firing", "a resolved, b firing", "a resolved, b resolved"])
PYTHON

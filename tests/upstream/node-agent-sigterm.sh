#!/usr/bin/env bash
# A Node service that is measured by OpenTelemetry's agent no longer ends on SIGTERM: it goes on serving, and unmeasured.
#
# Seen with @opentelemetry/auto-instrumentations-node 0.81.2 and Node 20. Without the agent a server without a handler of its own ends at
# once on SIGTERM. Loaded by `--require …/register`, the agent answers the signal by ending its own telemetry, and Node then leaves the
# process running. So each rollout waits until the service is killed, and the requests of that time are in no trace.
#
# Installs the package in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill -9 "$server" 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
npm init --yes >/dev/null
npm install --silent --ignore-scripts --no-audit --no-fund @opentelemetry/api@1.9.0 @opentelemetry/auto-instrumentations-node@0.81.2
cat > server.js <<'JAVASCRIPT'
const server = require('node:http').createServer((_, response) => response.end('served'));
server.listen(0, '127.0.0.1', () => require('node:fs').writeFileSync('port', String(server.address().port)));
JAVASCRIPT
export OTEL_TRACES_EXPORTER=none OTEL_METRICS_EXPORTER=none OTEL_LOGS_EXPORTER=none OTEL_NODE_RESOURCE_DETECTORS=none

# Starts the server with these options of Node, sends SIGTERM, and says what a request gets three seconds later.
after_sigterm() {
  rm -f port
  node "$@" server.js &
  server=$!
  until [ -s port ]; do sleep 0.1; done
  kill -TERM "$server"
  sleep 3
  curl --silent --max-time 5 "http://127.0.0.1:$(cat port)/" || echo "nobody listens"
  kill -9 "$server" 2>/dev/null || true
  wait "$server" 2>/dev/null || true
  server=
}

without=$(after_sigterm)
with=$(after_sigterm --require @opentelemetry/auto-instrumentations-node/register)
echo "without the agent: $without"
echo "with the agent:    $with"
[ "$without" = "nobody listens" ] && [ "$with" = served ] || { echo "the behaviour has changed"; exit 1; }
echo "as described"

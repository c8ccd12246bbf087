#!/usr/bin/env bash
# OpenTelemetry's SDK for JavaScript records the timeout of a `fetch` as an exception of the type "23".
#
# Seen with @opentelemetry/sdk-trace-base 2.12.2 and Node 20. `recordException` prefers the `code` of an error to its name, and a
# `DOMException` has a numeric one. The name, `TimeoutError`, is left only in the first line of the stack trace. Headlines of findings
# take it from there.
#
# Installs the package in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init --yes >/dev/null
npm install --silent --ignore-scripts --no-audit --no-fund @opentelemetry/api@1.9.0 @opentelemetry/sdk-trace-base@2.12.2
cat > record.js <<'JAVASCRIPT'
const { BasicTracerProvider } = require('@opentelemetry/sdk-trace-base');
const signal = AbortSignal.timeout(1);
setTimeout(() => {
  const span = new BasicTracerProvider().getTracer('shop').startSpan('call');
  span.recordException(signal.reason);
  console.log(`${signal.reason.name} is recorded as ${span.events[0].attributes['exception.type']}`);
}, 100);
JAVASCRIPT
seen=$(node record.js)
echo "$seen"
[ "$seen" = "TimeoutError is recorded as 23" ] || { echo "the behaviour has changed"; exit 1; }
echo "as described"

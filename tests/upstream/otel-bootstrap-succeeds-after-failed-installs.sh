#!/bin/sh
# opentelemetry-instrumentation 0.67b1: `opentelemetry-bootstrap --action=install` exits with 0 although pip has failed for every package,
# as happens when the package index is unreachable or lags behind a release. An image build passes, and Flask is not instrumented.
#
# Output seen:
#   bootstrap exit code: 0
#   Flask instrumentation: missing
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
python3 -m venv venv
venv/bin/pip install --quiet --disable-pip-version-check flask==3.1.2 opentelemetry-instrumentation==0.67b1
code=0
PIP_NO_INDEX=1 venv/bin/opentelemetry-bootstrap --action=install > log 2>&1 || code=$?
grep -q 'No matching distribution found for opentelemetry-instrumentation-flask' log
state=installed
venv/bin/pip show opentelemetry-instrumentation-flask > /dev/null 2>&1 || state=missing
echo "bootstrap exit code: $code"
echo "Flask instrumentation: $state"
test "$code $state" = "0 missing"

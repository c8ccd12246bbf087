#!/usr/bin/env bash
# A gauge of OpenTelemetry for Python that is set to NaN goes on sending the value before, with new times.
#
# Seen with opentelemetry-sdk 1.45.0. A service that says "I do not know" by `gauge.set(float("nan"))`, as it would in Prometheus'
# client, keeps showing its last good value: the call is ignored with a warning in the service's own log, and each later export
# repeats the old point with a new time, as if it had been measured again. A receiver cannot tell it from a fresh one.
#
# Installs the package in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/venv"
"$folder/venv/bin/pip" install --quiet --disable-pip-version-check opentelemetry-sdk==1.45.0
"$folder/venv/bin/python" - <<'PYTHON'
import math
import time
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader

reader = InMemoryMetricReader()
gauge = MeterProvider(metric_readers=[reader]).get_meter("shop").create_gauge("queue.length")

def exported():
    data = reader.get_metrics_data()
    metrics = data.resource_metrics[0].scope_metrics[0].metrics if data else []
    return [(point.value, point.time_unix_nano) for metric in metrics for point in metric.data.data_points]

gauge.set(7)
first = exported()
gauge.set(math.nan)
time.sleep(0.01)
second = exported()
print("after set(7):  ", first)
print("after set(nan):", second)
assert [value for value, _ in second] == [7], "the old value is not sent again: the behaviour has changed"
assert second[0][1] > first[0][1], "the old value keeps its old time: the behaviour has changed"
print("as described")
PYTHON

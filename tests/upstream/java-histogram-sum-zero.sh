#!/usr/bin/env bash
# OpenTelemetry for Java sends an exponential histogram whose sum is 0 without a sum.
#
# Seen with opentelemetry-java 1.54.0. In OTLP the sum is an optional field, and a missing one means "not known". The exporter
# leaves it out when it is 0, although it writes the 0 of a histogram with explicit buckets. A receiver that takes the point at its
# word stores NaN, and with deltas one such interval makes the sum and the average of every range around it NaN.
#
# Installs the packages in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
dependency() { echo "<dependency><groupId>io.opentelemetry</groupId><artifactId>$1</artifactId><version>1.54.0</version></dependency>"; }
cat > pom.xml <<XML
<project><modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>sum</artifactId><version>1</version>
<dependencies>$(dependency opentelemetry-sdk)$(dependency opentelemetry-exporter-otlp)</dependencies></project>
XML
mvn --quiet -Dmaven.repo.local="$folder/repository" org.apache.maven.plugins:maven-dependency-plugin:3.9.0:copy-dependencies -DoutputDirectory=lib
cat > Sum.java <<'JAVA'
import io.opentelemetry.exporter.otlp.http.metrics.OtlpHttpMetricExporter;
import io.opentelemetry.sdk.metrics.*;
import io.opentelemetry.sdk.metrics.export.PeriodicMetricReader;

public class Sum {
    public static void main(String[] arguments) {
        var aggregation = arguments[0].equals("explicit") ? Aggregation.explicitBucketHistogram() : Aggregation.base2ExponentialBucketHistogram();
        var provider = SdkMeterProvider.builder()
            .registerView(InstrumentSelector.builder().setName("wait").build(), View.builder().setAggregation(aggregation).build())
            .registerMetricReader(PeriodicMetricReader.create(OtlpHttpMetricExporter.builder().setEndpoint(arguments[2]).build()))
            .build();
        provider.get("shop").histogramBuilder("wait").build().record(Double.parseDouble(arguments[1]));
        provider.close();
    }
}
JAVA
python3 -m venv venv
venv/bin/pip install --quiet --disable-pip-version-check opentelemetry-proto==1.45.0
venv/bin/python - <<'PYTHON'
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest

bodies = []

class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        bodies.append(self.rfile.read(int(self.headers["content-length"])))
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass

server = HTTPServer(("127.0.0.1", 0), Receiver)
threading.Thread(target=server.serve_forever, daemon=True).start()

def sum_of(buckets, value):
    subprocess.run(["java", "-cp", "lib/*", "Sum.java", buckets, value, f"http://127.0.0.1:{server.server_port}/v1/metrics"], check=True)
    metric = ExportMetricsServiceRequest.FromString(bodies.pop()).resource_metrics[0].scope_metrics[0].metrics[0]
    point = getattr(metric, metric.WhichOneof("data")).data_points[0]
    sent = point.sum if point.HasField("sum") else None
    print(f"{buckets} buckets, one value of {value}: count {point.count}, sum {sent}")
    return sent

sums = [sum_of("explicit", "0"), sum_of("exponential", "0"), sum_of("exponential", "2")]
assert sums == [0, None, 2], "the behaviour has changed"
print("as described")
PYTHON

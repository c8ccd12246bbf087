"""Reports latencies as exponential histograms through the OpenTelemetry SDK: `latencies.py ENDPOINT < SECONDS`.

Standard input is a JSON list of lists of seconds. Each list is recorded and then exported, once as cumulative points of the service
`cumulative` and once as deltas of the service `delta`.
"""

import json
import math
import sys
import time

from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter
from opentelemetry.sdk.metrics import Histogram, MeterProvider
from opentelemetry.sdk.metrics.export import AggregationTemporality, PeriodicExportingMetricReader
from opentelemetry.sdk.metrics.view import ExponentialBucketHistogramAggregation
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider

batches = json.load(sys.stdin)
tracer = TracerProvider().get_tracer("latencies")
for temporality in (AggregationTemporality.CUMULATIVE, AggregationTemporality.DELTA):
    exporter = OTLPMetricExporter(
        endpoint=f"{sys.argv[1]}/v1/metrics",
        preferred_temporality={Histogram: temporality},
        # Enough for ten doublings with buckets that are 2 % wide.
        preferred_aggregation={Histogram: ExponentialBucketHistogramAggregation(max_size=320)},
    )
    provider = MeterProvider(
        metric_readers=[PeriodicExportingMetricReader(exporter, export_interval_millis=math.inf)],
        resource=Resource.create({"service.name": temporality.name.lower()}),
    )
    latency = provider.get_meter("latencies").create_histogram("latency", unit="s", description="Time to answer.")
    for batch in batches:
        # Within a span the SDK takes exemplars.
        with tracer.start_as_current_span("batch"):
            for seconds in batch:
                latency.record(seconds)
        time.sleep(0.05)
        provider.force_flush()
    provider.shutdown()

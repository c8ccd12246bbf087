//! Spans, log records and metrics of the shop as bodies of OTLP/JSON.

use super::shop::{Instance, LogRecord, MEMORY_LIMIT_BYTES, Reading, Severity, Span, SpanKind};
use basics::Timestamp;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The only metric that is a counter.
const CPU_TIME: &str = "process.cpu.time";

/// The body of a request to `/v1/traces`. The shop opened at `opened`.
pub(super) fn spans(spans: &[Span], opened: Timestamp) -> Value {
    let mut by_resource: BTreeMap<Instance, Vec<Value>> = BTreeMap::new();
    for span in spans {
        let resource = Instance { service: span.service, version: span.version.clone(), host: span.host };
        by_resource.entry(resource).or_default().push(span_to_json(span, opened));
    }
    let resources = by_resource.into_iter().map(|(resource, spans)| {
        json!({ "resource": instance_resource(&resource, None), "scopeSpans": [{ "scope": scope(), "spans": spans }] })
    });
    json!({ "resourceSpans": resources.collect::<Vec<Value>>() })
}

/// The body of a request to `/v1/logs`.
pub(super) fn records(records: &[LogRecord], opened: Timestamp) -> Value {
    let mut by_resource: BTreeMap<Instance, Vec<Value>> = BTreeMap::new();
    for record in records {
        let resource = Instance { service: record.service, version: record.version.clone(), host: record.host };
        by_resource.entry(resource).or_default().push(record_to_json(record, opened));
    }
    let resources = by_resource.into_iter().map(|(resource, records)| {
        json!({ "resource": instance_resource(&resource, None), "scopeLogs": [{ "scope": scope(), "logRecords": records }] })
    });
    json!({ "resourceLogs": resources.collect::<Vec<Value>>() })
}

/// The body of a request to `/v1/metrics`, and the number of its samples.
pub(super) fn metrics(readings: &[Reading], opened: Timestamp) -> (Value, usize) {
    // Kubernetes gives the reason for the last restart as an attribute of the resource.
    type Samples = BTreeMap<(&'static str, &'static str), Vec<Value>>;
    let mut by_resource: BTreeMap<(&Instance, Option<&str>), Samples> = BTreeMap::new();
    let mut count = 0;
    for reading in readings {
        let mut add = |reason, metric, mut sample: Value| {
            sample["timeUnixNano"] = json!(time(reading.time, opened));
            by_resource.entry((&reading.instance, reason)).or_default().entry(metric).or_default().push(sample);
            count += 1;
        };
        add(
            (reading.restarts > 0).then_some("OOMKilled"),
            ("k8s.container.restarts", "{restart}"),
            integer_sample(reading.restarts),
        );
        add(None, ("k8s.container.memory_limit", "By"), integer_sample(MEMORY_LIMIT_BYTES));
        let Some(process) = reading.process else { continue };
        let seconds = |nanos: i64| nanos as f64 / 1e9;
        add(None, ("process.memory.usage", "By"), integer_sample(process.memory_bytes));
        add(None, ("process.uptime", "s"), json!({ "asDouble": seconds(reading.time - process.started) }));
        let used =
            json!({ "asDouble": seconds(process.cpu_nanos), "startTimeUnixNano": time(process.started, opened) });
        add(None, (CPU_TIME, "s"), used);
    }
    let resources = by_resource.into_iter().map(|((instance, reason), metrics)| {
        let metrics = metrics.into_iter().map(|((name, unit), samples)| match name {
            CPU_TIME => json!({
                "name": name,
                "unit": unit,
                "sum": { "aggregationTemporality": 2, "isMonotonic": true, "dataPoints": samples },
            }),
            _ => json!({ "name": name, "unit": unit, "gauge": { "dataPoints": samples } }),
        });
        let scopes = json!([{ "scope": scope(), "metrics": metrics.collect::<Vec<Value>>() }]);
        json!({ "resource": instance_resource(instance, reason), "scopeMetrics": scopes })
    });
    (json!({ "resourceMetrics": resources.collect::<Vec<Value>>() }), count)
}

/// Builds an integer sample, which OTLP's JSON writes as a string.
fn integer_sample(number: i64) -> Value {
    json!({ "asInt": number.to_string() })
}

fn scope() -> Value {
    json!({ "name": "outrigger-demo" })
}

fn instance_resource(instance: &Instance, terminated_reason: Option<&str>) -> Value {
    let Instance { service, version, host } = instance;
    let mut all = vec![
        ("service.name", json!(service.name())),
        ("service.version", json!(version)),
        ("host.name", json!(format!("{}-{}", service.name(), host + 1))),
        ("service.instance.id", json!(instance.pod())),
        ("k8s.pod.name", json!(instance.pod())),
    ];
    all.extend(terminated_reason.map(|reason| ("k8s.container.status.last_terminated_reason", json!(reason))));
    json!({ "attributes": attributes(&all) })
}

fn span_to_json(span: &Span, opened: Timestamp) -> Value {
    let kind = match span.kind {
        SpanKind::Server => 2,
        SpanKind::Client => 3,
        SpanKind::Producer => 4,
        SpanKind::Consumer => 5,
    };
    let mut shown = json!({
        "traceId": trace_id(span.trace_id, opened),
        "spanId": span_id(span.id),
        "name": span.name,
        "kind": kind,
        "startTimeUnixNano": time(span.start, opened),
        "endTimeUnixNano": time(span.end, opened),
        "attributes": attributes(&span.attributes),
    });
    if let Some(parent) = span.parent {
        shown["parentSpanId"] = json!(span_id(parent));
    }
    if let Some(error) = &span.error {
        shown["status"] = json!({ "code": 2, "message": error });
    }
    shown
}

fn record_to_json(record: &LogRecord, opened: Timestamp) -> Value {
    let (number, text) = match record.severity {
        Severity::Debug => (5, "DEBUG"),
        Severity::Info => (9, "INFO"),
        Severity::Warn => (13, "WARN"),
        Severity::Error => (17, "ERROR"),
    };
    json!({
        "timeUnixNano": time(record.time, opened),
        "severityNumber": number,
        "severityText": text,
        "body": { "stringValue": record.body },
        "attributes": attributes(&record.attributes),
        "traceId": trace_id(record.trace_id, opened),
        "spanId": span_id(record.span_id),
    })
}

/// Mixes in the opening time, so that the same seed gives other trace ids in another run.
fn trace_id(id: u128, opened: Timestamp) -> String {
    format!("{:032x}", id ^ (u128::from(opened.0.cast_unsigned()) << 64))
}

fn span_id(id: u64) -> String {
    format!("{id:016x}")
}

/// OTLP/JSON encodes 64-bit integers as strings.
fn time(since_opened: i64, opened: Timestamp) -> String {
    opened.0.saturating_add(since_opened).to_string()
}

fn attributes(attributes: &[(&'static str, Value)]) -> Vec<Value> {
    let pairs = attributes.iter().map(|(key, value)| {
        let value = match value {
            Value::Number(number) => json!({ "intValue": number.to_string() }),
            Value::Bool(is_true) => json!({ "boolValue": is_true }),
            other => json!({ "stringValue": other }),
        };
        json!({ "key": key, "value": value })
    });
    pairs.collect()
}

#[cfg(test)]
mod tests;

//! Spans and log records of the shop as bodies of OTLP/JSON.

use super::shop::{LogRecord, Service, Severity, Span, SpanKind};
use basics::Timestamp;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The source of a record: its service, release and machine.
type Resource = (Service, String, u8);

/// The body of a request to `/v1/traces`. The shop opened at `opened`.
pub(super) fn spans(spans: &[Span], opened: Timestamp) -> Value {
    let mut by_resource: BTreeMap<Resource, Vec<Value>> = BTreeMap::new();
    for span in spans {
        let resource = (span.service, span.service.version(span.start).into_owned(), span.host);
        by_resource.entry(resource).or_default().push(span_of(span, opened));
    }
    let resources = by_resource.into_iter().map(|(resource, spans)| {
        json!({ "resource": resource_of(&resource), "scopeSpans": [{ "scope": scope(), "spans": spans }] })
    });
    json!({ "resourceSpans": resources.collect::<Vec<Value>>() })
}

/// The body of a request to `/v1/logs`.
pub(super) fn records(records: &[LogRecord], opened: Timestamp) -> Value {
    let mut by_resource: BTreeMap<Resource, Vec<Value>> = BTreeMap::new();
    for record in records {
        let resource = (record.service, record.service.version(record.time).into_owned(), record.host);
        by_resource.entry(resource).or_default().push(record_of(record, opened));
    }
    let resources = by_resource.into_iter().map(|(resource, records)| {
        json!({ "resource": resource_of(&resource), "scopeLogs": [{ "scope": scope(), "logRecords": records }] })
    });
    json!({ "resourceLogs": resources.collect::<Vec<Value>>() })
}

fn scope() -> Value {
    json!({ "name": "outrigger-demo" })
}

fn resource_of((service, version, host): &Resource) -> Value {
    json!({ "attributes": attributes(&[
        ("service.name", json!(service.name())),
        ("service.version", json!(version)),
        ("host.name", json!(format!("{}-{}", service.name(), host + 1))),
    ]) })
}

fn span_of(span: &Span, opened: Timestamp) -> Value {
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

fn record_of(record: &LogRecord, opened: Timestamp) -> Value {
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

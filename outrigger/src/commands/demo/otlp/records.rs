//! Writes spans and log records in protobuf. The field numbers are those of opentelemetry-proto 1.x.

use super::{SCOPE_NAME, process_attributes};
use crate::commands::demo::shop::{Instance, LogRecord, Severity, Span, SpanKind};
use basics::Timestamp;
use collector::client::MessageWriter;
use serde_json::Value;
use std::collections::BTreeMap;

/// The body of a request to `/v1/traces`. The shop opened at `opened`.
pub(in super::super) fn spans(spans: &[Span], opened: Timestamp) -> Vec<u8> {
    let mut by_resource: BTreeMap<Instance, Vec<u8>> = BTreeMap::new();
    for span in spans {
        let resource = Instance { service: span.service, version: span.version.clone(), host: span.host };
        write_span(&mut MessageWriter::new(by_resource.entry(resource).or_default()), span, opened);
    }
    request(&by_resource)
}

/// The body of a request to `/v1/logs`.
pub(in super::super) fn records(records: &[LogRecord], opened: Timestamp) -> Vec<u8> {
    let mut by_resource: BTreeMap<Instance, Vec<u8>> = BTreeMap::new();
    for record in records {
        let resource = Instance { service: record.service, version: record.version.clone(), host: record.host };
        write_record(&mut MessageWriter::new(by_resource.entry(resource).or_default()), record, opened);
    }
    request(&by_resource)
}

/// Puts the resource and the scope around written records. Both signals nest them alike.
fn request(by_resource: &BTreeMap<Instance, Vec<u8>>) -> Vec<u8> {
    let mut body = Vec::new();
    let mut out = MessageWriter::new(&mut body);
    for (instance, records) in by_resource {
        let of_resource = out.begin(1);
        let resource = out.begin(1);
        for (key, value) in process_attributes(instance) {
            write_attribute(&mut out, 1, key, &Value::String(value));
        }
        out.end(resource);
        let of_scope = out.begin(2);
        let scope = out.begin(1);
        out.bytes(1, SCOPE_NAME.as_bytes());
        out.end(scope);
        out.raw(records);
        out.end(of_scope);
        out.end(of_resource);
    }
    body
}

fn write_span(out: &mut MessageWriter<'_>, span: &Span, opened: Timestamp) {
    const STATUS_ERROR: u64 = 2;
    let kind = match span.kind {
        SpanKind::Server => 2,
        SpanKind::Client => 3,
        SpanKind::Producer => 4,
        SpanKind::Consumer => 5,
    };
    let message = out.begin(2);
    out.bytes(1, &trace_id(span.trace_id, opened));
    out.bytes(2, &span.id.to_be_bytes());
    if let Some(parent) = span.parent {
        out.bytes(4, &parent.to_be_bytes());
    }
    out.bytes(5, span.name.as_bytes());
    out.varint(6, kind);
    out.fixed64(7, time(span.start, opened));
    out.fixed64(8, time(span.end, opened));
    for (key, value) in &span.attributes {
        write_attribute(out, 9, key, value);
    }
    if let Some(error) = &span.error {
        let status = out.begin(15);
        out.bytes(2, error.as_bytes());
        out.varint(3, STATUS_ERROR);
        out.end(status);
    }
    out.end(message);
}

fn write_record(out: &mut MessageWriter<'_>, record: &LogRecord, opened: Timestamp) {
    let (number, text) = match record.severity {
        Severity::Debug => (5, "DEBUG"),
        Severity::Info => (9, "INFO"),
        Severity::Warn => (13, "WARN"),
        Severity::Error => (17, "ERROR"),
    };
    let message = out.begin(2);
    out.fixed64(1, time(record.time, opened));
    out.varint(2, number);
    out.bytes(3, text.as_bytes());
    let body = out.begin(5);
    out.bytes(1, record.body.as_bytes());
    out.end(body);
    for (key, value) in &record.attributes {
        write_attribute(out, 6, key, value);
    }
    out.bytes(9, &trace_id(record.trace_id, opened));
    out.bytes(10, &record.span_id.to_be_bytes());
    out.end(message);
}

/// The shop has texts, integers and booleans.
fn write_attribute(out: &mut MessageWriter<'_>, field: u32, key: &str, value: &Value) {
    let attribute = out.begin(field);
    out.bytes(1, key.as_bytes());
    let any = out.begin(2);
    match value {
        Value::Bool(is_true) => out.varint(2, u64::from(*is_true)),
        Value::Number(number) => out.varint(3, number.as_i64().unwrap_or_default().cast_unsigned()),
        other => out.bytes(1, other.as_str().unwrap_or_default().as_bytes()),
    }
    out.end(any);
    out.end(attribute);
}

/// Mixes in the opening time, so that the same seed gives other trace ids in another run.
fn trace_id(id: u128, opened: Timestamp) -> [u8; 16] {
    (id ^ (u128::from(opened.0.cast_unsigned()) << 64)).to_be_bytes()
}

fn time(since_opened: i64, opened: Timestamp) -> u64 {
    opened.0.saturating_add(since_opened).cast_unsigned()
}

//! Spans to test with, and what the decoder would make of them.

use crate::decoded_records::to_log_batch;
use basics::Timestamp;
use model::{
    AddedAttributes, DecodedRecords, PROXY_ROLE_KEY, ProxyRole, Record, RecordPosition, Severity, Span, SpanColumns,
    SpanId, SpanKind, SpanStatus, Stream, TraceId, Value,
};
use std::sync::Arc;

/// A span of trace `trace` with these ids; 0 for no parent. It begins at `start` and takes `duration_nanos`.
pub fn span(service: &str, name: &str, ids: (u8, u8, u8), start: i64, duration_nanos: i64) -> Record {
    let (trace, id, parent) = ids;
    let resource = vec![("service.name".into(), Value::Str(service.into()))];
    Record {
        position: RecordPosition { time: Timestamp(start), sequence: 0, collector: model::CollectorId(0) },
        observed: Timestamp(start),
        severity: Severity(0),
        severity_text: "".into(),
        body: Value::Str(name.into()),
        trace_id: TraceId::new([trace; 16]),
        span_id: SpanId::new([id; 8]),
        flags: 0,
        event_name: "".into(),
        dropped_attributes: 0,
        attributes: Vec::new(),
        stream: Arc::new(Stream { resource, ..Stream::default() }),
        span: Some(Span {
            duration_nanos,
            parent_span_id: SpanId::new([parent; 8]),
            kind: if parent == 0 { SpanKind::Server } else { SpanKind::Internal },
            status: SpanStatus::Unset,
            added: AddedAttributes::default(),
        }),
    }
}

/// Sets the kind of the span.
#[must_use]
pub fn with_kind(kind: SpanKind, record: Record) -> Record {
    Record { span: record.span.map(|span| Span { kind, ..span }), ..record }
}

/// Marks the span as reported by a proxy of its service.
#[must_use]
pub fn with_proxy_role(role: ProxyRole, record: Record) -> Record {
    let mut stream = Stream::clone(&record.stream);
    stream.resource.push((PROXY_ROLE_KEY.into(), Value::Str(role.name().into())));
    Record { stream: Arc::new(stream), ..record }
}

/// Marks the span as failed.
#[must_use]
pub fn failed(record: Record) -> Record {
    let span = record.span.map(|span| Span { status: SpanStatus::Error, ..span });
    Record { severity: Severity(17), span, ..record }
}

/// Appends an attribute to the span.
#[must_use]
pub fn with(mut record: Record, key: &str, value: &str) -> Record {
    record.attributes.push((key.into(), Value::Str(value.into())));
    record
}

/// The spans of one request as the decoder hands them over.
pub fn to_span_batch(spans: &[Record]) -> DecodedRecords {
    let mut columns = SpanColumns::default();
    for span in spans.iter().map(|record| record.span.expect("a span")) {
        columns.duration.push(span.duration_nanos);
        columns.parent_span_id.push(span.parent_span_id.map_or([0; 8], |id| *id.bytes()));
        columns.kind.push(span.kind.number());
        columns.status.push(span.status.number());
        columns.added.push(span.added.0);
    }
    let DecodedRecords {
        streams,
        stream,
        time_unix_nano,
        body,
        trace_id,
        span_id,
        flags,
        dropped_attributes,
        attributes,
        ..
    } = to_log_batch(spans);
    DecodedRecords {
        streams,
        stream,
        time_unix_nano,
        body,
        trace_id,
        span_id,
        flags,
        dropped_attributes,
        attributes,
        spans: columns,
        ..DecodedRecords::default()
    }
}

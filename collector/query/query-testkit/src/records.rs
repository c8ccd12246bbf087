//! Log records for tests, with their tenant and time.

use basics::{TenantId, Timestamp};
use model::{Record, RecordPosition, Severity, Stream, Value};
use std::sync::Arc;

/// The tenant of all records.
pub const TENANT: TenantId = TenantId(16);
/// 2026-11-24T10:30:00Z.
pub const NOW: Timestamp = Timestamp(1_795_516_200_000_000_000);

/// A log record with this body, at [`NOW`].
pub fn record(body: &str) -> Record {
    Record {
        position: RecordPosition { time: NOW, sequence: 0, collector: model::CollectorId(0) },
        observed: NOW,
        severity: Severity(9),
        severity_text: "".into(),
        body: Value::Str(body.into()),
        trace_id: None,
        span_id: None,
        flags: 0,
        event_name: "".into(),
        dropped_attributes: 0,
        attributes: Vec::new(),
        stream: Arc::new(Stream::default()),
        span: None,
    }
}

/// A record without a body and with these attributes.
pub fn record_with(attributes: &[(&str, Value)]) -> Record {
    let attributes = attributes.iter().map(|(key, value)| ((*key).into(), value.clone())).collect();
    Record { body: Value::Empty, attributes, ..record("") }
}

/// A string value.
pub fn text(text: &str) -> Value {
    Value::Str(text.into())
}

/// Doubles that `==` takes for equal, or for unequal to themselves, are told apart by their text.
pub fn exact<T: std::fmt::Debug>(value: &T) -> String {
    format!("{value:?}")
}

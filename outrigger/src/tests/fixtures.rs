//! Complete responses, made from the fields that matter to a test.

use api_types::no_results::Nothing;
use api_types::traces::TraceSummary;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

pub(crate) const TIME: &str = "2026-12-22T10:00:00Z";

/// Deserializes `defaults`, with `fields` in place of those of the same name.
#[track_caller]
pub(crate) fn completed<T: DeserializeOwned>(mut defaults: Value, fields: Value) -> T {
    defaults.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    serde_json::from_value(defaults).unwrap()
}

/// Adds the fields that most responses end with.
#[track_caller]
pub(crate) fn response<T: DeserializeOwned>(fields: Value) -> T {
    completed(json!({ "cut_short": null, "has_more": false, "matched": 0, "scanned": 0, "took_ms": 0 }), fields)
}

#[track_caller]
pub(crate) fn no_results(fields: Value) -> Nothing {
    let defaults =
        json!({ "advice": [], "conditions": [], "cut_short": null, "near": [], "unknown_fields": [], "without": [] });
    completed(defaults, fields)
}

#[track_caller]
pub(crate) fn trace_summary(fields: Value) -> TraceSummary<'static> {
    let defaults = json!({
        "duration_nano": 0, "errors": 0, "services": [], "spans": 0, "time": TIME, "time_unix_nano": "0",
        "trace_id": "1",
    });
    completed(defaults, fields)
}

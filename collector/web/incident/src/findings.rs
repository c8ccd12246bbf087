//! The findings of an incident file. They compare its range with an earlier time that the file lacks, so the answer is stored.

use crate::limits::INCIDENT_JSON_BYTES_MAX;
use crate::masking::Masker;
use crate::output::too_large;
use crate::read::IncidentFile;
use api_core::response::Answer;
use basics::Timestamp;
use codecs::mask::MARKER;
use model::{MESSAGE_KEYS, TimeRange};
use serde_json::{Value, json};
use service::ApiError;

/// These hold times and fixed words, never telemetry.
const OWN_KEYS: [&str; 7] = ["start", "end", "since", "until", "time", "kind", "refusal"];

/// The same for the record of a pattern.
const RECORD_KEYS: [&str; 7] = ["id", "sequence", "time", "time_unix_nano", "observed_time", "trace_id", "span_id"];

pub(crate) fn parse(response: Answer) -> Result<Value, ApiError> {
    let text = response.chunks.concat();
    // Masking may lengthen it.
    let found = Some(text).filter(|text| text.len() <= INCIDENT_JSON_BYTES_MAX / 2);
    let found: Value = found.and_then(|text| serde_json::from_slice(&text).ok()).ok_or_else(|| too_large("size"))?;
    // The summary of the file says what other collectors had not delivered.
    match found["cut_short"].as_str().filter(|reason| *reason != api_core::missing::MISSING) {
        Some(reason) => Err(too_large(reason)),
        None => Ok(found),
    }
}

/// The key and the value of an attribute that a finding names.
fn named(value: &Value) -> Option<(&str, &str)> {
    value["field"].as_str().zip(value["value"].as_str())
}

pub(crate) fn collect_values(found: &Value, masker: &mut Masker) {
    for finding in ["faults", "patterns"].iter().filter_map(|kind| found[kind].as_array()).flatten() {
        let shared = finding["shared"].as_array().into_iter().flatten();
        for (key, value) in shared.chain([&finding["only"]]).filter_map(named) {
            masker.collect_text(&json!({ key: value }).to_string());
        }
    }
}

pub(crate) fn mask(value: &mut Value, masker: &Masker) {
    if named(value).is_some_and(|(key, _)| masker.is_secret(key)) {
        value["value"] = MARKER.into();
    }
    if named(&value["only"]).is_some_and(|(key, text)| masker.is_secret(key) || masker.text(text) != text) {
        value["q"] = query_of_service(value);
    }
    if value["record"].is_object() {
        mask_pattern(value, masker);
    }
    match value {
        Value::String(text) => *text = masker.text(text),
        Value::Array(items) => items.iter_mut().for_each(|item| mask(item, masker)),
        Value::Object(entries) => {
            let texts = entries.iter_mut().filter(|(key, _)| *key != "record" && !OWN_KEYS.contains(&key.as_str()));
            texts.for_each(|(_, inner)| mask(inner, masker));
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// A pattern and its query hold pieces of a message. A piece of a secret is not recognised, so they are replaced if there is one.
fn mask_pattern(finding: &mut Value, masker: &Masker) {
    let message_of =
        |record: &Value| Some(&record["message"]).filter(|text| text.is_string()).unwrap_or(&record["body"]).clone();
    let before = message_of(&finding["record"]);
    let original = finding["record"].take();
    let mut record: serde_json::Map<_, _> =
        serde_json::from_str(&masker.text(&original.to_string())).unwrap_or_default();
    record.extend(RECORD_KEYS.iter().filter_map(|key| Some(((*key).to_owned(), original.get(key)?.clone()))));
    // The message is a copy of a field, without that field's key.
    if MESSAGE_KEYS.iter().any(|key| masker.is_secret(key)) {
        record.entry("message").and_modify(|message| *message = MARKER.into());
    }
    finding["record"] = record.into();
    let message = message_of(&finding["record"]);
    if message != before {
        let message = Value::from(message.as_str().unwrap_or(MARKER));
        (finding["pattern"], finding["message"], finding["q"]) = (message.clone(), message, query_of_service(finding));
    }
}

/// Stands in for a query that names a secret.
fn query_of_service(finding: &Value) -> Value {
    let level = if finding["kind"] == "delay" { "" } else { " level>=warn" };
    format!("service:{}{level}", finding["service"]).into()
}

impl IncidentFile {
    /// The stored findings that overlap `range`.
    pub fn findings_in(&self, range: TimeRange, limit: usize) -> Value {
        let time = |value: &Value| value.as_str().and_then(Timestamp::parse_rfc3339);
        let overlaps = |finding: &Value| {
            let since = time(&finding["since"]).or(time(&finding["time"]));
            let until = time(&finding["until"]).or(time(&finding["time"])).unwrap_or(self.end);
            since.is_some_and(|since| since < range.end && until >= range.start)
        };
        let mut found = self.findings.clone();
        let mut has_more = found.get("has_more") == Some(&Value::Bool(true));
        for kind in ["faults", "patterns", "releases"] {
            if let Some(Value::Array(findings)) = found.get_mut(kind) {
                findings.retain(overlaps);
                has_more |= findings.len() > limit;
                findings.truncate(limit);
            }
        }
        found.insert("has_more".to_owned(), has_more.into());
        found.into()
    }
}

//! The findings of an incident file. They compare its range with an earlier time that the file lacks, so the response is stored.

use crate::headlines;
use crate::limits::INCIDENT_JSON_BYTES_MAX;
use crate::masking::Masker;
use crate::output::too_large;
use crate::read::IncidentFile;
use api_core::response::BufferedResponse;
use api_types::completeness::MISSING;
use api_types::findings::{Findings, Incident, NewPattern};
use mask::MARKER;
use model::{MESSAGE_KEYS, TimeRange};
use serde_json::{Value, json};
use service::ApiError;
use service::json::Time;

/// These hold times and fixed words, never telemetry.
const OWN_KEYS: [&str; 8] = ["start", "end", "since", "until", "time", "kind", "refusal", "severity"];

/// The same for the record of a pattern.
const RECORD_KEYS: [&str; 7] = ["id", "sequence", "time", "time_unix_nano", "observed_time", "trace_id", "span_id"];

/// Narrows a query to warnings and errors.
const WARNINGS: &str = " level>=warn";

pub(crate) fn parse(response: BufferedResponse) -> Result<Findings, ApiError> {
    let text = response.chunks.concat();
    // Masking may lengthen it.
    let found = Some(text).filter(|text| text.len() <= INCIDENT_JSON_BYTES_MAX / 2);
    let mut found: Findings =
        found.and_then(|text| serde_json::from_slice(&text).ok()).ok_or_else(|| too_large("size"))?;
    headlines::remove(&mut found);
    // The summary of the file says what other collectors had not delivered.
    match found.effort.cut_short.reason().filter(|reason| *reason != MISSING) {
        Some(reason) => Err(too_large(reason)),
        None => Ok(found),
    }
}

/// Findings that were saved before there were incidents get one each.
pub(crate) fn upgraded(mut found: Findings) -> Findings {
    for fault in found.faults.iter_mut().filter(|fault| fault.incident.is_empty()) {
        for stats in
            [&mut fault.during, &mut fault.before].into_iter().chain(fault.only.as_mut().map(|only| &mut only.others))
        {
            stats.affected = if fault.kind == "delay" { stats.slow } else { stats.errors };
        }
        fault.incident = fault.id.clone();
        fault.title = format!("{}: {}", fault.service, fault.kind);
        fault.q_all = query_of_service(&fault.service);
        let alone = single_incident(&fault.id, &fault.service, fault.title.clone(), fault.since, fault.until);
        found.incidents.push(Incident { affects: fault.passed_on_by.clone(), ..alone });
    }
    for (number, pattern) in found.patterns.iter_mut().filter(|pattern| pattern.incident.is_empty()).enumerate() {
        pattern.id = format!("message:{}:{number}", pattern.service);
        pattern.incident.clone_from(&pattern.id);
        let title = format!("{}: {}", pattern.service, pattern.message);
        found.incidents.push(single_incident(&pattern.id, &pattern.service, title, pattern.since, pattern.until));
    }
    found
}

/// Builds a closed incident that consists of one finding.
fn single_incident(id: &str, service: &str, title: String, since: Time, until: Option<Time>) -> Incident {
    let severity = "warning".to_owned();
    let affects = Vec::new();
    Incident {
        id: id.to_owned(),
        finding: id.to_owned(),
        service: service.to_owned(),
        environment: None,
        severity,
        title,
        since,
        until,
        affects,
        is_open: false,
        is_dismissed: false,
    }
}

pub(crate) fn collect_values(found: &Findings, masker: &mut Masker) {
    for fault in &found.faults {
        for shared in &fault.shared {
            collect_attribute(masker, &shared.field, &shared.value);
        }
        if let Some(only) = &fault.only {
            collect_attribute(masker, &only.field, &only.value);
        }
    }
    for shared in found.patterns.iter().flat_map(|pattern| &pattern.shared) {
        collect_attribute(masker, &shared.field, &shared.value);
    }
}

/// Shows the masker an attribute, so that it learns the value if it is secret.
fn collect_attribute(masker: &mut Masker, key: &str, value: &str) {
    masker.collect_text(&json!({ key: value }).to_string());
}

/// Masks the findings, and returns the JSON to store.
pub(crate) fn mask(mut found: Findings, masker: &Masker) -> Value {
    for fault in &mut found.faults {
        // These are cut-off copies of fields without their keys, so no rule would recognise a secret in them. The spans have both.
        fault.statement = None;
        if let Some(error) = fault.error.take() {
            let title = fault.title.replace(&format!("{error} — "), "").replace(&format!(" — {error}"), "");
            for incident in found.incidents.iter_mut().filter(|incident| incident.title == fault.title) {
                incident.title.clone_from(&title);
            }
            fault.title = title;
        }
        if let Some(only) = &mut fault.only {
            if masker.is_secret(&only.field) || masker.text(&only.value) != only.value {
                fault.q = query_of_service(&fault.service) + if fault.kind == "delay" { "" } else { WARNINGS };
                fault.q_all = query_of_service(&fault.service);
                fault.title = fault.title.replace(&only.value, MARKER);
                let id = fault.id.replace(&only.value, MARKER);
                for incident in found.incidents.iter_mut().filter(|incident| incident.finding == fault.id) {
                    incident.finding = id.clone();
                    incident.title = fault.title.clone();
                }
                fault.id = id;
            }
            mask_attribute(masker, &only.field, &mut only.value);
        }
        for shared in &mut fault.shared {
            mask_attribute(masker, &shared.field, &mut shared.value);
        }
        // A log line is cut off there, and a piece of a secret is not recognised.
        if let Some(lines) = fault.detail.as_mut().filter(|detail| detail.kind == "missing_lines") {
            lines.names = vec![MARKER.into()];
            fault.title = format!("{}: requests lack a log line", fault.service);
            for incident in found.incidents.iter_mut().filter(|incident| incident.finding == fault.id) {
                incident.title.clone_from(&fault.title);
            }
        }
    }
    for pattern in &mut found.patterns {
        mask_pattern(pattern, masker);
        let title = format!("{}: {}", pattern.service, pattern.message.lines().next().unwrap_or(""));
        for incident in found.incidents.iter_mut().filter(|incident| incident.finding == pattern.id) {
            incident.title.clone_from(&title);
        }
        for shared in &mut pattern.shared {
            mask_attribute(masker, &shared.field, &mut shared.value);
        }
    }
    let mut stored = json!(found);
    mask_strings(&mut stored, masker);
    stored
}

/// Replaces the value if the key is secret.
fn mask_attribute(masker: &Masker, key: &str, value: &mut String) {
    if masker.is_secret(key) {
        *value = MARKER.to_owned();
    }
}

/// Works on JSON, so that a new or renamed field is masked by default.
fn mask_strings(value: &mut Value, masker: &Masker) {
    match value {
        Value::String(text) => *text = masker.text(text),
        Value::Array(items) => {
            for item in items.iter_mut() {
                mask_strings(item, masker);
            }
        }
        Value::Object(entries) => {
            let texts = entries.iter_mut().filter(|(key, _)| *key != "record" && !OWN_KEYS.contains(&key.as_str()));
            for (_, inner) in texts {
                mask_strings(inner, masker);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// A pattern and its query hold pieces of a message. A piece of a secret is not recognised, so they are replaced if there is one.
fn mask_pattern(finding: &mut NewPattern, masker: &Masker) {
    // The records of an open incident may have expired or been deleted.
    let Some(original) = finding.record.take() else {
        finding.pattern = MARKER.to_owned();
        finding.message = MARKER.to_owned();
        finding.q = query_of_service(&finding.service) + WARNINGS;
        return;
    };
    let before = record_message(&original);
    let mut record: serde_json::Map<_, _> =
        serde_json::from_str(&masker.text(&original.to_string())).unwrap_or_default();
    record.extend(RECORD_KEYS.iter().filter_map(|key| Some(((*key).to_owned(), original.get(key)?.clone()))));
    // The message is a copy of a field, without that field's key.
    if MESSAGE_KEYS.iter().any(|key| masker.is_secret(key)) {
        record.entry("message").and_modify(|message| *message = MARKER.into());
    }
    let record = finding.record.insert(record.into());
    let message = record_message(record);
    // An exception or an access log is described by pieces of its fields, which may be those of another record.
    let is_own_wording =
        finding.message.split('…').all(|piece| before.as_str().is_some_and(|text| text.contains(piece)));
    if message != before || !is_own_wording {
        message.as_str().unwrap_or(MARKER).clone_into(&mut finding.message);
    }
    if message != before {
        finding.pattern.clone_from(&finding.message);
        finding.q = query_of_service(&finding.service) + WARNINGS;
    }
}

/// Returns a record's message, or else its body.
fn record_message(record: &Value) -> Value {
    Some(&record["message"]).filter(|text| text.is_string()).unwrap_or(&record["body"]).clone()
}

/// Stands in for a query that names a secret.
fn query_of_service(service: &str) -> String {
    format!("service:{}", json!(service))
}

impl IncidentFile {
    /// The stored findings that overlap `range`.
    pub fn findings_in(&self, range: TimeRange, limit: usize) -> Value {
        let overlaps = |since: Time, until: Option<Time>| {
            since.timestamp() < range.end && until.map_or(self.end, Time::timestamp) >= range.start
        };
        let mut found = self.findings.clone();
        found.incidents.retain(|incident| overlaps(incident.since, incident.until));
        for incident in &mut found.incidents {
            incident.is_open = false;
        }
        found.faults.retain(|fault| overlaps(fault.since, fault.until));
        found.patterns.retain(|pattern| overlaps(pattern.since, pattern.until));
        found.releases.retain(|release| overlaps(release.time, Some(release.time)));
        found.has_more |= found.faults.len().max(found.patterns.len()).max(found.releases.len()) > limit;
        found.faults.truncate(limit);
        found.patterns.truncate(limit);
        found.releases.truncate(limit);
        headlines::add(&mut found);
        json!(found)
    }
}

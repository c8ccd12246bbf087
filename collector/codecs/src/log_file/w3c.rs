//! The W3C extended log format of IIS and CloudFront, in which a line `#Fields:` names the columns. Its times are in UTC.

use super::entry::{Entry, Wrapper};
use crate::limits::{FLATTENED_KEY_BYTES_MAX, TRANSLATED_ATTRIBUTES_MAX};
use crate::translation::Attributes;
use basics::Timestamp;
use log_parser::level;

/// The columns that other access logs have too, with their names there.
const COMMON_NAMES: [(&str, &str); 11] = [
    ("sc-status", "status"),
    ("sc-bytes", "bytes"),
    ("cs-method", "method"),
    ("cs-uri-stem", "path"),
    ("cs-uri-query", "query"),
    ("cs-version", "protocol"),
    ("cs-host", "vhost"),
    ("c-ip", "remote_addr"),
    ("cs-username", "remote_user"),
    ("cs(User-Agent)", "user_agent"),
    ("cs(Referer)", "referer"),
];

/// The names of the columns; none before the first `#Fields:`.
#[derive(Debug, Default)]
pub(super) struct Columns(Vec<String>);

impl Columns {
    /// Reads a row. `None` for any other line, which may name the columns of the following rows.
    pub(super) fn open(&mut self, line: &str) -> Option<Entry> {
        if let Some(names) = line.strip_prefix("#Fields:") {
            self.0 = names.split_ascii_whitespace().take(TRANSLATED_ATTRIBUTES_MAX).map(attribute_name).collect();
        }
        if self.0.is_empty() {
            return None;
        }
        if let Some(directive) = line.strip_prefix('#') {
            let time = directive.strip_prefix("Date: ").and_then(|time| time.split_once(' '));
            let time = time.and_then(|(date, clock)| utc_time(date, clock));
            let wrapper = Wrapper::Columns { fields: Vec::new() };
            return Some(Entry { text: line.to_owned(), time, wrapper, ..Entry::default() });
        }
        let values = line.split_ascii_whitespace();
        if values.clone().count() != self.0.len() {
            return None;
        }
        let columns = self.0.iter().zip(values);
        let [date, clock, status] = ["date", "time", "status"]
            .map(|wanted| columns.clone().find(|(name, _)| *name == wanted).map_or("", |(_, value)| value));
        let fields = columns.filter(|(name, value)| *value != "-" && !matches!(name.as_str(), "date" | "time"));
        Some(Entry {
            text: line.to_owned(),
            time: utc_time(date, clock),
            severity: status.parse().ok().map(|status| level::from_status(status, false).lowest().0),
            wrapper: Wrapper::Columns {
                fields: fields.map(|(name, value)| (name.clone(), value.to_owned())).collect(),
            },
            ..Entry::default()
        })
    }
}

/// Writes the columns of a row. IIS has `time-taken` in whole milliseconds, and others in seconds with a fraction.
pub(super) fn write_fields(fields: &[(String, String)], attributes: &mut Attributes<'_, '_>) {
    for (name, value) in fields {
        match (name.as_str(), value.parse(), value.parse::<f64>()) {
            ("status" | "bytes", Ok(number), _) => attributes.int(name, number),
            ("time_taken", Ok(millis), _) => attributes.int("duration_ms", millis),
            ("time_taken", _, Ok(seconds)) => attributes.double("duration_ms", (seconds * 1e6).round() / 1e3),
            _ => attributes.text(name, value),
        }
    }
}

fn utc_time(date: &str, clock: &str) -> Option<Timestamp> {
    Timestamp::parse_rfc3339(&format!("{date}T{clock}Z"))
}

fn attribute_name(column: &str) -> String {
    if let Some((_, name)) = COMMON_NAMES.iter().find(|(known, _)| *known == column) {
        return (*name).to_owned();
    }
    let (name, _) = column.split_at(column.floor_char_boundary(FLATTENED_KEY_BYTES_MAX));
    name.trim_end_matches(')').replace(['-', '('], "_").to_ascii_lowercase()
}

//! The W3C extended log format of IIS and CloudFront, in which a line `#Fields:` names the columns. Its times are in UTC.

use super::entry::{Entry, Wrapper};
use crate::limits::{FLATTENED_KEY_BYTES_MAX, TRANSLATED_ATTRIBUTES_MAX};
use crate::translation::Attributes;
use basics::Timestamp;
use log_parser::level;
use std::time::Duration;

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

/// A row is written when its request has ended, so it may be this much older than the row before it.
const ROW_DELAY_MAX: Duration = Duration::from_secs(3_600);
const DAY_NANOS: i64 = 86_400 * 1_000_000_000;

/// What the directives so far have said.
#[derive(Debug, Default)]
pub(super) struct Columns {
    /// Empty before the first `#Fields:`.
    names: Vec<String>,
    /// The time of the latest `#Date:` or row. It gives the day to rows without a date.
    latest: Option<Timestamp>,
}

impl Columns {
    /// Reads a row. `None` for any other line, which may name the columns of the following rows.
    pub(super) fn open(&mut self, line: &str) -> Option<Entry> {
        if let Some(names) = line.strip_prefix("#Fields:") {
            self.names = names.split_ascii_whitespace().take(TRANSLATED_ATTRIBUTES_MAX).map(attribute_name).collect();
        }
        let stated = line.strip_prefix("#Date: ").and_then(|time| time.split_once(' '));
        let stated = stated.and_then(|(date, clock)| utc_time(date, clock));
        self.latest = stated.or(self.latest);
        if self.names.is_empty() {
            return None;
        }
        if line.starts_with('#') {
            let wrapper = Wrapper::Columns { fields: Vec::new() };
            return Some(Entry { text: line.to_owned(), time: stated, wrapper, ..Entry::default() });
        }
        let values = line.split_ascii_whitespace();
        if values.clone().count() != self.names.len() {
            return None;
        }
        let columns = self.names.iter().zip(values);
        let [date, clock, status] = ["date", "time", "status"]
            .map(|wanted| columns.clone().find(|(name, _)| *name == wanted).map_or("", |(_, value)| value));
        let fields = columns.filter(|(name, value)| *value != "-" && !matches!(name.as_str(), "date" | "time"));
        let time = if date.is_empty() {
            self.latest.and_then(|latest| next_time(latest, clock))
        } else {
            utc_time(date, clock)
        };
        self.latest = time.or(self.latest);
        Some(Entry {
            text: line.to_owned(),
            time,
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

/// The first moment with this time of day, from shortly before `latest` on.
fn next_time(latest: Timestamp, clock: &str) -> Option<Timestamp> {
    let earliest = latest.saturating_sub(ROW_DELAY_MAX);
    let since_midnight = utc_time("1970-01-01", clock)?;
    earliest.0.checked_add(since_midnight.0.checked_sub(earliest.0)?.rem_euclid(DAY_NANOS)).map(Timestamp)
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

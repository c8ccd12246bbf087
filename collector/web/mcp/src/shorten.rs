//! Makes the API's JSON short enough for a model: no empty fields, milliseconds, few digits, and bounded telemetry.
//!
//! Always true: a value that a service sent is cut only with a visible `…`, and is never rounded or renamed.

use crate::limits::{TOOL_DATA_BYTES_MAX, TOOL_ENTRY_BYTES_MAX, TOOL_LIST_ENTRIES_MAX, TOOL_TEXT_BYTES_MAX};
use serde_json::{Map, Value};
use service::escape::is_dangerous;

/// Fields whose keys and values come from telemetry or from a query.
const FOREIGN: [&str; 10] =
    ["attributes", "resource", "body", "fields", "labels", "annotations", "value", "rows", "columns", "links"];
/// Fields of a record that only machines need.
const NOISE: [&str; 9] = [
    "id",
    "sequence",
    "source",
    "scope",
    "flags",
    "time_unix_nano",
    "observed_time",
    "severity_number",
    "severity_text",
];
/// Fields that hold one of our times.
const TIMES: [&str; 6] = ["time", "since", "until", "last_time", "start", "end"];

/// Shortens the values of one response, and remembers whether it cut any.
#[derive(Default)]
pub(crate) struct Shortener {
    /// Keeps far more of each value.
    pub(crate) is_full: bool,
    has_cut: bool,
}

impl Shortener {
    pub(crate) fn has_cut(&self) -> bool {
        self.has_cut
    }

    /// Shortens a value of our API. The entries of an outermost list are all kept.
    pub(crate) fn tidied(&mut self, value: &Value) -> Value {
        match value {
            Value::Array(entries) => entries.iter().map(|entry| self.own(entry)).collect(),
            other => self.own(other),
        }
    }

    fn own(&mut self, value: &Value) -> Value {
        let Value::Object(fields) = value else {
            return match value {
                Value::Array(entries) => self.first_for(entries, |shortener, entry| Some(shortener.own(entry))),
                Value::Number(number) if number.is_f64() => rounded(number.as_f64().unwrap_or_default()),
                other => self.foreign(other),
            };
        };
        let mut kept = Map::new();
        for (name, value) in fields {
            let is_empty = value.is_null() || value.as_array().is_some_and(Vec::is_empty);
            let (name, value) = match (name.strip_suffix("_nano"), value.as_f64()) {
                _ if is_empty || name == "time_unix_nano" => continue,
                _ if FOREIGN.contains(&name.as_str()) => (name.clone(), self.foreign(value)),
                (Some(stem), Some(nanos)) => (format!("{stem}_ms"), milliseconds(nanos)),
                _ if TIMES.contains(&name.as_str()) && value.is_string() => (name.clone(), to_the_millisecond(value)),
                _ => (name.clone(), self.own(value)),
            };
            kept.insert(name, value);
        }
        Value::Object(kept)
    }

    /// Shortens a log record or a span. Of its resource only the version and the instance are kept.
    pub(crate) fn record(&mut self, record: &Value) -> Value {
        let mut record = crate::report::without(record, &NOISE);
        let Some(fields) = record.as_object_mut() else { return record };
        fields.remove("duration");
        if let Some(resource) = fields.get_mut("resource").and_then(Value::as_object_mut)
            && !self.is_full
        {
            let instance = model::conventions::INSTANCE.into_iter().find(|name| resource.contains_key(*name));
            resource.retain(|name, _| name == "service.version" || Some(name.as_str()) == instance);
        }
        fields.retain(|_, value| !value.as_object().is_some_and(Map::is_empty));
        self.own(&record)
    }

    /// Bounds a value that a service sent.
    pub(crate) fn foreign(&mut self, value: &Value) -> Value {
        self.within(value, &mut if self.is_full { TOOL_DATA_BYTES_MAX } else { TOOL_ENTRY_BYTES_MAX })
    }

    fn within(&mut self, value: &Value, available: &mut usize) -> Value {
        *available = available.saturating_sub(8);
        match value {
            Value::String(text) => self.text(text, available).into(),
            Value::Array(entries) => {
                self.first_for(entries, |shortener, entry| (*available > 0).then(|| shortener.within(entry, available)))
            }
            Value::Object(fields) => {
                // The short values come first, so that one long value does not push out the others.
                let mut fields: Vec<(&String, &Value)> = fields.iter().collect();
                fields.sort_by_key(|(_, value)| value.as_str().map_or(usize::from(value.is_object()) << 20, str::len));
                let mut kept = Map::new();
                for (shown, (name, value)) in fields.iter().enumerate() {
                    if *available == 0 {
                        kept.insert("…".to_owned(), self.more(fields.len() - shown));
                        break;
                    }
                    kept.insert(self.text(name, available), self.within(value, available));
                }
                Value::Object(kept)
            }
            other => other.clone(),
        }
    }

    fn first_for(&mut self, entries: &[Value], mut each: impl FnMut(&mut Self, &Value) -> Option<Value>) -> Value {
        let most = if self.is_full { usize::MAX } else { TOOL_LIST_ENTRIES_MAX };
        let mut available = if self.is_full { TOOL_DATA_BYTES_MAX } else { TOOL_DATA_BYTES_MAX / 3 };
        let mut kept = Vec::new();
        for entry in entries.iter().take(most) {
            let Some(entry) = each(self, entry) else { break };
            if available == 0 {
                break;
            }
            available = available.saturating_sub(size(&entry));
            kept.push(entry);
        }
        if kept.len() < entries.len() {
            kept.push(self.more(entries.len() - kept.len()));
        }
        Value::Array(kept)
    }

    fn more(&mut self, count: usize) -> Value {
        self.has_cut = true;
        format!("… {count} more").into()
    }

    /// Keeps both ends of a long text: a stack trace has its cause at the end in Python and Java, and else at the start.
    fn text(&mut self, text: &str, available: &mut usize) -> String {
        let most = if self.is_full { *available } else { TOOL_TEXT_BYTES_MAX.min(*available) }.max(60);
        let shown = if text.len() <= most {
            visible(text)
        } else {
            self.has_cut = true;
            let head = text.floor_char_boundary(most * 2 / 3);
            let tail = text.ceil_char_boundary(text.len() - most / 3);
            format!("{} … {}", visible(&text[..head]), visible(&text[tail..]))
        };
        *available = available.saturating_sub(shown.len());
        shown
    }
}

/// Whether a model would read a character that a person who checks the response cannot see.
fn is_hidden(sign: char) -> bool {
    let is_invisible = matches!(sign, '\u{200b}' | '\u{2060}'..='\u{2064}' | '\u{e0000}'..='\u{e01ef}');
    is_invisible || (is_dangerous(sign) && !matches!(sign, '\n' | '\t' | '\r'))
}

/// Replaces each run of hidden characters by one replacement character.
fn visible(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for sign in text.chars() {
        match is_hidden(sign) {
            true if shown.ends_with(char::REPLACEMENT_CHARACTER) => {}
            true => shown.push(char::REPLACEMENT_CHARACTER),
            false => shown.push(sign),
        }
    }
    shown
}

/// Whether the arguments of a suggested call have hidden characters.
pub(crate) fn has_hidden(arguments: &Value) -> bool {
    let values = arguments.as_object().into_iter().flat_map(Map::values);
    values.filter_map(Value::as_str).any(|text| text.chars().any(is_hidden))
}

/// The bytes of a value as JSON.
pub(crate) fn size(value: &Value) -> usize {
    value.to_string().len()
}

pub(crate) fn milliseconds(nanos: f64) -> Value {
    rounded(nanos / 1e6)
}

/// Four significant digits, but all digits of the whole part.
pub(crate) fn rounded(number: f64) -> Value {
    if !number.is_finite() {
        return number.to_string().into();
    }
    let short: f64 =
        if number.abs() >= 1000.0 { number.round() } else { format!("{number:.3e}").parse().unwrap_or(number) };
    short.to_string().parse::<i64>().map_or_else(|_| short.into(), Value::from)
}

fn to_the_millisecond(time: &Value) -> Value {
    let parts = time.as_str().and_then(|time| time.split_once('.'));
    let short = parts.and_then(|(seconds, fraction)| Some(format!("{seconds}.{}Z", fraction.get(..4)?.get(..3)?)));
    short.map_or_else(|| time.clone(), Value::from)
}

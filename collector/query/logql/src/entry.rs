//! A record as Loki shows it: a line, and labels whose values are texts.
//!
//! The service and the attributes of the resource are the labels of the stream. All else is structured metadata, the level too.
//! Metadata that ingestion may have read from the line is [`LabelKind::Derived`].
//! A label with an empty value is the same as none.

use crate::labels::{DETECTED_LEVEL, SERVICE_NAME, TAKEN_SUFFIX, UNKNOWN_LEVEL, label_name, sanitized};
use crate::limits::{LABEL_BYTES, MADE_BYTES_MAX, TEMPLATE_MORE_BYTES_MAX};
use basics::Timestamp;
use model::{Level, Record, Stream, UNNAMED_SERVICE, Value};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The label that names what went wrong in a stage.
pub(crate) const ERROR: &str = "__error__";

/// The labels of a record's own fields, other than its level.
pub(crate) const RECORD_LABELS: [&str; 5] = ["trace_id", "span_id", "event_name", "severity_text", "severity_number"];

/// The labels that can be [`LabelKind::Derived`].
pub(crate) const DERIVED_LABELS: [&str; 8] = [
    DETECTED_LEVEL,
    "severity_text",
    "severity_number",
    "trace_id",
    "span_id",
    "exception_type",
    "exception_message",
    "exception_stacktrace",
];

/// Where a label comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LabelKind {
    /// From the stream.
    Stream,
    /// From the record: structured metadata.
    Metadata,
    /// Structured metadata that the sender may not have sent as such, so it must not tell series or streams apart.
    Derived,
    /// From a stage of the query.
    Parsed,
}

/// A line and its labels.
#[derive(Debug, Clone)]
pub struct Entry<'r> {
    /// The body, unless a stage has replaced it.
    pub line: Cow<'r, str>,
    /// The value that `unwrap` has read.
    pub sample: Option<f64>,
    /// What `now` is in a template. It is the time of the record unless the caller sets it.
    pub now: Timestamp,
    pub(crate) time: Timestamp,
    pub(crate) labels: BTreeMap<Cow<'r, str>, (Cow<'r, str>, LabelKind)>,
    /// How much the stages may still add.
    pub(crate) capacity: usize,
    /// The longest text that a template may make.
    pub(crate) text_bytes_max: usize,
}

/// The labels of a stream. A name may come twice; the first counts.
pub fn stream_labels(stream: &Stream) -> impl Iterator<Item = (Cow<'_, str>, Cow<'_, str>)> {
    let built_in = [(SERVICE_NAME, stream.service().unwrap_or(UNNAMED_SERVICE))];
    let resource = stream.resource.iter().filter(|(key, _)| **key != *"service.name");
    let built_in = built_in.into_iter().map(|(name, value)| (name.into(), value.into()));
    built_in.chain(resource.map(|(key, value)| (label_name(key), value_text(value))))
}

fn value_text(value: &Value) -> Cow<'_, str> {
    if let Value::Str(text) = value {
        return Cow::Borrowed(text);
    }
    let mut text = String::new();
    value.plain_text(&mut text);
    text.into()
}

impl<'r> Entry<'r> {
    /// The entry of a record, before any stage.
    pub fn from_record(record: &'r Record) -> Entry<'r> {
        let record_labels: [Cow<'r, str>; _] = [
            record.trace_id.map(|id| id.to_string()).unwrap_or_default().into(),
            record.span_id.map(|id| id.to_string()).unwrap_or_default().into(),
            Cow::Borrowed(&record.event_name),
            Cow::Borrowed(&record.severity_text),
            if record.severity.0 == 0 { "".into() } else { record.severity.0.to_string().into() },
        ];
        let entry = Entry::labelled(&record.stream, record.severity.level(), record_labels, &record.attributes);
        let mut entry =
            Entry { line: value_text(&record.body), time: record.position.time, now: record.position.time, ..entry };
        entry.mark_derived(record);
        Entry { text_bytes_max: 2 * entry.bytes() + TEMPLATE_MORE_BYTES_MAX, ..entry }
    }

    /// A stored record does not say which of its fields were read from its line, so this marks those that may have been.
    fn mark_derived(&mut self, record: &Record) {
        for name in DERIVED_LABELS {
            let Some((value, kind @ LabelKind::Metadata)) = self.labels.get_mut(name) else { continue };
            let is_sent_by_name = record.attributes.iter().any(|(key, _)| **key == *name);
            let is_derived = match name {
                // A short id is padded with zeros.
                "trace_id" | "span_id" => self.line.contains(value.trim_start_matches('0')),
                // A logging library names its logger, and sends exceptions as attributes.
                _ if name.starts_with("exception_") => record.stream.scope_name.is_empty(),
                _ => true,
            };
            if is_derived && !is_sent_by_name {
                *kind = LabelKind::Derived;
            }
        }
    }

    /// The entry of a line without labels.
    pub(crate) fn from_line(line: &'r str) -> Entry<'r> {
        let time = Timestamp(0);
        let now = Timestamp(0);
        Entry {
            line: line.into(),
            sample: None,
            time,
            now,
            labels: BTreeMap::new(),
            capacity: MADE_BYTES_MAX,
            text_bytes_max: 0,
        }
    }

    /// The entry of a record that has nothing but a stream and a level.
    pub(crate) fn from_stream(stream: &'r Stream, level: Option<Level>) -> Entry<'r> {
        Entry::labelled(stream, level, Default::default(), &[])
    }

    /// `record_labels` has the values of [`RECORD_LABELS`].
    fn labelled(
        stream: &'r Stream,
        level: Option<Level>,
        record_labels: [Cow<'r, str>; RECORD_LABELS.len()],
        attributes: &'r [(Box<str>, Value)],
    ) -> Entry<'r> {
        let shared = [(DETECTED_LEVEL, level.map_or(UNKNOWN_LEVEL, Level::name)), ("scope_name", &stream.scope_name)];
        let record_labels =
            RECORD_LABELS.into_iter().zip(record_labels).chain(shared.map(|(name, value)| (name, value.into())));
        let record_labels =
            record_labels.filter(|(_, value)| !value.is_empty()).map(|(name, value)| (name.into(), value));
        let attributes = attributes.iter().chain(&stream.scope);
        let attributes = attributes.filter(|(key, _)| **key != *"service.name");
        let mut labels = BTreeMap::new();
        // The first of a name wins, in the order in which filters look an attribute up.
        for (name, value) in record_labels.chain(attributes.map(|(key, value)| (label_name(key), value_text(value)))) {
            labels.entry(name).or_insert((value, LabelKind::Metadata));
        }
        for (name, value) in stream_labels(stream) {
            labels.entry(name).or_insert((value, LabelKind::Stream));
        }
        labels.retain(|_, (value, _)| !value.is_empty());
        Entry { labels, ..Entry::from_line("") }
    }

    /// True when the parsers would also have room for the longest values that a line with these keys can have.
    pub(crate) fn has_room_for_any_values(&self) -> bool {
        self.capacity > 3 * model::limits::STRUCTURED_BODY_BYTES_MAX
    }

    /// The value of a label; empty if there is none.
    pub fn label(&self, name: &str) -> &str {
        self.labels.get(name).map_or("", |(value, _)| value)
    }

    /// All labels, by name.
    pub fn labels(&self) -> impl Iterator<Item = (&str, &str, LabelKind)> {
        self.labels.iter().map(|(name, (value, kind))| (&**name, &**value, *kind))
    }

    /// The size of its line and labels, for counting work and memory.
    pub fn bytes(&self) -> usize {
        self.line.len() + self.labels().map(|(name, value, _)| LABEL_BYTES + name.len() + value.len()).sum::<usize>()
    }

    /// Adds what a parser has found. If the record has a label of that name, the name gets a suffix. Of two parsed
    /// labels the first stays.
    pub(crate) fn extract(&mut self, key: &str, value: &str) {
        let mut name = sanitized(key).into_owned();
        // The parser has found the field from which the label was derived, so the two do not conflict.
        if let Some((known, kind @ LabelKind::Derived)) = self.labels.get_mut(&*name)
            && known == value
            && RECORD_LABELS.contains(&&*name)
        {
            *kind = LabelKind::Parsed;
        }
        if self.labels.get(&*name).is_some_and(|(_, kind)| *kind != LabelKind::Parsed) {
            name.push_str(TAKEN_SUFFIX);
        }
        if !self.labels.contains_key(&*name) {
            self.set(name, value);
        }
    }

    /// Sets or replaces a label.
    pub(crate) fn set(&mut self, name: String, value: &str) {
        if value.is_empty() {
            self.labels.remove(&*name);
        } else if self.reserve_capacity(LABEL_BYTES + name.len() + value.len()) {
            self.labels.insert(name.into(), (value.to_owned().into(), LabelKind::Parsed));
        }
    }

    /// Counts bytes that a stage makes. Without room for them it marks the entry, and returns false.
    pub(crate) fn reserve_capacity(&mut self, bytes: usize) -> bool {
        let available = self.capacity.checked_sub(bytes);
        self.capacity = available.unwrap_or(0);
        if available.is_none() {
            self.fail("TooLargeErr", "the stages exceeded the size limit for one line and its labels");
        }
        available.is_some()
    }

    /// Marks the entry as one on which a stage failed.
    pub(crate) fn fail(&mut self, kind: &'static str, details: impl Into<Cow<'r, str>>) {
        self.labels.insert(ERROR.into(), (kind.into(), LabelKind::Parsed));
        self.labels.insert("__error_details__".into(), (details.into(), LabelKind::Parsed));
    }
}

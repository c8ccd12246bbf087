//! A record while rules change it: what was sent, what the collector reads from that, and the changes so far.

use crate::rule::ORIGINAL_KEY;
use basics::Timestamp;
use codecs::otlp::edit::{Changes, FieldValue, SentRecord};
use filter::values_at_path;
use model::{BodyPath, Field, Stream, ValueKind};
use record_store::RecordColumns;
use std::borrow::Cow;

pub(crate) struct EditedRecord<'r, 'a> {
    pub(crate) sent: SentRecord<'a>,
    /// The record as it would be stored without the changes.
    pub(crate) columns: RecordColumns<'r>,
    pub(crate) row: usize,
    pub(crate) changes: &'r mut Changes<'a>,
}

impl<'r, 'a> EditedRecord<'r, 'a> {
    pub(crate) fn time(&self) -> Timestamp {
        self.changes.time.unwrap_or_else(|| self.sent_time())
    }

    /// The time that it has without the changes.
    pub(crate) fn sent_time(&self) -> Timestamp {
        Timestamp(self.columns.batch().times()[self.row])
    }

    pub(crate) fn severity(&self) -> u8 {
        self.changes.severity.or_else(|| self.severity_of_new_attribute()).unwrap_or(self.columns.severity()[self.row])
    }

    /// Whether the record is a warning or worse, or has no level and a word that may be such a level.
    pub(crate) fn may_be_problem(&self) -> bool {
        let severity = self.severity();
        if severity > 0 || self.columns.spans().is_some() {
            return severity >= model::Level::Warn.lowest().0;
        }
        let line = self.changes.body.as_deref().unwrap_or_else(|| self.columns.line(self.row));
        let message = model::message_in_body(ValueKind::Str, line);
        log_parser::layout::may_state_problem(message.as_deref().unwrap_or(line))
    }

    pub(crate) fn trace_id(&self) -> Option<[u8; 16]> {
        let known = self.changes.trace_id.or_else(|| self.columns.trace_id(self.row).map(|id| *id.bytes()));
        known.or_else(|| self.trace_id_of_new_attribute())
    }

    pub(crate) fn stream(&self) -> &'r Stream {
        let batch = self.columns.batch();
        &batch.streams()[batch.stream_indexes()[self.row] as usize]
    }

    pub(crate) fn body(&self) -> Option<FieldValue<'a>> {
        self.changes.body.clone().map(FieldValue::Text).or_else(|| self.sent.body())
    }

    /// One of the record's own attributes.
    pub(crate) fn attribute(&self, key: &str) -> Option<FieldValue<'a>> {
        self.changes.attributes.get(key).cloned().unwrap_or_else(|| self.sent.attribute(key))
    }

    /// The value of a field. A name is looked up in the attributes, then in the resource, and then in a structured body.
    pub(crate) fn value(&self, field: &Field) -> Option<FieldValue<'a>> {
        match field {
            Field::BodyPath(path) => self.in_body(path),
            Field::Attribute(name) => self.attribute(name).or_else(|| self.other_value(name)),
            _ => self.body(),
        }
    }

    /// Removes an attribute from the record and from its resource.
    pub(crate) fn remove(&mut self, key: &'a str) {
        if self.attribute(key).is_some() {
            self.changes.attributes.set(Cow::Borrowed(key), None);
        }
        if self.changes.resource.get(key).is_some() || self.stream().resource.iter().any(|(name, _)| **name == *key) {
            self.changes.resource.set(Cow::Borrowed(key), None);
        }
    }

    /// The collector reads the level from an attribute such as `severity`, unless the sender has set one.
    fn severity_of_new_attribute(&self) -> Option<u8> {
        let (_, value) = self.changes.attributes.values().find(|(key, _)| log_parser::is_level_key(key))?;
        if self.columns.spans().is_some() || self.sent.has_level() {
            return None;
        }
        log_parser::level::from_text(&value.clone().into_text())
    }

    fn trace_id_of_new_attribute(&self) -> Option<[u8; 16]> {
        self.changes.attributes.values().find_map(|(key, value)| {
            let kind = log_parser::id_key(key)?;
            let text = value.clone().into_text();
            match kind {
                "trace_id" => log_parser::trace_id(&text),
                "traceparent" => log_parser::trace_id(text.split('-').nth(1)?),
                _ => None,
            }
        })
    }

    fn other_value(&self, name: &str) -> Option<FieldValue<'a>> {
        let key = if name == "service" { "service.name" } else { name };
        let changed = self.changes.resource.get(key).cloned();
        let of_stream = changed.unwrap_or_else(|| self.stream().attribute(key).cloned().map(FieldValue::from));
        of_stream.or_else(|| match name {
            "message" if self.changes.body.is_some() => self.body(),
            "message" => Some(FieldValue::Text(Cow::Owned(self.columns.message(self.row).into_owned()))),
            "name" if self.columns.spans().is_some() => self.body(),
            _ => self.in_body(&BodyPath::new(name)?),
        })
    }

    /// Looks in the line as it was sent, so that the order of steps does not matter.
    fn in_body(&self, path: &BodyPath) -> Option<FieldValue<'a>> {
        let replaced = self.changes.body.as_ref().map(|body| values_at_path(path, ValueKind::Str, body));
        let sent = values_at_path(path, self.columns.body_kind(self.row), self.columns.line(self.row));
        if let Some(value) = replaced.into_iter().flatten().chain(sent).next() {
            return Some(value.into());
        }
        // An earlier pass, or another collector, may have replaced the line.
        let original = self.sent.attribute(ORIGINAL_KEY)?.into_text();
        values_at_path(path, ValueKind::Str, &original).into_iter().next().map(FieldValue::from)
    }
}

//! A log record or a span as it is given out.

use crate::ids::{CollectorId, SpanId, TraceId};
use crate::message::{message_in_body, message_without_body};
use crate::severity::Severity;
use crate::span::{AddedAttribute, Span};
use crate::stream::{Attributes, Stream};
use crate::value::Value;
use basics::Timestamp;
use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

/// Identifies a record, and gives its place in the exact order of results: by time, then by arrival, then by collector.
///
/// `sequence` is unique among the records that one collector took in for a tenant's signal. So the order is total, and a
/// position stays valid across restarts, seals and merges. Its text, `TIME_SEQUENCE_COLLECTOR`, is the id of a record and the
/// cursor of a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RecordPosition {
    /// The record's time.
    pub time: Timestamp,
    /// Write-ahead-log entry (upper 44 bits) and ordinal in it (lower 20 bits).
    pub sequence: u64,
    /// The collector that took the record in.
    pub collector: CollectorId,
}

impl RecordPosition {
    /// The first position with this time.
    pub fn first_at(time: Timestamp) -> RecordPosition {
        RecordPosition { time, sequence: 0, collector: CollectorId(0) }
    }

    /// The last position with this time.
    pub fn last_at(time: Timestamp) -> RecordPosition {
        RecordPosition { time, sequence: u64::MAX, collector: CollectorId(u32::MAX) }
    }

    /// The smallest position after this one.
    #[must_use]
    pub fn successor(self) -> RecordPosition {
        match (self.collector.0.checked_add(1), self.sequence.checked_add(1)) {
            (Some(collector), _) => RecordPosition { collector: CollectorId(collector), ..self },
            (None, Some(sequence)) => RecordPosition { sequence, ..RecordPosition::first_at(self.time) },
            (None, None) => RecordPosition::first_at(Timestamp(self.time.0.saturating_add(1))),
        }
    }

    /// Reads the text of a position.
    pub fn parse(text: &str) -> Option<RecordPosition> {
        let (time, rest) = text.split_once('_')?;
        let (sequence, collector) = rest.split_once('_')?;
        let collector = CollectorId(u32::from_str_radix(collector, 16).ok()?);
        Some(RecordPosition { time: Timestamp(time.parse().ok()?), sequence: sequence.parse().ok()?, collector })
    }
}

impl fmt::Display for RecordPosition {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}_{}_{}", self.time.0, self.sequence, self.collector)
    }
}

/// One log record or span, whole.
#[derive(Debug, Clone, PartialEq)]
pub struct Record {
    /// Its time (as sent, else observed, else received) and its place in the order.
    pub position: RecordPosition,
    /// When it was observed (as sent, else received); for a span, its start.
    pub observed: Timestamp,
    /// Severity number; when not sent, the one its text names. A failed span has that of an error.
    pub severity: Severity,
    /// Severity text as sent.
    pub severity_text: Box<str>,
    /// The body as sent; for a span, its name.
    pub body: Value,
    /// Trace it belongs to.
    pub trace_id: Option<TraceId>,
    /// Span it belongs to.
    pub span_id: Option<SpanId>,
    /// Flags as sent.
    pub flags: u32,
    /// Event name as sent.
    pub event_name: Box<str>,
    /// How many attributes the sender left out.
    pub dropped_attributes: u32,
    /// Its own attributes; see [`Record::sent_attributes`].
    pub attributes: Attributes,
    /// Where it comes from.
    pub stream: Arc<Stream>,
    /// What only spans have; `None` for a log record.
    pub span: Option<Span>,
}

impl Record {
    /// What the record says: the message within a structured body, else the whole body.
    pub fn message(&self) -> Cow<'_, str> {
        self.own_message().unwrap_or_else(|| self.body_text())
    }

    /// Its message, unless that is simply the body.
    pub fn own_message(&self) -> Option<Cow<'_, str>> {
        if self.span.is_some() {
            return None;
        }
        match self.body_text() {
            Cow::Borrowed("") => message_without_body(&|wanted| self.attribute_text(wanted), &self.event_name),
            Cow::Borrowed(text) => message_in_body(self.body.kind(), text),
            Cow::Owned(text) => message_in_body(self.body.kind(), &text).map(|found| Cow::Owned(found.into_owned())),
        }
    }

    /// Returns an attribute if it is a string that is not empty.
    fn attribute_text(&self, wanted: &str) -> Option<Cow<'_, str>> {
        match self.attributes.iter().find(|(key, _)| **key == *wanted)? {
            (_, Value::Str(text)) if !text.is_empty() => Some(Cow::Borrowed(&**text)),
            _ => None,
        }
    }

    fn body_text(&self) -> Cow<'_, str> {
        match &self.body {
            Value::Empty => Cow::Borrowed(""),
            Value::Str(text) => Cow::Borrowed(text),
            Value::Bool(_) | Value::Int(_) | Value::Double(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => {
                Cow::Owned(self.body.to_string())
            }
        }
    }

    /// The value of an attribute: the record's own, else the scope's, else the resource's.
    pub fn attribute(&self, key: &str) -> Option<&Value> {
        let attribute = self.attributes.iter().find(|(name, _)| &**name == key).map(|(_, value)| value);
        attribute.or_else(|| self.stream.attribute(key))
    }

    /// The attributes that its sender gave it, without those that hold fields of a span.
    pub fn sent_attributes(&self) -> &[(Box<str>, Value)] {
        let sent = self.attributes.len().saturating_sub(self.span.map_or(0, |span| span.added.count()));
        &self.attributes[..sent]
    }

    /// The fields of a span that are kept as attributes.
    pub fn added_attributes(&self) -> impl Iterator<Item = (AddedAttribute, &Value)> {
        let added = self.span.map(|span| span.added).unwrap_or_default();
        let pairs = &self.attributes[self.sent_attributes().len()..];
        let values = pairs.iter().map(|(_, value)| value);
        added.iter().zip(values)
    }
}

#[cfg(test)]
mod tests;

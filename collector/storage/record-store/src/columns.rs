//! Reads the columns that logs and spans have besides the common ones.
//!
//! Each signal has its own layout ([`logs`](crate::logs), [`spans`](crate::spans)). Columns that both have are read the same way;
//! a column that a signal lacks is `None` or a substitute.

mod checked;

pub use checked::{CheckedColumns, CheckedSpans, MessageColumn, UnreadableColumn};

use crate::schema::ColumnIndexes;
use crate::{logs, spans};
use arrow_array::{Array, FixedSizeBinaryArray, Int64Array, StringArray, UInt8Array, UInt32Array};
use basics::Timestamp;
use engine::{AttributeColumn, Batch, PassedPage, RestColumn, Texts};
use model::{
    AddedAttribute, AddedAttributes, EXCEPTION_KEYS, MESSAGE_KEYS, Record, Severity, Signal, Span, SpanId, SpanKind,
    SpanStatus, TraceId, Value, ValueKind, message_without_body,
};
use std::borrow::Cow;
use std::ops::Range;

/// The number of columns tells which signal a batch holds.
const _: () = assert!(logs::COLUMNS != spans::COLUMNS);

/// The columns of one batch. Each is looked up, and in a part read, when it is asked for.
///
/// An unreadable column yields blanks until [`RecordColumns::check`] reports it. Prefer [`CheckedColumns`].
#[derive(Debug, Clone, Copy)]
pub struct RecordColumns<'a> {
    batch: &'a Batch,
    signal: Signal,
}

impl<'a> RecordColumns<'a> {
    /// The columns of a batch that this crate has built. On any other batch, asking for a column panics.
    pub fn from_batch(batch: &'a Batch) -> RecordColumns<'a> {
        let signal = if batch.own_columns() == spans::COLUMNS { Signal::Spans } else { Signal::Logs };
        RecordColumns { batch, signal }
    }

    /// The same columns, with an error for one that cannot be read.
    #[inline]
    pub fn checked(self) -> CheckedColumns<'a> {
        CheckedColumns(self)
    }

    /// Fails if a column that was used so far is unreadable.
    #[inline]
    pub fn check(&self) -> Result<(), UnreadableColumn> {
        if self.batch.damage().is_some() { Err(UnreadableColumn) } else { Ok(()) }
    }

    /// The batch, with the columns that all telemetry has.
    pub fn batch(&self) -> &'a Batch {
        self.batch
    }

    /// What its records are.
    pub fn signal(&self) -> Signal {
        self.signal
    }

    fn positions(&self) -> &'static ColumnIndexes {
        match self.signal {
            Signal::Logs => &logs::POSITIONS,
            Signal::Spans => &spans::POSITIONS,
        }
    }

    /// When each record was observed (as sent, else received), in nanoseconds; of spans their start.
    pub fn observed(&self) -> &'a [i64] {
        match self.signal {
            Signal::Logs => own::<Int64Array>(self.batch, logs::OBSERVED).values(),
            Signal::Spans => self.batch.times(),
        }
    }

    /// Severity numbers, 0 to 24; where none was sent, the one that the severity text names. Failed spans have that of
    /// an error.
    pub fn severity(&self) -> &'a [u8] {
        own::<UInt8Array>(self.batch, self.positions().severity).values()
    }

    /// Severity texts as sent. Logs only.
    pub fn severity_texts(&self) -> Option<&'a StringArray> {
        (self.signal == Signal::Logs).then(|| own(self.batch, logs::SEVERITY_TEXT))
    }

    /// Like [`RecordColumns::severity_texts`], with their dictionary if they are stored with one.
    pub fn coded_severity_texts(&self) -> Option<engine::Strings<'a>> {
        (self.signal == Signal::Logs).then(|| self.batch.own_strings(logs::SEVERITY_TEXT))
    }

    /// The distinct event names of a row group of logs; `None` if only its records tell.
    pub fn distinct_event_names(&self) -> Option<StringArray> {
        if self.signal == Signal::Logs { self.batch.own_distinct(logs::EVENT_NAME) } else { None }
    }

    /// The severity text of a record; empty for none.
    pub fn severity_text(&self, row: usize) -> &'a str {
        self.severity_texts().map_or("", |texts| texts.value(row))
    }

    /// Bodies: the plain text of a string, else the value's text form; empty for no body. Of spans their names.
    pub fn body(&self) -> &'a StringArray {
        own(self.batch, self.positions().body)
    }

    /// The body of one record. Unlike [`RecordColumns::body`], it does not render all shredded lines.
    pub fn line(&self, row: usize) -> &'a str {
        self.batch.shredded().map_or_else(|| self.body().value(row), |lines| lines.line(row))
    }

    /// The bytes that [`RecordColumns::message`] reads for a record.
    pub fn message_work(&self, row: usize) -> usize {
        self.batch.shredded().and_then(|lines| lines.message(row)).unwrap_or_else(|| self.line(row)).len()
    }

    /// The bodies of a range of records. Decodes no more of a row group than necessary.
    pub fn bodies(&self, rows: Range<usize>) -> Texts<'a> {
        self.batch.messages(self.positions().body, rows)
    }

    /// The bodies for a caller that reads a few rows in order; `None` when the whole column must be read instead.
    pub fn passed_bodies(&self, rows: Range<usize>) -> Option<PassedPage> {
        self.batch.passed_messages(self.positions().body, rows)
    }

    /// True when the bodies are in memory. They are loaded on first use.
    pub fn has_read_body(&self) -> bool {
        self.batch.has_read_messages(self.positions().body)
    }

    /// What a record says: the message within a structured body, else the whole body.
    pub fn message(&self, row: usize) -> Cow<'a, str> {
        self.own_message(row).unwrap_or_else(|| Cow::Borrowed(self.line(row)))
    }

    /// A record's message, unless that is simply its body. Parses a structured body, so call it once for a record.
    pub fn own_message(&self, row: usize) -> Option<Cow<'a, str>> {
        if self.signal == Signal::Spans {
            return None;
        }
        if let Some(message) = self.batch.shredded().and_then(|lines| lines.message(row)) {
            return Some(Cow::Borrowed(message));
        }
        match self.line(row) {
            "" => message_without_body(&|key| self.string_attribute(row, key), self.event_name(row)),
            body => self.batch.message_in_body(row, self.body_kind(row), body),
        }
    }

    /// Reads the columns that [`RecordColumns::message`] uses.
    pub fn load_messages(&self) {
        let may_be_empty = match self.batch.shredded() {
            Some(lines) => lines.load_other_messages(),
            None => self.body().value_offsets().windows(2).any(|ends| ends[0] == ends[1]),
        };
        if self.body_kinds().is_some() && may_be_empty {
            let keys = MESSAGE_KEYS.iter().chain(&EXCEPTION_KEYS);
            for key in keys {
                self.batch.attribute_columns(key).for_each(drop);
            }
            self.batch.rest();
            self.event_names();
        }
    }

    /// The first attribute with this key, if it is a string and not empty.
    fn string_attribute(&self, row: usize, key: &str) -> Option<Cow<'a, str>> {
        let in_column = self.batch.attribute_columns(key).find(|column| column.is_present(row));
        let value = in_column.map(|column| column.value(row)).or_else(|| {
            let rest = self.batch.rest();
            rest.entries(row).find(|entry| rest.key(*entry) == key).map(|entry| rest.value(entry))
        });
        let Value::Str(text) = value? else { return None };
        (!text.is_empty()).then(|| Cow::Owned(text.into()))
    }

    /// The original type of a body.
    pub fn body_kind(&self, row: usize) -> ValueKind {
        let kinds = self.body_kinds();
        kinds.map_or(ValueKind::Str, |kinds| ValueKind::from_byte(kinds[row]).expect("only known kinds are written"))
    }

    /// The original types of the bodies, as bytes of [`ValueKind`]; `None` when all are strings.
    pub fn body_kinds(&self) -> Option<&'a [u8]> {
        (self.signal == Signal::Logs).then(|| &**own::<UInt8Array>(self.batch, logs::BODY_KIND).values())
    }

    /// Trace ids; all zero = none.
    pub fn trace_ids(&self) -> &'a FixedSizeBinaryArray {
        own(self.batch, self.positions().trace_id)
    }

    /// The trace id of a record.
    pub fn trace_id(&self, row: usize) -> Option<TraceId> {
        TraceId::new(self.trace_ids().value(row).try_into().expect("the column is that wide"))
    }

    /// Span ids; all zero = none.
    pub fn span_ids(&self) -> &'a FixedSizeBinaryArray {
        own(self.batch, self.positions().span_id)
    }

    /// The span id of a record.
    pub fn span_id(&self, row: usize) -> Option<SpanId> {
        SpanId::new(self.span_ids().value(row).try_into().expect("the column is that wide"))
    }

    /// Flags as sent.
    pub fn flags(&self) -> &'a [u32] {
        own::<UInt32Array>(self.batch, self.positions().flags).values()
    }

    /// Event names as sent. Logs only.
    pub fn event_names(&self) -> Option<&'a StringArray> {
        (self.signal == Signal::Logs).then(|| own(self.batch, logs::EVENT_NAME))
    }

    /// The event name of a record; empty for none.
    pub fn event_name(&self, row: usize) -> &'a str {
        self.event_names().map_or("", |names| names.value(row))
    }

    /// How many attributes the sender left out of each record.
    pub fn dropped_attributes(&self) -> &'a [u32] {
        own::<UInt32Array>(self.batch, self.positions().dropped_attributes).values()
    }

    /// What only spans have; `None` for logs.
    pub fn spans(&self) -> Option<SpanView<'a>> {
        (self.signal == Signal::Spans).then_some(SpanView { batch: self.batch })
    }

    /// The body of a record, as sent.
    pub fn body_value(&self, row: usize) -> Value {
        let text = self.line(row);
        match self.body_kind(row) {
            ValueKind::Empty => Value::Empty,
            ValueKind::Str => Value::Str(text.into()),
            ValueKind::Bool
            | ValueKind::Int
            | ValueKind::Double
            | ValueKind::Bytes
            | ValueKind::Array
            | ValueKind::Map => {
                // Only a file from another writer can hold a text that does not parse. It is returned as a string rather than lost.
                Value::parse_text_form(text).unwrap_or_else(|| Value::Str(text.into()))
            }
        }
    }

    /// A record, whole.
    pub fn record(&self, row: usize) -> Record {
        let batch = self.batch;
        Record {
            position: batch.position(row),
            observed: Timestamp(self.observed()[row]),
            severity: Severity(self.severity()[row]),
            severity_text: self.severity_text(row).into(),
            body: self.body_value(row),
            trace_id: self.trace_id(row),
            span_id: self.span_id(row),
            flags: self.flags()[row],
            event_name: self.event_name(row).into(),
            dropped_attributes: self.dropped_attributes()[row],
            attributes: batch.attributes(row),
            stream: batch.streams()[batch.stream_indexes()[row] as usize].clone(),
            span: self.spans().map(|spans| spans.span(row)),
        }
    }
}

/// The columns that only spans have.
#[derive(Debug, Clone, Copy)]
pub struct SpanView<'a> {
    batch: &'a Batch,
}

impl<'a> SpanView<'a> {
    /// From start to end, in nanoseconds; negative when a span ended before it began.
    pub fn durations(&self) -> &'a [i64] {
        own::<Int64Array>(self.batch, spans::DURATION).values()
    }

    /// Numbers of [`SpanKind`].
    pub fn kinds(&self) -> &'a [u8] {
        own::<UInt8Array>(self.batch, spans::KIND).values()
    }

    /// The kind of a span.
    pub fn kind(&self, row: usize) -> SpanKind {
        SpanKind::from_number(u32::from(self.kinds()[row]))
    }

    /// Numbers of [`SpanStatus`].
    pub fn statuses(&self) -> &'a [u8] {
        own::<UInt8Array>(self.batch, spans::STATUS).values()
    }

    /// The status of a span.
    pub fn status(&self, row: usize) -> SpanStatus {
        SpanStatus::from_number(u32::from(self.statuses()[row]))
    }

    /// The bits of the [`AddedAttributes`] of each span.
    pub fn added_sets(&self) -> &'a [u8] {
        own::<UInt8Array>(self.batch, spans::ADDED).values()
    }

    /// The status that the sender of a span gave it; see [`Span::sent_status`].
    pub fn sent_status(&self, row: usize) -> SpanStatus {
        self.status(row).as_sent(AddedAttributes(self.added_sets()[row]))
    }

    /// Span ids of the parents; all zero = none.
    pub fn parent_span_ids(&self) -> &'a FixedSizeBinaryArray {
        own(self.batch, spans::PARENT_SPAN_ID)
    }

    /// The span id of a span's parent.
    pub fn parent_span_id(&self, row: usize) -> Option<SpanId> {
        SpanId::new(self.parent_span_ids().value(row).try_into().expect("the column is that wide"))
    }

    /// The values of one of the fields that are kept as attributes. No attribute is read when no span has it.
    pub fn added(&self, attribute: AddedAttribute) -> AddedColumn<'a> {
        let sets = self.added_sets();
        let bit = AddedAttributes::default().with(attribute).0;
        let is_used = sets.iter().fold(0, |all, set| all | set) & bit != 0;
        let columns = is_used.then(|| (self.batch.attribute_columns(attribute.key()).collect(), self.batch.rest()));
        AddedColumn { key: attribute.key(), bit, sets, columns }
    }

    /// A span's own fields.
    pub fn span(&self, row: usize) -> Span {
        Span {
            duration_nanos: self.durations()[row],
            parent_span_id: self.parent_span_id(row),
            kind: self.kind(row),
            status: self.status(row),
            added: AddedAttributes(self.added_sets()[row]),
        }
    }
}

/// One [`AddedAttribute`] of the spans of a batch.
#[derive(Debug)]
pub struct AddedColumn<'a> {
    key: &'static str,
    bit: u8,
    sets: &'a [u8],
    columns: Option<(Vec<AttributeColumn<'a>>, RestColumn<'a>)>,
}

impl<'a> AddedColumn<'a> {
    /// The text of a span, which for a list is its text form.
    #[inline]
    pub fn text(&self, row: usize) -> Option<&'a str> {
        let (typed, rest) = self.columns.as_ref()?;
        if self.sets[row] & self.bit == 0 {
            return None;
        }
        // It follows the attributes that were sent, and only the first of a key may be in a column.
        let in_rest = rest.entries(row).rfind(|entry| rest.key(*entry) == self.key).map(|entry| rest.text(entry));
        in_rest.or_else(|| {
            typed.iter().find_map(|column| match column {
                AttributeColumn::Str(texts) if texts.is_valid(row) => Some(texts.value(row)),
                _ => None,
            })
        })
    }
}

fn own<T: Array + 'static>(batch: &Batch, index: usize) -> &T {
    batch.own_column(index).as_any().downcast_ref().expect("a batch has the columns of its layout")
}

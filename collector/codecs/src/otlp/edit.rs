//! Copies a request of logs or spans with changes to its records.
//!
//! Always true:
//! - a field that no change names keeps its bytes;
//! - records keep their order, except that those with a changed resource follow the others of their resource;
//! - a resource or scope that loses all its records is left out.
//!
//! Start at [`rewrite`].

use super::schema::{
    any_value, export_request, key_value, log_record, resource, resource_records, scope_records, span, value_list,
};
use super::value::{BodyBytes, KeyValue, Scalar, find_scalar, merge_value, read_key_value};
use crate::limits::{ATTRIBUTES_MAX, RECORD_BYTES_MAX, VALUE_DEPTH_MAX};
use crate::protobuf::{Field, Fields, Malformation, MessageWriter, text};
use basics::Timestamp;
use model::{Level, Signal, Value};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The most that the keys and lengths around one value take.
const FRAME_BYTES: usize = 24;
/// The same for all of a record's fields that are neither its body nor attributes.
const FIXED_FIELDS_BYTES: usize = 256;
/// What a changed resource takes in memory besides its bytes.
const GROUP_BYTES: usize = 160;

/// The value of a body or an attribute.
#[derive(Debug, Clone, PartialEq)]
pub enum FieldValue<'a> {
    /// A string.
    Text(Cow<'a, str>),
    /// Any other value.
    Other(Value),
}

/// Changes to a list of attributes: each key once, with its new value, or `None` to remove it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct AttributeChanges<'a>(Vec<(Cow<'a, str>, Option<FieldValue<'a>>)>);

/// The changes to one record. A field that is `None` stays as it was sent.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Changes<'a> {
    /// Logs only.
    pub time: Option<Timestamp>,
    /// The observed time. Logs only.
    pub observed: Option<Timestamp>,
    /// The severity number. It replaces the severity text too. Logs only.
    pub severity: Option<u8>,
    /// Logs only.
    pub body: Option<Cow<'a, str>>,
    /// The body of a further record, which has the times and the sent attributes of this one. Logs only.
    pub second_body: Option<&'a str>,
    /// Logs only.
    pub trace_id: Option<[u8; 16]>,
    /// Logs only.
    pub span_id: Option<[u8; 8]>,
    /// Spans only.
    pub trace_state: Option<String>,
    /// The record's attributes.
    pub attributes: AttributeChanges<'a>,
    /// The attributes of its resource. Other records keep theirs.
    pub resource: AttributeChanges<'a>,
}

/// A record as it was sent.
#[derive(Debug, Clone, Copy)]
pub struct SentRecord<'a> {
    /// Its position among all records of the request.
    pub ordinal: usize,
    /// Its protobuf.
    pub message: &'a [u8],
    /// The ResourceLogs or ResourceSpans that it is in.
    pub(crate) envelope: &'a [u8],
    signal: Signal,
}

/// What becomes of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// It is written with its changes.
    Keep,
    /// It is left out.
    Omit,
}

/// Why a request was not rewritten.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum EditError {
    /// The output would exceed its limit.
    #[error("the changed request is too long")]
    TooLong,
    /// The request is broken around its records, which validation refuses too.
    #[error(transparent)]
    Malformed(#[from] Malformation),
}

/// Decides about a record, and fills in its changes, which are empty at first.
pub type Editor<'e, 'a> = &'e mut dyn FnMut(SentRecord<'a>, &mut Changes<'a>) -> Verdict;

/// Rewrites a request into at most `bytes_max`. It allocates that much, and up to as much again if resources change.
///
/// # Errors
/// See [`EditError`].
pub fn rewrite<'a>(
    signal: Signal,
    request: &'a [u8],
    bytes_max: usize,
    edit: Editor<'_, 'a>,
) -> Result<Vec<u8>, EditError> {
    let mut output = Vec::with_capacity(bytes_max + FIXED_FIELDS_BYTES);
    let out = MessageWriter::bounded(&mut output, bytes_max);
    let moved = BTreeMap::new();
    let mut rewriter =
        Rewriter { signal, edit, out, ordinal: 0, changes: Changes::default(), moved, moved_bytes_left: bytes_max / 2 };
    let mut fields = Fields::new(request);
    while let Some(field) = fields.next_numbered(export_request::RESOURCES)? {
        rewriter.resource(field.bytes()?)?;
    }
    Ok(output)
}

impl<'a> FieldValue<'a> {
    /// The string, or the text form of another value.
    pub fn into_text(self) -> Cow<'a, str> {
        match self {
            FieldValue::Text(text) => text,
            FieldValue::Other(value) => {
                let mut text = String::new();
                value.plain_text(&mut text);
                Cow::Owned(text)
            }
        }
    }

    fn bytes_max(&self) -> usize {
        match self {
            FieldValue::Text(text) => text.len(),
            FieldValue::Other(value) => value_bytes_max(value, 1),
        }
    }
}

impl From<Value> for FieldValue<'_> {
    fn from(value: Value) -> Self {
        if let Value::Str(text) = value { FieldValue::Text(Cow::Owned(text.into())) } else { FieldValue::Other(value) }
    }
}

impl<'a> AttributeChanges<'a> {
    /// Sets an attribute, or removes it.
    #[inline]
    pub fn set(&mut self, key: Cow<'a, str>, value: Option<FieldValue<'a>>) {
        match self.0.iter_mut().find(|(known, _)| *known == key) {
            Some(entry) => entry.1 = value,
            None => self.0.push((key, value)),
        }
    }

    /// The change to an attribute, if it has one.
    #[inline]
    pub fn get(&self, key: &str) -> Option<&Option<FieldValue<'a>>> {
        self.0.iter().find(|(known, _)| known == key).map(|(_, value)| value)
    }

    /// The attributes that are set.
    pub fn values(&self) -> impl Iterator<Item = (&Cow<'a, str>, &FieldValue<'a>)> {
        self.0.iter().filter_map(|(key, value)| Some((key, value.as_ref()?)))
    }

    /// Takes back the change to an attribute.
    #[inline]
    pub fn undo(&mut self, key: &str) {
        self.0.retain(|(known, _)| known != key);
    }

    fn replaces(&self, attribute: Field<'_>) -> Result<bool, Malformation> {
        let key = KeyValue::find(attribute.bytes()?)?.key;
        Ok(self.0.iter().any(|(known, _)| known.as_bytes() == key))
    }

    fn bytes_max(&self) -> usize {
        self.0.iter().filter_map(|(key, value)| Some(key.len() + value.as_ref()?.bytes_max() + FRAME_BYTES)).sum()
    }

    fn write(&self, number: u32, out: &mut MessageWriter<'_>) {
        for (key, value) in &self.0 {
            match value {
                None => {}
                Some(FieldValue::Other(value)) => write_pair(number, key, value, out),
                Some(FieldValue::Text(text)) => {
                    let pair = out.begin_about(number, key.len() + text.len() + 6);
                    out.bytes(key_value::KEY, key.as_bytes());
                    write_text(key_value::VALUE, text, out);
                    out.end_short(pair);
                }
            }
        }
    }
}

impl Changes<'_> {
    /// Whether nothing changes.
    pub fn is_empty(&self) -> bool {
        *self == Changes::default()
    }

    /// Takes back all changes, and keeps their memory.
    pub fn clear(&mut self) {
        let mut attributes = std::mem::take(&mut self.attributes);
        attributes.0.clear();
        *self = Changes { attributes, ..Changes::default() };
    }

    /// Whether the changed record is certain to be within the limits of validation.
    pub fn fit(&self, record: SentRecord<'_>) -> bool {
        let added_bytes =
            self.attributes.bytes_max() + self.resource.bytes_max() + self.body.as_ref().map_or(0, |body| body.len());
        if added_bytes == 0 && self.time.is_none() {
            return true;
        }
        let free_count = (ATTRIBUTES_MAX as usize).saturating_sub(self.attributes.0.len());
        // An attribute takes two bytes or more, so most records need not be counted.
        let has_room =
            record.message.len() / 2 < free_count || record.fields(record.attributes_number()).count() < free_count;
        has_room && (record.message.len() + added_bytes + FIXED_FIELDS_BYTES) as u64 <= RECORD_BYTES_MAX
    }

    fn replace(&self, signal: Signal, field: Field<'_>) -> Result<bool, Malformation> {
        Ok(match (signal, field.number) {
            (Signal::Logs, log_record::ATTRIBUTES) | (Signal::Spans, span::ATTRIBUTES) => {
                self.attributes.replaces(field)?
            }
            (Signal::Logs, log_record::TIME_UNIX_NANO) => self.time.is_some(),
            (Signal::Logs, log_record::OBSERVED_TIME_UNIX_NANO) => self.observed.is_some(),
            (Signal::Logs, log_record::SEVERITY_NUMBER | log_record::SEVERITY_TEXT) => self.severity.is_some(),
            (Signal::Logs, log_record::BODY) => self.body.is_some(),
            (Signal::Logs, log_record::TRACE_ID) => self.trace_id.is_some(),
            (Signal::Logs, log_record::SPAN_ID) => self.span_id.is_some(),
            (Signal::Spans, span::TRACE_STATE) => self.trace_state.is_some(),
            (Signal::Logs | Signal::Spans, _) => false,
        })
    }

    fn write_record(&self, record: SentRecord<'_>, out: &mut MessageWriter<'_>) -> Result<(), Malformation> {
        if self.is_empty() {
            out.bytes(scope_records::RECORDS, record.message);
            return Ok(());
        }
        let open =
            out.begin_about(scope_records::RECORDS, record.message.len() + self.attributes.0.len() * FRAME_BYTES);
        copy_except(record.message, out, |field| self.replace(record.signal, field))?;
        self.attributes.write(record.attributes_number(), out);
        match (record.signal, &self.trace_state) {
            (Signal::Logs, _) => self.write_log_fields(out),
            (Signal::Spans, Some(state)) => out.bytes(span::TRACE_STATE, state.as_bytes()),
            (Signal::Spans, None) => {}
        }
        out.end_short(open);
        let Some(body) = self.second_body else { return Ok(()) };
        let open = out.begin_about(scope_records::RECORDS, record.message.len());
        let of_first = [log_record::BODY, log_record::SEVERITY_TEXT, log_record::TRACE_ID, log_record::SPAN_ID];
        copy_except(record.message, out, |field| Ok(of_first.contains(&field.number)))?;
        write_text(log_record::BODY, body, out);
        out.end_short(open);
        Ok(())
    }

    fn write_log_fields(&self, out: &mut MessageWriter<'_>) {
        if let Some(time) = self.time {
            out.fixed64(log_record::TIME_UNIX_NANO, time.0.cast_unsigned());
        }
        if let Some(time) = self.observed {
            out.fixed64(log_record::OBSERVED_TIME_UNIX_NANO, time.0.cast_unsigned());
        }
        if let Some(severity) = self.severity {
            out.varint(log_record::SEVERITY_NUMBER, u64::from(severity));
        }
        if let Some(body) = &self.body {
            write_text(log_record::BODY, body, out);
        }
        if let Some(id) = &self.trace_id {
            out.bytes(log_record::TRACE_ID, id);
        }
        if let Some(id) = &self.span_id {
            out.bytes(log_record::SPAN_ID, id);
        }
    }
}

impl<'a> SentRecord<'a> {
    /// The body of a log record, or the name of a span.
    pub fn body(self) -> Option<FieldValue<'a>> {
        if self.signal == Signal::Spans {
            return self.fields(span::NAME).last().map(|name| FieldValue::Text(text::escaped(name)));
        }
        if let Ok(Some(Scalar::Str(line))) = find_scalar(self.fields(log_record::BODY).last()?) {
            return Some(FieldValue::Text(text::escaped(line)));
        }
        let mut value = Value::Empty;
        for piece in self.fields(log_record::BODY) {
            merge_value(&mut value, piece, 1).ok()?;
        }
        Some(value.into())
    }

    /// The body of a log record if it is a string, and otherwise its protobuf.
    pub(crate) fn body_bytes(self) -> BodyBytes<'a> {
        BodyBytes::new(self.fields(log_record::BODY).last().unwrap_or_default())
    }

    /// Whether a log record has a severity number.
    pub(crate) fn has_severity_number(self) -> bool {
        let number = self.last_field(log_record::SEVERITY_NUMBER).and_then(|field| field.varint().ok());
        number.is_some_and(|number| number != 0)
    }

    /// The first attribute with this key.
    pub fn attribute(self, key: &str) -> Option<FieldValue<'a>> {
        self.fields(self.attributes_number()).find_map(|message| {
            let pair = KeyValue::find(message).ok().filter(|pair| pair.key == key.as_bytes())?;
            match find_scalar(pair.value.unwrap_or_default()) {
                Ok(Some(Scalar::Str(value))) if !pair.is_split => Some(FieldValue::Text(text::escaped(value))),
                _ => read_key_value(message, 1).ok().map(|(_, value)| value.into()),
            }
        })
    }

    /// Reads the attributes of its resource. This takes as long as the resource is, so call it once for each envelope.
    pub(crate) fn resource_attributes(self) -> Vec<(Box<str>, Value)> {
        let pieces = SentRecord { message: self.envelope, ..self }.fields(resource_records::RESOURCE);
        let pairs = pieces.flat_map(|message| SentRecord { message, ..self }.fields(resource::ATTRIBUTES));
        pairs.filter_map(|pair| read_key_value(pair, 1).ok()).collect()
    }

    /// Whether a log record has an observed time.
    pub fn has_observed_time(self) -> bool {
        self.last_field(log_record::OBSERVED_TIME_UNIX_NANO)
            .is_some_and(|field| field.fixed64().is_ok_and(|time| time != 0))
    }

    /// Whether a log record has a severity number, or the name of a level as its severity text.
    pub fn has_level(self) -> bool {
        let name = self.fields(log_record::SEVERITY_TEXT).last().and_then(text::checked);
        self.has_severity_number() || name.and_then(Level::parse).is_some()
    }

    /// The W3C `tracestate` of a span; `None` for a log record.
    pub fn trace_state(self) -> Option<Cow<'a, str>> {
        (self.signal == Signal::Spans).then(|| text::escaped(self.fields(span::TRACE_STATE).last().unwrap_or_default()))
    }

    fn attributes_number(self) -> u32 {
        match self.signal {
            Signal::Logs => log_record::ATTRIBUTES,
            Signal::Spans => span::ATTRIBUTES,
        }
    }

    fn last_field(self, number: u32) -> Option<Field<'a>> {
        let mut fields = Fields::new(self.message);
        std::iter::from_fn(|| fields.next_numbered(number).ok()?).last()
    }

    fn fields(self, number: u32) -> impl Iterator<Item = &'a [u8]> {
        let mut fields = Fields::new(self.message);
        std::iter::from_fn(move || fields.next_numbered(number).ok()??.bytes().ok())
    }
}

struct Rewriter<'e, 'a, 'o> {
    signal: Signal,
    edit: Editor<'e, 'a>,
    out: MessageWriter<'o>,
    ordinal: usize,
    changes: Changes<'a>,
    /// The records of the current resource that get another one, by the first ordinal of their scope and by their changes.
    moved: BTreeMap<(usize, Vec<u8>), MovedRecords<'a>>,
    moved_bytes_left: usize,
}

struct MovedRecords<'a> {
    resource: AttributeChanges<'a>,
    /// The fields of their ScopeLogs or ScopeSpans.
    scope: Vec<u8>,
}

impl<'a> Rewriter<'_, 'a, '_> {
    fn resource(&mut self, message: &'a [u8]) -> Result<(), EditError> {
        let start = self.out.len();
        let open = self.out.begin_about(export_request::RESOURCES, message.len());
        let description = without_field(message, resource_records::SCOPES)?;
        self.out.raw(&description);
        let scopes_start = self.out.len();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next_numbered(resource_records::SCOPES)? {
            self.scope(field.bytes()?, message)?;
        }
        self.check_size()?;
        if self.out.len() == scopes_start {
            self.out.truncate(start);
        } else {
            self.out.end_short(open);
        }
        for records in std::mem::take(&mut self.moved).into_values() {
            self.write_moved(&description, &records)?;
            self.check_size()?;
        }
        Ok(())
    }

    fn scope(&mut self, message: &'a [u8], envelope: &'a [u8]) -> Result<(), EditError> {
        let start = self.out.len();
        let first_ordinal = self.ordinal;
        let open = self.out.begin_about(resource_records::SCOPES, message.len());
        let description = without_field(message, scope_records::RECORDS)?;
        self.out.raw(&description);
        self.check_size()?;
        let records_start = self.out.len();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next_numbered(scope_records::RECORDS)? {
            let record = SentRecord { ordinal: self.ordinal, message: field.bytes()?, envelope, signal: self.signal };
            self.ordinal += 1;
            self.changes.clear();
            match (self.edit)(record, &mut self.changes) {
                Verdict::Omit => {}
                Verdict::Keep if self.changes.resource.0.is_empty() => {
                    self.changes.write_record(record, &mut self.out)?
                }
                Verdict::Keep => self.move_record(record, first_ordinal, &description)?,
            }
            self.check_size()?;
        }
        if self.out.len() == records_start {
            self.out.truncate(start);
        } else {
            self.out.end_short(open);
        }
        Ok(())
    }

    fn move_record(&mut self, record: SentRecord<'a>, first_ordinal: usize, scope: &[u8]) -> Result<(), EditError> {
        let mut key = Vec::new();
        let mut writer = MessageWriter::new(&mut key);
        self.changes.resource.write(resource::ATTRIBUTES, &mut writer);
        for (name, _) in &self.changes.resource.0 {
            writer.bytes(key_value::VALUE, name.as_bytes());
        }
        let mut added_bytes = 0;
        let records = self.moved.entry((first_ordinal, key)).or_insert_with_key(|(_, key)| {
            added_bytes = GROUP_BYTES + 2 * key.len() + scope.len();
            MovedRecords { resource: self.changes.resource.clone(), scope: scope.to_vec() }
        });
        let length = records.scope.len();
        self.changes.write_record(record, &mut MessageWriter::new(&mut records.scope))?;
        added_bytes += records.scope.len() - length;
        self.moved_bytes_left = self.moved_bytes_left.checked_sub(added_bytes).ok_or(EditError::TooLong)?;
        Ok(())
    }

    /// `description` has the fields of the records' ResourceLogs or ResourceSpans, without its scopes.
    fn write_moved(&mut self, description: &[u8], records: &MovedRecords<'_>) -> Result<(), Malformation> {
        let outer = self.out.begin_about(export_request::RESOURCES, description.len() + records.scope.len());
        let open = self.out.begin_about(resource_records::RESOURCE, description.len());
        let mut pieces = Fields::new(description);
        while let Some(piece) = pieces.next_numbered(resource_records::RESOURCE)? {
            copy_except(piece.bytes()?, &mut self.out, |field| {
                Ok(field.number == resource::ATTRIBUTES && records.resource.replaces(field)?)
            })?;
        }
        records.resource.write(resource::ATTRIBUTES, &mut self.out);
        self.out.end_short(open);
        copy_except(description, &mut self.out, |field| Ok(field.number == resource_records::RESOURCE))?;
        self.out.bytes(resource_records::SCOPES, &records.scope);
        self.out.end_short(outer);
        Ok(())
    }

    fn check_size(&self) -> Result<(), EditError> {
        if self.out.is_full() { Err(EditError::TooLong) } else { Ok(()) }
    }
}

fn without_field(message: &[u8], number: u32) -> Result<Vec<u8>, Malformation> {
    let mut rest = Vec::new();
    copy_except(message, &mut MessageWriter::new(&mut rest), |field| Ok(field.number == number))?;
    Ok(rest)
}

/// Copies the fields of a message, except those that `is_omitted` names.
fn copy_except(
    message: &[u8],
    out: &mut MessageWriter<'_>,
    is_omitted: impl Fn(Field<'_>) -> Result<bool, Malformation>,
) -> Result<(), Malformation> {
    let mut fields = Fields::new(message);
    let mut kept = 0..0;
    while let Some(field) = fields.next()? {
        let end = message.len() - fields.left();
        if is_omitted(field)? {
            out.raw(message.get(kept.clone()).unwrap_or_default());
            kept.start = end;
        }
        kept.end = end;
    }
    out.raw(message.get(kept).unwrap_or_default());
    Ok(())
}

fn write_text(number: u32, text: &str, out: &mut MessageWriter<'_>) {
    let open = out.begin_about(number, text.len() + 2);
    out.bytes(any_value::STRING, text.as_bytes());
    out.end_short(open);
}

fn write_pair(number: u32, key: &str, value: &Value, out: &mut MessageWriter<'_>) {
    let open = out.begin_about(number, key.len());
    out.bytes(key_value::KEY, key.as_bytes());
    write_value(key_value::VALUE, value, out);
    out.end_short(open);
}

fn write_value(number: u32, value: &Value, out: &mut MessageWriter<'_>) {
    let open = out.begin_about(number, 0);
    match value {
        Value::Empty => {}
        Value::Str(text) => out.bytes(any_value::STRING, text.as_bytes()),
        Value::Bool(flag) => out.varint(any_value::BOOL, u64::from(*flag)),
        Value::Int(integer) => out.varint(any_value::INT, integer.cast_unsigned()),
        Value::Double(double) => out.fixed64(any_value::DOUBLE, double.to_bits()),
        Value::Bytes(bytes) => out.bytes(any_value::BYTES, bytes),
        Value::Array(items) => {
            let list = out.begin_about(any_value::ARRAY, 0);
            for item in items {
                write_value(value_list::VALUES, item, out);
            }
            out.end_short(list);
        }
        Value::Map(entries) => {
            let list = out.begin_about(any_value::KVLIST, 0);
            for (key, entry) in entries {
                write_pair(value_list::VALUES, key, entry, out);
            }
            out.end_short(list);
        }
    }
    out.end_short(open);
}

/// An upper bound for the protobuf of a value. One that is nested too deeply counts as too large for a record.
fn value_bytes_max(value: &Value, depth: u32) -> usize {
    let content_bytes = match value {
        _ if depth >= VALUE_DEPTH_MAX => usize::try_from(RECORD_BYTES_MAX).expect("a record fits in memory"),
        Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) => 0,
        Value::Str(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::Array(items) => items.iter().map(|item| value_bytes_max(item, depth + 1)).sum(),
        Value::Map(entries) => entries.iter().map(|(key, entry)| key.len() + value_bytes_max(entry, depth + 1)).sum(),
    };
    content_bytes + FRAME_BYTES
}

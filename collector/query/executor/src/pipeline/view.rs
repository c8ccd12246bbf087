//! A row as pipes see it: a stored or materialized record, and the fields that earlier pipes computed.
//!
//! A computed field hides a sent field of the same name.

use super::cell::Cell;
use crate::limits::RESPONSE_COPIES;
use crate::result;
use crate::scan::{HeldMemory, Matches};
use basics::Timestamp;
use engine::{Batch, BodySource, KeyLocation};
use filter::{QueryGuard, RowValues, Stop, other_body_values, own_values_at, values_at_path};
use model::{
    Amount, BodyPath, Field, Level, Record, RecordField, RecordPosition, Severity, Span, Stream, Value, ValueKind, path,
};
use record_store::{RecordColumns, UnreadableColumn};
use std::sync::Arc;

/// A field that a pipe made, and its value.
pub(crate) type ComputedField = (Arc<Field>, Cell);

/// Where the fields that no pipe computed are.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Base<'a> {
    /// Nowhere: the row belongs to a table.
    Nothing,
    /// In columns.
    Stored(RecordColumns<'a>, usize),
    /// In a materialized record.
    Record(&'a Record),
}

/// A row.
#[derive(Debug)]
pub(crate) struct View<'a> {
    pub(crate) base: Base<'a>,
    pub(crate) position: Option<RecordPosition>,
    pub(crate) made: Vec<ComputedField>,
    /// Fields of the base that were left out.
    pub(crate) hidden: Vec<&'a Field>,
}

/// A row that is kept.
#[derive(Debug)]
pub(crate) struct Row {
    pub(crate) position: Option<RecordPosition>,
    pub(crate) record: Option<Record>,
    pub(crate) made: Vec<ComputedField>,
    /// What was charged for it.
    pub(crate) bytes: u64,
}

/// The cost of reading a value, in addition to its text.
pub(super) const WORK_PER_VALUE: usize = 16;

/// The attribute that is a further value of the field `message`.
pub(super) const MESSAGE: &str = "message";

impl<'a> View<'a> {
    pub(crate) fn stored(columns: RecordColumns<'a>, row: usize) -> View<'a> {
        View { base: Base::Stored(columns, row), position: None, made: Vec::new(), hidden: Vec::new() }
    }

    /// Its position in the order of records. For a record in columns it is read on demand.
    pub(crate) fn position(&self) -> Option<RecordPosition> {
        match self.base {
            Base::Stored(columns, row) => Some(columns.batch().position(row)),
            Base::Nothing | Base::Record(_) => self.position,
        }
    }

    fn time_of_base(&self) -> Option<Timestamp> {
        match self.base {
            Base::Nothing => None,
            Base::Stored(columns, row) => Some(Timestamp(columns.batch().times()[row])),
            Base::Record(record) => Some(record.position.time),
        }
    }

    /// A row without anything.
    pub(crate) fn nothing() -> View<'a> {
        View { base: Base::Nothing, position: None, made: Vec::new(), hidden: Vec::new() }
    }

    /// The value of a field; of a level the name, else its text.
    pub(crate) fn value(&self, field: &Field, guard: &QueryGuard) -> Result<Cell, Stop> {
        let found = match self.made_value(field) {
            Some(made) => made.clone(),
            None => match field {
                _ if self.hidden.contains(&field) => Cell::Missing,
                Field::Time => self.time_of_base().map_or(Cell::Missing, Cell::Time),
                Field::Record(RecordField::Duration) => self.duration().map_or(Cell::Missing, Cell::Duration),
                _ => self.shown(field, guard)?.map_or(Cell::Missing, Cell::Value),
            },
        };
        guard.spend(WORK_PER_VALUE + usize::try_from(found.bytes()).unwrap_or(usize::MAX))?;
        Ok(found)
    }

    /// The message of its record, or the body that a pipe made; `None` when there is neither.
    pub(crate) fn message(&self, guard: &QueryGuard) -> Result<Option<String>, Stop> {
        let is_replaced = self.made_value(&Field::Body).is_some() || self.hidden.contains(&&Field::Body);
        let remaining = match self.base {
            Base::Stored(columns, row) if !is_replaced => columns.own_message(row),
            Base::Record(record) if !is_replaced => record.own_message(),
            Base::Nothing | Base::Stored(..) | Base::Record(_) => None,
        };
        if let Some(message) = remaining {
            return Ok(Some(message.into_owned()));
        }
        let Cell::Value(body) = self.value(&Field::Body, guard)? else { return Ok(None) };
        let mut text = String::new();
        body.plain_text(&mut text);
        Ok(Some(text))
    }

    fn duration(&self) -> Option<i64> {
        match self.base {
            Base::Nothing => None,
            Base::Stored(columns, row) => Some(columns.spans()?.durations()[row]),
            Base::Record(record) => Some(record.span?.duration_nanos),
        }
    }

    pub(crate) fn made_value(&self, field: &Field) -> Option<&Cell> {
        self.made.iter().find(|(made, _)| provides(made, field)).map(|(_, cell)| cell)
    }

    /// Sets or replaces a computed field.
    pub(crate) fn make(&mut self, field: Arc<Field>, cell: Cell) {
        match self.made.iter_mut().find(|(made, _)| **made == *field) {
            Some((_, old)) => *old = cell,
            None => self.made.push((field, cell)),
        }
    }

    /// Copies the row out of its columns.
    pub(crate) fn keep(self, held: &mut HeldMemory<'_>) -> Result<Row, Stop> {
        let made: u64 = self.made.iter().map(bytes_of_made).sum();
        let most = match self.base {
            Base::Nothing => 0,
            Base::Stored(columns, row) => result::bytes_at_most(&columns, row),
            Base::Record(record) => result::record_bytes(record),
        };
        let row_bytes = size_of::<Row>() as u64 + made;
        let position = self.position();
        held.take((row_bytes + most) * RESPONSE_COPIES)?;
        let mut record = match self.base {
            Base::Nothing => None,
            Base::Stored(columns, row) => Some(columns.record(row)),
            Base::Record(record) => Some(record.clone()),
        };
        if let Some(record) = &mut record {
            for field in &self.hidden {
                super::fields::leave_out(record, field);
            }
        }
        let record_bytes = record.as_ref().map_or(0, |record| {
            // A stream from which something was removed is the record's own copy.
            let stream = if self.hidden.is_empty() { 0 } else { result::bytes_of_stream(&record.stream) };
            result::record_bytes(record) + stream
        });
        let bytes = (row_bytes + record_bytes) * RESPONSE_COPIES;
        held.take(bytes.saturating_sub((row_bytes + most) * RESPONSE_COPIES))?;
        held.give_back(((row_bytes + most) * RESPONSE_COPIES).saturating_sub(bytes));
        Ok(Row { position, record, made: self.made, bytes })
    }

    /// The one value that stands for a field in a table: its first, and of a path into lists all that it names.
    fn shown(&self, field: &Field, guard: &QueryGuard) -> Result<Option<Value>, Stop> {
        let mut values = self.values_of_base(field, guard)?;
        let is_of_lists = match field {
            Field::Attribute(key) => values.len() > 1 && !self.has_key(key),
            Field::Scoped(..) => values.len() > 1,
            _ => false,
        };
        Ok(if is_of_lists { Some(Value::Array(values)) } else { (!values.is_empty()).then(|| values.swap_remove(0)) })
    }

    /// True when an attribute has this very key.
    fn has_key(&self, key: &str) -> bool {
        match self.base {
            Base::Nothing => false,
            Base::Stored(columns, row) => {
                let rest = columns.batch().rest_with_key(key);
                columns.batch().attribute_columns(key).any(|column| column.is_present(row))
                    || rest.entries(row).any(|entry| rest.key(entry) == key)
                    || row_stream(columns, row).attribute(key).is_some()
            }
            Base::Record(record) => record.attribute(key).is_some(),
        }
    }

    fn values_of_base(&self, field: &Field, guard: &QueryGuard) -> Result<Vec<Value>, Stop> {
        // A path or the message takes a pass over the body, however short its value is.
        if let Base::Record(record) = self.base
            && let Field::BodyPath(_) | Field::Record(RecordField::Message) = field
        {
            guard.spend(usize::try_from(result::behind(&record.body)).unwrap_or(usize::MAX))?;
        }
        Ok(match self.base {
            Base::Nothing => Vec::new(),
            Base::Stored(columns, row) => match field {
                Field::Attribute(key) => stored_attribute(columns, row, key, guard)?,
                Field::Scoped(scope, key) => stored_in_scope(columns, row, *scope, key, guard)?,
                Field::BodyPath(path) => stored_body_values(columns, row, path, guard)?,
                Field::Record(RecordField::Message) => {
                    guard.spend(columns.message_work(row))?;
                    [nonempty(&[&columns.message(row)]), stored_attribute(columns, row, MESSAGE, guard)?].concat()
                }
                _ => stored_values(columns, row, field),
            },
            Base::Record(record) => record_values(record, field),
        })
    }
}

/// True when a computed field holds the value of `field`.
pub(super) fn provides(made: &Field, field: &Field) -> bool {
    // `parse` names what it finds like attributes, and often finds a `message`.
    made == field
        || matches!((made, field), (Field::Attribute(key), Field::Record(RecordField::Message)) if **key == *MESSAGE)
}

/// The memory of a computed field.
pub(crate) fn bytes_of_made(field: &ComputedField) -> u64 {
    let (_, cell) = field;
    size_of::<ComputedField>() as u64 + cell.bytes()
}

impl Row {
    /// The row as pipes see it; [`Row::put_back`] ends that.
    pub(crate) fn view(&mut self) -> View<'_> {
        let base = self.record.as_ref().map_or(Base::Nothing, Base::Record);
        View { base, position: self.position, made: std::mem::take(&mut self.made), hidden: Vec::new() }
    }
}

impl RowValues for View<'_> {
    fn values(&self, field: &Field, guard: &QueryGuard) -> Result<Vec<Value>, Stop> {
        match self.made_value(field) {
            Some(Cell::Value(value)) => Ok(vec![value.clone()]),
            Some(Cell::Duration(nanos)) => Ok(vec![text(&Amount::from_nanos(*nanos).to_string())]),
            Some(Cell::Time(_) | Cell::Missing) => Ok(Vec::new()),
            None if self.hidden.contains(&field) => Ok(Vec::new()),
            None => self.values_of_base(field, guard),
        }
    }

    fn service_stream(&self) -> Option<&Stream> {
        let is_replaced = self.made_value(&Field::Service).is_some() || self.hidden.contains(&&Field::Service);
        match self.base {
            Base::Stored(columns, row) if !is_replaced => Some(row_stream(columns, row)),
            Base::Record(record) if !is_replaced => Some(&record.stream),
            Base::Nothing | Base::Stored(..) | Base::Record(_) => None,
        }
    }

    fn own_values(&self) -> Vec<Value> {
        let mut values: Vec<Value> = match self.base {
            Base::Nothing => Vec::new(),
            Base::Stored(columns, row) => columns.batch().attributes(row),
            Base::Record(record) => record.attributes.clone(),
        }
        .into_iter()
        .filter(|(key, _)| {
            self.hidden.is_empty() || !self.hidden.iter().any(|hidden| **hidden == Field::Attribute(key.clone()))
        })
        .map(|(_, value)| value)
        .collect();
        values.extend(self.made.iter().filter_map(|(field, cell)| match (&**field, cell) {
            (Field::Body, _) | (_, Cell::Missing | Cell::Time(_) | Cell::Duration(_)) => None,
            (_, Cell::Value(value)) => Some(value.clone()),
        }));
        values
    }

    fn time(&self) -> Option<Timestamp> {
        match self.made_value(&Field::Time) {
            Some(Cell::Time(time)) => Some(*time),
            Some(_) => None,
            None => self.time_of_base(),
        }
    }

    fn severity(&self) -> Option<u8> {
        match self.made_value(&Field::Level) {
            Some(Cell::Value(Value::Str(name))) => Level::parse(name).map(|level| level.lowest().0),
            Some(_) => None,
            None if self.hidden.contains(&&Field::Level) => None,
            None => match self.base {
                Base::Nothing => None,
                Base::Stored(columns, row) => Some(columns.severity()[row]),
                Base::Record(record) => Some(record.severity.0),
            },
        }
    }
}

fn text(text: &str) -> Value {
    Value::Str(text.into())
}

fn nonempty(texts: &[&str]) -> Vec<Value> {
    texts.iter().filter(|found| !found.is_empty()).map(|found| text(found)).collect()
}

fn row_stream<'a>(columns: RecordColumns<'a>, row: usize) -> &'a Stream {
    let batch = columns.batch();
    &batch.streams()[batch.stream_indexes()[row] as usize]
}

fn stored_values(columns: RecordColumns<'_>, row: usize, field: &Field) -> Vec<Value> {
    match field {
        Field::Time => Vec::new(),
        Field::Body | Field::Record(RecordField::Name) if columns.body_kind(row) == ValueKind::Empty => Vec::new(),
        Field::Body | Field::Record(RecordField::Name) => vec![columns.body_value(row)],
        Field::Service => row_stream(columns, row).service().map(text).into_iter().collect(),
        Field::Level => {
            let name = Severity(columns.severity()[row]).level().map_or("", Level::name);
            nonempty(&[name, columns.severity_text(row)])
        }
        Field::TraceId => columns.trace_id(row).map(|id| text(&id.to_string())).into_iter().collect(),
        Field::SpanId => columns.span_id(row).map(|id| text(&id.to_string())).into_iter().collect(),
        Field::EventName => nonempty(&[columns.event_name(row)]),
        Field::ScopeName => nonempty(&[&row_stream(columns, row).scope_name]),
        // Read on its own, since it is sorted and compared by more often than any other field.
        Field::Record(RecordField::Duration) => {
            let duration = columns.spans().map(|spans| Amount::from_nanos(spans.durations()[row]).to_string());
            duration.iter().map(|duration| text(duration)).collect()
        }
        Field::Record(field) => own_value(*field, &RemainingFields::stored(columns, row)).into_iter().collect(),
        // Read by the caller that has the guard.
        Field::Attribute(_) | Field::Scoped(..) | Field::BodyPath(_) => Vec::new(),
    }
}

fn stored_body_values(
    columns: RecordColumns<'_>,
    row: usize,
    path: &BodyPath,
    guard: &QueryGuard,
) -> Result<Vec<Value>, Stop> {
    guard.spend(columns.batch().body_field_work(path.as_str()))?;
    let field = columns.batch().body_field(path.as_str());
    if !field.needs_parsing(row) {
        let value = field.scalar(row);
        if let Some(Value::Str(text)) = &value {
            guard.spend(text.len())?;
        }
        return Ok(Vec::from_iter(value));
    }
    guard.spend(field.with_source(row, |source| match source {
        BodySource::Body => columns.line(row).len(),
        BodySource::Line(text) | BodySource::Json(text) => text.len(),
    }))?;
    Ok(other_body_values(&field, path, row))
}

/// The values of an attribute: first the one in a column of its own.
fn stored_attribute(columns: RecordColumns<'_>, row: usize, key: &str, guard: &QueryGuard) -> Result<Vec<Value>, Stop> {
    let batch = columns.batch();
    match batch.key_location(key) {
        Some(KeyLocation::Column(number)) => {
            let column = batch.typed_column(number);
            return Ok(if column.is_present(row) { vec![column.value(row)] } else { Vec::new() });
        }
        Some(KeyLocation::Streams) => {
            let stream = row_stream(columns, row);
            return Ok(match stream.attribute(key) {
                Some(_) => stream.attribute_values(key).cloned().collect(),
                None => stream.values_at(key).into_iter().cloned().collect(),
            });
        }
        Some(KeyLocation::Anywhere) | None => {}
    }
    let mut values = own_values(batch, row, key);
    if !values.is_empty() {
        return Ok(values);
    }
    let stream = row_stream(columns, row);
    values.extend(stream.attribute_values(key).cloned());
    if values.is_empty() && key.contains('.') {
        values = own_values_at(batch, row, key, guard)?;
        if values.is_empty() {
            values.extend(stream.values_at(key).into_iter().cloned());
        }
    }
    Ok(values)
}

/// The values of a record's own attributes with this key.
fn own_values(batch: &engine::Batch, row: usize, key: &str) -> Vec<Value> {
    let in_columns =
        batch.attribute_columns(key).filter(|column| column.is_present(row)).map(|column| column.value(row));
    let rest = batch.rest_with_key(key);
    in_columns.chain(rest.entries(row).filter(|entry| rest.key(*entry) == key).map(|entry| rest.value(entry))).collect()
}

fn stored_in_scope(
    columns: RecordColumns<'_>,
    row: usize,
    scope: model::AttributeScope,
    key: &str,
    guard: &QueryGuard,
) -> Result<Vec<Value>, Stop> {
    match (scope, columns.batch().key_location(key)) {
        (model::AttributeScope::Record, Some(KeyLocation::Column(_))) => stored_attribute(columns, row, key, guard),
        (model::AttributeScope::Record, Some(KeyLocation::Anywhere) | None) => {
            let values = own_values(columns.batch(), row, key);
            if values.is_empty() && key.contains('.') {
                own_values_at(columns.batch(), row, key, guard)
            } else {
                Ok(values)
            }
        }
        _ => Ok(scope.in_stream(row_stream(columns, row), key).into_iter().cloned().collect()),
    }
}

fn record_attribute(record: &Record, key: &str) -> Vec<Value> {
    let mut values: Vec<Value> =
        record.attributes.iter().filter(|(name, _)| **name == *key).map(|(_, value)| value.clone()).collect();
    if values.is_empty() {
        values.extend(record.stream.attribute_values(key).cloned());
    }
    if values.is_empty() {
        values.extend(path::in_entries(&record.attributes, key).into_iter().cloned());
    }
    if values.is_empty() {
        values.extend(record.stream.values_at(key).into_iter().cloned());
    }
    values
}

/// The remaining fields of a record.
struct RemainingFields<'a> {
    severity: u8,
    severity_text: &'a str,
    observed: Timestamp,
    flags: u32,
    dropped_attributes: u32,
    scope_version: &'a str,
    sequence: u64,
    span: Option<Span>,
}

impl<'a> RemainingFields<'a> {
    fn stored(columns: RecordColumns<'a>, row: usize) -> RemainingFields<'a> {
        RemainingFields {
            severity: columns.severity()[row],
            severity_text: columns.severity_text(row),
            observed: Timestamp(columns.observed()[row]),
            flags: columns.flags()[row],
            dropped_attributes: columns.dropped_attributes()[row],
            scope_version: &row_stream(columns, row).scope_version,
            sequence: columns.batch().sequences()[row],
            span: columns.spans().map(|spans| spans.span(row)),
        }
    }

    fn from_record(record: &'a Record) -> RemainingFields<'a> {
        RemainingFields {
            severity: record.severity.0,
            severity_text: &record.severity_text,
            observed: record.observed,
            flags: record.flags,
            dropped_attributes: record.dropped_attributes,
            scope_version: &record.stream.scope_version,
            sequence: record.position.sequence,
            span: record.span,
        }
    }
}

fn own_value(field: RecordField, remaining: &RemainingFields<'_>) -> Option<Value> {
    match field {
        RecordField::SeverityNumber => non_zero(u32::from(remaining.severity)),
        RecordField::SeverityText => non_empty(remaining.severity_text),
        RecordField::ObservedTime => non_empty(&remaining.observed.to_string()),
        RecordField::Flags => non_zero(remaining.flags),
        RecordField::DroppedAttributes => non_zero(remaining.dropped_attributes),
        RecordField::ScopeVersion => non_empty(remaining.scope_version),
        RecordField::Sequence => non_empty(&remaining.sequence.to_string()),
        // Read like a body.
        RecordField::Name | RecordField::Message => None,
        RecordField::Duration => remaining.span.and_then(|span| non_empty(&span.duration().to_string())),
        RecordField::Kind => remaining.span.and_then(|span| non_empty(span.kind.name())),
        RecordField::Status => remaining.span.and_then(|span| non_empty(span.status.name())),
        RecordField::ParentSpanId => remaining.span.and_then(|span| non_empty(&span.parent_span_id?.to_string())),
    }
}

/// Treats zero as absent.
fn non_zero(count: u32) -> Option<Value> {
    (count > 0).then(|| Value::Int(i64::from(count)))
}

/// Treats an empty string as absent.
fn non_empty(found: &str) -> Option<Value> {
    (!found.is_empty()).then(|| text(found))
}

fn record_values(record: &Record, field: &Field) -> Vec<Value> {
    match field {
        Field::Time => Vec::new(),
        Field::Body | Field::Record(RecordField::Name) if record.body == Value::Empty => Vec::new(),
        Field::Body | Field::Record(RecordField::Name) => vec![record.body.clone()],
        Field::Service => record.stream.service().map(text).into_iter().collect(),
        Field::Level => nonempty(&[record.severity.level().map_or("", Level::name), &record.severity_text]),
        Field::TraceId => record.trace_id.map(|id| text(&id.to_string())).into_iter().collect(),
        Field::SpanId => record.span_id.map(|id| text(&id.to_string())).into_iter().collect(),
        Field::EventName => nonempty(&[&record.event_name]),
        Field::ScopeName => nonempty(&[&record.stream.scope_name]),
        Field::Record(RecordField::Message) => {
            [nonempty(&[&record.message()]), record_attribute(record, MESSAGE)].concat()
        }
        Field::Record(field) => own_value(*field, &RemainingFields::from_record(record)).into_iter().collect(),
        Field::Attribute(key) => record_attribute(record, key),
        Field::Scoped(scope, key) => scope.values(record, key).into_iter().cloned().collect(),
        Field::BodyPath(path) => {
            let mut plain = String::new();
            record.body.plain_text(&mut plain);
            values_at_path(path, record.body.kind(), &plain)
        }
    }
}

/// The columns for [`View`]s that read these fields. A view picks its columns for each row, so all that it may pick are read here.
pub(crate) fn load_fields<'a, 'f>(
    matches: &Matches<'a>,
    fields: impl IntoIterator<Item = &'f Field>,
) -> Result<RecordColumns<'a>, UnreadableColumn> {
    let columns = matches.slice.columns();
    for field in fields {
        load_field(columns, field);
    }
    columns.check()?;
    Ok(columns)
}

/// Reads the columns that a field may come from.
pub(crate) fn load_field(columns: RecordColumns<'_>, field: &Field) {
    let batch = columns.batch();
    match field {
        Field::Scoped(_, key) => load_field(columns, &Field::Attribute(key.clone())),
        Field::Time => {
            batch.times();
        }
        Field::BodyPath(path) if batch.shredded().is_some() => {
            batch.body_field(path.as_str()).load();
            columns.body_kinds();
        }
        Field::BodyPath(_) | Field::Body | Field::Record(RecordField::Name) => {
            columns.body();
            columns.body_kinds();
        }
        Field::Service | Field::ScopeName => {
            batch.stream_indexes();
        }
        Field::Level => {
            columns.severity();
            columns.severity_texts();
        }
        Field::TraceId => {
            columns.trace_ids();
        }
        Field::SpanId => {
            columns.span_ids();
        }
        Field::EventName => {
            columns.event_names();
        }
        Field::Record(RecordField::Duration) => {
            columns.spans().map(|spans| spans.durations());
        }
        Field::Record(RecordField::Message) => {
            columns.load_messages();
            load_field(columns, &Field::Attribute(MESSAGE.into()));
        }
        Field::Record(_) => {
            columns.severity();
            columns.severity_texts();
            columns.observed();
            columns.flags();
            columns.dropped_attributes();
            if let Some(spans) = columns.spans() {
                spans.durations();
                spans.kinds();
                spans.statuses();
                spans.parent_span_ids();
            }
            batch.stream_indexes();
            batch.sequences();
        }
        Field::Attribute(key) => {
            match batch.key_location(key) {
                Some(KeyLocation::Column(number)) => {
                    batch.typed_column(number);
                    return;
                }
                Some(KeyLocation::Streams) => {
                    batch.stream_indexes();
                    return;
                }
                Some(KeyLocation::Anywhere) | None => {}
            }
            batch.attribute_columns(key).for_each(drop);
            batch.rest_with_key(key);
            batch.stream_indexes();
            // A path needs the enclosing attributes, and the first one with a key may be in a column.
            for (first, _) in path::halves(key) {
                batch.attribute_columns(first).for_each(drop);
            }
        }
    }
}

/// Reads the columns that a term without a field is looked for in.
pub(crate) fn load_anywhere(columns: RecordColumns<'_>) {
    load_field(columns, &Field::Body);
    columns.batch().string_attribute_columns().for_each(drop);
    columns.batch().number_attribute_columns().for_each(drop);
    columns.batch().rest();
}

/// Where a key is in a batch. A row group knows this; in memory, the few attributes without a column are searched.
pub(crate) fn position_in(batch: &Batch, key: &str) -> KeyLocation {
    if let Some(index) = batch.key_location(key) {
        return index;
    }
    let rest = batch.rest();
    let is_elsewhere = |entry: usize| {
        let entry_key = rest.key(entry);
        entry_key == key || path::halves(key).any(|(first, _)| first == entry_key)
    };
    match batch.attribute_columns(key).count() {
        _ if (0..rest.len()).any(is_elsewhere) => KeyLocation::Anywhere,
        0 => KeyLocation::Streams,
        1 if !is_in_streams(batch, key) => KeyLocation::Column(0),
        _ => KeyLocation::Anywhere,
    }
}

/// Whether any stream of the batch has a value for the key.
fn is_in_streams(batch: &Batch, key: &str) -> bool {
    batch.streams().iter().any(|stream| stream.attribute(key).is_some() || !stream.values_at(key).is_empty())
}

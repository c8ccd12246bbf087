//! The values of the sampled records: for each field and value, the units that have it.
//!
//! A unit is one record, or all spans of one trace. Fields are those that a condition finds.

use super::{Side, Sides, count_sides};
use crate::limits::{COMPARED_FIELDS_MAX, COMPARED_VALUE_BYTES_MAX};
use basics::{Reservation, Timestamp};
use executor::scanning::{ENTRY_BYTES, RecordFields, Stop};
use executor::{QueryError, QueryGuard};
use model::{Field, Literal, Record, RecordField, Signal, TraceId, UNNAMED_SERVICE, Value};
use std::collections::HashMap;
use text_index::Splitter;

/// A service, and for spans a name.
pub(super) type Operation = (Box<str>, Option<Box<str>>);

/// A field with its value as text, unless that is too long or no scalar.
type FieldValue = (Field, Option<Box<str>>);

/// What is counted once.
#[derive(Debug, Clone, Copy)]
pub(super) struct Unit {
    pub(super) side: Side,
    /// The number of its operation.
    pub(super) operation: usize,
    pub(super) trace_id: Option<TraceId>,
    pub(super) time: Timestamp,
    pub(super) duration_nanos: i64,
}

/// One field. Units are named by their index, in ascending order.
#[derive(Debug, Default)]
pub(super) struct Column {
    pub(super) present: Vec<usize>,
    /// For [`Field::Body`] the values are the shapes of messages.
    pub(super) values: HashMap<Box<str>, Vec<usize>>,
    /// The highest number of each unit that has one.
    pub(super) numbers: Vec<(f64, usize)>,
    /// The last record that had the field. Conditions find its first value, so further ones are not counted.
    last_record: u64,
}

pub(super) struct Table {
    pub(super) signal: Signal,
    pub(super) units: Vec<Unit>,
    pub(super) columns: HashMap<Field, Column>,
    /// A unit has several records, and so several values of a field.
    pub(super) is_of_traces: bool,
    /// A field found no room.
    pub(super) has_more_fields: bool,
    operations: HashMap<Operation, usize>,
    records: u64,
    fields: RecordFields,
    splitter: Splitter,
    memory: Option<Reservation>,
    used_bytes: u64,
}

/// The memory of one value of one unit: its place in three lists that grow by doubling.
const CELL_BYTES: u64 = 64;
/// Memory is reserved in steps of this size.
const STEP_BYTES: u64 = 64 * 1_024;

impl Table {
    pub(super) fn new(signal: Signal) -> Result<Table, QueryError> {
        Ok(Table {
            signal,
            units: Vec::new(),
            columns: HashMap::new(),
            is_of_traces: false,
            has_more_fields: false,
            operations: HashMap::new(),
            records: 0,
            fields: RecordFields::new()?,
            splitter: Splitter::new(),
            memory: None,
            used_bytes: 0,
        })
    }

    /// Adds a record as a unit of its own.
    pub(super) fn add_record(&mut self, side: Side, record: &Record, guard: &QueryGuard) -> Result<(), Stop> {
        let service = record.stream.service().unwrap_or(UNNAMED_SERVICE);
        let name = record.span.map(|_| record.message().into());
        let values = self.values(record, guard)?;
        self.reserve(ENTRY_BYTES * 3 + (service.len() + name.as_deref().map_or(0, str::len)) as u64, &values, guard)?;
        let next = self.operations.len();
        let operation = *self.operations.entry((service.into(), name)).or_insert(next);
        let duration_nanos = record.span.map_or(0, |span| span.duration_nanos);
        self.units.push(Unit {
            side,
            operation,
            trace_id: record.trace_id,
            time: record.position.time,
            duration_nanos,
        });
        self.insert(values);
        Ok(())
    }

    /// Adds the spans of a trace as one unit.
    pub(super) fn add_trace(&mut self, unit: Unit, spans: &[Record], guard: &QueryGuard) -> Result<(), Stop> {
        self.is_of_traces = true;
        self.units.push(unit);
        for span in spans {
            let mut values = self.values(span, guard)?;
            // The steps of the traces show durations better.
            values.retain(|(field, _)| !matches!(field, Field::Record(RecordField::Duration | RecordField::Kind)));
            self.reserve(0, &values, guard)?;
            self.insert(values);
        }
        Ok(())
    }

    pub(super) fn sizes(&self) -> Sides<u64> {
        count_sides(&self.units)
    }

    pub(super) fn operations(&self) -> impl Iterator<Item = (&Operation, usize)> {
        self.operations.iter().map(|(operation, number)| (operation, *number))
    }

    /// How many units each operation has, by its number.
    pub(super) fn operation_sizes(&self) -> Vec<Sides<u64>> {
        let count = self.units.iter().map(|unit| unit.operation + 1).max().unwrap_or(0);
        let mut sizes = vec![Sides::default(); count];
        for unit in &self.units {
            *sizes[unit.operation].get_mut(unit.side) += 1;
        }
        sizes
    }

    fn values(&mut self, record: &Record, guard: &QueryGuard) -> Result<Vec<FieldValue>, Stop> {
        let mut values = Vec::new();
        self.fields.for_each(record, guard, &mut |field, value| {
            let is_left_out = match &field {
                Field::Attribute(key) => &**key == "service.name" || key.len() > COMPARED_VALUE_BYTES_MAX,
                Field::BodyPath(path) => path.as_str().len() > COMPARED_VALUE_BYTES_MAX,
                Field::Body | Field::TraceId | Field::SpanId => true,
                Field::Record(RecordField::ParentSpanId | RecordField::Duration) => true,
                _ => false,
            };
            if !is_left_out {
                values.push((field, value_text(value)));
            }
            Ok(())
        })?;
        if let Some(span) = record.span {
            values.push((Field::Record(RecordField::Duration), Some(span.duration_nanos.to_string().into())));
        } else {
            let message = record.message();
            let start = &message[..message.floor_char_boundary(COMPARED_VALUE_BYTES_MAX)];
            // A word that was cut in two would match nothing.
            let start =
                if start.len() < message.len() { start.rsplit_once(' ').map_or("", |cut| cut.0) } else { start };
            let shape = self.splitter.split(start).map(|split| split.shape);
            let shape = shape.filter(|shape| shape.chars().any(char::is_alphabetic));
            values.extend(shape.map(|shape| (Field::Body, Some(shape.into()))));
        }
        Ok(values)
    }

    /// Reserves the memory of a record before any of it is counted.
    fn reserve(&mut self, more: u64, values: &[FieldValue], guard: &QueryGuard) -> Result<(), Stop> {
        let used_bytes = self.used_bytes + more + values.iter().map(|entry| self.added_bytes(entry)).sum::<u64>();
        let memory = match self.memory.take() {
            Some(memory) => self.memory.insert(memory),
            None => self.memory.insert(guard.reserve(0)?),
        };
        if used_bytes > memory.bytes() && !memory.try_grow_to(used_bytes + STEP_BYTES) {
            return Err(Stop::OUT_OF_MEMORY);
        }
        self.used_bytes = used_bytes;
        Ok(())
    }

    /// Estimates the memory that inserting a value adds.
    fn added_bytes(&self, entry: &FieldValue) -> u64 {
        let (field, value) = entry;
        let column = self.columns.get(field);
        let new = value.as_ref().filter(|value| column.is_none_or(|column| !column.values.contains_key(*value)));
        let column_bytes = ENTRY_BYTES + (2 * size_of::<Column>() + COMPARED_VALUE_BYTES_MAX) as u64;
        CELL_BYTES + column.map_or(column_bytes, |_| 0) + new.map_or(0, |value| ENTRY_BYTES + value.len() as u64)
    }

    /// Counts the values of one record for the newest unit.
    fn insert(&mut self, values: Vec<FieldValue>) {
        let unit = self.units.len() - 1;
        self.records += 1;
        for (field, value) in values {
            if self.columns.len() >= COMPARED_FIELDS_MAX && !self.columns.contains_key(&field) {
                self.has_more_fields = true;
                continue;
            }
            let is_duration = field == Field::Record(RecordField::Duration);
            let column = self.columns.entry(field).or_default();
            if column.last_record == self.records {
                continue;
            }
            column.last_record = self.records;
            push_once(unit, &mut column.present);
            let Some(value) = value else { continue };
            match (number_in(&value), column.numbers.last_mut()) {
                (Some(number), Some((highest, of))) if *of == unit => *highest = number.max(*highest),
                (Some(number), _) => column.numbers.push((number, unit)),
                (None, _) => {}
            }
            if !is_duration {
                push_once(unit, column.values.entry(value).or_default());
            }
        }
    }
}

/// Appends a unit unless it is already the last.
fn push_once(unit: usize, units: &mut Vec<usize>) {
    if units.last() != Some(&unit) {
        units.push(unit);
    }
}

fn value_text(value: &Value) -> Option<Box<str>> {
    match value {
        Value::Str(text) => (text.len() <= COMPARED_VALUE_BYTES_MAX).then(|| text.clone()),
        Value::Int(number) => Some(number.to_string().into()),
        Value::Bool(is_true) => Some(is_true.to_string().into()),
        Value::Double(number) => {
            Some(number.to_string()).filter(|text| number.is_finite() && text.len() <= 32).map(Into::into)
        }
        // A captured header is a list, nearly always of one value. A condition on a list matches its elements.
        Value::Array(values) if matches!(values[..], [Value::Str(_)]) => value_text(&values[0]),
        Value::Empty | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => None,
    }
}

/// The number that a comparison reads in a text.
fn number_in(text: &str) -> Option<f64> {
    match Literal::number(text)? {
        Literal::Int(number) => Some(number as f64),
        Literal::Number(number) => Some(number),
        _ => None,
    }
}

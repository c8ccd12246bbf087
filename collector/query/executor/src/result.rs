//! The memory of a result's records, before and after they are built.

use crate::limits::{RECORD_ALLOWANCE_BYTES, RESPONSE_COPIES};
use basics::Reservation;
use filter::{QueryGuard, Stop};
use model::{Attributes, Record, Stream, Value, ValueKind};
use record_store::RecordColumns;

/// The memory of a result that is being built.
#[derive(Debug)]
pub(crate) struct ResultMemory {
    reservation: Reservation,
    charged: u64,
}

impl ResultMemory {
    pub(crate) fn new(guard: &QueryGuard) -> Result<ResultMemory, Stop> {
        Ok(ResultMemory { reservation: guard.reserve(0)?, charged: 0 })
    }

    /// Reserves the most memory that a record can need.
    pub(crate) fn expect(&mut self, columns: &RecordColumns<'_>, row: usize, guard: &QueryGuard) -> Result<(), Stop> {
        let bytes = bytes_at_most(columns, row);
        guard.spend(usize::try_from(bytes).unwrap_or(usize::MAX))?;
        let is_reserved =
            self.reservation.try_grow_to(self.charged.saturating_add(bytes.saturating_mul(RESPONSE_COPIES)));
        if is_reserved { Ok(()) } else { Err(Stop::OUT_OF_MEMORY) }
    }

    /// Counts the record's actual size.
    pub(crate) fn charge(&mut self, record: &Record) {
        self.charged += record_bytes(record) * RESPONSE_COPIES;
    }

    /// Releases the excess of the reservation.
    pub(crate) fn settle(mut self) -> Reservation {
        self.reservation.shrink_to(self.charged);
        self.reservation
    }
}

/// An upper bound on a record's size, before it is built.
pub(crate) fn bytes_at_most(columns: &RecordColumns<'_>, row: usize) -> u64 {
    let batch = columns.batch();
    let mut bytes = RECORD_ALLOWANCE_BYTES + grown(columns.body_kind(row), columns.line(row));
    bytes += (columns.severity_text(row).len() + columns.event_name(row).len()) as u64;
    for column in batch.string_attribute_columns().filter(|column| column.is_valid(row)) {
        bytes += column.value(row).len() as u64;
    }
    let rest = batch.rest();
    for entry in rest.entries(row) {
        let key_bytes = size_of::<(Box<str>, Value)>() + rest.key(entry).len();
        bytes += key_bytes as u64 + grown(rest.kind(entry), rest.text(entry));
    }
    bytes
}

/// The size of a text as a value: its bytes, and for each value in it a slot in a list that may have grown by doubling.
fn grown(kind: ValueKind, text: &str) -> u64 {
    let bytes = text.len() as u64;
    match kind {
        ValueKind::Array | ValueKind::Map => {
            let values = 1 + text.bytes().filter(|byte| matches!(byte, b',' | b'[' | b'{')).count();
            bytes + (values * size_of::<(Box<str>, Value)>() * 2) as u64
        }
        ValueKind::Empty | ValueKind::Str | ValueKind::Bool | ValueKind::Int | ValueKind::Double | ValueKind::Bytes => {
            bytes
        }
    }
}

/// The size of a record. Its stream is shared with the store and costs nothing.
pub(crate) fn record_bytes(record: &Record) -> u64 {
    let texts = record.severity_text.len() + record.event_name.len();
    (size_of::<Record>() + texts) as u64 + behind(&record.body) + entries(&record.attributes)
}

/// The size of a stream that is not shared with the store.
pub(crate) fn bytes_of_stream(stream: &Stream) -> u64 {
    size_of::<Stream>() as u64 + entries(&stream.resource) + entries(&stream.scope)
}

fn entries(attributes: &Attributes) -> u64 {
    attributes.iter().map(|(key, value)| (size_of::<(Box<str>, Value)>() + key.len()) as u64 + behind(value)).sum()
}

/// The heap memory of a value. Values nest as deep as [`model::limits::VALUE_DEPTH_MAX`].
pub(crate) fn behind(value: &Value) -> u64 {
    match value {
        Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) => 0,
        Value::Str(text) => text.len() as u64,
        Value::Bytes(bytes) => bytes.len() as u64,
        Value::Array(values) => values.iter().map(|value| size_of::<Value>() as u64 + behind(value)).sum(),
        Value::Map(values) => entries(values),
    }
}

#[cfg(test)]
mod tests;

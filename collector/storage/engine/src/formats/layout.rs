//! The columns of one signal: those that all telemetry has, and the signal's own.

use crate::formats::attributes::{AttributeLayout, Spellings, rest_entry};
use crate::formats::batch::Batch;
use crate::formats::overhang::Overhang;
use crate::formats::part::Summaries;
use crate::formats::shred::Bodies;
use arrow_array::Array;
use arrow_array::cast::AsArray;
use arrow_array::types::{Int64Type, UInt8Type};
use arrow_schema::{DataType, Field, FieldRef};
use model::CollectorId;
use std::sync::Arc;

/// The columns that one signal has besides time, sequence, stream and attributes.
#[derive(Debug)]
pub struct Layout {
    own: Vec<FieldRef>,
    storage: Vec<Storage>,
    message: Option<Message>,
    /// Which of the own columns holds the severity.
    severity: Option<usize>,
    /// Which of the own columns holds how long a record lasts.
    duration: Option<usize>,
    /// Which of the own columns holds the trace id, if records expire together with their trace.
    trace_id: Option<usize>,
    common: [FieldRef; COMMON_COLUMNS],
    attributes: [FieldRef; 2],
    spellings: Spellings,
    collector: CollectorId,
    summaries: Option<Summaries>,
    is_grouped_by_shape: bool,
}

/// A column that is specific to a signal. Never null.
#[derive(Debug)]
pub struct OwnColumn {
    /// Name and type.
    pub field: Field,
    /// How a part stores it.
    pub storage: Storage,
}

/// How a part stores a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Storage {
    /// Numbers that differ little from one record to the next.
    Near,
    /// Few distinct values.
    Few,
    /// Few distinct values, by which rollups count records. `UInt8` or `Utf8`.
    Counted,
    /// Texts that are long or seldom the same.
    Text,
    /// Random bytes of a fixed width, all zero for none. They are searched by their hexadecimal digits.
    Id,
}

/// The text that is split into shape and variables.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Message {
    /// Which of the own columns holds it, of type `Utf8`.
    pub text: usize,
    /// Which one holds its original type, as the byte of a [`model::ValueKind`]; `None` when all are strings. Only
    /// strings have shapes, and only messages with a type are shredded.
    pub kind: Option<usize>,
}

pub(crate) const COMMON_COLUMNS: usize = 3;

impl Layout {
    /// A layout with these columns.
    pub fn new(own_columns: Vec<OwnColumn>, message: Option<Message>) -> Layout {
        Layout {
            storage: own_columns.iter().map(|column| column.storage).collect(),
            own: own_columns.into_iter().map(|column| Arc::new(column.field)).collect(),
            message,
            severity: None,
            duration: None,
            trace_id: None,
            spellings: Spellings::default(),
            collector: CollectorId::default(),
            summaries: None,
            is_grouped_by_shape: false,
            common: [
                Arc::new(Field::new("time", DataType::Int64, false)),
                Arc::new(Field::new("sequence", DataType::UInt64, false)),
                Arc::new(Field::new("stream", DataType::UInt32, false)),
            ],
            attributes: [
                Arc::new(Field::new("order", DataType::Binary, false)),
                Arc::new(Field::new("rest", DataType::List(Arc::new(rest_entry())), false)),
            ],
        }
    }

    /// Names the collector that took in the records of this store.
    #[must_use]
    pub fn taken_in_by(self, collector: CollectorId) -> Layout {
        Layout { collector, ..self }
    }

    /// Has each part store summaries of its records.
    #[must_use]
    pub fn summarized(self, summaries: Summaries) -> Layout {
        Layout { summaries: Some(summaries), ..self }
    }

    pub(crate) fn summaries(&self) -> Option<Summaries> {
        self.summaries
    }

    /// Has row groups keep the records of one shape together. That pays where the message determines which attributes a
    /// record has, and neighbours in time share little.
    #[must_use]
    pub fn grouped_by_shape(self) -> Layout {
        Layout { is_grouped_by_shape: true, ..self }
    }

    pub(crate) fn is_grouped_by_shape(&self) -> bool {
        self.is_grouped_by_shape
    }

    /// Names the counted `UInt8` column that holds the severity, by which retention rules tell levels.
    #[must_use]
    pub fn with_severity(self, column: usize) -> Layout {
        Layout { severity: Some(column), ..self }
    }

    /// The severities of a batch; none without such a column.
    pub(crate) fn severities<'a>(&self, batch: &'a Batch) -> &'a [u8] {
        self.severity.map_or(&[], |column| batch.own_column(column).as_primitive::<UInt8Type>().values())
    }

    /// Names the column of trace ids. Retention then keeps all records of a trace as long as a failed one.
    #[must_use]
    pub fn with_whole_traces(self, column: usize) -> Layout {
        Layout { trace_id: Some(column), ..self }
    }

    pub(crate) fn has_whole_traces(&self) -> bool {
        self.trace_id.is_some()
    }

    /// The trace id of each record; none unless records expire with their trace.
    pub(crate) fn trace_ids<'a>(&self, batch: &'a Batch) -> &'a [[u8; 16]] {
        self.trace_id.map_or(&[], |column| batch.own_column(column).as_fixed_size_binary().value_data().as_chunks().0)
    }

    /// Names the `Int64` column that holds how many nanoseconds a record lasts.
    #[must_use]
    pub fn with_duration(self, column: usize) -> Layout {
        Layout { duration: Some(column), ..self }
    }

    /// The overhang of records with these times, whose own columns `column_at` returns by index.
    pub(crate) fn overhang<'a>(&self, times: &[i64], column_at: impl FnOnce(usize) -> &'a dyn Array) -> Overhang {
        Overhang::new(times, self.duration.map_or(&[], |column| column_at(column).as_primitive::<Int64Type>().values()))
    }

    /// The collector that took the records in.
    pub fn collector(&self) -> CollectorId {
        self.collector
    }

    /// The text that is split into shape and variables.
    pub fn message(&self) -> Option<Message> {
        self.message
    }

    /// The keys that have columns in the store of this layout.
    pub(crate) fn spellings(&self) -> &Spellings {
        &self.spellings
    }

    /// True where messages may have fields, as those of logs do.
    pub(crate) fn has_bodies(&self) -> bool {
        self.message.is_some_and(|message| message.kind.is_some())
    }

    /// The bodies among the own columns that `column_at` returns by index; `None` where messages have no fields.
    pub(crate) fn bodies<'a>(&self, column_at: impl Fn(usize) -> &'a dyn Array) -> Option<Bodies<'a>> {
        let message = self.message?;
        let kinds = column_at(message.kind?).as_primitive::<UInt8Type>().values();
        Some(Bodies { texts: column_at(message.text).as_string(), kinds })
    }

    /// The concatenated values of the first own column of ids with this many bytes; empty without one.
    pub(crate) fn ids<'a>(&self, width: usize, column_at: impl FnOnce(usize) -> &'a dyn Array) -> &'a [u8] {
        self.own.iter().position(|field| matches!(field.data_type(), DataType::FixedSizeBinary(column_at) if usize::try_from(*column_at) == Ok(width))).map_or(&[], |column| column_at(column).as_fixed_size_binary().value_data())
    }

    pub(crate) fn own_columns(&self) -> usize {
        self.own.len()
    }

    pub(crate) fn own(&self) -> impl Iterator<Item = (&FieldRef, Storage)> {
        self.own.iter().zip(self.storage.iter().copied())
    }

    /// The columns by which rollups count records, as indexes among the own columns.
    pub(crate) fn counted(&self) -> impl Iterator<Item = usize> {
        self.storage.iter().enumerate().filter(|(_, storage)| **storage == Storage::Counted).map(|(number, _)| number)
    }

    /// The fields of every batch: all but those of attributes with a column of their own.
    pub(crate) fn batch_fields(&self) -> impl Iterator<Item = &FieldRef> {
        self.common.iter().chain(&self.own).chain(&self.attributes)
    }

    pub(crate) fn attribute_fields(&self) -> &[FieldRef; 2] {
        &self.attributes
    }

    pub(crate) fn attribute_layout(&self) -> AttributeLayout {
        let order = COMMON_COLUMNS + self.own.len();
        AttributeLayout { order, rest: order + 1, first_typed: order + 2 }
    }
}

//! Spans: their columns, and how they are filled from decoded spans.

use crate::rows::Rows;
use crate::schema::{ColumnIndexes, SPAN_ID_BYTES, TRACE_ID_BYTES, column};
use arrow_array::ArrayRef;
use arrow_schema::DataType;
use engine::{Layout, Message, Storage};
use model::DecodedRecords;

/// The index of each column among the layout's own.
pub(crate) const DURATION: usize = 0;
const SEVERITY: usize = 1;
pub(crate) const STATUS: usize = 2;
pub(crate) const KIND: usize = 3;
const NAME: usize = 4;
const TRACE_ID: usize = 5;
const SPAN_ID: usize = 6;
pub(crate) const PARENT_SPAN_ID: usize = 7;
const FLAGS: usize = 8;
const DROPPED_ATTRIBUTES: usize = 9;
pub(crate) const ADDED: usize = 10;
/// How many there are.
pub(crate) const COLUMNS: usize = 11;

pub(crate) const POSITIONS: ColumnIndexes = ColumnIndexes {
    severity: SEVERITY,
    body: NAME,
    trace_id: TRACE_ID,
    span_id: SPAN_ID,
    flags: FLAGS,
    dropped_attributes: DROPPED_ATTRIBUTES,
};

/// The layout of a batch of spans, without a summary. `severity` repeats what `status` says, so that a level means the same in all signals.
pub(crate) fn layout() -> Layout {
    Layout::new(
        vec![
            column("duration", DataType::Int64, Storage::Near),
            column("severity", DataType::UInt8, Storage::Counted),
            column("status", DataType::UInt8, Storage::Counted),
            column("kind", DataType::UInt8, Storage::Counted),
            column("name", DataType::Utf8, Storage::Text),
            column("trace_id", DataType::FixedSizeBinary(TRACE_ID_BYTES), Storage::Id),
            column("span_id", DataType::FixedSizeBinary(SPAN_ID_BYTES), Storage::Id),
            column("parent_span_id", DataType::FixedSizeBinary(SPAN_ID_BYTES), Storage::Id),
            column("flags", DataType::UInt32, Storage::Few),
            column("dropped_attributes", DataType::UInt32, Storage::Few),
            column("added_attributes", DataType::UInt8, Storage::Few),
        ],
        Some(Message { text: NAME, kind: None }),
    )
    .with_severity(SEVERITY)
    .with_duration(DURATION)
    .with_whole_traces(TRACE_ID)
    .grouped_by_shape()
}

/// These rows of decoded spans, in the order of the layout.
pub(crate) fn own_columns(batch: &mut DecodedRecords, severity: &mut Vec<u8>, rows: Rows<'_>) -> Vec<ArrayRef> {
    vec![
        rows.numbers(&mut batch.spans.duration),
        rows.numbers(severity),
        rows.numbers(&mut batch.spans.status),
        rows.numbers(&mut batch.spans.kind),
        rows.texts(&mut batch.body),
        rows.ids(&batch.trace_id),
        rows.ids(&batch.span_id),
        rows.ids(&batch.spans.parent_span_id),
        rows.numbers(&mut batch.flags),
        rows.numbers(&mut batch.dropped_attributes),
        rows.numbers(&mut batch.spans.added),
    ]
}

//! Log records: their columns, and how they are filled from decoded records.

use crate::rows::Rows;
use crate::schema::{ColumnIndexes, SPAN_ID_BYTES, TRACE_ID_BYTES, column};
use arrow_array::ArrayRef;
use arrow_schema::DataType;
use engine::{Layout, Message, Storage};
use model::DecodedRecords;

/// The index of each column among the layout's own.
pub(crate) const OBSERVED: usize = 0;
const SEVERITY: usize = 1;
pub(crate) const SEVERITY_TEXT: usize = 2;
const BODY: usize = 3;
pub(crate) const BODY_KIND: usize = 4;
const TRACE_ID: usize = 5;
const SPAN_ID: usize = 6;
const FLAGS: usize = 7;
pub(crate) const EVENT_NAME: usize = 8;
const DROPPED_ATTRIBUTES: usize = 9;
/// How many there are.
pub(crate) const COLUMNS: usize = 10;

pub(crate) const POSITIONS: ColumnIndexes = ColumnIndexes {
    severity: SEVERITY,
    body: BODY,
    trace_id: TRACE_ID,
    span_id: SPAN_ID,
    flags: FLAGS,
    dropped_attributes: DROPPED_ATTRIBUTES,
};

/// The layout of a batch of logs, without a summary.
pub(crate) fn layout() -> Layout {
    Layout::new(
        vec![
            column("observed", DataType::Int64, Storage::Near),
            column("severity", DataType::UInt8, Storage::Counted),
            column("severity_text", DataType::Utf8, Storage::Counted),
            column("body", DataType::Utf8, Storage::Text),
            column("body_kind", DataType::UInt8, Storage::Few),
            column("trace_id", DataType::FixedSizeBinary(TRACE_ID_BYTES), Storage::Id),
            column("span_id", DataType::FixedSizeBinary(SPAN_ID_BYTES), Storage::Id),
            column("flags", DataType::UInt32, Storage::Few),
            column("event_name", DataType::Utf8, Storage::Few),
            column("dropped_attributes", DataType::UInt32, Storage::Few),
        ],
        Some(Message { text: BODY, kind: Some(BODY_KIND) }),
    )
    .with_severity(SEVERITY)
}

/// These rows of decoded records, in the order of the layout.
pub(crate) fn own_columns(
    batch: &mut DecodedRecords,
    observed: &mut Vec<i64>,
    severity: &mut Vec<u8>,
    rows: Rows<'_>,
) -> Vec<ArrayRef> {
    vec![
        rows.numbers(observed),
        rows.numbers(severity),
        rows.texts(&mut batch.severity_text),
        rows.texts(&mut batch.body),
        rows.bytes(&batch.body_kind, |kind| *kind as u8),
        rows.ids(&batch.trace_id),
        rows.ids(&batch.span_id),
        rows.numbers(&mut batch.flags),
        rows.texts(&mut batch.event_name),
        rows.numbers(&mut batch.dropped_attributes),
    ]
}

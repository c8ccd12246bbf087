//! What the definitions of the columns of logs and spans share.

use arrow_schema::{DataType, Field};
use engine::{OwnColumn, Storage};

/// Bytes of a trace id.
pub(crate) const TRACE_ID_BYTES: i32 = 16;
/// Bytes of a span id.
pub(crate) const SPAN_ID_BYTES: i32 = 8;

/// The indexes, among a layout's own columns, of those that both signals have.
pub(crate) struct ColumnIndexes {
    pub(crate) severity: usize,
    /// The body of a log record, the name of a span.
    pub(crate) body: usize,
    pub(crate) trace_id: usize,
    pub(crate) span_id: usize,
    pub(crate) flags: usize,
    pub(crate) dropped_attributes: usize,
}

/// A column of a layout. None is nullable: what a sender left out is empty or zero, as in OTLP.
pub(crate) fn column(name: &str, data_type: DataType, storage: Storage) -> OwnColumn {
    OwnColumn { field: Field::new(name, data_type, false), storage }
}

//! `message`: what a log record says, and an attribute of that name.
//!
//! Most messages of shredded lines are in a column. The bodies of all other candidates are read.

use super::attribute::attribute;
use super::bitmap::RowBitmap;
use super::body_path::in_body_column;
use super::slice::Slice;
use super::value_test::{ValueTest, WORK_PER_VALUE};
use crate::guard::{QueryGuard, Stop};
use model::RecordField;

/// The candidates that have a message that passes.
pub(crate) fn message(
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let columns = slice.columns();
    let start = slice.rows().start;
    let mut passed = RowBitmap::EMPTY;
    let mut others = candidates;
    let message_columns = columns.batch().shredded().map(|lines| lines.message_columns()).unwrap_or_default();
    for (column, rows) in message_columns {
        let here = candidates.and(slice.mask(rows));
        passed = passed.or(in_body_column(*column, test, slice, here, guard)?);
        others = others.and_not(here);
    }
    let others = others.try_retain(|row| -> Result<bool, Stop> {
        guard.spend(WORK_PER_VALUE + columns.line(start + row).len())?;
        let message = columns.message(start + row);
        Ok(!message.is_empty() && test.guarded_text(&message, guard)?)
    })?;
    let passed = passed.or(others);
    Ok(passed.or(attribute(RecordField::Message.name(), test, slice, candidates.and_not(passed), guard)?))
}

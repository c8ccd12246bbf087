//! `message`: what a log record says, and an attribute of that name.
//!
//! The message of a structured body is not indexed on its own, so the bodies of all candidates are read.

use super::attribute::attribute;
use super::bitmap::RowBitmap;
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
    let (columns, start) = (slice.columns(), slice.rows().start);
    let passed = candidates.try_retain(|row| {
        guard.spend(WORK_PER_VALUE + columns.body().value(start + row).len())?;
        let message = columns.message(start + row);
        Ok(!message.is_empty() && test.guarded_text(&message, guard)?)
    })?;
    Ok(passed.or(attribute(RecordField::Message.name(), test, slice, candidates.and_not(passed), guard)?))
}

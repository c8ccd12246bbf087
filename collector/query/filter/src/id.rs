//! Trace and span ids.

use super::bitmap::RowBitmap;
use super::slice::Slice;
use super::value_test::{ValueTest, scalars_that_pass};
use crate::guard::{QueryGuard, Stop};
use arrow_array::FixedSizeBinaryArray;
use memchr::memmem::Finder;

/// The candidates that have an id that passes. All zero means none.
pub(crate) fn id(
    test: &impl ValueTest,
    column: &FixedSizeBinaryArray,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let start = slice.rows().start;
    let width = column.value_length().cast_unsigned() as usize;
    let ids = &column.value_data()[start * width..slice.rows().end * width];
    guard.spend(slice.len())?;
    if let Some(wanted) = test.only_id() {
        return Ok(equal_ids(ids, width, wanted).and(candidates));
    }
    // Many senders set no ids. Without an early exit, many bytes are checked at once.
    if ids.iter().fold(0, |any, byte| any | byte) == 0 {
        return Ok(RowBitmap::EMPTY);
    }
    scalars_that_pass(candidates, guard, |row| {
        let id = column.value(start + row);
        id.iter().any(|byte| *byte != 0) && test.id(id)
    })
}

/// Finds the wanted id among contiguous ids. Searching for its bytes is many times faster than comparing each id.
fn equal_ids(ids: &[u8], width: usize, wanted: &[u8]) -> RowBitmap {
    let mut found = RowBitmap::EMPTY;
    if wanted.len() != width || wanted.iter().all(|byte| *byte == 0) {
        return found;
    }
    let finder = Finder::new(wanted);
    let mut from = 0;
    while let Some(at) = finder.find(&ids[from..]) {
        let at = from + at;
        // Its bytes may occur by chance across two ids.
        if at % width == 0 {
            found.set(at / width);
        }
        from = at + 1;
    }
    found
}

#[cfg(test)]
mod tests;

//! Rules out shredded lines for a text search without rendering them.
//!
//! A value is bordered by quotes, white space or one of `=:,}`. So a piece of a term that has none of these is wholly within
//! one value, or within the skeleton.

use super::bitmap::RowBitmap;
use super::prefilter::Prefilter;
use super::slice::Slice;
use super::value_test::{ValueTest, WORK_PER_VALUE};
use crate::guard::{QueryGuard, Stop};
use arrow_array::Array;
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder};
use engine::{AttributeColumn, BodyKind, ShreddedLines, Strings};

/// The key of the result in a memo. No column has this number.
const WHOLE_LINES: usize = usize::MAX;

/// The candidates whose body may pass.
pub(crate) fn possible_lines(
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let batch = slice.columns().batch();
    let (Some(lines), Some(opened), Some(memo), Some(piece)) =
        (batch.shredded(), batch.opened_number(), test.memo(), test.piece())
    else {
        return Ok(candidates);
    };
    if candidates.is_empty() || !lines.has_any(candidates.rows().map(|row| slice.rows().start + row)) {
        return Ok(candidates);
    }
    let mut stop = None;
    let possible = memo.records((opened, WHOLE_LINES), || {
        with_piece(lines, piece, batch.len(), guard).inspect_err(|why| stop = Some(*why)).ok()
    });
    stop.map_or_else(|| Ok(possible.map_or(candidates, |rows| slice.mask(&rows).and(candidates))), Err)
}

/// The records whose line may hold a folded piece, and all whose line is stored as text.
fn with_piece(
    lines: ShreddedLines<'_>,
    piece: &str,
    records: usize,
    guard: &QueryGuard,
) -> Result<BooleanBuffer, Stop> {
    let (prefilter, skeletons) = (Prefilter::of_part(piece), lines.skeletons());
    let mut found = BooleanBufferBuilder::new(records);
    found.append_buffer(&BooleanBuffer::collect_bool(records, |row| {
        !skeletons.is_valid(row) || skeletons.value(row).is_empty()
    }));
    add_strings(skeletons, &prefilter, &mut found, guard)?;
    for column in (0..lines.keys().len()).filter(|column| lines.has_values(*column)) {
        guard.spend(records * WORK_PER_VALUE)?;
        if !matches!(lines.keys()[column].kind, BodyKind::Str | BodyKind::Json) {
            lines.scalars_with(column, piece, &mut |row| found.set_bit(row, true));
        } else if let AttributeColumn::Str(strings) = lines.written(column) {
            add_strings(strings, &prefilter, &mut found, guard)?;
        }
    }
    Ok(found.finish())
}

fn add_strings(
    strings: Strings<'_>,
    prefilter: &Prefilter,
    found: &mut BooleanBufferBuilder,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    let (texts, mut by_code) = (strings.texts(), Vec::new());
    prefilter.visit(texts, 0..texts.len(), guard, |code, _| {
        by_code.resize(texts.len(), false);
        by_code[code] = true;
        Ok(())
    })?;
    if !by_code.is_empty() {
        let rows = (0..found.len()).filter(|row| strings.is_valid(*row) && by_code[strings.code(*row)]);
        rows.for_each(|row| found.set_bit(row, true));
    }
    Ok(())
}

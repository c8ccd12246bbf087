//! Rules out shredded lines for a text search without rendering them.
//!
//! A value is bordered by quotes, white space or one of `=:,}`. So a piece of a term that has none of these is wholly within
//! one value, or within the skeleton. Only the columns that the candidates use are read.

use super::bitmap::RowBitmap;
use super::memo::SearchedLines;
use super::prefilter::Prefilter;
use super::slice::Slice;
use super::value_test::{ValueTest, WORK_PER_VALUE};
use crate::guard::{QueryGuard, Stop};
use arrow_array::Array;
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder};
use engine::{AttributeColumn, BodyKind, ShreddedLines, Strings};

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
    let rows = || candidates.rows().map(|row| slice.rows().start + row);
    if candidates.is_empty() || !lines.has_any(rows()) {
        return Ok(candidates);
    }
    // `columns` may read a skeleton for every row, and a query calls it once for each term.
    guard.check()?;
    // The result covers the whole row group, and is cached for its later slices. It is complete only for rows whose
    // columns have all been searched, so each slice adds the columns that its candidates still need.
    let mut searched = memo.lines(opened);
    let columns = lines.columns(rows()) & !searched.columns;
    if columns != 0 || searched.found.is_none() {
        let found = with_piece(lines, piece, &searched, columns, batch.len(), guard)?;
        *searched = SearchedLines { columns: searched.columns | columns, found: Some(found) };
    }
    Ok(searched.found.as_ref().map_or(candidates, |rows| slice.mask(rows).and(candidates)))
}

/// Continues the search for a folded piece in more columns. Lines that are stored as text always count as found.
fn with_piece(
    lines: ShreddedLines<'_>,
    piece: &str,
    searched: &SearchedLines,
    columns: u128,
    records: usize,
    guard: &QueryGuard,
) -> Result<BooleanBuffer, Stop> {
    let prefilter = Prefilter::from_part(piece);
    let skeletons = lines.skeletons();
    let mut found = BooleanBufferBuilder::new(records);
    // The skeletons are searched only once, in the first call. They hold the keys, and the values without a column.
    if let Some(known) = &searched.found {
        found.append_buffer(known);
    } else {
        found.append_buffer(&BooleanBuffer::collect_bool(records, |row| {
            !skeletons.is_valid(row) || skeletons.value(row).is_empty()
        }));
        add_strings(skeletons, &prefilter, &mut found, guard)?;
    }
    for column in (0..lines.keys().len()).filter(|column| columns >> column & 1 == 1) {
        guard.spend(records * WORK_PER_VALUE)?;
        // Values are searched as the line spells them: numbers and bools as text, and strings with their escapes kept
        // and their references expanded.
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
    // A dictionary's strings are searched once each, and the matches are then mapped to rows. A column without a match
    // needs no pass over its rows.
    let texts = strings.texts();
    let mut by_code = Vec::new();
    prefilter.visit(texts, 0..texts.len(), guard, |code, _| {
        by_code.resize(texts.len(), false);
        by_code[code] = true;
        Ok(())
    })?;
    if !by_code.is_empty() {
        let rows = (0..found.len()).filter(|row| strings.is_valid(*row) && by_code[strings.code(*row)]);
        for row in rows {
            found.set_bit(row, true);
        }
    }
    Ok(())
}

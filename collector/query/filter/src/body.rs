//! The body, whatever its type.

use super::bitmap::RowBitmap;
use super::shredded::prefilter_lines;
use super::slice::Slice;
use super::value_test::{ValueTest, WORK_PER_VALUE, stored_passes, texts_that_pass};
use crate::guard::{QueryGuard, Stop};
use crate::limits::SPARSE_CANDIDATES;
use arrow_array::Array;
use engine::UnshapedLines;
use model::ValueKind;
use record_store::RecordColumns;

/// The undecided records whose string passes. Each of them has a string.
fn open_that_pass(
    test: &impl ValueTest,
    slice: Slice<'_>,
    open: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let Some(unshaped) = only_unshaped(slice, open) else { return in_columns(test, slice, open, guard) };
    let start = slice.rows().start;
    let [first, end] = [start, slice.rows().end].map(|border| unshaped.rows().partition_point(|row| *row < border));
    let rows = &unshaped.rows()[first..end];
    let picked = Slice::new(RecordColumns::from_batch(unshaped.batch()), first..end);
    let picked_open = RowBitmap::first(rows.len()).retain(|index| open.has(rows[index] - start));
    let picked_passed = in_columns(test, picked, picked_open, guard)?;
    // Reading the whole batch reports the damage.
    if unshaped.batch().damage().is_some() {
        return in_columns(test, slice, open, guard);
    }
    let mut passed = RowBitmap::EMPTY;
    for index in picked_passed.rows() {
        passed.set(rows[index] - start);
    }
    Ok(passed)
}

/// The few lines without a shape, if all undecided records are among them. A stack trace has many common words, so that
/// is usual.
fn only_unshaped<'a>(slice: Slice<'a>, open: RowBitmap) -> Option<&'a UnshapedLines> {
    let batch = slice.columns().batch();
    let lines = batch.shredded()?;
    if open.is_empty() || !open.and(slice.valid(batch.shapes()?.nulls())).is_empty() {
        return None;
    }
    lines.unshaped()
}

/// Like [`open_that_pass`], from the columns of the whole batch.
fn in_columns(test: &impl ValueTest, slice: Slice<'_>, open: RowBitmap, guard: &QueryGuard) -> Result<RowBitmap, Stop> {
    let known = prefilter_lines(test, slice, open, guard)?;
    Ok(known.passed.or(in_texts(test, slice, known.open, guard)?))
}

/// Like [`open_that_pass`], from the texts of the records.
fn in_texts(test: &impl ValueTest, slice: Slice<'_>, open: RowBitmap, guard: &QueryGuard) -> Result<RowBitmap, Stop> {
    let columns = slice.columns();
    let rows = slice.rows();
    if open.is_empty() {
        return Ok(open);
    }
    if let Some(lines) = columns.batch().shredded()
        && open.count() * SPARSE_CANDIDATES < rows.len()
    {
        let texts = lines.render(Vec::from_iter(open.rows().map(|row| rows.start + row)).into_iter());
        guard.spend(texts.value_data().len())?;
        let mut texts = texts.iter();
        return open.try_retain(|_| texts.next().flatten().map_or(Ok(false), |text| test.guarded_text(text, guard)));
    }
    let are_few = open.count() * SPARSE_CANDIDATES < open.span().len();
    if let Some(mut page) = are_few.then(|| columns.passed_bodies(rows.clone())).flatten() {
        let mut is_whole = true;
        let passed = open.try_retain(|row| match page.text(rows.start + row) {
            Some(text) if is_whole => {
                guard.spend(WORK_PER_VALUE + text.len())?;
                test.guarded_text(text, guard)
            }
            _ => {
                is_whole = false;
                Ok(false)
            }
        })?;
        if is_whole {
            return Ok(passed);
        }
    }
    texts_that_pass(test, columns.bodies(rows), slice, open, guard)
}

/// The candidates that have a body that passes.
pub(crate) fn body(
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let columns = slice.columns();
    // For most row groups this is known without reading the kinds.
    let group = columns.batch().group();
    let kinds = if group.is_some_and(|group| !group.has_other_messages()) {
        None
    } else {
        columns.body_kinds().map(|kinds| &kinds[slice.rows()])
    };
    let kinds = kinds.filter(|kinds| kinds.iter().any(|kind| *kind != ValueKind::Str as u8));
    let strings = match kinds {
        None => candidates,
        Some(kinds) => candidates.retain(|row| kinds[row] == ValueKind::Str as u8),
    };
    let passed = match test.index() {
        Some(index) if group.is_some() => {
            let known = index.messages(slice, strings, guard);
            // Texts are read only for undecided records.
            known.passed.or(open_that_pass(test, slice, known.open, guard)?)
        }
        _ if strings.is_empty() => RowBitmap::EMPTY,
        _ => texts_that_pass(test, columns.bodies(slice.rows()), slice, strings, guard)?,
    };
    let Some(kinds) = kinds else { return Ok(passed) };
    let others = candidates.and_not(strings).retain(|row| kinds[row] != ValueKind::Empty as u8);
    let start = slice.rows().start;
    // The strings of a map are searched without the escapes and keys of its text form, so all must be tested.
    let known = prefilter_lines(test, slice, others, guard)?;
    let others = known.passed.or(known.open).try_retain(|row| {
        let row = start + row;
        stored_passes(test, columns.body_kind(row), columns.line(row), guard)
    })?;
    Ok(passed.or(others))
}

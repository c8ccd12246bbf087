//! Finds an attribute by its key: the record's own, else its scope's, else its resource's; else the key is a path into
//! one of them that is a map or list.
//!
//! Among a record's own attributes, the first with a key is stored in one of the key's columns or, if its type is rare,
//! in the list; further ones with that key are in the list. The first level that has the key decides, whether or not a
//! value passes.

use super::bitmap::RowBitmap;
use super::slice::Slice;
use super::stream::stream;
use super::value_test::{
    ValueTest, any_passes, equal_strings, none_passes, scalars_that_pass, stored_passes, typed_strings_that_pass,
    value_passes,
};
use crate::guard::{QueryGuard, Stop};
use engine::{AttributeColumn, Batch, KeyLocation, RestColumn, RowEntry};
use model::{AttributeScope, Stream, Value, ValueKind, path};

/// The candidates that have the attribute, and one of whose values passes.
pub(crate) fn attribute(
    key: &str,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let index = slice.columns().batch().key_location(key).unwrap_or(KeyLocation::Anywhere);
    match index {
        KeyLocation::Column(number) => return in_only_column(number, test, slice, candidates, guard),
        KeyLocation::Streams => return in_streams(key, test, slice, candidates, guard),
        KeyLocation::Anywhere => {}
    }
    let (passed, open) = in_own(key, test, slice, candidates, guard)?;
    if open.is_empty() {
        return Ok(passed);
    }
    let in_stream = stream(slice, open, guard, |stream| any_passes(test, stream.attribute_values(key), guard))?;
    let passed = passed.or(in_stream);
    if !key.contains('.') {
        return Ok(passed);
    }
    let has_key = stream(slice, open, guard, |stream| Ok(stream.attribute(key).is_some()))?;
    Ok(passed.or(at_path(key, test, slice, open.and_not(has_key), guard)?))
}

/// Like `attribute`, on one level only.
pub(crate) fn scoped(
    scope: AttributeScope,
    key: &str,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    if scope != AttributeScope::Record {
        return stream(slice, candidates, guard, |stream| any_passes(test, scope.in_stream(stream, key), guard));
    }
    let batch = slice.columns().batch();
    let start = slice.rows().start;
    match batch.key_location(key).unwrap_or(KeyLocation::Anywhere) {
        KeyLocation::Column(number) => in_only_column(number, test, slice, candidates, guard),
        KeyLocation::Streams => Ok(RowBitmap::EMPTY),
        KeyLocation::Anywhere => {
            let (passed, open) = in_own(key, test, slice, candidates, guard)?;
            if !key.contains('.') {
                return Ok(passed);
            }
            let open = with_container(slice, open, key, guard)?;
            Ok(passed
                .or(open.try_retain(|row| any_passes(test, &own_values_at(batch, start + row, key, guard)?, guard))?))
        }
    }
}

/// The candidates of which an own attribute with this key passes, and those that have none.
fn in_own(
    key: &str,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<(RowBitmap, RowBitmap), Stop> {
    let mut passed = RowBitmap::EMPTY;
    let mut open = candidates;
    for column in slice.columns().batch().attribute_columns(key) {
        let here = open.and(slice.valid(column.nulls()));
        if !here.is_empty() {
            passed = passed.or(in_column(column, test, slice, here, guard)?);
            open = open.and_not(here);
        }
    }
    let in_rest = in_rest(key, test, slice, candidates.and_not(passed), guard)?;
    Ok((passed.or(in_rest.passed), open.and_not(in_rest.has_key)))
}

/// Like `attribute`, for an attribute that is stored only in one column.
fn in_only_column(
    number: usize,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    if let Some(equal) = equal_strings(test, number, slice, guard)? {
        return Ok(equal.and(candidates));
    }
    let batch = slice.columns().batch();
    // If none of the distinct strings passes, the records' values are not read.
    if let Some(column) = batch.string_column(number)
        && none_passes(test, column, slice, candidates, guard)?
    {
        return Ok(RowBitmap::EMPTY);
    }
    let column = batch.typed_column(number);
    let there = candidates.and(slice.valid(column.nulls()));
    if there.is_empty() { Ok(there) } else { in_column(column, test, slice, there, guard) }
}

/// Like `attribute`, for an attribute that only streams have.
fn in_streams(
    key: &str,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    stream(slice, candidates, guard, |stream| inherited_passes(key, test, stream, guard))
}

/// Whether the attribute that a record inherits from its stream passes.
pub(super) fn inherited_passes(
    key: &str,
    test: &impl ValueTest,
    stream: &Stream,
    guard: &QueryGuard,
) -> Result<bool, Stop> {
    match stream.attribute(key) {
        Some(_) => any_passes(test, stream.attribute_values(key), guard),
        None => any_passes(test, stream.values_at(key), guard),
    }
}

pub(super) fn in_column(
    column: AttributeColumn<'_>,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let start = slice.rows().start;
    match column {
        AttributeColumn::Str(column) => typed_strings_that_pass(test, column, slice, candidates, guard),
        AttributeColumn::Bool(column) => {
            let passes = [test.bool(false), test.bool(true)];
            scalars_that_pass(candidates, guard, |row| passes[usize::from(column.value(start + row))])
        }
        AttributeColumn::Int(column) => {
            let numbers = &column.values()[slice.rows()];
            scalars_that_pass(candidates, guard, |row| test.int(numbers[row]))
        }
        AttributeColumn::Double(column) => {
            let numbers = &column.values()[slice.rows()];
            scalars_that_pass(candidates, guard, |row| test.double(numbers[row]))
        }
    }
}

/// The result from the list of rarer attributes.
struct InRest {
    /// An entry of the key passes.
    passed: RowBitmap,
    /// There is an entry of the key.
    has_key: RowBitmap,
}

fn in_rest(
    key: &str,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<InRest, Stop> {
    let mut found = InRest { passed: RowBitmap::EMPTY, has_key: RowBitmap::EMPTY };
    let rest = slice.columns().batch().rest_with_key(key);
    let start = slice.rows().start;
    let span = candidates.span();
    let rows = start + span.start..start + span.end;
    guard.spend(rest.entries_of_rows(rows.clone()).len() * WORK_PER_KEY)?;
    for RowEntry { row, entry } in rest.find_key(rows, key) {
        let row = row - start;
        if !candidates.has(row) || found.passed.has(row) {
            continue;
        }
        found.has_key.set(row);
        if entry_passes(test, &rest, entry, guard)? {
            found.passed.set(row);
        }
    }
    Ok(found)
}

/// The candidates that have rare attributes.
fn with_entries(rest: &RestColumn<'_>, slice: Slice<'_>, candidates: RowBitmap) -> RowBitmap {
    if rest.entries_of_rows(slice.rows()).is_empty() {
        return RowBitmap::EMPTY;
    }
    let start = slice.rows().start;
    candidates.retain(|row| rest.has_entries(start + row))
}

/// The candidates that have a map or list whose key is the beginning of a path.
fn with_container(slice: Slice<'_>, candidates: RowBitmap, path: &str, guard: &QueryGuard) -> Result<RowBitmap, Stop> {
    let rest = slice.columns().batch().rest_with_key(path);
    let mut entries = rest.entries_of_rows(slice.rows());
    guard.spend(entries.len() * WORK_PER_KEY)?;
    let has_any = entries.any(|entry| leads_on(&rest, entry, path));
    Ok(if has_any { with_entries(&rest, slice, candidates) } else { RowBitmap::EMPTY })
}

/// What comparing one key costs.
const WORK_PER_KEY: usize = 4;

fn entry_passes(test: &impl ValueTest, rest: &RestColumn<'_>, entry: usize, guard: &QueryGuard) -> Result<bool, Stop> {
    match rest.kind(entry) {
        ValueKind::Bool | ValueKind::Int | ValueKind::Double => value_passes(test, &rest.value(entry), guard),
        kind @ (ValueKind::Empty | ValueKind::Str | ValueKind::Bytes | ValueKind::Array | ValueKind::Map) => {
            stored_passes(test, kind, rest.text(entry), guard)
        }
    }
}

/// The candidates that have a map or list in which the value at the path passes.
fn at_path(
    path: &str,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let batch = slice.columns().batch();
    let start = slice.rows().start;
    let mut answered = RowBitmap::EMPTY;
    let passed = with_container(slice, candidates, path, guard)?.try_retain(|row| {
        let found = own_values_at(batch, start + row, path, guard)?;
        if !found.is_empty() {
            answered.set(row);
        }
        any_passes(test, &found, guard)
    })?;
    let open = candidates.and_not(answered);
    let in_stream = stream(slice, open, guard, |stream| any_passes(test, stream.values_at(path), guard))?;
    Ok(passed.or(in_stream))
}

/// The values at a path in the maps and lists among a record's own attributes, all of which are in the list of rarer
/// ones.
pub fn own_values_at(batch: &Batch, row: usize, path: &str, guard: &QueryGuard) -> Result<Vec<Value>, Stop> {
    let rest = batch.rest_with_key(path);
    guard.spend(rest.entries(row).len() * WORK_PER_KEY)?;
    if !rest.entries(row).any(|entry| leads_on(&rest, entry, path)) {
        return Ok(Vec::new());
    }
    for (first, behind) in path::halves(path) {
        let mut found = Vec::new();
        for entry in rest.entries(row).filter(|entry| rest.key(*entry) == first) {
            guard.spend(rest.text(entry).len())?;
            found.extend(path::values_at(&rest.value(entry), behind).into_iter().cloned());
        }
        if !found.is_empty() {
            return Ok(found);
        }
    }
    Ok(Vec::new())
}

/// True for a map or list whose key is the beginning of a path.
fn leads_on(rest: &RestColumn<'_>, entry: usize, path: &str) -> bool {
    matches!(rest.kind(entry), ValueKind::Array | ValueKind::Map)
        && path.strip_prefix(rest.key(entry)).is_some_and(|behind| behind.starts_with('.'))
}

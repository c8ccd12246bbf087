//! A term without a field: the body, and every string of the record's own attributes; a number also finds attributes that
//! equal it.

use super::bitmap::RowBitmap;
use super::body::body;
use super::index::IndexTest;
use super::number::Number;
use super::prefilter::Sight;
use super::slice::Slice;
use super::text::TextTest;
use super::value_test::{
    ValueTest, WORK_PER_VALUE, none_passes, scalars_that_pass, stored_passes, typed_strings_that_pass,
};
use crate::guard::{QueryGuard, Stop};
use arrow_array::Array;
use engine::AttributeColumn;
use model::{Value, ValueKind};
use text_index::CharacterSet;

/// The candidates in which the term occurs.
pub(crate) fn anywhere(
    test: &TextTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let mut passed = body(test, slice, candidates, guard)?;
    if test.number().is_some() {
        passed = passed.or(in_numbers(test, slice, candidates.and_not(passed), guard)?);
    }
    if test.index().is_some_and(|index| !index.may_be_in_values_of(slice)) {
        return Ok(passed);
    }
    let folded = test.index().map_or_else(CharacterSet::default, IndexTest::characters);
    for column in slice.columns().batch().string_columns_with(folded) {
        let open = candidates.and_not(passed);
        if open.is_empty() || none_passes(test, column, slice, open, guard)? {
            continue;
        }
        let column = column.strings();
        let open = open.and(slice.valid(column.nulls()));
        if !open.is_empty() {
            passed = passed.or(typed_strings_that_pass(test, column, slice, open, guard)?);
        }
    }
    if !slice.columns().batch().may_rest_have(folded) {
        return Ok(passed);
    }
    Ok(passed.or(in_rest(test, slice, candidates.and_not(passed), guard)?))
}

/// The candidates that have a number among their attributes that the term equals.
fn in_numbers(test: &TextTest, slice: Slice<'_>, candidates: RowBitmap, guard: &QueryGuard) -> Result<RowBitmap, Stop> {
    let batch = slice.columns().batch();
    let start = slice.rows().start;
    let mut passed = RowBitmap::EMPTY;
    for column in batch.number_attribute_columns() {
        let open = candidates.and_not(passed);
        let equal = match column {
            AttributeColumn::Int(column) => {
                let numbers = &column.values()[slice.rows()];
                let open = open.and(slice.valid(column.nulls()));
                scalars_that_pass(open, guard, |row| test.is_number(Number::Int(numbers[row])))?
            }
            AttributeColumn::Double(column) => {
                let numbers = &column.values()[slice.rows()];
                let open = open.and(slice.valid(column.nulls()));
                scalars_that_pass(open, guard, |row| test.is_number(Number::Double(numbers[row])))?
            }
            AttributeColumn::Str(_) | AttributeColumn::Bool(_) => RowBitmap::EMPTY,
        };
        passed = passed.or(equal);
    }
    let rest = batch.rest();
    if rest.is_empty() {
        return Ok(passed);
    }
    let in_rest = candidates.and_not(passed).try_retain(|row| -> Result<bool, Stop> {
        for entry in rest.entries(start + row) {
            let has_it = match rest.kind(entry) {
                ValueKind::Int | ValueKind::Double | ValueKind::Array | ValueKind::Map => {
                    guard.spend(WORK_PER_VALUE + rest.text(entry).len())?;
                    has_number(&rest.value(entry), test)
                }
                ValueKind::Empty | ValueKind::Str | ValueKind::Bool | ValueKind::Bytes => false,
            };
            if has_it {
                return Ok(true);
            }
        }
        Ok(false)
    })?;
    Ok(passed.or(in_rest))
}

/// True for a number that the term equals, at any depth.
pub(super) fn has_number(value: &Value, test: &TextTest) -> bool {
    match value {
        Value::Int(number) => test.is_number(Number::Int(*number)),
        Value::Double(number) => test.is_number(Number::Double(*number)),
        Value::Array(values) => values.iter().any(|value| has_number(value, test)),
        Value::Map(entries) => entries.iter().any(|(_, value)| has_number(value, test)),
        Value::Empty | Value::Str(_) | Value::Bool(_) | Value::Bytes(_) => false,
    }
}

/// The candidates in whose list of rarer attributes the term occurs.
fn in_rest(test: &TextTest, slice: Slice<'_>, candidates: RowBitmap, guard: &QueryGuard) -> Result<RowBitmap, Stop> {
    let rest = slice.columns().batch().rest();
    let span = candidates.span();
    if rest.is_empty() || span.is_empty() {
        return Ok(RowBitmap::EMPTY);
    }
    let start = slice.rows().start;
    let entries = rest.entries(start + span.start).start..rest.entries(start + span.end - 1).end;
    let mut passed = RowBitmap::EMPTY;
    let mut row = span.start;
    test.prefilter().visit(rest.texts(), entries, guard, |entry, sight| {
        while rest.entries(start + row).end <= entry {
            row += 1;
        }
        let passes = match rest.kind(entry) {
            ValueKind::Str if sight == Sight::Certain => true,
            kind @ (ValueKind::Str | ValueKind::Array | ValueKind::Map) => {
                stored_passes(test, kind, rest.text(entry), guard)?
            }
            ValueKind::Empty | ValueKind::Bool | ValueKind::Int | ValueKind::Double | ValueKind::Bytes => false,
        };
        if passes {
            passed.set(row);
        }
        Ok(())
    })?;
    Ok(passed.and(candidates))
}

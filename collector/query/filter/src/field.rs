//! Where the values of a field are.

use super::attribute::{attribute, scoped};
use super::bitmap::RowBitmap;
use super::body::body;
use super::body_path::body_path;
use super::id::id;
use super::level::level;
use super::record_field::record_field;
use super::slice::Slice;
use super::stream::{known_stream, stream};
use super::value_test::{ValueTest, stored_passes, strings_that_pass};
use crate::guard::{QueryGuard, Stop};
use arrow_array::StringArray;
use model::{Field, RecordField, ValueKind};

/// The candidates that have the field, and whose value passes.
pub(crate) fn field(
    field: &Field,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let columns = slice.columns();
    match field {
        // Times are only compared; compiling a filter removes every other test of them.
        Field::Time => Ok(RowBitmap::EMPTY),
        Field::Body => body(test, slice, candidates, guard),
        Field::Service => known_stream(test.memo(), slice, candidates, guard, |stream| match stream.service() {
            Some(name) => stored_passes(test, ValueKind::Str, name, guard),
            None => Ok(false),
        }),
        Field::ScopeName => stream(slice, candidates, guard, |stream| match &*stream.scope_name {
            "" => Ok(false),
            name => stored_passes(test, ValueKind::Str, name, guard),
        }),
        Field::Level => level(test, slice, candidates, guard),
        Field::TraceId => id(test, columns.trace_ids(), slice, candidates, guard),
        Field::SpanId => id(test, columns.span_ids(), slice, candidates, guard),
        Field::EventName => nonempty_strings(test, columns.event_names(), slice, candidates, guard),
        Field::Record(RecordField::Name) => body(test, slice, candidates, guard),
        Field::Record(of) => record_field(*of, test, slice, candidates, guard),
        Field::Attribute(key) => attribute(key, test, slice, candidates, guard),
        Field::Scoped(scope, key) => scoped(*scope, key, test, slice, candidates, guard),
        Field::BodyPath(path) => body_path(path, test, slice, candidates, guard),
    }
}

/// The candidates whose string passes. An empty string in the column means no value, and the column may be missing.
pub(crate) fn nonempty_strings(
    test: &impl ValueTest,
    column: Option<&StringArray>,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let Some(column) = column.filter(|column| !column.value_data().is_empty()) else { return Ok(RowBitmap::EMPTY) };
    let offsets = &column.value_offsets()[slice.rows().start..];
    let sent = candidates.retain(|row| offsets[row] < offsets[row + 1]);
    strings_that_pass(test, column, slice, sent, guard)
}

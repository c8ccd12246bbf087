//! The remaining fields of records: severity as sent, times of observation, flags, locations, and the fields of spans.

use super::bitmap::RowBitmap;
use super::body::body;
use super::field::nonempty_strings;
use super::id::id;
use super::message::message;
use super::slice::Slice;
use super::stream::stream;
use super::value_test::{ValueTest, scalars_that_pass, stored_passes};
use crate::guard::{QueryGuard, Stop};
use basics::Timestamp;
use model::{RecordField, SpanKind, SpanStatus, ValueKind};

/// The candidates that have the field, and whose value passes.
pub(crate) fn record_field(
    field: RecordField,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let columns = slice.columns();
    let start = slice.rows().start;
    let counted = |counts: &[u32]| {
        scalars_that_pass(candidates, guard, |row| {
            counts.get(start + row).is_some_and(|count| *count > 0 && test.int(i64::from(*count)))
        })
    };
    match field {
        RecordField::Message => message(test, slice, candidates, guard),
        RecordField::SeverityNumber => {
            let severities = &columns.severity()[slice.rows()];
            scalars_that_pass(candidates, guard, |row| severities[row] > 0 && test.int(i64::from(severities[row])))
        }
        RecordField::SeverityText => nonempty_strings(test, columns.severity_texts(), slice, candidates, guard),
        RecordField::ObservedTime => {
            let observed = columns.observed();
            texts_that_pass(test, candidates, guard, |row| Timestamp(observed[start + row]).to_string())
        }
        RecordField::Flags => counted(columns.flags()),
        RecordField::DroppedAttributes => counted(columns.dropped_attributes()),
        RecordField::ScopeVersion => stream(slice, candidates, guard, |stream| match &*stream.scope_version {
            "" => Ok(false),
            version => stored_passes(test, ValueKind::Str, version, guard),
        }),
        RecordField::Name => body(test, slice, candidates, guard),
        RecordField::Duration => {
            let Some(spans) = columns.spans() else { return Ok(RowBitmap::EMPTY) };
            texts_that_pass(test, candidates, guard, |row| spans.span(start + row).duration().to_string())
        }
        RecordField::Kind => {
            let Some(spans) = columns.spans() else { return Ok(RowBitmap::EMPTY) };
            names_that_pass(test, spans.kinds(), |kind| SpanKind::from_number(kind).name(), slice, candidates, guard)
        }
        RecordField::Status => {
            let Some(spans) = columns.spans() else { return Ok(RowBitmap::EMPTY) };
            names_that_pass(
                test,
                spans.statuses(),
                |status| SpanStatus::from_number(status).name(),
                slice,
                candidates,
                guard,
            )
        }
        RecordField::ParentSpanId => {
            let Some(spans) = columns.spans() else { return Ok(RowBitmap::EMPTY) };
            id(test, spans.parent_span_ids(), slice, candidates, guard)
        }
        RecordField::Sequence => {
            let sequences = columns.batch().sequences();
            texts_that_pass(test, candidates, guard, |row| sequences[start + row].to_string())
        }
    }
}

/// The candidates whose number has a name that passes.
fn names_that_pass(
    test: &impl ValueTest,
    numbers: &[u8],
    name: impl Fn(u32) -> &'static str,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let passes: [bool; NUMBERS] = std::array::from_fn(|number| match name(u32::try_from(number).unwrap_or(0)) {
        "" => false,
        name => test.text(name),
    });
    let numbers = &numbers[slice.rows()];
    scalars_that_pass(candidates, guard, |row| passes.get(usize::from(numbers[row])).is_some_and(|passes| *passes))
}

/// More than the numbers of kinds and statuses.
const NUMBERS: usize = 8;

fn texts_that_pass(
    test: &impl ValueTest,
    candidates: RowBitmap,
    guard: &QueryGuard,
    text: impl Fn(usize) -> String,
) -> Result<RowBitmap, Stop> {
    candidates.try_retain(|row| {
        let text = text(row);
        guard.spend(text.len())?;
        test.guarded_text(&text, guard)
    })
}

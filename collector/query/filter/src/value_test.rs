//! What every operator decides: whether one value passes, whatever its type.

use super::bitmap::RowBitmap;
use super::index::IndexTest;
use super::memo::Memo;
use super::prefilter::Sight;
use super::slice::Slice;
use crate::guard::{QueryGuard, Stop};
use arrow_array::{Array, StringArray};
use engine::{StringColumn, Strings, Texts};
use model::{Value, ValueKind, json};

/// An operator with its right-hand side. It is never applied to absent fields. A value fails unless the operator
/// implements the method for its type.
pub(crate) trait ValueTest: Sized {
    /// A string that is known to be short, such as the name of a level.
    fn text(&self, text: &str) -> bool;

    /// Any string. The caller has counted its bytes; an operator that may take much longer reports the rest.
    fn guarded_text(&self, text: &str, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(self.text(text))
    }

    /// A bool.
    fn bool(&self, _flag: bool) -> bool {
        false
    }

    /// An integer.
    fn int(&self, _number: i64) -> bool {
        false
    }

    /// A double.
    fn double(&self, _number: f64) -> bool {
        false
    }

    /// Bytes, in their text form.
    fn bytes(&self, _text_form: &str, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(false)
    }

    /// An array or map, in its text form. An array passes if one of its elements does.
    fn structured(&self, text_form: &str, guard: &QueryGuard) -> Result<bool, Stop> {
        element_passes(self, text_form, guard)
    }

    /// An attribute that was sent without a value.
    fn empty(&self) -> bool {
        false
    }

    /// A trace or span id, which is a string of lower-case hexadecimal digits.
    fn id(&self, _id: &[u8]) -> bool {
        false
    }

    /// The bytes of the only id that passes; `None` when others may pass.
    fn only_id(&self) -> Option<&[u8]> {
        None
    }

    /// The only strings that pass, if they are few; `None` otherwise.
    fn only_texts(&self) -> Option<&[Box<str>]> {
        None
    }

    /// A folded piece of every text that passes, without the characters that border the values of a line.
    fn piece(&self) -> Option<&str> {
        None
    }

    /// True when [`ValueTest::piece`] is a word of ASCII letters, and every text with that word passes.
    fn is_one_word(&self) -> bool {
        false
    }

    /// The test for a part's index. Most operators have none.
    fn index(&self) -> Option<&IndexTest> {
        None
    }

    /// False when the index rules out every string that passes. `may_hold_all` looks up the words that no shape holds.
    fn may_be_in_variables(&self, may_hold_all: &dyn Fn(&[u64]) -> bool) -> bool {
        self.index().is_none_or(|index| may_hold_all(&index.variable_keys().collect::<Vec<u64>>()))
    }

    /// Calls `visit` with the numbers of the strings that may pass, in order. Most operators have no quick way to tell.
    fn visit_possible(
        &self,
        strings: &StringArray,
        _guard: &QueryGuard,
        visit: &mut dyn FnMut(usize, Sight) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        for number in 0..strings.len() {
            visit(number, Sight::Possible)?;
        }
        Ok(())
    }

    /// The cache of results for distinct strings. Operators that are as fast as a look-up have none.
    fn memo(&self) -> Option<&Memo> {
        None
    }

    /// Prefilters the strings of the candidates, the first of which is at `start`. Most operators have no prefilter.
    fn prefilter_column(
        &self,
        _column: &StringArray,
        _start: usize,
        candidates: RowBitmap,
        _guard: &QueryGuard,
    ) -> Result<PrefilterResult, Stop> {
        Ok(PrefilterResult { passed: RowBitmap::EMPTY, open: candidates })
    }
}

/// The result of prefiltering many strings.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PrefilterResult {
    /// Those that pass.
    pub(crate) passed: RowBitmap,
    /// Those that may pass; each is then tested exactly.
    pub(crate) open: RowBitmap,
}

/// The cost of deciding one value, in addition to its text.
pub(super) const WORK_PER_VALUE: usize = 16;

/// The candidates whose string passes. Each of them has one.
pub(crate) fn strings_that_pass(
    test: &impl ValueTest,
    column: &StringArray,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    debug_assert!(candidates.and_not(slice.valid(column.nulls())).is_empty(), "a candidate has a string");
    texts_that_pass(test, Texts { texts: column, first: 0 }, slice, candidates, guard)
}

/// The candidates whose text passes, among the texts of the slice.
pub(crate) fn texts_that_pass(
    test: &impl ValueTest,
    texts: Texts<'_>,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let column = texts.texts;
    let start = slice.rows().start - texts.first;
    let PrefilterResult { passed, open } = test.prefilter_column(column, start, candidates, guard)?;
    let others = open.try_retain(|row| {
        let text = column.value(start + row);
        guard.spend(WORK_PER_VALUE + text.len())?;
        test.guarded_text(text, guard)
    })?;
    Ok(passed.or(others))
}

/// Like `strings_that_pass`, for a typed column.
pub(crate) fn typed_strings_that_pass(
    test: &impl ValueTest,
    column: Strings<'_>,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let (numbers, values) = match column {
        Strings::Each(column) => return strings_that_pass(test, column, slice, candidates, guard),
        Strings::Distinct { numbers, values } => (numbers, values),
    };
    let start = slice.rows().start;
    let memo = test.memo().zip(slice.columns().batch().opened_number());
    let passing = match memo {
        Some((memo, batch)) => memo.passing(test, batch, values, candidates.count(), guard)?,
        None => None,
    };
    match passing {
        Some(passing) if passing.is_empty() => Ok(RowBitmap::EMPTY),
        Some(passing) => {
            let numbers = &numbers.values()[slice.rows()];
            scalars_that_pass(candidates, guard, |row| passing.holds(numbers[row]))
        }
        None => candidates.try_retain(|row| {
            let text = column.value(start + row);
            guard.spend(WORK_PER_VALUE + text.len())?;
            test.guarded_text(text, guard)
        }),
    }
}

/// The records whose string is one of the test's few texts, found without reading the column into memory. `None` for
/// other tests, and for a column that must be read.
pub(crate) fn equal_strings(
    test: &impl ValueTest,
    number: usize,
    slice: Slice<'_>,
    guard: &QueryGuard,
) -> Result<Option<RowBitmap>, Stop> {
    let batch = slice.columns().batch();
    let (Some(texts), Some(memo), Some(opened), Some(column)) =
        (test.only_texts(), test.memo(), batch.opened_number(), batch.string_column(number))
    else {
        return Ok(None);
    };
    guard.spend(slice.len() * texts.len())?;
    Ok(memo.records((opened, number), || column.equal_to(texts)).map(|records| slice.mask(&records)))
}

/// True when no string of a column passes, as its distinct ones tell.
pub(crate) fn none_passes(
    test: &impl ValueTest,
    column: StringColumn<'_>,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<bool, Stop> {
    let memo = test.memo().zip(slice.columns().batch().opened_number());
    let Some((memo, batch)) = memo else { return Ok(false) };
    let Some(distinct) = column.distinct() else { return Ok(false) };
    let passing = memo.passing(test, batch, distinct, candidates.count(), guard)?;
    Ok(passing.is_some_and(|passing| passing.is_empty()))
}

/// The candidates whose scalar passes.
pub(crate) fn scalars_that_pass(
    candidates: RowBitmap,
    guard: &QueryGuard,
    passes: impl Fn(usize) -> bool,
) -> Result<RowBitmap, Stop> {
    guard.spend(candidates.count() * WORK_PER_VALUE)?;
    Ok(candidates.retain(passes))
}

/// A value as a column holds it: a string as it is, all else in its text form.
pub(crate) fn stored_passes(
    test: &impl ValueTest,
    kind: ValueKind,
    text: &str,
    guard: &QueryGuard,
) -> Result<bool, Stop> {
    guard.spend(WORK_PER_VALUE + text.len())?;
    Ok(match kind {
        ValueKind::Empty => test.empty(),
        ValueKind::Str => test.guarded_text(text, guard)?,
        ValueKind::Bytes => test.bytes(text, guard)?,
        ValueKind::Array | ValueKind::Map => test.structured(text, guard)?,
        ValueKind::Bool | ValueKind::Int | ValueKind::Double => match Value::parse_text_form(text) {
            Some(Value::Bool(flag)) => test.bool(flag),
            Some(Value::Int(number)) => test.int(number),
            Some(Value::Double(number)) => test.double(number),
            // What the store shows as text is searched as text.
            _ => test.guarded_text(text, guard)?,
        },
    })
}

/// Whether a text form is that of an array with a string, a number or a bool that passes.
pub(crate) fn element_passes(test: &impl ValueTest, text_form: &str, guard: &QueryGuard) -> Result<bool, Stop> {
    let mut result = Ok(false);
    let walked = json::elements(text_form, &mut |element| {
        if result != Ok(false) {
            return;
        }
        result = match json::string(element) {
            Some(text) => stored_passes(test, ValueKind::Str, &json::unescaped(text), guard),
            None => {
                let scalar = Value::parse_text_form(element).filter(Value::is_scalar);
                scalar.map_or(Ok(false), |scalar| value_passes(test, &scalar, guard))
            }
        };
    });
    if walked.is_some() || result != Ok(false) || !text_form.starts_with('[') {
        return result;
    }
    // An attribute may be nested more deeply than the JSON of a body.
    let Some(Value::Array(elements)) = Value::parse_text_form(text_form) else { return Ok(false) };
    any_passes(test, elements.iter().filter(|element| element.is_scalar()), guard)
}

/// Whether one of the values passes.
pub(crate) fn any_passes<'v>(
    test: &impl ValueTest,
    values: impl IntoIterator<Item = &'v Value>,
    guard: &QueryGuard,
) -> Result<bool, Stop> {
    for value in values {
        if value_passes(test, value, guard)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A value of a stream.
pub(crate) fn value_passes(test: &impl ValueTest, value: &Value, guard: &QueryGuard) -> Result<bool, Stop> {
    let passes = match value {
        Value::Empty => test.empty(),
        Value::Bool(flag) => test.bool(*flag),
        Value::Int(number) => test.int(*number),
        Value::Double(number) => test.double(*number),
        Value::Str(text) => {
            guard.spend(text.len())?;
            test.guarded_text(text, guard)?
        }
        Value::Bytes(_) | Value::Array(_) | Value::Map(_) => {
            let text = value.to_string();
            return stored_passes(test, value.kind(), &text, guard);
        }
    };
    guard.spend(WORK_PER_VALUE)?;
    Ok(passes)
}

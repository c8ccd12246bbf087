//! `body.key`: a field within a structured body.
//!
//! `model`'s `filter/body_path.rs` defines which bodies have fields and what a path names. Parts and the head have most
//! fields in columns. Elsewhere a body is read for one path, in one pass and without building a tree: [`json`] and [`logfmt`]
//! return the pieces of text that are the field's values. It has several where a key is repeated.

mod json;

use super::attribute::in_column;
use super::bitmap::RowBitmap;
use super::memo::Memo;
use super::number::Number;
use super::prefilter::Sight;
use super::slice::Slice;
use super::value_test::{ValueTest, stored_passes, typed_strings_that_pass, value_passes};
use crate::guard::{QueryGuard, Stop};
use arrow_array::{Array, StringArray};
use arrow_buffer::BooleanBuffer;
use engine::limits::ATTRIBUTE_COLUMNS_MAX;
use engine::{AttributeColumn, BodyField, BodyKind, BodySource, FieldColumn};
use json::{JsonValue, Syntax};
use memchr::{memchr, memmem};
use model::json::{WHITE, build, number, whole};
use model::limits::{BODY_PATH_NAMES_MAX, STRUCTURED_BODY_BYTES_MAX};
use model::logfmt::{self, Word};
use model::{BodyPath, Signal, Value, ValueKind};
use record_store::RecordColumns;

/// The candidates whose body has the field, and whose value passes.
pub(crate) fn body_path(
    path: &BodyPath,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let columns = slice.columns();
    // The names of spans have no fields.
    if columns.signal() == Signal::Spans {
        return Ok(RowBitmap::EMPTY);
    }
    guard.spend(columns.batch().body_field_work(path.as_str()))?;
    let field = columns.batch().body_field(path.as_str());
    let mut passed = RowBitmap::EMPTY;
    for column in field.columns() {
        let here = covered(column, slice, candidates);
        if !here.is_empty() {
            passed = passed.or(in_body_column(column.number, test, slice, here, guard)?);
        }
    }
    for column in field.json_columns() {
        passed = passed.or(in_json_column(column, test, slice, candidates, guard)?);
    }
    let others = field.unparsed().map_or(RowBitmap::EMPTY, |rows| candidates.and(slice.mask(&rows)));
    if others.is_empty() {
        return Ok(passed);
    }
    let path = Path::new(path.as_str()).with_value_of(test);
    let start = slice.rows().start;
    let others = others.try_retain(|row| {
        field.with_source(start + row, |source| match source {
            BodySource::Body => {
                let text = match columns.batch().shredded() {
                    Some(lines) => lines.line(start + row),
                    None => {
                        let bodies = columns.bodies(slice.rows());
                        bodies.texts.value(start + row - bodies.first)
                    }
                };
                line_passes(&path, test, columns.body_kind(start + row), text, guard)
            }
            BodySource::Line(line) => line_passes(&path, test, ValueKind::Str, line, guard),
            BodySource::Json(text) => JsonTest(test).guarded_text(text, guard),
        })
    })?;
    Ok(passed.or(others))
}

/// The candidates whose value in a column, if they have one, belongs to the field.
fn covered(column: &FieldColumn, slice: Slice<'_>, candidates: RowBitmap) -> RowBitmap {
    column.rows.as_ref().map_or(candidates, |rows| candidates.and(slice.mask(rows)))
}

/// The candidates whose value in a column of JSON passes. Each distinct text is parsed once.
fn in_json_column(
    column: &FieldColumn,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let here = covered(column, slice, candidates);
    if here.is_empty() {
        return Ok(here);
    }
    let values = slice.columns().batch().field_columns().map(|lines| lines.values(column.number));
    let Some(AttributeColumn::Str(texts)) = values else { return Ok(RowBitmap::EMPTY) };
    typed_strings_that_pass(&JsonTest(test), texts, slice, here.and(slice.valid(texts.nulls())), guard)
}

/// Applies a test to the value that a string of JSON stands for.
struct JsonTest<'t, T>(&'t T);

impl<T: ValueTest> JsonTest<'_, T> {
    /// A text that all JSON that passes has, unless it has escapes.
    fn required_text(&self) -> Option<&str> {
        match self.0.only_texts() {
            Some([wanted]) if !wanted.is_empty() && is_plain_string(wanted) => Some(wanted),
            _ => None,
        }
    }
}

impl<T: ValueTest> ValueTest for JsonTest<'_, T> {
    fn text(&self, _text: &str) -> bool {
        unreachable!("JSON may be long, so it is tested with a guard")
    }

    fn guarded_text(&self, text: &str, guard: &QueryGuard) -> Result<bool, Stop> {
        guard.spend(WORK_PER_BODY + text.len())?;
        if self.required_text().is_some_and(|wanted| !text.contains(wanted) && !text.contains('\\')) {
            return Ok(false);
        }
        if let Some(list) = json::plain_list(text) {
            return self.0.structured(&list, guard);
        }
        json::checked(text).map_or(Ok(false), |found| json_passes(self.0, found, Syntax::Json, guard))
    }

    fn visit_possible(
        &self,
        strings: &StringArray,
        guard: &QueryGuard,
        visit: &mut dyn FnMut(usize, Sight) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        let bytes = strings.value_data();
        guard.spend(bytes.len() / BYTES_PER_WORK)?;
        let wanted = if memchr(b'\\', bytes).is_none() { self.required_text() } else { None };
        let Some(wanted) = wanted else {
            return (0..strings.len()).try_for_each(|number| visit(number, Sight::Possible));
        };
        // One search through all texts is far quicker than one for each.
        let finder = memmem::Finder::new(wanted);
        let offsets = strings.value_offsets();
        let offset = |number: usize| offsets[number].cast_unsigned() as usize;
        let mut number = 0;
        while let Some(found) = finder.find(&bytes[offset(number)..offset(strings.len())]) {
            let start = offset(number) + found;
            while offset(number + 1) <= start {
                number += 1;
            }
            visit(number, Sight::Possible)?;
            number += 1;
        }
        Ok(())
    }

    fn memo(&self) -> Option<&Memo> {
        self.0.memo()
    }
}

/// The candidates whose value in a typed column of shredded lines passes.
pub(super) fn in_body_column(
    column: usize,
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let batch = slice.columns().batch();
    let Some((lines, opened)) = batch.field_columns().zip(batch.opened_number()) else { return Ok(RowBitmap::EMPTY) };
    if let Some(memo) = test.memo()
        && lines.keys()[column].kind == BodyKind::Str
    {
        // The columns of attributes have the lower numbers.
        let decided = memo.records((opened, ATTRIBUTE_COLUMNS_MAX + column), || {
            if test.may_be_in_variables(&|keys| lines.may_hold_words(column, keys)) {
                lines.equal_to(column, test.only_texts()?)
            } else {
                Some(BooleanBuffer::new_unset(batch.len()))
            }
        });
        if let Some(records) = decided {
            return Ok(slice.mask(&records).and(candidates));
        }
    }
    let values = lines.values(column);
    in_column(values, test, slice, candidates.and(slice.valid(values.nulls())), guard)
}

fn line_passes(
    path: &Path<'_>,
    test: &impl ValueTest,
    kind: ValueKind,
    text: &str,
    guard: &QueryGuard,
) -> Result<bool, Stop> {
    if !matches!(kind, ValueKind::Str | ValueKind::Map) {
        return Ok(false);
    }
    guard.spend(WORK_PER_BODY + text.len() / BYTES_PER_WORK)?;
    if text.len() > STRUCTURED_BODY_BYTES_MAX || !path.may_be_in(text) {
        return Ok(false);
    }
    let inner = text.trim_start_matches(WHITE);
    if inner.starts_with('{') {
        let syntax = if kind == ValueKind::Map { Syntax::TextForm } else { Syntax::Json };
        for found in json::find(inner, path, syntax) {
            if json_passes(test, found, syntax, guard)? {
                return Ok(true);
            }
        }
        return Ok(false);
    }
    for word in logfmt::find(text, path.text) {
        if word_passes(test, &word, guard)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Like [`values_at_path`], for a record that [needs parsing](BodyField::needs_parsing). May load columns.
pub fn other_body_values(field: &BodyField<'_>, path: &BodyPath, row: usize) -> Vec<Value> {
    let columns = RecordColumns::from_batch(field.batch());
    field.with_source(row, |source| match source {
        BodySource::Body => values_at_path(path, columns.body_kind(row), columns.line(row)),
        BodySource::Line(line) => values_at_path(path, ValueKind::Str, line),
        BodySource::Json(text) => Vec::from_iter(json::checked(text).and_then(|found| json_value(found, Syntax::Json))),
    })
}

/// What a path names in a body: a value for each time that its key is repeated. Several matches in one list are one array.
pub fn values_at_path(path: &BodyPath, kind: ValueKind, text: &str) -> Vec<Value> {
    if text.len() > STRUCTURED_BODY_BYTES_MAX || !matches!(kind, ValueKind::Str | ValueKind::Map) {
        return Vec::new();
    }
    let path = Path::new(path.as_str());
    let inner = text.trim_start_matches(WHITE);
    if !inner.starts_with('{') {
        return logfmt::find(text, path.text).iter().map(word_value).collect();
    }
    let syntax = if kind == ValueKind::Map { Syntax::TextForm } else { Syntax::Json };
    json::find(inner, &path, syntax).into_iter().filter_map(|found| json_value(found, syntax)).collect()
}

/// All members of a text that is one JSON object.
pub fn json_fields(text: &str) -> Option<Value> {
    let text = text.trim_start_matches(WHITE);
    if text.len() > STRUCTURED_BODY_BYTES_MAX { None } else { whole(text) }
}

/// All keys of a text that is a logfmt line, and their values, in the order written.
pub fn logfmt_fields(text: &str) -> Option<Vec<(&str, Value)>> {
    if text.len() > STRUCTURED_BODY_BYTES_MAX {
        return None;
    }
    let mut fields = Vec::new();
    logfmt::walk(text, &mut |key, word| fields.push((key, word_value(&word.read()))))?;
    Some(fields)
}

fn json_value(found: JsonValue<'_>, syntax: Syntax) -> Option<Value> {
    Some(match found {
        JsonValue::Null => Value::Empty,
        JsonValue::Bool(flag) => Value::Bool(flag),
        JsonValue::Str(text) => Value::Str(text.into()),
        JsonValue::Number(text) => number(text),
        JsonValue::Within(mut values) if values.len() == 1 => values.remove(0),
        JsonValue::Within(values) => Value::Array(values),
        JsonValue::Nested(text) => match syntax {
            Syntax::Json => build(text)?,
            Syntax::TextForm => Value::parse_text_form(text)?,
        },
    })
}

fn word_value(word: &Word<'_>) -> Value {
    match word {
        Word::Bare => Value::Bool(true),
        Word::Quoted(text) => Value::Str((&**text).into()),
        Word::Plain(text) => Value::Str((*text).into()),
    }
}

/// The cost of reading a body, in addition to its text.
const WORK_PER_BODY: usize = 64;
/// How much faster this is than the slowest text operator.
const BYTES_PER_WORK: usize = 4;

/// A path, split at its dots.
struct Path<'p> {
    text: &'p str,
    /// Where each name ends.
    ends: [usize; BODY_PATH_NAMES_MAX],
    name_count: usize,
    /// The last name that cannot be an index, or the wanted value. A body that passes has it, or has escapes.
    required: memmem::Finder<'p>,
}

impl<'p> Path<'p> {
    fn new(text: &'p str) -> Path<'p> {
        let mut ends = [0; BODY_PATH_NAMES_MAX];
        let positions = text.match_indices('.').map(|(index, _)| index).chain([text.len()]);
        let mut name_count = 0;
        for (end, index) in ends.iter_mut().zip(positions) {
            *end = index;
            name_count += 1;
        }
        let last_name =
            text.rsplit('.').find(|name| !name.bytes().all(|byte| byte.is_ascii_digit())).unwrap_or_default();
        Path { text, ends, name_count, required: memmem::Finder::new(last_name) }
    }

    /// Looks for the value instead of the name, if only one passes and it has only one spelling.
    fn with_value_of(self, test: &'p impl ValueTest) -> Path<'p> {
        match test.only_texts() {
            Some([text]) if is_plain_string(text) => Path { required: memmem::Finder::new(text.as_bytes()), ..self },
            _ => self,
        }
    }

    fn may_be_in(&self, body: &str) -> bool {
        self.required.find(body.as_bytes()).is_some() || memchr(b'\\', body.as_bytes()).is_some()
    }
}

/// Whether a value that equals this text can only be a string.
///
/// A bare key of logfmt is true, and numbers, lists and maps have several spellings.
fn is_plain_string(text: &str) -> bool {
    text != "true" && !text.starts_with(['[', '{']) && Number::parse(text).is_none()
}

fn json_passes(test: &impl ValueTest, found: JsonValue<'_>, syntax: Syntax, guard: &QueryGuard) -> Result<bool, Stop> {
    Ok(match found {
        JsonValue::Null => test.empty(),
        JsonValue::Bool(flag) => test.bool(flag),
        JsonValue::Str(text) => test.guarded_text(&text, guard)?,
        JsonValue::Number(text) => return value_passes(test, &number(text), guard),
        JsonValue::Within(values) => {
            for value in &values {
                if value_passes(test, value, guard)? {
                    return Ok(true);
                }
            }
            false
        }
        JsonValue::Nested(text) => {
            guard.spend(text.len())?;
            let kind = if text.starts_with('[') { ValueKind::Array } else { ValueKind::Map };
            match syntax {
                Syntax::Json => return stored_passes(test, kind, &json::text_form(text), guard),
                Syntax::TextForm if text.starts_with("{\"$bytes\":") => test.bytes(text, guard)?,
                Syntax::TextForm if text.starts_with("{\"$double\":") => {
                    // The three doubles that JSON cannot express.
                    let number = if text.contains("NaN") { f64::NAN } else { f64::INFINITY };
                    test.double(if text.contains('-') { -number } else { number })
                }
                Syntax::TextForm => return stored_passes(test, kind, text, guard),
            }
        }
    })
}

fn word_passes(test: &impl ValueTest, word: &Word<'_>, guard: &QueryGuard) -> Result<bool, Stop> {
    match word {
        Word::Bare => Ok(test.bool(true)),
        Word::Quoted(text) => test.guarded_text(text, guard),
        Word::Plain(text) => test.guarded_text(text, guard),
    }
}

#[cfg(test)]
mod tests;

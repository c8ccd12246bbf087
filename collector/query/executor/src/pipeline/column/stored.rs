//! Reads a field of stored records as a [`Column`].
//!
//! Always true: a value that is read here equals that of `View::value`. A value that would have to be built, such as a map
//! or a field of an unparsed line, is left unread.

use super::super::cell::CellRef;
use super::super::view::MESSAGE;
use super::{Column, covering_range, pick};
use arrow_array::{Array, FixedSizeBinaryArray, StringArray};
use engine::{AttributeColumn, Batch, BodyField, FieldColumn, KeyLocation, RestColumn, ShreddedLines, Strings};
use model::{Field, RecordField, Severity, Stream, Value, ValueKind};
use record_store::RecordColumns;
use std::borrow::Cow;

const MISSING: Option<CellRef<'static>> = Some(CellRef::Missing);

impl<'a> Column<'a> {
    /// Reads a field in these rows of a batch. The caller must check the batch for damage afterwards.
    pub(in crate::pipeline) fn stored(columns: RecordColumns<'a>, field: &'a Field, rows: &[usize]) -> Column<'a> {
        let batch = columns.batch();
        match (field, columns.spans()) {
            (Field::Time, _) => numbers(batch.times(), rows, CellRef::Time),
            (Field::Attribute(key), _) => attribute(batch, key, rows),
            (Field::BodyPath(path), _) => body_field(&batch.body_field(path.as_str()), rows),
            (Field::Body | Field::Record(RecordField::Name), _) => bodies(columns, rows),
            (Field::Service, _) => stream_column(batch, rows, |stream| stream.service().map(CellRef::Str).or(MISSING)),
            (Field::ScopeName, _) => stream_column(batch, rows, |stream| nonempty(&stream.scope_name)),
            (Field::Level, _) => {
                let severities = columns.severity();
                named(severities, rows, |row| Severity(severities[row]).level().map_or("", |level| level.name()))
                    .or(rows, |rows| texts(columns.severity_texts(), rows))
            }
            (Field::TraceId, _) => ids(columns.trace_ids(), rows, CellRef::TraceId),
            (Field::SpanId, _) => ids(columns.span_ids(), rows, CellRef::SpanId),
            (Field::EventName, _) => texts(columns.event_names(), rows),
            (Field::Record(RecordField::SeverityText), _) => texts(columns.severity_texts(), rows),
            (Field::Record(RecordField::Message), _) => {
                messages(columns, rows).or(rows, |rows| attribute(batch, MESSAGE, rows))
            }
            (Field::Record(RecordField::Duration), Some(spans)) => numbers(spans.durations(), rows, CellRef::Duration),
            (Field::Record(RecordField::Kind), Some(spans)) => named(spans.kinds(), rows, |row| spans.kind(row).name()),
            (Field::Record(RecordField::Status), Some(spans)) => {
                named(spans.statuses(), rows, |row| spans.status(row).name())
            }
            (Field::Record(RecordField::ParentSpanId), Some(spans)) => {
                ids(spans.parent_span_ids(), rows, CellRef::SpanId)
            }
            (Field::Record(_) | Field::Scoped(..), _) => Column::constant(None, rows.len()),
        }
    }
}

fn body_field<'a>(field: &BodyField<'a>, rows: &[usize]) -> Column<'a> {
    let found = match field.batch().field_columns() {
        Some(lines) => field.columns().iter().fold(Column::constant(MISSING, rows.len()), |found, column| {
            found.or(rows, |rows| field_column(lines, column, rows))
        }),
        None => Column::constant(MISSING, rows.len()),
    };
    if field.json_columns().is_empty() && field.unparsed().is_none() {
        return found;
    }
    // The remaining rows lack the field, have `null` there, or must be parsed.
    let values = [MISSING, Some(CellRef::Other(&Value::Empty)), None];
    let index = |row| if field.needs_parsing(row) { 2 - usize::from(field.is_null(row)) } else { 0 };
    found.or(rows, |rows| Column::coded(rows, |row| index(row) as u64, |row| values[index(row)]))
}

/// Reads the values of one field from a column that it may share with others.
fn field_column<'a>(lines: ShreddedLines<'a>, stored: &FieldColumn, rows: &[usize]) -> Column<'a> {
    let Some(covered) = &stored.rows else { return typed(lines.values(stored.number), rows) };
    let mut column = Column::constant(MISSING, rows.len());
    let with_value: Vec<usize> = (0..rows.len()).filter(|index| covered.value(rows[*index])).collect();
    if !with_value.is_empty() {
        column.set_all(&with_value, typed(lines.values(stored.number), &pick(rows, &with_value)));
    }
    column
}

fn attribute<'a>(batch: &'a Batch, key: &'a str, rows: &[usize]) -> Column<'a> {
    match batch.key_location(key) {
        Some(KeyLocation::Column(number)) => typed(batch.typed_column(number), rows),
        Some(KeyLocation::Streams) => inherited_attribute(batch, key, rows),
        Some(KeyLocation::Anywhere) if batch.group().is_some_and(|group| !group.may_have_attribute(key)) => {
            inherited_attribute(batch, key, rows)
        }
        Some(KeyLocation::Anywhere) | None => first_present(batch.attribute_columns(key), rows)
            .or(rows, |rows| {
                let rest = batch.rest_with_key(key);
                Column::plain(rows.iter().map(|row| rest_attribute(&rest, key, *row)))
            })
            .or(rows, |rows| inherited_attribute(batch, key, rows)),
    }
}

/// Reads an attribute from the stream of each row.
fn inherited_attribute<'a>(batch: &'a Batch, key: &'a str, rows: &[usize]) -> Column<'a> {
    stream_column(batch, rows, |stream| stream_attribute(stream, key))
}

fn rest_attribute<'a>(rest: &RestColumn<'a>, key: &str, row: usize) -> Option<CellRef<'a>> {
    match rest.entries(row).find(|entry| rest.key(*entry) == key) {
        Some(entry) => rest_scalar(rest, entry),
        None if rest.entries(row).any(|entry| {
            matches!(rest.kind(entry), ValueKind::Array | ValueKind::Map) && key.starts_with(rest.key(entry))
        }) =>
        {
            None
        }
        None => MISSING,
    }
}

fn rest_scalar<'a>(rest: &RestColumn<'a>, entry: usize) -> Option<CellRef<'a>> {
    match rest.kind(entry) {
        ValueKind::Str => return Some(CellRef::Str(rest.text(entry))),
        ValueKind::Empty | ValueKind::Bytes | ValueKind::Array | ValueKind::Map => return None,
        ValueKind::Bool | ValueKind::Int | ValueKind::Double => {}
    }
    match rest.value(entry) {
        Value::Bool(flag) => Some(CellRef::Bool(flag)),
        Value::Int(number) => Some(CellRef::Int(number)),
        Value::Double(number) => Some(CellRef::Double(number)),
        Value::Empty | Value::Str(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => None,
    }
}

fn stream_attribute<'a>(stream: &'a Stream, key: &'a str) -> Option<CellRef<'a>> {
    match stream.attribute_values(key).next() {
        Some(value) => Some(CellRef::from_value(value)),
        None => match stream.values_at(key)[..] {
            [] => MISSING,
            [value] => Some(CellRef::from_value(value)),
            _ => None,
        },
    }
}

fn first_present<'a>(columns: impl Iterator<Item = AttributeColumn<'a>>, rows: &[usize]) -> Column<'a> {
    columns.fold(Column::constant(MISSING, rows.len()), |found, column| found.or(rows, |rows| typed(column, rows)))
}

/// Reads a typed column. Null entries are read like the others, and replaced afterwards.
pub(in crate::pipeline) fn typed<'a>(stored: AttributeColumn<'a>, rows: &[usize]) -> Column<'a> {
    let (mut column, nulls) = match stored {
        AttributeColumn::Str(Strings::Each(texts)) => {
            (Column::plain(rows.iter().map(|row| Some(CellRef::Str(texts.value(*row))))), texts.nulls())
        }
        AttributeColumn::Str(Strings::Distinct { numbers, values }) => {
            let code = |row: usize| numbers.values()[row].cast_unsigned() as usize;
            let text = |row| (code(row) < values.len()).then(|| CellRef::Str(values.value(code(row))));
            (Column::coded(rows, |row| code(row) as u64, text), numbers.nulls())
        }
        AttributeColumn::Bool(flags) => (
            Column::coded(rows, |row| flags.value(row).into(), |row| Some(CellRef::Bool(flags.value(row)))),
            flags.nulls(),
        ),
        AttributeColumn::Int(ints) => {
            let values = ints.values();
            (
                Column::coded(rows, |row| values[row].cast_unsigned(), |row| Some(CellRef::Int(values[row]))),
                ints.nulls(),
            )
        }
        AttributeColumn::Double(doubles) => (numbers(doubles.values(), rows, CellRef::Double), doubles.nulls()),
    };
    if let Some(nulls) = nulls.filter(|nulls| nulls.null_count() > 0) {
        let missing = column.values.len();
        column.values.push(MISSING);
        for (index, row) in column.indexes.iter_mut().zip(rows) {
            *index = std::hint::select_unpredictable(nulls.is_valid(*row), *index, missing);
        }
    }
    column
}

fn bodies<'a>(columns: RecordColumns<'a>, rows: &[usize]) -> Column<'a> {
    let bodies = columns.bodies(covering_range(rows));
    let kinds = columns.body_kinds();
    let mut column = Column { values: Vec::new(), indexes: Vec::with_capacity(rows.len()) };
    let mut last = None;
    // Parts keep similar bodies together, so the names of spans come in runs.
    for row in rows {
        let is_text = kinds.is_none_or(|kinds| kinds[*row] == ValueKind::Str as u8);
        let text = is_text.then(|| bodies.texts.value(row - bodies.first));
        if last.replace(text) != Some(text) {
            column.values.push(text.map(CellRef::Str));
        }
        column.indexes.push(column.values.len() - 1);
    }
    column
}

fn messages<'a>(columns: RecordColumns<'a>, rows: &[usize]) -> Column<'a> {
    if let Some(lines) = columns.batch().shredded()
        && let Some((number, _)) =
            lines.message_columns().iter().find(|(_, column)| rows.iter().all(|row| column.value(*row)))
    {
        return typed(lines.values(*number), rows);
    }
    Column::plain(rows.iter().map(|row| match columns.message(*row) {
        Cow::Borrowed(message) => nonempty(message),
        Cow::Owned(_) => None,
    }))
}

fn stream_column<'a>(
    batch: &'a Batch,
    rows: &[usize],
    value: impl Fn(&'a Stream) -> Option<CellRef<'a>>,
) -> Column<'a> {
    let indexes = batch.stream_indexes();
    Column::coded(rows, |row| indexes[row].into(), |row| value(&batch.streams()[indexes[row] as usize]))
}

fn named<'a>(codes: &[u8], rows: &[usize], name: impl Fn(usize) -> &'a str) -> Column<'a> {
    Column::coded(rows, |row| codes[row].into(), |row| nonempty(name(row)))
}

fn numbers<'a, T: Copy>(numbers: &[T], rows: &[usize], cell: impl Fn(T) -> CellRef<'a>) -> Column<'a> {
    Column::plain(rows.iter().map(|row| Some(cell(numbers[*row]))))
}

fn ids<'a, const BYTES: usize>(
    ids: &FixedSizeBinaryArray,
    rows: &[usize],
    id: impl Fn([u8; BYTES]) -> CellRef<'a>,
) -> Column<'a> {
    let (ids, _) = ids.value_data().as_chunks();
    // The records of a trace often follow each other. The loop has no branch, because the runs are short.
    let mut firsts = vec![0; rows.len() + 1];
    let mut indexes = vec![0; rows.len()];
    let mut count = 0;
    let mut last = [0; BYTES];
    for (row, index) in rows.iter().zip(&mut indexes) {
        let id = ids[*row];
        let is_present = id != [0; BYTES];
        firsts[count] = *row;
        count += usize::from(is_present & (id != std::mem::replace(&mut last, id)));
        *index = count * usize::from(is_present);
    }
    let present = firsts[..count].iter().map(|row| Some(id(ids[*row])));
    Column { values: std::iter::once(MISSING).chain(present).collect(), indexes }
}

fn texts<'a>(texts: Option<&'a StringArray>, rows: &[usize]) -> Column<'a> {
    match texts.filter(|texts| !texts.value_data().is_empty()) {
        Some(texts) => Column::plain(rows.iter().map(|row| nonempty(texts.value(*row)))),
        None => Column::constant(MISSING, rows.len()),
    }
}

fn nonempty(text: &str) -> Option<CellRef<'_>> {
    if text.is_empty() { MISSING } else { Some(CellRef::Str(text)) }
}

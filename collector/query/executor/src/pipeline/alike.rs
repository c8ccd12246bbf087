//! Groups equal records, so that one can be counted for all.
//!
//! Most fields that people group by have few values, and records of one stream are adjacent. So a slice's records are
//! grouped by numbers that their columns hold anyway (of the stream, of the severity, of a distinct string), and only
//! one row is built for each group.

use arrow_array::{Array, Int64Array, StringArray};
use arrow_buffer::NullBuffer;
use engine::{AttributeColumn, Batch, KeyPlace, Strings};
use filter::RowBitmap;
use filter::limits::SLICE_RECORDS;
use model::{Field, Severity, path};
use record_store::RecordColumns;
use std::ops::Range;

/// Groups records by the values of some fields; keeps its memory.
#[derive(Debug, Default)]
pub(crate) struct Alike {
    codes: Vec<u64>,
    /// For each slot: a code, the first record that has it, and the number of such records, which is zero in a free
    /// slot.
    table: Vec<(u64, u32, u64)>,
    /// The slots in use.
    taken: Vec<usize>,
}

/// Where a record's number for a field comes from.
enum Numbers<'a> {
    Streams(&'a [u32]),
    Severities(&'a [u8]),
    /// From 1; 0 for none.
    Strings(&'a [i32], Option<&'a NullBuffer>),
    /// Offset from the smallest value, from 1; 0 for none.
    Ints(&'a [i64], i64, Option<&'a NullBuffer>),
}

/// Slots of the table: twice as many as a slice has records.
const PLACES: usize = 2 * SLICE_RECORDS;
const _: () = assert!(PLACES.is_power_of_two());

impl Alike {
    /// Groups the records of a slice that begins at row `first`, and returns one record of each group with the number
    /// it stands for. `None` if the columns do not suffice: each record must then be read.
    ///
    /// `place` says where a key is in the batch, and `count` how many records a row itself stands for.
    pub(crate) fn grouped(
        &mut self,
        columns: RecordColumns<'_>,
        first: usize,
        records: RowBitmap,
        fields: &[Field],
        place: &dyn Fn(&str) -> KeyPlace,
        count: impl Fn(usize) -> u64,
    ) -> Option<impl Iterator<Item = (usize, u64)>> {
        let rows = records.span();
        self.codes.clear();
        self.codes.resize(rows.end, 0);
        let mut width = 0;
        for field in fields {
            let (numbers, own_width) = numbers_of(columns, first..first + rows.end, field, place)?;
            width += own_width;
            if width > u64::BITS {
                return None;
            }
            self.put(&numbers, first, own_width);
        }
        self.table.resize(PLACES, (0, 0, 0));
        for place in self.taken.drain(..) {
            self.table[place].2 = 0;
        }
        let mut last = 0;
        records.for_each_row(|row| {
            let code = self.codes[row];
            if self.table[last].0 != code || self.table[last].2 == 0 {
                last = place_of(code);
                while self.table[last].2 > 0 && self.table[last].0 != code {
                    last = (last + 1) % PLACES;
                }
                if self.table[last].2 == 0 {
                    self.table[last] = (code, u32::try_from(row).unwrap_or(u32::MAX), 0);
                    self.taken.push(last);
                }
            }
            self.table[last].2 += count(row);
        });
        Some(self.taken.iter().map(|place| {
            let (_, row, count) = self.table[*place];
            (row as usize, count)
        }))
    }

    /// Appends a field's numbers to the codes.
    fn put(&mut self, numbers: &Numbers<'_>, first: usize, width: u32) {
        let codes = self.codes.iter_mut().enumerate();
        let is_there = |nulls: Option<&NullBuffer>, row: usize| nulls.is_none_or(|nulls| nulls.is_valid(first + row));
        let shifted = |code: u64| code.checked_shl(width).unwrap_or(0);
        match numbers {
            Numbers::Streams(streams) => {
                codes.for_each(|(row, code)| *code = shifted(*code) | u64::from(streams[first + row]));
            }
            Numbers::Severities(severities) => {
                codes.for_each(|(row, code)| *code = shifted(*code) | u64::from(severities[first + row]));
            }
            Numbers::Strings(numbers, nulls) => codes.for_each(|(row, code)| {
                let number = if is_there(*nulls, row) { i64::from(numbers[first + row]) + 1 } else { 0 };
                *code = shifted(*code) | number.cast_unsigned();
            }),
            Numbers::Ints(numbers, least, nulls) => codes.for_each(|(row, code)| {
                let number = if is_there(*nulls, row) { numbers[first + row].wrapping_sub(*least) + 1 } else { 0 };
                *code = shifted(*code) | number.cast_unsigned();
            }),
        }
    }
}

fn place_of(code: u64) -> usize {
    let mixed = code.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    usize::try_from(mixed >> (u64::BITS - PLACES.trailing_zeros())).unwrap_or(0)
}

/// The numbers of a field in some records, and how many bits they take. Records with one number have one value.
fn numbers_of<'a>(
    columns: RecordColumns<'a>,
    rows: Range<usize>,
    field: &'a Field,
    place: &dyn Fn(&str) -> KeyPlace,
) -> Option<(Numbers<'a>, u32)> {
    let batch = columns.batch();
    let of_streams = || {
        let width = bits_of(batch.streams().len() as u64);
        (Numbers::Streams(batch.stream_indexes()), width)
    };
    match field {
        Field::Service | Field::ScopeName => Some(of_streams()),
        Field::Level => {
            let severities = columns.severity();
            // If a severity names no level, its text does.
            let is_named = |severity: &u8| Severity(*severity).level().is_some();
            let are_named =
                severities[rows.clone()].iter().all(is_named) || has_no_texts(columns.severity_texts(), rows);
            are_named.then_some((Numbers::Severities(severities), u8::BITS))
        }
        Field::Attribute(key) => match place(key) {
            KeyPlace::Streams => Some(of_streams()),
            KeyPlace::Anywhere => None,
            KeyPlace::Column(_) => match batch.attribute_columns(key).next()? {
                AttributeColumn::Str(Strings::Distinct { numbers, values }) => {
                    let nulls = numbers.nulls().filter(|nulls| nulls.null_count() > 0);
                    Some((Numbers::Strings(numbers.values(), nulls), bits_of(values.len() as u64 + 1)))
                }
                AttributeColumn::Int(column) => of_ints(column, rows),
                AttributeColumn::Str(Strings::Each(_)) | AttributeColumn::Bool(_) | AttributeColumn::Double(_) => None,
            },
        },
        Field::Time
        | Field::Body
        | Field::BodyPath(_)
        | Field::TraceId
        | Field::SpanId
        | Field::EventName
        | Field::Record(_) => None,
    }
}

fn of_ints(column: &Int64Array, rows: Range<usize>) -> Option<(Numbers<'_>, u32)> {
    let numbers = column.values();
    let there = numbers.get(rows)?;
    let (least, most) = (there.iter().min()?, there.iter().max()?);
    // Null entries hold some number too.
    let width = most.checked_sub(*least)?.cast_unsigned().checked_add(1).map(bits_of)?;
    let nulls = column.nulls().filter(|nulls| nulls.null_count() > 0);
    (width <= u32::BITS).then_some((Numbers::Ints(numbers, *least, nulls), width))
}

fn has_no_texts(texts: Option<&StringArray>, rows: Range<usize>) -> bool {
    texts.is_none_or(|texts| {
        let ends = texts.value_offsets();
        ends[rows.start] == ends[rows.end]
    })
}

fn bits_of(most: u64) -> u32 {
    u64::BITS - most.leading_zeros()
}

/// Where a key is in a batch. A row group knows this; in memory, the few attributes without a column are searched.
pub(crate) fn place_in(batch: &Batch, key: &str) -> KeyPlace {
    if let Some(place) = batch.key_place(key) {
        return place;
    }
    let rest = batch.rest();
    let is_elsewhere = |entry: usize| {
        let own = rest.key(entry);
        own == key || path::halves(key).any(|(first, _)| first == own)
    };
    let has_it =
        || batch.streams().iter().any(|stream| stream.attribute(key).is_some() || !stream.values_at(key).is_empty());
    match batch.attribute_columns(key).count() {
        _ if (0..rest.len()).any(is_elsewhere) => KeyPlace::Anywhere,
        0 => KeyPlace::Streams,
        1 if !has_it() => KeyPlace::Column(0),
        _ => KeyPlace::Anywhere,
    }
}

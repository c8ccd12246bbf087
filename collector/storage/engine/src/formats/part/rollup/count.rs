//! Counts the records of a part while it is written.
//!
//! A row group has few combinations of stream and counted columns, and of these with the values of one attribute. So
//! they are numbered within the row group first, and each record then increments one cell of a small table.

use super::NANOS_PER_SECOND;
use super::keys::OtherKeys;
use super::stored::{Row, StoredPiece, StoredRollup, StoredSlot};
use crate::formats::attributes::{Strings, downcast};
use crate::formats::part::stream_numbers::StreamNumbers;
use crate::formats::text_numbers::TextNumbers;
use arrow_array::{
    Array, ArrayRef, BooleanArray, Float64Array, Int64Array, StringArray, TimestampNanosecondArray, UInt8Array,
    UInt32Array,
};
use basics::TextHash;
use std::collections::HashMap;

/// The columns of a row group that are counted.
#[derive(Debug)]
pub(crate) struct CountedColumns {
    /// The records' times.
    pub(crate) time: ArrayRef,
    /// The numbers of the records' streams in the part that is written.
    pub(crate) stream: ArrayRef,
    /// The columns of the layout that are counted.
    pub(crate) own: Vec<ArrayRef>,
    /// The typed columns of the part; `None` for those that [`RollupCounter::counts`] does not want.
    pub(crate) typed: Vec<Option<ArrayRef>>,
    /// The attributes without a column.
    pub(crate) rest: ArrayRef,
}

/// What a part stores of its counts.
pub(crate) struct StoredCounts {
    /// By number: 0 by stream, n by typed column n - 1. Only those that were counted.
    pub(crate) rollups: Vec<(u32, Vec<u8>)>,
    /// The keys of attributes without a column, unless there are too many.
    pub(crate) keys: Option<Vec<u8>>,
}

/// The rollups of a part that is being written.
#[derive(Debug)]
pub(crate) struct RollupCounter {
    /// The combinations of values of the counted columns, each value as its bytes.
    own: Distinct<Vec<Box<[u8]>>>,
    streams: Counter,
    /// For each typed column; `None` for one with too many values.
    typed: Vec<Option<ByValue>>,
    keys: OtherKeys,
    /// For each stream the first one of its service.
    same_service: Vec<u32>,
    services: HashMap<model::ServiceId, u32>,
    slots_max: usize,
}

/// The records of a typed column by value.
#[derive(Debug, Default)]
struct ByValue {
    values: Distinct<Box<[u8]>>,
    counter: Counter,
}

/// Consecutive row groups are counted together by attribute up to this many records. Attributes have more values than
/// there are streams, and a query for one hour of a day reads the row groups at both ends.
const PIECE_RECORDS: u32 = 1 << 18;
/// The widths, in seconds, of the time slots for counts by stream. The finest one that stays within the limit of slots
/// is used, so that the bars of a chart need not be counted from records.
const SLOT_SECONDS: [u32; 12] = [1, 10, 60, 300, 900, 1_800, 3_600, 7_200, 10_800, 21_600, 43_200, 86_400];
const SLOTS_MAX: usize = 8;
const CLUSTERED_SLOTS_MAX: usize = 64;
/// Most combinations of counted columns in a row group, and in a part. A severity and its text have about six.
const OWN_MAX: usize = 64;
pub(super) const OWN_OF_PART_MAX: usize = 1_024;
/// A text of a counted column may be as long as a record. With a longer one than this, a row group is not counted.
pub(super) const OWN_VALUE_BYTES_MAX: usize = 64;
/// An attribute with more values in a row group, or in a part, is not counted.
const GROUP_VALUES_MAX: usize = 2_048;
const VALUES_MAX: usize = 8_192;
/// Most bytes of all its values.
const VALUES_BYTES_MAX: usize = 256 << 10;
/// Combinations that are counted of a part: by stream, and by attribute.
pub(super) const ROWS_MAX: usize = 1 << 16;
const ATTRIBUTE_ROWS_MAX: usize = 1 << 14;
/// Most entries kept for an attribute until the part is written: a merge makes parts of millions of records.
const ATTRIBUTE_ENTRIES_MAX: usize = 1 << 17;
/// Most cells in the table of a row group's combinations.
const POSITIONS_MAX: usize = 1 << 18;
/// A row group with fewer records than this for each combination is too varied to count.
const RECORDS_PER_ENTRY_MIN: usize = 12;

/// The values of a part, numbered in order of appearance.
#[derive(Debug)]
struct Distinct<V> {
    numbers: HashMap<V, u32, TextHash>,
    values: Vec<V>,
}

impl<V> Default for Distinct<V> {
    fn default() -> Self {
        Distinct { numbers: HashMap::default(), values: Vec::new() }
    }
}

impl<V: Clone + Eq + std::hash::Hash> Distinct<V> {
    fn number(&mut self, value: V) -> u32 {
        let next = narrow(self.values.len());
        *self.numbers.entry(value).or_insert_with_key(|value| {
            self.values.push(value.clone());
            next
        })
    }
}

/// Rows of one rollup and how often each was seen.
#[derive(Debug, Default)]
struct Counter {
    numbers: HashMap<Row, u32, TextHash>,
    rows: Vec<Row>,
    /// The counts of the open piece, by row.
    counts: Vec<u32>,
    open: StoredPiece,
    open_records: u32,
    pieces: Vec<StoredPiece>,
    /// The entries of all pieces.
    entries: usize,
}

/// A row group's records, grouped without regard to attributes.
struct CombinedRecords {
    /// For each record which of the combinations it has.
    positions: Vec<u32>,
    /// Stream and combination of own columns, and how many records have them.
    found: Vec<([u32; 2], u32)>,
}

impl RollupCounter {
    pub(crate) fn new(typed: usize) -> RollupCounter {
        RollupCounter {
            own: Distinct::default(),
            streams: Counter::default(),
            typed: std::iter::repeat_with(|| Some(ByValue::default())).take(typed).collect(),
            keys: OtherKeys::default(),
            same_service: Vec::new(),
            services: HashMap::new(),
            slots_max: SLOTS_MAX,
        }
    }

    pub(crate) fn use_more_slots(&mut self) {
        self.slots_max = CLUSTERED_SLOTS_MAX;
    }

    /// False for a typed column that need not be read any more.
    pub(crate) fn counts(&self, typed: usize) -> bool {
        self.typed.get(typed).is_some_and(Option::is_some)
    }

    /// Counts the records of the next row group.
    pub(crate) fn add(&mut self, group: &CountedColumns, streams: &StreamNumbers) {
        self.keys.add(&group.rest);
        let records = narrow(group.stream.len());
        let Some(combined) = self.combine(group) else {
            self.streams.pass(records, 1);
            for typed in self.typed.iter_mut().flatten() {
                typed.counter.pass(records, PIECE_RECORDS);
            }
            return;
        };
        self.add_streams(&combined, column_times(&*group.time));
        let of_services = self.for_services(combined, streams);
        for (typed, column) in self.typed.iter_mut().zip(&group.typed) {
            let is_counted = match (&mut *typed, column) {
                (Some(by_value), Some(column)) => by_value.add(&**column, &of_services),
                (Some(_), None) | (None, _) => false,
            };
            if !is_counted {
                *typed = None;
            }
        }
    }

    /// Counts the records of a row group by stream and time slot.
    fn add_streams(&mut self, combined: &CombinedRecords, times: &[i64]) {
        let Some(first) = times.iter().min() else { return };
        let Some(last) = times.iter().max() else { return };
        if self.streams.rows.len() + combined.found.len() > ROWS_MAX {
            return self.streams.pass(narrow(times.len()), 1);
        }
        let kinds = combined.found.len();
        let most = (times.len() / RECORDS_PER_ENTRY_MIN / kinds.max(1)).clamp(1, self.slots_max);
        let count_of = |seconds: u32| slot_number(*last, seconds) - slot_number(*first, seconds) + 1;
        let seconds = SLOT_SECONDS
            .into_iter()
            .find(|seconds| usize::try_from(count_of(*seconds)).is_ok_and(|count| count <= most))
            .unwrap_or(0);
        let rows: Vec<u32> = combined
            .found
            .iter()
            .map(|&([stream, own], _)| self.streams.number(Row { stream, own, value: 0 }))
            .collect();
        let slots = if seconds == 0 { 1 } else { usize::try_from(count_of(seconds)).unwrap_or(1) };
        let mut counts = vec![0_u32; slots * kinds];
        // Records of one stream follow each other in time.
        let mut slot = 0;
        let mut slot_times = 0..0;
        for (index, time) in combined.positions.iter().zip(times) {
            if seconds > 0 && !slot_times.contains(time) {
                let nanos = i64::from(seconds) * NANOS_PER_SECOND;
                let number = slot_number(*time, seconds);
                slot = usize::try_from(number - slot_number(*first, seconds)).unwrap_or(0);
                slot_times = number.saturating_mul(nanos)..number.saturating_add(1).saturating_mul(nanos);
            }
            counts[slot * kinds + *index as usize] += 1;
        }
        let slots = counts
            .chunks(kinds)
            .enumerate()
            .map(|(number, counts)| stored_slot(&rows, number, counts))
            .filter(|slot| !slot.counts.is_empty())
            .collect();
        self.streams.pieces.push(StoredPiece { groups: 1, is_unknown: false, slot_seconds: seconds, slots });
    }

    /// Numbers the combinations of stream and own columns; `None` when there are too many.
    fn combine(&mut self, group: &CountedColumns) -> Option<CombinedRecords> {
        let combinations = self.own_numbers(group)?;
        let streams = downcast::<UInt32Array>(&*group.stream).values();
        let mut known: HashMap<[u32; 2], u32> = HashMap::new();
        let mut found: Vec<([u32; 2], u32)> = Vec::new();
        let mut positions = Vec::with_capacity(streams.len());
        // Records of one stream follow each other.
        let mut of_run: Vec<Option<u32>> = vec![None; self.own.values.len()];
        let mut last = None;
        for (stream, combination) in streams.iter().zip(combinations) {
            if last != Some(*stream) {
                last = Some(*stream);
                of_run.fill(None);
            }
            let index = *of_run[combination as usize].get_or_insert_with(|| {
                *known.entry([*stream, combination]).or_insert_with(|| {
                    found.push(([*stream, combination], 0));
                    narrow(found.len() - 1)
                })
            });
            found[index as usize].1 += 1;
            positions.push(index);
        }
        (found.len() * RECORDS_PER_ENTRY_MIN <= streams.len().max(GROUP_VALUES_MAX))
            .then_some(CombinedRecords { positions, found })
    }

    /// For each record the part's number of what its counted columns hold.
    fn own_numbers(&mut self, group: &CountedColumns) -> Option<Vec<u32>> {
        let records = group.stream.len();
        let mut numbers = vec![0; records];
        // One representative record for each combination.
        let mut first_of = vec![0];
        for column in &group.own {
            let values: Vec<u32> = match column.as_any().downcast_ref::<UInt8Array>() {
                Some(bytes) => bytes.values().iter().map(|byte| u32::from(*byte)).collect(),
                None => {
                    let texts = downcast::<StringArray>(&**column);
                    let mut known = TextNumbers::default();
                    (0..records).map(|row| known.number(texts.value(row).as_bytes()).0).collect()
                }
            };
            let mut pairs: Vec<(u32, u32)> = Vec::new();
            let mut last = 0;
            first_of.clear();
            for (row, (number, value)) in numbers.iter_mut().zip(values).enumerate() {
                let pair = (*number, value);
                if pairs.get(last) != Some(&pair) {
                    last = pairs.iter().position(|known| *known == pair).unwrap_or(pairs.len());
                    if last == pairs.len() {
                        if last == OWN_MAX {
                            return None;
                        }
                        pairs.push(pair);
                        first_of.push(row);
                    }
                }
                *number = narrow(last);
            }
        }
        if self.own.values.len() + first_of.len() > OWN_OF_PART_MAX
            || first_of.iter().any(|row| has_long_value(group, *row))
        {
            return None;
        }
        let mut of_part: Vec<u32> = Vec::with_capacity(first_of.len());
        for row in &first_of {
            let values = group.own.iter().map(|column| own_value(&**column, *row)).collect();
            of_part.push(self.own.number(values));
        }
        for number in &mut numbers {
            *number = of_part[*number as usize];
        }
        Some(numbers)
    }

    /// Joins the combinations whose streams have the same service and namespaces: attributes are counted by service.
    fn for_services(&mut self, combined: CombinedRecords, streams: &StreamNumbers) -> CombinedRecords {
        let CombinedRecords { mut positions, found } = combined;
        let mut known: HashMap<[u32; 2], u32> = HashMap::new();
        let mut joined: Vec<([u32; 2], u32)> = Vec::new();
        let mut new_positions = Vec::with_capacity(found.len());
        for ([stream, combination], count) in found {
            let key = [self.same_service(stream, streams), combination];
            let index = *known.entry(key).or_insert_with(|| {
                joined.push((key, 0));
                narrow(joined.len() - 1)
            });
            joined[index as usize].1 += count;
            new_positions.push(index);
        }
        for index in &mut positions {
            *index = new_positions[*index as usize];
        }
        CombinedRecords { positions, found: joined }
    }

    fn same_service(&mut self, stream: u32, streams: &StreamNumbers) -> u32 {
        while self.same_service.len() <= stream as usize {
            let next = narrow(self.same_service.len());
            let first = *self.services.entry(streams.service_id(next)).or_insert(next);
            self.same_service.push(first);
        }
        self.same_service[stream as usize]
    }

    /// Returns the counts to store.
    pub(crate) fn finish(self, zstd_level: i32) -> StoredCounts {
        let RollupCounter { own, streams, typed, keys, .. } = self;
        let mut stored = Vec::new();
        let mut put = |number: usize, counter: Counter, values: Vec<Box<[u8]>>| {
            let table = counter.finish(&own.values, values);
            stored.extend(table.and_then(|table| Some((narrow(number), table.encode(zstd_level)?))));
        };
        put(0, streams, Vec::new());
        for (number, by_value) in (1..).zip(typed) {
            if let Some(ByValue { values, counter }) = by_value {
                put(number, counter, values.values);
            }
        }
        StoredCounts { rollups: stored, keys: keys.encode(zstd_level) }
    }
}

/// Whether a row has a value that is too long for the rollup.
fn has_long_value(group: &CountedColumns, row: usize) -> bool {
    group.own.iter().any(|column| own_value(&**column, row).len() > OWN_VALUE_BYTES_MAX)
}

/// Pairs rows with their counts, sorted by row and without zeros.
fn stored_slot(rows: &[u32], number: usize, counts: &[u32]) -> StoredSlot {
    let there = rows.iter().zip(counts).filter(|(_, count)| **count > 0);
    let mut counts: Vec<(u32, u32)> = there.map(|(row, count)| (*row, *count)).collect();
    counts.sort_unstable();
    StoredSlot { number: narrow(number), counts }
}

/// Numbers the slots of this width from 1970.
fn slot_number(time: i64, seconds: u32) -> i64 {
    time.div_euclid(i64::from(seconds) * NANOS_PER_SECOND)
}

impl ByValue {
    /// Counts a column of the next row group; false when it has too many values.
    fn add(&mut self, column: &dyn Array, combined: &CombinedRecords) -> bool {
        let records = narrow(column.len());
        let Some((numbers, values)) = numbered(column) else { return false };
        let of_part: Vec<u32> = values.iter().map(|value| self.values.number((*value).into()) + 1).collect();
        let bytes: usize = self.values.values.iter().map(|value| value.len()).sum();
        let width = values.len() + 1;
        if self.values.values.len() > VALUES_MAX
            || bytes > VALUES_BYTES_MAX
            || width * combined.found.len() > POSITIONS_MAX
        {
            return false;
        }
        let mut counts = vec![0_u32; width * combined.found.len()];
        for (index, number) in combined.positions.iter().zip(&numbers) {
            counts[*index as usize * width + *number as usize] += 1;
        }
        let combinations = combined.found.iter().map(|(combination, _)| combination);
        let entries = counts.chunks(width).zip(combinations).flat_map(|(counts, [stream, combination])| {
            let there = counts.iter().enumerate().filter(|(_, count)| **count > 0);
            there.map(|(number, count)| {
                let value = number.checked_sub(1).map_or(0, |number| of_part[number]);
                (Row { stream: *stream, own: *combination, value }, *count)
            })
        });
        self.counter.add(records, entries, PIECE_RECORDS);
        self.counter.rows.len() <= ATTRIBUTE_ROWS_MAX && self.counter.entries <= ATTRIBUTE_ENTRIES_MAX
    }
}

impl Counter {
    fn number(&mut self, row: Row) -> u32 {
        let next = narrow(self.rows.len());
        *self.numbers.entry(row).or_insert_with(|| {
            self.rows.push(row);
            next
        })
    }

    /// Counts the next row group. A piece ends when it reaches its limit of records.
    fn add(&mut self, records: u32, entries: impl Iterator<Item = (Row, u32)>, piece_records: u32) {
        for (row, count) in entries {
            let number = self.number(row) as usize;
            if number >= self.counts.len() {
                self.counts.resize(number + 1, 0);
            }
            self.counts[number] += count;
        }
        self.end_group(records, piece_records);
    }

    /// Marks the next row group, and with it its whole piece, as not counted.
    fn pass(&mut self, records: u32, piece_records: u32) {
        self.open.is_unknown = true;
        self.end_group(records, piece_records);
    }

    fn end_group(&mut self, records: u32, piece_records: u32) {
        self.open.groups += 1;
        self.open_records += records;
        if self.open_records >= piece_records {
            self.end_piece();
        }
    }

    fn end_piece(&mut self) {
        let mut piece = std::mem::take(&mut self.open);
        let entries = (0..).zip(&mut self.counts).filter(|(_, count)| **count > 0);
        let counts: Vec<(u32, u32)> = entries.map(|(row, count)| (row, std::mem::take(count))).collect();
        piece.is_unknown |= counts.len() * RECORDS_PER_ENTRY_MIN > (self.open_records as usize).max(GROUP_VALUES_MAX);
        if !piece.is_unknown {
            self.entries += counts.len();
            piece.slots = vec![StoredSlot { number: 0, counts }];
        }
        self.open_records = 0;
        self.pieces.push(piece);
    }

    /// `None` when nothing is known.
    fn finish(mut self, own_values: &[Vec<Box<[u8]>>], values: Vec<Box<[u8]>>) -> Option<StoredRollup> {
        if self.open.groups > 0 {
            self.end_piece();
        }
        let is_known = self.pieces.iter().any(|piece| !piece.is_unknown) && self.rows.len() <= ROWS_MAX;
        is_known.then(|| StoredRollup { own: own_values.to_vec(), values, rows: self.rows, pieces: self.pieces })
    }
}

/// Times in nanoseconds, of a batch or of a file.
fn column_times(column: &dyn Array) -> &[i64] {
    match column.as_any().downcast_ref::<TimestampNanosecondArray>() {
        Some(times) => times.values(),
        None => downcast::<Int64Array>(column).values(),
    }
}

/// For each record the number of its value among the distinct ones, from 1; 0 for none. `None` when there are too many.
fn numbered(column: &dyn Array) -> Option<(Vec<u32>, Vec<&[u8]>)> {
    if column.null_count() == column.len() {
        return Some((vec![0; column.len()], Vec::new()));
    }
    let any = column.as_any();
    if let Some(column) = any.downcast_ref::<Int64Array>() {
        return by_bytes(column, |row| wide(column.values().inner().as_slice(), row));
    }
    if let Some(column) = any.downcast_ref::<Float64Array>() {
        return by_bytes(column, |row| wide(column.values().inner().as_slice(), row));
    }
    if let Some(column) = any.downcast_ref::<BooleanArray>() {
        return by_bytes(column, |row| if column.value(row) { &[1] } else { &[0] });
    }
    match Strings::from_column(column) {
        Strings::Each(texts) => by_bytes(texts, |row| texts.value(row).as_bytes()),
        Strings::Distinct { numbers, values } => {
            let mut known: Vec<u32> = vec![0; values.len()];
            let mut distinct: Vec<&[u8]> = Vec::new();
            let mut out = Vec::with_capacity(numbers.len());
            for row in 0..numbers.len() {
                let key = if numbers.is_valid(row) { usize::try_from(numbers.value(row)).ok() } else { None };
                let Some(key) = key.filter(|key| *key < known.len()) else {
                    out.push(0);
                    continue;
                };
                if known[key] == 0 {
                    distinct.push(values.value(key).as_bytes());
                    known[key] = narrow(distinct.len());
                }
                out.push(known[key]);
            }
            (distinct.len() <= GROUP_VALUES_MAX).then_some((out, distinct))
        }
    }
}

/// The eight bytes of a number.
fn wide(bytes: &[u8], row: usize) -> &[u8] {
    &bytes[row * 8..row * 8 + 8]
}

fn by_bytes<'a>(column: &'a dyn Array, value: impl Fn(usize) -> &'a [u8]) -> Option<(Vec<u32>, Vec<&'a [u8]>)> {
    let mut known = TextNumbers::default();
    let mut distinct = Vec::new();
    let nulls = column.nulls().filter(|nulls| nulls.null_count() > 0);
    let mut numbers = Vec::with_capacity(column.len());
    for row in 0..column.len() {
        if nulls.is_some_and(|nulls| nulls.is_null(row)) {
            numbers.push(0);
            continue;
        }
        let value = value(row);
        let (number, is_new) = known.number(value);
        if is_new {
            distinct.push(value);
            if distinct.len() > GROUP_VALUES_MAX {
                return None;
            }
        }
        numbers.push(number + 1);
    }
    Some((numbers, distinct))
}

/// A value of a counted column as its bytes.
fn own_value(column: &dyn Array, row: usize) -> Box<[u8]> {
    match column.as_any().downcast_ref::<UInt8Array>() {
        Some(bytes) => [bytes.value(row)].into(),
        None => downcast::<StringArray>(column).value(row).as_bytes().into(),
    }
}

fn narrow(count: usize) -> u32 {
    u32::try_from(count).expect("a part has fewer than 2^32 of anything")
}

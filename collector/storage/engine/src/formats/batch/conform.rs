//! Converts the attributes of a batch to the columns of a part, whatever columns the batch has itself.

use super::Batch;
use crate::formats::attributes::encode::{FirstOccurrences, RestBuilder, RestSize, SCALARS as SCALAR_COUNT, scalar};
use crate::formats::attributes::typed::{Cell, typed_column};
use crate::formats::attributes::{
    AttributeColumn, AttributeEntries, AttributeEntry, IN_REST, RestColumn, TypedKey, downcast, entry_index,
};
use crate::limits::{BULKY_ATTRIBUTE_BYTES_MIN, LONG_TEXT_BYTES_MIN, PART_RECORDS_PER_VALUE_MAX};
use arrow_array::{Array, ArrayRef, BinaryArray};
use basics::TextHash;
use model::ValueKind;
use std::collections::HashMap;
use std::sync::Arc;

/// A batch's attributes in the columns of a part.
#[derive(Debug)]
pub(crate) struct ConformedAttributes {
    pub(crate) order: ArrayRef,
    pub(crate) rest: ArrayRef,
    /// For each column of the part; `None` where no record of the batch has a value.
    pub(crate) typed: Vec<Option<ArrayRef>>,
}

/// The typed columns of a part, by key.
struct PartColumns<'a>(HashMap<&'a str, KeyColumns, TextHash>);

#[derive(Clone, Copy)]
struct KeyColumns {
    /// Numbers the distinct keys.
    key: u32,
    /// The column of each scalar type, or [`IN_REST`].
    numbers: [u8; SCALAR_COUNT],
}

impl<'a> PartColumns<'a> {
    fn new(typed: &'a [TypedKey]) -> PartColumns<'a> {
        let mut by_key: HashMap<&str, KeyColumns, TextHash> = HashMap::default();
        for (number, typed) in (0u8..).zip(typed) {
            let new = KeyColumns { key: number.into(), numbers: [IN_REST; SCALAR_COUNT] };
            let scalar = scalar(typed.kind).expect("only scalars get a column of their own");
            by_key.entry(&*typed.key).or_insert(new).numbers[scalar] = number;
        }
        PartColumns(by_key)
    }

    /// The number of a key that has some column, and the column for this type or [`IN_REST`].
    fn find(&self, key: &str, kind: ValueKind) -> (Option<u32>, u8) {
        let Some(columns) = self.0.get(key) else { return (None, IN_REST) };
        (Some(columns.key), scalar(kind).map_or(IN_REST, |scalar| columns.numbers[scalar]))
    }

    /// See [`positions_in`].
    fn positions(&self, batch: &Batch) -> Option<Vec<u8>> {
        let positions: Vec<u8> =
            batch.typed_keys().iter().map(|typed_key| self.find(&typed_key.key, typed_key.kind).1).collect();
        let rest = batch.rest();
        if positions.contains(&IN_REST) {
            return None;
        }
        let is_rest_unchanged = (0..rest.len()).all(|entry| self.find(rest.key(entry), rest.kind(entry)).1 == IN_REST);
        is_rest_unchanged.then_some(positions)
    }
}

/// Converts a batch's attributes to the columns of a part.
///
/// A column that both have is shared. Only the values that move between a column and the list are copied.
pub(crate) fn conform(batch: &Batch, typed: &[TypedKey]) -> ConformedAttributes {
    let columns = PartColumns::new(typed);
    let layout = batch.attribute_layout();
    let mut conformed = ConformedAttributes {
        order: batch.column_ref(layout.order),
        rest: batch.column_ref(layout.rest),
        typed: vec![None; typed.len()],
    };
    let batch_columns: Vec<(Option<u32>, u8)> =
        batch.typed_keys().iter().map(|typed_key| columns.find(&typed_key.key, typed_key.kind)).collect();
    for (number, (_, index)) in batch_columns.iter().enumerate() {
        if *index == IN_REST {
            continue;
        }
        conformed.typed[usize::from(*index)] = Some(batch.column_ref(layout.first_typed + number));
    }
    match columns.positions(batch) {
        Some(positions) => conformed.order = renumbered(batch, &positions).unwrap_or(conformed.order),
        None => conformed.move_values(batch, typed, &columns, &batch_columns),
    }
    conformed
}

/// Maps each of the batch's columns to one of the part; `None` when some value would have to move.
pub(crate) fn positions_in(batch: &Batch, typed: &[TypedKey]) -> Option<Vec<u8>> {
    PartColumns::new(typed).positions(batch)
}

/// The column `order` with the part's column numbers; `None` when they equal the batch's.
pub(crate) fn renumbered(batch: &Batch, positions: &[u8]) -> Option<ArrayRef> {
    if positions.iter().enumerate().all(|(number, index)| usize::from(*index) == number) {
        return None;
    }
    let order: &BinaryArray = downcast(batch.column(batch.attribute_layout().order));
    Some(Arc::new(BinaryArray::new(order.offsets().clone(), placed(order, positions).into(), None)))
}

/// The bytes of `order` with other column numbers.
fn placed(order: &BinaryArray, positions: &[u8]) -> Vec<u8> {
    let table: [u8; 1 << u8::BITS] = std::array::from_fn(|number| positions.get(number).copied().unwrap_or(IN_REST));
    order.value_data().iter().map(|number| table[usize::from(*number)]).collect()
}

impl ConformedAttributes {
    /// Moves values from the batch's list into columns, and those of columns that the part lacks into the list. `batch_columns` is
    /// what [`PartColumns::find`] says of the batch's columns.
    fn move_values(
        &mut self,
        batch: &Batch,
        typed: &[TypedKey],
        columns: &PartColumns<'_>,
        batch_columns: &[(Option<u32>, u8)],
    ) {
        let positions: Vec<u8> = batch_columns.iter().map(|(_, index)| *index).collect();
        let order: &BinaryArray = downcast(batch.column(batch.attribute_layout().order));
        let mut numbers = placed(order, &positions);
        let rest = batch.rest();
        let own_columns: Vec<_> = (0..batch_columns.len()).map(|number| batch.typed_column(number)).collect();
        let mut list = RestBuilder::new(batch.len(), RestSize::default());
        let mut moved: Vec<Vec<(usize, AttributeEntry<'_>)>> = vec![Vec::new(); typed.len()];
        let mut firsts = FirstOccurrences::new(typed.len());
        for (row, ends) in order.value_offsets().windows(2).enumerate() {
            let numbers = &mut numbers[entry_index(ends[0])..entry_index(ends[1])];
            let mut in_rest = rest.entries(row);
            let may_move = numbers.contains(&IN_REST);
            // An entry or a value that `order` names is missing only in a damaged part.
            for (old, new) in order.value(row).iter().zip(numbers).take_while(|_| may_move) {
                if let Some((key, index)) = batch_columns.get(usize::from(*old)) {
                    if let Some(key) = key {
                        firsts.is_first(row, *key);
                    }
                    let column = &own_columns[usize::from(*old)];
                    let TypedKey { key, kind } = &batch.typed_keys()[usize::from(*old)];
                    if *index == IN_REST && column.is_present(row) {
                        let (bits, text) = column.parts(row);
                        list.push(key, &AttributeEntry { key: 0, kind: *kind, bits, text });
                    }
                } else if let Some(entry) = in_rest.next() {
                    let kind = rest.kind(entry);
                    let (bits, text) = rest.parts(entry);
                    let (key, index) = columns.find(rest.key(entry), kind);
                    let is_first = key.is_some_and(|key| firsts.is_first(row, key));
                    let value = AttributeEntry { key: 0, kind, bits, text };
                    if is_first && matches!(self.typed.get(usize::from(index)), Some(None)) {
                        *new = index;
                        moved[usize::from(index)].push((row, value));
                    } else {
                        list.push(rest.key(entry), &value);
                    }
                }
            }
            list.end_record();
        }
        for (number, values) in moved.iter().enumerate().filter(|(_, values)| !values.is_empty()) {
            let cells: Vec<Cell<'_>> = values.iter().map(|(row, value)| (*row, value)).collect();
            self.typed[number] = Some(typed_column(typed[number].kind, batch.len(), &cells));
        }
        self.order = Arc::new(BinaryArray::new(order.offsets().clone(), numbers.into(), None));
        self.rest = list.finish();
    }
}

/// Copies the attributes of a batch's records. Its columns are looked up once.
pub(crate) struct RecordAttributes<'a> {
    order: &'a BinaryArray,
    rest: RestColumn<'a>,
    /// Each with the number of its key, and its type.
    typed: Vec<(u32, ValueKind, AttributeColumn<'a>)>,
}

impl<'a> RecordAttributes<'a> {
    pub(crate) fn new(batch: &'a Batch, entries: &mut AttributeEntries<'a>) -> RecordAttributes<'a> {
        let keys = batch.typed_keys().iter().enumerate();
        RecordAttributes {
            order: downcast(batch.column(batch.attribute_layout().order)),
            rest: batch.rest(),
            typed: keys
                .map(|(number, typed_key)| (entries.key(&typed_key.key), typed_key.kind, batch.typed_column(number)))
                .collect(),
        }
    }

    /// Adds a record's attributes in the order sent.
    pub(crate) fn push(&self, row: usize, entries: &mut AttributeEntries<'a>) {
        let rest = self.rest;
        let mut in_rest = self.rest.entries(row);
        for number in self.order.value(row) {
            if let Some((key, kind, column)) = self.typed.get(usize::from(*number)) {
                let (bits, text) = column.parts(row);
                entries.push(AttributeEntry { key: *key, kind: *kind, bits, text });
            } else if let Some(entry) = in_rest.next() {
                let (bits, text) = rest.parts(entry);
                let key = entries.key(rest.key(entry));
                entries.push(AttributeEntry { key, kind: rest.kind(entry), bits, text });
            }
        }
        entries.end_record();
    }
}

/// The pairs of key and type that get a column in a part of these batches, the most frequent first.
///
/// A pair that fewer than one in `records_per_value_max` records have gets none, unless its values are long strings.
pub(crate) fn frequent(batches: &[Arc<Batch>], records_per_value_max: usize) -> Vec<TypedKey> {
    let mut usages: HashMap<(&str, ValueKind), Usage, TextHash> = HashMap::default();
    let mut records = 0;
    for batch in batches {
        records += batch.len();
        for (number, typed) in batch.typed_keys().iter().enumerate() {
            let count = batch.typed_count(number);
            let text_bytes = count * average_text_bytes(batch, number);
            usages.entry((&typed.key, typed.kind)).or_default().add(Usage { count, text_bytes });
        }
        let rest = batch.rest();
        for entry in 0..rest.len() {
            if super::encode::is_scalar(rest.kind(entry)) {
                usages.entry((rest.key(entry), rest.kind(entry))).or_default().add(Usage::from_entry(&rest, entry));
            }
        }
    }
    let pairs = usages.into_iter().map(|((key, kind), usage)| (TypedKey { key: key.into(), kind }, usage));
    most_frequent(pairs, records, records_per_value_max)
}

/// Like [`frequent`], from counts.
fn most_frequent(
    usages: impl Iterator<Item = (TypedKey, Usage)>,
    records: usize,
    records_per_value_max: usize,
) -> Vec<TypedKey> {
    let enough = records.div_ceil(records_per_value_max.max(1)).max(1);
    let mut frequent: Vec<_> = usages.filter(|(_, usage)| usage.count >= enough || usage.is_bulky(records)).collect();
    frequent.sort_unstable_by(|(left, left_usage), (right, right_usage)| {
        right_usage.count.cmp(&left_usage.count).then_with(|| (&left.key, left.kind).cmp(&(&right.key, right.kind)))
    });
    frequent.into_iter().map(|(typed, _)| typed).collect()
}

/// The average length of the strings in a typed column, which it reads; 0 for another type. Equal strings may count once.
fn average_text_bytes(batch: &Batch, number: usize) -> usize {
    if batch.typed_keys()[number].kind != ValueKind::Str {
        return 0;
    }
    let AttributeColumn::Str(column) = batch.typed_column(number) else { return 0 };
    let texts = column.texts();
    let offsets = texts.offsets();
    let bytes = entry_index(offsets.last()) - entry_index(offsets.first());
    bytes.checked_div(texts.len() - texts.null_count()).unwrap_or(0)
}

/// How much a pair of key and type is used.
#[derive(Debug, Clone, Copy, Default)]
struct Usage {
    count: usize,
    text_bytes: usize,
}

impl Usage {
    fn from_entry(rest: &RestColumn<'_>, entry: usize) -> Usage {
        Usage { count: 1, text_bytes: rest.text(entry).len() }
    }

    fn add(&mut self, other: Usage) {
        self.count += other.count;
        self.text_bytes += other.text_bytes;
    }

    /// Whether these are long strings, such as stack traces, that come to a byte for each of `records`.
    ///
    /// In the list, they would share their pages and their dictionary with all rare attributes.
    fn is_bulky(self, records: usize) -> bool {
        self.text_bytes >= records.max(BULKY_ATTRIBUTE_BYTES_MIN) && self.text_bytes >= self.count * LONG_TEXT_BYTES_MIN
    }
}

/// Counts pairs of key and type over a sequence of batches, without holding them.
#[derive(Debug, Default)]
pub(crate) struct KeyCounts {
    usages: HashMap<Box<str>, [Usage; SCALARS.len()], TextHash>,
    records: usize,
}

/// The types that get columns.
const SCALARS: [ValueKind; 4] = [ValueKind::Str, ValueKind::Bool, ValueKind::Int, ValueKind::Double];
/// From this many keys on, rare ones are forgotten.
const KEYS_COUNTED: usize = 65_536;
/// A key is rare when fewer than one in this many records had it so far: far fewer than a column needs.
const RARE: usize = 512;

impl KeyCounts {
    /// Counts the keys of some records of a batch. Reads two of its columns, and those of rare strings.
    pub(crate) fn add_some(&mut self, batch: &Batch, is_counted: &dyn Fn(usize) -> bool) {
        let rest = batch.rest();
        let mut by_column = [0_usize; 1 << u8::BITS];
        for row in (0..batch.len()).filter(|row| is_counted(*row)) {
            for number in batch.attribute_order(row) {
                by_column[usize::from(*number)] += 1;
            }
            for entry in rest.entries(row) {
                self.count(rest.key(entry), rest.kind(entry), Usage::from_entry(&rest, entry));
            }
            self.records += 1;
        }
        self.add_columns(batch, &by_column);
    }

    /// Counts the keys of a batch. Reads the same columns as [`KeyCounts::add_some`].
    pub(crate) fn add(&mut self, batch: &Batch) {
        let mut by_column = [0_usize; 1 << u8::BITS];
        for row in 0..batch.len() {
            for number in batch.attribute_order(row) {
                by_column[usize::from(*number)] += 1;
            }
        }
        let rest = batch.rest();
        for entry in 0..rest.len() {
            self.count(rest.key(entry), rest.kind(entry), Usage::from_entry(&rest, entry));
        }
        self.records += batch.len();
        self.add_columns(batch, &by_column);
    }

    /// Counts the typed columns of a batch, given the number of values in each.
    fn add_columns(&mut self, batch: &Batch, counts: &[usize]) {
        for (number, (typed, count)) in batch.typed_keys().iter().zip(counts.iter().copied()).enumerate() {
            let Some(usage) = self.count(&typed.key, typed.kind, Usage { count, text_bytes: 0 }) else { continue };
            // A frequent key gets its column anyway. Unpacking that would undo the saving of a merge that copies it.
            if count > 0 && usage.count * PART_RECORDS_PER_VALUE_MAX < self.records {
                let text_bytes = count * average_text_bytes(batch, number);
                self.count(&typed.key, typed.kind, Usage { count: 0, text_bytes });
            }
        }
        self.forget_rare();
    }

    fn forget_rare(&mut self) {
        if self.usages.len() > KEYS_COUNTED {
            let least = self.records / RARE;
            self.usages.retain(|_, usages| usages.iter().any(|usage| usage.count > least));
        }
    }

    /// Returns the usage so far; `None` for a type that gets no column.
    fn count(&mut self, key: &str, kind: ValueKind, usage: Usage) -> Option<Usage> {
        let index = SCALARS.iter().position(|scalar| *scalar == kind)?;
        if let Some(usages) = self.usages.get_mut(key) {
            usages[index].add(usage);
            return Some(usages[index]);
        }
        let mut usages = [Usage::default(); SCALARS.len()];
        usages[index] = usage;
        self.usages.insert(key.into(), usages);
        Some(usage)
    }

    /// Like [`frequent`], over all counted batches.
    pub(crate) fn frequent(self, records_per_value_max: usize) -> Vec<TypedKey> {
        let pairs = self.usages.into_iter().flat_map(|(key, usages)| {
            SCALARS.into_iter().zip(usages).map(move |(kind, usage)| (TypedKey { key: key.clone(), kind }, usage))
        });
        most_frequent(pairs, self.records, records_per_value_max)
    }
}

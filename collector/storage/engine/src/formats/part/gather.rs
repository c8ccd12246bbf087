//! The columns of one row group, gathered from batches.

use crate::formats::attributes::{Strings, TypedKey, downcast};
use crate::formats::batch::{Batch, ConformedAttributes, conform, typed_field};
use crate::formats::layout::Layout;
use crate::formats::part::group_facts::GroupFacts;
use crate::formats::part::pack::varied::are_varied;
use crate::formats::part::schema::DICTIONARY_BYTES;
use crate::formats::part::stream_numbers::StreamNumbers;
use crate::formats::part::words::{GroupRows, UNSHAPED};
use crate::formats::part::write::RowAt;
use crate::formats::select::{Position, interleave};
use crate::formats::text_numbers::TextNumbers;
use crate::formats::workers::Workers;
use arrow_array::builder::StringBuilder;
use arrow_array::types::Int32Type;
use arrow_array::{
    Array, ArrayRef, DictionaryArray, FixedSizeBinaryArray, Int32Array, StringArray, TimestampNanosecondArray,
    UInt32Array, UInt64Array, new_null_array,
};
use arrow_buffer::{BooleanBufferBuilder, NullBuffer};
use arrow_schema::DataType;
use model::ValueKind;
use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;

/// A row group, ready to be written.
pub(crate) struct Group {
    /// One array for each field of the file's schema.
    pub(crate) columns: Vec<ArrayRef>,
    /// Its metadata, without the fields that come from its words.
    pub(crate) facts: GroupFacts,
}

/// Gathers row groups. A batch's attributes are converted to the part's columns once, and kept as long as each call
/// has some of its records.
pub(crate) struct Gatherer<'a> {
    layout: &'a Layout,
    /// By the batch's address. Holding the batch keeps its address from being reused.
    conformed: HashMap<usize, (Arc<Batch>, ConformedAttributes)>,
}

impl<'a> Gatherer<'a> {
    pub(crate) fn new(layout: &'a Layout) -> Gatherer<'a> {
        Gatherer { layout, conformed: HashMap::new() }
    }

    /// Builds a row group of each list of records, in its order. The shapes must have their final numbers.
    pub(crate) fn gather(
        &mut self,
        batches: &[Arc<Batch>],
        typed: &[TypedKey],
        groups: &[GroupRows],
        streams: &StreamNumbers,
        workers: Workers,
    ) -> Vec<Group> {
        let mut is_used = vec![false; batches.len()];
        for at in groups.iter().flat_map(|group| &group.rows) {
            is_used[at.batch()] = true;
        }
        let mut before = std::mem::take(&mut self.conformed);
        let mut new = Vec::new();
        for (batch, _) in batches.iter().zip(is_used).filter(|(_, is_used)| *is_used) {
            match before.remove_entry(&address(batch)) {
                Some(known) => self.conformed.extend([known]),
                None => new.push(batch),
            }
        }
        drop(before);
        self.conformed.extend(workers.map(new, |batch| (address(batch), (batch.clone(), conform(batch, typed)))));
        workers.map(groups.iter().collect(), |group| self.gather_group(batches, typed, group, streams))
    }

    fn gather_group(
        &self,
        batches: &[Arc<Batch>],
        typed: &[TypedKey],
        GroupRows { rows, words }: &GroupRows,
        streams: &StreamNumbers,
    ) -> Group {
        let used = UsedBatches::new(batches.len(), rows);
        let batches: Vec<&Arc<Batch>> = used.batches.iter().map(|batch| &batches[*batch]).collect();
        let conformed: Vec<&ConformedAttributes> =
            batches.iter().map(|batch| &self.conformed[&address(batch)].1).collect();
        let time = used.values(|batch| batches[batch].times());
        let sequence = used.values(|batch| batches[batch].sequences());
        let stream = stream_numbers(&batches, &used, streams);
        let own_columns: Vec<ArrayRef> = (0..self.layout.own_columns())
            .map(|index| {
                let arrays: Vec<&dyn Array> = batches.iter().map(|batch| batch.own_column(index)).collect();
                match arrays[0].data_type() {
                    DataType::FixedSizeBinary(8) => pick_ids::<8>(&arrays, &used),
                    DataType::FixedSizeBinary(16) => pick_ids::<16>(&arrays, &used),
                    _ => interleave(&arrays, &used.positions),
                }
            })
            .collect();
        let mut facts = GroupFacts {
            overhang: self.layout.overhang(&time, |column| &*own_columns[column]),
            records: u32::try_from(rows.len()).expect("a row group has fewer than 2^32 records"),
            first_time: time.iter().copied().min().unwrap_or_default(),
            last_time: time.iter().copied().max().unwrap_or_default(),
            first_sequence: sequence.iter().copied().min().unwrap_or_default(),
            last_sequence: sequence.iter().copied().max().unwrap_or_default(),
            ..GroupFacts::default()
        };
        let described = describe(&stream, streams);
        let mut columns: Vec<ArrayRef> = vec![
            Arc::new(TimestampNanosecondArray::from(time).with_timezone("UTC")),
            Arc::new(UInt64Array::from(sequence)),
            Arc::new(UInt32Array::from(stream)),
        ];
        columns.extend(described);
        columns.extend(own_columns);
        if self.layout.message().is_some() {
            let shapes = words.shapes.iter().map(|shape| Some(*shape).filter(|shape| *shape != UNSHAPED));
            columns.push(Arc::new(UInt32Array::from_iter(shapes)));
        }
        let orders: Vec<&dyn Array> = conformed.iter().map(|conformed| &*conformed.order).collect();
        let rests: Vec<&dyn Array> = conformed.iter().map(|conformed| &*conformed.rest).collect();
        columns.extend([interleave(&orders, &used.positions), interleave(&rests, &used.positions)]);
        let longest = batches.iter().map(|batch| batch.len()).max().unwrap_or_default();
        let mut nulls: HashMap<DataType, ArrayRef> = HashMap::new();
        let mut distinct_bytes = 0;
        for (number, key) in typed.iter().enumerate() {
            let field = typed_field(key);
            let null = nulls
                .entry(field.data_type().clone())
                .or_insert_with(|| new_null_array(field.data_type(), longest.max(rows.len())))
                .clone();
            let is_absent = conformed.iter().all(|conformed| conformed.typed[number].is_none());
            columns.push(if is_absent {
                null.slice(0, rows.len())
            } else if key.kind == ValueKind::Str {
                let arrays: Vec<Option<ArrayRef>> =
                    conformed.iter().map(|conformed| conformed.typed[number].clone()).collect();
                let strings: Vec<Option<Strings<'_>>> =
                    arrays.iter().map(|array| array.as_deref().map(Strings::from_column)).collect();
                let (picked, bytes) = pick_strings(&strings, &used);
                distinct_bytes += bytes;
                picked
            } else {
                let arrays: Vec<ArrayRef> = conformed
                    .iter()
                    .map(|conformed| conformed.typed[number].clone().unwrap_or_else(|| null.clone()))
                    .collect();
                let arrays: Vec<&dyn Array> = arrays.iter().map(|array| &**array).collect();
                interleave(&arrays, &used.positions)
            });
        }
        facts.text_bytes = columns.iter().skip(DESCRIBED_END).map(text_bytes).sum::<u64>() + distinct_bytes;
        Group { columns, facts }
    }

    /// Drops the converted attributes of all batches but these.
    pub(crate) fn keep_only(&mut self, batches: &[Arc<Batch>]) {
        self.conformed.retain(|known, _| batches.iter().any(|batch| address(batch) == *known));
    }
}

fn address(batch: &Arc<Batch>) -> usize {
    Arc::as_ptr(batch).addr()
}

/// The first column after those that describe the stream.
const DESCRIBED_END: usize = 6;

/// The batches that some records are in, and each record's position in them.
struct UsedBatches {
    batches: Vec<usize>,
    positions: Vec<Position>,
    /// The same by batch, so that a column is looked at once for each batch.
    moves: Vec<Vec<Move>>,
}

/// The row of a record in its batch, and in the row group.
#[derive(Clone, Copy)]
struct Move {
    from: u32,
    to: u32,
}

impl UsedBatches {
    fn new(count: usize, rows: &[RowAt]) -> UsedBatches {
        let mut numbers: Vec<Option<usize>> = vec![None; count];
        let mut batches = Vec::new();
        let positions: Vec<Position> = rows
            .iter()
            .map(|at| {
                let number = *numbers[at.batch()].get_or_insert_with(|| {
                    batches.push(at.batch());
                    batches.len() - 1
                });
                (number, at.row())
            })
            .collect();
        let mut moves = vec![Vec::new(); batches.len()];
        for (to, (batch, row)) in (0..).zip(&positions) {
            moves[*batch].push(Move { from: u32::try_from(*row).expect("a batch has fewer than 2^32 records"), to });
        }
        UsedBatches { batches, positions, moves }
    }

    /// The values of the records, from the column of each batch.
    fn values<'c, T: Copy + Default + 'c>(&self, column_of: impl Fn(usize) -> &'c [T]) -> Vec<T> {
        let mut values = vec![T::default(); self.positions.len()];
        for (batch, moves) in self.moves.iter().enumerate() {
            let column = column_of(batch);
            for at in moves {
                values[at.to as usize] = column[at.from as usize];
            }
        }
        values
    }

    /// The batches that have a column of strings, each with its records that have a value there.
    fn with_strings<'c>(&self, columns: &[Option<Strings<'c>>]) -> Vec<(Strings<'c>, Cow<'_, [Move]>)> {
        let mut found = Vec::new();
        for (column, moves) in columns.iter().zip(&self.moves) {
            let Some(column) = column else { continue };
            let moves = match column.nulls().filter(|nulls| nulls.null_count() > 0) {
                Some(nulls) => moves.iter().copied().filter(|at| nulls.is_valid(at.from as usize)).collect(),
                None => Cow::Borrowed(moves.as_slice()),
            };
            found.push((*column, moves));
        }
        found
    }
}

fn pick_ids<const WIDTH: usize>(columns: &[&dyn Array], used: &UsedBatches) -> ArrayRef
where
    [u8; WIDTH]: Default,
{
    let ids = used.values(|batch| downcast::<FixedSizeBinaryArray>(columns[batch]).value_data().as_chunks::<WIDTH>().0);
    let width = i32::try_from(WIDTH).expect("ids are short");
    Arc::new(FixedSizeBinaryArray::new(width, ids.into_flattened().into(), None))
}

/// Strings are not sampled when the dictionaries of their batches show that each occurs this often on average.
const KNOWN_REPEATS_MIN: usize = 4;

/// Picks strings from columns with or without a dictionary. The result has a dictionary unless nearly all differ, so
/// few strings are copied. For a dictionary, also returns the bytes that the strings would take without it.
fn pick_strings(columns: &[Option<Strings<'_>>], used: &UsedBatches) -> (ArrayRef, u64) {
    let columns = used.with_strings(columns);
    let records = used.positions.len();
    let count: usize = columns.iter().map(|(_, moves)| moves.len()).sum();
    let distinct_max = columns.iter().map(|(column, moves)| match column {
        Strings::Distinct { values, .. } => values.len().min(moves.len()),
        Strings::Each(_) => moves.len(),
    });
    let there = || columns.iter().flat_map(|(column, moves)| moves.iter().map(|at| column.value(at.from as usize)));
    if (distinct_max.sum::<usize>() * KNOWN_REPEATS_MIN <= count || !are_varied(count, there))
        && let Some(distinct) = distinct_strings(&columns, records, count)
    {
        return distinct;
    }
    let mut texts = vec![None; records];
    let mut bytes = 0;
    for (column, moves) in &columns {
        for at in moves.iter() {
            let text = column.value(at.from as usize);
            bytes += text.len();
            texts[at.to as usize] = Some(text);
        }
    }
    let mut picked = StringBuilder::with_capacity(records, bytes);
    for text in texts {
        picked.append_option(text);
    }
    (Arc::new(picked.finish()), 0)
}

/// `None` when the distinct strings are too large for a dictionary. `count` of the records have a string.
fn distinct_strings<'c>(
    columns: &[(Strings<'c>, Cow<'_, [Move]>)],
    records: usize,
    count: usize,
) -> Option<(ArrayRef, u64)> {
    let mut distinct = DistinctStrings::default();
    let mut numbers = vec![0; records];
    let mut bytes = (records + 1) * size_of::<i32>();
    for (column, moves) in columns {
        match *column {
            Strings::Each(texts) => {
                for at in moves.iter() {
                    let text = texts.value(at.from as usize);
                    bytes += text.len();
                    numbers[at.to as usize] = distinct.number(text)?;
                }
            }
            Strings::Distinct { numbers: source_numbers, values } => {
                // The new number and the length of each string that some record has.
                let mut renumbered: Vec<Option<(i32, usize)>> = vec![None; values.len()];
                for at in moves.iter() {
                    let source_number = source_numbers.values()[at.from as usize].cast_unsigned() as usize;
                    let (number, length) = match renumbered[source_number] {
                        Some(known) => known,
                        None => *renumbered[source_number]
                            .insert((distinct.number(values.value(source_number))?, values.value(source_number).len())),
                    };
                    bytes += length;
                    numbers[at.to as usize] = number;
                }
            }
        }
    }
    let distinct = distinct.texts;
    let nulls = (count < records).then(|| {
        let mut valid = BooleanBufferBuilder::new(records);
        valid.append_n(records, false);
        for at in columns.iter().flat_map(|(_, moves)| moves.iter()) {
            valid.set_bit(at.to as usize, true);
        }
        NullBuffer::new(valid.finish())
    });
    let values = Arc::new(StringArray::from_iter_values(distinct));
    Some((Arc::new(DictionaryArray::<Int32Type>::new(Int32Array::new(numbers.into(), nulls), values)), bytes as u64))
}

/// The dictionary of a column while it is being gathered.
#[derive(Default)]
struct DistinctStrings<'c> {
    known: TextNumbers<'c>,
    texts: Vec<&'c str>,
    bytes: usize,
}

impl<'c> DistinctStrings<'c> {
    /// Returns the number of a text, or `None` once the dictionary is too large.
    fn number(&mut self, text: &'c str) -> Option<i32> {
        let (number, is_new) = self.known.number(text.as_bytes());
        if is_new {
            self.texts.push(text);
            self.bytes += text.len() + size_of::<i32>();
        }
        if self.bytes <= DICTIONARY_BYTES { i32::try_from(number).ok() } else { None }
    }
}

fn stream_numbers(batches: &[&Arc<Batch>], used: &UsedBatches, streams: &StreamNumbers) -> Vec<u32> {
    let mut numbers = vec![0; used.positions.len()];
    for (batch, moves) in batches.iter().zip(&used.moves) {
        let map: Vec<u32> = batch.streams().iter().map(|stream| streams.known_number(stream)).collect();
        let indexes = batch.stream_indexes();
        for at in moves {
            numbers[at.to as usize] = map[indexes[at.from as usize] as usize];
        }
    }
    numbers
}

/// The columns `service`, `resource` and `scope`: each distinct stream of the row group once, and an index into that
/// list for each record.
fn describe(numbers: &[u32], streams: &StreamNumbers) -> [ArrayRef; 3] {
    let mut positions: HashMap<u32, i32> = HashMap::new();
    let mut services = StringBuilder::new();
    let mut resources = StringBuilder::new();
    let mut scopes = StringBuilder::new();
    let mut has_service = Vec::new();
    let mut keys: Vec<i32> = Vec::with_capacity(numbers.len());
    // Records of one stream follow each other.
    for run in numbers.chunk_by(|left, right| left == right) {
        let next = i32::try_from(positions.len()).expect("a row group has few streams");
        let key = *positions.entry(run[0]).or_insert_with(|| {
            let texts = streams.texts(run[0]);
            services.append_value(streams.service(run[0]).unwrap_or_default());
            has_service.push(streams.service(run[0]).is_some());
            resources.append_value(&texts.resource);
            scopes.append_value(&texts.scope);
            next
        });
        keys.resize(keys.len() + run.len(), key);
    }
    let with_service = |key: &i32| usize::try_from(*key).is_ok_and(|key| has_service[key]);
    let service_keys: Int32Array = keys.iter().map(|key| Some(*key).filter(with_service)).collect();
    let keys = Int32Array::from(keys);
    [
        dictionary_column(service_keys, services),
        dictionary_column(keys.clone(), resources),
        dictionary_column(keys, scopes),
    ]
}

/// Builds a column whose keys are indexes into `values`.
fn dictionary_column(keys: Int32Array, mut values: StringBuilder) -> ArrayRef {
    Arc::new(DictionaryArray::<Int32Type>::new(keys, Arc::new(values.finish())))
}

/// Bytes of texts in a column.
fn text_bytes(column: &ArrayRef) -> u64 {
    match column.data_type() {
        DataType::Utf8 | DataType::Binary | DataType::List(_) => column.get_buffer_memory_size() as u64,
        _ => 0,
    }
}

//! The columns of one row group, gathered from batches.

use crate::attributes::{Conformed, Strings, TypedKey, conform};
use crate::batch::{Batch, typed_field};
use crate::layout::Layout;
use crate::part::group_facts::GroupFacts;
use crate::part::pack::varied::are_varied;
use crate::part::schema::DICTIONARY_BYTES;
use crate::part::stream_numbers::StreamNumbers;
use crate::part::text_numbers::TextNumbers;
use crate::part::words::UNSHAPED;
use crate::part::write::RowAt;
use arrow_array::builder::StringBuilder;
use arrow_array::types::Int32Type;
use arrow_array::{
    Array, ArrayRef, DictionaryArray, Int32Array, StringArray, TimestampNanosecondArray, UInt32Array, UInt64Array,
    new_null_array,
};
use arrow_schema::DataType;
use arrow_select::interleave::interleave;
use model::ValueKind;
use std::collections::HashMap;
use std::sync::Arc;

/// A row group, ready to be written.
pub(crate) struct Group {
    /// One array for each field of the file's schema.
    pub(crate) columns: Vec<ArrayRef>,
    /// Its metadata, without the fields that come from its words.
    pub(crate) facts: GroupFacts,
}

/// Gathers row groups. A batch's attributes are converted to the part's columns once, however many row groups it ends
/// up in.
pub(crate) struct Gatherer<'a> {
    layout: &'a Layout,
    /// By the batch's address. Holding the batch keeps its address from being reused.
    conformed: HashMap<*const Batch, (Arc<Batch>, Conformed)>,
}

impl<'a> Gatherer<'a> {
    pub(crate) fn new(layout: &'a Layout) -> Gatherer<'a> {
        Gatherer { layout, conformed: HashMap::new() }
    }

    /// The row group of these records of some batches, in this order. `shapes` has their final numbers.
    pub(crate) fn gather(
        &mut self,
        batches: &[Arc<Batch>],
        typed: &[TypedKey],
        rows: &[RowAt],
        streams: &mut StreamNumbers,
        shapes: Vec<u32>,
    ) -> Group {
        let used = UsedBatches::of(batches.len(), rows);
        let batches: Vec<&Arc<Batch>> = used.batches.iter().map(|batch| &batches[*batch]).collect();
        for batch in &batches {
            let conformed = || ((*batch).clone(), conform(batch, typed));
            self.conformed.entry(Arc::as_ptr(batch)).or_insert_with(conformed);
        }
        let conformed: Vec<&Conformed> = batches.iter().map(|batch| &self.conformed[&Arc::as_ptr(batch)].1).collect();
        let time: Vec<i64> = used.places.iter().map(|(batch, row)| batches[*batch].times()[*row]).collect();
        let sequence: Vec<u64> = used.places.iter().map(|(batch, row)| batches[*batch].sequences()[*row]).collect();
        let stream = stream_numbers(&batches, &used.places, streams);
        let own_column = |index| {
            let own: Vec<&dyn Array> = batches.iter().map(|batch| batch.own_column(index)).collect();
            pick(&own, &used.places)
        };
        let own: Vec<ArrayRef> = (0..self.layout.own_columns()).map(own_column).collect();
        let mut facts = GroupFacts {
            overhang: self.layout.overhang(&time, |column| &*own[column]),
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
        columns.extend(own);
        if self.layout.message().is_some() {
            let shapes = shapes.into_iter().map(|shape| Some(shape).filter(|shape| *shape != UNSHAPED));
            columns.push(Arc::new(UInt32Array::from_iter(shapes)));
        }
        let orders: Vec<&dyn Array> = conformed.iter().map(|conformed| &*conformed.order).collect();
        let rests: Vec<&dyn Array> = conformed.iter().map(|conformed| &*conformed.rest).collect();
        columns.extend([pick(&orders, &used.places), pick(&rests, &used.places)]);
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
                let of_batch = |conformed: &&'_ Conformed| conformed.typed[number].clone();
                let arrays: Vec<Option<ArrayRef>> = conformed.iter().map(of_batch).collect();
                let strings: Vec<Option<Strings<'_>>> =
                    arrays.iter().map(|array| array.as_deref().map(Strings::of)).collect();
                let (picked, bytes) = pick_strings(&strings, &used.places);
                distinct_bytes += bytes;
                picked
            } else {
                let of_batch =
                    |conformed: &&'_ Conformed| conformed.typed[number].clone().unwrap_or_else(|| null.clone());
                let arrays: Vec<ArrayRef> = conformed.iter().map(of_batch).collect();
                let arrays: Vec<&dyn Array> = arrays.iter().map(|array| &**array).collect();
                pick(&arrays, &used.places)
            });
        }
        facts.text_bytes = columns.iter().skip(DESCRIBED_END).map(text_bytes).sum::<u64>() + distinct_bytes;
        Group { columns, facts }
    }

    /// Drops the converted attributes of all batches but these.
    pub(crate) fn keep_only(&mut self, batches: &[Arc<Batch>]) {
        self.conformed.retain(|address, _| batches.iter().any(|batch| Arc::as_ptr(batch) == *address));
    }
}

/// The first column after those that describe the stream.
const DESCRIBED_END: usize = 6;

/// The batches that some records are in, and each record's position in them.
struct UsedBatches {
    batches: Vec<usize>,
    places: Vec<(usize, usize)>,
}

impl UsedBatches {
    fn of(count: usize, rows: &[RowAt]) -> UsedBatches {
        let mut numbers: Vec<Option<usize>> = vec![None; count];
        let mut batches = Vec::new();
        let places = rows
            .iter()
            .map(|at| {
                let number = *numbers[at.batch()].get_or_insert_with(|| {
                    batches.push(at.batch());
                    batches.len() - 1
                });
                (number, at.row())
            })
            .collect();
        UsedBatches { batches, places }
    }
}

fn pick(columns: &[&dyn Array], places: &[(usize, usize)]) -> ArrayRef {
    interleave(columns, places)
        .expect("columns of one layout have one type, and a row group's texts stay far below what offsets can count")
}

/// Picks strings from columns with or without a dictionary. The result has a dictionary unless nearly all differ, so
/// few strings are copied. For a dictionary, also returns the bytes that the strings would take without it.
fn pick_strings(columns: &[Option<Strings<'_>>], places: &[(usize, usize)]) -> (ArrayRef, u64) {
    let found = |(batch, row): &(usize, usize)| {
        columns[*batch].filter(|column| column.is_valid(*row)).map(|column| column.value(*row))
    };
    let there = || places.iter().filter_map(found);
    let (count, bytes) = there().fold((0, 0), |(count, bytes), text| (count + 1, bytes + text.len()));
    if !are_varied(count, there)
        && let Some(distinct) = distinct_strings(columns, places)
    {
        return (distinct, (bytes + (places.len() + 1) * size_of::<i32>()) as u64);
    }
    let mut picked = StringBuilder::with_capacity(places.len(), bytes);
    places.iter().for_each(|place| picked.append_option(found(place)));
    (Arc::new(picked.finish()), 0)
}

/// `None` when the distinct strings are too large for a dictionary.
fn distinct_strings(columns: &[Option<Strings<'_>>], places: &[(usize, usize)]) -> Option<ArrayRef> {
    let mut known = TextNumbers::default();
    let mut distinct: Vec<&str> = Vec::new();
    let mut bytes = 0;
    // For each batch with a dictionary, the new numbers of its strings.
    let mut of_batches: Vec<Vec<Option<i32>>> = columns
        .iter()
        .map(|column| match column {
            Some(Strings::Distinct { values, .. }) => vec![None; values.len()],
            Some(Strings::Each(_)) | None => Vec::new(),
        })
        .collect();
    let mut numbers = Vec::with_capacity(places.len());
    for (batch, row) in places {
        let Some(column) = columns[*batch].filter(|column| column.is_valid(*row)) else {
            numbers.push(None);
            continue;
        };
        let own = match column {
            Strings::Distinct { numbers, .. } => {
                of_batches[*batch].get_mut(usize::try_from(numbers.value(*row)).unwrap_or(usize::MAX))
            }
            Strings::Each(_) => None,
        };
        if let Some(Some(number)) = own {
            numbers.push(Some(*number));
            continue;
        }
        let text = column.value(*row);
        let (number, is_new) = known.number(text.as_bytes());
        if is_new {
            distinct.push(text);
            bytes += text.len() + size_of::<i32>();
            if bytes > DICTIONARY_BYTES {
                return None;
            }
        }
        let number = i32::try_from(number).expect("a row group has fewer than 2^31 records");
        if let Some(own) = own {
            *own = Some(number);
        }
        numbers.push(Some(number));
    }
    let values = Arc::new(StringArray::from_iter_values(distinct));
    Some(Arc::new(DictionaryArray::<Int32Type>::new(Int32Array::from(numbers), values)))
}

fn stream_numbers(batches: &[&Arc<Batch>], places: &[(usize, usize)], streams: &mut StreamNumbers) -> Vec<u32> {
    let maps: Vec<Vec<u32>> =
        batches.iter().map(|batch| batch.streams().iter().map(|stream| streams.number(stream)).collect()).collect();
    let number = |(batch, row): &(usize, usize)| maps[*batch][batches[*batch].stream_indexes()[*row] as usize];
    places.iter().map(number).collect()
}

/// The columns `service`, `resource` and `scope`: each distinct stream of the row group once, and an index into that
/// list for each record.
fn describe(numbers: &[u32], streams: &StreamNumbers) -> [ArrayRef; 3] {
    let mut places: HashMap<u32, i32> = HashMap::new();
    let (mut services, mut resources, mut scopes) = (StringBuilder::new(), StringBuilder::new(), StringBuilder::new());
    let mut has_service = Vec::new();
    let mut keys: Vec<i32> = Vec::with_capacity(numbers.len());
    // Records of one stream follow each other.
    for run in numbers.chunk_by(|left, right| left == right) {
        let next = i32::try_from(places.len()).expect("a row group has few streams");
        let key = *places.entry(run[0]).or_insert_with(|| {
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
    let column = |keys: Int32Array, mut values: StringBuilder| -> ArrayRef {
        Arc::new(DictionaryArray::<Int32Type>::new(keys, Arc::new(values.finish())))
    };
    [column(service_keys, services), column(keys.clone(), resources), column(keys, scopes)]
}

/// Bytes of texts in a column.
fn text_bytes(column: &ArrayRef) -> u64 {
    match column.data_type() {
        DataType::Utf8 | DataType::Binary | DataType::List(_) => column.get_buffer_memory_size() as u64,
        _ => 0,
    }
}

//! Clusters the logs of a mixed fleet by service.
//!
//! A *stripe* is a run of records that follow each other in time. It is sorted by environment and service before it is cut
//! into row groups. A row group then has few services and few fields, so most queries skip most row groups. But the row
//! groups of a stripe overlap in time, and a search for the newest records opens them all. So only logs with many rare
//! fields are clustered (docs/design/parts.md#rare-fields).
//!
//! Within a row group, the records of a service that have the same fields or attributes are adjacent. The columns then have long
//! runs of nulls and of similar values, which are small and quick to decode.
//!
//! Start at [`RecordSample`], [`sort_by_service`] and [`FieldClasses`].

use crate::formats::attributes::RestColumn;
use crate::formats::batch::Batch;
use crate::formats::layout::Layout;
use crate::formats::name_set::NameSet;
use crate::formats::part::stream_numbers::service_numbers;
use crate::formats::part::words::{GroupWords, LetteredShapes};
use crate::formats::part::write::RowAt;
use crate::formats::shred::LineSample;
use crate::formats::text_numbers::TextNumbers;
use crate::limits::{CLASS_RECORDS_MIN, FEW_FIELDS_MAX};
use memchr::{memchr_iter, memrchr3};
use model::LineSyntax;
use std::cell::OnceCell;
use std::collections::HashMap;
use std::sync::Arc;
use text_index::ShapeTable;
use text_index::limits::SHAPE_BYTES_MAX;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The width of the class of a record's attributes.
const CLASS_BITS: u32 = u32::BITS - 1;

/// The fields and attributes of some log records.
pub(super) struct RecordSample {
    pub(super) lines: LineSample,
    attributes: NameSet,
}

impl RecordSample {
    pub(super) fn new() -> RecordSample {
        RecordSample { lines: LineSample::default(), attributes: NameSet::EMPTY }
    }

    /// Adds a record, unless it is a span.
    pub(super) fn add(&mut self, layout: &Layout, batch: &Batch, row: usize) {
        let Some(bodies) = layout.bodies(|column| batch.own_column(column)) else { return };
        self.lines.add(bodies, row);
        let rest = batch.rest();
        for entry in rest.entries(row) {
            self.attributes.add(rest.key(entry));
        }
        for column in batch.attribute_order(row) {
            if let Some(typed) = batch.typed_keys().get(usize::from(*column)) {
                self.attributes.add(&typed.key);
            }
        }
    }

    /// True when the records have enough rare fields to be clustered, in a part with this many attribute columns.
    pub(super) fn is_mixed(&self, attribute_columns: usize) -> bool {
        self.lines.rare_count() > FEW_FIELDS_MAX || self.attributes.has_more_than(attribute_columns + FEW_FIELDS_MAX)
    }
}

/// Picks one of every `step` values.
pub(super) fn sampled<T: Copy>(values: &[T], step: usize) -> impl Iterator<Item = T> {
    values.chunks(step).enumerate().map(|(number, run)| {
        // A fixed step would miss the kinds of lines that take turns with the same period.
        let [low, high, ..] = xxhash_rust::xxh3::xxh3_64(&number.to_le_bytes()).to_le_bytes();
        run[usize::from(u16::from_le_bytes([low, high])) % run.len()]
    })
}

/// Sorts a stripe by environment and service. The records of a service keep their order.
pub(super) fn sort_by_service(batches: &[Arc<Batch>], stripe: &mut [RowAt]) {
    let mut numbers = HashMap::new();
    let mut clusters: Vec<(_, Vec<RowAt>)> = Vec::new();
    let mut by_stream: Vec<Vec<Option<usize>>> =
        batches.iter().map(|batch| vec![None; batch.streams().len()]).collect();
    let stream_indexes: Vec<&[u32]> = batches.iter().map(|batch| batch.stream_indexes()).collect();
    for at in &*stripe {
        let index = stream_indexes[at.batch()][at.row()] as usize;
        let number = *by_stream[at.batch()][index].get_or_insert_with(|| {
            let stream = &batches[at.batch()].streams()[index];
            *numbers.entry((stream.environment(), stream.service())).or_insert_with_key(|key| {
                clusters.push((*key, Vec::new()));
                clusters.len() - 1
            })
        });
        clusters[number].1.push(*at);
    }
    // Quiet services become neighbours, so that no busy one fills their row groups.
    clusters.sort_unstable_by_key(|((environment, service), records)| (*environment, records.len(), *service));
    let sorted = clusters.into_iter().flat_map(|(_, records)| records);
    for (target, record) in stripe.iter_mut().zip(sorted) {
        *target = record;
    }
}

/// For each shape a number that is equal where the lines have the same keys, and 0 where they have none.
#[derive(Debug)]
pub(super) struct FieldClasses(Vec<u32>);

impl FieldClasses {
    pub(super) fn new(shapes: &ShapeTable) -> FieldClasses {
        FieldClasses((0..).map_while(|number| shapes.text(number)).map(hash_keys).collect())
    }

    /// Orders the records of each service by their class. `rows` are ordered by service, and match `words`.
    pub(super) fn group_rows(
        &self,
        layout: &Layout,
        batches: &[Arc<Batch>],
        rows: &[RowAt],
        lettered: &LetteredShapes,
        words: &mut GroupWords,
    ) -> Vec<RowAt> {
        let mut keys = Vec::with_capacity(rows.len());
        let attribute_classes = OnceCell::new();
        for (index, (shape, service)) in words.shapes.iter().zip(service_numbers(batches, rows)).enumerate() {
            let service = u64::from(service) << u32::BITS;
            let key = match self.0.get(*shape as usize) {
                // Most searches for a word read these lines and no others, so they share the last pages.
                None => 1 << 63 | service | u64::from(unshaped_class(layout, batches, rows[index])),
                // Only plain messages are read by the page, so only they gain from keeping their ids apart.
                Some(0) => {
                    let classes = attribute_classes.get_or_init(|| classify_by_attributes(batches, rows));
                    service | u64::from(lettered.is_lettered(*shape)) << CLASS_BITS | u64::from(classes[index])
                }
                Some(class) => service | u64::from(*class),
            };
            keys.push((key, index));
        }
        keys.sort_unstable();
        let times: Vec<&[i64]> = batches.iter().map(|batch| batch.times()).collect();
        reverse_every_other_run(&mut keys, |index| times[rows[index].batch()][rows[index].row()]);
        words.shapes = keys.iter().map(|(_, index)| words.shapes[*index]).collect();
        keys.iter().map(|(_, index)| rows[*index]).collect()
    }
}

/// For each record a number that is equal where records have the same rarest attribute, and as many attributes.
///
/// The set of all keys would be no better: each optional attribute would split the records with a rare one in two.
fn classify_by_attributes(batches: &[Arc<Batch>], rows: &[RowAt]) -> Vec<u32> {
    let keys = RecordKeys::new(batches, rows);
    let mut counts = vec![0_u32; keys.distinct_count];
    for key in &keys.numbers {
        counts[*key as usize] += 1;
    }
    let mut classes = Vec::with_capacity(rows.len());
    for ends in keys.ends.windows(2) {
        let record_keys = &keys.numbers[ends[0]..ends[1]];
        let counted = record_keys.iter().map(|key| (counts[*key as usize], *key));
        let rarest = counted.filter(|(count, _)| *count >= CLASS_RECORDS_MIN).min();
        let key_count = u8::try_from(record_keys.len()).unwrap_or(u8::MAX);
        let class = rarest.map_or(0, |(_, key)| (key + 1) << u8::BITS | u32::from(key_count));
        classes.push(class % (1 << CLASS_BITS));
    }
    classes
}

/// The keys of the attributes of some records, numbered.
struct RecordKeys {
    numbers: Vec<u32>,
    /// Where the keys of each record begin, and where the last ones end.
    ends: Vec<usize>,
    distinct_count: usize,
}

impl RecordKeys {
    fn new(batches: &[Arc<Batch>], rows: &[RowAt]) -> RecordKeys {
        let mut known = TextNumbers::default();
        let mut columns: Vec<Option<(RestColumn<'_>, Vec<u32>)>> = vec![None; batches.len()];
        let mut numbers = Vec::new();
        let mut ends = vec![0];
        for at in rows {
            let batch = &batches[at.batch()];
            let (rest, typed) = columns[at.batch()].get_or_insert_with(|| {
                let typed = batch.typed_column_keys().map(|key| known.number(key.as_bytes()).0);
                (batch.rest(), typed.collect())
            });
            numbers.extend(batch.attribute_order(at.row()).iter().filter_map(|column| typed.get(usize::from(*column))));
            numbers.extend(rest.entries(at.row()).map(|entry| known.number(rest.key(entry).as_bytes()).0));
            ends.push(numbers.len());
        }
        RecordKeys { numbers, ends, distinct_count: known.count() }
    }
}

/// The class of a line that is too long for a shape, or came when its part had too many.
fn unshaped_class(layout: &Layout, batches: &[Arc<Batch>], at: RowAt) -> u32 {
    let bodies = layout.bodies(|column| batches[at.batch()].own_column(column));
    let line = bodies.map_or("", |bodies| bodies.texts.value(at.row()));
    let start = &line[..line.floor_char_boundary(SHAPE_BYTES_MAX)];
    // Plain text still has its variables, so nearly every line would be a class of its own.
    if LineSyntax::new(start.as_bytes()) == LineSyntax::Plain { 0 } else { hash_keys(start) }
}

/// Makes the times of a row group go up and down in turns.
///
/// Times and sequences are stored as differences. A jump back to the start of the stripe, at the end of each run, would
/// widen the 127 differences around it by about six bits.
fn reverse_every_other_run(keys: &mut [(u64, usize)], time: impl Fn(usize) -> i64) {
    let runs = keys.chunk_by_mut(|current, next| current.0 == next.0 && time(current.1) <= time(next.1));
    for run in runs.skip(1).step_by(2) {
        run.reverse();
    }
}

/// Hashes what looks like the keys of JSON or logfmt. A mistake only costs compression, so the shape is not parsed.
fn hash_keys(shape: &str) -> u32 {
    let bytes = shape.as_bytes();
    let mut hash = 0;
    let is_json = shape.starts_with('{');
    for end in memchr_iter(if is_json { b':' } else { b'=' }, bytes) {
        let before = if is_json { bytes[..end].strip_suffix(b"\"") } else { Some(&bytes[..end]) };
        let Some(before) = before else { continue };
        let start = memrchr3(b'"', b' ', b'=', before).map_or(0, |border| border + 1);
        hash = xxh3_64_with_seed(&before[start..], hash);
    }
    (hash >> u32::BITS) as u32
}

//! Chooses small batches of the head and merges them into one.

use crate::formats::attributes::AttributeEntries;
use crate::formats::batch::{Batch, NewBatch, RecordAttributes};
use crate::formats::layout::Layout;
use crate::formats::select::{Position, interleave};
use crate::limits::{BATCH_RECORDS_FULL, BATCH_RECORDS_MAX, BATCH_TEXT_BYTES_MAX};
use arrow_array::Array;
use model::Stream;
use std::collections::HashMap;
use std::sync::Arc;

/// How many of the last batches to merge with `newest`, which follows them. Changes nothing.
///
/// A batch is included while it is at most twice as large as all later ones together. So each copy moves a record into
/// a batch at least 1.5 times as large, `log(records)` copies in all, and the small batches that remain at the end are
/// each more than twice as large as the next.
pub(crate) fn merge_count(batches: &[Arc<Batch>], newest: &Batch) -> usize {
    let mut records = newest.len();
    let mut text_bytes = newest.text_bytes();
    let mut count = 0;
    for batch in batches.iter().rev() {
        let is_worth_it = batch.len() < BATCH_RECORDS_FULL && batch.len() <= records * 2;
        records += batch.len();
        text_bytes += batch.text_bytes();
        if !is_worth_it || records > BATCH_RECORDS_MAX || text_bytes > BATCH_TEXT_BYTES_MAX {
            break;
        }
        count += 1;
    }
    count
}

/// One record of the batches to merge.
#[derive(Clone, Copy)]
struct SourceRow {
    batch: usize,
    row: usize,
}

/// Merges batches of one layout.
pub(crate) fn merge(layout: &Layout, batches: &[&Batch]) -> Batch {
    let mut sources: Vec<SourceRow> = Vec::with_capacity(batches.iter().map(|batch| batch.len()).sum());
    for (batch, records) in batches.iter().enumerate() {
        sources.extend((0..records.len()).map(|row| SourceRow { batch, row }));
    }
    let common: Vec<_> =
        batches.iter().map(|batch| (batch.times(), batch.sequences(), batch.stream_indexes())).collect();
    let position = |source: &SourceRow| (common[source.batch].0[source.row], common[source.batch].1[source.row]);
    if !sources.is_sorted_by_key(position) {
        sources.sort_by_key(position);
    }
    let positions: Vec<Position> = sources.iter().map(|source| (source.batch, source.row)).collect();
    let (streams, stream_maps) = join_streams(batches);
    let own_columns = (0..layout.own_columns()).map(|column| {
        let columns: Vec<&dyn Array> = batches.iter().map(|batch| batch.own_column(column)).collect();
        interleave(&columns, &positions)
    });
    let new = NewBatch {
        time: sources.iter().map(|source| position(source).0).collect(),
        sequence: sources.iter().map(|source| position(source).1).collect(),
        stream: sources
            .iter()
            .map(|source| stream_maps[source.batch][common[source.batch].2[source.row] as usize])
            .collect(),
        streams,
        stream_bytes: batches.iter().map(|batch| batch.stream_bytes()).sum(),
        own: own_columns.collect(),
        attributes: join_attributes(batches, &sources),
    };
    Batch::build(layout, new)
}

/// The distinct streams of all batches, and for each batch the new indexes of its streams.
fn join_streams(batches: &[&Batch]) -> (Vec<Arc<Stream>>, Vec<Vec<u32>>) {
    let mut streams: Vec<Arc<Stream>> = Vec::new();
    let mut indexes: HashMap<*const Stream, u32> = HashMap::new();
    let maps = batches.iter().map(|batch| {
        let of_batch = batch.streams().iter().map(|stream| {
            let next = u32::try_from(streams.len()).expect("a batch has fewer streams than records");
            let index = *indexes.entry(Arc::as_ptr(stream)).or_insert(next);
            if index == next {
                streams.push(stream.clone());
            }
            index
        });
        of_batch.collect()
    });
    let maps = maps.collect();
    (streams, maps)
}

fn join_attributes<'a>(batches: &[&'a Batch], sources: &[SourceRow]) -> AttributeEntries<'a> {
    let mut joined = AttributeEntries::with_capacity(sources.len(), sources.len() * 4);
    let attributes: Vec<_> = batches.iter().map(|batch| RecordAttributes::new(batch, &mut joined)).collect();
    for source in sources {
        attributes[source.batch].push(source.row, &mut joined);
    }
    joined
}

#[cfg(test)]
mod tests;

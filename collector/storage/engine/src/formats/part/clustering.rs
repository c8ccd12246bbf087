//! Clusters the logs of a mixed fleet by service.
//!
//! A *stripe* is a run of records that follow each other in time. It is sorted by environment and service before it is cut
//! into row groups. A row group then has few services and few fields, so most queries skip most row groups. But the row
//! groups of a stripe overlap in time, and a search for the newest records opens them all. So only logs with many rare
//! fields are clustered (docs/decisions/0064).
//!
//! Start at [`RecordSample`] and [`sort_by_service`].

use crate::formats::batch::Batch;
use crate::formats::layout::Layout;
use crate::formats::name_set::NameSet;
use crate::formats::part::write::RowAt;
use crate::formats::shred::LineSample;
use crate::limits::FEW_FIELDS_MAX;
use std::collections::HashMap;
use std::sync::Arc;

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

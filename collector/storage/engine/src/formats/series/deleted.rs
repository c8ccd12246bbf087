//! Deleted series, and which samples of a row they hide.
//!
//! A series is named by a hash of its labels, so a tombstone does not keep the texts that it was made to remove.

use crate::formats::manifest::{PartEntry, Tombstone};
use model::LabelSet;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_128;

/// The series of one delete. It hides their samples and exemplars between its times, in the parts that existed then.
#[derive(Debug)]
pub(crate) struct SeriesTombstone {
    /// Its `sequence_max` is the highest id of a part that it applies to.
    pub(crate) entry: Tombstone,
    /// Ascending.
    pub(crate) series: Vec<u128>,
}

/// The tombstones that apply to one part.
#[derive(Debug, Clone, Default)]
pub struct PartDeletes(pub(crate) Vec<Arc<SeriesTombstone>>);

/// The name of a series in a tombstone. Unlike [`super::LabelHash`], it is the same in every process.
pub fn stored_hash(labels: &LabelSet) -> u128 {
    hash_labels(labels.iter().map(|(name, value)| (&**name, &**value)))
}

fn hash_labels<'a>(labels: impl Iterator<Item = (&'a str, &'a str)>) -> u128 {
    let mut bytes = Vec::with_capacity(512);
    for text in labels.flat_map(<[&str; 2]>::from) {
        bytes.extend(text.as_bytes());
        // No text has this byte.
        bytes.push(0xff);
    }
    xxh3_128(&bytes)
}

impl SeriesTombstone {
    /// A merge that begins after the delete leaves the samples out, and its output has a higher id.
    pub(crate) fn applies_to(&self, part: &PartEntry) -> bool {
        let Tombstone { tenant, sequence_max, time_min, time_max, .. } = self.entry;
        part.tenant == tenant && part.id.0 <= sequence_max && part.time_min <= time_max && time_min <= part.time_max
    }

    fn times_ms(&self) -> (i64, i64) {
        (self.entry.time_min.as_millis(), self.entry.time_max.as_millis())
    }
}

impl PartDeletes {
    /// What is left of a range of times, both ends included, in a series with these labels. `None` when all of it is.
    pub fn left_of<'a>(
        &self,
        labels: impl Iterator<Item = (&'a str, &'a str)>,
        range: (i64, i64),
    ) -> Option<Vec<(i64, i64)>> {
        if self.0.is_empty() {
            return None;
        }
        let hash = hash_labels(labels);
        let of_series = self.0.iter().filter(|tombstone| tombstone.series.binary_search(&hash).is_ok());
        let mut deleted: Vec<(i64, i64)> = of_series.map(|tombstone| tombstone.times_ms()).collect();
        deleted.retain(|(first_ms, last_ms)| *first_ms <= range.1 && range.0 <= *last_ms);
        if deleted.is_empty() {
            return None;
        }
        deleted.sort_unstable();
        let mut left = Vec::new();
        let mut next_ms = range.0;
        for (first_ms, last_ms) in deleted {
            left.push((next_ms, first_ms - 1));
            next_ms = next_ms.max(last_ms + 1);
        }
        left.push((next_ms, range.1));
        left.retain(|(first_ms, last_ms)| first_ms <= last_ms);
        Some(left)
    }
}

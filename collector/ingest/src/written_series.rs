//! Caches where the history stores each remote write series, keyed by the bytes of its labels.
//!
//! A sender repeats the same labels with each sample, so they are parsed once and then recognised by their hash.

use crate::store_queue::Pending;
use model::{Exemplar, LabelSet, SeriesNumber, SeriesSink};
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Mutex, PoisonError};
use wire::otlp::records::RecordLimits;
use wire::remote_write::{WrittenMetadata, WrittenSample, WrittenSeries};
use xxhash_rust::xxh3::xxh3_128_with_seed;

/// The cache is cleared at this many series. Each costs 24 bytes, and is parsed again when it is next needed.
const CACHED_SERIES_MAX: usize = 4_000_000;

/// The locations of recently written series.
#[derive(Debug, Default)]
pub(crate) struct WrittenSeriesCache {
    /// Gives each tenant an unpredictable seed, so that a sender cannot choose labels that collide with another
    /// tenant's series.
    seeds: RandomState,
    places: Mutex<HashMap<u128, SeriesNumber>>,
}

impl WrittenSeriesCache {
    /// Passes all accepted samples and exemplars of a request to `sink`, and returns its metadata.
    pub(crate) fn take<'a>(
        &self,
        pending: &'a Pending,
        limits: &RecordLimits,
        sink: &mut dyn SeriesSink,
    ) -> Vec<WrittenMetadata<'a>> {
        let mut places = self.places.lock().unwrap_or_else(PoisonError::into_inner);
        if places.len() > CACHED_SERIES_MAX {
            places.clear();
        }
        let seed = self.seeds.hash_one(pending.tenant.0);
        let read =
            wire::remote_write::read(&pending.message, &pending.rejected, limits, |series, samples, exemplars| {
                take_series(&mut places, seed, series, (samples, exemplars), sink);
            });
        // The request was read before.
        read.unwrap_or_default()
    }
}

fn take_series(
    places: &mut HashMap<u128, SeriesNumber>,
    seed: u64,
    series: &WrittenSeries<'_>,
    (mut samples, mut exemplars): (&[WrittenSample], &[Exemplar]),
    sink: &mut dyn SeriesSink,
) {
    // Stops with false when the store does not know the number any more.
    let mut append = |number: SeriesNumber, sink: &mut dyn SeriesSink| {
        while samples.first().is_some_and(|sample| sink.append_sample(number, sample.as_sample())) {
            samples = &samples[1..];
        }
        while samples.is_empty() && exemplars.first().is_some_and(|exemplar| sink.append_exemplar(number, exemplar)) {
            exemplars = &exemplars[1..];
        }
        samples.is_empty() && exemplars.is_empty()
    };
    let key = series.key.map(|key| xxh3_128_with_seed(key, seed));
    if key.and_then(|key| places.get(&key)).is_some_and(|known| append(*known, sink)) {
        return;
    }
    let labels = series.labels().into_iter().map(|(name, value)| (Arc::from(name), Arc::from(value)));
    let Some(number) = sink.series(&LabelSet::new(labels.collect())) else { return };
    append(number, sink);
    if let Some(key) = key {
        places.insert(key, number);
    }
}

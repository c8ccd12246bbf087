//! Caches where the history stores each remote write series, keyed by the bytes of its labels.
//!
//! A sender repeats the same labels with each sample, so they are parsed once and then recognised by their hash.

use crate::store_queue::Pending;
use model::{LabelSet, SeriesNumber, SeriesSink};
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Mutex, PoisonError};
use wire::remote_write::{WrittenSample, WrittenSeries};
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
    /// Passes all accepted samples of a request to `sink`.
    pub(crate) fn take(&self, pending: &Pending, sink: &mut dyn SeriesSink) {
        let mut places = self.places.lock().unwrap_or_else(PoisonError::into_inner);
        if places.len() > CACHED_SERIES_MAX {
            places.clear();
        }
        let seed = self.seeds.hash_one(pending.tenant.0);
        let read = wire::remote_write::read(&pending.message, &pending.rejected, |series, samples| {
            take_series(&mut places, seed, series, samples, sink);
        });
        basics::carry_on(read, "the request was read before");
    }
}

fn take_series(
    places: &mut HashMap<u128, SeriesNumber>,
    seed: u64,
    series: &WrittenSeries<'_>,
    samples: &[WrittenSample],
    sink: &mut dyn SeriesSink,
) {
    let key = series.key.map(|key| xxh3_128_with_seed(key, seed));
    let known = key.and_then(|key| places.get(&key).copied());
    let mut left = samples;
    if let Some(known) = known {
        while let Some((sample, rest)) = left.split_first()
            && sink.append(known, sample.time_ms, sample.value)
        {
            left = rest;
        }
    }
    if left.is_empty() {
        return;
    }
    let labels = series.labels().into_iter().map(|(name, value)| (Arc::from(name), Arc::from(value)));
    let Some(number) = sink.series(&LabelSet::new(labels.collect())) else { return };
    for sample in left {
        sink.append(number, sample.time_ms, sample.value);
    }
    if let Some(key) = key {
        places.insert(key, number);
    }
}

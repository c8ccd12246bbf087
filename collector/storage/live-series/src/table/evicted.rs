//! Evicts series that are still in use, when a start finds more of them than its limits allow.
//!
//! A series that returns must not look new: its 0 at the start would be a reset among its stored samples, and a total of deltas
//! would begin again. So a few bytes of each are kept for as long as the series would have been.
//!
//! Start at [`Table::shed`].

use super::Table;
use crate::limits::EVICTED_MAX;
use crate::series::{PointTimes, Series, SeriesValue, temporality_from_kind};
use crate::starts::StartWatch;
use basics::Timestamp;
use model::{MetricKind, PointValue, Temporality};
use std::collections::BTreeMap;
use xxhash_rust::xxh3::Xxh3;

const MILLISECOND_NANOS: u64 = 1_000_000;

/// The evicted series of a tenant.
#[derive(Debug)]
pub(crate) struct EvictionLog {
    /// By a hash of the name and the labels, which is the same in every process.
    pub(crate) series: BTreeMap<u64, EvictedSeries>,
    /// When the last point of any of them came in.
    pub(crate) seen: Timestamp,
}

/// What a series needs to continue.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EvictedSeries {
    /// The time of its newest point, in nanoseconds.
    pub(crate) time: u64,
    /// The sum of its deltas; NaN if it is no such sum.
    pub(crate) total: f64,
}

impl Default for EvictionLog {
    fn default() -> EvictionLog {
        EvictionLog { series: BTreeMap::new(), seen: Timestamp::MIN }
    }
}

impl EvictionLog {
    pub(super) fn expire(&mut self, oldest: Timestamp) {
        if self.seen < oldest {
            self.series.clear();
        }
    }
}

impl Table {
    /// Evicts the newest series until the table is within `series_max` and `bytes_max`. Their samples are in the history. Totals of
    /// deltas are evicted last and only for memory, and counted series never. Does nothing during a scrape.
    pub(crate) fn shed(&mut self, bytes_max: u64) {
        let count = self.series.len();
        if self.scrapes > 0 || (count <= self.series_max as usize && self.bytes <= bytes_max) {
            return;
        }
        let mut repeated = self.series.numbers(|series| series.is_repeated && series.tally.is_none());
        repeated.retain(|slot| !self.writers.has_others(*slot));
        while (self.series.len() > self.series_max as usize || self.bytes > bytes_max)
            && let Some(slot) = repeated.pop()
        {
            self.evict(slot);
        }
        let mut totals = self.series.numbers(|series| !series.is_repeated && series.tally.is_none());
        while self.bytes > bytes_max
            && self.evicted.series.len() < EVICTED_MAX
            && let Some(slot) = totals.pop()
        {
            self.evict(slot);
        }
        self.remove_unused(count - self.series.len(), Timestamp::MAX);
    }

    fn evict(&mut self, slot: u32) {
        if let Some(series) = self.remove_series(slot) {
            self.note_evicted(&series);
        }
    }

    /// Remembers a series that is not in the table any more.
    pub(crate) fn note_evicted(&mut self, series: &Series) {
        // A start that stays the same is the true one, so a 0 there is right.
        let is_needed = !series.is_repeated || (series.start != 0 && series.starts != StartWatch::Steady);
        if !is_needed || self.evicted.series.len() >= EVICTED_MAX {
            return;
        }
        let total = match series.value {
            SeriesValue::Number(total, _) if !series.is_repeated => total,
            _ => f64::NAN,
        };
        let time = if series.time == 0 { series.seen.0.max(0).cast_unsigned() } else { series.time };
        self.evicted.series.insert(self.lasting_hash(series), EvictedSeries { time, total });
        self.evicted.seen = self.evicted.seen.max(series.seen);
    }

    /// Continues the series at `slot` if it was evicted. Returns the times to take its next point with.
    pub(super) fn resume_evicted(
        &mut self,
        slot: u32,
        kind: MetricKind,
        value: &PointValue,
        times: PointTimes,
    ) -> PointTimes {
        if self.evicted.series.is_empty() {
            return times;
        }
        let hash = self.series.get(slot).map(|series| self.lasting_hash(series));
        let evicted = hash.and_then(|hash| self.evicted.series.remove(&hash));
        let Some((evicted, series)) = evicted.zip(self.series.get_mut(slot)) else { return times };
        series.oldest_ms = i64::MIN;
        if temporality_from_kind(kind) == Temporality::Cumulative {
            return PointTimes { start: 0, ..times };
        }
        // The history has the deltas of these, and no total.
        if matches!(value, PointValue::Exponential(_)) {
            return times;
        }
        if !evicted.total.is_nan() {
            series.value = SeriesValue::Number(evicted.total, None);
            series.time = evicted.time;
            return times;
        }
        // The buckets of a histogram are not kept. It begins again at 0, after its last total.
        let start = evicted.time.saturating_add(MILLISECOND_NANOS);
        let time = if times.time == 0 { 0 } else { times.time.max(start.saturating_add(MILLISECOND_NANOS)) };
        PointTimes { start, time, ..times }
    }

    fn lasting_hash(&self, series: &Series) -> u64 {
        let name = self.families.get(series.family).map_or("", |family| &family.name);
        let source = self.sources.get(series.source).map_or("", |source| &source.labels);
        let mut hash = Xxh3::new();
        for text in [name, source, &series.labels] {
            hash.update(text.as_bytes());
            hash.update(b"\n");
        }
        hash.digest()
    }
}

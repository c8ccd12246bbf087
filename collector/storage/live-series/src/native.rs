//! Series whose value is a native histogram: exponential histograms of OTLP, and the durations of spans.
//!
//! The series keeps the running total for scrapers. The history gets each point as it was sent.
//!
//! Start at [`Series::take_native`] and [`Native::observe`].

use crate::limits::{
    BUCKETS_WITHOUT_MEMORY, EXEMPLARS_MAX, FRESH, PENDING_DURATIONS_MAX, SPAN_BUCKETS_MAX, SPAN_SCALE,
};
use crate::series::{PointTimes, Series, SeriesValue};
use crate::starts::{Interval, StartWatch};
use basics::Timestamp;
use model::limits::HISTOGRAM_BUCKETS_MAX;
use model::{Bucket, BucketLayout, NativeHistogram, PointExemplar, ResetHint, Temporality};
use std::sync::Arc;
use std::time::Duration;

/// The total of a series. Its layout is exponential.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Native {
    pub(crate) histogram: NativeHistogram,
    /// Durations that are not in the histogram yet, with their weights. Searching its buckets for each one would miss the processor's cache
    /// several times, and double the cost of counting a span.
    pub(crate) pending: Vec<(f64, u32)>,
    /// One for each doubling of the value, so that slow requests keep theirs among many fast ones.
    pub(crate) exemplars: Vec<KeptExemplar>,
}

/// An exemplar of a native histogram.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct KeptExemplar {
    pub(crate) exemplar: PointExemplar,
    pub(crate) is_failed: bool,
    /// The history has it, so any newer one may replace it.
    pub(crate) is_recorded: bool,
}

/// Whether a histogram may allocate more buckets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Growth {
    Allowed,
    NoMemory,
}

/// What the history gets for a point.
pub(crate) struct NativePoint {
    pub(crate) interval: Interval,
    /// `None` for the end of the series.
    pub(crate) histogram: Option<Arc<NativeHistogram>>,
    /// When a total that was seen to begin was empty.
    pub(crate) empty_at_ms: Option<i64>,
}

impl Series {
    /// Applies the point of an exponential histogram, or one without a value. A cumulative point that is older than the
    /// newest changes nothing here.
    pub(crate) fn take_native(
        &mut self,
        temporality: Temporality,
        sent: Option<NativeHistogram>,
        times: PointTimes,
        growth: Growth,
    ) -> NativePoint {
        let before = self.newest_interval();
        let is_first = self.seen == Timestamp::MIN;
        self.seen = times.received;
        self.is_repeated = temporality == Temporality::Cumulative;
        let mut point = NativePoint { interval: times.interval(), histogram: None, empty_at_ms: None };
        let is_late = times.time < self.time;
        self.time = self.time.max(times.time);
        let Some(mut sent) = sent else {
            if self.is_repeated && !is_late {
                self.value = SeriesValue::Ended;
            }
            return point;
        };
        let buckets_max = match &self.value {
            SeriesValue::Native(native) => native.buckets_max(HISTOGRAM_BUCKETS_MAX, growth),
            _ => Native::default().buckets_max(HISTOGRAM_BUCKETS_MAX, growth),
        };
        match temporality {
            Temporality::Delta => {
                self.add_delta(&sent, times);
                sent.reset_hint = ResetHint::Delta;
            }
            Temporality::Cumulative if is_late => point.interval.start_ms = self.start_of_late(before, point.interval),
            Temporality::Cumulative => {
                let began_ms = self.replace_total(&sent, if is_first { None } else { Some(before) }, times);
                point.empty_at_ms = began_ms.filter(|began_ms: &i64| {
                    let age = u64::try_from(point.interval.time_ms - began_ms).map(Duration::from_millis);
                    age.is_ok_and(|age| !age.is_zero() && age <= FRESH)
                });
                point.interval.start_ms = self.since_ms;
            }
        }
        if let SeriesValue::Native(native) = &mut self.value {
            native.fit(buckets_max);
        }
        NativePoint { histogram: Some(Arc::new(sent)), ..point }
    }

    fn add_delta(&mut self, delta: &NativeHistogram, times: PointTimes) {
        if let SeriesValue::Native(native) = &mut self.value {
            basics::ignore_error(native.histogram.add(delta), "both are exponential");
        } else {
            self.start = times.start;
            self.born = times.shown;
            self.since_ms = times.interval().start_ms;
            self.value = SeriesValue::Native(Box::new(Native { histogram: delta.clone(), ..Native::default() }));
        }
    }

    /// Returns when the total began at 0, if this point is the first to show that.
    fn replace_total(&mut self, total: &NativeHistogram, before: Option<Interval>, times: PointTimes) -> Option<i64> {
        let point = times.interval();
        self.start = times.start;
        let (began_ms, has_begun) = if let SeriesValue::Native(native) = &mut self.value
            && let Some(before) = before
        {
            let has_fallen = total.count < native.histogram.count;
            let began_ms = self.starts.evaluate(before, point, has_fallen);
            native.histogram = total.clone();
            (began_ms, has_fallen || began_ms.is_some())
        } else {
            self.value = SeriesValue::Native(Box::new(Native { histogram: total.clone(), ..Native::default() }));
            self.starts = StartWatch::Unknown;
            // After a gap without values the total may well continue.
            let is_new = point.start_ms != 0 && before.is_none_or(|before| point.start_ms > before.time_ms);
            // A start at the point's own time says that the true one is unknown.
            (is_new.then_some(point.start_ms), is_new && point.start_ms < point.time_ms)
        };
        if has_begun {
            self.born = if times.is_fresh() { times.shown } else { Timestamp::MIN };
        }
        // A restart that is noticed one point late shows by its empty sample. Its start would overlap that point.
        self.since_ms = began_ms
            .filter(|began_ms: &i64| before.is_none_or(|before| *began_ms > before.time_ms))
            .unwrap_or(self.since_ms);
        began_ms
    }

    /// The start that a late point is stored with. That of a sender who may move it would read as a restart.
    fn start_of_late(&self, newest: Interval, late: Interval) -> i64 {
        let is_steady = matches!(self.starts, StartWatch::Steady | StartWatch::Restarted);
        let is_of_this_run = late.time_ms > self.since_ms;
        match (is_of_this_run, is_steady || late.start_ms == newest.start_ms) {
            (true, _) => self.since_ms,
            (false, true) => late.start_ms,
            (false, false) => 0,
        }
    }
}

impl Native {
    /// An empty histogram for the durations of spans.
    pub(crate) fn for_spans() -> Native {
        let layout = BucketLayout::Exponential { scale: SPAN_SCALE, zero_threshold: 0.0 };
        Native { histogram: NativeHistogram { layout, ..NativeHistogram::default() }, ..Native::default() }
    }

    /// Counts a duration in seconds `weight` times.
    pub(crate) fn observe(&mut self, seconds: f64, weight: u32, growth: Growth) {
        let is_full = !self.pending.is_empty() && self.pending.len() == self.pending.capacity();
        if is_full && (self.pending.len() >= PENDING_DURATIONS_MAX || growth == Growth::NoMemory) {
            self.settle(growth);
        }
        self.pending.push((seconds, weight));
    }

    /// Adds the pending durations to the histogram.
    pub(crate) fn settle(&mut self, growth: Growth) {
        if self.pending.is_empty() {
            return;
        }
        let mut new = self.histogram.emptied();
        let mut buckets: Vec<(i32, u32)> = self.pending_buckets().collect();
        buckets.sort_unstable_by_key(|(index, _)| *index);
        new.positive.reserve(buckets.len());
        let runs = buckets.chunk_by(|current, next| current.0 == next.0);
        new.positive.extend(runs.map(|run| Bucket { index: run[0].0, count: total_weight(run) }));
        for (seconds, weight) in self.pending.drain(..) {
            new.count += f64::from(weight);
            new.sum += seconds * f64::from(weight);
        }
        new.zero_count = new.count - total_weight(&buckets);
        if self.histogram.count == 0.0 && self.histogram.bucket_count() == 0 && growth == Growth::Allowed {
            new.positive.retain(|bucket| bucket.count != 0.0);
            self.histogram = new;
            return self.fit(SPAN_BUCKETS_MAX);
        }
        self.absorb(&new, growth);
    }

    /// A copy without exemplars, whose histogram has the pending durations.
    pub(crate) fn settled(&self) -> Native {
        let mut copy =
            Native { histogram: self.histogram.clone(), pending: self.pending.clone(), exemplars: Vec::new() };
        copy.settle(Growth::Allowed);
        copy
    }

    /// Adds other durations to the histogram.
    pub(crate) fn absorb(&mut self, durations: &NativeHistogram, growth: Growth) {
        let buckets_max = self.buckets_max(SPAN_BUCKETS_MAX, growth);
        basics::ignore_error(self.histogram.add(durations), "both are exponential");
        self.fit(buckets_max);
    }

    /// The buckets and weights of the pending durations that are above the zero bucket.
    pub(crate) fn pending_buckets(&self) -> impl Iterator<Item = (i32, u32)> {
        let per_doubling = 2f64.powi(self.scale().into());
        let threshold = self.histogram.layout.zero_threshold();
        // Unlike `exponential_index` it does not correct the rounding of the logarithm, which costs more than all else here.
        #[expect(clippy::cast_possible_truncation, reason = "at most 34 doublings of 2^20 buckets")]
        let bucket = move |(seconds, weight): &(f64, u32)| ((seconds.log2() * per_doubling).ceil() as i32, *weight);
        self.pending.iter().filter(move |(seconds, _)| *seconds > threshold).map(bucket)
    }

    /// Keeps an exemplar, unless a better one of its doubling has not reached the history yet.
    pub(crate) fn keep_exemplar(&mut self, new: KeptExemplar) {
        let has_capacity = self.exemplars.len() < EXEMPLARS_MAX;
        match self.exemplars.iter_mut().find(|kept| exponent_bits(kept) == exponent_bits(&new)) {
            Some(kept) if kept.is_recorded || new.rank() > kept.rank() => *kept = new,
            None if has_capacity => self.exemplars.push(new),
            Some(_) | None => {}
        }
    }

    pub(crate) fn scale(&self) -> i8 {
        match self.histogram.layout {
            BucketLayout::Exponential { scale, .. } => scale,
            BucketLayout::Custom(_) => 0,
        }
    }

    /// Memory that it takes.
    pub(crate) fn bytes(&self) -> usize {
        let lists =
            self.pending.capacity() * size_of::<(f64, u32)>() + self.exemplars.capacity() * size_of::<KeptExemplar>();
        size_of::<Native>() + self.histogram.bytes() + lists
    }

    fn buckets_max(&self, with_memory: usize, growth: Growth) -> usize {
        let allocated = self.histogram.positive.capacity() + self.histogram.negative.capacity();
        match growth {
            Growth::Allowed => with_memory,
            Growth::NoMemory => allocated.clamp(BUCKETS_WITHOUT_MEMORY, with_memory),
        }
    }

    fn fit(&mut self, buckets_max: usize) {
        let histogram = &mut self.histogram;
        histogram.reduce_buckets(buckets_max);
        histogram.positive.shrink_to(buckets_max.saturating_sub(histogram.negative.len()));
        histogram.negative.shrink_to(buckets_max.saturating_sub(histogram.positive.capacity()));
    }
}

/// Returns the sign and exponent of an exemplar's value, which are the same within a doubling.
fn exponent_bits(kept: &KeptExemplar) -> u64 {
    kept.exemplar.value.to_bits() >> 52
}

/// Adds up the weights of pending observations.
fn total_weight(buckets: &[(i32, u32)]) -> f64 {
    buckets.iter().map(|(_, weight)| f64::from(*weight)).sum::<f64>()
}

impl KeptExemplar {
    /// A failed request is the better exemplar, and then a slower one. Durations are not negative, so their bits ascend.
    pub(crate) fn rank(&self) -> (bool, u64) {
        (self.is_failed, self.exemplar.value.to_bits())
    }
}

#[cfg(test)]
mod tests;

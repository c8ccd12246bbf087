//! One series: what its points add up to.

use crate::bounds::{Bounds, BoundsTable};
use crate::history::{HistoryNumbers, PointEffect, value_form};
use crate::limits::{EXEMPLARS_MAX, FRESH, START_JITTER_MS};
use crate::native::{KeptExemplar, Native};
use crate::numbers;
use crate::starts::{Interval, StartWatch};
use crate::tally::Tally;
use basics::Timestamp;
use model::{HistogramPoint, MetricKind, PointExemplar, PointValue, SummaryPoint, Temporality};
use std::sync::Arc;

/// A start below this would be before March 1973 in nanoseconds, so it is in microseconds, as Envoy 1.40 writes it.
const MICROSECONDS_BELOW: u64 = 100_000_000_000_000_000;

/// A series with its newest value.
#[derive(Debug)]
pub(crate) struct Series {
    /// Number of its family.
    pub(crate) family: u32,
    /// Number of its source.
    pub(crate) source: u32,
    /// Its labels, without those of its source.
    pub(crate) labels: Box<str>,
    /// The resource of its last point.
    pub(crate) sender: Sender,
    /// When its last point came in.
    pub(crate) seen: Timestamp,
    /// The time of the newest point, in nanoseconds as sent.
    pub(crate) time: u64,
    /// Its start time, in nanoseconds as sent.
    pub(crate) start: u64,
    /// When it began at 0; a scraper whose previous scrape was earlier has missed its first increase. `MIN` when its
    /// start was not observed.
    pub(crate) born: Timestamp,
    /// Since when its total counts, in milliseconds; 0 when that is not known.
    pub(crate) since_ms: i64,
    /// The time of its oldest sample, in milliseconds; `MIN` when that is not known.
    pub(crate) oldest_ms: i64,
    /// What the starts of its cumulative points have done.
    pub(crate) starts: StartWatch,
    /// Its sender repeats the value regularly, so silence means that it has ended.
    pub(crate) is_repeated: bool,
    /// For a series that is counted here, not sent.
    pub(crate) tally: Option<Box<Tally>>,
    pub(crate) value: SeriesValue,
    /// Where its history goes.
    pub(crate) recorded: HistoryNumbers,
}

/// One variant of a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Sender {
    /// Number of the source that has the variant.
    pub(crate) source: u32,
    /// The hash of the variant.
    pub(crate) variant: u64,
}

impl Sender {
    /// That of a series without a point since the start of the process.
    pub(crate) const NONE: Sender = Sender { source: u32::MAX, variant: 0 };
}

/// What is shown.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum SeriesValue {
    /// Nothing, until a value comes.
    Ended,
    Number(f64, Option<Box<PointExemplar>>),
    Histogram(Box<Histogram>),
    Native(Box<Native>),
    Summary(Box<SummaryPoint>),
}

/// Counts by bucket, not cumulative.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Histogram {
    pub(crate) bounds: Arc<Bounds>,
    /// One more than bounds.
    pub(crate) counts: Box<[u64]>,
    pub(crate) count: u64,
    pub(crate) sum: Option<f64>,
    /// The newest of each bucket, by its number.
    pub(crate) exemplars: Vec<(u32, PointExemplar)>,
}

/// The times of a point.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PointTimes {
    pub(crate) start: u64,
    pub(crate) time: u64,
    pub(crate) received: Timestamp,
    /// When scrapers can first see it: after the last scrape, even if the point arrived before that.
    pub(crate) shown: Timestamp,
}

impl PointTimes {
    /// Whether the point's start is so recent that its total may have just begun at 0.
    pub(crate) fn is_fresh(self) -> bool {
        self.began().is_some_and(|start| start >= self.received.saturating_sub(FRESH))
    }

    /// The start in milliseconds, if it is so shortly before the point that the total began at 0 there. The time of arrival
    /// does not matter.
    fn zero_at_ms(self) -> Option<i64> {
        let Interval { start_ms, time_ms } = self.interval();
        if start_ms != 0 && u128::from(time_ms.abs_diff(start_ms)) <= FRESH.as_millis() { Some(start_ms) } else { None }
    }

    /// The start of the point, when it has one.
    pub(crate) fn began(self) -> Option<Timestamp> {
        let nanos = if self.start < MICROSECONDS_BELOW { self.start.saturating_mul(1_000) } else { self.start };
        Timestamp::from_unsigned_nanos(nanos).filter(|start| start.0 != 0)
    }

    /// A point without a time is at its arrival, and a start after its time is unknown.
    pub(crate) fn interval(self) -> Interval {
        let sent = Timestamp::from_unsigned_nanos(self.time).filter(|sent| sent.0 != 0);
        let time_ms = sent.unwrap_or(self.received).as_millis();
        Interval {
            start_ms: self.began().map(Timestamp::as_millis).filter(|start_ms| *start_ms <= time_ms).unwrap_or(0),
            time_ms,
        }
    }
}

impl Series {
    /// Applies a point. A total that is older than the newest changes nothing here; its value is returned for the history.
    pub(crate) fn take(
        &mut self,
        kind: MetricKind,
        value: PointValue,
        times: PointTimes,
        bounds: &mut BoundsTable,
    ) -> PointEffect {
        let before = self.newest_interval();
        let oldest_ms = self.oldest_ms;
        self.seen = times.received;
        self.oldest_ms = oldest_ms.min(times.interval().time_ms);
        // Only what is counted begins at 0; a gauge had no value before its first.
        let is_counted = matches!(kind, MetricKind::Counter(_) | MetricKind::Histogram(_));
        if temporality_from_kind(kind) == Temporality::Delta {
            return self.take_delta(value, times, is_counted.then_some(before), oldest_ms, bounds);
        }
        self.is_repeated = true;
        if times.time < self.time {
            // A sender that moves its start does not begin at 0 there, and a 0 among other samples would be a reset.
            let is_steady =
                times.start == self.start || matches!(self.starts, StartWatch::Steady | StartWatch::Restarted);
            let zero_at_ms = times.zero_at_ms().filter(|start_ms| is_counted && is_steady && *start_ms < oldest_ms);
            return PointEffect::Late { value: next_value(value, SeriesValue::Ended, bounds), zero_at_ms };
        }
        let zero_at_ms = if self.value == SeriesValue::Ended {
            self.starts = StartWatch::Unknown;
            self.begin(times);
            if is_counted { times.zero_at_ms() } else { None }
        } else if is_counted && value != PointValue::Missing {
            let has_fallen = self.has_fallen(&value);
            let restart_ms = self.starts.evaluate(before, times.interval(), has_fallen);
            // Scrapers may have seen the first total of a restart that is noticed one point late.
            if has_fallen
                || restart_ms
                    .is_some_and(|restart_ms: i64| (before.time_ms + 1..times.interval().time_ms).contains(&restart_ms))
            {
                self.begin(times);
            }
            restart_ms
        } else {
            // These have no restarts, but their writers are told apart by what their starts have done.
            if matches!(kind, MetricKind::UpDownCounter(_) | MetricKind::Summary) {
                self.starts.evaluate(before, times.interval(), false);
            }
            None
        };
        self.time = times.time;
        self.start = times.start;
        self.replace(value, bounds);
        PointEffect::Newest { zero_at_ms }
    }

    /// Adds a delta to the total. `before` is the newest point of a counter or a histogram, and `oldest_ms` the time of the oldest.
    fn take_delta(
        &mut self,
        value: PointValue,
        times: PointTimes,
        before: Option<Interval>,
        oldest_ms: i64,
        bounds: &mut BoundsTable,
    ) -> PointEffect {
        let point = times.interval();
        let born = self.born;
        let before = if self.value != SeriesValue::Ended { before } else { None };
        let jitter_ms = START_JITTER_MS.min((point.time_ms - point.start_ms) / 2);
        let is_late = before.is_some_and(|before| point.time_ms < before.time_ms - jitter_ms);
        let has_gap =
            before.is_some_and(|before| (before.time_ms + START_JITTER_MS..point.time_ms).contains(&point.start_ms));
        let step = (is_late || has_gap).then(|| next_value(value.clone(), SeriesValue::Ended, bounds));
        let taken = match step.filter(|step| value_form(step) == value_form(&self.value)) {
            Some(step) if is_late => {
                let is_new_beginning = self.since_ms == 0 && point.time_ms < oldest_ms;
                Some(PointEffect::LateDelta { step, is_new_beginning })
            }
            Some(_) => Some(PointEffect::AfterGap(self.value.clone())),
            None => None,
        };
        self.add(value, times, bounds);
        taken.unwrap_or(PointEffect::Newest {
            zero_at_ms: if self.born != born { times.began().map(Timestamp::as_millis) } else { None },
        })
    }

    /// The start and the time of the newest point.
    pub(crate) fn newest_interval(&self) -> Interval {
        PointTimes { start: self.start, time: self.time, received: self.seen, shown: self.seen }.interval()
    }

    /// Notes that the total counts from the start of this point.
    fn begin(&mut self, times: PointTimes) {
        self.born = if times.is_fresh() { times.shown } else { Timestamp::MIN };
        self.since_ms = times.interval().start_ms;
    }

    /// A total that is lower than before was reset.
    pub(crate) fn has_fallen(&self, value: &PointValue) -> bool {
        match (&self.value, value) {
            (SeriesValue::Number(old, _), new) => to_number(new).is_some_and(|new| new < *old),
            (SeriesValue::Histogram(old), PointValue::Histogram(new)) => new.count < old.count,
            (SeriesValue::Native(old), PointValue::Exponential(new)) => new.count < old.histogram.count,
            (SeriesValue::Summary(old), PointValue::Summary(new)) => new.count < old.count,
            _ => false,
        }
    }

    /// Replaces the value with a cumulative one.
    fn replace(&mut self, value: PointValue, table: &mut BoundsTable) {
        let old = std::mem::replace(&mut self.value, SeriesValue::Ended);
        self.value = next_value(value, old, table);
    }

    /// Adds a delta.
    fn add(&mut self, value: PointValue, times: PointTimes, table: &mut BoundsTable) {
        self.is_repeated = false;
        self.time = self.time.max(times.time);
        if self.value == SeriesValue::Ended {
            self.start = times.start;
            self.born = times.shown;
            self.since_ms = times.interval().start_ms;
            return self.replace(value, table);
        }
        match (&mut self.value, value) {
            (SeriesValue::Number(sum, _), step @ (PointValue::Int(_) | PointValue::Double(_))) => {
                *sum += to_number(&step).unwrap_or(0.0);
            }
            (SeriesValue::Histogram(old), PointValue::Histogram(step)) => {
                if *old.bounds.values == *step.bounds && !step.counts.is_empty() {
                    for (count, more) in old.counts.iter_mut().zip(&step.counts) {
                        *count = count.saturating_add(*more);
                    }
                    old.add_totals(step.count, step.sum);
                } else if step.counts.is_empty() && step.bounds.is_empty() && old.bounds.values.is_empty() {
                    old.add_totals(step.count, step.sum);
                    old.counts = [old.count].into();
                } else {
                    // Different buckets start a new histogram.
                    self.born = times.shown;
                    self.since_ms = times.interval().start_ms;
                    self.replace(PointValue::Histogram(step), table);
                }
            }
            // A missing value adds nothing.
            (_, PointValue::Missing) => {}
            (_, other) => {
                self.born = times.shown;
                self.since_ms = times.interval().start_ms;
                self.replace(other, table);
            }
        }
    }

    /// Keeps an exemplar of a point for scrapers.
    pub(crate) fn keep_exemplar(&mut self, exemplar: PointExemplar) {
        match &mut self.value {
            SeriesValue::Number(_, kept) => *kept = Some(Box::new(exemplar)),
            SeriesValue::Histogram(histogram) => histogram.keep_exemplar(exemplar),
            SeriesValue::Native(native) => {
                native.keep_exemplar(KeptExemplar { exemplar, is_failed: false, is_recorded: true });
            }
            SeriesValue::Ended | SeriesValue::Summary(_) => {}
        }
    }

    /// Memory that its buckets and texts take.
    pub(crate) fn bytes(&self) -> u64 {
        let value = match &self.value {
            SeriesValue::Ended | SeriesValue::Number(..) => 0,
            SeriesValue::Histogram(histogram) => histogram.counts.len() * 8 + size_of::<Histogram>(),
            SeriesValue::Native(native) => native.bytes(),
            SeriesValue::Summary(summary) => summary.quantiles.len() * 16 + size_of::<SummaryPoint>(),
        };
        let tally = self.tally.as_ref().map_or(0, |tally| tally.bytes());
        (self.labels.len() + value + tally + self.recorded.bytes()) as u64
    }
}

impl SeriesValue {
    /// The value before anything was counted.
    pub(crate) fn at_zero(&self) -> SeriesValue {
        match self {
            SeriesValue::Ended | SeriesValue::Summary(_) => SeriesValue::Ended,
            SeriesValue::Number(..) => SeriesValue::Number(0.0, None),
            SeriesValue::Histogram(histogram) => SeriesValue::Histogram(Box::new(Histogram {
                bounds: histogram.bounds.clone(),
                counts: vec![0; histogram.counts.len()].into(),
                count: 0,
                sum: histogram.sum.map(|_| 0.0),
                exemplars: Vec::new(),
            })),
            SeriesValue::Native(native) => {
                SeriesValue::Native(Box::new(Native { histogram: native.histogram.emptied(), ..Native::default() }))
            }
        }
    }
}

impl Histogram {
    fn add_totals(&mut self, count: u64, sum: Option<f64>) {
        self.count = self.count.saturating_add(count);
        self.sum = self.sum.zip(sum).map(|(sum, more)| sum + more);
    }

    pub(crate) fn keep_exemplar(&mut self, exemplar: PointExemplar) {
        let bucket = u32::try_from(self.bounds.bucket(exemplar.value)).unwrap_or(u32::MAX);
        let has_capacity = self.exemplars.len() < EXEMPLARS_MAX;
        match self.exemplars.iter_mut().find(|(other, _)| *other == bucket) {
            Some((_, kept)) => *kept = exemplar,
            None if has_capacity => self.exemplars.push((bucket, exemplar)),
            None => {}
        }
    }
}

/// The period that the points of a metric cover.
pub(crate) fn temporality_from_kind(kind: MetricKind) -> Temporality {
    match kind {
        MetricKind::Counter(temporality)
        | MetricKind::UpDownCounter(temporality)
        | MetricKind::Histogram(temporality) => temporality,
        MetricKind::Gauge | MetricKind::Summary => Temporality::Cumulative,
    }
}

/// The value of a single point. Reuses the unchanged parts of `old`, which it replaces.
fn next_value(value: PointValue, old: SeriesValue, table: &mut BoundsTable) -> SeriesValue {
    match value {
        PointValue::Missing => SeriesValue::Ended,
        PointValue::Int(_) | PointValue::Double(_) => {
            let exemplar = match old {
                SeriesValue::Number(_, exemplar) => exemplar,
                SeriesValue::Ended | SeriesValue::Histogram(_) | SeriesValue::Native(_) | SeriesValue::Summary(_) => {
                    None
                }
            };
            SeriesValue::Number(to_number(&value).unwrap_or(f64::NAN), exemplar)
        }
        PointValue::Histogram(point) => SeriesValue::Histogram(Box::new(explicit(*point, old, table))),
        PointValue::Exponential(histogram) => {
            SeriesValue::Native(Box::new(Native { histogram: *histogram, ..Native::default() }))
        }
        PointValue::Summary(point) => SeriesValue::Summary(point),
    }
}

/// A histogram with the bounds that its sender chose.
fn explicit(point: HistogramPoint, old: SeriesValue, table: &mut BoundsTable) -> Histogram {
    let HistogramPoint { count, sum, bounds, counts } = point;
    let (bounds, exemplars) = match old {
        SeriesValue::Histogram(old) if *old.bounds.values == *bounds => (old.bounds, old.exemplars),
        _ => (table.shared(&bounds), Vec::new()),
    };
    // Senders without buckets give the number of values, but not their distribution.
    let counts = if counts.is_empty() { vec![count] } else { counts };
    Histogram { bounds, counts: counts.into(), count, sum, exemplars }
}

fn to_number(value: &PointValue) -> Option<f64> {
    match value {
        PointValue::Int(number) => Some(numbers::from_int(*number)),
        PointValue::Double(number) => Some(*number),
        PointValue::Missing | PointValue::Histogram(_) | PointValue::Exponential(_) | PointValue::Summary(_) => None,
    }
}

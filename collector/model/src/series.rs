//! Series of metrics: labels, matchers, samples, and the interface between query languages and stores.
//!
//! Always true:
//! - a [`LabelSet`] is sorted by name, has each name once and no empty value, which means the same as no label;
//! - times are in milliseconds, as everywhere in Prometheus;
//! - a sample whose value is [`STALE`] says that its series ended there. It is a signalling NaN: carry it, never
//!   calculate with it. A series of histograms ends with the same float;
//! - one series may have floats at some times and histograms at others.
//!
//! Start at [`SeriesSource`].

use crate::histogram::NativeHistogram;
use crate::interruptible_regex::{InterruptibleRegex, Spend};
use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;

/// The label that holds the name of the metric.
pub const NAME_LABEL: &str = "__name__";

/// The marker that Prometheus writes where a series ends.
pub const STALE: f64 = f64::from_bits(0x7ff0_0000_0000_0002);

/// Whether a value is the marker for the end of a series.
pub fn is_stale(value: f64) -> bool {
    value.to_bits() == STALE.to_bits()
}

/// The labels that identify a series, including its name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct LabelSet(Arc<[(Arc<str>, Arc<str>)]>);

impl LabelSet {
    /// Takes labels in any order. If a name occurs twice, the last value wins.
    pub fn new(mut pairs: Vec<(Arc<str>, Arc<str>)>) -> LabelSet {
        pairs.reverse();
        pairs.sort_by(|left, right| left.0.cmp(&right.0));
        pairs.dedup_by(|later, earlier| later.0 == earlier.0);
        pairs.retain(|(_, value)| !value.is_empty());
        LabelSet(pairs.into())
    }

    /// The value of a label; empty when there is none.
    pub fn get(&self, name: &str) -> &str {
        self.value(name).map_or("", |value| value)
    }

    /// The value of a label.
    pub fn value(&self, name: &str) -> Option<&Arc<str>> {
        let index = self.0.binary_search_by(|(other, _)| (**other).cmp(name)).ok()?;
        Some(&self.0[index].1)
    }

    /// All labels by name.
    pub fn iter(&self) -> std::slice::Iter<'_, (Arc<str>, Arc<str>)> {
        self.0.iter()
    }

    /// Returns all labels by name, without copying them.
    pub fn shared_pairs(&self) -> Arc<[(Arc<str>, Arc<str>)]> {
        self.0.clone()
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl fmt::Debug for LabelSet {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_map().entries(self.0.iter().map(|(name, value)| (name, value))).finish()
    }
}

/// A condition on one label. A missing label counts as an empty text.
#[derive(Debug, Clone)]
pub struct LabelMatcher {
    /// Which label.
    pub name: Box<str>,
    /// What its value has to be.
    pub test: LabelTest,
    /// Inverts the test.
    pub is_negated: bool,
}

/// What a value has to be.
#[derive(Debug, Clone)]
pub enum LabelTest {
    /// Exactly this text.
    Equal(Box<str>),
    /// A text that an expression matches in full. The code that compiles the expression anchors it.
    Pattern(InterruptibleRegex),
}

impl LabelMatcher {
    /// Whether a value satisfies the matcher.
    pub fn matches(&self, value: &str) -> bool {
        let Ok(fits) = self.matches_reporting::<Infallible>(value, &|_| Ok(()));
        fits
    }

    /// Like [`LabelMatcher::matches`], for values of any length: an expression reports its work to `spend`.
    pub fn matches_reporting<E>(&self, value: &str, spend: Spend<'_, E>) -> Result<bool, E> {
        let fits = match &self.test {
            LabelTest::Equal(wanted) => **wanted == *value,
            LabelTest::Pattern(pattern) => pattern.is_match(value, spend)?,
        };
        Ok(fits != self.is_negated)
    }
}

/// Which series, and which of their samples.
#[derive(Debug, Clone, Default)]
pub struct SeriesSelection {
    /// A series must satisfy all of them.
    pub matchers: Vec<LabelMatcher>,
    /// The first time of a sample, in milliseconds.
    pub first_ms: i64,
    /// The last time, inclusive.
    pub last_ms: i64,
}

/// The evenly spaced windows in which the steps of a query look at samples. Each excludes its start and includes its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StepWindows {
    /// The end of any of them, in milliseconds.
    pub end_ms: i64,
    /// How much later each next one ends. It is positive.
    pub step_ms: i64,
    /// The length of each. They may overlap.
    pub length_ms: i64,
    /// Whether a step looks only at the newest sample of its window.
    pub needs_only_newest: bool,
}

/// A series that was found, and where its source has it.
#[derive(Debug, Clone)]
pub struct FoundSeries {
    /// Its labels.
    pub labels: LabelSet,
    /// Opaque except to the source.
    pub position: u64,
}

/// One sample.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Sample<'a> {
    /// In milliseconds.
    pub time_ms: i64,
    /// Since when the value counts, in milliseconds; 0 when that is not known.
    pub start_ms: i64,
    /// What was measured.
    pub value: SampleValue<'a>,
}

/// What a sample holds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum SampleValue<'a> {
    /// A number, or [`STALE`].
    Float(f64),
    /// A distribution.
    Histogram(&'a Arc<NativeHistogram>),
}

impl Sample<'_> {
    /// The start time that marks a delta histogram as a correction of the running total in its series. No sender can give it.
    ///
    /// Late spans and log records are stored as corrections at their own time. A negative correction takes them out of the
    /// step with which they joined the total. A store applies both when the series is read. The corrections of a counter
    /// have custom bounds and only a count.
    pub const CORRECTION_START_MS: i64 = -1;

    /// Corrections that add counts are stored at the last millisecond of a slot of this length.
    pub const CORRECTION_SLOT_MS: i64 = 15_000;

    /// The correction for a late delta of a sum, or of one line of a classic histogram. Its one bound tells it from the
    /// correction of a counted series. It is stored one millisecond before the sample that it changes or adds.
    pub fn delta_correction(count: f64) -> NativeHistogram {
        let layout = crate::BucketLayout::Custom([0.0].into());
        let reset_hint = crate::ResetHint::Delta;
        NativeHistogram { layout, reset_hint, count, ..NativeHistogram::default() }
    }

    /// A number without a start time.
    pub fn float(time_ms: i64, value: f64) -> Sample<'static> {
        Sample { time_ms, start_ms: 0, value: SampleValue::Float(value) }
    }
}

/// Samples of a series, ascending in time, one for each time.
///
/// `histograms` and `starts_ms` are either empty or as long as `times_ms`, so series without them cost nothing.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Samples {
    /// In milliseconds.
    pub times_ms: Vec<i64>,
    /// One value for each entry of `times_ms`; an ordinary NaN where the sample is a histogram.
    pub values: Vec<f64>,
    /// `None` where the sample is a float.
    pub histograms: Vec<Option<Arc<NativeHistogram>>>,
    /// [`Sample::start_ms`] of each sample.
    pub starts_ms: Vec<i64>,
    /// The times of the floats that are deltas, ascending. Only floats that are computed from delta histograms are.
    pub delta_times_ms: Vec<i64>,
}

impl Samples {
    /// Floats without start times.
    pub fn floats(times_ms: Vec<i64>, values: Vec<f64>) -> Samples {
        Samples { times_ms, values, ..Samples::default() }
    }

    /// Adds a float that is later than all other samples.
    pub fn push(&mut self, time_ms: i64, value: f64) {
        self.push_sample(Sample::float(time_ms, value));
    }

    /// Adds a sample that is later than all others.
    #[inline]
    pub fn push_sample(&mut self, sample: Sample<'_>) {
        let (value, histogram) = match sample.value {
            SampleValue::Float(value) => (value, None),
            SampleValue::Histogram(histogram) => (f64::NAN, Some(histogram.clone())),
        };
        if histogram.is_some() || !self.histograms.is_empty() {
            self.histograms.resize(self.times_ms.len(), None);
            self.histograms.push(histogram);
        }
        if sample.start_ms != 0 || !self.starts_ms.is_empty() {
            self.starts_ms.resize(self.times_ms.len(), 0);
            self.starts_ms.push(sample.start_ms);
        }
        self.times_ms.push(sample.time_ms);
        self.values.push(value);
    }

    /// The sample at a place below the length of `times_ms`.
    pub fn get(&self, index: usize) -> Sample<'_> {
        let value = match self.histograms.get(index) {
            Some(Some(histogram)) => SampleValue::Histogram(histogram),
            Some(None) | None => SampleValue::Float(self.values[index]),
        };
        Sample { time_ms: self.times_ms[index], start_ms: self.starts_ms.get(index).copied().unwrap_or(0), value }
    }

    /// All samples, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Sample<'_>> + ExactSizeIterator {
        (0..self.times_ms.len()).map(|index| self.get(index))
    }

    /// Keeps the first `length` samples.
    pub fn truncate(&mut self, length: usize) {
        self.times_ms.truncate(length);
        self.values.truncate(length);
        self.histograms.truncate(length);
        self.starts_ms.truncate(length);
        self.delta_times_ms.retain(|time_ms| self.times_ms.last().is_some_and(|last_ms| time_ms <= last_ms));
    }

    /// Removes all samples, and keeps the capacity.
    pub fn clear(&mut self) {
        self.truncate(0);
    }
}

/// One measured value that went into a series, with labels that lead to its trace.
#[derive(Debug, Clone, PartialEq)]
pub struct Exemplar {
    /// When it was measured, in milliseconds.
    pub time_ms: i64,
    /// The value.
    pub value: f64,
    /// Usually `trace_id` and `span_id`, in hexadecimal.
    pub labels: LabelSet,
}

/// Why series could not be read to their end.
#[derive(Debug, thiserror::Error)]
pub enum SeriesError {
    /// The query took too long, used too much memory, or was abandoned. The text names the limit.
    #[error("{0}")]
    Stopped(String),
    /// Stored samples cannot be read.
    #[error("{0}")]
    Damaged(String),
}

/// Can stop a query early. Called every few thousand samples, from every thread that works on the query.
pub trait QueryWatch: Sync {
    /// Reports the samples that were read or calculated since the last call. With 0 it checks the limits at once, for
    /// use before work of unknown length. It may yield to other queries, so do not call it with a lock that they or
    /// writers need.
    fn worked(&self, samples: usize) -> Result<(), SeriesError>;

    /// Reports additional bytes that are held until the query ends; a negative number releases some.
    fn holds(&self, bytes: isize) -> Result<(), SeriesError>;
}

/// A source of series: a store, a test, another server. It does not change during a query.
pub trait SeriesSource: Sync {
    /// The series that match and may have samples in the range, each label set once. Their order depends only on their
    /// labels; stores sort by them.
    fn find(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError>;

    /// Reads the samples of found series, passes them on in the order of `series`, and stops at the first error.
    /// Several threads may read different series of one [`SeriesSource::find`] at once. `selection` may cover a shorter
    /// range than the one that found them.
    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError>;

    /// Like [`SeriesSource::read`], but may leave out samples that no window needs.
    fn read_steps(
        &self,
        selection: &SeriesSelection,
        _windows: StepWindows,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        self.read(selection, series, watch, each)
    }
}

/// A writer's handle to a series. Opaque except to the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct SeriesNumber(pub u64);

/// Takes the samples of one tenant.
pub trait SeriesSink {
    /// Finds or creates the series with these labels. `None` when a new one exceeds a limit, which the store counts.
    fn series(&mut self, labels: &LabelSet) -> Option<SeriesNumber>;

    /// Takes a sample, in any order. False when the number is not known any more: ask for it again.
    fn append_sample(&mut self, series: SeriesNumber, sample: Sample<'_>) -> bool;

    /// Like [`SeriesSink::append_sample`], for a float without a start time.
    fn append(&mut self, series: SeriesNumber, time_ms: i64, value: f64) -> bool {
        self.append_sample(series, Sample::float(time_ms, value))
    }

    /// Takes an exemplar, in any order; a repeated one is kept once. False when the number is not known any more.
    fn append_exemplar(&mut self, series: SeriesNumber, exemplar: &Exemplar) -> bool;
}

//! Series during evaluation: a value for each step.

mod values;

use crate::meter::Size;
use crate::plan::LabelChoice;
use model::{LabelSet, NAME_LABEL, NativeHistogram, ResetHint, STALE, Sample, SampleValue, Samples, is_stale};
use std::sync::Arc;

pub(crate) use values::{Element, Histograms, Values, size_of_histograms};

/// Marks a step where a series has no value. Stale markers never come out of a selector, and no calculation makes one.
pub(crate) const GAP: f64 = STALE;

pub(crate) fn is_gap(value: f64) -> bool {
    is_stale(value)
}

/// A series over the steps of a query.
#[derive(Debug, Clone)]
pub(crate) struct Row {
    pub(crate) labels: LabelSet,
    /// The metric name no longer applies, and is removed at the end.
    pub(crate) loses_name: bool,
    /// One for each step; NaN where it is a histogram.
    pub(crate) values: Vec<f64>,
    /// A gap in `values` hides the histogram of its step, so filters need not know of them.
    pub(crate) histograms: Histograms,
}

/// The memory of a series without its values: itself, its entries in lists, and two pointers for each label.
const ROW_BYTES: usize = 64;
const LABEL_BYTES: usize = 40;
/// Texts of usual length are those of the source, which all rows share. Longer ones count: functions may have made them.
const SHARED_TEXT_BYTES: usize = 48;

/// The memory of labels.
pub(crate) fn size_of_labels(labels: &LabelSet) -> usize {
    ROW_BYTES
        + labels
            .iter()
            .map(|(name, value): &(Arc<str>, Arc<str>)| {
                LABEL_BYTES + (name.len() + value.len()).saturating_sub(SHARED_TEXT_BYTES)
            })
            .sum::<usize>()
}

impl Row {
    pub(crate) fn new(labels: LabelSet, loses_name: bool, values: impl Into<Values>) -> Row {
        let Values { floats, histograms } = values.into();
        Row { labels, loses_name, values: floats, histograms }
    }

    pub(crate) fn set_values(&mut self, values: Values) {
        self.values = values.floats;
        self.histograms = values.histograms;
    }

    /// Moves its values into a row with the same labels.
    pub(crate) fn take(&mut self) -> Row {
        let values = std::mem::take(&mut self.values);
        let histograms = std::mem::take(&mut self.histograms);
        Row { labels: self.labels.clone(), loses_name: self.loses_name, values, histograms }
    }

    /// The value of a step, which may be [`GAP`].
    pub(crate) fn at(&self, step: usize) -> SampleValue<'_> {
        match self.histograms.get(step) {
            Some(Some(histogram)) if !is_gap(self.values[step]) => SampleValue::Histogram(histogram),
            _ => SampleValue::Float(self.values[step]),
        }
    }

    pub(crate) fn has_histograms(&self) -> bool {
        self.histograms.iter().zip(&self.values).any(|(histogram, value)| histogram.is_some() && !is_gap(*value))
    }

    /// Takes out the histograms that are not hidden, and leaves gaps.
    pub(crate) fn take_histograms(&mut self) -> Histograms {
        let mut histograms = std::mem::take(&mut self.histograms);
        for (histogram, value) in histograms.iter_mut().zip(&mut self.values) {
            if is_gap(*value) {
                *histogram = None;
            } else if histogram.is_some() {
                *value = GAP;
            }
        }
        histograms
    }

    /// Its memory.
    pub(crate) fn size(&self) -> Size {
        Size { samples: self.values.len() + self.histograms_size(), bytes: size_of_labels(&self.labels) }
    }

    /// The memory of its histograms, in samples.
    pub(crate) fn histograms_size(&self) -> usize {
        size_of_histograms(&self.histograms)
    }

    pub(crate) fn size_of_all(rows: &[Row]) -> Size {
        rows.iter().map(Row::size).sum()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.values.iter().all(|&value| is_gap(value))
    }
}

/// Some neighbouring samples of a series. The lists are those of [`Samples`]: the last three may be empty.
#[derive(Clone, Copy)]
pub(crate) struct Stretch<'s> {
    pub(crate) times_ms: &'s [i64],
    pub(crate) values: &'s [f64],
    pub(crate) histograms: &'s [Option<Arc<NativeHistogram>>],
    pub(crate) starts_ms: &'s [i64],
    pub(crate) delta_times_ms: &'s [i64],
}

impl<'s> Stretch<'s> {
    pub(crate) fn from_samples(samples: &'s Samples) -> Stretch<'s> {
        let Samples { times_ms, values, histograms, starts_ms, delta_times_ms } = samples;
        Stretch { times_ms, values, histograms, starts_ms, delta_times_ms }
    }

    /// Those from `first_ms` to `last_ms`.
    pub(crate) fn between(self, first_ms: i64, last_ms: i64) -> Stretch<'s> {
        let low = self.times_ms.partition_point(|&time| time < first_ms);
        let high = self.times_ms.partition_point(|&time| time <= last_ms).max(low);
        Stretch {
            times_ms: &self.times_ms[low..high],
            values: &self.values[low..high],
            histograms: self.histograms.get(low..high).unwrap_or_default(),
            starts_ms: self.starts_ms.get(low..high).unwrap_or_default(),
            delta_times_ms: self.delta_times_ms,
        }
    }

    pub(crate) fn get(self, position: usize) -> Sample<'s> {
        let histogram = self.histograms.get(position).and_then(Option::as_ref);
        let value = histogram.map_or(SampleValue::Float(self.values[position]), SampleValue::Histogram);
        Sample { time_ms: self.times_ms[position], start_ms: self.start_ms(position), value }
    }

    /// `None` where the sample is a float.
    pub(crate) fn histogram(self, position: usize) -> Option<&'s NativeHistogram> {
        self.histograms.get(position)?.as_deref()
    }

    /// 0 where it is not known.
    pub(crate) fn start_ms(self, position: usize) -> i64 {
        self.starts_ms.get(position).copied().unwrap_or(0)
    }

    /// Whether a sample holds only what was added since the one before it.
    pub(crate) fn is_delta(self, position: usize) -> bool {
        match self.histogram(position) {
            Some(histogram) => histogram.reset_hint == ResetHint::Delta,
            None => self.delta_times_ms.binary_search(&self.times_ms[position]).is_ok(),
        }
    }

    /// Whether start times or deltas may show resets that the floats do not.
    pub(crate) fn has_starts(self) -> bool {
        !self.starts_ms.is_empty() || !self.delta_times_ms.is_empty()
    }

    /// The memory of the samples, in values.
    pub(crate) fn size(self) -> usize {
        self.values.len() * 2 + self.starts_ms.len() + self.delta_times_ms.len() + size_of_histograms(self.histograms)
    }

    /// Copies the samples at the places that `keeps` accepts.
    pub(crate) fn filtered(self, keeps: impl Fn(usize) -> bool) -> Samples {
        fn kept<T: Clone>(all: &[T], keeps: impl Fn(usize) -> bool) -> Vec<T> {
            let mut kept = Vec::with_capacity(all.len());
            kept.extend(all.iter().enumerate().filter(|(index, _)| keeps(*index)).map(|(_, element)| element.clone()));
            kept
        }
        Samples {
            times_ms: kept(self.times_ms, &keeps),
            values: kept(self.values, &keeps),
            histograms: kept(self.histograms, &keeps),
            starts_ms: kept(self.starts_ms, &keeps),
            delta_times_ms: self.delta_times_ms.to_vec(),
        }
    }

    /// Looks at every value, which is faster than to stop at the first marker.
    pub(crate) fn has_stale(self) -> bool {
        self.values.iter().fold(false, |known, &value| known | is_stale(value))
    }

    /// The samples without the marks that end a series, if it has any: ranges do not see them.
    pub(crate) fn without_stale(self) -> Option<Samples> {
        self.has_stale().then(|| self.filtered(|index| !is_stale(self.values[index])))
    }
}

/// The moments that values are calculated for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Grid {
    pub(crate) first_ms: i64,
    pub(crate) step_ms: i64,
    /// At least one.
    pub(crate) count: usize,
}

impl Grid {
    pub(crate) fn one(time_ms: i64) -> Grid {
        Grid { first_ms: time_ms, step_ms: 1, count: 1 }
    }

    pub(crate) fn time(&self, step: usize) -> i64 {
        self.first_ms + self.step_ms * i64::try_from(step).expect("steps are counted in i64")
    }

    pub(crate) fn last_ms(&self) -> i64 {
        self.time(self.count - 1)
    }
}

/// Numbers without labels, one for each step.
#[derive(Debug, Clone)]
pub(crate) enum Numbers {
    Same(f64),
    Each(Vec<f64>),
}

impl Numbers {
    pub(crate) fn at(&self, step: usize) -> f64 {
        match self {
            Numbers::Same(value) => *value,
            Numbers::Each(values) => values[step],
        }
    }

    pub(crate) fn combine(self, other: Numbers, of: impl Fn(f64, f64) -> f64) -> Numbers {
        match (self, other) {
            (Numbers::Same(left), Numbers::Same(right)) => Numbers::Same(of(left, right)),
            (Numbers::Each(mut values), other) => {
                for (step, value) in values.iter_mut().enumerate() {
                    *value = of(*value, other.at(step));
                }
                Numbers::Each(values)
            }
            (left, Numbers::Each(mut values)) => {
                for (step, value) in values.iter_mut().enumerate() {
                    *value = of(left.at(step), *value);
                }
                Numbers::Each(values)
            }
        }
    }
}

/// The name, and what Prometheus says of a metric as a whole: it is gone after a calculation.
const METRIC_LABELS: [&str; 3] = [NAME_LABEL, "__type__", "__unit__"];

/// The labels that stay when a series is no longer that metric.
pub(crate) fn without_name(labels: &LabelSet) -> LabelSet {
    if METRIC_LABELS.iter().all(|name| labels.value(name).is_none()) {
        return labels.clone();
    }
    keep(labels, |name| !METRIC_LABELS.contains(&name))
}

pub(crate) fn keep(labels: &LabelSet, keeps: impl Fn(&str) -> bool) -> LabelSet {
    LabelSet::new(labels.iter().filter(|(name, _)| keeps(name)).cloned().collect())
}

/// Copies the labels and sets some of them; an empty value removes a label.
pub(crate) fn with_labels(labels: &LabelSet, set: impl Iterator<Item = (Arc<str>, Arc<str>)>) -> LabelSet {
    LabelSet::new(labels.iter().cloned().chain(set).collect())
}

/// Like `with_labels`, for one label.
pub(crate) fn with_label(labels: &LabelSet, name: &Arc<str>, value: &str) -> LabelSet {
    with_labels(labels, std::iter::once((name.clone(), value.into())))
}

/// The labels that a list chooses; a list of exceptions takes the name away as well.
pub(crate) fn chosen(labels: &LabelSet, choice: &LabelChoice) -> LabelSet {
    if choice.is_without {
        keep(labels, |name| name != NAME_LABEL && !choice.lists(name))
    } else {
        keep(labels, |name| choice.lists(name))
    }
}

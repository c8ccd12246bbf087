//! Series during evaluation: a value for each step.

use crate::evaluate::meter::Size;
use crate::plan::LabelChoice;
use model::{LabelSet, NAME_LABEL, STALE, Samples, is_stale};
use std::sync::Arc;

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
    /// One for each step.
    pub(crate) values: Vec<f64>,
}

/// The memory of a series without its values: itself, its entries in lists, and two pointers for each label.
const ROW_BYTES: usize = 64;
const LABEL_BYTES: usize = 40;
/// Texts of usual length are those of the source, which all rows share. Longer ones count: functions may have made them.
const SHARED_TEXT_BYTES: usize = 48;

/// The memory of labels.
pub(crate) fn size_of_labels(labels: &LabelSet) -> usize {
    let size = |(name, value): &(Arc<str>, Arc<str>)| {
        LABEL_BYTES + (name.len() + value.len()).saturating_sub(SHARED_TEXT_BYTES)
    };
    ROW_BYTES + labels.iter().map(size).sum::<usize>()
}

impl Row {
    /// Its memory.
    pub(crate) fn size(&self) -> Size {
        Size { samples: self.values.len(), bytes: size_of_labels(&self.labels) }
    }

    pub(crate) fn size_of_all(rows: &[Row]) -> Size {
        rows.iter().map(Row::size).sum()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.values.iter().all(|&value| is_gap(value))
    }
}

/// Some neighbouring samples of a series.
#[derive(Clone, Copy)]
pub(crate) struct Stretch<'s> {
    pub(crate) times_ms: &'s [i64],
    pub(crate) values: &'s [f64],
}

impl<'s> Stretch<'s> {
    pub(crate) fn of(samples: &'s Samples) -> Stretch<'s> {
        Stretch { times_ms: &samples.times_ms, values: &samples.values }
    }

    /// Those from `first_ms` to `last_ms`.
    pub(crate) fn between(self, first_ms: i64, last_ms: i64) -> Stretch<'s> {
        let low = self.times_ms.partition_point(|&time| time < first_ms);
        let high = self.times_ms.partition_point(|&time| time <= last_ms).max(low);
        Stretch { times_ms: &self.times_ms[low..high], values: &self.values[low..high] }
    }

    /// Looks at every value, which is faster than to stop at the first marker.
    pub(crate) fn has_stale(self) -> bool {
        self.values.iter().fold(false, |known, &value| known | is_stale(value))
    }

    /// The samples without the marks that end a series, if it has any: ranges do not see them.
    pub(crate) fn without_stale(self) -> Option<Samples> {
        if !self.has_stale() {
            return None;
        }
        let mut kept = Samples::default();
        let pairs = self.times_ms.iter().zip(self.values);
        pairs.filter(|(_, value)| !is_stale(**value)).for_each(|(&time, &value)| kept.push(time, value));
        Some(kept)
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
            (Numbers::Same(one), Numbers::Same(other)) => Numbers::Same(of(one, other)),
            (Numbers::Each(mut values), other) => {
                values.iter_mut().enumerate().for_each(|(step, value)| *value = of(*value, other.at(step)));
                Numbers::Each(values)
            }
            (one, Numbers::Each(mut values)) => {
                values.iter_mut().enumerate().for_each(|(step, value)| *value = of(one.at(step), *value));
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
    let is_listed = |name: &str| choice.lists(name);
    if choice.is_without {
        keep(labels, |name| name != NAME_LABEL && !is_listed(name))
    } else {
        keep(labels, is_listed)
    }
}

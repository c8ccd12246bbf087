//! The values of one series over time, as runs of equal samples. The state of an object seldom changes, so most have one run.
//!
//! Start at [`Timeline::stretches`].

use crate::limits::{LOOKBACK_MS, MINUTE_MS};
use crate::object::{container_labels, matcher, matchers_of};
use measurements::{Detail, Form, Source, Subject};
use model::{LabelSet, Samples, is_stale};

/// Consecutive samples with one value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Run {
    pub(crate) first_ms: i64,
    pub(crate) last_ms: i64,
    pub(crate) value: f64,
}

/// Consecutive samples that meet a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stretch {
    pub(crate) first_ms: i64,
    pub(crate) last_ms: i64,
}

/// A series, or several that follow each other for one object.
#[derive(Debug, Clone)]
pub(crate) struct Timeline {
    /// At least one, ascending.
    pub(crate) runs: Vec<Run>,
    /// The time between its last two samples.
    pub(crate) interval_ms: i64,
    /// A scrape has marked its end.
    pub(crate) is_closed: bool,
    /// Those of the latest series.
    pub(crate) labels: LabelSet,
    pub(crate) source: &'static Source,
}

impl Stretch {
    pub(crate) fn length_ms(self) -> i64 {
        self.last_ms - self.first_ms
    }

    pub(crate) fn overlaps(self, other: Stretch) -> bool {
        self.first_ms <= other.last_ms && other.first_ms <= self.last_ms
    }

    /// The part that is also in `other`; its length is negative if there is none.
    pub(crate) fn within(self, other: Stretch) -> Stretch {
        Stretch { first_ms: self.first_ms.max(other.first_ms), last_ms: self.last_ms.min(other.last_ms) }
    }

    /// Cuts it at those of the times that are inside it.
    pub(crate) fn split_at(self, times_ms: &[i64]) -> Vec<Stretch> {
        let mut starts_ms: Vec<i64> =
            times_ms.iter().copied().filter(|ms| self.first_ms < *ms && *ms <= self.last_ms).collect();
        starts_ms.push(self.first_ms);
        starts_ms.sort_unstable();
        let ends_ms = starts_ms.iter().skip(1).map(|next_ms| next_ms - 1).chain([self.last_ms]);
        starts_ms.iter().zip(ends_ms).map(|(first_ms, last_ms)| Stretch { first_ms: *first_ms, last_ms }).collect()
    }

    /// The last `length_ms` of it.
    pub(crate) fn tail(self, length_ms: i64) -> Stretch {
        Stretch { first_ms: self.first_ms.max(self.last_ms.saturating_sub(length_ms)), ..self }
    }
}

impl Timeline {
    /// `None` if the samples give no value.
    pub(crate) fn new(source: &'static Source, labels: &LabelSet, samples: &Samples) -> Option<Timeline> {
        let mut runs: Vec<Run> = Vec::new();
        let mut previous: Option<(i64, f64)> = None;
        let mut interval_ms = MINUTE_MS;
        let mut is_closed = false;
        for (&time_ms, &sample) in samples.times_ms.iter().zip(&samples.values) {
            if !sample.is_finite() {
                is_closed = is_stale(sample);
                continue;
            }
            let earlier = previous.replace((time_ms, sample));
            let was_closed = std::mem::take(&mut is_closed);
            if let Some((earlier_ms, _)) = earlier {
                interval_ms = (time_ms - earlier_ms).min(LOOKBACK_MS);
            }
            let value = match (source.form, earlier) {
                (Form::Gauge | Form::Limit | Form::ShareOf(_) | Form::Expression(_), _) => sample,
                (Form::Code(code), _) => f64::from(u8::from(sample == code)),
                (Form::Rate(divisor), Some((earlier_ms, total))) if sample >= total => {
                    (sample - total) * 1_000.0 / (time_ms - earlier_ms) as f64 / divisor
                }
                (Form::Rate(_), _) => continue,
            };
            match runs.last_mut() {
                Some(run) if run.value == value && !was_closed && time_ms - run.last_ms <= LOOKBACK_MS => {
                    run.last_ms = time_ms;
                }
                _ => runs.push(Run { first_ms: time_ms, last_ms: time_ms, value }),
            }
        }
        if runs.is_empty() {
            return None;
        }
        Some(Timeline { runs, interval_ms, is_closed, labels: labels.clone(), source })
    }

    /// From its first sample to its last.
    pub(crate) fn extent(&self) -> Stretch {
        Stretch { first_ms: self.runs[0].first_ms, last_ms: self.last().last_ms }
    }

    pub(crate) fn last(&self) -> Run {
        self.runs[self.runs.len() - 1]
    }

    /// The value of the latest sample up to a time.
    pub(crate) fn value_at(&self, time_ms: i64) -> Option<f64> {
        let after = self.runs.partition_point(|run| run.first_ms <= time_ms);
        let run = self.runs.get(after.checked_sub(1)?)?;
        (time_ms - run.last_ms <= LOOKBACK_MS).then_some(run.value)
    }

    /// The times in which its values meet a condition. A few lost samples do not interrupt one.
    pub(crate) fn stretches(&self, is_met: impl Fn(f64) -> bool) -> Vec<Stretch> {
        let mut stretches: Vec<Stretch> = Vec::new();
        let mut was_met = false;
        for run in &self.runs {
            let meets = is_met(run.value);
            match stretches.last_mut() {
                Some(open) if meets && was_met && run.first_ms - open.last_ms <= LOOKBACK_MS => {
                    open.last_ms = run.last_ms
                }
                _ if meets => stretches.push(Stretch { first_ms: run.first_ms, last_ms: run.last_ms }),
                _ => {}
            }
            was_met = meets;
        }
        stretches
    }

    /// The times in which it is 1 or more.
    pub(crate) fn times_true(&self) -> Vec<Stretch> {
        self.stretches(|value| value >= 1.0)
    }

    /// The times at which its value has risen.
    pub(crate) fn rises(&self) -> impl Iterator<Item = i64> {
        self.runs.windows(2).filter(|pair| pair[1].value > pair[0].value).map(|pair| pair[1].first_ms)
    }

    /// Calculates with two series of one sender, wherever both have samples. `None` if there is no such time.
    pub(crate) fn combine(&self, other: &Timeline, calculate: impl Fn(f64, f64) -> f64) -> Option<Timeline> {
        let mut runs = Vec::new();
        let mut ours = self.runs.iter().peekable();
        let mut others = other.runs.iter().peekable();
        while let (Some(left), Some(right)) = (ours.peek(), others.peek()) {
            let first_ms = left.first_ms.max(right.first_ms);
            let last_ms = left.last_ms.min(right.last_ms);
            if first_ms <= last_ms {
                runs.push(Run { first_ms, last_ms, value: calculate(left.value, right.value) });
            }
            if left.last_ms <= right.last_ms {
                ours.next();
            } else {
                others.next();
            }
        }
        if runs.is_empty() {
            return None;
        }
        Some(Timeline { runs, labels: self.labels.clone(), ..*self })
    }

    /// Continues with a series of the same object that began later: a new run of a container, a new pod of the exporter,
    /// or a copy from a second Prometheus. The later one counts from its start, unless it ends earlier.
    pub(crate) fn continue_with(&mut self, later: Timeline) {
        let start_ms = later.extent().first_ms;
        if later.extent().last_ms + later.interval_ms < self.extent().last_ms {
            return;
        }
        let mut runs = std::mem::take(&mut self.runs);
        runs.retain(|run| run.first_ms < start_ms);
        if let Some(last) = runs.last_mut() {
            last.last_ms = last.last_ms.min(start_ms - 1);
        }
        runs.extend(later.runs);
        *self = Timeline { runs, ..later };
    }

    /// The PromQL for its object. It also selects its container, mount point or condition.
    pub(crate) fn query(&self) -> String {
        let mut matchers = matchers_of(self.source, &self.labels);
        if self.source.subject == Subject::Container {
            matchers.extend(matcher(&self.labels, container_labels(self.source.sender().vocabulary)));
        }
        if let Detail::Label(label) = self.source.detail {
            matchers.extend(matcher(&self.labels, &[label]));
        }
        self.source.query(&matchers)
    }
}

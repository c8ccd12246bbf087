//! Tells apart processes that write the same series, by their start times.
//!
//! Replicas whose resources are equal, as with the default resource of Go's SDK, send their totals under the same
//! labels. Each step from one total to the other would count as an increase or a restart. The first writer keeps the
//! series; each other one gets a series of its own, whose label `outrigger_writer` holds its start time.
//!
//! Gauges and deltas are not told apart: a gauge has no reliable start, and deltas add up correctly.
//!
//! Start at [`Table::writer`].

use crate::labels::{pairs, unescaped, with_label};
use crate::limits::{FRESH, START_JITTER_MS, TWO_WRITERS_SHOWN_FOR, TWO_WRITERS_SHOWN_MAX, WRITERS_MAX};
use crate::series::{PointTimes, Series, SeriesValue, temporality_from_kind};
use crate::starts::{Interval, StartWatch};
use crate::table::Table;
use basics::Timestamp;
use model::{MetricKind, PointValue, Temporality};
use std::collections::{BTreeMap, HashMap};

/// The label of a further writer's series: its start in milliseconds since 1970.
const WRITER_LABEL: &str = "outrigger_writer";

/// The series of a tenant that have more than one writer.
#[derive(Debug, Default)]
pub(crate) struct Writers {
    /// By the slot of a series, the start and slot of each further writer.
    others: HashMap<u32, Vec<(i64, u32)>>,
    /// The jobs whose processes recently took turns.
    jobs: BTreeMap<Box<str>, TwoWriters>,
    /// Points that went to the series of a further writer.
    pub(crate) points: u64,
}

/// A job whose replicas write the same series, because their resources do not tell them apart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TwoWriters {
    /// Its label `job`; empty for none.
    pub job: Box<str>,
    /// One of its metrics.
    pub metric: Box<str>,
    /// When they last took turns.
    pub seen: Timestamp,
    is_reported: bool,
}

impl Writers {
    /// Forgets evicted series.
    pub(crate) fn sweep(&mut self, is_there: impl Fn(u32) -> bool) {
        self.others.retain(|first, others| {
            others.retain(|(_, index)| is_there(*index));
            is_there(*first) && !others.is_empty()
        });
    }

    /// Forgets jobs that have one writer again.
    pub(crate) fn expire(&mut self, now: Timestamp) {
        self.jobs.retain(|_, found| found.seen >= now.saturating_sub(TWO_WRITERS_SHOWN_FOR));
    }

    /// True while further writers are found through this series. Without it, one of them would move there and count its
    /// total again.
    pub(crate) fn has_others(&self, first: u32) -> bool {
        self.others.contains_key(&first)
    }

    pub(crate) fn jobs(&self) -> impl Iterator<Item = &TwoWriters> {
        self.jobs.values()
    }

    /// The jobs that no earlier call has returned.
    pub(crate) fn updates(&mut self) -> Vec<TwoWriters> {
        let new = self
            .jobs
            .values_mut()
            .filter_map(|found| (!std::mem::replace(&mut found.is_reported, true)).then(|| found.clone()));
        new.collect()
    }
}

impl Table {
    /// The slot for a point of the series at `first`, and the times to take it with. `None` when a limit prevents a
    /// series for its writer.
    #[inline]
    pub(crate) fn writer(
        &mut self,
        first: u32,
        kind: MetricKind,
        value: &PointValue,
        times: PointTimes,
    ) -> Option<(u32, PointTimes)> {
        let series = self.series.get(first)?;
        let is_total = kind != MetricKind::Gauge && temporality_from_kind(kind) == Temporality::Cumulative;
        if times.start == series.start || !is_total {
            return Some((first, times));
        }
        let point = times.interval();
        if let Some(index) = self.known_writer(first, point.start_ms, kind, value) {
            self.note_turn(first, index, times.received);
            return Some((index, times));
        }
        let source = self.sources.get(series.source).map_or("", |source| &source.labels);
        let has_instance = pairs(source).any(|(name, _)| name == "instance");
        if !is_of_another(series, point, has_fallen(series, kind, value), has_instance) {
            return Some((first, times));
        }
        // A writer that a newer one has displaced must not count its total again from 0.
        let is_returning = point.start_ms < series.newest_interval().start_ms
            && !matches!(series.starts, StartWatch::Unknown | StartWatch::Steady);
        let index = self.add_writer(first, point.start_ms)?;
        let is_new = self.series.get(index).is_some_and(|series| series.value == SeriesValue::Ended);
        Some((index, if is_returning && is_new { PointTimes { start: 0, ..times } } else { times }))
    }

    /// Finds the further writers again after a restore, by their label.
    pub(crate) fn find_writers(&mut self) {
        let mut others: HashMap<u32, Vec<(i64, u32)>> = HashMap::new();
        for (index, series) in self.series.iter().filter(|(_, series)| series.labels.contains(WRITER_LABEL)) {
            let start = pairs(&series.labels).find(|(name, _)| *name == WRITER_LABEL);
            let first = self.find_series(series.family, series.source, &with_label(&series.labels, WRITER_LABEL, ""));
            if let Some((first, start_ms)) = first.zip(start.and_then(|(_, start)| start.parse().ok())) {
                others.entry(first).or_default().push((start_ms, index));
            }
        }
        self.writers.others = others;
    }

    /// The series of the further writer that has this start, or had it give or take the jitter.
    fn known_writer(&self, first: u32, start_ms: i64, kind: MetricKind, value: &PointValue) -> Option<u32> {
        let others = self.writers.others.get(&first)?;
        let first_start_ms = self.series.get(first)?.newest_interval().start_ms;
        let distance = |other_ms: i64| other_ms.saturating_sub(start_ms).saturating_abs();
        others
            .iter()
            .filter(|(other_ms, index)| {
                *other_ms == start_ms
                    || (distance(*other_ms) <= START_JITTER_MS
                        && distance(first_start_ms) > START_JITTER_MS
                        && self.series.get(*index).is_some_and(|series| !has_fallen(series, kind, value)))
            })
            .min_by_key(|(other_ms, _)| distance(*other_ms))
            .map(|(_, index)| *index)
    }

    fn add_writer(&mut self, first: u32, start_ms: i64) -> Option<u32> {
        if self.writers.others.get(&first).is_some_and(|others| others.len() >= WRITERS_MAX) {
            self.left_out.over_limit += 1;
            return None;
        }
        let series = self.series.get(first)?;
        let labels = with_label(&series.labels, WRITER_LABEL, &start_ms.to_string());
        let index = self.series_in(series.family, series.source, labels)?;
        self.writers.others.entry(first).or_default().push((start_ms, index));
        self.writers.points += 1;
        Some(index)
    }

    /// Notes the job if another writer has sent since this one last did.
    fn note_turn(&mut self, first: u32, writer: u32, now: Timestamp) {
        self.writers.points += 1;
        let Some(series) = self.series.get(writer) else { return };
        let others = self.writers.others.get(&first).into_iter().flatten().map(|(_, index)| *index);
        let has_sent = |index| index != writer && self.series.get(index).is_some_and(|other| other.seen >= series.seen);
        let named = self.families.get(series.family).zip(self.sources.get(series.source));
        let Some((family, source)) = named else { return };
        if !others.chain([first]).any(has_sent) {
            return;
        }
        let job = pairs(&source.labels).find(|(name, _)| *name == "job").map_or("", |(_, job)| job);
        let job = unescaped(job);
        let jobs = &mut self.writers.jobs;
        if let Some(found) = jobs.get_mut(&*job) {
            found.seen = now;
        } else if jobs.len() < TWO_WRITERS_SHOWN_MAX {
            let found = TwoWriters { job: job.into(), metric: family.name.clone(), seen: now, is_reported: false };
            jobs.insert(found.job.clone(), found);
        }
    }
}

fn has_fallen(series: &Series, kind: MetricKind, value: &PointValue) -> bool {
    !matches!(kind, MetricKind::UpDownCounter(_)) && series.has_fallen(value)
}

/// Whether a point with another start comes from a second process, and not from a restart or a sender that moves its
/// start.
fn is_of_another(series: &Series, point: Interval, has_fallen: bool, has_instance: bool) -> bool {
    let before = series.newest_interval();
    let follows = point.start_ms >= before.time_ms - START_JITTER_MS;
    let is_of_earlier_run = point.time_ms <= before.start_ms;
    if before.start_ms == 0 || point.start_ms == 0 || follows || is_of_earlier_run {
        return false;
    }
    let moved_ms = point.start_ms - before.start_ms;
    // Replicas often start within the jitter of each other, but then they also send together. One writer does not,
    // and its total does not fall.
    if moved_ms.abs() <= START_JITTER_MS {
        let sends_together = (point.time_ms - before.time_ms).abs() <= START_JITTER_MS;
        return moved_ms != 0 && (sends_together || (has_fallen && point.time_ms >= before.time_ms));
    }
    let moves_along = (moved_ms - (point.time_ms - before.time_ms)).abs() <= START_JITTER_MS;
    if moved_ms < 0 {
        return !moves_along || series.starts == StartWatch::Steady;
    }
    let is_recent = u128::from(before.time_ms.abs_diff(point.start_ms)) <= FRESH.as_millis();
    match series.starts {
        // The successor of an instance may start before that has sent its last point.
        _ if is_recent && has_instance => false,
        // Without an instance these may be replicas, which send in the order and at the distance of their starts.
        StartWatch::Moving if moves_along && has_instance => false,
        _ if has_fallen => true,
        // A start that was long ago and moves once was corrected.
        StartWatch::Steady => is_recent,
        StartWatch::Unknown | StartWatch::Restarted => !moves_along,
        StartWatch::Moving | StartWatch::Suspected { .. } => false,
    }
}

#[cfg(test)]
mod tests;

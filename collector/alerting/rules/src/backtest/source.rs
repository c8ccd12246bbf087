//! The results of a rule at many times, over the stored series and those that recording rules would have written.
//!
//! A selector that names a recorded metric makes its rules run over just the range that it reads. Their stored history
//! is not used: it may be missing, or come from an earlier version of the rule. Only a rule that reads its own metric
//! sees that history.

use super::{Archive, parse_rules, step_times};
use crate::error::RuleError;
use crate::file::RuleFile;
use crate::limits::{BACKTEST_DEPTH_MAX, BACKTEST_RECORDING_LEVELS, BACKTEST_SUMMARY_CHARS_MAX};
use crate::rule::{RuleKind, RuleQuery};
use crate::search::{KnownGroups, Search, Table};
use basics::millis;
use model::{FoundSeries, LabelMatcher, LabelSet, LabelTest, NAME_LABEL, QueryWatch, STALE, Samples, SeriesError};
use model::{SeriesSelection, SeriesSource};
use parking_lot::{Mutex, MutexGuard};
use promql::{Alone, Engine, LEVELS_MAX, Series, Steps, Value};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The memory of a sample in a list that grows by doubling.
const SAMPLE_BYTES: usize = 32;
/// The memory of a label without its texts.
const LABEL_BYTES: usize = 128;

pub(super) struct BacktestSource<'a> {
    files: &'a [RuleFile],
    archive: &'a dyn Archive,
    stored: Engine<'a>,
    /// The recorded metrics that are being computed, the outermost first.
    within: Vec<&'a str>,
    /// The levels of the queries that are being evaluated inside each other, on one stack.
    levels: usize,
    /// The recorded series that were found, by their places.
    computed: Mutex<Vec<Arc<Samples>>>,
    /// The selectors that were looked up, and whether each matched a series.
    selectors: Mutex<BTreeMap<String, bool>>,
}

impl<'a> BacktestSource<'a> {
    pub(super) fn new(files: &'a [RuleFile], archive: &'a dyn Archive, stored: Engine<'a>) -> BacktestSource<'a> {
        BacktestSource {
            files,
            archive,
            stored,
            within: Vec::new(),
            levels: 0,
            computed: Mutex::default(),
            selectors: Mutex::default(),
        }
    }

    /// The selectors of the query, and whether each matched a series.
    pub(super) fn into_selectors(self) -> BTreeMap<String, bool> {
        self.selectors.into_inner()
    }

    /// The series of a query, each with its samples at these steps.
    pub(super) fn series(&mut self, query: &RuleQuery, steps: Steps) -> Result<Vec<Series>, RuleError> {
        let query = match query {
            RuleQuery::Records(search) => return self.rows(search, steps),
            RuleQuery::Logs(metric) => {
                let Some(records) = self.archive.records() else { return Ok(Vec::new()) };
                let series = records.log_metric(metric, steps)?.series;
                return self.hold(series.iter().map(series_bytes).sum()).map(|()| series);
            }
            RuleQuery::Metrics(query) => query,
        };
        self.levels += query.levels();
        if self.levels > LEVELS_MAX {
            return Err(RuleError::Limit(format!(
                "with its recording rules expanded, the query is nested more than {LEVELS_MAX} levels deep"
            )));
        }
        match (Engine { source: &*self, ..self.stored }).range(query, steps)?.value {
            Value::Matrix(series) => Ok(series),
            Value::Scalar { .. } | Value::Text { .. } | Value::Vector(_) => {
                unreachable!("a range query gives a matrix")
            }
        }
    }

    fn rows(&self, search: &Search, steps: Steps) -> Result<Vec<Series>, RuleError> {
        let Some(records) = self.archive.records() else { return Ok(Vec::new()) };
        let mut series = BTreeMap::<LabelSet, Samples>::new();
        let mut times = step_times(steps);
        if let Some(first) = search.sliding_request(steps.first_ms) {
            let count = u32::try_from((steps.last_ms - steps.first_ms) / steps.step_ms + 1).unwrap_or(u32::MAX);
            let mut added = Ok(());
            records.slide(&first, Duration::from_millis(steps.step_ms.unsigned_abs()), count, &mut |table| {
                added = times.next().map_or(Ok(()), |time_ms| self.add_table(search, &mut series, table, time_ms));
                added.is_ok()
            })?;
            added?;
        } else {
            let mut groups = KnownGroups::default();
            for time_ms in times {
                self.add_table(
                    search,
                    &mut series,
                    &groups.search(search.request(time_ms)?, None, std::iter::empty(), records)?,
                    time_ms,
                )?;
            }
        }
        Ok(series.into_iter().map(|(labels, samples)| Series { labels, samples }).collect())
    }

    /// Appends the rows of one evaluation to their series and accounts for the memory.
    fn add_table(
        &self,
        search: &Search,
        series: &mut BTreeMap<LabelSet, Samples>,
        table: &Table,
        time_ms: i64,
    ) -> Result<(), RuleError> {
        let points = search.points(table, time_ms)?;
        let mut bytes = 0;
        for point in points.iter().filter(|point| !series.contains_key(&point.labels)) {
            bytes += point.labels.iter().map(|(name, value)| LABEL_BYTES + name.len() + value.len()).sum::<usize>();
        }
        self.hold(bytes + points.len() * SAMPLE_BYTES)?;
        for point in points {
            series.entry(point.labels).or_default().push(time_ms, point.value);
        }
        Ok(())
    }

    fn hold(&self, bytes: usize) -> Result<(), RuleError> {
        let watch = self.stored.watch;
        let held = watch.holds(isize::try_from(bytes).unwrap_or(isize::MAX));
        held.and_then(|()| watch.worked(1 + bytes / SAMPLE_BYTES)).map_err(RuleError::from)
    }

    /// The metric that a selection names, if recording rules make it.
    fn recorded_name(&self, selection: &SeriesSelection) -> Option<&'a str> {
        let matcher = selection.matchers.iter().find(|matcher| &*matcher.name == NAME_LABEL)?;
        let LabelTest::Equal(wanted) = &matcher.test else { return None };
        let recording = parse_rules(self.files).filter(|(_, rule, _)| matches!(rule.kind, RuleKind::Record(_)));
        recording.map(|(_, rule, _)| rule.name()).find(|name| *name == &**wanted && !self.within.contains(name))
    }

    /// The selected series that the rules of this name would have written.
    fn record(&self, name: &'a str, selection: &SeriesSelection) -> Result<BTreeMap<LabelSet, Samples>, RuleError> {
        if self.within.len() == BACKTEST_DEPTH_MAX {
            return Err(RuleError::Limit(format!(
                "more than {BACKTEST_DEPTH_MAX} recording rules build on each other"
            )));
        }
        self.stored.watch.worked(0)?;
        let inner = || BacktestSource {
            within: self.within.iter().copied().chain([name]).collect(),
            levels: self.levels + BACKTEST_RECORDING_LEVELS,
            ..BacktestSource::new(self.files, self.archive, Engine { workers: &Alone, ..self.stored })
        };
        let mut pieces = BTreeMap::<LabelSet, Vec<(Samples, i64)>>::new();
        for (group, rule, query) in parse_rules(self.files) {
            let step_ms = millis(group.interval);
            let first_ms = selection.first_ms.div_euclid(step_ms) * step_ms;
            if !matches!(&rule.kind, RuleKind::Record(own) if own == name) || selection.last_ms < first_ms {
                continue;
            }
            let added = rule.labels.iter().map(|(label, template)| (&**label, template.text()));
            let added: Vec<_> =
                added.chain([(NAME_LABEL, name)]).map(|(label, text)| (label.into(), text.into())).collect();
            for series in inner().series(query, Steps { first_ms, last_ms: selection.last_ms, step_ms })? {
                let labels = LabelSet::new(series.labels.iter().chain(&added).cloned().collect());
                if selection.matchers.iter().all(|matcher| matcher.matches(labels.get(&matcher.name))) {
                    self.hold(series.samples.times_ms.len() * SAMPLE_BYTES * 2)?;
                    pieces.entry(labels).or_default().push((series.samples, step_ms));
                }
            }
        }
        Ok(pieces.into_iter().map(|(labels, pieces)| (labels, joined(&pieces))).collect())
    }

    fn computed(&self) -> MutexGuard<'_, Vec<Arc<Samples>>> {
        self.computed.lock()
    }
}

/// Estimates the memory that a series holds.
fn series_bytes(series: &Series) -> usize {
    series.labels.iter().count() * LABEL_BYTES + series.samples.times_ms.len() * SAMPLE_BYTES
}

/// The samples of one series, from lists that each have a step. Like a live rule, it marks the series as stale where it ends.
fn joined(pieces: &[(Samples, i64)]) -> Samples {
    let all = pieces.iter().flat_map(|(samples, step_ms)| samples.iter().map(move |sample| (sample, *step_ms)));
    let mut all: Vec<_> = all.collect();
    all.sort_by_key(|(sample, _)| sample.time_ms);
    all.dedup_by_key(|(sample, _)| sample.time_ms);
    let mut samples = Samples::default();
    for (index, (sample, step_ms)) in all.iter().enumerate() {
        samples.push_sample(*sample);
        let next_ms = sample.time_ms.saturating_add(*step_ms);
        if all.get(index + 1).is_none_or(|(next, _)| next.time_ms > next_ms) {
            samples.push(next_ms, STALE);
        }
    }
    samples
}

/// A selector for people. Its regular expressions are left out, because only their compiled form is known.
fn selection_text(selection: &SeriesSelection) -> String {
    let mut metric = "";
    let mut tests = Vec::new();
    for LabelMatcher { name, test, is_negated } in &selection.matchers {
        match test {
            LabelTest::Equal(value) if &**name == NAME_LABEL && !is_negated => metric = value,
            LabelTest::Equal(value) => tests.push(format!("{name}{}={value:?}", if *is_negated { "!" } else { "" })),
            LabelTest::Pattern(_) => tests.push(format!("{name}{}~…", if *is_negated { "!" } else { "=" })),
        }
    }
    let text = if tests.is_empty() { metric.to_owned() } else { format!("{metric}{{{}}}", tests.join(", ")) };
    text.chars().take(BACKTEST_SUMMARY_CHARS_MAX).collect()
}

impl BacktestSource<'_> {
    fn find_any(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let Some(name) = self.recorded_name(selection) else { return self.stored.source.find(selection, watch) };
        let series = self.record(name, selection);
        let series = series.map_err(|error| SeriesError::Stopped(format!("recording rule {name:?}: {error}")))?;
        let mut computed = self.computed();
        let found = series.into_iter().map(|(labels, samples)| {
            computed.push(Arc::new(samples));
            FoundSeries { labels, position: computed.len() as u64 - 1 }
        });
        Ok(found.collect())
    }
}

impl SeriesSource for BacktestSource<'_> {
    fn find(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let found = self.find_any(selection, watch)?;
        let mut selectors = self.selectors.lock();
        *selectors.entry(selection_text(selection)).or_default() |= !found.is_empty();
        Ok(found)
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        if self.recorded_name(selection).is_none() {
            return self.stored.source.read(selection, series, watch, each);
        }
        for (index, found) in series.iter().enumerate() {
            let all = usize::try_from(found.position).ok().and_then(|index| self.computed().get(index).cloned());
            let all = all.unwrap_or_default();
            let mut samples = Samples::default();
            let first = all.times_ms.partition_point(|time_ms| *time_ms < selection.first_ms);
            let end = all.times_ms.partition_point(|time_ms| *time_ms <= selection.last_ms);
            for index in first..end {
                samples.push_sample(all.get(index));
            }
            watch.worked(samples.times_ms.len())?;
            each(index, &samples)?;
        }
        Ok(())
    }
}

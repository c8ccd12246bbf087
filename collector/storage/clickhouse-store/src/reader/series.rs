//! The series in ClickHouse as a part of a snapshot of metrics. ClickHouse finds series and returns their samples; PromQL runs here.
//!
//! A series is listed once for each hour in which it has samples, so lists may have series from just outside their range. A regular
//! expression is matched here, against the distinct values of its label.
//!
//! Start at `Series::find`.

mod samples;

use super::{ClickHouseStore, View};
use crate::client::Shards;
use crate::commits::CommittedRun;
use crate::condition::all_of;
use crate::limits::{
    LOOKUP_BYTES_MAX, MISSES_MAX, SERIES_BYTES_MAX, SERIES_TIMEOUT, SHARED_NAME_LISTS_MAX, SHARED_NAMES_BYTES_MAX,
};
use crate::row_binary::RowReader;
use crate::sample_detail::read_labels;
use crate::sample_insert::{EXEMPLAR, FLOAT, HISTOGRAM, HOUR_MS, series_id};
use crate::statement::{Parameters, Statement};
use basics::{TenantId, Timestamp};
use engine::ExternalDeleteError;
use engine::series::RowKinds;
use metric_store::{ExternalSeries, ExternalSeriesStore, FetchedSeries, SeriesFetchError, WantedRows};
use model::{
    CollectorId, LabelMatcher, LabelSet, LabelTest, NAME_LABEL, QueryWatch, SeriesError, SeriesSelection, Telemetry,
    TimeRange,
};
use parking_lot::Mutex;
use record_store::{FetchError, FetchWatch};
use samples::{Load, SampleScope};
use std::collections::{BTreeSet, HashMap};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// The series of one tenant at one moment.
#[derive(Debug)]
struct Series {
    view: View,
    /// The samples that were loaded, the most recently used last.
    loads: Mutex<Vec<Load>>,
    /// How many selections have found no series.
    misses: AtomicUsize,
    /// Listed once there were many misses, here or in an earlier snapshot with the same commits.
    names: Mutex<Option<Arc<MetricNames>>>,
}

/// The names of all metrics that a tenant has in some hours.
#[derive(Debug)]
pub(super) struct MetricNames {
    /// The commits from before the list was read. A series is stored before its commit, so the list has all that they show.
    runs: Arc<[CommittedRun]>,
    hours: RangeInclusive<i64>,
    all: Vec<Box<str>>,
}

/// Ends the wait for ClickHouse when a query of series must stop.
struct StopWatcher<'a>(&'a dyn QueryWatch);

/// The rows of `series` that a selection has.
struct ListedSeries<'a> {
    /// `FROM … WHERE …`.
    source: String,
    parameters: Parameters,
    /// The matchers that the SQL leaves out.
    unchecked: Vec<&'a LabelMatcher>,
}

impl FetchWatch for StopWatcher<'_> {
    fn time_left(&self) -> Option<Duration> {
        self.0.worked(0).ok().map(|()| SERIES_TIMEOUT)
    }
}

impl ExternalSeriesStore for ClickHouseStore {
    fn series(&self, tenant: TenantId) -> Arc<dyn ExternalSeries> {
        let view = self.view(Telemetry::Metrics, tenant);
        let earlier = self.0.metric_names.lock().get(&view.tenant).cloned();
        let names = earlier.filter(|names| names.covers_commits(&view.runs));
        Arc::new(Series { view, loads: Mutex::default(), misses: 0.into(), names: Mutex::new(names) })
    }
}

impl ExternalSeries for Series {
    fn next_sequence(&self, collector: CollectorId) -> u64 {
        self.view.runs.iter().filter(|run| run.collector == collector).map(|run| run.next_sequence).max().unwrap_or(0)
    }

    fn find(
        &self,
        selection: &SeriesSelection,
        kinds: RowKinds,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<LabelSet>, SeriesFetchError> {
        if !self.may_name_a_metric(selection, watch)? {
            return Ok(Vec::new());
        }
        let Some(listed) = self.listed(selection, kinds, watch)? else { return Ok(Vec::new()) };
        let found = self.labels(listed, watch)?;
        self.misses.fetch_add(found.is_empty().into(), Ordering::Relaxed);
        Ok(found)
    }

    fn distinct(
        &self,
        label: Option<&str>,
        selection: &SeriesSelection,
        kinds: RowKinds,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<Box<str>>, SeriesFetchError> {
        let Some(listed) = self.listed(selection, kinds, watch)? else { return Ok(Vec::new()) };
        if listed.unchecked.is_empty() {
            return self
                .texts(label, &listed, watch)
                .map(|all| all.into_iter().filter(|text| !text.is_empty()).collect());
        }
        let all = self.labels(listed, watch)?;
        let pairs = all.iter().flat_map(LabelSet::iter).filter(|(name, _)| label.is_none_or(|label| **name == *label));
        Ok(pairs.map(|(name, value)| Box::from(&**if label.is_some() { value } else { name })).collect())
    }

    fn read(
        &self,
        series: &[LabelSet],
        wanted: WantedRows,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<FetchedSeries>, SeriesFetchError> {
        let WantedRows { first_ms, last_ms, kinds, windows } = wanted;
        let windows = windows.filter(samples::is_worth_thinning);
        let Some((runs, range)) = self.runs_within(first_ms, last_ms) else {
            return Ok(vec![FetchedSeries::default(); series.len()]);
        };
        self.read_samples(series, &SampleScope { runs, range, kinds, windows }, watch).map(|first| vec![first])
    }

    fn delete(&self, series: &BTreeSet<LabelSet>, first_ms: i64, last_ms: i64) -> Result<(), ExternalDeleteError> {
        let Some((runs, mut range)) = self.runs_within(first_ms, last_ms) else { return Ok(()) };
        // Other collectors end the totals that last grew within the range of the delete. A total may have grown after
        // its last stored sample, so the range extends to the requested end, but not into the future.
        range.end.0 = range.end.0.max(last_ms.min(self.view.now.0 / 1_000_000).saturating_add(1));
        // Sequences of samples are roughly insert times, so one bound serves all collectors. It covers every sample of
        // the range in this snapshot, and spares later inserts.
        let next_sequence = runs.iter().map(|run| run.next_sequence).max().unwrap_or(0);
        self.view.delete(series.iter().map(|labels| (CollectorId(0), series_id(labels))), range, next_sequence)
    }

    fn is_incomplete(&self) -> bool {
        self.view.is_incomplete.load(Ordering::Relaxed)
    }
}

impl MetricNames {
    fn covers_commits(&self, runs: &[CommittedRun]) -> bool {
        let known: HashMap<u64, u64> = self.runs.iter().map(|run| (run.run, run.next_sequence)).collect();
        runs.iter().all(|run| known.get(&run.run) >= Some(&run.next_sequence))
    }
}

impl Series {
    /// The runs with samples in a range, and the part of the range that they cover, in milliseconds.
    fn runs_within(&self, first_ms: i64, last_ms: i64) -> Option<(Vec<CommittedRun>, TimeRange)> {
        let range = TimeRange { start: Timestamp(first_ms), end: Timestamp(last_ms.saturating_add(1)) };
        let runs = Vec::from_iter(self.view.runs.iter().filter(|run| !run.times.intersect(range).is_empty()).copied());
        super::covering(runs.iter()).map(|times| (runs, times.intersect(range)))
    }

    /// False if no metric of a selection's hours has a name that it accepts. The names are listed only after many misses.
    fn may_name_a_metric(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<bool, SeriesFetchError> {
        let Some(matcher) = selection.matchers.iter().find(|matcher| &*matcher.name == NAME_LABEL) else {
            return Ok(true);
        };
        let [first, last] = [selection.first_ms, selection.last_ms].map(|time_ms| time_ms.div_euclid(HOUR_MS));
        // The lock is not held meanwhile, because the watch may park this thread.
        let known = self.names.lock().clone();
        let names = match known {
            Some(names) if names.hours.contains(&first) && names.hours.contains(&last) => names,
            _ if self.misses.load(Ordering::Relaxed) < MISSES_MAX => return Ok(true),
            // Selections of two ranges would otherwise replace each other's list.
            Some(names) => self.list_names(first.min(*names.hours.start())..=last.max(*names.hours.end()), watch)?,
            None => self.list_names(first..=last, watch)?,
        };
        let mut is_named = false;
        for name in &names.all {
            is_named = is_named || matcher.matches_reporting(name, &|work| watch.worked(work))?;
        }
        Ok(is_named)
    }

    fn list_names(
        &self,
        hours: RangeInclusive<i64>,
        watch: &dyn QueryWatch,
    ) -> Result<Arc<MetricNames>, SeriesFetchError> {
        let mut parameters = Parameters::default();
        let source = format!(
            "FROM {} WHERE tenant = {} AND hour BETWEEN {} AND {}",
            self.view.client().table("series"),
            parameters.text(&self.view.tenant),
            parameters.number("Int64", hours.start()),
            parameters.number("Int64", hours.end())
        );
        let all = self.texts(Some(NAME_LABEL), &ListedSeries { source, parameters, unchecked: Vec::new() }, watch)?;
        let names = Arc::new(MetricNames { runs: self.view.runs.clone(), hours, all });
        *self.names.lock() = Some(names.clone());
        // An incomplete list lacks the names of a shard that may be back for the next snapshot.
        let bytes: usize = names.all.iter().map(|name| size_of::<Box<str>>() + name.len()).sum();
        if !self.is_incomplete() && bytes as u64 <= SHARED_NAMES_BYTES_MAX {
            let mut shared = self.view.shared.metric_names.lock();
            if shared.len() >= SHARED_NAME_LISTS_MAX {
                shared.clear();
            }
            shared.insert(self.view.tenant.clone(), names.clone());
        }
        Ok(names)
    }

    /// The condition for the rows of `samples` that count.
    fn visible(&self, runs: &[CommittedRun], range: TimeRange, kinds: RowKinds, parameters: &mut Parameters) -> String {
        let committed = self.view.committed_by(runs, parameters);
        let start = parameters.number("Int64", range.start.0);
        let end = parameters.number("Int64", range.end.0);
        // The table is sorted by the hour, which ClickHouse does not derive from a condition on the time.
        let hours =
            format!("intDiv(time, {HOUR_MS}) BETWEEN intDiv({start}, {HOUR_MS}) AND intDiv({end} - 1, {HOUR_MS})");
        let conditions = [format!("time >= {start} AND time < {end}"), hours, has_kind(kinds)];
        all_of(committed.into_iter().chain(conditions).chain(self.view.undeleted(range, parameters)))
    }

    /// `None` if no series can match.
    fn listed<'a>(
        &self,
        selection: &'a SeriesSelection,
        kinds: RowKinds,
        watch: &dyn QueryWatch,
    ) -> Result<Option<ListedSeries<'a>>, SeriesFetchError> {
        let Some((runs, range)) = self.runs_within(selection.first_ms, selection.last_ms) else { return Ok(None) };
        let mut parameters = Parameters::default();
        let [first, last] =
            [range.start.0, range.end.0 - 1].map(|time_ms| parameters.number("Int64", time_ms.div_euclid(HOUR_MS)));
        let table = self.view.client().table("series");
        let tenant = parameters.text(&self.view.tenant);
        let source =
            format!("FROM {table} WHERE tenant = {tenant} AND hour BETWEEN {first} AND {last} AND {}", has_kind(kinds));
        let mut listed = ListedSeries { source, parameters, unchecked: Vec::new() };
        // Equality matchers come first. They narrow the series whose label values a regular expression has to fetch.
        let (exact, patterns): (Vec<_>, Vec<_>) =
            selection.matchers.iter().partition(|matcher| matches!(matcher.test, LabelTest::Equal(_)));
        for matcher in exact.into_iter().chain(patterns) {
            let (values, is_negated) = match &matcher.test {
                LabelTest::Equal(value) => (vec![value.clone()], matcher.is_negated),
                LabelTest::Pattern(_) => {
                    let mut passed = Vec::new();
                    let mut failed = Vec::new();
                    for value in self.texts(Some(&matcher.name), &listed, watch)? {
                        let passes = matcher.matches_reporting(&value, &|work| watch.worked(work))?;
                        if passes { &mut passed } else { &mut failed }.push(value);
                    }
                    // The shorter list is sent. A value that arrives in between would pass `NOT IN`, but its samples
                    // are not in this snapshot.
                    if passed.len() <= failed.len() { (passed, false) } else { (failed, true) }
                }
            };
            // The list is tried on a copy of the parameters. If it is too long for ClickHouse, the matcher is applied
            // to the fetched labels instead.
            let mut parameters = listed.parameters.clone();
            let value = label_value_sql(&matcher.name, &mut parameters);
            let values = parameters.texts(values.iter().map(|value| &**value));
            if parameters.fit() {
                listed.source += &format!(" AND {value} {}IN {values}", if is_negated { "NOT " } else { "" });
                listed.parameters = parameters;
            } else {
                listed.unchecked.push(matcher);
            }
        }
        // A delete leaves the rows of `series` in place. So in a range with deletes, a series is listed only if it
        // still has a visible sample. Both tables are sharded by series, so each shard can test that locally.
        if self.view.undeleted(range, &mut Parameters::default()).is_some() {
            let visible = self.visible(&runs, range, kinds, &mut listed.parameters);
            let name = selection
                .matchers
                .iter()
                .find_map(metric_store::matcher_metric)
                .map(|name| format!("name = {}", listed.parameters.text(name)));
            let samples = self.view.client().local_table("samples");
            let condition = all_of([visible].into_iter().chain(name));
            listed.source += &format!(" AND series IN (SELECT series FROM {samples} WHERE {condition})");
        }
        Ok(Some(listed))
    }

    /// The distinct values of a label, or the names of all labels.
    fn texts(
        &self,
        label: Option<&str>,
        listed: &ListedSeries<'_>,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<Box<str>>, SeriesFetchError> {
        let mut parameters = listed.parameters.clone();
        let text =
            label.map_or_else(|| "arrayJoin(labels.keys)".to_owned(), |label| label_value_sql(label, &mut parameters));
        let sql = format!("SELECT DISTINCT toString({text}) {}", listed.source);
        self.rows(&Statement { sql, parameters }, LOOKUP_BYTES_MAX, watch, |row| row.text().map(Box::from))
    }

    fn labels(
        &self,
        ListedSeries { source, parameters, unchecked }: ListedSeries<'_>,
        watch: &dyn QueryWatch,
    ) -> Result<Vec<LabelSet>, SeriesFetchError> {
        let sql = format!("SELECT labels {source} LIMIT 1 BY series");
        let mut texts: HashMap<Box<str>, Arc<str>> = HashMap::new();
        let mut intern = |text: &str| {
            texts.get(text).cloned().unwrap_or_else(|| texts.entry(text.into()).or_insert(text.into()).clone())
        };
        let mut all =
            self.rows(&Statement { sql, parameters }, SERIES_BYTES_MAX, watch, |row| read_labels(row, &mut intern))?;
        for matcher in unchecked {
            let fits = all
                .iter()
                .map(|labels| matcher.matches_reporting(labels.get(&matcher.name), &|work| watch.worked(work)));
            let mut fits = fits.collect::<Result<Vec<bool>, _>>()?.into_iter();
            all.retain(|_| fits.next() == Some(true));
        }
        Ok(all)
    }

    /// Fetches and decodes a list, and charges its response to the query meanwhile.
    fn rows<T>(
        &self,
        statement: &Statement,
        bytes_max: u64,
        watch: &dyn QueryWatch,
        row: impl FnMut(&mut RowReader<'_>) -> Option<T>,
    ) -> Result<Vec<T>, SeriesFetchError> {
        let response = self.view.fetch_whole(statement, Shards::All, bytes_max, &StopWatcher(watch));
        watch.worked(0)?;
        let response = response.map_err(|error| series_error(error, "too many series match"))?;
        let bytes = isize::try_from(response.bytes.len()).unwrap_or(isize::MAX);
        watch.holds(bytes)?;
        let rows = RowReader(&response.bytes).all(row).ok_or_else(|| self.malformed("a series is invalid"));
        watch.holds(-bytes)?;
        rows
    }

    /// Reports a response that cannot be used.
    fn malformed(&self, why: &'static str) -> SeriesFetchError {
        self.view.malformed(why);
        SeriesFetchError::Failed
    }
}

/// Series have no fallback for a response that is too large, so that stops the query with the message `too_large`.
fn series_error(error: FetchError, too_large: &str) -> SeriesFetchError {
    match error {
        FetchError::TooLarge => {
            SeriesError::Stopped(format!("{too_large}; use narrower selectors or a shorter range")).into()
        }
        FetchError::Cancelled | FetchError::Failed | FetchError::Unsupported => SeriesFetchError::Failed,
    }
}

/// The SQL for the value of a label, which is empty for a series without it.
fn label_value_sql(label: &str, parameters: &mut Parameters) -> String {
    if label == NAME_LABEL { "name".to_owned() } else { format!("labels[{}]", parameters.text(label)) }
}

fn has_kind(kinds: RowKinds) -> String {
    let has_floats = kinds.meets(RowKinds::SAMPLES) && kinds != RowKinds::HISTOGRAMS;
    let all = [
        (FLOAT, has_floats),
        (HISTOGRAM, kinds.meets(RowKinds::HISTOGRAMS)),
        (EXEMPLAR, kinds.meets(RowKinds::EXEMPLARS)),
    ];
    format!(
        "kind IN ({})",
        Vec::from_iter(all.iter().filter(|(_, has)| *has).map(|(kind, _)| kind.to_string())).join(", ")
    )
}

//! Finds what is wrong, where, and since when, without further input.
//!
//! Only counted facts are reported. The range is compared with an equally long time before it, and at least an hour; a
//! problem that has no calm time to be compared with is not a finding. If time or memory ran out before everything was counted,
//! there are no findings of that kind, and the result says why.
//!
//! The courses of all [`operations`] and a [`sample`] of whole traces are read first. From them come:
//! - [`faults`]: work that fails or is slow, at its origin, also where that began [`earlier`];
//! - [`outcomes`]: new exceptions, and jumps in client errors;
//! - [`stops`], [`waits`] and [`steps`]: work that has stopped, waits in a queue, or is skipped.
//!
//! [`readings`] come from metrics, [`messages`] from logs, and [`new_exceptions`] and [`releases`] from both logs and spans. The
//! [`tracked`] findings are added, and all are joined into [`incidents`]. All this is done [`by_environment`].
//!
//! Start at [`findings`]. [`episodes`] explains how an episode is told from chance.

mod bursts;
mod by_environment;
mod candidates;
mod described;
mod draft;
mod earlier;
mod episodes;
mod fault;
mod faults;
mod headline;
mod incidents;
mod life;
mod measured;
mod messages;
mod new_exceptions;
mod operations;
mod origin;
mod outcomes;
mod readings;
mod releases;
mod sample;
mod shared;
mod steps;
mod stops;
mod time_spent;
mod tracked;
mod values;
mod waits;

pub use by_environment::findings;
pub use fault::{Called, Caller, Detail, DetailKind, Fault, FaultFigures, FaultKind, Only};
pub use incidents::{Finding, Incident, Severity};
pub use life::Watcher;
pub use messages::NewPattern;
pub use releases::Release;
pub use shared::SharedValue;
pub use tracked::TrackedIncident;

use basics::Timestamp;
use bursts::Bursts;
use described::Evidence;
use episodes::{Episode, LIKELIER};
use executor::{CutShort, QueryError, QueryGuard, SearchRequest, SearchResult, Work, search};
use incidents::Found;
use insights::grid::Grid;
use insights::{compared_from, newest};
use model::{Filter, Present, SeriesSource, ServiceNames, Signal, TimeRange};
use operations::{Courses, Operation};
use readings::Readings;
use record_store::Snapshot;
use releases::Course;
use sample::Sample;
use std::time::Duration;

/// Up to this many sealed records may be read one by one, which allows cells of seconds in a store's first hour.
const READ_RECORDS_MAX: u64 = 300_000;

/// A search for records covers the time of about this many spans. For a quiet service it would otherwise read them all.
const SEARCHED_SPANS: u64 = 1_000_000;
/// With more operations than this, each needs more evidence, since more of them look bad by chance.
/// The required log-likelihood ratio grows by the logarithm of the excess factor, as in a Bonferroni correction.
const OPERATIONS_FEW: f64 = 20.0;
/// Episodes in whose middle a slice is sampled: the clearest ones.
/// Only episodes that have ended count, because the regular slices already cover the end of the range.
const SAMPLED_EPISODES: usize = 2;
/// A deployment at most this long before a fault is named with it.
/// A longer time would name unrelated deployments, and a shorter one would miss faults that take a while to show.
const AFTER_RELEASE: Duration = Duration::from_secs(15 * 60);
/// The events of one trace within this many nanoseconds are one observation. A trace that is retried for ever makes many.
const OBSERVATION_NANOS: i64 = 10_000_000_000;

/// The parameters of a search for findings.
#[derive(Debug, Clone, PartialEq)]
pub struct FindingsRequest {
    /// The range to examine. It must have an end.
    pub range: TimeRange,
    /// Most findings of each kind: the most harmful ones.
    pub limit: usize,
}

/// The data of a tenant.
#[derive(Clone, Copy)]
pub struct FindingsSources<'a> {
    /// Its log records.
    pub logs: &'a Snapshot,
    /// Its spans.
    pub spans: &'a Snapshot,
    /// Its metrics.
    pub metrics: Option<&'a dyn SeriesSource>,
    /// Its incidents that are open, or were lately.
    pub tracked: &'a [TrackedIncident],
    /// Set for a look that a [`Watcher`] follows. Only such a look ends tracked findings.
    pub watch: Option<Watch>,
}

/// What a watcher knows beyond the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Watch {
    /// Data has been arriving as it was made. The time since its end is then a silence, and not the end of an import.
    pub is_live: bool,
}

/// What was found.
#[derive(Debug, Default)]
pub struct FindingsResult {
    /// The start of the time that the range is compared with.
    pub compared_from: Timestamp,
    /// Ongoing incidents first, then critical ones, then by their harm.
    pub incidents: Vec<Incident>,
    /// The findings about spans and metrics, in the order of their incidents; of each the cause first.
    pub faults: Vec<Fault>,
    /// Messages that are new, in that order too.
    pub patterns: Vec<NewPattern>,
    /// Versions that came in the range, the earliest first.
    pub releases: Vec<Release>,
    /// There may be more findings than the limit: weaker candidates were not examined.
    pub has_more: bool,
    /// How many records and spans were looked at.
    pub scanned: u64,
    /// Why findings may be missing.
    pub cut_short: Option<CutShort>,
    /// The environments whose own findings are complete, even if those of another are cut short.
    pub finished: Vec<model::Environment>,
    /// What it took.
    pub work: Work,
}

/// Several queries that share a guard, and their totals so far.
struct Inquiry<'a> {
    guard: &'a QueryGuard,
    request: &'a FindingsRequest,
    compared_from: Timestamp,
    grid: Grid,
    /// The services of both signals in the window; [`releases::course`] sets them.
    names: ServiceNames,
    /// The log-likelihood ratio that an episode needs.
    likelier_min: f64,
    has_more: bool,
    scanned: u64,
    cut_short: Option<CutShort>,
    work: Work,
}

impl<'a> FindingsSources<'a> {
    /// Log records and spans, without metrics and without tracked incidents.
    pub fn of(logs: &'a Snapshot, spans: &'a Snapshot) -> FindingsSources<'a> {
        FindingsSources { logs, spans, metrics: None, tracked: &[], watch: None }
    }

    /// The time of the newest log record or span, or after it.
    pub fn newest(&self) -> Timestamp {
        newest(self.logs).max(newest(self.spans))
    }
}

impl std::fmt::Debug for FindingsSources<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("FindingsSources").field("watch", &self.watch).finish_non_exhaustive()
    }
}

impl FindingsResult {
    /// Damage does not pass, so waiting for a better result would blind a watcher.
    fn is_usable(&self) -> bool {
        self.cut_short.is_none_or(|reason| reason == CutShort::Damaged)
    }

    /// The findings of an incident, its cause first.
    pub fn findings_of(&self, incident: &Incident) -> Vec<Finding> {
        let faults = self
            .faults
            .iter()
            .filter(|fault| fault.incident == incident.id)
            .map(|one| Finding::Fault(Box::new(one.clone())));
        let patterns = self.patterns.iter().filter(|pattern| pattern.incident == incident.id);
        let mut all: Vec<Finding> = faults.chain(patterns.map(|one| Finding::Pattern(Box::new(one.clone())))).collect();
        all.sort_by_key(|finding| finding.id() != incident.finding);
        all
    }
}

/// Finds what is wrong in records that belong together.
fn look(
    sources: FindingsSources<'_>,
    request: &FindingsRequest,
    guard: &QueryGuard,
) -> Result<FindingsResult, QueryError> {
    let (FindingsSources { logs, spans, .. }, range) = (sources, request.range);
    let compared_from = compared_from(range);
    // A fault may begin within the first minutes of data.
    let known_from = insights::known_from(&[logs, spans], TimeRange { start: compared_from, ..range }, guard);
    // Time after the last record would only widen the cells. For live data it is kept, because it may be a silence.
    let is_live = sources.watch.is_some_and(|watch| watch.is_live);
    let known_until =
        if is_live { range.end } else { sources.newest().max(known_from).max(range.start).min(range.end) };
    let known = TimeRange { start: known_from, end: known_until };
    let is_large = sealed_records(logs, known) + sealed_records(spans, known) > READ_RECORDS_MAX;
    let grid = if is_large { Grid::over_summaries(known) } else { Grid::over(known) };
    let mut inquiry = Inquiry { compared_from, ..Inquiry::new(guard, request, grid) };
    // This scan must come first: it also sets the service names that all detectors use.
    let course = releases::course(&mut inquiry, logs, spans)?;
    let mut found = detect(&mut inquiry, sources, &course)?;
    name(&mut found);
    let mut result = FindingsResult { compared_from, ..FindingsResult::default() };
    // The limit is applied in ranked order, so it cuts the least urgent findings. An incident that loses all its
    // findings is left out.
    for (incident, findings) in incidents::incidents(found) {
        let counts = (result.faults.len(), result.patterns.len());
        for mut finding in findings {
            finding.state().1.clone_from(&incident.id);
            match finding {
                Finding::Fault(fault) => result.faults.push(*fault),
                Finding::Pattern(pattern) => result.patterns.push(*pattern),
            }
        }
        inquiry.limit(&mut result.faults);
        inquiry.limit(&mut result.patterns);
        result.incidents.extend((counts != (result.faults.len(), result.patterns.len())).then_some(incident));
    }
    let mut releases: Vec<Release> =
        course.releases.into_iter().filter(|release| range.contains(release.time)).collect();
    // The limit keeps the newest deployments, but they are listed oldest first.
    releases.reverse();
    inquiry.limit(&mut releases);
    releases.reverse();
    let Inquiry { has_more, scanned, cut_short, work, .. } = inquiry;
    Ok(FindingsResult { releases, has_more, scanned, cut_short, work, ..result })
}

fn detect(inquiry: &mut Inquiry<'_>, sources: FindingsSources<'_>, course: &Course) -> Result<Vec<Found>, QueryError> {
    // The time series of the operations show when something went wrong (decision 0052).
    let courses = &Courses::read(inquiry, sources.spans, inquiry.window())?;
    inquiry.likelier_min += (courses.all.len() as f64 / OPERATIONS_FEW).ln().max(0.0);
    let candidates = candidates::candidates(inquiry, courses, &|_| true);
    // A sample of whole traces shows why. Its regular slices are sparse in the past and may miss an episode that has
    // ended, so the clearest of those get a slice of their own.
    let is_over = |episode: &Episode| episode.until <= inquiry.grid.last_cell();
    let ended = candidates.iter().filter(|one| !one.is_faint).map(|one| one.episode).filter(is_over);
    let middles: Vec<usize> =
        ended.take(SAMPLED_EPISODES).map(|episode| (episode.from + episode.until - 1) / 2).collect();
    let mut sample = Sample::read(inquiry, sources, courses, course.logged.records, &middles)?;
    sample.add_examples(inquiry, sources.spans, &faults::examples(inquiry, &sample, &candidates))?;
    let evidence = Evidence { spans: sources.spans, courses, sample: &sample, searched: inquiry.searched(courses) };
    // Outcomes come after failures, because a finding about an exception may replace one about all failures.
    let mut found = faults::faults(inquiry, evidence, &candidates)?;
    outcomes::add(inquiry, evidence, &mut found)?;
    // Look for trouble that began before the examined time. That reads up to a day of spans, so it skips operations
    // that a candidate or an older tracked fault already accounts for.
    let open = sources.tracked.iter().flat_map(|incident| &incident.findings).filter_map(Finding::fault);
    let open: Vec<&Fault> = open.filter(|fault| fault.since < inquiry.window().start).collect();
    let is_known = |operation: &Operation| {
        let is_hit = |fault: &&Fault| {
            let is_named = fault.operations.is_empty() || fault.operations.contains(&operation.name);
            (*fault.reporter() == *operation.service && (is_named || fault.called.is_some()))
                || fault.passed_on_by.contains(&operation.service)
        };
        candidates.iter().any(|one| !one.is_faint && one.operations.contains(operation)) || open.iter().any(is_hit)
    };
    for lasting in earlier::lasting(inquiry, sources, evidence, &is_known)? {
        let is_new = found.iter().all(|known| !known.finding.is_same_as(&lasting.finding));
        found.extend(is_new.then_some(lasting));
    }
    // These detectors do not depend on each other. `incidents` relates their findings later.
    found.extend(stops::stops(inquiry, evidence, &course.heard)?);
    found.extend(waits::long_waits(inquiry, evidence)?);
    found.extend(steps::missing(inquiry, evidence, &course.releases)?);
    let readings = &Readings::read(inquiry, sources)?;
    found.extend(readings.faults(inquiry, evidence)?);
    found.extend(messages::new_patterns(inquiry, sources.logs, course, &sample)?);
    // This detector must run last, because it reports only what no other finding shows.
    new_exceptions::add(inquiry, sources, evidence, &mut found)?;
    // Name the latest deployment of the blamed service shortly before each fault.
    for one in &mut found {
        if let Finding::Fault(fault) = &mut one.finding {
            let near = fault.since.saturating_sub(AFTER_RELEASE)..=fault.since;
            fault.release =
                course.releases.iter().rfind(|one| one.service == fault.service && near.contains(&one.time)).cloned();
        }
    }
    tracked::merge(inquiry, tracked::Checks { sources, evidence, readings }, &mut found)?;
    Ok(found)
}

/// Gives an id to each finding that has none. Of different faults in one place, the later ones are told apart by their work.
fn name(found: &mut [Found]) {
    // Tracked findings come first and then the oldest, so a later fault never takes the id of an earlier one. An id
    // contains no time, because the start moves with the width of the cells (decision 0030).
    found.sort_by_key(|one| (one.finding.id().is_empty(), one.finding.since()));
    for place in 0..found.len() {
        let (earlier, [one, ..]) = found.split_at_mut(place) else { continue };
        let id = match &one.finding {
            finding if !finding.id().is_empty() => continue,
            Finding::Pattern(pattern) => {
                format!("message:{}:{:08x}", pattern.service, sample::shape_key(&pattern.pattern) >> 32)
            }
            Finding::Fault(fault) => {
                let is_taken = earlier
                    .iter()
                    .any(|other| other.finding.id() == fault.place() && !other.finding.is_same_as(&one.finding));
                let exception = fault.detail_of(DetailKind::Exception).and_then(|detail| detail.names.first());
                let work = exception.or(fault.operations.first().filter(|_| is_taken));
                fault.place() + &work.map_or_else(String::new, |work| format!(":{work}"))
            }
        };
        *one.finding.state().0 = id;
    }
}

/// How many independent observations there are among events, each with its trace and its time.
fn observations(events: impl Iterator<Item = (u64, i64)>) -> usize {
    let mut events: Vec<(u64, i64)> = events.collect();
    events.sort_unstable();
    events.dedup_by(|next, first| next.0 == first.0 && next.1.saturating_sub(first.1) < OBSERVATION_NANOS);
    events.len()
}

/// The records in the parts that overlap a range.
fn sealed_records(snapshot: &Snapshot, range: TimeRange) -> u64 {
    let parts = snapshot.parts().iter().filter(|part| !part.time_range().intersect(range).is_empty());
    parts.map(|part| part.entry().records).sum()
}

/// An episode that reaches the last cell is not over until it has been quiet for this long.
const QUIET_MIN: Duration = Duration::from_secs(3 * 60);
/// No episode is over until it has been quiet for this many times the interval between its cases.
/// If cases arrive at random, a gap of eight mean intervals occurs about once in 3,000 gaps.
const QUIET_CASES: u32 = 8;

impl<'a> Inquiry<'a> {
    fn new(guard: &'a QueryGuard, request: &'a FindingsRequest, grid: Grid) -> Inquiry<'a> {
        let (names, work) = (ServiceNames::default(), Work::default());
        let (compared_from, likelier_min) = (request.range.start, LIKELIER);
        Inquiry {
            guard,
            request,
            compared_from,
            grid,
            names,
            likelier_min,
            has_more: false,
            scanned: 0,
            cut_short: None,
            work,
        }
    }

    /// Examines another time.
    fn on_grid<T>(&mut self, grid: Grid, work: impl FnOnce(&mut Inquiry<'a>) -> T) -> T {
        let own = std::mem::replace(&mut self.grid, grid);
        let result = work(self);
        self.grid = own;
        result
    }

    /// The time that a search for records covers.
    fn searched(&self, courses: &Courses) -> Duration {
        let (window, shares) =
            (self.window(), u32::try_from(courses.spans.div_ceil(SEARCHED_SPANS)).unwrap_or(u32::MAX));
        window.end.since(window.start) / shares.max(1)
    }

    /// All the time that is looked at.
    fn window(&self) -> TimeRange {
        TimeRange { start: self.grid.time_of(0), end: self.request.range.end }
    }

    /// The time of an episode's cells.
    fn times_of(&self, episode: Episode) -> TimeRange {
        TimeRange {
            start: self.grid.time_of(episode.from),
            end: self.grid.time_of(episode.until).min(self.request.range.end),
        }
    }

    /// The first cell of the range.
    fn range_from(&self) -> usize {
        self.grid.cell_of(self.request.range.start.0).unwrap_or(0)
    }

    /// Counts the work of a scan. True when its result is usable: if much was not read, all that was read would seem
    /// new.
    fn count(&mut self, scanned: u64, cut_short: Option<CutShort>, work: Work) -> bool {
        self.scanned += scanned;
        self.cut_short = self.cut_short.into_iter().chain(cut_short).min();
        self.work = self.work.and(work);
        match cut_short {
            // Damage is permanent. Rejecting the scan would suppress findings for as long as the part is in the range.
            None | Some(CutShort::Damaged) => true,
            Some(CutShort::Replaying | CutShort::Unreachable | CutShort::Memory | CutShort::Deadline) => false,
        }
    }

    /// True unless the quiet at the end of the range is too long for an episode with `count` cases, or for its pauses. The
    /// last cell may be nearly empty, and is wide if the range is long.
    fn goes_on(&self, episode: Episode, (first, last): (Timestamp, Timestamp), count: u64, bursts: Bursts) -> bool {
        let end = self.request.range.end;
        let reaches_end = self.grid.cell_of(end.0.saturating_sub(1)).is_none_or(|last| last <= episode.until);
        let between = last.since(first) / u32::try_from(count.max(1)).unwrap_or(u32::MAX);
        let quiet = end.since(last);
        (reaches_end && quiet <= QUIET_MIN) || quiet <= between.saturating_mul(QUIET_CASES) || bursts.is_pause(quiet)
    }

    /// Keeps the first findings, up to the requested number.
    fn limit<T>(&mut self, findings: &mut Vec<T>) {
        self.has_more |= findings.len() > self.request.limit;
        findings.truncate(self.request.limit);
    }

    /// Parses a query that this module wrote.
    fn parse(&self, query_text: &str, signal: Signal) -> Option<Filter> {
        let present = Present { signal, ..Present::from(self.request.range.end) };
        let parsed = search_lang::parse(query_text, present);
        debug_assert!(parsed.is_ok(), "{query_text}: {parsed:?}");
        parsed.ok()
    }

    /// The newest records that match and began in the range.
    fn newest(
        &mut self,
        snapshot: &Snapshot,
        filter: Filter,
        range: TimeRange,
        limit: usize,
    ) -> Result<SearchResult, QueryError> {
        let request = SearchRequest { filter, range, limit, before: None, after_sequence: None };
        let mut found = search(snapshot, &request, self.guard)?;
        found.records.retain(|record| range.contains(record.position.time));
        self.count(found.scanned, found.cut_short, found.work);
        Ok(found)
    }
}

#[cfg(test)]
mod tests;

//! Compares two sides of a service, each a version or a time, and judges a deployment by it.
//!
//! Always true:
//! - a result that was cut short has the verdict [`Verdict::Inconclusive`];
//! - an old version that still runs is compared at the same time, so trouble that hits both is no difference.
//!
//! Start at [`gate`]. [`profile`] counts one side, and [`diff`] compares two, which may come from different collectors.

mod changes;
mod evidence;
mod neighbours;
mod profile;

pub use changes::{Change, ChangeKind, Effect};
pub use evidence::Count;
pub use profile::{Histogram, Profile, Step, StepRole, StepTally};

use crate::limits::{
    GATE_BASELINE, GATE_EVALUATED_MAX, GATE_LAST_PART_MAX, GATE_LOOKBACK, GATE_SETTLE, GATE_WARM_UP_MAX,
};
use basics::Timestamp;
use executor::{CutShort, QueryError, QueryGuard, SearchRequest, search};
use insights::ServicesByAddress;
use insights::grid::Grid;
use insights::query_text::{equals, for_service};
use insights::versions::{FirstTimes, VERSION_FIELD, keep_earlier, scan_versions};
use model::{Filter, Present, Record, Signal, TimeRange, Value};
use neighbours::{Neighbours, Surroundings};
use record_store::Snapshot;
use std::collections::BTreeMap;
use std::time::Duration;

/// The version before is the most frequent one among this many of the last records before the new one.
const PREVIOUS_RECORDS: usize = 50;

/// Where a comparison reads.
#[derive(Debug, Clone, Copy)]
pub struct Sources<'a> {
    /// The log records.
    pub logs: &'a Snapshot,
    /// The spans.
    pub spans: &'a Snapshot,
    /// The limits of the query.
    pub guard: &'a QueryGuard,
}

/// What the scans of a result took.
#[derive(Debug, Clone, Copy, Default)]
pub struct Effort {
    /// How many records and spans were looked at.
    pub scanned: u64,
    /// Why some were not.
    pub cut_short: Option<CutShort>,
}

impl Effort {
    pub(crate) fn add(&mut self, scanned: u64, cut_short: Option<CutShort>) {
        self.scanned += scanned;
        self.cut_short = self.cut_short.into_iter().chain(cut_short).min();
    }
}

/// The records and spans of one side.
#[derive(Debug, Clone, PartialEq)]
pub struct Side {
    /// Its version, if it has one.
    pub version: Option<Box<str>>,
    /// Its query.
    pub query: String,
    /// Its time.
    pub range: TimeRange,
}

impl Side {
    /// A service at a time, or one of its versions. `field` must be valid in a query.
    pub fn new(service: &str, field: &str, version: Option<&str>, range: TimeRange) -> Side {
        let of_version = version.map(|version| format!(" {}", equals(field, version))).unwrap_or_default();
        Side { version: version.map(Box::from), query: for_service(service) + &of_version, range }
    }

    fn filter(&self, more: &str, signal: Signal) -> Filter {
        let present = Present { signal, ..Present::from(self.range.end) };
        // A query that cannot be parsed selects nothing, and a side without records never passes.
        search_lang::parse(&format!("{} {more}", self.query), present).unwrap_or(Filter::Or(Vec::new()))
    }

    /// Its newest spans, or else its newest log records.
    fn newest(&self, sources: Sources<'_>, limit: usize, effort: &mut Effort) -> Result<Vec<Record>, QueryError> {
        for (snapshot, signal) in [(sources.spans, Signal::Spans), (sources.logs, Signal::Logs)] {
            let filter = self.filter("", signal);
            let request = SearchRequest { filter, range: self.range, limit, before: None, after_sequence: None };
            let found = search(snapshot, &request, sources.guard)?;
            effort.add(found.scanned, found.cut_short);
            if !found.records.is_empty() {
                return Ok(found.records);
            }
        }
        Ok(Vec::new())
    }
}

/// Which deployment is judged.
#[derive(Debug, Clone, PartialEq)]
pub struct GateRequest {
    /// The service.
    pub service: Box<str>,
    /// The attribute that holds the version. Any but [`VERSION_FIELD`] needs `since`.
    pub field: Box<str>,
    /// The new version. Without it, `since` divides the sides; without both, the newest version is judged if it is a canary.
    pub version: Option<Box<str>>,
    /// The old version; by default the one that ran last.
    pub against: Option<Box<str>>,
    /// When the new version came; by default its first record.
    pub since: Option<Timestamp>,
    /// How much time from then on is judged; by default all.
    pub length: Option<Duration>,
    /// How much of it is left out at its start.
    pub warm_up: Option<Duration>,
    /// The moment of the judgement. Nothing later is read.
    pub at: Timestamp,
}

/// The judgement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// There was enough traffic to see a regression, and none was seen.
    NoWorse,
    /// The new version is clearly worse.
    Worse,
    /// Neither can be said.
    Inconclusive(InconclusiveReason),
}

/// Why there is no judgement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InconclusiveReason {
    /// The version has sent nothing.
    NotSeen,
    /// The service states no version, and the request names one, or no time.
    NoVersion,
    /// The request names no version, and no new version runs beside an old one.
    NoCanary,
    /// A side has too little traffic.
    TooLittleTraffic,
    /// The version stopped sending before the end.
    Silent,
    /// Some change is [`Effect::Unclear`].
    Unclear,
    /// The time to be judged has not passed.
    TooEarly,
    /// Not everything was read.
    CutShort,
}

/// What was compared.
#[derive(Debug, Clone, PartialEq)]
pub struct ComparedSides {
    /// When the new version came.
    pub since: Timestamp,
    /// The new side and the old one, each with its stored requests, or else its log records.
    pub sides: [(Side, u64); 2],
    /// Both ran at the same time.
    pub is_beside: bool,
}

/// The judgement and its reasons.
#[derive(Debug, Clone)]
pub struct GateResult {
    /// The judgement.
    pub verdict: Verdict,
    /// Waiting longer is of no use.
    pub is_final: bool,
    /// `None` if there was nothing to compare.
    pub compared: Option<ComparedSides>,
    /// The changes, the worst first.
    pub changes: Vec<Change>,
    /// What it took.
    pub effort: Effort,
}

/// Counts what one side did.
pub fn profile(sources: Sources<'_>, side: &Side) -> Result<(Profile, Effort), QueryError> {
    let mut effort = Effort::default();
    Ok((profile::read(sources, side, &mut effort)?, effort))
}

/// The changes from `old` to `new`, the worst first. `queries` are those of the new side and the old one.
pub fn diff(new: &Profile, old: &Profile, queries: [&str; 2]) -> Vec<Change> {
    let mut changes = changes::between(new, old);
    changes.retain(|change| !change.is_own);
    finished(changes, queries)
}

fn finished(mut changes: Vec<Change>, [new, old]: [&str; 2]) -> Vec<Change> {
    for change in changes.iter_mut().filter(|change| change.kind != ChangeKind::Callers) {
        let side = if change.is_of_old_side() { old } else { new };
        change.query = format!("{side} {}", change.query.trim()).trim().to_owned();
    }
    changes.sort_by_key(|change| (change.effect, change.kind));
    changes
}

impl Change {
    /// Whether its query finds records of the old side, which has what the new one lacks.
    pub fn is_of_old_side(&self) -> bool {
        self.effect == Effect::Better || self.kind == ChangeKind::VanishedCall || self.new < self.old
    }
}

/// Judges a deployment.
pub fn gate(sources: Sources<'_>, request: &GateRequest) -> Result<GateResult, QueryError> {
    let mut effort = Effort::default();
    let (version, since) = match arrival(sources, request, &mut effort)? {
        Ok(found) => found,
        Err(inconclusive_reason) => return Ok(inconclusive(inconclusive_reason, effort)),
    };
    // Spans are exported in batches, and slow ones last.
    let settled = request.at.saturating_sub(GATE_SETTLE);
    let planned_end = request.length.map(|length| since.saturating_add(length));
    let end = planned_end.map_or(settled, |end| end.min(settled));
    let warm_up = request.warm_up.unwrap_or(request.length.map_or(GATE_WARM_UP_MAX, |it| GATE_WARM_UP_MAX.min(it / 5)));
    let start = since.saturating_add(warm_up).max(end.saturating_sub(GATE_EVALUATED_MAX));
    let evaluated = TimeRange { start, end: end.max(start) };
    let before = TimeRange { start: since.saturating_sub(GATE_BASELINE), end: since };

    let new_side = Side::new(&request.service, &request.field, version.as_deref(), evaluated);
    let new = profile::read(sources, &new_side, &mut effort)?;
    let mut old_side = previous(sources, request, version.as_deref(), before, &mut effort)?;
    // Without a version, an earlier canary must not be taken for the one that is being rolled out.
    let is_guessed = request.version.is_none() && request.since.is_none();
    let last_end = if is_guessed { settled } else { evaluated.end };
    let last_start = last_end.saturating_sub(GATE_LAST_PART_MAX.min(evaluated.end.since(evaluated.start) / 4));
    let mut last_of = |side: &Side| {
        let side = Side { range: TimeRange { start: last_start, end: last_end }, ..side.clone() };
        side.newest(sources, 1, &mut effort).map(|mut records| records.pop())
    };
    // A process that hangs or keeps restarting still logs.
    let new_runs = last_of(&new_side)?.is_some_and(|last| last.span.is_some() || new.requests().seen == 0);
    let still_runs = version.is_some() && last_of(&old_side)?.is_some();
    if is_guessed && !(new_runs && still_runs) {
        return Ok(inconclusive(InconclusiveReason::NoCanary, effort));
    }
    let mut beside = None;
    if still_runs {
        let old = profile::read(sources, &Side { range: evaluated, ..old_side.clone() }, &mut effort)?;
        // A last instance that only serves health checks is no comparison.
        beside = Some(old).filter(|old| old.observations() * 20 >= new.observations());
    }
    let is_beside = beside.is_some();
    old_side.range = if is_beside { evaluated } else { before };
    let old = beside.map_or_else(|| profile::read(sources, &old_side, &mut effort), Ok)?;
    let mut answering = ServicesByAddress::default();
    let mut neighbours = |range| Neighbours::read(sources, &request.service, range, &mut answering, &mut effort);
    // The time before tells who answered at an address that has gone silent.
    let earlier = neighbours(before)?;
    let times = [neighbours(evaluated)?, earlier];
    let mut changes = blamed([&new, &old], &Surroundings { service: &request.service, times }, is_beside);
    let has_enough_traffic = changes::has_enough_traffic(&new, &old);
    let mut seconds = None;
    if has_enough_traffic && !is_beside {
        // The old version may be younger than the time before.
        let came = first_seen(sources, &request.service, before, &mut effort)?.remove(&old_side.version);
        let lengths = [evaluated.end.since(evaluated.start), before.end.since(came.unwrap_or(before.start))];
        seconds = Some(lengths.map(|length| length.as_secs_f64()));
    }
    if has_enough_traffic {
        changes.extend(changes::missing_work([&new, &old], seconds));
    }
    changes::excuse_fixes(&mut changes, [&new, &old]);
    let changes = finished(changes, [&new_side.query, &old_side.query]);

    let is_over = planned_end.is_none_or(|end| end <= settled);
    // Durations may still be those of a cold process, so alone they decide only in the second half.
    let is_warm = request.length.is_none_or(|length| end.since(since) >= length / 2);
    let is_worse = changes.iter().any(|it| it.effect == Effect::Worse && (is_warm || it.kind != ChangeKind::Duration));
    let verdict = if effort.cut_short.is_some() {
        Verdict::Inconclusive(InconclusiveReason::CutShort)
    } else if is_worse {
        Verdict::Worse
    } else if !is_over {
        Verdict::Inconclusive(InconclusiveReason::TooEarly)
    } else if !has_enough_traffic {
        Verdict::Inconclusive(InconclusiveReason::TooLittleTraffic)
    } else if !new_runs {
        Verdict::Inconclusive(InconclusiveReason::Silent)
    } else if changes.iter().any(|change| change.effect == Effect::Unclear) {
        Verdict::Inconclusive(InconclusiveReason::Unclear)
    } else {
        Verdict::NoWorse
    };
    let sides = [(new_side, new.observations()), (old_side, old.observations())];
    let is_final = effort.cut_short.is_none() && (is_worse || is_over);
    Ok(GateResult { verdict, is_final, compared: Some(ComparedSides { since, sides, is_beside }), changes, effort })
}

/// Builds a result without a verdict. A query that was cut short overrides the given reason.
fn inconclusive(reason: InconclusiveReason, effort: Effort) -> GateResult {
    GateResult {
        verdict: Verdict::Inconclusive(if effort.cut_short.is_some() { InconclusiveReason::CutShort } else { reason }),
        is_final: false,
        compared: None,
        changes: Vec::new(),
        effort,
    }
}

/// The version that is judged, if the sides are told apart by one, and when it came.
type Arrival = (Option<Box<str>>, Timestamp);

fn arrival(
    sources: Sources<'_>,
    request: &GateRequest,
    effort: &mut Effort,
) -> Result<Result<Arrival, InconclusiveReason>, QueryError> {
    if let Some(since) = request.since
        && (request.version.is_none() || *request.field != *VERSION_FIELD)
    {
        return Ok(Ok((request.version.clone(), since)));
    }
    // A version that ran before warms up again from its first record after `since`.
    let earliest = request.at.saturating_sub(GATE_LOOKBACK);
    let start = request.since.map_or(earliest, |since| {
        // `first_seen` skips up to a cell at the start of its range, and a cell is shorter than this margin.
        let margin = (request.at.since(since) / 30).max(Duration::from_secs(60));
        since.min(request.at).saturating_sub(margin).max(earliest)
    });
    let range = TimeRange { start, end: request.at };
    let seen = first_seen(sources, &request.service, range, effort)?;
    if !seen.is_empty() && seen.keys().all(Option::is_none) {
        // The old version may go on without stating one while the new one never starts, so times cannot stand in for it.
        return Ok(Err(InconclusiveReason::NoVersion));
    }
    let requested = seen
        .into_iter()
        .filter(|(version, _)| version.is_some() && request.version.iter().all(|it| Some(it) == version.as_ref()));
    let newest = requested.max_by_key(|(_, first)| *first).ok_or(InconclusiveReason::NotSeen);
    Ok(newest.map(|(version, first)| (version, request.since.map_or(first, |since| since.max(first)))))
}

/// The old side in the time before the new one came.
fn previous(
    sources: Sources<'_>,
    request: &GateRequest,
    version: Option<&str>,
    before: TimeRange,
    effort: &mut Effort,
) -> Result<Side, QueryError> {
    let of = |version: Option<&str>| Side::new(&request.service, &request.field, version, before);
    let (Some(version), None) = (version, &request.against) else {
        return Ok(of(request.against.as_deref()));
    };
    let others = Side { query: format!("{} NOT {}", of(None).query, equals(&request.field, version)), ..of(None) };
    let records = others.newest(sources, PREVIOUS_RECORDS, effort)?;
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for record in records
        .iter()
        .filter(|record| !matches!(record.stream.proxy(), Some(model::ProxyRole::Inbound | model::ProxyRole::Outbound)))
    {
        if let Some(Value::Str(version)) = record.stream.attribute(&request.field) {
            *counts.entry(version).or_default() += 1;
        }
    }
    Ok(counts.into_iter().max_by_key(|(_, count)| *count).map_or(others, |(version, _)| of(Some(version))))
}

/// The changes, without blaming the new side for the trouble of others.
fn blamed([new, old]: [&Profile; 2], surroundings: &Surroundings<'_>, is_beside: bool) -> Vec<Change> {
    let mut changes = changes::between(new, old);
    changes.extend(surroundings.callers(is_beside, changes::threshold(new)));
    changes.extend(surroundings.waiting_callers(is_beside, changes::threshold(new)));
    // A callee that gets new or more calls may suffer from them.
    let loaded: Vec<Option<Box<str>>> = changes
        .iter()
        .filter(|change| {
            matches!(change.kind, ChangeKind::NewCall | ChangeKind::CallsPerRequest) && change.effect != Effect::Better
        })
        .map(|change| change.peer.clone())
        .collect();
    let mut excused: Vec<(Option<Box<str>>, Effect)> = Vec::new();
    for change in changes.iter_mut().filter(|it| !is_beside && is_bad(it) && !loaded.contains(&it.peer)) {
        if let Some((effect, why)) = surroundings.excuse(change) {
            change.effect = effect;
            change.text += &format!("; {why}");
            excused.push((change.operation.clone(), effect));
        }
    }
    let old_failed = Count::sum(old.for_role(StepRole::Request).map(|(_, tally)| tally.failed));
    let old_share = old_failed.weight / old.requests().weight.max(1.0);
    // Where a callee is the cause, the service's own part of the work is judged in place of the whole.
    changes.retain_mut(|change| {
        let concerns = |operation: &Option<Box<str>>| change.operation.is_none() || change.operation == *operation;
        let excuse = excused.iter().filter(|(operation, _)| concerns(operation)).map(|(_, effect)| *effect).min();
        let is_consequence = change.peer.is_none() || change.kind == ChangeKind::Callers;
        if change.is_own {
            return excuse.is_some();
        }
        if let Some(effect) = excuse
            && is_consequence
            && is_bad(change)
        {
            change.effect = effect.max(change.effect);
        } else if is_beside && change.kind == ChangeKind::Callers && old_share * 2.0 >= change.new {
            change.effect = Effect::Elsewhere;
            change.text += "; the old version also fails";
        }
        true
    });
    changes
}

/// Whether the change is, or may be, a regression.
fn is_bad(change: &Change) -> bool {
    matches!(change.effect, Effect::Worse | Effect::Unclear)
}

/// When each version of a service was first seen in a range. `None` stands for its records without a version.
fn first_seen(
    sources: Sources<'_>,
    service: &str,
    range: TimeRange,
    effort: &mut Effort,
) -> Result<BTreeMap<Option<Box<str>>, Timestamp>, QueryError> {
    let grid = Grid::over_summaries(range);
    let window = TimeRange { start: grid.time(0), end: range.end };
    let mut senders = FirstTimes::new();
    for snapshot in [sources.logs, sources.spans] {
        let scan = scan_versions(snapshot, grid, window, &mut senders, sources.guard)?;
        effort.add(scan.scanned, scan.cut_short);
    }
    let mut first = BTreeMap::new();
    for ((id, version), time) in senders {
        if insights::query_text::is_meant(&id, service) {
            keep_earlier(&mut first.entry(version).or_insert(Timestamp(time)).0, time);
        }
    }
    Ok(first)
}

#[cfg(test)]
mod tests;

//! Finds work that fails or is slow, at its origin.
//!
//! First every operation is compared with its own calm times. For those with an episode some traces are read, and each
//! is followed down to the span that failed, or took the time, by itself. The work found there is then counted exactly.

use super::Inquiry;
use super::episodes::{Episode, episodes, is_clear, is_clear_in, is_confirmed};
use super::measured::{Measure, Side, measure};
use super::messages::end_of;
use super::operations::{Course, Example, Operation, courses};
use super::origin::{TraceSpan, TraceSpans, Trouble, origin};
use super::question::{equals, of_service, one_of};
use super::releases::Release;
use super::shared::{SAMPLE_RECORDS, SharedValue, shared};
use crate::services::{Figures, NodeKind};
use crate::traffic::{Selection, Wanted, count};
use basics::Timestamp;
use model::{
    Amount, Filter, PROXY_ROLE_KEY, ProxyRefusal, ProxyRole, Record, ServiceNames, Signal, SpanKind, TimeRange, TraceId,
};
use query::QueryError;
use signals::Snapshot;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

/// Something that fails or is slow.
#[derive(Debug, Clone, PartialEq)]
pub struct Fault {
    /// Which of the two. What fails may be slow as well.
    pub kind: FaultKind,
    /// The service that does the work.
    pub service: Box<str>,
    /// What the service calls there, where the work is a call that no other span explains.
    pub called: Option<Called>,
    /// The caller, if the work is calls to the service that none of its spans answers. Operations, figures and the
    /// query are then those of the caller.
    pub caller: Option<Caller>,
    /// Why a proxy refused the work, if it did.
    pub refusal: Option<ProxyRefusal>,
    /// The names of the spans.
    pub operations: Vec<Box<str>>,
    /// When the first bad span began.
    pub since: Timestamp,
    /// When the last one did; `None` while the fault continues.
    pub until: Option<Timestamp>,
    /// All such work since then.
    pub during: FaultFigures,
    /// All such work earlier in the examined time: the baseline.
    pub before: FaultFigures,
    /// The duration from which a span counts as slow.
    pub slow_nanos: Option<i64>,
    /// Services that failed or waited because of it, the nearest first.
    pub passed_on_by: Vec<Box<str>>,
    /// A version of the service that came shortly before.
    pub release: Option<Release>,
    /// What the bad spans have in common, unlike others of this work.
    pub shared: Vec<SharedValue>,
    /// The query for the bad spans.
    pub query: String,
}

/// What is wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultKind {
    /// Spans fail.
    Failure,
    /// Spans take long.
    Delay,
}

impl FaultKind {
    /// As in answers.
    pub fn name(self) -> &'static str {
        match self {
            FaultKind::Failure => "failure",
            FaultKind::Delay => "delay",
        }
    }
}

/// A database, cache, queue or server that a service calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Called {
    /// Its name.
    pub name: Box<str>,
    /// What it is.
    pub kind: NodeKind,
}

/// A service whose calls to another one go unanswered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// Its name.
    pub name: Box<str>,
    /// Some were refused on their way: a circuit breaker is open, or no host is available.
    pub is_refused: bool,
}

/// How work went.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FaultFigures {
    /// How many spans, how many of them failed, how long they took.
    pub figures: Figures,
    /// How many were slow.
    pub slow: u64,
}

/// Episodes that are followed into traces: the clearest ones.
const EPISODES_MAX: usize = 40;
/// Traces that are read for one of them.
const EXAMPLES_MAX: usize = 5;
/// Episodes whose traces are all read, whatever the first one shows.
const FOLLOWED_IN_FULL: usize = 4;
/// A search for samples covers the time of about this many spans. For a quiet service it would otherwise read them all.
const SEARCHED_SPANS: u64 = 1_000_000;
/// The spans of an example's trace are looked for this long before and after it, in case clocks differ.
const AROUND_EXAMPLE: Duration = Duration::from_secs(30);
/// Spans that are read at a time.
const SPANS_MAX: usize = 20_000;
/// A smaller share of failed spans, in thousandths, is not reported.
const FAILED_SHARE_MIN: u64 = 10;
/// The minimum share of slow spans: a few come and go by chance.
const SLOW_SHARE_MIN: u64 = 50;
/// Most names that a query lists; with more, it lists none.
const NAMES_MAX: usize = 8;
/// A deployment at most this long before a fault is named with it.
const AFTER_RELEASE: Duration = Duration::from_secs(15 * 60);

/// An episode of one operation.
struct Candidate {
    operation: Operation,
    episode: Episode,
    trouble: Trouble,
    slow_nanos: Option<i64>,
    examples: Vec<Example>,
}

impl Candidate {
    /// Whether other work went worse than usual at that time, too.
    fn is_unusual(&self, operation: &Operation, courses: &HashMap<Operation, Course>) -> bool {
        let of_rest = || courses.get(&Operation { name: "".into(), ..operation.clone() });
        let Some(course) = courses.get(operation).or_else(of_rest) else { return false };
        match self.trouble {
            Trouble::Failure => is_clear_in(self.episode, &course.failures(), is_confirmed),
            Trouble::Delay => {
                course.slow_nanos().is_some_and(|slow| is_clear_in(self.episode, &course.slower_than(slow), is_clear))
            }
        }
    }
}

/// Where traces led to.
#[derive(Debug, Clone)]
struct Draft {
    service: Box<str>,
    called: Option<Called>,
    caller: Option<Caller>,
    refusal: Option<ProxyRefusal>,
    /// The attributes that identify the callee, with their values.
    conditions: BTreeMap<&'static str, BTreeSet<Box<str>>>,
    kind: SpanKind,
    /// The role of the proxy that reports the work.
    proxy: Option<ProxyRole>,
    /// The service reports the work itself, and its proxy reports spans too.
    is_beside_proxy: bool,
    names: BTreeSet<Box<str>>,
    episode: Episode,
    has_failures: bool,
    slow_nanos: Option<i64>,
    passed_on_by: Vec<Box<str>>,
    /// The trouble began in the episode's own operation.
    is_own: bool,
}

pub(super) fn faults(
    inquiry: &mut Inquiry<'_>,
    spans: &Snapshot,
    releases: &[Release],
) -> Result<Vec<Fault>, QueryError> {
    let selection = Selection { snapshot: spans, filter: &Filter::All, range: inquiry.window() };
    let mut traffic = count(selection, Wanted::Courses(inquiry.grid.width()), inquiry.guard)?;
    if !inquiry.count(traffic.scanned, traffic.cut_short, traffic.work) {
        return Ok(Vec::new());
    }
    let all = courses(&mut traffic.counts, inquiry.grid, &inquiry.names);
    let window = inquiry.window();
    let shares = u32::try_from(traffic.scanned.div_ceil(SEARCHED_SPANS)).unwrap_or(u32::MAX);
    let searched = window.end.since(window.start) / shares.max(1);
    let memory = traffic.into_memory();
    let candidates = candidates(&all, inquiry.range_from());
    let mut drafts = merged(drafts_of(inquiry, spans, &candidates, &all)?);
    drop((all, memory));
    drafts.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    inquiry.limit(&mut drafts);
    let mut faults = Vec::new();
    for draft in drafts {
        faults.extend(measured(inquiry, spans, draft, releases, searched)?);
    }
    faults.sort_by_key(|fault| fault.since);
    Ok(faults)
}

/// The episodes of all operations, the clearest first.
fn candidates(all: &HashMap<Operation, Course>, range_from: usize) -> Vec<Candidate> {
    let mut found = Vec::new();
    for (operation, course) in all {
        let slow_nanos = course.slow_nanos();
        let failures = episodes(&course.failures(), range_from).into_iter().map(|episode| (episode, Trouble::Failure));
        let delays = slow_nanos.map(|slow| episodes(&course.slower_than(slow), range_from)).unwrap_or_default();
        let delays = delays.into_iter().map(|episode| (episode, Trouble::Delay));
        for (episode, trouble) in failures.chain(delays) {
            let share_min = if trouble == Trouble::Failure { FAILED_SHARE_MIN } else { SLOW_SHARE_MIN };
            if episode.within.bad * 1_000 < episode.within.all * share_min {
                continue;
            }
            let examples = course.examples(episode.from..episode.until, trouble == Trouble::Failure, EXAMPLES_MAX);
            found.push(Candidate { operation: operation.clone(), episode, trouble, slow_nanos, examples });
        }
    }
    found.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    // One fault in a fleet hits dozens of operations, and must not hide a smaller one in another service.
    let (mut services, mut kept) = (BTreeSet::new(), 0);
    found.retain(|candidate| {
        let is_first_of_service = services.insert(candidate.operation.service.clone());
        let is_kept = kept < EPISODES_MAX || (is_first_of_service && kept < 2 * EPISODES_MAX);
        kept += usize::from(is_kept);
        is_kept
    });
    found
}

/// Follows the examples of all candidates.
///
/// Most candidates only pass on the trouble of a clearer one. So beyond the clearest, one example is read at first, and the
/// others only if it does not lead to a place that those lead to.
fn drafts_of(
    inquiry: &mut Inquiry<'_>,
    spans: &Snapshot,
    candidates: &[Candidate],
    courses: &HashMap<Operation, Course>,
) -> Result<Vec<Draft>, QueryError> {
    let (clearest, others) = candidates.split_at(candidates.len().min(FOLLOWED_IN_FULL));
    let in_full = clearest.iter().flat_map(|candidate| &candidate.examples);
    let one_each = others.iter().filter_map(|candidate| candidate.examples.get(candidate.examples.len() / 2));
    let mut traces = read_traces(inquiry, spans, in_full.chain(one_each))?;
    let follow = |candidate, traces: &_, names: &_| followed(candidate, traces, courses, names);
    let mut drafts: Vec<Draft> = clearest.iter().flat_map(|one| follow(one, &traces, &inquiry.names)).collect();
    let mut unexplained = Vec::new();
    for candidate in others {
        let is_known = |draft: &Draft| {
            drafts.iter().any(|known| known.is_of_one_place(draft) && known.episode.meets(&draft.episode))
        };
        match follow(candidate, &traces, &inquiry.names) {
            found if !found.is_empty() && found.iter().all(is_known) => drafts.extend(found),
            _ => unexplained.push(candidate),
        }
    }
    let rest = unexplained.iter().flat_map(|candidate| &candidate.examples);
    traces.extend(read_traces(inquiry, spans, rest.filter(|example| !traces.contains_key(&example.trace)))?);
    drafts.extend(unexplained.into_iter().flat_map(|one| follow(one, &traces, &inquiry.names)));
    Ok(drafts)
}

/// The traces of examples, by their ids.
///
/// Each is looked for only around its own time: the filters of ids err now and then, so that a search for many ids in
/// all the time would read a share of all spans.
fn read_traces<'e>(
    inquiry: &mut Inquiry<'_>,
    spans: &Snapshot,
    examples: impl Iterator<Item = &'e Example>,
) -> Result<HashMap<[u8; 16], TraceSpans>, QueryError> {
    let mut times: BTreeMap<[u8; 16], (Timestamp, Timestamp)> = BTreeMap::new();
    for example in examples {
        // Rounded, so that the examples of one cell share a search.
        let took = Duration::from_nanos(example.nanos.unsigned_abs());
        let margin =
            AROUND_EXAMPLE * u32::try_from(1 + took.as_secs() / AROUND_EXAMPLE.as_secs() * 4).unwrap_or(u32::MAX);
        let start = inquiry.grid.time_of(example.cell).saturating_sub(margin);
        let end = inquiry.grid.time_of(example.cell + 1).saturating_add(margin);
        times
            .entry(example.trace)
            .and_modify(|known| *known = (start.min(known.0), end.max(known.1)))
            .or_insert((start, end));
    }
    let mut by_times: BTreeMap<(Timestamp, Timestamp), Vec<Filter>> = BTreeMap::new();
    for (id, times) in times {
        by_times.entry(times).or_default().extend(TraceId::new(id).map(query::engine::of_id));
    }
    let (mut traces, mut left) = (HashMap::<[u8; 16], TraceSpans>::new(), SPANS_MAX);
    for ((start, end), of_any) in by_times.into_iter().rev() {
        let found =
            inquiry.newest(spans, Filter::Or(of_any), inquiry.window().intersect(TimeRange { start, end }), left)?;
        left -= found.records.len();
        for record in &found.records {
            if let Some((id, step)) = record.trace_id.zip(TraceSpan::of(record, &inquiry.names)) {
                traces.entry(*id.bytes()).or_default().add(step);
            }
        }
    }
    Ok(traces)
}

/// Where the traces of a candidate lead to, if at least half of them lead there, or to calls that were refused.
fn followed(
    candidate: &Candidate,
    traces: &HashMap<[u8; 16], TraceSpans>,
    courses: &HashMap<Operation, Course>,
    names: &ServiceNames,
) -> Vec<Draft> {
    let mut drafts: Vec<(Draft, usize)> = Vec::new();
    let mut followed = 0;
    // The traces of one candidate go through the same few operations.
    let known: RefCell<HashMap<Operation, bool>> = RefCell::default();
    let is_unusual = |operation: &Operation| {
        let mut known = known.borrow_mut();
        *known.entry(operation.clone()).or_insert_with(|| candidate.is_unusual(operation, courses))
    };
    for steps in candidate.examples.iter().filter_map(|example| traces.get(&example.trace)) {
        let Some(found) = origin(steps, &candidate.operation, candidate.trouble, is_unusual) else { continue };
        followed += 1;
        let step = &steps[found.step];
        let called = step.peer.as_ref().map(|(peer, _)| Called { name: peer.name.clone(), kind: peer.kind.into() });
        let by = step.peer.iter().flat_map(|(_, by)| by);
        let mut passed_on_by = found.passed_on_by;
        // Blame the service that sends spans but does not answer, not its caller.
        let unanswered = steps.unanswered(found.step).filter(|_| candidate.trouble == Trouble::Failure);
        let refusal = steps.refusal(found.step).filter(|_| candidate.trouble == Trouble::Failure);
        let addressed = unanswered.and_then(|(peer, _)| names.at_address(&peer.name, &step.service));
        let addressed = addressed.filter(|service| courses.keys().any(|operation| operation.service == *service));
        let meant = refusal.and_then(|(_, callee)| callee).map(Box::from).or(addressed);
        let (service, called, caller) = match meant.filter(|service| *service != step.operation.service) {
            Some(service) => {
                passed_on_by.insert(0, step.operation.service.clone());
                let is_refused = step.is_refused || refusal.is_some();
                (service, None, Some(Caller { name: step.operation.service.clone(), is_refused }))
            }
            None => (step.operation.service.clone(), called, None),
        };
        let draft = Draft {
            service,
            called,
            caller,
            refusal: refusal.map(|(reason, _)| reason),
            conditions: by
                .filter(|(key, _)| !key.contains("url"))
                .map(|(key, value)| (*key, [value.clone()].into()))
                .collect(),
            kind: step.operation.kind,
            proxy: step.operation.proxy,
            is_beside_proxy: step.operation.proxy.is_none()
                && courses.keys().any(|other| other.proxy.is_some() && other.service == step.operation.service),
            names: BTreeSet::from([step.operation.name.clone()]),
            episode: candidate.episode,
            has_failures: candidate.trouble == Trouble::Failure,
            slow_nanos: candidate.slow_nanos.filter(|_| candidate.trouble == Trouble::Delay),
            passed_on_by,
            is_own: step.operation == candidate.operation,
        };
        match drafts.iter_mut().find(|(known, _)| known.is_of_one_place(&draft)) {
            Some((known, count)) => {
                known.absorb(draft);
                *count += 1;
            }
            None => drafts.push((draft, 1)),
        }
    }
    // Now and then a breaker lets a call through, so that few of the traces may show it.
    let is_refused =
        |draft: &Draft| draft.refusal.is_some() || draft.caller.as_ref().is_some_and(|caller| caller.is_refused);
    let leads_there = |(draft, count): &(Draft, usize)| count * 2 >= followed || is_refused(draft);
    drafts.into_iter().filter(leads_there).map(|(draft, _)| draft).collect()
}

/// One draft for each place and time. The origin of the trouble sets the time; operations that only noticed it do not
/// extend it.
fn merged(mut drafts: Vec<Draft>) -> Vec<Draft> {
    drafts.sort_by_key(|draft| (!draft.is_own, draft.episode.from));
    let mut merged: Vec<Draft> = Vec::new();
    for draft in drafts {
        match merged.iter_mut().find(|known| known.is_of_one_place(&draft) && known.episode.meets(&draft.episode)) {
            Some(known) => known.absorb(draft),
            None => merged.push(draft),
        }
    }
    merged
}

impl Draft {
    fn is_of_one_place(&self, other: &Draft) -> bool {
        let caller_of = |draft: &Draft| draft.caller.as_ref().map(|caller| caller.name.clone());
        self.service == other.service
            && self.called == other.called
            // A proxy's span for a call may be a server span.
            && (self.kind == other.kind || (self.caller.is_some() && self.proxy.or(other.proxy).is_some()))
            && caller_of(self) == caller_of(other)
    }

    fn absorb(&mut self, mut other: Draft) {
        // Where a service and its proxy report the same work, only one of them is counted. The proxy knows more about
        // calls, and the service about its requests.
        let is_other_source = (self.proxy, self.kind) != (other.proxy, other.kind);
        if is_other_source
            && self.proxy.is_some() != self.caller.is_some()
            && other.proxy.is_some() == self.caller.is_some()
        {
            std::mem::swap(self, &mut other);
        }
        self.refusal = self.refusal.or(other.refusal);
        for service in other.passed_on_by {
            if !self.passed_on_by.contains(&service) {
                self.passed_on_by.push(service);
            }
        }
        if let Some((own, other)) = self.caller.as_mut().zip(other.caller) {
            own.is_refused |= other.is_refused;
        }
        if !is_other_source && (other.is_own || !self.is_own) {
            self.names.extend(other.names);
            for (key, values) in other.conditions {
                self.conditions.entry(key).or_default().extend(values);
            }
            self.has_failures |= other.has_failures;
            self.slow_nanos = self.slow_nanos.into_iter().chain(other.slow_nanos).min();
            self.episode.from = self.episode.from.min(other.episode.from);
            self.episode.until = self.episode.until.max(other.episode.until);
            self.episode.likelier = self.episode.likelier.max(other.episode.likelier);
        }
    }

    /// The query for all such work.
    fn question(&self) -> String {
        let mut conditions = vec![of_service(self.caller.as_ref().map_or(&self.service, |caller| &caller.name))];
        if !self.kind.name().is_empty() {
            conditions.push(equals("kind", self.kind.name()));
        }
        if self.names.len() <= NAMES_MAX && self.names.iter().all(|name| !name.is_empty()) {
            conditions.push(one_of("name", self.names.iter().map(|name| &**name)));
        }
        conditions.extend(self.proxy.map(|role| equals(PROXY_ROLE_KEY, role.name())));
        conditions.extend(self.is_beside_proxy.then(|| format!("NOT {PROXY_ROLE_KEY}:*")));
        conditions.extend(self.conditions.iter().map(|(key, values)| one_of(key, values.iter().map(|value| &**value))));
        conditions.join(" ")
    }
}

/// Counts exactly what a draft stands for. `None` when there is nothing after all, or it could not be counted.
fn measured(
    inquiry: &mut Inquiry<'_>,
    spans: &Snapshot,
    draft: Draft,
    releases: &[Release],
    searched: Duration,
) -> Result<Option<Fault>, QueryError> {
    let (grid, window) = (inquiry.grid, inquiry.window());
    let question = draft.question();
    let Some(filter) = inquiry.parse(&question, Signal::Spans) else { return Ok(None) };
    let during = TimeRange {
        start: grid.time_of(draft.episode.from),
        end: grid.time_of(draft.episode.until).min(inquiry.request.range.end),
    };
    let what = Measure { during, slow_nanos: draft.slow_nanos, is_about_failures: draft.has_failures };
    let service = draft.caller.as_ref().map_or(&draft.service, |caller| &caller.name);
    let Some(measured) = measure(inquiry, spans, (service, &filter), what)? else { return Ok(None) };
    // Traces of an episode may also lead to work that always behaves this way.
    let is_enough = if draft.has_failures && !draft.is_own { is_confirmed } else { is_clear };
    let times = measured.first.zip(measured.last).filter(|_| is_enough(measured.within, measured.outside));
    // It may have ended in the range's first cell, and yet before the range.
    let times = times.filter(|(_, last)| *last >= inquiry.request.range.start.0);
    let Some((first, last)) = times else { return Ok(None) };
    let (bad, good) = match draft.slow_nanos.filter(|_| !draft.has_failures) {
        Some(slow) => {
            let slow = Amount::of_nanos(slow);
            (format!("{question} duration>={slow}"), format!("{question} duration<{slow}"))
        }
        None => (format!("{question} status:error"), format!("{question} NOT status:error")),
    };
    let since = Timestamp(first);
    let cases = if draft.has_failures { measured.during.requests.figures().errors } else { measured.during.slow };
    let goes_on = inquiry.goes_on(draft.episode, (since, Timestamp(last)), cases);
    let mut ask = |question: &str, range| -> Result<Vec<Record>, QueryError> {
        let filter = inquiry.parse(question, Signal::Spans).unwrap_or(Filter::Or(Vec::new()));
        Ok(inquiry.newest(spans, filter, end_of(range, searched), SAMPLE_RECORDS)?.records)
    };
    let those = ask(&bad, TimeRange { end: Timestamp(last.saturating_add(1)), ..during })?;
    let mut others = ask(&good, during)?;
    others.extend(ask(&good, TimeRange { start: window.start, end: during.start })?);
    let figures = |side: &Side| FaultFigures { figures: side.requests.figures(), slow: side.slow };
    let near = since.saturating_sub(AFTER_RELEASE)..=since;
    Ok(Some(Fault {
        kind: if draft.has_failures { FaultKind::Failure } else { FaultKind::Delay },
        since,
        until: Some(Timestamp(last)).filter(|_| !goes_on),
        during: figures(&measured.during),
        before: figures(&measured.before),
        slow_nanos: draft.slow_nanos,
        release: releases.iter().rfind(|one| one.service == draft.service && near.contains(&one.time)).cloned(),
        service: draft.service,
        called: draft.called,
        caller: draft.caller,
        refusal: draft.refusal,
        operations: draft.names.into_iter().collect(),
        passed_on_by: draft.passed_on_by,
        shared: shared(&those, &others, &question),
        query: bad,
    }))
}

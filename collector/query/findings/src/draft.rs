//! The work that the traces of an episode led to, before it is counted.

use crate::bursts::{Bursts, with_recurrences};
use crate::episodes::Episode;
use crate::fault::{CallTarget, Caller, Detail, DetailKind, Fault, FaultKind};
use crate::incidents::RelatedFinding;
use crate::operations::{Operation, TimeSeriesSet};
use crate::sample::Sample;
use basics::Timestamp;
use insights::grid::Grid;
use model::{Amount, ProxyRefusal, Record, SpanStatus};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Most requests above the work that are kept.
const REQUESTS_MAX: usize = 3;
/// Episodes begin together if they are at most this far apart, or one cell.
/// A longer time would merge two faults of one service that follow each other into one finding.
const TOGETHER: Duration = Duration::from_secs(45);
/// Operations whose thresholds differ by more than this factor are not counted with one query.
/// A shared query uses the lower threshold, at which the normal spans of the slower operation might count as slow.
const THRESHOLDS_APART: i64 = 4;

/// Where traces led to.
#[derive(Debug, Clone)]
pub(crate) struct Draft {
    pub(crate) service: Box<str>,
    pub(crate) called: Option<CallTarget>,
    pub(crate) caller: Option<Caller>,
    pub(crate) refusal: Option<ProxyRefusal>,
    /// At least one. One service reports them, in one way.
    pub(crate) operations: BTreeSet<Operation>,
    pub(crate) episode: Episode,
    /// The first cell in which the episode may have begun, since the work had no spans in between.
    pub(crate) earliest: usize,
    pub(crate) has_failures: bool,
    pub(crate) slow_nanos: Option<i64>,
    pub(crate) passed_on_by: Vec<Box<str>>,
    /// The trouble began in the episode's own operation.
    pub(crate) is_own: bool,
    /// Traces show that it fails by itself clearly more often than it failed before.
    pub(crate) fails_by_itself: bool,
    /// How many bad spans are one observation, since they are in one trace.
    pub(crate) per_trace: f64,
    pub(crate) bursts: Bursts,
    pub(crate) detail: Option<Detail>,
    /// Requests that failed or waited because of the work, the nearest first. Often only these name the tenant.
    pub(crate) requests: Vec<Draft>,
}

/// One draft for each place and beginning. The origin of the trouble sets the time; operations that only noticed it do not
/// extend it.
pub(crate) fn merged(mut drafts: Vec<Draft>, grid: Grid) -> Vec<Draft> {
    drafts.sort_by_key(|draft| (!draft.is_own, draft.episode.from));
    let mut merged: Vec<Draft> = Vec::new();
    for draft in drafts {
        match merged.iter_mut().find(|known| known.is_same_trouble(&draft, grid)) {
            Some(known) => known.absorb(draft),
            None => merged.push(draft),
        }
    }
    merged
}

/// Leaves out the requests that fail more only because they pass on another fault. A few of their traces still lead to themselves,
/// as they always did.
pub(crate) fn without_echoes(drafts: &[Draft]) -> Vec<Draft> {
    drafts.iter().filter(|draft| !is_echo(drafts, draft)).cloned().collect()
}

/// Whether the draft only passes on the failures of another one.
fn is_echo(drafts: &[Draft], draft: &Draft) -> bool {
    draft.has_failures
        && draft.first().is_request()
        && draft.caller.is_none()
        && draft.refusal.is_none()
        && !draft.fails_by_itself
        && drafts.iter().any(|other: &Draft| {
            other.has_failures
                && other.episode.meets(&draft.episode)
                && other.passed_on_by.contains(&draft.service)
                && !draft.passed_on_by.contains(&other.service)
        })
}

/// Blames slow calls on the service that they have in common. A service without CPU, or with a slow network, sees all its
/// callees as slow, although their own spans are as fast as before.
pub(crate) fn with_common_ends(mut drafts: Vec<Draft>, grid: Grid) -> Vec<Draft> {
    let callers: BTreeSet<Box<str>> =
        drafts.iter().filter(|draft| is_slow_call(draft)).map(|draft| draft.reporter().into()).collect();
    let mut by_callees: BTreeMap<(usize, Box<str>), Draft> = BTreeMap::new();
    for caller in callers {
        let slow_calls = || drafts.iter().filter(|draft| is_slow_call(draft) && *draft.reporter() == *caller);
        if let Some(clearest) =
            slow_calls().max_by(|left, right| left.episode.likelier.total_cmp(&right.episode.likelier))
        {
            by_callees.insert((slow_calls().count(), caller.clone()), clearest.clone());
        }
    }
    // The service with the most slow calls is examined first.
    for ((_, caller), clearest) in by_callees.into_iter().rev() {
        let is_with = |draft: &Draft| is_slow_call(draft) && draft.begins_with(&clearest, grid);
        let is_out = |draft: &Draft| is_with(draft) && *draft.reporter() == *caller;
        let callees: BTreeSet<Box<str>> =
            drafts.iter().filter(|draft| is_out(draft)).map(|draft| draft.callee().into()).collect();
        // If calls to this service are slow too, a draft already blames it, and its own slow calls are only dropped.
        let is_waited_for =
            drafts.iter().any(|draft| is_with(draft) && draft.caller.is_some() && draft.service == caller);
        // Two databases may be slow for one reason of their own.
        let has_traced_callee = drafts.iter().any(|draft| is_out(draft) && draft.caller.is_some());
        if !is_waited_for && callees.len() < if has_traced_callee { 2 } else { 3 } {
            continue;
        }
        let calls: Vec<Draft> = drafts.extract_if(.., |draft| is_out(draft)).collect();
        if !is_waited_for {
            let detail = Some(DetailKind::Callees.describe(callees));
            let mut all = Draft { service: caller.clone(), called: None, caller: None, detail, ..clearest.clone() };
            for call in calls.into_iter().filter(|call| {
                (call.first().kind, call.first().proxy) == (clearest.first().kind, clearest.first().proxy)
            }) {
                all.absorb(Draft { caller: None, ..call });
            }
            all.passed_on_by.retain(|service| *service != caller);
            drafts.push(all);
        }
    }
    drafts
}

/// Whether the draft is about outgoing calls that are slow for no known reason.
fn is_slow_call(draft: &Draft) -> bool {
    !draft.has_failures && draft.first().is_outgoing() && draft.detail.is_none()
}

impl Draft {
    /// All spans of an operation during an episode.
    pub(crate) fn new(operation: &Operation, episode: Episode) -> Draft {
        Draft {
            service: operation.service.clone(),
            called: None,
            caller: None,
            refusal: None,
            operations: BTreeSet::from([operation.clone()]),
            episode,
            earliest: episode.from,
            has_failures: false,
            slow_nanos: None,
            passed_on_by: Vec::new(),
            is_own: false,
            fails_by_itself: false,
            per_trace: 1.0,
            bursts: Bursts::ONE,
            detail: None,
            requests: Vec::new(),
        }
    }

    fn first(&self) -> &Operation {
        self.operations.first().expect("a draft has an operation")
    }

    /// The service whose spans show the work.
    fn reporter(&self) -> &str {
        &self.first().service
    }

    /// What the work calls.
    fn callee(&self) -> &str {
        match (&self.caller, &self.called) {
            (Some(_), _) => &self.service,
            (None, Some(called)) => &called.name,
            (None, None) => &self.first().name,
        }
    }

    /// Whether a span with this outcome and duration is bad.
    fn is_bad(&self, is_failed: bool, nanos: i64) -> bool {
        self.delay_threshold().map_or(is_failed, |slow| nanos >= slow)
    }

    /// Returns the duration from which a span is bad, unless the draft is about failures.
    fn delay_threshold(&self) -> Option<i64> {
        if self.has_failures { None } else { self.slow_nanos }
    }

    /// Whether the draft is about repeated calls.
    pub(crate) fn has_repeats(&self) -> bool {
        self.detail.as_ref().is_some_and(|detail| detail.kind == DetailKind::Repeats)
    }

    pub(crate) fn is_bad_record(&self, record: &Record) -> bool {
        record.span.is_some_and(|span| self.is_bad(span.status == SpanStatus::Error, span.duration_nanos))
    }

    /// The queries for the bad and the good spans among those of a query.
    pub(crate) fn bad_and_good(&self, query_text: &str) -> (String, String) {
        match self.delay_threshold().map(Amount::from_nanos) {
            Some(slow) => (format!("{query_text} duration>={slow}"), format!("{query_text} duration<{slow}")),
            None => (format!("{query_text} status:error"), format!("{query_text} NOT status:error")),
        }
    }

    /// The fault of the spans that `all_query` selects, before they are counted.
    pub(crate) fn fault(&self, time_series: &TimeSeriesSet, all_query: &str, since: Timestamp) -> Fault {
        let kind = if self.has_failures { FaultKind::Failure } else { FaultKind::Delay };
        let names: BTreeSet<&Box<str>> = self.operations.iter().map(|operation| &operation.name).collect();
        Fault {
            called: self.called.clone(),
            caller: self.caller.clone(),
            refusal: self.refusal,
            operations: names.into_iter().filter(|name| !name.is_empty()).cloned().collect(),
            is_sampled_unevenly: self
                .operations
                .iter()
                .filter_map(|operation| time_series.get(operation))
                .any(|operation| operation.is_sampled_unevenly()),
            slow_nanos: self.slow_nanos,
            passed_on_by: self.passed_on_by.clone(),
            detail: self.detail.clone(),
            query: self.bad_and_good(all_query).0,
            ..Fault::new(kind, &self.service, all_query.to_owned(), since)
        }
    }

    /// Its fault, with the sampled traces that this hits.
    pub(crate) fn found(&self, sample: &Sample, fault: Fault) -> RelatedFinding {
        RelatedFinding::from_spans(fault, sample, &self.operations, &|at| {
            self.is_bad(sample.class(at).is_error, sample.spans[at].nanos)
        })
    }

    /// Extends the episode by earlier and later bursts of its operation.
    pub(crate) fn add_recurrences(&mut self, time_series: &TimeSeriesSet, grid: Grid) {
        let Some(series) = self.operations.iter().find_map(|operation| time_series.get(operation)) else { return };
        let cells = self.delay_threshold().map_or_else(|| series.failures(), |slow| series.slower_than(slow));
        let cells: Vec<_> = cells.into_iter().map(|cell| cell.divided_by(self.per_trace)).collect();
        (self.episode, self.bursts) = with_recurrences(self.episode, &cells, grid);
        self.earliest = self.earliest.min(self.episode.from);
    }

    pub(crate) fn begins_with(&self, other: &Draft, grid: Grid) -> bool {
        self.episode.meets(&other.episode) && begins_by(grid, self, other) && begins_by(grid, other, self)
    }

    /// Trouble that begins later in other operations, or of another kind, has another cause.
    pub(crate) fn is_same_trouble(&self, other: &Draft, grid: Grid) -> bool {
        let is_part = other.has_failures == self.has_failures
            && other.operations.iter().all(|operation: &Operation| {
                self.operations
                    .iter()
                    .any(|own_operation| own_operation.name == operation.name || own_operation.proxy != operation.proxy)
            });
        self.is_of_one_position(other)
            && (self.begins_with(other, grid) || (is_part && self.episode.meets(&other.episode)))
    }

    pub(crate) fn is_of_one_position(&self, other: &Draft) -> bool {
        let operation = self.first();
        let others = other.first();
        // The failures of one route say nothing about the delay of another.
        let is_related = self.has_failures == other.has_failures
            || !self.operations.is_disjoint(&other.operations)
            || operation.proxy != others.proxy;
        self.service == other.service
            && self.called == other.called
            // A proxy's span for a call may be a server span.
            && (operation.kind == others.kind || (self.caller.is_some() && operation.proxy.or(others.proxy).is_some()))
&& self.caller.as_ref().map(|caller| &caller.name) == other.caller.as_ref().map(|caller| &caller.name)
            && (self.has_repeats() == other.has_repeats() || !self.operations.is_disjoint(&other.operations))
            && is_related
    }

    pub(crate) fn absorb(&mut self, mut other: Draft) {
        // Where a service and its proxy report the same work, only one of them is counted. The proxy knows more about
        // calls, and the service about its requests.
        let is_other_source = self.first().proxy != other.first().proxy || self.first().kind != other.first().kind;
        let are_apart = !self.has_failures
            && !other.has_failures
            && self.operations.is_disjoint(&other.operations)
            && self
                .slow_nanos
                .zip(other.slow_nanos)
                .is_some_and(|(current, next)| current.max(next) / THRESHOLDS_APART > current.min(next));
        let is_clearer = other.is_own && other.episode.likelier > self.episode.likelier;
        // Where only one of the two drafts can be counted, keep the better source, or else the clearer episode.
        if (is_other_source && !is_best_source(self) && is_best_source(&other))
            || (!is_other_source && are_apart && is_clearer)
        {
            other.detail = other.detail.or_else(|| self.detail.clone());
            std::mem::swap(self, &mut other);
        }
        self.fails_by_itself |= other.fails_by_itself;
        self.refusal = self.refusal.or(other.refusal);
        self.detail = self.detail.take().or(other.detail);
        for service in other.passed_on_by {
            if !self.passed_on_by.contains(&service) {
                self.passed_on_by.push(service);
            }
        }
        for request in other.requests {
            if let Some(known) = self.requests.iter_mut().find(|known| known.is_of_one_position(&request)) {
                known.operations.extend(request.operations);
                known.slow_nanos = known.slow_nanos.into_iter().chain(request.slow_nanos).min();
            } else if self.requests.len() < REQUESTS_MAX {
                self.requests.push(request);
            }
        }
        if let Some((caller, other)) = self.caller.as_mut().zip(other.caller) {
            caller.is_refused |= other.is_refused;
        }
        // Adding the other draft's operations would count the same requests twice, or against the wrong threshold.
        if is_other_source || are_apart {
            return;
        }
        self.operations.extend(other.operations);
        // An episode that was only seen in a caller must not stretch one that was seen at the origin.
        if other.is_own || !self.is_own {
            self.bursts = self.bursts.or(other.bursts);
            self.has_failures |= other.has_failures;
            self.slow_nanos = self.slow_nanos.into_iter().chain(other.slow_nanos).min();
            self.earliest = self.earliest.min(other.earliest);
            self.episode.from = self.episode.from.min(other.episode.from);
            self.episode.until = self.episode.until.max(other.episode.until);
            self.episode.likelier = self.episode.likelier.max(other.episode.likelier);
        }
    }
}

/// Whether the preferred source reports the draft: a proxy if it has a caller, else the service itself.
fn is_best_source(draft: &Draft) -> bool {
    draft.first().proxy.is_some() == draft.caller.is_some()
}

/// Whether `draft` may have begun before `other`, or only just after it.
fn begins_by(grid: Grid, draft: &Draft, other: &Draft) -> bool {
    draft.earliest <= other.episode.from + 1
        || grid.time(draft.earliest).since(grid.time(other.episode.from)) <= TOGETHER
}

//! The work that the traces of an episode led to, before it is counted.

use crate::bursts::{Bursts, PAUSE_MIN, with_recurrences};
use crate::cause::{Cause, cause_condition};
use crate::context::FindingsContext;
use crate::episodes::{Cell, Episode, LIKELIER_CONFIRMING, calm_cells, shifted, whole};
use crate::evidence::Evidence;
use crate::fault::{CallTarget, Caller, Detail, DetailKind, Fault, FaultKind, are_similar};
use crate::operations::{Operation, TimeSeriesSet};
use crate::related::RelatedFinding;
use crate::sample::Sample;
use basics::Timestamp;
use insights::grid::{CELLS, Grid};
use model::{Amount, ProxyRefusal, Record, SpanStatus, TimeRange};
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

/// An operation takes part in a second fault if its share of failures grows by this factor.
const WORSE_TIMES: f64 = 1.5;

/// Failures with other causes are strays while they are at most one in this many.
const STRAYS_ONE_IN: usize = 20;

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
    /// See [`Candidate::bounds`](crate::candidates::Candidate::bounds).
    pub(crate) bounds: TimeRange,
    /// See [`Candidate::onset`](crate::candidates::Candidate::onset).
    pub(crate) onset: Option<TimeRange>,
    /// The time to compare it with, if not all the time before it was calm.
    pub(crate) baseline: Option<TimeRange>,
    pub(crate) has_failures: bool,
    /// The causes of its failures; empty for any.
    pub(crate) causes: BTreeSet<Cause>,
    /// The causes of the other failures of its operations, which its query leaves out.
    pub(crate) other_causes: BTreeSet<Cause>,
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
    drafts.sort_by_key(|draft| (!draft.is_own, draft.episode.from, draft.bounds.start));
    let mut merged: Vec<Draft> = Vec::new();
    for mut draft in drafts {
        // The episode of a caller may span several faults. It adds only the operations that have no episode of their own.
        if !draft.is_own {
            let mut rest = draft.operations.clone();
            for known in merged.iter_mut().filter(|known| known.is_own && known.shares_spans_with(&draft)) {
                rest.retain(|operation| !known.operations.contains(operation));
                known.absorb(Draft { operations: known.operations.clone(), ..draft.clone() });
            }
            if rest.is_empty() {
                continue;
            }
            draft.operations = rest;
        }
        // Of several that it may have begun with, the latest is the nearest.
        match merged.iter_mut().rfind(|known| known.is_same_trouble(&draft, grid)) {
            Some(known) => known.absorb(draft),
            None => merged.push(draft),
        }
    }
    merged
}

/// Joins each draft with its earlier and later bursts: those with its origin, its cause and its operations.
pub(crate) fn with_bursts(context: &FindingsContext<'_>, evidence: Evidence<'_>, drafts: &[Draft]) -> Vec<Draft> {
    let mut joined: Vec<Draft> = Vec::new();
    for mut draft in drafts.iter().cloned() {
        draft.add_recurrences(context, evidence, drafts);
        match joined.iter_mut().find(|known| known.is_continued_by(context, &draft)) {
            Some(known) => known.absorb(draft),
            None => joined.push(draft),
        }
    }
    joined
}

/// Adds to each failure the operations that were failing already, and got clearly worse when it began. Their spans do not say
/// which of the two faults they belong to, so they count for the later one while it lasts.
pub(crate) fn with_worsened_operations(
    context: &FindingsContext<'_>,
    evidence: Evidence<'_>,
    drafts: &[Draft],
) -> Vec<Draft> {
    let mut widened = drafts.to_vec();
    for later in widened.iter_mut().filter(|draft| draft.has_failures && draft.is_own) {
        for earlier in drafts {
            let own = earlier.times(context);
            let during = own.intersect(later.times(context));
            if !earlier.has_failures || during.is_empty() || during.start == own.start || !earlier.is_alike(later) {
                continue;
            }
            let before = earlier.failures_in(context, evidence, TimeRange { end: during.start, ..own });
            let now = earlier.failures_in(context, evidence, during);
            if now.share() >= WORSE_TIMES * before.share() && shifted(now, before) >= LIKELIER_CONFIRMING {
                later.operations.extend(earlier.operations.iter().cloned());
            }
        }
    }
    widened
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
            bounds: TimeRange::ALL,
            onset: None,
            baseline: None,
            has_failures: false,
            causes: BTreeSet::new(),
            other_causes: BTreeSet::new(),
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

    /// The time of its bad spans, or else of its cells.
    pub(crate) fn times(&self, context: &FindingsContext<'_>) -> TimeRange {
        context.times(self.episode).intersect(self.bounds)
    }

    /// Its bad spans, cell by cell.
    fn cells(&self, context: &FindingsContext<'_>, evidence: Evidence<'_>) -> Vec<Cell> {
        let mut total = vec![Cell::default(); CELLS];
        for operation in &self.operations {
            let Some(series) = evidence.time_series.get(operation) else { continue };
            let cells = match self.delay_threshold() {
                Some(slow) => series.slower_than(slow),
                None => {
                    evidence.sample.failure_cells(context, operation, series.failures(), &|cause| self.has_cause(cause))
                }
            };
            for (sum, cell) in total.iter_mut().zip(cells) {
                *sum = sum.and(cell);
            }
        }
        total
    }

    /// Estimates its spans and failures in a time. Where the sample lacks them, they are spread evenly over each cell.
    fn failures_in(&self, context: &FindingsContext<'_>, evidence: Evidence<'_>, time: TimeRange) -> Cell {
        let mut all = 0.0;
        let mut bad = 0.0;
        for (index, cell) in self.cells(context, evidence).into_iter().enumerate() {
            let share = context.cell_share(index, time);
            all += cell.all as f64 * share;
            bad += cell.bad as f64 * share;
        }
        if evidence.sample.has_all_failures(time) {
            let failures = self.operations.iter().flat_map(|operation| evidence.sample.failures(operation, time));
            bad = failures.filter(|(_, cause)| self.has_cause(cause)).count() as f64;
        }
        Cell { all: whole(all.max(bad)), bad: whole(bad) }
    }

    fn has_cause(&self, cause: &Cause) -> bool {
        self.causes.is_empty() || self.causes.contains(cause)
    }

    /// Adds the routes that its failed requests may have been meant for. Go's `otelhttp` names a span after its route only when the
    /// handler returns, so all requests that panic are named like `POST`, and no others are.
    pub(crate) fn add_unnamed_routes(&mut self, context: &FindingsContext<'_>, time_series: &TimeSeriesSet) {
        for unnamed in
            self.operations.clone().iter().filter(|operation| operation.is_request() && !operation.name.contains(' '))
        {
            let during = self.times(context);
            if !self.has_failures
                || time_series.get(unnamed).is_none_or(|series| series.successes(context, during) > 0.0)
            {
                continue;
            }
            let prefix = format!("{} /", unnamed.name);
            let routes = time_series.for_service(&unnamed.service).map(|(operation, _)| operation);
            self.operations.extend(
                routes.filter(|route| route.is_sibling_of(unnamed) && route.name.starts_with(&prefix)).cloned(),
            );
        }
    }

    /// Keeps other faults of its operations out of its counts: their causes out of its query, and their times out of its baseline.
    pub(crate) fn exclude_other_faults(&mut self, context: &FindingsContext<'_>, evidence: Evidence<'_>) {
        let sample = evidence.sample;
        let failures = self.operations.iter().flat_map(|operation| sample.failures(operation, TimeRange::ALL));
        let (own, others): (Vec<&Cause>, Vec<&Cause>) =
            failures.map(|(_, cause)| cause).partition(|cause| self.has_cause(cause));
        // Summaries cannot count by cause. In a large store, a few strays are not worth reading all spans for.
        if sample.is_complete || others.len() * STRAYS_ONE_IN > own.len() {
            self.other_causes = others.into_iter().cloned().collect();
        }
        let mut cells = self.cells(context, evidence);
        if !self.has_failures {
            // Failures are far slower or far faster than usual work.
            for series in self.operations.iter().filter_map(|operation| evidence.time_series.get(operation)) {
                for (cell, failures) in cells.iter_mut().zip(series.failures()) {
                    *cell = cell.and(Cell { all: failures.bad, bad: failures.bad });
                }
            }
        }
        self.baseline = calm_cells(&cells, self.episode.from).map(|cells| context.cell_times(cells));
    }

    pub(crate) fn first(&self) -> &Operation {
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
            None => {
                let mut bad = format!("{query_text} status:error");
                let condition = cause_condition(&self.causes, &self.other_causes);
                if !self.other_causes.is_empty() && !condition.is_empty() {
                    bad = format!("{bad} {condition}");
                }
                (bad, format!("{query_text} NOT status:error"))
            }
        }
    }

    /// The fault of the spans that `all_query` selects, before they are counted.
    pub(crate) fn fault(&self, time_series: &TimeSeriesSet, all_query: &str, since: Timestamp) -> Fault {
        let kind = if self.has_failures { FaultKind::Failure } else { FaultKind::Delay };
        let names: BTreeSet<&Box<str>> = self.operations.iter().map(|operation| &operation.name).collect();
        let types: BTreeSet<Box<str>> = self.causes.iter().filter_map(Cause::exception).map(Box::from).collect();
        let thrown = (!types.is_empty()).then(|| DetailKind::Exception.describe(types));
        let expired = self.causes.contains(&Cause::LeaseExpired).then(|| DetailKind::ExpiredLeases.describe([]));
        Fault {
            causes: self.causes.iter().map(Cause::key).collect(),
            cause_condition: cause_condition(&self.causes, &self.other_causes),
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
            detail: self.detail.clone().or(thrown).or(expired),
            query: self.bad_and_good(all_query).0,
            ..Fault::new(kind, &self.service, all_query.to_owned(), since)
        }
    }

    /// Its fault, with the sampled traces that this hits.
    pub(crate) fn found(&self, sample: &Sample, fault: Fault) -> RelatedFinding {
        RelatedFinding::from_spans(fault, sample, &self.operations, &|at| match sample.cause(at) {
            Some(cause) => self.has_failures && self.has_cause(cause),
            None => self.is_bad(false, sample.spans[at].nanos),
        })
    }

    /// Extends the episode by earlier and later bursts of its operations, except those that are other faults among `all`.
    fn add_recurrences(&mut self, context: &FindingsContext<'_>, evidence: Evidence<'_>, all: &[Draft]) {
        let mut cells: Vec<_> =
            self.cells(context, evidence).into_iter().map(|cell| cell.divided_by(self.per_trace)).collect();
        let others: Vec<&Draft> = all.iter().filter(|other| self.may_be_confused_with(other)).collect();
        for other in &others {
            cells[other.episode.from.saturating_sub(1)..CELLS.min(other.episode.until + 1)].fill(Cell::default());
        }
        let (episode, bursts) = with_recurrences(self.episode, &cells, context.grid, &|pause| {
            context.has_boundary(&self.service, pause)
                || others.iter().any(|other| !other.times(context).intersect(pause).is_empty())
        });
        if episode.from < self.episode.from {
            self.bounds.start = Timestamp::MIN;
        }
        if episode.until > self.episode.until {
            self.bounds.end = Timestamp::MAX;
        }
        self.episode = episode;
        self.bursts = bursts;
        self.earliest = self.earliest.min(self.episode.from);
    }

    /// Whether `other` is another fault whose bad spans would count for this one too.
    fn may_be_confused_with(&self, other: &Draft) -> bool {
        let is_passed_on = other.requests.iter().any(|request| !request.operations.is_disjoint(&self.operations));
        let is_there = !self.operations.is_disjoint(&other.operations) && self.shares_cause(other);
        let has_exception = self.causes.iter().any(|cause| cause.exception().is_some());
        self.has_failures == other.has_failures
            && (is_there || (is_passed_on && !has_exception))
            && !self.is_repeated_by(other)
    }

    /// Whether two drafts are the same fault, apart from their times.
    fn is_repeated_by(&self, other: &Draft) -> bool {
        let shared = self.operations.intersection(&other.operations).count();
        // A callee is the cause, whichever calls happen to reach it.
        let has_same_work =
            are_similar(shared, self.operations.len().max(other.operations.len())) || (shared > 0 && self.is_call());
        self.is_alike(other) && has_same_work
    }

    fn is_continued_by(&self, context: &FindingsContext<'_>, other: &Draft) -> bool {
        let own = self.times(context);
        let others = other.times(context);
        let pause = TimeRange { start: own.end.min(others.end), end: own.start.max(others.start) };
        self.is_repeated_by(other)
            && pause.end.since(pause.start) <= PAUSE_MIN
            && !context.has_boundary(&self.service, pause)
    }

    fn is_call(&self) -> bool {
        self.caller.is_some() || self.called.is_some()
    }

    fn meets(&self, other: &Draft) -> bool {
        self.episode.meets(&other.episode) && !self.bounds.intersect(other.bounds).is_empty()
    }

    fn shares_spans_with(&self, other: &Draft) -> bool {
        self.is_alike(other) && self.meets(other) && !self.operations.is_disjoint(&other.operations)
    }

    pub(crate) fn begins_with(&self, other: &Draft, grid: Grid) -> bool {
        self.meets(other) && begins_by(grid, self, other) && begins_by(grid, other, self)
    }

    /// Trouble that begins later in other operations, or is of another kind, or has another exception, is another fault.
    pub(crate) fn is_same_trouble(&self, other: &Draft, grid: Grid) -> bool {
        if !self.is_of_one_position(other) || !self.meets(other) {
            return false;
        }
        let is_simultaneous = self.onset.zip(other.onset).map(|(own, others)| !own.intersect(others).is_empty());
        // A callee that breaks down fails calls in several ways at once.
        if !self.shares_cause(other) {
            return self.is_call() && is_simultaneous == Some(true);
        }
        let is_part = other.operations.iter().all(|operation: &Operation| {
            self.operations
                .iter()
                .any(|own_operation| own_operation.name == operation.name || own_operation.proxy != operation.proxy)
        });
        is_part || is_simultaneous.unwrap_or_else(|| self.begins_with(other, grid))
    }

    /// Whether two drafts have one origin and one cause.
    pub(crate) fn is_alike(&self, other: &Draft) -> bool {
        self.is_of_one_position(other) && self.shares_cause(other)
    }

    /// A proxy does not see the exceptions of its service, so their causes cannot be compared.
    fn shares_cause(&self, other: &Draft) -> bool {
        self.causes.is_empty()
            || other.causes.is_empty()
            || self.first().proxy != other.first().proxy
            || self.causes.iter().any(|own| other.causes.iter().any(|others| own.key() == others.key()))
    }

    fn is_of_one_position(&self, other: &Draft) -> bool {
        let operation = self.first();
        let others = other.first();
        // A proxy's span for a call may be a server span.
        let is_one_kind =
            operation.kind == others.kind || (self.caller.is_some() && operation.proxy.or(others.proxy).is_some());
        self.service == other.service
            && self.called == other.called
            && self.has_failures == other.has_failures
            && is_one_kind
            && self.caller.as_ref().map(|caller| &caller.name) == other.caller.as_ref().map(|caller| &caller.name)
            && (self.has_repeats() == other.has_repeats() || !self.operations.is_disjoint(&other.operations))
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
            if self.causes.is_empty() || other.causes.is_empty() {
                self.causes.clear();
            } else {
                self.causes.extend(other.causes);
            }
            self.bounds.start = self.bounds.start.min(other.bounds.start);
            self.bounds.end = self.bounds.end.max(other.bounds.end);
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

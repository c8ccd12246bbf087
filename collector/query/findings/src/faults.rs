//! Finds work that fails or is slow, at its origin.
//!
//! For each [`Candidate`] some traces are followed down to the span that failed, or took the time, by itself. The work found there
//! is then counted exactly. Evidence is counted in traces: the twelve slow queries of one request are one observation.
//!
//! A rise of bad spans that is too small to be a fault is followed in the same way. It is reported only if it belongs to one
//! value of an attribute: see [`super::values`].

use crate::candidates::{Candidate, Trouble, by_cause, failure_times, has_doubled};
use crate::context::FindingsContext;
use crate::described::{DELAY_MIN, described, measure_episode};
use crate::draft::{Draft, merged, with_bursts, with_common_ends, with_worsened_operations, without_echoes};
use crate::episodes::{
    BAD_MIN, LIKELIER, LIKELIER_CONFIRMING, is_clear, is_clear_in, is_confirmed, is_higher, shifted, whole,
};
use crate::evidence::Evidence;
use crate::fault::{CallTarget, Caller, Fault, FaultKind};
use crate::gateways;
use crate::observations::observations;
use crate::operations::{Example, Operation, TimeSeries, TimeSeriesSet, rounded_up, spread};
use crate::origin::{self, Origin, passed_on_by, requests_above};
use crate::related::RelatedFinding;
use crate::sample::Sample;
use crate::stretches::stretches;
use crate::subscriptions;
use crate::time_spent::{self, Usual};
use crate::values::{SHARE_MAX, faults_by_value};
use executor::QueryError;
use insights::NodeKind;
use model::gateway::RequestSource;
use model::{PeerKind, TimeRange};
use record_store::Snapshot;
use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::time::Duration;

/// Most origins of faint rises whose spans are compared by value, unless a watcher looks. Each costs samples of bad and good spans, and exact
/// counts for the values that these suggest (docs/design/findings.md#outliers).
const HINTS_MAX: usize = 4;
/// A few failures that a fault causes elsewhere may begin this many cells after it.
const ECHO_CELLS: usize = 6;
/// Faults of single values replace that of the whole work if they have this share of its additional bad spans, in per cent.
/// A lower share would blame one value while others suffer too. A higher one would report the same trouble twice.
const EXPLAINED_SHARE: u64 = 70;
/// Traces that are followed for an episode.
const FOLLOWED_MAX: usize = 12;
/// Examples are read for an episode that has fewer traces in the sample's slices.
const FOLLOWED_MIN: usize = 3;
/// Episodes whose examples are all read. Most others only pass on the trouble of these, and get one.
const FOLLOWED_IN_FULL: usize = 4;
/// The share of slow spans must grow by this factor. A much higher one would miss slowdowns at the gate's margin, whose
/// threshold many spans may pass in calm times too.
const SLOW_TIMES_MORE: f64 = 1.4;

/// Splits candidates by cause and at their pauses, and adds the spans to the sample that it takes to follow each.
pub(crate) fn refine(
    context: &mut FindingsContext<'_>,
    spans: &Snapshot,
    time_series: &TimeSeriesSet,
    sample: &mut Sample,
    candidates: Vec<Candidate>,
) -> Result<Vec<Candidate>, QueryError> {
    sample.add_failures(context, spans, &failure_times(context, time_series, &candidates))?;
    let candidates = by_cause(context, time_series, sample, candidates).into_iter();
    let candidates: Vec<Candidate> =
        candidates.flat_map(|candidate| stretches(context, time_series, sample, candidate)).collect();
    sample.add_examples(context, spans, &examples(context, sample, &candidates))?;
    Ok(candidates)
}

/// The examples whose traces the sample lacks.
pub(crate) fn examples(context: &FindingsContext<'_>, sample: &Sample, candidates: &[Candidate]) -> Vec<Example> {
    let lacking = candidates.iter().filter(|candidate| {
        !sample.is_complete
            && candidate.bad_spans(context, sample).filter(|at| sample.spans[*at].is_whole).count() < FOLLOWED_MIN
    });
    lacking
        .enumerate()
        .flat_map(|(rank, candidate)| {
            let most = if rank < FOLLOWED_IN_FULL {
                usize::MAX
            } else if candidate.is_faint {
                FOLLOWED_MIN
            } else {
                1
            };
            spread(candidate.examples.clone(), most)
        })
        .collect()
}

pub(crate) fn faults(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    candidates: &[Candidate],
) -> Result<Vec<RelatedFinding>, QueryError> {
    let grid = context.grid;
    let (faint, clear): (Vec<&Candidate>, Vec<&Candidate>) =
        candidates.iter().partition(|candidate| candidate.is_faint);
    // Follow the clear candidates to their origins. Bursts are joined only once the origin is known, so that two causes
    // that hit one route stay apart (docs/design/findings.md#outliers).
    let drafts = merged(clear.into_iter().flat_map(|candidate| followed(context, evidence, candidate)).collect(), grid);
    let drafts = with_worsened_operations(context, evidence, &drafts);
    let drafts = with_bursts(context, evidence, &drafts);
    let mut drafts = with_common_ends(without_echoes(&drafts), grid);
    // Follow the faint rises that these origins do not already account for.
    let faint = faint.into_iter().filter(|candidate| !drafts.iter().any(|draft| candidate.is_echo_of(draft)));
    let mut hints = merged(faint.flat_map(|candidate| followed(context, evidence, candidate)).collect(), grid);
    hints.retain(|hint| !drafts.iter().any(|draft| draft.is_same_trouble(hint, grid)));
    for found in [&mut drafts, &mut hints] {
        found.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    }
    drafts.sort_by_key(|draft| !context.is_current(draft.episode));
    context.keep_examined(&mut drafts, 0, |draft| &draft.service);
    for draft in &mut drafts {
        draft.add_unnamed_routes(context, evidence.time_series);
        draft.exclude_other_faults(context, evidence);
    }
    // Count the spans of each origin exactly. A faint rise can only yield the fault of a single attribute value.
    let mut faults = Vec::new();
    let mut by_value = Vec::new();
    for draft in &drafts {
        if draft.first().is_delivery() {
            faults.extend(subscriptions::faults(context, evidence, draft)?);
            continue;
        }
        let (fault, of_values) = counted(context, evidence, draft)?;
        faults.extend(fault.map(|fault| draft.found(evidence.sample, fault)));
        by_value.extend(of_values);
    }
    for hint in hints.iter().filter(|hint| !hint.first().is_delivery()).take(context.followed_max(HINTS_MAX)) {
        by_value.extend(faults_by_value(context, evidence, hint)?);
    }
    // Several drafts may lead to one value. The deepest has the most services above it.
    by_value.sort_by_key(|candidate| Reverse(candidate.fault().map(|fault| fault.passed_on_by.len())));
    for candidate in by_value {
        if !faults
            .iter()
            .filter_map(RelatedFinding::fault)
            .any(|known| candidate.fault().is_some_and(|fault| explains(known, fault)))
        {
            faults.push(candidate);
        }
    }
    Ok(faults)
}

/// Whether another fault is about the same value at the same time, here or in a service that waited.
fn explains(known: &Fault, other: &Fault) -> bool {
    known.kind == other.kind
        && known.only.as_ref().map(|only| (&only.field, &only.value))
            == other.only.as_ref().map(|only| (&only.field, &only.value))
        && (known.service == other.service || known.passed_on_by.contains(&other.service))
        && other.until.is_none_or(|until| known.since <= until)
        && known.until.is_none_or(|until| other.since <= until)
}

/// Counts exactly what a draft stands for. Returns its fault, unless the faults of single values say it better, and those.
fn counted(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    draft: &Draft,
) -> Result<(Option<Fault>, Vec<RelatedFinding>), QueryError> {
    let query_text = evidence.time_series.query(&draft.operations);
    let window = context.window();
    let Some((fault, measured)) = measure_episode(context, evidence, draft, &query_text, window)? else {
        return Ok((None, Vec::new()));
    };
    let within = measured.during.cell();
    // Later faults would make the time after it look bad, and earlier ones the time before it.
    let before = measured.before.cell();
    let is_calmer_before = before.all >= within.all && before.share() < measured.outside().share() / 2.0;
    let outside = if is_calmer_before { before } else { measured.outside() };
    // The exact counts must confirm the episode. An origin in the candidate's own operation was picked among many
    // stretches of time, and needs the full evidence. An origin that traces led to is tested in one stretch, and needs
    // less.
    let is_enough = if fault.is_sampled_unevenly {
        // The shares of stored spans are biased here. The operation's own time series has applied the sampling weights.
        draft.is_own
    } else if outside.all == 0 {
        // A new operation was compared with its siblings.
        within.bad >= BAD_MIN && (draft.has_failures || draft.is_own)
    } else if draft.is_own && draft.bursts.count > 1 {
        // Bursts were compared with the pauses between them.
        within.share() >= SLOW_TIMES_MORE * outside.share()
    } else if draft.has_failures {
        // Traces of an episode may also lead to work that always behaves this way.
        if draft.is_own {
            is_clear(within, outside) || has_doubled(within, outside)
        } else {
            is_confirmed(within, outside)
        }
    } else {
        let least = if draft.is_own { LIKELIER } else { LIKELIER_CONFIRMING };
        within.bad >= BAD_MIN
            && shifted(within, outside) >= least
            && within.share() >= SLOW_TIMES_MORE * outside.share()
    };
    // The statements that wait for a lock all begin within seconds, since they then hold every connection.
    let took = Duration::from_nanos(measured.during.stats().stats.p50_nanos.unwrap_or(0).unsigned_abs());
    let lasts = fault.kind == FaultKind::Failure || measured.counted.end.since(fault.since).max(took) >= DELAY_MIN;
    if !is_enough || !lasts {
        return Ok((None, Vec::new()));
    }
    // A fault of a small part of the work may belong to one tenant or instance. If such values account for most of the
    // excess over the baseline, they are reported instead of the whole operation.
    let is_small = within.bad * 100 <= within.all * SHARE_MAX;
    let by_value = if is_small { faults_by_value(context, evidence, draft)? } else { Vec::new() };
    let explained: u64 = by_value
        .iter()
        .filter_map(RelatedFinding::fault)
        .filter(|fault| fault.service == draft.service)
        .map(|fault| fault.during.affected)
        .sum();
    let usual = within.all.saturating_mul(outside.bad) / outside.all.max(1);
    if explained > 0 && explained * 100 >= within.bad.saturating_sub(usual) * EXPLAINED_SHARE {
        return Ok((None, by_value));
    }
    Ok((Some(described(context, evidence, draft, fault, &measured)?), by_value))
}

impl Candidate {
    /// Whether it is the same kind of trouble as a known fault, began with it, and is in a service that the fault affects.
    fn is_echo_of(&self, draft: &Draft) -> bool {
        let draft_episode = self.episode;
        let known = draft.episode;
        draft.has_failures == (self.trouble == Trouble::Failure)
            && (known.from..known.from + ECHO_CELLS).contains(&(draft_episode.from + 1))
            && draft_episode.until <= known.until + 1
            && draft.passed_on_by.contains(&self.operations[0].service)
    }

    /// Whether those of its `failed` spans in which no call failed stand for twice its earlier failures.
    fn fails_by_itself(&self, evidence: Evidence<'_>, failed: &[usize]) -> bool {
        let local_failures = failed.iter().filter(|at| !origin::fails_in_call(evidence.sample, **at)).count();
        local_failures >= FOLLOWED_MIN
            && local_failures as f64 / failed.len() as f64 * self.episode.within.share() >= 2.0 * self.usual.share()
    }

    /// Whether other work failed more than usual at that time, too. Work without a past may be the cause.
    fn is_unusual(&self, series: Option<&TimeSeries>) -> bool {
        let is_enough = if self.is_faint { is_higher } else { is_confirmed };
        series.is_some_and(|series| {
            series.begins() >= self.episode.from || is_clear_in(self.episode, &series.failures(), is_enough)
        })
    }
}

/// Where the traces of a candidate lead to, if a third of them lead there, or to calls that were refused.
fn followed(context: &FindingsContext<'_>, evidence: Evidence<'_>, candidate: &Candidate) -> Vec<Draft> {
    let Evidence { sample, time_series, .. } = evidence;
    let mut bad: Vec<usize> = candidate.bad_spans(context, sample).collect();
    // The scan statistic took each span as independent. Test the episode again with the bad spans of one trace as one
    // observation, or a single stalled request with many queries would be a finding.
    let moments = observations(bad.iter().map(|at| (sample.spans[*at].trace(), sample.spans[*at].start)));
    let per_trace = (bad.len() as f64 / moments.max(1) as f64).max(1.0);
    let Candidate { episode, trouble, .. } = *candidate;
    if !candidate.is_faint
        && (episode.likelier / per_trace < context.likelier_min || episode.within.divided_by(per_trace).bad < BAD_MIN)
    {
        return Vec::new();
    }
    let earliest = candidate
        .operations
        .iter()
        .filter_map(|operation| time_series.get(operation))
        .map(|series| series.quiet_from(episode.from))
        .min();
    let usual = Usual::before(sample, time_series, context.grid.time(episode.from), episode.from);
    let follower = Follower {
        context,
        evidence,
        candidate,
        usual,
        per_trace,
        earliest: earliest.unwrap_or(episode.from),
        unusual: RefCell::default(),
    };
    bad.retain(|at| sample.spans[*at].is_whole);
    // The callees of the newest spans may not have exported theirs yet.
    if bad.iter().any(|at| sample.spans[*at].end() < sample.settled) {
        bad.retain(|at| sample.spans[*at].end() < sample.settled);
    }
    // Summaries keep no example traces of short spans. With no trace to follow, the delay is reported at the request
    // itself.
    if bad.is_empty()
        && trouble != Trouble::Failure
        && candidate.examples.is_empty()
        && !candidate.is_brief
        && candidate.operations[0].is_request()
    {
        return vec![Draft { slow_nanos: trouble.slow_nanos(), ..follower.draft(&candidate.operations[0]) }];
    }
    // Follow traces from across the episode. Each one is a vote for the origin that it leads to.
    let bad = spread(bad, FOLLOWED_MAX);
    let mut drafts: Vec<(Draft, usize)> = Vec::new();
    for draft in bad.iter().filter_map(|at| follower.follow(*at)) {
        match drafts.iter_mut().find(|(known, _)| known.is_alike(&draft)) {
            Some((known, count)) => {
                known.absorb(draft);
                *count += 1;
            }
            None => drafts.push((draft, 1)),
        }
    }
    let most = drafts.iter().map(|(_, count)| *count).max().unwrap_or(0);
    // An origin needs a third of the traces, and more than half as many as the leading origin.
    drafts.retain(|(draft, count)| (count * 3 >= bad.len() && count * 2 > most) || is_refused(draft));
    // A brief delay may be noise, unless its traces show a repeated call as the reason.
    drafts.retain(|(draft, _)| !candidate.is_brief || draft.has_repeats());
    let mut drafts: Vec<Draft> = drafts.into_iter().map(|(draft, _)| draft).collect();
    for draft in drafts.iter_mut().filter(|draft| draft.is_own) {
        // Few traces cannot show all the operations that fail together.
        draft.operations.extend(candidate.operations.iter().cloned());
        draft.fails_by_itself = draft.has_failures && candidate.fails_by_itself(evidence, &bad);
    }
    drafts
}

/// Whether the draft or its caller records a refusal.
///
/// Now and then a breaker lets a call through, so that few of the traces may show it.
fn is_refused(draft: &Draft) -> bool {
    draft.refusal.is_some() || draft.caller.as_ref().is_some_and(|caller| caller.is_refused)
}

/// Follows the traces of one candidate.
struct Follower<'a> {
    context: &'a FindingsContext<'a>,
    evidence: Evidence<'a>,
    candidate: &'a Candidate,
    usual: Usual<'a>,
    per_trace: f64,
    earliest: usize,
    /// Its traces go through the same few operations.
    unusual: RefCell<HashMap<Operation, bool>>,
}

impl Follower<'_> {
    fn follow(&self, bad: usize) -> Option<Draft> {
        let sample = self.evidence.sample;
        let trouble = self.candidate.trouble;
        let Origin { span, callee, detail } = match trouble {
            Trouble::Failure => self.for_failure(bad),
            Trouble::Delay(_) => time_spent::origin(&self.usual, bad)?,
        };
        let operation = sample.operation(span);
        let is_failure = trouble == Trouble::Failure;
        let mut draft = Draft {
            refusal: if is_failure { origin::refusal(sample, span).map(|(reason, _)| reason) } else { None },
            requests: requests_above(sample, span, trouble).into_iter().map(|span| self.draft_for_span(span)).collect(),
            detail,
            ..self.draft_for_span(span)
        };
        if is_failure {
            // The episode of a caller with mixed causes says nothing about those of the callee.
            if self.candidate.cause.is_some() || !(draft.is_own || self.candidate.is_faint) {
                draft.causes.extend(sample.cause(span).cloned());
            }
            let slow = self.evidence.time_series.get(operation).and_then(TimeSeries::slow_nanos);
            draft.slow_nanos = slow.filter(|slow| sample.spans[span].nanos >= *slow);
        }
        // A fallback may hide a call that timed out, so that its request is only slow. The call has its own finding.
        if !is_failure && sample.class(span).is_error && self.is_unusual(operation) {
            return None;
        }
        // A proxy's span names its upstream, whether or not that has taken the time.
        if !is_failure && sample.spans[span].is_held_by_gateway && callee.is_none() {
            return Some(draft);
        }
        // The spans of a callee that hangs have not arrived yet.
        let callee = match callee {
            None if !is_failure && origin::is_unanswered(sample, span) => self.silent_callee(span, operation),
            callee => callee,
        };
        match callee.filter(|callee| *callee != operation.service) {
            // The trouble is between two services. The callee is blamed, but only the caller's spans can be counted.
            Some(callee) => {
                let is_refused = is_failure && origin::is_refused(sample, span);
                draft.passed_on_by.insert(0, operation.service.clone());
                draft.service = callee;
                draft.caller = Some(Caller { name: operation.service.clone(), is_refused });
            }
            None if operation.is_request() && operation.proxy.is_none() => {}
            // Any other call is named by the service that answered it, or else by the peer that its span names.
            None => {
                let answering = if operation.is_outgoing() { sample.answers(span).pop() } else { None };
                let answering = answering.map(|response| CallTarget {
                    name: sample.operation(response).service.clone(),
                    kind: NodeKind::Service,
                });
                draft.called = answering.or_else(|| {
                    operation.peer.clone().map(|peer| CallTarget { name: peer.name, kind: peer.kind.into() })
                });
            }
        }
        Some(draft)
    }

    /// Starts a draft for a span's operation, with its threshold and the services that pass the trouble on.
    fn draft_for_span(&self, span: usize) -> Draft {
        Draft {
            slow_nanos: self.threshold(span),
            passed_on_by: passed_on_by(self.evidence.sample, span, self.candidate.trouble),
            ..self.draft(self.evidence.sample.operation(span))
        }
    }

    fn for_failure(&self, bad: usize) -> Origin {
        let sample = self.evidence.sample;
        let span = origin::find_failure_origin(sample, bad, &|operation| self.is_unusual(operation));
        let operation = sample.operation(span);
        let refusing = origin::refusal(sample, span).and_then(|(_, callee)| callee).map(Box::from);
        Origin {
            callee: refusing.or_else(|| {
                if origin::is_unanswered(sample, span) {
                    self.silent_callee(span, operation)
                } else {
                    origin::late_callee(sample, span)
                }
            }),
            ..Origin::at(span)
        }
    }

    /// Names the service that should have answered a call.
    ///
    /// Blame the service that sends spans but does not respond, not its caller.
    fn silent_callee(&self, span: usize, operation: &Operation) -> Option<Box<str>> {
        let Evidence { sample, time_series, .. } = self.evidence;
        let address = operation.peer.as_ref().filter(|peer| peer.kind == PeerKind::External);
        let addressed = address.and_then(|peer| self.context.names.at_address(&peer.name, &sample.class(span).service));
        let addressed = addressed.filter(|service| time_series.for_service(service).next().is_some());
        if addressed.is_none() && (address.is_some() || operation.peer.is_none()) {
            let is_logged = sample.class(span).gateway == Some(RequestSource::AccessLog);
            return if is_logged {
                gateways::service_of_route(time_series, operation)
            } else {
                sample.answering(operation)
            };
        }
        addressed
    }

    /// Whether the trouble is unusual for the operation. The result is cached.
    fn is_unusual(&self, operation: &Operation) -> bool {
        let mut known = self.unusual.borrow_mut();
        *known
            .entry(operation.clone())
            .or_insert_with(|| self.candidate.is_unusual(self.evidence.time_series.get(operation)))
    }

    /// A draft of an operation that the candidate's traces pass through.
    fn draft(&self, operation: &Operation) -> Draft {
        let is_own = self.candidate.operations.contains(operation);
        Draft {
            earliest: self.earliest,
            // The spans of other operations begin a little earlier or later.
            bounds: if is_own { self.candidate.bounds } else { TimeRange::ALL },
            onset: if is_own { self.candidate.onset } else { None },
            has_failures: self.candidate.trouble == Trouble::Failure,
            is_own,
            per_trace: self.per_trace,
            ..Draft::new(operation, self.candidate.episode)
        }
    }

    /// The duration from which spans like this one count as slow.
    fn threshold(&self, span: usize) -> Option<i64> {
        let slow = self.candidate.trouble.slow_nanos()?;
        let sample = self.evidence.sample;
        let operation = sample.operation(span);
        let nanos = sample.spans[span].nanos;
        if self.candidate.operations.contains(operation) {
            return Some(slow);
        }
        let threshold = self.evidence.time_series.get(operation).and_then(TimeSeries::slow_nanos);
        let usual = self.usual.nanos(operation).unwrap_or(0);
        // An operation may have no threshold that this span reaches. The geometric mean of the usual duration and this
        // one then separates them, and is at least a quarter of this one.
        let halfway = || rounded_up(whole((usual.max(nanos / 16) as f64 * nanos as f64).sqrt()).cast_signed());
        // A faint rise is told from the usual slow spans by the candidate's higher threshold.
        let inherited = Some(slow).filter(|slow| self.candidate.is_faint && *slow > usual * 2);
        Some(threshold.into_iter().chain(inherited).filter(|slow| *slow <= nanos).max().unwrap_or_else(halfway))
    }
}

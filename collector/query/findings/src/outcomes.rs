//! Finds requests with a new outcome, which counts of failures do not show: a new exception, or a jump in client errors.
//!
//! The sample says which outcomes there are. Their requests are then counted exactly.

use crate::bursts::Bursts;
use crate::candidates::Trouble;
use crate::context::FindingsContext;
use crate::described::measure_within;
use crate::episodes::{BAD_MIN, Cell, Episode, LIKELIER, shift, shifted, sum};
use crate::evidence::Evidence;
use crate::fault::{DetailKind, Fault, FaultKind, begin_together};
use crate::incidents::RelatedFinding;
use crate::operations::Operation;
use crate::origin::{fails_in_call, passed_on_by};
use crate::sample::{Sample, StatusCode};
use executor::QueryError;
use insights::grid::CELLS;
use insights::query_text::{equals, one_of};
use std::collections::{BTreeMap, BTreeSet};

/// The share of requests from which a new exception is reported, and that for client errors.
const EXCEPTION_SHARE_MIN: f64 = 0.01;
/// Client errors are part of normal traffic, so they need a far higher share.
const REFUSED_SHARE_MIN: f64 = 0.2;
/// An outcome is this many times as frequent as before.
const TIMES_MORE: f64 = 3.0;
/// Most outcomes that are counted.
const OUTCOMES_MAX: usize = 8;
/// Work that failed this often before has another fault too, whose failures must not be counted.
const FAILED_BEFORE_MIN: f64 = 0.01;

/// An exception, by its index in the sample, or else any client error.
type Outcome = Option<u16>;

/// Operations, each with how many of its requests have an outcome.
type Series<'a> = Vec<(&'a Operation, Vec<Cell>)>;

/// The requests of a service that have an outcome.
struct Candidate<'a> {
    outcome: Outcome,
    operations: BTreeSet<&'a Operation>,
    episode: Episode,
}

/// Adds faults for new outcomes. One about an exception replaces those about all failures that would mix it with others.
pub(crate) fn add(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    found: &mut Vec<RelatedFinding>,
) -> Result<(), QueryError> {
    let sample = evidence.sample;
    let mut candidates = candidates(context, sample);
    candidates.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    // A failure finding is also kept if it names a value, comes in bursts, or has a single exception after a calm
    // baseline. Its related candidates are then skipped.
    let plain: Vec<bool> = found.iter().map(|found| is_plain_failure(context, sample, &candidates, found)).collect();
    let related: Vec<Vec<usize>> = candidates
        .iter()
        .map(|candidate| (0..found.len()).filter(|at| is_same_failure(context, &found[*at], candidate)).collect())
        .collect();
    let mut replaced = BTreeSet::new();
    for (candidate, related) in candidates.iter().zip(related).take(OUTCOMES_MAX) {
        if related.iter().any(|at| plain[*at]) {
            continue;
        }
        let Some(fault) = counted(context, evidence, candidate)? else { continue };
        // An earlier fault without an exception stays.
        replaced.extend(related.into_iter().filter(|at| begin_together(found[*at].finding.since(), fault.since)));
        let operations = candidate.operations.iter().copied().cloned().collect();
        found.push(RelatedFinding::from_spans(fault, sample, &operations, &|at| {
            span_outcome(sample, at) == Some(candidate.outcome)
        }));
    }
    // Removal runs from the highest index down, so that the remaining indexes stay valid.
    for at in replaced.into_iter().rev() {
        found.remove(at);
    }
    Ok(())
}

/// Whether a failure stands as it is, instead of being split by exception.
///
/// Reading the exceptions of a large store takes long, so there they only add what the counts have missed.
fn is_plain_failure(
    context: &FindingsContext<'_>,
    sample: &Sample,
    candidates: &[Candidate<'_>],
    found: &RelatedFinding,
) -> bool {
    let matching: Vec<&Candidate<'_>> =
        candidates.iter().filter(|candidate| is_same_failure(context, found, candidate)).collect();
    let Some(fault) = found.fault() else { return false };
    let is_alone = matches!(matching[..], [only] if only.operations.iter().all(|operation| fault.operations.contains(&operation.name))
                && begin_together(fault.since, context.grid.time(only.episode.from)));
    let was_calm = (fault.before.affected as f64) < FAILED_BEFORE_MIN * fault.before.stats.requests as f64
        || fault.before.affected == 0;
    !sample.is_complete || fault.only.is_some() || fault.episodes > 1 || (is_alone && was_calm)
}

/// Whether `found` is a failure of the candidate's operations at the same time.
///
/// A candidate is related to a plain failure finding that covers one of its operations at the same time.
fn is_same_failure(context: &FindingsContext<'_>, found: &RelatedFinding, candidate: &Candidate<'_>) -> bool {
    let Some(fault) = found.fault().filter(|fault| fault.kind == FaultKind::Failure && fault.detail.is_none()) else {
        return false;
    };
    let times = context.times(candidate.episode);
    candidate.outcome.is_some()
        && fault.called.is_none()
        && candidate.operations.iter().any(|operation: &&Operation| {
            *operation.service == *fault.reporter()
                && (fault.operations.is_empty() || fault.operations.contains(&operation.name))
        })
        && !fault.times(times).is_empty()
}

/// What a request's span says of its own accord. The exception of a failed call is that call's fault.
fn span_outcome(sample: &Sample, at: usize) -> Option<Outcome> {
    let span = &sample.spans[at];
    if sample.class(at).is_error {
        let exception = span.exception?;
        (!fails_in_call(sample, at)).then_some(Some(exception))
    } else {
        span.status.is_some_and(StatusCode::is_client_error).then_some(None)
    }
}

fn candidates<'a>(context: &FindingsContext<'_>, sample: &'a Sample) -> Vec<Candidate<'a>> {
    // Build a time series for each operation and outcome. Only slices count, because example traces were chosen for
    // being bad. A trace counts once in each cell.
    let mut by_outcome: BTreeMap<(&str, Outcome), Series<'_>> = BTreeMap::new();
    for operation in sample.operations.iter().filter(|operation| operation.is_request()) {
        let spans = sample.spans(operation, context.window()).iter().filter(|at| sample.spans[**at].is_in_slice);
        let mut all = vec![Cell::default(); CELLS];
        let mut bad = BTreeMap::<Outcome, BTreeSet<(usize, u64)>>::new();
        for at in spans {
            let Some(cell) = context.grid.cell(sample.spans[*at].start) else { continue };
            all[cell].all += 1;
            if let Some(outcome) = span_outcome(sample, *at) {
                bad.entry(outcome).or_default().insert((cell, sample.spans[*at].trace()));
            }
        }
        for (outcome, traces) in bad {
            let mut cells = all.clone();
            for (cell, _) in traces {
                cells[cell].bad += 1;
            }
            by_outcome.entry((&operation.service, outcome)).or_default().push((operation, cells));
        }
    }
    let mut candidates = Vec::new();
    for ((_service, outcome), series) in by_outcome {
        if let Some(candidate) = find_candidate(context, outcome, series) {
            candidates.push(candidate);
        }
    }
    candidates
}

/// Looks for an episode in which an outcome became more frequent in one service.
fn find_candidate<'a>(
    context: &FindingsContext<'_>,
    outcome: Outcome,
    mut series: Series<'a>,
) -> Option<Candidate<'a>> {
    // A service and its sidecar report the same requests, so only one source counts: the service, if it is among
    // them.
    let proxy = series.iter().map(|(operation, _)| operation.proxy).min()?;
    // Unknown paths are always refused, so more of them are only more traffic.
    series.retain(|(operation, cells)| operation.proxy == proxy && (outcome.is_some() || sum(cells).share() < 0.95));
    let pooled = (0..CELLS).map(|cell| series.iter().fold(Cell::default(), |all, (_, cells)| all.and(cells[cell])));
    let share_min = if outcome.is_some() { EXCEPTION_SHARE_MIN } else { REFUSED_SHARE_MIN };
    // One route may stand out where the others have that outcome all the time.
    let episode = find_rise(context, share_min, pooled.collect()).or_else(|| {
        series
            .iter()
            .filter_map(|(_, cells)| find_rise(context, share_min, cells.clone()))
            .max_by(|left, right| left.likelier.total_cmp(&right.likelier))
    })?;
    let operations: BTreeSet<&Operation> =
        series.iter().filter(|(_, cells)| has_risen(episode, cells)).map(|(candidate, _)| *candidate).collect();
    (!operations.is_empty()).then_some(Candidate { outcome, operations, episode })
}

/// Whether the share has more than doubled in the episode.
fn has_risen(episode: Episode, cells: &[Cell]) -> bool {
    sum(&cells[episode.from..episode.until]).share() > 2.0 * sum(&cells[..episode.from]).share()
}

/// Finds an episode whose share is several times the earlier one.
fn find_rise(context: &FindingsContext<'_>, share_min: f64, cells: Vec<Cell>) -> Option<Episode> {
    let (episode, before) = shift(cells, context.range_from(), share_min, context.likelier_min)?;
    (episode.within.share() >= TIMES_MORE * before.share()).then_some(episode)
}

fn counted(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    candidate: &Candidate<'_>,
) -> Result<Option<Fault>, QueryError> {
    let sample = evidence.sample;
    let times = context.times(candidate.episode);
    let spans = candidate.operations.iter().flat_map(|operation| sample.spans(operation, times)).copied();
    let bad: Vec<usize> = spans.filter(|at| span_outcome(sample, *at) == Some(candidate.outcome)).collect();
    let Some(example) = bad.last().copied() else { return Ok(None) };
    let (kind, detail, condition) = match candidate.outcome {
        Some(exception) => {
            let (field, name) = &sample.exceptions[usize::from(exception)];
            (
                FaultKind::Failure,
                DetailKind::Exception.describe([name.clone()]),
                format!("status:error {}", equals(field, name)),
            )
        }
        None => {
            let codes: BTreeSet<StatusCode> = bad.iter().filter_map(|at| sample.spans[*at].status).collect();
            let field = codes.first().map_or("", |code| code.field());
            let codes: Vec<Box<str>> =
                codes.iter().filter(|code| code.field() == field).map(|code| code.code.to_string().into()).collect();
            let condition = one_of(field, codes.iter().map(|code| &**code));
            (FaultKind::Refusals, DetailKind::Status.describe(codes), condition)
        }
    };
    let all_query = evidence.time_series.query(candidate.operations.iter().copied());
    let fault = Fault {
        operations: candidate
            .operations
            .iter()
            .map(|operation| operation.name.clone())
            .filter(|name| !name.is_empty())
            .collect(),
        passed_on_by: passed_on_by(sample, example, Trouble::Failure),
        detail: Some(detail),
        query: format!("{all_query} {condition}"),
        ..Fault::new(kind, &sample.operation(example).service, all_query, times.start)
    };
    // An outcome that was never seen before began with its first span, wherever the sample has a gap.
    let is_new = |operation: &&Operation| {
        let before = sample.spans(operation, model::TimeRange { end: times.start, ..context.window() });
        before.iter().all(|at| span_outcome(sample, *at) != Some(candidate.outcome))
    };
    let from = if candidate.operations.iter().all(is_new) {
        sample.unseen_from(context, candidate.episode.from)
    } else {
        candidate.episode.from
    };
    // The sample says nothing about the time after its last slice, so an episode that covers that slice is counted to
    // the end.
    let reaches_end = sample.slices.last().is_some_and(|slice| slice.end <= times.end);
    let until = if reaches_end { context.grid.last_cell() + 1 } else { candidate.episode.until };
    let episode = Episode { from, until, ..candidate.episode };
    let window = context.window();
    let Some((fault, measured)) = measure_within(context, evidence, fault, episode, Bursts::ONE, window)? else {
        return Ok(None);
    };
    let within = measured.during.cell();
    let before = measured.before.cell();
    // The sample has already passed the full test. The exact counts only confirm it, and need half the usual evidence.
    let is_clear = within.bad >= BAD_MIN
        && within.share() >= TIMES_MORE * before.share()
        && shifted(within, before) >= LIKELIER / 2.0;
    Ok(is_clear.then(|| measured.for_fault(fault)))
}

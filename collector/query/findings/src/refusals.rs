//! Finds jumps in the refusals that counts of failures do not show: client errors, such as 401 or 429, and the fallbacks of a
//! gateway whose circuit breaker is open.
//!
//! The sample says which requests are refused. They are then counted exactly.

use crate::candidates::Trouble;
use crate::cause::text_of;
use crate::context::FindingsContext;
use crate::described::{self, measure_within};
use crate::episodes::{BAD_MIN, Cell, Episode, LIKELIER, shift, shifted, sum};
use crate::evidence::Evidence;
use crate::fault::{DetailKind, Fault, FaultKind};
use crate::operations::Operation;
use crate::origin::passed_on_by;
use crate::related::RelatedFinding;
use crate::sample::{Sample, StatusCode};
use crate::shared::{SAMPLE_RECORDS, SharedValue};
use executor::QueryError;
use insights::grid::CELLS;
use insights::query_text::{equals, one_of};
use model::gateway::{CLIENT_KEY, OUTCOME_KEY, Outcome};
use model::{ProxyRefusal, Record};
use std::collections::{BTreeMap, BTreeSet};

/// Client errors are part of normal traffic, so they need a far higher share than failures.
const SHARE_MIN: f64 = 0.2;
/// They are this many times as frequent as before.
const TIMES_MORE: f64 = 3.0;
/// Services that are counted even if fewer findings are requested.
const EXAMINED_MIN: usize = 8;

/// Operations, each with how many of its requests are refused.
type Series<'a> = Vec<(&'a Operation, Vec<Cell>)>;

/// How a request is refused without failing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Refusal {
    ClientError,
    Fallback,
}

/// The requests of a service that are refused in one way.
struct Candidate {
    refusal: Refusal,
    operations: BTreeSet<Operation>,
    episode: Episode,
}

pub(crate) fn refusals(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
) -> Result<Vec<RelatedFinding>, QueryError> {
    let sample = evidence.sample;
    let ways = [Refusal::ClientError, Refusal::Fallback].into_iter();
    let mut candidates: Vec<Candidate> = ways.flat_map(|refusal| candidates(context, sample, refusal)).collect();
    candidates.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    context.keep_examined(&mut candidates, EXAMINED_MIN, |candidate| {
        candidate.operations.first().map_or("", |operation| &operation.service)
    });
    let mut found = Vec::new();
    for candidate in &candidates {
        let Some(fault) = counted(context, evidence, candidate)? else { continue };
        let is_refused = |at: usize| candidate.refusal.is_of(sample, at);
        found.push(RelatedFinding::from_spans(fault, sample, &candidate.operations, &is_refused));
    }
    Ok(found)
}

impl Refusal {
    /// Whether a request was refused in this way.
    fn is_of(self, sample: &Sample, at: usize) -> bool {
        let class = sample.class(at);
        let is_refused = match (self, class.outcome) {
            (Refusal::Fallback, outcome) => outcome == Some(Outcome::BreakerOpen),
            // nginx limits rates with 503, and reports a client that has given up with 499.
            (Refusal::ClientError, Some(Outcome::RateLimited)) => true,
            (Refusal::ClientError, Some(Outcome::ClientGaveUp)) => false,
            (Refusal::ClientError, _) => sample.spans[at].status.is_some_and(StatusCode::is_client_error),
        };
        is_refused && !class.is_error
    }
}

fn candidates(context: &FindingsContext<'_>, sample: &Sample, refusal: Refusal) -> Vec<Candidate> {
    // Only slices count, because example traces were chosen for being bad. A trace counts once in each cell.
    let mut by_service: BTreeMap<&str, Series<'_>> = BTreeMap::new();
    for operation in sample
        .operations
        .iter()
        .filter(|operation| operation.is_request() && !operation.is_duplicate && !operation.is_unrouted())
    {
        let spans = sample.spans(operation, context.window());
        if !spans.iter().any(|at| refusal.is_of(sample, *at)) {
            continue;
        }
        let mut cells = vec![Cell::default(); CELLS];
        let mut refused = BTreeSet::new();
        for at in spans.iter().filter(|at| sample.spans[**at].is_in_slice) {
            let Some(cell) = context.grid.cell(sample.spans[*at].start) else { continue };
            cells[cell].all += 1;
            if refusal.is_of(sample, *at) && refused.insert((cell, sample.spans[*at].trace())) {
                cells[cell].bad += 1;
            }
        }
        by_service.entry(&operation.service).or_default().push((operation, cells));
    }
    by_service.into_values().filter_map(|series| find_candidate(context, series, refusal)).collect()
}

/// Looks for an episode in which one service refused more requests.
fn find_candidate(context: &FindingsContext<'_>, mut series: Series<'_>, refusal: Refusal) -> Option<Candidate> {
    // A service and its sidecar report the same requests, so only one source counts: the service, if it is among
    // them.
    let proxy = series.iter().map(|(operation, _)| operation.proxy).min()?;
    // Unknown paths are always refused, so more of them are only more traffic.
    series.retain(|(operation, cells)| operation.proxy == proxy && sum(cells).share() < 0.95);
    let pooled = (0..CELLS).map(|cell| series.iter().fold(Cell::default(), |all, (_, cells)| all.and(cells[cell])));
    // One route may stand out where the others refuse requests all the time.
    let episode = find_rise(context, pooled.collect()).or_else(|| {
        series
            .iter()
            .filter_map(|(_, cells)| find_rise(context, cells.clone()))
            .max_by(|left, right| left.likelier.total_cmp(&right.likelier))
    })?;
    let operations: BTreeSet<Operation> = series
        .iter()
        .filter(|(_, cells)| has_risen(episode, cells))
        .map(|(candidate, _)| (*candidate).clone())
        .collect();
    (!operations.is_empty()).then_some(Candidate { refusal, operations, episode })
}

/// Whether the share has more than doubled in the episode.
fn has_risen(episode: Episode, cells: &[Cell]) -> bool {
    sum(&cells[episode.from..episode.until]).share() > 2.0 * sum(&cells[..episode.from]).share()
}

/// Finds an episode whose share is several times the earlier one.
fn find_rise(context: &FindingsContext<'_>, cells: Vec<Cell>) -> Option<Episode> {
    let (episode, before) = shift(cells, context.range_from(), SHARE_MIN, context.likelier_min)?;
    (episode.within.share() >= TIMES_MORE * before.share()).then_some(episode)
}

fn counted(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    candidate: &Candidate,
) -> Result<Option<Fault>, QueryError> {
    let sample = evidence.sample;
    let times = context.times(candidate.episode);
    let spans = candidate.operations.iter().flat_map(|operation| sample.spans(operation, times)).copied();
    let bad: Vec<usize> = spans.filter(|at| candidate.refusal.is_of(sample, *at)).collect();
    let Some(example) = bad.last().copied() else { return Ok(None) };
    let codes: BTreeSet<StatusCode> = bad.iter().filter_map(|at| sample.spans[*at].status).collect();
    let field = codes.first().map_or("", |code| code.field());
    let codes: Vec<Box<str>> =
        codes.iter().filter(|code| code.field() == field).map(|code| code.code.to_string().into()).collect();
    let is_fallback = candidate.refusal == Refusal::Fallback;
    let outcomes: BTreeSet<Option<Outcome>> = bad.iter().map(|at| sample.class(*at).outcome).collect();
    let condition = match outcomes.first() {
        Some(Some(outcome)) if outcomes.len() == 1 && *outcome != Outcome::Served => {
            equals(OUTCOME_KEY, outcome.name())
        }
        _ => one_of(field, codes.iter().map(|code| &**code)),
    };
    let all_query = evidence.time_series.query(&candidate.operations);
    let fault = Fault {
        operations: candidate
            .operations
            .iter()
            .map(|operation| operation.name.clone())
            .filter(|name| !name.is_empty())
            .collect(),
        passed_on_by: passed_on_by(sample, example, Trouble::Failure),
        refusal: is_fallback.then_some(ProxyRefusal::CircuitBreaker),
        detail: (!is_fallback).then(|| DetailKind::Status.describe(codes)),
        query: format!("{all_query} {condition}"),
        ..Fault::new(FaultKind::Refusals, &sample.operation(example).service, all_query, times.start)
    };
    // Refusals that were never seen before began with their first span, wherever the sample has a gap.
    let is_new = |operation: &Operation| {
        let before = sample.spans(operation, model::TimeRange { end: times.start, ..context.window() });
        before.iter().all(|at| !candidate.refusal.is_of(sample, *at))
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
    let Some((fault, measured)) = measure_within(context, evidence, fault, episode.into(), window)? else {
        return Ok(None);
    };
    let within = measured.during.cell();
    let before = measured.before.cell();
    // The sample has already passed the full test. The exact counts only confirm it, and need half the usual evidence.
    let is_clear = within.bad >= BAD_MIN
        && within.share() >= TIMES_MORE * before.share()
        && shifted(within, before) >= LIKELIER / 2.0;
    if !is_clear {
        return Ok(None);
    }
    let mut fault = measured.for_fault(fault);
    if !is_fallback && sample.class(example).outcome.is_some() {
        let refused = described::sample(context, evidence, &fault.query, measured.counted, SAMPLE_RECORDS)?;
        fault.shared.extend(main_client(&refused));
    }
    Ok(Some(fault))
}

/// The client that has sent more than half of these requests.
fn main_client(refused: &[Record]) -> Option<SharedValue> {
    let mut clients: Vec<&str> = refused.iter().filter_map(|span| text_of(&span.attributes, CLIENT_KEY)).collect();
    clients.sort_unstable();
    let most = clients.chunk_by(PartialEq::eq).find(|equal| equal.len() * 2 > refused.len())?;
    Some(SharedValue {
        field: CLIENT_KEY.into(),
        value: most[0].into(),
        records: most.len() as u64,
        of: refused.len() as u64,
    })
}

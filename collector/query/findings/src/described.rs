//! Makes a [`Fault`] of a draft: its times, its figures, and what its bad spans share.

use crate::bursts::Bursts;
use crate::cause::{Cause, common_error, shortened, text_of};
use crate::context::{FindingsContext, QUIET_CASES, QUIET_MIN};
use crate::draft::Draft;
use crate::episodes::Episode;
use crate::evidence::Evidence;
use crate::fault::Fault;
use crate::measured::{Measurements, count_matches, measure};
use crate::messages::range_tail;
use crate::shared::{SAMPLE_RECORDS, shared};
use basics::Timestamp;
use executor::QueryError;
use model::{Record, TimeRange, TraceId};
use std::time::Duration;

/// Most bad spans at the start of an episode that are taken for strays, and the least quiet after them: in intervals
/// between bad spans, and in time.
const STRAYS_MAX: usize = 3;
const STRAY_GAP_CASES: u32 = 6;
const STRAY_GAP_MIN: Duration = Duration::from_secs(10);

/// A fault has ended only if it would have shown this often in the spans since.
/// With fewer expected cases, a few good spans of rare work would pass for a recovery.
const RECOVERED_CASES: f64 = 2.0;

/// A delay that is over sooner is one pause, however many requests it hit.
pub(crate) const DELAY_MIN: Duration = Duration::from_secs(10);
/// The attributes with the text of a database statement.
const STATEMENT_KEYS: [&str; 2] = ["db.query.text", "db.statement"];

/// When the bad spans of a fault are looked for.
#[derive(Clone, Copy)]
pub(crate) struct Period {
    pub(crate) episode: Episode,
    /// May cut through the first and the last cell.
    pub(crate) bounds: TimeRange,
    pub(crate) bursts: Bursts,
}

impl From<Episode> for Period {
    fn from(episode: Episode) -> Period {
        Period { episode, bounds: TimeRange::ALL, bursts: Bursts::ONE }
    }
}

/// Counts the spans of a draft that `query_text` selects, from the first bad one of its episode to the last. `None` when none
/// was bad in the range.
pub(crate) fn measure_episode(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    draft: &Draft,
    query_text: &str,
    over: TimeRange,
) -> Result<Option<(Fault, Measurements)>, QueryError> {
    let fault = draft.fault(evidence.time_series, query_text, Timestamp::MIN);
    let period = Period { episode: draft.episode, bounds: draft.bounds, bursts: draft.bursts };
    let Some((fault, mut measured)) = measure_within(context, evidence, fault, period, over)? else { return Ok(None) };
    if let Some(calm) = draft.baseline {
        let calm = range_tail(calm, evidence.searched);
        let Some(earlier) = measure(context, evidence, &fault, calm, calm)? else { return Ok(None) };
        measured.before = earlier.during;
        measured.baseline = calm;
    }
    Ok(Some((fault, measured)))
}

/// Like [`measure_episode`], for any fault whose query finds its bad spans. It gets its times.
pub(crate) fn measure_within(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    fault: Fault,
    period: Period,
    over: TimeRange,
) -> Result<Option<(Fault, Measurements)>, QueryError> {
    let Period { episode, bounds, bursts } = period;
    let times = context.times(episode).intersect(bounds);
    // Cells give only rough times, so the exact ones come from the first and last bad span. This search covers the
    // whole episode, since its last part may have no bad span.
    let last = last_time(context, evidence, &fault.query, times)?;
    // It may have ended in the range's first cell, and yet before the range.
    let Some(last) = last.filter(|last| *last >= context.request.range.start) else {
        return Ok(None);
    };
    // The first bad span is nearly always in the first cell. The search doubles its range until it has enough spans to
    // tell strays from the real start.
    let mut first = Vec::new();
    let mut from = episode.from;
    let mut cells = 1;
    while first.len() <= STRAYS_MAX && from < episode.until {
        let part = context.cell_times(from..(from + cells).min(episode.until)).intersect(bounds);
        let Some((_, times)) = count_matches(context, evidence.spans, &fault.query, part)? else { return Ok(None) };
        first.extend(times);
        from += cells;
        cells *= 2;
    }
    let since = without_strays(&first, last, episode.within.bad).unwrap_or(last);
    let goes_on = context.goes_on(episode, since, last, episode.within.bad, bursts);
    let fault = Fault { since, until: if !goes_on { Some(last) } else { None }, ..fault };
    let mut during = fault.times(context.window());
    // Its end is not certain yet, but the good spans since its last bad one must not dilute its share.
    let between = last.since(since) / u32::try_from(episode.within.bad.max(1)).unwrap_or(u32::MAX);
    let quiet = during.end.since(last);
    // Only a loop is still active between its bursts, and two bursts are none yet.
    let is_looping = bursts.count > 2 && bursts.is_pause(quiet);
    if !is_looping && quiet > between.saturating_mul(QUIET_CASES).clamp(STRAY_GAP_MIN, QUIET_MIN) {
        during.end = Timestamp(last.0.saturating_add(1));
    }
    let measured = measure(context, evidence, &fault, during, TimeRange { end: over.end.max(during.end), ..over })?;
    Ok(measured.map(|measured| (fault, measured)))
}

/// The first of the earliest bad times that is not followed by a long quiet. Those before it only share a cell with the fault.
fn without_strays(first: &[Timestamp], last: Timestamp, count: u64) -> Option<Timestamp> {
    let between = last.since(*first.first()?) / u32::try_from(count.max(1)).unwrap_or(u32::MAX);
    let quiet = between.saturating_mul(STRAY_GAP_CASES).max(STRAY_GAP_MIN);
    let gap = first.windows(2).take(STRAYS_MAX).rposition(|pair| pair[1].since(pair[0]) > quiet);
    Some(first[gap.map_or(0, |at| at + 1)])
}

/// Completes a fault that [`measure_episode`] has counted.
pub(crate) fn described(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    draft: &Draft,
    mut fault: Fault,
    measured: &Measurements,
) -> Result<Fault, QueryError> {
    let window = context.window();
    let during = measured.counted;
    let episode_end = context.times(draft.episode).end;
    let (_, good) = draft.bad_and_good(&fault.all_query);
    let mut fetch = |query_text: &str, range| sample(context, evidence, query_text, range, SAMPLE_RECORDS);
    let those = fetch(&fault.query, TimeRange { end: during.end.min(episode_end), ..during })?;
    let meanwhile = fetch(&good, during)?;
    let earlier = fetch(&good, TimeRange { start: window.start, end: during.start })?;
    let others: Vec<&Record> = meanwhile.iter().chain(earlier.iter()).collect();
    let bursts = draft.bursts.or(Bursts::among(those.iter().map(|record| record.position.time)));
    if let Some(last) = fault.until {
        // Missing data is not recovery, and neither are requests that fail before they get this far. A single value may be gone
        // for good, as a canary is after its rollback, but then the rest of the work goes on.
        let is_unseen = match fault.only {
            None => (measured.after.unmasked().all as f64) * measured.during.cell().share() < RECOVERED_CASES,
            Some(_) => {
                let query_text = format!("{} NOT status:error", evidence.time_series.query(&draft.operations));
                let later = TimeRange { start: last.saturating_add(STRAY_GAP_MIN), ..window };
                last_time(context, evidence, &query_text, later)?.is_none()
            }
        };
        if is_unseen || context.goes_on(draft.episode, fault.since, last, measured.during.cell().bad, bursts) {
            fault.until = None;
        }
    }
    let shared = shared(&those, &others, &fault.all_query);
    let error = if draft.has_failures {
        error_of_step(context, evidence, draft)?.or_else(|| common_error(&those))
    } else {
        None
    };
    let statement = if fault.only.is_none() { common_statement(&those) } else { None };
    Ok(measured.for_fault(Fault { episodes: bursts.count, shared, error, statement, ..fault }))
}

/// Describes the exception of a draft's latest failure, if only a step within that request has recorded it.
fn error_of_step(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    draft: &Draft,
) -> Result<Option<Box<str>>, QueryError> {
    let sample = evidence.sample;
    let times = draft.times(context);
    let failures = draft.operations.iter().flat_map(|operation| sample.failures(operation, times));
    let latest =
        failures.filter(|(_, cause)| draft.causes.contains(cause)).max_by_key(|(at, _)| sample.spans[*at].start);
    let Some((at, Cause::InStep(cause))) = latest else { return Ok(None) };
    let request = &sample.spans[at];
    let Some((trace_id, condition)) = TraceId::new(request.trace_id).zip(cause.condition()) else { return Ok(None) };
    let range = TimeRange {
        start: Timestamp(request.start),
        end: Timestamp(request.end()).saturating_add(Duration::from_secs(1)),
    };
    Ok(common_error(&context.newest(evidence.spans, &format!("trace_id={trace_id} {condition}"), range, 1)?))
}

/// The database statement that nine in ten of these spans run.
pub(crate) fn common_statement(spans: &[Record]) -> Option<Box<str>> {
    let mut statements: Vec<&str> =
        spans.iter().filter_map(|span| STATEMENT_KEYS.iter().find_map(|key| text_of(&span.attributes, key))).collect();
    statements.sort_unstable();
    let common = statements.chunk_by(PartialEq::eq).find(|equal| equal.len() * 10 >= spans.len() * 9)?;
    Some(shortened(&common[0].split_whitespace().collect::<Vec<_>>().join(" ")))
}

/// The newest spans that a query selects, from the last part of a range.
pub(crate) fn sample(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    query_text: &str,
    range: TimeRange,
    limit: usize,
) -> Result<Vec<Record>, QueryError> {
    context.newest(evidence.spans, query_text, range_tail(range, evidence.searched), limit)
}

/// When the last span of a query in a range began.
pub(crate) fn last_time(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    query_text: &str,
    range: TimeRange,
) -> Result<Option<Timestamp>, QueryError> {
    Ok(context.newest(evidence.spans, query_text, range, 1)?.first().map(|span| span.position.time))
}

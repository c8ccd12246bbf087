//! Makes a [`Fault`] of a draft: its times, its figures, and what its bad spans share.

use crate::bursts::Bursts;
use crate::context::FindingsContext;
use crate::draft::Draft;
use crate::episodes::Episode;
use crate::evidence::Evidence;
use crate::fault::Fault;
use crate::measured::{Measurements, count_matches, measure};
use crate::messages::range_tail;
use crate::shared::{SAMPLE_RECORDS, shared};
use basics::Timestamp;
use executor::QueryError;
use model::{Filter, Record, Signal, TimeRange};
use std::time::Duration;

/// Most bad spans at the start of an episode that are taken for strays, and the least quiet after them: in intervals
/// between bad spans, and in time.
const STRAYS_MAX: usize = 3;
const STRAY_GAP_CASES: u32 = 6;
const STRAY_GAP_MIN: Duration = Duration::from_secs(10);

/// A fault has ended only if it would have shown this often in the spans since.
/// With fewer expected cases, a few good spans of rare work would pass for a recovery.
const RECOVERED_CASES: f64 = 2.0;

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
    measure_within(context, evidence, fault, draft.episode, draft.bursts, over)
}

/// Like [`measure_episode`], for any fault whose query finds its bad spans. It gets its times.
pub(crate) fn measure_within(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    fault: Fault,
    episode: Episode,
    bursts: Bursts,
    over: TimeRange,
) -> Result<Option<(Fault, Measurements)>, QueryError> {
    let times = context.times(episode);
    // Cells give only rough times, so the exact ones come from the first and last bad span. This search covers the
    // whole episode, since its last part may have no bad span.
    let last = sample(context, Evidence { searched: Duration::MAX, ..evidence }, &fault.query, times, 1)?.pop();
    // It may have ended in the range's first cell, and yet before the range.
    let Some(last) = last.map(|record| record.position.time).filter(|last| *last >= context.request.range.start) else {
        return Ok(None);
    };
    // The first bad span is nearly always in the first cell. The search doubles its range until it has enough spans to
    // tell strays from the real start.
    let mut first = Vec::new();
    let mut from = episode.from;
    let mut cells = 1;
    while first.len() <= STRAYS_MAX && from < episode.until {
        let part = context.times(Episode { from, until: (from + cells).min(episode.until), ..episode });
        let Some((_, times)) = count_matches(context, evidence.spans, &fault.query, part)? else { return Ok(None) };
        first.extend(times);
        from += cells;
        cells *= 2;
    }
    let since = without_strays(&first, last, episode.within.bad).unwrap_or(last);
    let goes_on = context.goes_on(episode, since, last, episode.within.bad, bursts);
    let fault = Fault { since, until: if !goes_on { Some(last) } else { None }, ..fault };
    let during = fault.times(context.window());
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
    mut measured: Measurements,
) -> Result<Option<Fault>, QueryError> {
    let window = context.window();
    let during = measured.counted;
    let episode_end = context.times(draft.episode).end;
    let (_, good) = draft.bad_and_good(&fault.all_query);
    let mut fetch = |query_text: &str, range| sample(context, evidence, query_text, range, SAMPLE_RECORDS);
    let those = fetch(&fault.query, TimeRange { end: during.end.min(episode_end), ..during })?;
    let mut others = fetch(&good, during)?;
    others.extend(fetch(&good, TimeRange { start: window.start, end: during.start })?);
    let bursts = draft.bursts.or(Bursts::among(those.iter().map(|record| record.position.time)));
    if let Some(last) = fault.until {
        // Missing data is not recovery, and neither are requests that fail before they get this far. A single value may be gone
        // for good, as a canary is after its rollback, but then the rest of the work goes on.
        let is_unseen = match fault.only {
            None => (measured.after.unmasked().all as f64) * measured.during.cell().share() < RECOVERED_CASES,
            Some(_) => {
                let query_text = format!("{} NOT status:error", evidence.time_series.query(&draft.operations));
                let later = TimeRange { start: last.saturating_add(STRAY_GAP_MIN), ..window };
                sample(context, Evidence { searched: Duration::MAX, ..evidence }, &query_text, later, 1)?.is_empty()
            }
        };
        if is_unseen || context.goes_on(draft.episode, fault.since, last, measured.during.cell().bad, bursts) {
            fault.until = None;
            let Some(whole) = extended(context, evidence, &fault, measured)? else { return Ok(None) };
            measured = whole;
        }
    }
    let shared = shared(&those, &others, &fault.all_query);
    Ok(Some(measured.for_fault(Fault { episodes: bursts.count, shared, ..fault })))
}

/// The figures of a fault that turns out to continue.
fn extended(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    fault: &Fault,
    mut measured: Measurements,
) -> Result<Option<Measurements>, QueryError> {
    let window = context.window();
    if measured.end == window.end {
        measured.extend_to(window.end);
        return Ok(Some(measured));
    }
    measure(context, evidence, fault, fault.times(window), window)
}

/// The newest spans that a query selects, from the last part of a range.
pub(crate) fn sample(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    query_text: &str,
    range: TimeRange,
    limit: usize,
) -> Result<Vec<Record>, QueryError> {
    let filter = context.parse(query_text, Signal::Spans).unwrap_or(Filter::Or(Vec::new()));
    Ok(context.newest(evidence.spans, filter, range_tail(range, evidence.searched), limit)?.records)
}

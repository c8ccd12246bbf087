//! Finds requests that are slow because a costly step has become frequent, as a statement does after its cache was emptied.
//!
//! The step is no slower than before, so following the time of a slow request leads nowhere.
//!
//! Start at [`find`].

use super::{Step, StepSeries, count_having, is_fading, step_name};
use crate::candidates::Trouble;
use crate::context::FindingsContext;
use crate::described::{common_statement, described, measure_episode, sample};
use crate::draft::Draft;
use crate::episodes::{Cell, Episode, LIKELIER_CONFIRMING, shift, shifted};
use crate::evidence::Evidence;
use crate::fault::{Detail, DetailKind};
use crate::operations::{rounded_up, spread};
use crate::origin::passed_on_by;
use crate::related::RelatedFinding;
use crate::sample::Sample;
use basics::Timestamp;
use executor::QueryError;
use model::TimeRange;
use std::time::Duration;

/// The share of requests that have the step, at least, and how many times the usual one that is.
const SHARE_MIN: f64 = 0.4;
const TIMES_MORE: f64 = 2.5;
/// The step takes at least this long, and half as long as a request without it: the gate's margin for the median.
const STEP_NANOS_MIN: i64 = 20_000_000;
/// A cache that is full again sooner needs nobody's attention.
const LASTS_MIN: Duration = Duration::from_secs(40);
/// Spans from which a median or a statement is taken.
const SAMPLED_SPANS: usize = 30;
/// Steps that are counted even if fewer findings are requested.
const EXAMINED_MIN: usize = 8;

/// A step that has become frequent in the requests of an operation.
pub(super) struct FrequentStep {
    draft: Draft,
    /// The median duration of the step.
    nanos: i64,
    is_call: bool,
}

pub(super) fn find(context: &FindingsContext<'_>, evidence: Evidence<'_>, series: &StepSeries) -> Option<FrequentStep> {
    let sample = evidence.sample;
    let Step::Span(number) = series.step else { return None };
    let cells = series.cells.iter().copied().map(Cell::inverted).collect();
    let (mut episode, before) = shift(cells, context.range_from(), SHARE_MIN, context.likelier_min)?;
    // The cells on both sides may hold its first and last requests.
    episode.from -= 1;
    episode.until = (episode.until + 1).min(context.grid.last_cell() + 1);
    let requests = densest_run(series.within(episode), f64::midpoint(episode.within.share(), before.share()));
    let first = requests.first()?.1;
    let last = requests.last()?.1;
    let mut bounds =
        TimeRange { start: Timestamp(sample.spans[first].start), end: Timestamp(sample.spans[last].start + 1) };
    let share = count_having(requests).share();
    if share < TIMES_MORE * before.share() || bounds.end.since(bounds.start) < LASTS_MIN || is_fading(requests) {
        return None;
    }
    let step = &sample.operations[number];
    let nanos = median_nanos(sample, sample.spans(step, bounds).to_vec())?;
    let without = series.requests.iter().filter(|(cell, _, has_step)| *cell <= episode.from && !has_step);
    let usual = median_nanos(sample, without.map(|(_, span, _)| *span).collect())?;
    if nanos < STEP_NANOS_MIN.max(usual / 2) {
        return None;
    }
    // The requests of the last seconds are not among those that were compared.
    if series.requests.iter().rev().take(SAMPLED_SPANS / 3).any(|(_, span, _)| *span == last) {
        episode.until = context.grid.last_cell() + 1;
        bounds.end = Timestamp::MAX;
    }
    let operation = &sample.operations[series.operation];
    let slow = rounded_up(usual + nanos / 2);
    // Slices show only that it happened. The durations of all requests show when.
    if !sample.is_complete {
        let slower = evidence.time_series.get(operation)?.slower_than(slow);
        let (exact, _) = shift(slower, context.range_from(), SHARE_MIN, context.likelier_min)
            .filter(|(exact, _)| exact.meets(&episode))?;
        episode = Episode { likelier: episode.likelier, ..exact };
        bounds = TimeRange::ALL;
    }
    let detail = Detail {
        value: share,
        before: before.share(),
        query: evidence.time_series.query([step]),
        ..DetailKind::Frequent.describe([step_name(sample, series.step)])
    };
    let draft = Draft {
        bounds,
        slow_nanos: Some(slow),
        passed_on_by: passed_on_by(sample, last, Trouble::Delay(slow)),
        is_own: true,
        detail: Some(detail),
        ..Draft::new(operation, episode)
    };
    Some(FrequentStep { draft, nanos, is_call: step.is_outgoing() })
}

/// Counts the requests of each operation, and names its costliest step. A call says more than the span around it.
pub(super) fn faults(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    mut steps: Vec<FrequentStep>,
) -> Result<Vec<RelatedFinding>, QueryError> {
    steps.sort_by_key(|step| (step.draft.first().clone(), !step.is_call, std::cmp::Reverse(step.nanos)));
    steps.dedup_by(|next, known| next.draft.operations == known.draft.operations);
    steps.sort_by_key(|step| !context.is_current(step.draft.episode));
    context.keep_examined(&mut steps, EXAMINED_MIN, |step| &step.draft.service);
    let mut found = Vec::new();
    for FrequentStep { mut draft, .. } in steps {
        draft.exclude_other_faults(context, evidence);
        let query_text = evidence.time_series.query(&draft.operations);
        let Some((fault, measured)) = measure_episode(context, evidence, &draft, &query_text, context.window())? else {
            continue;
        };
        // A step that runs in the background, or replaces another, makes no request slower.
        if shifted(measured.during.cell(), measured.before.cell()) < LIKELIER_CONFIRMING {
            continue;
        }
        let mut fault = described(context, evidence, &draft, fault, &measured)?;
        if let Some(step) = &fault.detail {
            fault.statement = common_statement(&sample(context, evidence, &step.query, fault.counted, SAMPLED_SPANS)?);
        }
        found.push(draft.found(evidence.sample, fault));
    }
    Ok(found)
}

/// The run of requests that has the step most often beyond a share.
fn densest_run(requests: &[(usize, usize, bool)], share: f64) -> &[(usize, usize, bool)] {
    let cells: Vec<Cell> = requests.iter().map(|(.., has_step)| Cell { all: 1, bad: u64::from(*has_step) }).collect();
    crate::episodes::greatest_excess(&cells, share).map_or(&[], |run| &requests[run.from..run.until])
}

fn median_nanos(sample: &Sample, spans: Vec<usize>) -> Option<i64> {
    let mut durations: Vec<i64> = spread(spans, SAMPLED_SPANS).into_iter().map(|at| sample.spans[at].nanos).collect();
    durations.sort_unstable();
    durations.get(durations.len() / 2).copied()
}

//! Finds failures and delays that began before the examined time, and slow drifts.
//!
//! A short slice of the same time yesterday, or of the oldest spans, is compared with the end of the range. Only if an operation
//! is clearly worse than then is all the time since examined.

use crate::cache::{stable_length, stable_start};
use crate::candidates::candidates;
use crate::context::FindingsContext;
use crate::episodes::{is_clear, sum, whole};
use crate::evidence::Evidence;
use crate::faults::{examples, faults};
use crate::operations::{Operation, TimeSeries, TimeSeriesSet};
use crate::related::RelatedFinding;
use crate::sample::Sample;
use crate::sources::FindingsSources;
use executor::QueryError;
use insights::grid::{CELLS, Grid};
use insights::margins::{SLOWER_MARGINS, SLOWER_NANOS_MIN};
use insights::oldest;
use model::TimeRange;
use std::collections::BTreeSet;
use std::time::Duration;

/// A whole day, so that the daily course of the load does not count.
const LOOKBACK: Duration = Duration::from_secs(24 * 3_600);
/// The slice takes as long as this many spans do at present, within these bounds.
/// A larger slice would slow down every check, since it is read even when nothing is wrong.
const SLICE_SPANS: f64 = 16_000.0;
const SLICE_MIN: Duration = Duration::from_secs(5);
const SLICE_MAX: Duration = Duration::from_secs(20 * 60);
/// The slice moves on in steps of this length, so that most checks find it in the cache.
const SLICE_STEP: Duration = Duration::from_secs(5 * 60);
/// A median needs this many spans.
const SPANS_MIN: u64 = 20;
/// The share of failures that makes a second look worthwhile.
const FAILED_SHARE_MIN: f64 = 0.02;

/// `is_known` tells the operations whose trouble a finding explains already.
pub(crate) fn lasting(
    context: &mut FindingsContext<'_>,
    sources: FindingsSources<'_>,
    evidence: Evidence<'_>,
    is_known: &dyn Fn(&Operation) -> bool,
) -> Result<Vec<RelatedFinding>, QueryError> {
    let window = context.window();
    let present = evidence.time_series;
    // The reference slice lies a day back, or at the oldest spans, and always before the examined time. If too little
    // of it remains, there is no baseline.
    let yesterday = window.end.saturating_sub(LOOKBACK).min(window.start.saturating_sub(SLICE_MAX));
    let start = oldest(sources.spans).max(stable_start(yesterday, SLICE_STEP));
    let per_span = window.end.since(window.start).as_nanos() as f64 / present.spans.max(1) as f64;
    let length = stable_length(Duration::from_nanos(whole(per_span * SLICE_SPANS))).clamp(SLICE_MIN, SLICE_MAX);
    let slice = TimeRange { start, end: start.saturating_add(length).min(window.start) };
    if slice.end.since(slice.start) < length / 4 || present.all.is_empty() {
        return Ok(Vec::new());
    }
    let then = context.on_grid(Grid::over(slice), |context| TimeSeriesSet::read(context, sources.spans, slice))?;
    // A cheap comparison comes first: the slice against the last quarter of the examined time, as far as that is in the
    // range.
    let last = context.grid.last_cell() + 1;
    let recent = (last - last.div_ceil(4)).max(context.range_from().min(last - 1))..last;
    let worse = then
        .all
        .iter()
        .filter(|(operation, then)| present.all.get(operation).is_some_and(|now| is_worse(&recent, now, then)));
    let worse: BTreeSet<&Operation> =
        worse.map(|(operation, _)| operation).filter(|operation| !is_known(operation)).collect();
    if worse.is_empty() {
        return Ok(Vec::new());
    }
    // Run the ordinary detection again over all the time since the slice, for the operations that are worse.
    context.on_grid(Grid::over_summaries(TimeRange { start, end: context.grid.end() }), |context| {
        let time_series = &TimeSeriesSet::read(context, sources.spans, context.window())?;
        let mut candidates = candidates(context, time_series, &|operation| worse.contains(operation));
        candidates.retain(|candidate| !candidate.is_faint);
        if candidates.is_empty() {
            return Ok(Vec::new());
        }
        let mut sample = Sample::read(context, sources, time_series, 0, &[])?;
        sample.add_examples(context, sources.spans, &examples(context, &sample, &candidates))?;
        let searched = context.searched(time_series);
        let found = faults(context, Evidence { time_series, sample: &sample, searched, ..evidence }, &candidates)?;
        // The traces of another sample cannot be compared with those of the other findings.
        Ok(found.into_iter().map(|related| related.finding.into()).collect())
    })
}

/// Whether the recent cells of `now` are clearly slower, or fail more often, than `then`.
fn is_worse(recent: &std::ops::Range<usize>, now: &TimeSeries, then: &TimeSeries) -> bool {
    let failed = sum(&now.failures()[recent.clone()]);
    let medians = reliable_median(then, 0..CELLS).and_then(|then| Some((reliable_median(now, recent.clone())?, then)));
    let is_slower = medians.is_some_and(|((now_nanos, _), (then_nanos, _))| {
        let (_, factor) = SLOWER_MARGINS[0];
        now_nanos as f64 >= then_nanos as f64 * factor && now_nanos - then_nanos >= SLOWER_NANOS_MIN
    });
    is_slower || (failed.share() >= FAILED_SHARE_MIN && is_clear(failed, sum(&then.failures())))
}

/// Returns the median duration and the span count, if there are enough spans.
fn reliable_median(series: &TimeSeries, cells: std::ops::Range<usize>) -> Option<(i64, u64)> {
    series.percentile(cells, 50).filter(|(_, spans)| *spans >= SPANS_MIN)
}

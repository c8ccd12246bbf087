//! Compares each operation with its own calm times, and lists the episodes that are worth following into traces.
//!
//! Failures are tested for each operation, and then for the remaining operations of a service or a callee together: a new
//! operation has no calm times. Durations are tested far beyond the usual ones, and at the margins of the gate.
//!
//! Summaries do not know why a span failed. Once the sample is read, [`by_cause`] tests the failures again for each cause.

use crate::cause::Cause;
use crate::context::FindingsContext;
use crate::episodes::{BAD_MIN, Cell, Episode, LIKELIER, calm_baseline, episodes, rise, runs, shift, shifted, sum};
use crate::operations::{Example, Operation, TimeSeries, TimeSeriesSet, rounded_up, slow_from};
use crate::sample::Sample;
use insights::grid::CELLS;
use insights::margins::{FAILURE_MARGIN, SLOWER_MARGINS, SLOWER_NANOS_MIN};
use model::TimeRange;
use record_store::traffic::{duration_step, nanos_of_step};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Episodes that are followed into traces, unless more findings are requested: the clearest ones.
const EPISODES_MAX: usize = 40;
/// The same for rises that are too small to be a fault of the whole work.
const FAINT_EPISODES_MAX: usize = 8;
/// The log-likelihood ratio that such a rise needs in a store with one operation.
const LIKELIER_FAINT: f64 = 2.0;
/// The same where spans are too many to read for a rise that is probably chance.
/// On a million spans, following every faint rise scanned 64% more records, against 2% with this limit (docs/design/findings.md#outliers).
const LIKELIER_FAINT_COSTLY: f64 = 8.0;
/// Episodes and rises are also looked for among spans that take this many times as long as a slow one.
const SLOWER: [i64; 2] = [4, 20];
/// Example traces of an episode.
const EXAMPLES_MAX: usize = 5;
/// A smaller share of failed spans, in thousandths, is not reported.
const FAILED_SHARE_MIN: u64 = 10;
/// The share of failed spans from which twice the usual one is enough. Rare failures come in bursts.
const DOUBLED_SHARE_MIN: f64 = 0.1;
/// The minimum share of slow spans: a few come and go by chance.
const SLOW_SHARE_MIN: u64 = 50;
/// A percentile must stay beyond the gate's margin for this long; twice as long if it grew by less than [`FELT_NANOS`].
const MARGIN_LASTS: Duration = Duration::from_secs(60);
/// A smaller growth of a percentile, in nanoseconds, is hardly noticeable to users.
const FELT_NANOS: i64 = 50_000_000;
/// A delay that has lasted only this long is followed too. It is a fault if its traces show the reason: a call that is repeated.
const REPEATS_LAST: Duration = Duration::from_secs(30);
/// Percentiles are interpolated within steps, which may hide this part of their growth.
const INTERPOLATION_ERROR: f64 = 0.03;

/// In a large store, the failed spans of episodes are read up to this number, and from among at most this many spans.
const FAILURES_READ_MAX: u64 = 50_000;
const FAILURES_SEARCHED_MAX: u64 = 500_000;

/// What is looked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trouble {
    Failure,
    /// Spans that take this many nanoseconds or more.
    Delay(i64),
}

/// An episode of one operation, or the failures of several.
#[derive(Debug, Clone)]
pub(crate) struct Candidate {
    /// At least one. They differ only in their names.
    pub(crate) operations: Vec<Operation>,
    pub(crate) episode: Episode,
    pub(crate) trouble: Trouble,
    /// Only failures with this cause count.
    pub(crate) cause: Option<Cause>,
    /// The counts of the calm time before it.
    pub(crate) usual: Cell,
    /// Its bad spans begin within this time, which may cut through the first and the last cell.
    pub(crate) bounds: TimeRange,
    /// The time in which it must have begun, where its spans show that more exactly than cells.
    pub(crate) onset: Option<TimeRange>,
    pub(crate) examples: Vec<Example>,
    /// It is too small to be a fault of the whole operation.
    pub(crate) is_faint: bool,
    /// It is too short to be told from noise by its durations alone.
    pub(crate) is_brief: bool,
}

/// The clearest candidates, then the clearest faint ones. `is_wanted` selects operations.
pub(crate) fn candidates(
    context: &FindingsContext<'_>,
    time_series: &TimeSeriesSet,
    is_wanted: &dyn Fn(&Operation) -> bool,
) -> Vec<Candidate> {
    // The more operations there are, the more of them look bad by chance.
    let faint_min = (time_series.all.len() as f64).ln()
        + if time_series.spans > crate::context::READ_RECORDS_MAX { LIKELIER_FAINT_COSTLY } else { LIKELIER_FAINT };
    let mut search = Search { context, faint_min, found: Vec::new() };
    let all: Vec<_> = time_series
        .all
        .iter()
        .filter(|(operation, _)| !operation.is_duplicate && !operation.is_time_in_queue() && !operation.is_unrouted())
        .filter(|(operation, _)| is_wanted(operation))
        .collect();
    for siblings in all.chunk_by(|current, next| current.0.is_sibling_of(next.0)) {
        let mut calm = Vec::new();
        for (operation, series) in siblings {
            let failures = series.failures();
            if !search.failures(operation, series, &failures) {
                calm.push((*operation, *series, failures));
            }
            search.delays(operation, series);
        }
        search.pooled_failures(&calm);
    }
    let (faint, clear) = search.found.into_iter().partition(|candidate| candidate.is_faint);
    let faint = clearest(context, faint, context.followed_max(FAINT_EPISODES_MAX));
    clearest(context, clear, EPISODES_MAX.max(context.request.limit)).into_iter().chain(faint).collect()
}

/// The times whose failed spans are worth reading: those of the clear episodes, from the latest back, as far as the limits allow.
pub(crate) fn failure_times(
    context: &FindingsContext<'_>,
    time_series: &TimeSeriesSet,
    candidates: &[Candidate],
) -> Vec<TimeRange> {
    let mut is_wanted = [false; CELLS];
    for candidate in candidates.iter().filter(|candidate| candidate.is_clear_failure()) {
        // The first failures may be too few for their cell to be part of the episode.
        is_wanted[candidate.episode.from.saturating_sub(1)..candidate.episode.until].fill(true);
    }
    let failures_max = FAILURES_READ_MAX.min(crate::sample::affordable_spans(context));
    let mut read = Cell::default();
    for cell in (0..CELLS).rev() {
        if is_wanted[cell] {
            read = read.and(time_series.totals[cell]);
            is_wanted[cell] = read.bad <= failures_max && read.all <= FAILURES_SEARCHED_MAX;
        }
    }
    runs(0..CELLS, |cell| is_wanted[cell]).map(|cells| context.cell_times(cells)).collect()
}

/// Replaces the clear candidates about failures by one for each cause. That also finds a new cause among old failures.
pub(crate) fn by_cause(
    context: &FindingsContext<'_>,
    time_series: &TimeSeriesSet,
    sample: &Sample,
    candidates: Vec<Candidate>,
) -> Vec<Candidate> {
    let all: Vec<_> =
        time_series.all.iter().filter(|(operation, _)| !operation.is_duplicate && !operation.is_unrouted()).collect();
    let mut caused = Vec::new();
    for siblings in all.chunk_by(|current, next| current.0.is_sibling_of(next.0)) {
        let failures = siblings.iter().flat_map(|(operation, _)| sample.failures(operation, TimeRange::ALL));
        let mut counts: BTreeMap<&Cause, u64> = BTreeMap::new();
        for (_, cause) in failures {
            *counts.entry(cause).or_default() += 1;
        }
        for (cause, _) in counts.into_iter().filter(|(_, count)| *count >= BAD_MIN) {
            caused.extend(with_cause(context, sample, siblings, cause));
        }
    }
    // An episode stays as it is if its causes are too many for any to stand out, or if the sample does not show them.
    let (mixed, others): (Vec<Candidate>, Vec<Candidate>) = candidates
        .into_iter()
        .filter(|candidate| !candidate.is_clear_failure() || !candidate.is_covered_by(&caused))
        .partition(Candidate::is_clear_failure);
    caused.retain(|part| !mixed.iter().any(|whole| whole.meets(part)));
    caused.extend(mixed);
    clearest(context, caused, EPISODES_MAX.max(context.request.limit)).into_iter().chain(others).collect()
}

/// The episodes of one cause in operations that differ only in their names.
fn with_cause(
    context: &FindingsContext<'_>,
    sample: &Sample,
    siblings: &[(&Operation, &TimeSeries)],
    cause: &Cause,
) -> Vec<Candidate> {
    let mut search = Search { context, faint_min: f64::INFINITY, found: Vec::new() };
    let mut calm = Vec::new();
    for (operation, series) in siblings {
        let cells = sample.failure_cells(context, operation, series.failures(), &|other| other == cause);
        if !search.failures(operation, series, &cells) {
            calm.push((*operation, *series, cells));
        }
    }
    search.pooled_failures(&calm);
    for candidate in &mut search.found {
        candidate.cause = Some(cause.clone());
    }
    // Cells whose failures were not read count for every cause, so the sample must show this one.
    search.found.retain(|candidate| candidate.bad_spans(context, sample).count() as u64 >= BAD_MIN);
    search.found
}

impl Candidate {
    fn new(operations: Vec<Operation>, episode: Episode, trouble: Trouble, examples: Vec<Example>) -> Candidate {
        Candidate {
            operations,
            episode,
            trouble,
            cause: None,
            usual: Cell::default(),
            bounds: TimeRange::ALL,
            onset: None,
            examples,
            is_faint: false,
            is_brief: false,
        }
    }

    /// The bad spans of its episode in the sample.
    pub(crate) fn bad_spans<'a>(
        &'a self,
        context: &FindingsContext<'_>,
        sample: &'a Sample,
    ) -> impl Iterator<Item = usize> + use<'a> {
        let times = context.times(self.episode).intersect(self.bounds);
        let all = self.operations.iter().flat_map(move |operation| sample.spans(operation, times)).copied();
        // Time series count in steps, so the threshold may lie above spans that they have counted.
        let slow = self.trouble.slow_nanos().map(|slow| nanos_of_step(duration_step(slow)));
        all.filter(move |at| match (slow, sample.cause(*at)) {
            (Some(slow), None) => sample.spans[*at].nanos >= slow,
            (None, Some(cause)) => self.cause.as_ref().is_none_or(|wanted| wanted == cause),
            (Some(_), Some(_)) | (None, None) => false,
        })
    }

    fn is_clear_failure(&self) -> bool {
        self.trouble == Trouble::Failure && !self.is_faint
    }

    fn meets(&self, other: &Candidate) -> bool {
        self.episode.meets(&other.episode) && self.operations.iter().any(|own| other.operations.contains(own))
    }

    /// Whether these candidates have at least half of its additional failures.
    fn is_covered_by(&self, parts: &[Candidate]) -> bool {
        let covered: u64 = parts.iter().filter(|part| self.meets(part)).map(|part| part.episode.within.bad).sum();
        let within = self.episode.within;
        covered > 0 && 2.0 * covered as f64 >= within.bad as f64 - self.usual.share() * within.all as f64
    }
}

struct Search<'a> {
    context: &'a FindingsContext<'a>,
    faint_min: f64,
    found: Vec<Candidate>,
}

impl Search<'_> {
    fn add(
        &mut self,
        operation: &Operation,
        series: &TimeSeries,
        episode: Episode,
        trouble: Trouble,
    ) -> &mut Candidate {
        let examples = series.examples(episode.from..episode.until, trouble.slow_nanos(), EXAMPLES_MAX);
        self.found.push_mut(Candidate::new(vec![operation.clone()], episode, trouble, examples))
    }

    fn episodes(&self, cells: &[Cell], share_min: u64) -> Vec<Episode> {
        let mut found = episodes(cells, self.context.range_from(), self.context.likelier_min);
        found.retain(|episode| episode.within.bad * 1_000 >= episode.within.all * share_min);
        found
    }

    /// True if the operation has an episode.
    fn failures(&mut self, operation: &Operation, series: &TimeSeries, cells: &[Cell]) -> bool {
        let mut found = self.episodes(cells, FAILED_SHARE_MIN);
        // The scan statistic needs three times the usual share, which work that already fails often may never reach.
        // For such work, a doubling that lasts is enough.
        if found.is_empty() {
            let shifted =
                shift(cells.to_vec(), self.context.range_from(), DOUBLED_SHARE_MIN, self.context.likelier_min);
            let shifted = shifted.filter(|(episode, before)| {
                if !has_doubled(episode.within, *before) {
                    return false;
                }
                let times = self.context.times(*episode);
                times.end.since(times.start) >= MARGIN_LASTS
            });
            found.extend(shifted.map(|(episode, _)| episode));
        }
        for episode in &found {
            self.add(operation, series, *episode, Trouble::Failure).usual = calm_baseline(&cells[..episode.from]);
        }
        // A smaller rise outside those episodes may be the fault of one tenant or instance.
        if let Some(episode) = rise(cells.to_vec(), &found, self.context.range_from(), self.faint_min) {
            let candidate = self.add(operation, series, episode, Trouble::Failure);
            candidate.is_faint = true;
            candidate.usual = sum(&cells[..episode.from]);
        }
        !found.is_empty()
    }

    fn pooled_failures(&mut self, calm: &[(&Operation, &TimeSeries, Vec<Cell>)]) {
        let Some(((.., first), others)) = calm.split_first() else { return };
        if calm.len() <= 1 {
            return;
        }
        let mut pooled = first.clone();
        for (.., cells) in others {
            for (sum, cell) in pooled.iter_mut().zip(cells) {
                *sum = sum.and(*cell);
            }
        }
        for episode in self.episodes(&pooled, FAILED_SHARE_MIN) {
            let mut operations = Vec::new();
            let mut examples = Vec::new();
            for (operation, series, cells) in calm {
                let within = sum(&cells[episode.from..episode.until]);
                let before = sum(&cells[..episode.from]);
                // An operation that always fails may only have got more traffic.
                if within.share() * 2.0 >= episode.within.share() && within.share() > before.share() * 2.0 {
                    operations.push((*operation).clone());
                    examples.extend(series.examples(episode.from..episode.until, None, 2));
                }
            }
            examples.truncate(EXAMPLES_MAX);
            let usual = calm_baseline(&pooled[..episode.from]);
            let candidate = Candidate { usual, ..Candidate::new(operations, episode, Trouble::Failure, examples) };
            self.found.extend(Some(candidate).filter(|candidate| !candidate.operations.is_empty()));
        }
    }

    fn delays(&mut self, operation: &Operation, time_series: &TimeSeries) {
        // First look for spans that take far longer than usual. The lowest threshold that shows an episode is used.
        let Some([p50, p90, p95]) = time_series.usual([50, 90, 95]) else { return };
        let slow = slow_from(p95);
        let mut found = Vec::new();
        let cells = time_series.slower_than(slow);
        // Few very slow spans may hide among many slightly slow ones. They are counted from half that duration, which cannot cut
        // through them.
        let has_slow_spans = cells.iter().any(|cell| cell.bad > 0);
        let factors: &[_] = if has_slow_spans { &SLOWER } else { &[] };
        let tails = factors.iter().map(|times| slow.saturating_mul(*times));
        let mut series: Vec<(i64, Vec<Cell>)> =
            tails.map(|slower| (rounded_up(slower / 2), time_series.slower_than(slower))).collect();
        series.insert(0, (slow, cells));
        for (slow, cells) in &series {
            if found.is_empty() {
                found = self.episodes(cells, SLOW_SHARE_MIN);
                for episode in &found {
                    self.add(operation, time_series, *episode, Trouble::Delay(*slow)).usual =
                        calm_baseline(&cells[..episode.from]);
                }
            }
        }
        // Otherwise look for a moderate slowdown of the whole distribution, which makes no single span stand out.
        if found.is_empty()
            && operation.kind != model::SpanKind::Internal
            && let Some((slow, episode, is_brief)) = self.at_margin(time_series, [p50, p90])
        {
            self.add(operation, time_series, episode, Trouble::Delay(slow)).is_brief = is_brief;
            if !is_brief {
                found.push(episode);
            }
        }
        // Finally keep the strongest faint rise, over all thresholds, outside the episodes that were found.
        let range_from = self.context.range_from();
        let least = self.faint_min;
        let rises =
            series.into_iter().filter_map(|(slow, cells)| Some((slow, rise(cells, &found, range_from, least)?)));
        if let Some((slow, episode)) =
            rises.reduce(|best, next| if next.1.likelier > best.1.likelier { next } else { best })
        {
            self.add(operation, time_series, episode, Trouble::Delay(slow)).is_faint = true;
        }
    }

    /// An episode in which the median or the 90th percentile is beyond the gate's margin, with the duration that shows it,
    /// and whether it is brief.
    fn at_margin(&self, series: &TimeSeries, usual: [i64; 2]) -> Option<(i64, Episode, bool)> {
        let found = [50, 90].into_iter().enumerate().filter_map(|(index, percent)| {
            let usual = usual[index];
            let (share, factor) = SLOWER_MARGINS[index];
            let slow =
                nanos_of_step(duration_step(crate::episodes::whole(slow_threshold(usual, factor)).cast_signed()));
            let share_min = (2.0 * (1.0 - share)).min(0.5);
            let (episode, _) =
                shift(series.slower_than(slow), self.context.range_from(), share_min, self.context.likelier_min)?;
            // The time before a drift is its beginning, not the part of it that stayed within the margin.
            let begins = series.begins();
            let befores = [episode.from, begins + (episode.from - begins).div_ceil(3)]
                .map(|until| series.percentile(0..until, percent));
            let before =
                befores.into_iter().flatten().filter(|(_, spans)| *spans >= 20).map(|(nanos, _)| nanos).min()?;
            // A drift is judged by where it has got to.
            let late_from = episode.until - (episode.until - episode.from).div_ceil(3);
            let durings = [episode.from, late_from].map(|from| series.percentile(from..episode.until, percent));
            let during = durings.into_iter().flatten().filter(|(_, spans)| *spans >= 20).map(|(nanos, _)| nanos).max();
            let during = during.or(durings[0].map(|(nanos, _)| nanos))?;
            let times = self.context.times(episode);
            let length = times.end.since(times.start);
            let is_brief = length < MARGIN_LASTS * if during - before < FELT_NANOS { 2 } else { 1 };
            (length >= REPEATS_LAST && during as f64 >= slow_threshold(before, factor) * (1.0 - INTERPOLATION_ERROR))
                .then_some((rounded_up(slow), episode, is_brief))
        });
        found.min_by_key(|(.., is_brief)| *is_brief)
    }
}

/// Returns the duration that exceeds the usual one both by `factor` and by the absolute minimum.
fn slow_threshold(usual: i64, factor: f64) -> f64 {
    (usual as f64 * factor).max(usual.saturating_add(SLOWER_NANOS_MIN) as f64)
}

/// Whether work that failed often before clearly fails twice as often. That is the gate's margin.
pub(crate) fn has_doubled(within: Cell, before: Cell) -> bool {
    within.share() >= (FAILURE_MARGIN.0 * before.share()).max(DOUBLED_SHARE_MIN) && shifted(within, before) >= LIKELIER
}

impl Trouble {
    pub(crate) fn slow_nanos(self) -> Option<i64> {
        match self {
            Trouble::Failure => None,
            Trouble::Delay(nanos) => Some(nanos),
        }
    }
}

/// The `limit` clearest candidates, and as many again of services that have none among them. One fault in a fleet hits
/// dozens of operations, and must not hide a smaller one in another service. Services with a tracked finding are left out first.
fn clearest(context: &FindingsContext<'_>, mut found: Vec<Candidate>, limit: usize) -> Vec<Candidate> {
    found.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    found.sort_by_key(|candidate| !candidate.is_faint && !context.is_current(candidate.episode));
    if found.len() > limit {
        found.sort_by_key(|candidate| context.tracked_services.contains(&candidate.operations[0].service));
    }
    let mut services = BTreeSet::new();
    let mut kept = 0;
    found.retain(|candidate| {
        let is_first_of_service = services.insert(candidate.operations[0].service.clone());
        let is_kept = kept < limit || (is_first_of_service && kept < limit.saturating_mul(2));
        kept += usize::from(is_kept);
        is_kept
    });
    found
}

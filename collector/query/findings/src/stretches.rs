//! Cuts an episode where its work went well for a while, and finds when each stretch began.
//!
//! Cells are up to minutes wide, and the scan statistic joins episodes that are close together. Two faults that follow each other
//! would then have one start and one share. The times of their bad spans keep them apart. [`super::bursts`] joins the stretches
//! again that turn out to have one origin.
//!
//! Start at [`stretches`].

use crate::candidates::{Candidate, Trouble};
use crate::context::FindingsContext;
use crate::episodes::{BAD_MIN, Cell, Episode, runs, sum};
use crate::operations::{Example, TimeSeriesSet};
use crate::sample::Sample;
use basics::Timestamp;
use executor::scanning::scrambled;
use model::TimeRange;
use std::time::Duration;

/// A shorter pause is part of its stretch.
const PAUSE_MIN: Duration = Duration::from_secs(20);
/// A pause has enough good spans for this many bad ones. Chance makes such a pause once in 160,000 gaps.
const PAUSE_CASES: f64 = 12.0;
/// A stretch may have begun this many intervals before its first bad span. Chance exceeds that once in a thousand.
const ONSET_INTERVALS: u32 = 7;
/// That interval is the mean of this many first spans.
const ONSET_SPANS: usize = 20;
/// One cause reaches its operations within this time. A delay builds up more slowly than a failure.
const FAILURE_SPREADS: Duration = Duration::from_secs(10);
const DELAY_SPREADS: Duration = Duration::from_secs(30);
/// Single spans show the start only if bad ones are this many times as frequent as usual.
const TIMES_MORE: f64 = 10.0;
/// Example traces of a stretch.
const EXAMPLES_MAX: usize = 5;

/// Returns one candidate for each stretch of a candidate.
pub(crate) fn stretches(
    context: &FindingsContext<'_>,
    time_series: &TimeSeriesSet,
    sample: &Sample,
    candidate: Candidate,
) -> Vec<Candidate> {
    let usual = candidate.usual;
    if candidate.is_faint || usual.all == 0 || usual.share() * TIMES_MORE > candidate.episode.within.share() {
        return vec![with_examples(context, sample, candidate)];
    }
    let mut found = Vec::new();
    for part in cut_by_cells(context, time_series, sample, &candidate) {
        let has_all_spans = match part.trouble {
            Trouble::Failure => sample.has_all_failures(context.times(part.episode)),
            Trouble::Delay(_) => sample.is_complete,
        };
        if has_all_spans {
            found.extend(cut_by_spans(context, time_series, sample, part));
        } else {
            found.push(part);
        }
    }
    // Bursts that are each too weak are only evidence together.
    if found.iter().all(|part| part.episode.likelier < context.likelier_min) {
        found = vec![candidate];
    }
    found.retain(|part| part.episode.until > context.range_from());
    found.into_iter().map(|part| with_examples(context, sample, part)).collect()
}

/// Cuts at cells that are nearly calm. Stray bad spans do not bridge such a pause.
fn cut_by_cells(
    context: &FindingsContext<'_>,
    time_series: &TimeSeriesSet,
    sample: &Sample,
    candidate: &Candidate,
) -> Vec<Candidate> {
    let [operation] = &candidate.operations[..] else { return vec![candidate.clone()] };
    let Some(series) = time_series.get(operation) else { return vec![candidate.clone()] };
    let cells = match (candidate.trouble, &candidate.cause) {
        (Trouble::Delay(slow), _) => series.slower_than(slow),
        (Trouble::Failure, None) => series.failures(),
        (Trouble::Failure, Some(cause)) => {
            sample.failure_cells(context, operation, series.failures(), &|other| other == cause)
        }
    };
    let episode = candidate.episode;
    let calm_share = 3.0 * candidate.usual.share();
    let pauses: Vec<_> = runs(episode.from..episode.until, |cell| cells[cell].share() <= calm_share)
        .filter(|run| {
            let time = context.cell_times(run.clone());
            // The work on each side may be far better than the episode as a whole.
            let before = sum(&cells[episode.from..run.start]).share();
            let after = sum(&cells[run.end..episode.until]).share();
            time.end.since(time.start) >= PAUSE_MIN
                && series.successes(context, time) * before.min(after) >= PAUSE_CASES
        })
        .collect();
    if pauses.is_empty() {
        return vec![candidate.clone()];
    }
    runs(episode.from..episode.until, |cell| !pauses.iter().any(|pause| pause.contains(&cell)))
        .map(|run| Candidate {
            episode: part_of(episode, run.clone(), sum(&cells[run.clone()])),
            examples: series.examples(run, candidate.trouble.slow_nanos(), EXAMPLES_MAX),
            ..candidate.clone()
        })
        .collect()
}

fn cut_by_spans(
    context: &FindingsContext<'_>,
    time_series: &TimeSeriesSet,
    sample: &Sample,
    candidate: Candidate,
) -> Vec<Candidate> {
    let mut starts: Vec<Timestamp> =
        candidate.bad_spans(context, sample).map(|at| Timestamp(sample.spans[at].start)).collect();
    starts.sort_unstable();
    let mut groups: Vec<&[Timestamp]> = Vec::new();
    let mut from = 0;
    for next in 1..starts.len() {
        let gap = TimeRange { start: starts[next - 1], end: starts[next] };
        let length = gap.end.since(gap.start);
        if length < PAUSE_MIN {
            continue;
        }
        let before = mean_interval(&starts[next.saturating_sub(ONSET_SPANS).max(from)..next]);
        let after = mean_interval(&starts[next..starts.len().min(next + ONSET_SPANS)]);
        // Spans that fail for another reason, or are not there, show no pause.
        let all_series = candidate.operations.iter().filter_map(|operation| time_series.get(operation));
        let successes: f64 = all_series.map(|series| series.successes(context, gap)).sum();
        if length >= before.max(after).mul_f64(PAUSE_CASES) && successes >= PAUSE_CASES {
            groups.push(&starts[from..next]);
            from = next;
        }
    }
    groups.push(&starts[from..]);
    groups.retain(|group| group.len() as u64 >= BAD_MIN);
    if groups.is_empty() {
        return vec![candidate];
    }
    groups.into_iter().map(|group| from_starts(context, &candidate, group)).collect()
}

/// The part of a candidate whose bad spans begin at these times, of which there are at least [`BAD_MIN`].
fn from_starts(context: &FindingsContext<'_>, candidate: &Candidate, starts: &[Timestamp]) -> Candidate {
    let first = starts[0];
    let last = starts[starts.len() - 1];
    let whole = candidate.episode;
    let cells = context.grid.cell(first.0).unwrap_or(whole.from)
        ..context.grid.cell(last.0).map_or(whole.until, |cell| cell + 1);
    let bad = starts.len() as u64;
    let within = Cell { all: (whole.within.all * bad / whole.within.bad.max(1)).max(bad), bad };
    let spreads = if candidate.trouble == Trouble::Failure { FAILURE_SPREADS } else { DELAY_SPREADS };
    let margin = mean_interval(&starts[..starts.len().min(ONSET_SPANS)]) * ONSET_INTERVALS + spreads;
    Candidate {
        episode: part_of(whole, cells, within),
        bounds: TimeRange { start: first, end: Timestamp(last.0.saturating_add(1)) },
        // The first two bad spans may be strays.
        onset: Some(TimeRange { start: first.saturating_sub(margin), end: starts[2] }),
        ..candidate.clone()
    }
}

/// A part of an episode, with its share of the evidence.
fn part_of(whole: Episode, cells: std::ops::Range<usize>, within: Cell) -> Episode {
    let share = (within.bad as f64 / whole.within.bad.max(1) as f64).min(1.0);
    Episode { from: cells.start, until: cells.end, within, likelier: whole.likelier * share }
}

fn mean_interval(times: &[Timestamp]) -> Duration {
    let [first, .., last] = times else { return Duration::ZERO };
    last.since(*first) / u32::try_from(times.len() - 1).unwrap_or(u32::MAX)
}

/// The examples of summaries may have any cause, so a candidate for one cause takes its own from the sample.
fn with_examples(context: &FindingsContext<'_>, sample: &Sample, mut candidate: Candidate) -> Candidate {
    if candidate.cause.is_some() && !sample.is_complete {
        // The lowest hashes stay the choice while an episode grows, so their traces are read only once.
        let mut spans: Vec<usize> = candidate.bad_spans(context, sample).collect();
        spans.sort_by_cached_key(|at| scrambled(sample.spans[*at].trace()));
        spans.truncate(EXAMPLES_MAX);
        candidate.examples = spans
            .into_iter()
            .map(|at| &sample.spans[at])
            .filter_map(|span| {
                Some(Example { cell: context.grid.cell(span.start)?, nanos: span.nanos, trace: span.trace_id })
            })
            .collect();
    }
    candidate
}

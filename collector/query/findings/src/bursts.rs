//! Joins short bursts of the same trouble into one finding, such as the restarts of an instance that keeps crashing.
//!
//! Bursts are seen in two ways. Cells show all of them, unless the cells are wider than the pauses. The times of the
//! newest bad spans show them in any range, unless one burst has more spans than the sample.

use crate::episodes::{Cell, Episode, calm_baseline, likelier};
use basics::Timestamp;
use insights::grid::Grid;
use model::TimeRange;
use std::time::Duration;

/// Trouble that lasts longer is an episode of its own.
const BURST_MAX: Duration = Duration::from_secs(3 * 60);
/// A shorter pause is part of a burst.
pub(crate) const PAUSE_MIN: Duration = Duration::from_secs(60);
/// Bursts with a longer pause between them are separate findings.
/// It also bounds how long a finding stays ongoing while the next burst is awaited.
const PAUSE_MAX: Duration = Duration::from_secs(20 * 60);
/// The log-likelihood ratio that a burst needs near a clear one. Few cells are tested, so less evidence is as reliable.
const LIKELIER_NEARBY: f64 = 7.0;
/// The ratio from which a cell may be part of a burst. A stray failure of work that often has one stays below it.
const LIKELIER_CELL: f64 = 2.5;
/// Fewer bad spans are no burst.
const BURST_SPANS_MIN: usize = 3;
/// Between single spans, a pause is this many times their median interval. Chance makes such a gap once in a million.
const PAUSE_INTERVALS: u32 = 20;

/// How trouble recurs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Bursts {
    pub(crate) count: usize,
    /// The longest pause between two of them.
    pub(crate) pause: Duration,
}

impl Bursts {
    pub(crate) const ONE: Bursts = Bursts { count: 1, pause: Duration::ZERO };

    /// The bursts among the times of bad spans.
    pub(crate) fn among(times: impl Iterator<Item = Timestamp>) -> Bursts {
        let mut times: Vec<Timestamp> = times.collect();
        times.sort_unstable();
        let mut gaps: Vec<Duration> = times.windows(2).map(|pair| pair[1].since(pair[0])).collect();
        gaps.sort_unstable();
        let Some(median) = gaps.get(gaps.len() / 2) else { return Bursts::ONE };
        let least = PAUSE_MIN.max(median.saturating_mul(PAUSE_INTERVALS));
        // A stray failure between two bursts is not a third one.
        let groups =
            times.chunk_by(|current, next| next.since(*current) < least).filter(|group| group.len() >= BURST_SPANS_MIN);
        let ends: Vec<(Timestamp, Timestamp)> = groups.map(|group| (group[0], group[group.len() - 1])).collect();
        let pauses = ends.windows(2).map(|pair| pair[1].0.since(pair[0].1)).filter(|pause| *pause >= BURST_MAX);
        pauses.fold(Bursts::ONE, Bursts::and_after)
    }

    /// Adds a burst that comes after a pause.
    fn and_after(self, pause: Duration) -> Bursts {
        Bursts { count: self.count + 1, pause: self.pause.max(pause) }
    }

    /// Combines two views of the same trouble.
    pub(crate) fn or(self, other: Bursts) -> Bursts {
        Bursts { count: self.count.max(other.count), pause: self.pause.max(other.pause) }
    }

    /// Whether another burst is to be expected after this much quiet.
    pub(crate) fn is_pause(self, quiet: Duration) -> bool {
        self.count > 1 && quiet <= self.pause.min(PAUSE_MAX) * 3 / 2
    }
}

/// Extends an episode of short bursts by the bursts before and after it, up to a pause that `is_boundary` selects.
pub(crate) fn with_recurrences(
    mut episode: Episode,
    cells: &[Cell],
    grid: Grid,
    is_boundary: &dyn Fn(TimeRange) -> bool,
) -> (Episode, Bursts) {
    let calm = calm_baseline(cells);
    // Group the suspicious cells into runs, across pauses that are too short to separate two bursts.
    let mut runs: Vec<Episode> = Vec::new();
    for (at, cell) in cells.iter().enumerate().filter(|(_, cell)| likelier(**cell, calm) >= LIKELIER_CELL) {
        match runs.last_mut().filter(|run| time_between(grid, run.until, at) <= PAUSE_MIN) {
            Some(run) => {
                run.until = at + 1;
                run.within = run.within.and(*cell);
            }
            None => runs.push(Episode { from: at, until: at + 1, within: *cell, likelier: 0.0 }),
        }
    }
    let mut bursts = Bursts::ONE;
    // Sustained trouble is not a burst, and is not joined with its neighbours.
    if !runs.iter().filter(|run| run.meets(&episode)).all(|run| is_burst(grid, run)) {
        return (episode, bursts);
    }
    let begins = cells.iter().position(|cell| cell.all > 0).unwrap_or(0);
    // A single stray failure must not extend the episode, and a run in the first cell with data has no known start.
    runs.retain(|run| {
        run.from > begins && is_burst(grid, run) && run.within.bad > 1 && likelier(run.within, calm) >= LIKELIER_NEARBY
    });
    // Work outwards from the episode in both directions, so that each pause is measured from the burst that was joined
    // last.
    let earlier = runs.partition_point(|run| run.from < episode.from);
    for run in runs[..earlier].iter().rev().chain(&runs[earlier..]) {
        let pause = time_between(grid, run.until, episode.from).max(time_between(grid, episode.until, run.from));
        // The cells on both sides hold the ends of the pause.
        let between = TimeRange {
            start: grid.time(run.until.min(episode.until) - 1),
            end: grid.time(run.from.max(episode.from) + 1),
        };
        if pause <= PAUSE_MAX && !is_boundary(between) {
            episode.from = episode.from.min(run.from);
            episode.until = episode.until.max(run.until);
            if pause > PAUSE_MIN {
                // Cells round a pause down.
                bursts = bursts.and_after(pause + time_between(grid, 0, 1));
            }
        }
    }
    (episode, bursts)
}

/// Whether a run is short enough to count as a burst.
///
/// A burst may straddle two cells.
fn is_burst(grid: Grid, run: &Episode) -> bool {
    run.until - run.from <= 2 || time_between(grid, run.from, run.until) <= BURST_MAX
}

/// Returns the time from the start of one cell to the start of another.
fn time_between(grid: Grid, from: usize, until: usize) -> Duration {
    grid.time(until).since(grid.time(from))
}

//! The time window of a selector at each step of a query.

use crate::PromqlError;
use crate::meter::Meter;
use crate::plan::Moment;
use crate::rows::{GAP, Grid, Stretch};
use model::StepWindows;
use std::ops::Range;

/// A stretch of time for each step: after `end - range`, up to `end`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Frame {
    pub(crate) grid: Grid,
    pub(crate) range_ms: i64,
    /// Where the stretch of the first step ends.
    first_end_ms: i64,
    /// How much later each next window ends: zero when `@` pins them.
    advance_ms: i64,
    /// Whether a step looks only at the newest sample of its stretch.
    needs_only_newest: bool,
}

/// The samples of one step: those from `low` on, before `high`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Window {
    pub(crate) step: usize,
    pub(crate) low: usize,
    pub(crate) high: usize,
    /// The inclusive end.
    pub(crate) end_ms: i64,
}

impl Frame {
    /// `pinned_ms` is the time that `@` names, if there is one.
    pub(crate) fn new(pinned_ms: Option<i64>, moment: Moment, range_ms: i64, grid: Grid) -> Frame {
        let (first, advance_ms) = match pinned_ms {
            Some(time) => (time, 0),
            None => (grid.first_ms, grid.step_ms),
        };
        Frame { grid, range_ms, first_end_ms: first - moment.offset_ms, advance_ms, needs_only_newest: false }
    }

    /// Looks back from each step.
    #[cfg(test)]
    pub(crate) fn behind(grid: Grid, range_ms: i64) -> Frame {
        Frame { grid, range_ms, first_end_ms: grid.first_ms, advance_ms: grid.step_ms, needs_only_newest: false }
    }

    /// Each window begins earlier and ends later.
    pub(crate) fn widened(self, before_ms: i64, after_ms: i64) -> Frame {
        Frame { range_ms: self.range_ms + before_ms + after_ms, first_end_ms: self.first_end_ms + after_ms, ..self }
    }

    /// The same windows, for a caller that looks only at the newest sample of each.
    pub(crate) fn for_newest(self) -> Frame {
        Frame { needs_only_newest: true, ..self }
    }

    /// What a source needs to know to leave samples out; `None` if all steps have one window.
    pub(crate) fn windows(&self) -> Option<StepWindows> {
        let Frame { first_end_ms: end_ms, advance_ms: step_ms, range_ms: length_ms, needs_only_newest, .. } = *self;
        (self.grid.count > 1 && step_ms > 0).then_some(StepWindows { end_ms, step_ms, length_ms, needs_only_newest })
    }

    /// The windows of some steps.
    pub(crate) fn for_steps(self, steps: Range<usize>) -> Frame {
        let grid = Grid { first_ms: self.grid.time(steps.start), count: steps.len(), ..self.grid };
        Frame { grid, first_end_ms: self.end_ms(steps.start), ..self }
    }

    pub(crate) fn end_ms(&self, step: usize) -> i64 {
        self.first_end_ms + self.advance_ms * i64::try_from(step).expect("steps are counted in i64")
    }

    /// The first time of a sample that a step sees.
    pub(crate) fn first_ms(&self) -> i64 {
        self.first_end_ms - self.range_ms + 1
    }

    pub(crate) fn last_ms(&self) -> i64 {
        self.end_ms(self.grid.count - 1)
    }

    /// Calls `each` for every step, in order. Both ends of the windows only go forward, so all steps together look at each sample once.
    pub(crate) fn each_window(&self, samples: Stretch<'_>, each: impl FnMut(Window)) {
        self.each_window_in(0..self.grid.count, samples, each);
    }

    /// Computes a value for each window that has samples, in order. The other steps are gaps.
    pub(crate) fn map_windows(&self, samples: Stretch<'_>, mut value: impl FnMut(Window) -> f64) -> Vec<f64> {
        let mut values = vec![GAP; self.grid.count];
        self.each_window_in(self.steps_around(samples.times_ms), samples, |window| {
            if window.low < window.high {
                values[window.step] = value(window);
            }
        });
        values
    }

    /// The steps whose windows may hold these ascending times. A pod's series covers few steps of a month.
    fn steps_around(&self, times_ms: &[i64]) -> Range<usize> {
        let Some((first_ms, last_ms)) = times_ms.first().zip(times_ms.last()) else { return 0..0 };
        if self.advance_ms == 0 {
            return 0..self.grid.count;
        }
        self.steps_before(*first_ms)..self.steps_before(last_ms.saturating_add(self.range_ms))
    }

    /// Counts the windows that end before a time. They must advance.
    fn steps_before(&self, time_ms: i64) -> usize {
        let distance_ms = time_ms.saturating_sub(self.first_end_ms).max(0).unsigned_abs();
        let steps = distance_ms.div_ceil(self.advance_ms.unsigned_abs());
        usize::try_from(steps).unwrap_or(usize::MAX).min(self.grid.count)
    }

    fn each_window_in(&self, steps: Range<usize>, samples: Stretch<'_>, mut each: impl FnMut(Window)) {
        let mut low = Edge::default();
        let mut high = Edge::default();
        let mut end_ms = self.end_ms(steps.start);
        for step in steps {
            high.pass(samples.times_ms, end_ms);
            low.pass(samples.times_ms, end_ms - self.range_ms);
            each(Window { step, low: low.position, high: high.position, end_ms });
            end_ms += self.advance_ms;
        }
    }
}

impl Frame {
    /// The values of a function that looks at every sample of each range: it may be ended between two steps.
    pub(crate) fn for_whole_ranges(
        &self,
        samples: Stretch<'_>,
        meter: &Meter<'_>,
        mut value: impl FnMut(Window) -> f64,
    ) -> Result<Vec<f64>, PromqlError> {
        let mut outcome = Ok(());
        let values = self.map_windows(samples, |window| {
            if outcome.is_err() {
                return GAP;
            }
            outcome = meter.worked(window.high - window.low);
            value(window)
        });
        outcome.map(|()| values)
    }
}

/// The first sample after some time, which goes forward.
#[derive(Default)]
struct Edge {
    position: usize,
    /// How many samples it passed last time; usually it passes as many again.
    stride: usize,
}

impl Edge {
    #[inline]
    fn pass(&mut self, times_ms: &[i64], time_ms: i64) {
        let guess = self.position + self.stride;
        let is_passed = guess == self.position || times_ms.get(guess - 1).is_some_and(|&last| last <= time_ms);
        if is_passed && times_ms.get(guess).is_some_and(|&next| next > time_ms) {
            self.position = guess;
            return;
        }
        let rest = &times_ms[self.position..];
        self.stride = match self.stride {
            0..16 => rest.iter().take_while(|&&time| time <= time_ms).count(),
            _ => rest.partition_point(|&time| time <= time_ms),
        };
        self.position += self.stride;
    }
}

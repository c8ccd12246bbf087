//! Exact figures of some work before an episode and during it.

use super::episodes::Cell;
use crate::services::Requests;
use basics::Timestamp;
use model::{SpanStatus, TimeRange};
use query::QueryGuard;
use query::engine::{Accumulator, Held, Matches, ParallelAccumulator, Stop};
use signals::RecordColumns;

/// What was measured.
#[derive(Debug, Clone, Default)]
pub(super) struct Measured {
    pub(super) before: Side,
    pub(super) during: Side,
    /// How many were bad during it, and before and after.
    pub(super) within: Cell,
    pub(super) outside: Cell,
    /// When the first and the last bad ones began, of those during it.
    pub(super) first: Option<i64>,
    pub(super) last: Option<i64>,
}

/// The spans of one side.
#[derive(Debug, Clone, Default)]
pub(super) struct Side {
    pub(super) requests: Requests,
    /// Those that took too long.
    pub(super) slow: u64,
}

/// What is to be measured.
#[derive(Debug, Clone, Copy)]
pub(super) struct Measure {
    /// The episode. The baseline is measured before it only.
    pub(super) during: TimeRange,
    /// The duration from which a span is slow.
    pub(super) slow_nanos: Option<i64>,
    /// Whether failed ones are the bad ones, or slow ones.
    pub(super) is_about_failures: bool,
}

pub(super) struct Measuring {
    measure: Measure,
    measured: Measured,
}

impl Measuring {
    pub(super) fn new(measure: Measure) -> Measuring {
        Measuring { measure, measured: Measured::default() }
    }
}

impl Measured {
    pub(super) fn absorb(&mut self, other: &Measured) {
        for (own, other) in [(&mut self.before, &other.before), (&mut self.during, &other.during)] {
            own.requests.absorb(&other.requests);
            own.slow += other.slow;
        }
        self.within = self.within.and(other.within);
        self.outside = self.outside.and(other.outside);
        self.first = self.first.into_iter().chain(other.first).min();
        self.last = self.last.max(other.last);
    }
}

impl ParallelAccumulator for Measuring {
    type Output = Measured;

    fn finish(self) -> Measured {
        self.measured
    }
}

impl Accumulator for Measuring {
    fn touch(&self, columns: RecordColumns<'_>) {
        columns.batch().times();
        if let Some(spans) = columns.spans() {
            spans.durations();
            spans.statuses();
        }
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(()) };
        let times = columns.batch().times();
        let Measure { during, slow_nanos, is_about_failures } = self.measure;
        guard.spend(matches.count() * 4)?;
        for row in matches.rows() {
            let (time, nanos) = (times[row], spans.durations()[row]);
            let is_failed = spans.status(row) == SpanStatus::Error;
            let is_slow = slow_nanos.is_some_and(|slow| nanos >= slow);
            let is_bad = if is_about_failures { is_failed } else { is_slow };
            let is_within = during.contains(Timestamp(time));
            let counted = if is_within { &mut self.measured.within } else { &mut self.measured.outside };
            *counted = counted.and(Cell { all: 1, bad: u64::from(is_bad) });
            let side = match is_within {
                true => &mut self.measured.during,
                false if time < during.start.0 => &mut self.measured.before,
                false => continue,
            };
            side.slow += u64::from(is_slow);
            let more = side.requests.add(nanos, is_failed);
            if more > 0 {
                held.take(more)?;
            }
            if is_bad && is_within {
                self.measured.first = Some(self.measured.first.map_or(time, |first| first.min(time)));
                self.measured.last = self.measured.last.max(Some(time));
            }
        }
        Ok(())
    }
}

//! Exact figures of some work before an episode and during it.

use super::Inquiry;
use super::episodes::Cell;
use crate::services::Requests;
use crate::traffic::OperationTables;
use basics::Timestamp;
use executor::scanning::{
    Accumulator, Held, Matches, ParallelAccumulator, Stop, SummarizedPiece, scan_all, scan_with_summaries,
};
use executor::{QueryError, QueryGuard};
use model::{Signal, SpanStatus, TimeRange};
use record_store::traffic::{Classes, Durations};
use record_store::{RecordColumns, Snapshot};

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
    /// All the time that is counted.
    pub(super) over: TimeRange,
    /// The duration from which a span is slow.
    pub(super) slow_nanos: Option<i64>,
    /// Whether failed ones are the bad ones, or slow ones.
    pub(super) is_about_failures: bool,
}

/// Measures the spans of `service` that a query selects. `None` when they could not all be counted.
pub(super) fn measure(
    inquiry: &mut Inquiry<'_>,
    spans: &Snapshot,
    (service, query_text): (&str, &str),
    measure: Measure,
) -> Result<Option<Measured>, QueryError> {
    let Some(filter) = &inquiry.parse(query_text, Signal::Spans) else { return Ok(None) };
    let (guard, during) = (inquiry.guard, measure.during);
    let (mut tables, mut classes) = (OperationTables::new(filter.clone()), Classes::default());
    let mut measured = Measured::default();
    // The times of the pieces that have bad spans. A summary does not say when these began.
    let mut with_bad: Vec<TimeRange> = Vec::new();
    let accept = |piece: &SummarizedPiece| {
        let times = piece.times();
        let shared = times.intersect(during);
        let totals =
            if shared.is_empty() || shared == times { tables.read(piece, service, &mut classes, guard)? } else { None };
        let Some(totals) = totals else { return Ok(false) };
        let bad_before = measured.within.bad;
        for (class, total) in totals {
            measured.add_all(measure, times.start, &total.durations, classes[class].is_error);
        }
        with_bad.extend((measured.within.bad > bad_before).then_some(times));
        Ok(true)
    };
    let make = || Ok(Measuring { measure, measured: Measured::default() });
    let scan = scan_with_summaries(spans, filter, measure.over, guard, accept, make)?;
    if !inquiry.count(scan.scanned, scan.cut_short, scan.work) {
        return Ok(None);
    }
    scan.outputs.iter().for_each(|kept| measured.absorb(kept));
    // The first bad span is not later than any piece with one ends, and likewise the last. Only these ends are read.
    let (starts, ends) = (with_bad.iter().map(|times| times.start), with_bad.iter().map(|times| times.end));
    let first_within = starts.clone().min().zip(ends.clone().chain(measured.first.map(Timestamp)).min());
    let last_within = starts.chain(measured.last.map(Timestamp)).max().zip(ends.max());
    for (start, end) in first_within.into_iter().chain(last_within).filter(|(start, end)| start < end) {
        let scan = scan_all(spans, filter, TimeRange { start, end }, guard, make)?;
        if !inquiry.count(0, scan.cut_short, scan.work) {
            return Ok(None);
        }
        scan.outputs.iter().for_each(|kept| measured.include_times(kept));
    }
    Ok(Some(measured))
}

struct Measuring {
    measure: Measure,
    measured: Measured,
}

impl Measured {
    /// When the first and the last bad span of the episode began.
    pub(super) fn times(&self) -> Option<(Timestamp, Timestamp)> {
        self.first.map(Timestamp).zip(self.last.map(Timestamp))
    }

    /// Counts spans that all began on the same side of the episode's bounds as `time`.
    fn add_all(&mut self, measure: Measure, time: Timestamp, durations: &Durations, are_failed: bool) {
        let all = durations.count();
        let slow = measure.slow_nanos.map_or(0, |slow| durations.count_from(slow));
        let bad = if measure.is_about_failures { all * u64::from(are_failed) } else { slow };
        if let Some(side) = self.count(measure.during, time, Cell { all, bad }) {
            side.slow += slow;
            side.requests.absorb(durations, are_failed);
        }
    }

    /// Counts spans within the episode or outside it. Returns their side; those after the episode have none.
    fn count(&mut self, during: TimeRange, time: Timestamp, spans: Cell) -> Option<&mut Side> {
        if during.contains(time) {
            self.within = self.within.and(spans);
            return Some(&mut self.during);
        }
        self.outside = self.outside.and(spans);
        (time < during.start).then_some(&mut self.before)
    }

    fn absorb(&mut self, other: &Measured) {
        for (own, other) in [(&mut self.before, &other.before), (&mut self.during, &other.during)] {
            own.requests.and(&other.requests);
            own.slow += other.slow;
        }
        self.within = self.within.and(other.within);
        self.outside = self.outside.and(other.outside);
        self.include_times(other);
    }

    fn include_times(&mut self, other: &Measured) {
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
        let Measure { during, slow_nanos, is_about_failures, .. } = self.measure;
        guard.spend(matches.count() * 4)?;
        for row in matches.rows() {
            let (time, nanos) = (times[row], spans.durations()[row]);
            let is_failed = spans.status(row) == SpanStatus::Error;
            let is_slow = slow_nanos.is_some_and(|slow| nanos >= slow);
            let is_bad = if is_about_failures { is_failed } else { is_slow };
            let counted = self.measured.count(during, Timestamp(time), Cell { all: 1, bad: u64::from(is_bad) });
            let Some(side) = counted else { continue };
            side.slow += u64::from(is_slow);
            let more = side.requests.add(nanos, is_failed);
            if more > 0 {
                held.take(more)?;
            }
            if is_bad && during.contains(Timestamp(time)) {
                self.measured.first = Some(self.measured.first.map_or(time, |first| first.min(time)));
                self.measured.last = self.measured.last.max(Some(time));
            }
        }
        Ok(())
    }
}

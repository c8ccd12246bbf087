//! Exact figures of a fault's work before it, during it and after it.
//!
//! Always true: each figure is what a search with the fault's query finds in the time that the figure names.

use crate::context::FindingsContext;
use crate::episodes::Cell;
use crate::evidence::Evidence;
use crate::fault::{DetailKind, Fault, FaultKind, FaultStats};
use basics::Timestamp;
use executor::scanning::{
    Accumulator, HeldMemory, Matches, ParallelAccumulator, Scan, Stop, SummarizedPiece, scan_all, scan_with_summaries,
};
use executor::{QueryError, QueryGuard};
use insights::Requests;
use insights::traffic::OperationTables;
use model::{Field, RecordField, Signal, SpanStatus, TimeRange};
use record_store::traffic::{Classes, Durations};
use record_store::{Snapshot, SpanCounts, TimeSlots};

/// How many of the earliest times [`count_matches`] returns.
const FIRST_TIMES: usize = 8;

/// An estimate of the memory of the durations of one side.
const SKETCH_BYTES: u64 = 8 * 1_024;

/// What was measured.
#[derive(Debug, Clone)]
pub(crate) struct Measurements {
    pub(crate) before: Side,
    pub(crate) during: Side,
    pub(crate) after: Side,
    /// The times of `before` and of `during`.
    pub(crate) baseline: TimeRange,
    pub(crate) counted: TimeRange,
}

/// The spans of one side.
#[derive(Debug, Clone, Default)]
pub(crate) struct Side {
    requests: Requests,
    spans: u64,
    failed: u64,
    /// Those that took too long.
    slow: u64,
    /// Those of them that failed.
    slow_failed: u64,
    /// Those that the fault's query finds.
    affected: u64,
    /// Those that failed for another reason, and so could not show the fault.
    masked: u64,
}

/// Counts the work of a fault in `over`, of which `during` is its time. `None` when it could not all be counted.
///
/// The baseline is shortened where summaries cannot tell the work apart, and many spans would have to be read.
pub(crate) fn measure(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    fault: &Fault,
    during: TimeRange,
    mut over: TimeRange,
) -> Result<Option<Measurements>, QueryError> {
    // Summaries count failures and durations, but know neither status codes nor exception types. Those faults need a
    // second count with their own query, which reads spans.
    let has_own_query = fault.kind == FaultKind::Refusals || fault.is_narrowed();
    let all = context.parse(&fault.all_query, Signal::Spans).map(|all| OperationTables::new(all, evidence.spans));
    if has_own_query || !all.is_some_and(|tables| tables.can_respond()) {
        let near = TimeRange {
            start: during.start.saturating_sub(evidence.searched),
            end: during.end.saturating_add(evidence.searched),
        };
        over = over.intersect(near);
    }
    let counting = PeriodCounter { during, slow_nanos: fault.slow_nanos, sides: Default::default() };
    let mut count =
        |query_text: &str| counting.clone().count(context, evidence.spans, fault.reporter(), query_text, over);
    let Some(mut sides) = count(&fault.all_query)? else { return Ok(None) };
    let Some(matching) = (if has_own_query { count(&fault.query)? } else { Some(Default::default()) }) else {
        return Ok(None);
    };
    for (side, matching) in sides.iter_mut().zip(matching) {
        side.affected = if has_own_query {
            matching.spans
        } else if fault.kind == FaultKind::Failure {
            side.failed
        } else if fault.kind == FaultKind::Delay {
            side.slow
        } else {
            side.spans
        };
        // A request that fails for another reason may never reach the faulty step, so it is no evidence of recovery.
        side.masked = side.failed.saturating_sub(if fault.kind == FaultKind::Failure { side.affected } else { 0 });
        if fault.kind == FaultKind::Failure {
            side.failed = side.affected;
            side.slow = if has_own_query { matching.slow } else { side.slow_failed };
        }
    }
    let [before, within, after] = sides;
    let baseline = TimeRange { start: over.start.min(during.start), end: during.start };
    Ok(Some(Measurements { before, during: within, after, baseline, counted: during }))
}

/// Gives a fault its figures, for its time within the examined time. `None` when they could not be counted.
pub(crate) fn counted(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    fault: Fault,
) -> Result<Option<Fault>, QueryError> {
    let window = context.window();
    let during = fault.times(window);
    let measured = measure(context, evidence, &fault, during, TimeRange { end: during.end, ..window })?;
    Ok(measured.map(|measured| measured.for_fault(fault)))
}

/// How many records of a query began in a range, and when the first few did. `None` when they could not all be counted.
pub(crate) fn count_matches(
    context: &mut FindingsContext<'_>,
    snapshot: &Snapshot,
    query_text: &str,
    range: TimeRange,
) -> Result<Option<(u64, Vec<Timestamp>)>, QueryError> {
    let Some(filter) = context.parse(query_text, snapshot.signal()) else { return Ok(None) };
    let mut all = Times::default();
    for piece in context.pieces(snapshot, range) {
        let Some(read) = context.cached(&piece, query_text, |context| {
            let scan = scan_all(&piece.snapshot, &filter, piece.range, context.guard, || Ok(Times::default()))?;
            let bytes = scan
                .outputs
                .iter()
                .map(|times| size_of::<Times>() + times.first.capacity() * size_of::<i64>())
                .sum::<usize>();
            Ok(context.count(scan.scanned, scan.cut_short, scan.work).then_some((scan.outputs, bytes as u64)))
        })?
        else {
            return Ok(None);
        };
        for times in read.iter() {
            all.count += times.count;
            all.first.extend(&times.first);
        }
    }
    all.first.sort_unstable();
    Ok(Some((all.count, all.first.into_iter().take(FIRST_TIMES).map(Timestamp).collect())))
}

impl Fault {
    /// Whether it is about only some of the failures of its work.
    pub(crate) fn is_narrowed(&self) -> bool {
        self.kind == FaultKind::Failure && self.query.strip_prefix(&self.all_query) != Some(" status:error")
    }

    /// Limits its query to the failures with its causes, where these are known.
    pub(crate) fn narrow(&mut self) {
        if !self.cause_condition.is_empty() && !self.is_narrowed() {
            self.query = format!("{} {}", self.query, self.cause_condition);
        }
    }

    /// Its queries in the search language.
    pub(crate) fn record_queries(&mut self) -> impl Iterator<Item = &mut String> {
        let detail = self.detail.as_mut().filter(|detail| detail.kind != DetailKind::Metric);
        [&mut self.query, &mut self.all_query].into_iter().chain(detail.map(|detail| &mut detail.query))
    }

    /// Its time within a range.
    pub(crate) fn times(&self, range: TimeRange) -> TimeRange {
        let end = self.until.map_or(range.end, |last| Timestamp(last.0.saturating_add(1))).min(range.end);
        TimeRange { start: self.since.max(range.start).min(end), end }
    }
}

impl Measurements {
    /// How many were affected before and after.
    pub(crate) fn outside(&self) -> Cell {
        self.before.cell().and(self.after.cell())
    }

    /// A fault with these figures.
    pub(crate) fn for_fault(&self, fault: Fault) -> Fault {
        let during = self.during.stats();
        let before = self.before.stats();
        Fault { during, before, counted: self.counted, baseline: self.baseline, ..fault }
    }
}

impl Side {
    pub(crate) fn cell(&self) -> Cell {
        Cell { all: self.spans, bad: self.affected }
    }

    /// The spans that are evidence of a recovery, or against it.
    pub(crate) fn unmasked(&self) -> Cell {
        Cell { all: (self.spans - self.masked).max(self.affected), bad: self.affected }
    }

    pub(crate) fn stats(&self) -> FaultStats {
        let stats = insights::Stats { errors: self.failed, ..self.requests.stats() };
        FaultStats { stats, slow: self.slow, affected: self.affected }
    }

    fn absorb(&mut self, other: &Side) {
        self.requests.and(&other.requests);
        self.spans += other.spans;
        self.failed += other.failed;
        self.slow += other.slow;
        self.slow_failed += other.slow_failed;
        self.affected += other.affected;
        self.masked += other.masked;
    }
}

/// Counts spans before, during and after a time.
#[derive(Clone)]
struct PeriodCounter {
    during: TimeRange,
    slow_nanos: Option<i64>,
    sides: [Side; 3],
}

impl PeriodCounter {
    /// Counts the spans of `service` that a query selects.
    fn count(
        mut self,
        context: &mut FindingsContext<'_>,
        spans: &Snapshot,
        service: &str,
        query_text: &str,
        over: TimeRange,
    ) -> Result<Option<[Side; 3]>, QueryError> {
        for piece in context.pieces(spans, over) {
            // A piece is counted in the same way wherever the period ends beyond it.
            let [start, end] =
                [self.during.start, self.during.end].map(|time| time.max(piece.range.start).min(piece.range.end).0);
            let name = format!("{start} {end} {:?} {query_text}", self.slow_nanos);
            let counter = PeriodCounter { sides: Default::default(), ..self };
            let Some(sides) = context.cached(&piece, &name, |context| {
                let sides = counter.read(context, &piece.snapshot, service, query_text, piece.range)?;
                let used = sides.iter().flatten().filter(|side| side.spans > 0).count() as u64;
                Ok(sides.map(|sides| (sides, size_of::<[Side; 3]>() as u64 + used * SKETCH_BYTES)))
            })?
            else {
                return Ok(None);
            };
            for (side, other) in self.sides.iter_mut().zip(sides.iter()) {
                side.absorb(other);
            }
        }
        Ok(Some(self.sides))
    }

    fn read(
        mut self,
        context: &mut FindingsContext<'_>,
        spans: &Snapshot,
        service: &str,
        query_text: &str,
        over: TimeRange,
    ) -> Result<Option<[Side; 3]>, QueryError> {
        let Some(filter) = &context.parse(query_text, Signal::Spans) else { return Ok(None) };
        let guard = context.guard;
        let empty = self.clone();
        let mut tables = OperationTables::new(filter.clone(), spans);
        let mut classes = Classes::default();
        let mut scan = Scan::new(spans, filter, over.into(), guard)?;
        let sides = TimeSlots::At(vec![self.during.start.0, self.during.end.0]);
        let counts = scan.take_counts((&[Field::Record(RecordField::Status)], &sides, SpanCounts::Durations), guard);
        for (columns, row, group) in counts.iter().flat_map(|(counts, _)| counts.groups()) {
            let is_failed = columns.spans().is_some_and(|spans| spans.status(row) == SpanStatus::Error);
            for slot in &group.slots {
                let mut durations = Durations::default();
                for (nanos, spans) in &slot.durations {
                    _ = durations.add_many(*nanos, *spans);
                }
                self.add_all(slot.times.start, &durations, is_failed);
            }
        }
        let counted = counts.map_or(0, |(counts, _)| counts.records());
        let scan = scan_with_summaries(
            scan,
            guard,
            |piece| self.add_summary(&mut tables, &mut classes, service, guard, piece),
            || Ok(empty.clone()),
        )?;
        for read in &scan.outputs {
            for (side, other) in self.sides.iter_mut().zip(read) {
                side.absorb(other);
            }
        }
        Ok(context.count(scan.scanned + counted, scan.cut_short, scan.work).then_some(self.sides))
    }

    /// Counts a piece from its summary, unless it straddles an edge of the period. Returns whether it did.
    ///
    /// A summary can stand in for its spans only if they all lie on one side of the fault's start and end. Other
    /// pieces are read span by span, so that the counts equal those of a search.
    fn add_summary(
        &mut self,
        tables: &mut OperationTables,
        classes: &mut Classes,
        service: &str,
        guard: &QueryGuard,
        piece: &SummarizedPiece,
    ) -> Result<bool, Stop> {
        let times = piece.times();
        let shared = piece.times().intersect(self.during);
        let is_on_one_side = shared == times || times.end <= self.during.start || times.start >= self.during.end;
        let totals = if is_on_one_side { tables.read(piece, service, classes, guard)? } else { None };
        for (class, total) in totals.iter().flatten() {
            self.add_all(times.start, &total.durations, classes[*class].is_error);
        }
        Ok(totals.is_some())
    }

    fn side_at(&mut self, time: Timestamp) -> &mut Side {
        &mut self.sides[usize::from(time >= self.during.start) + usize::from(time >= self.during.end)]
    }

    /// Counts spans that all began on the same side as `time`.
    fn add_all(&mut self, time: Timestamp, durations: &Durations, are_failed: bool) {
        let slow = self.slow_nanos.map_or(0, |slow| durations.count_from(slow));
        let side = self.side_at(time);
        side.spans += durations.count();
        side.failed += durations.count() * u64::from(are_failed);
        side.slow += slow;
        side.slow_failed += slow * u64::from(are_failed);
        side.requests.absorb(durations, are_failed);
    }
}

impl ParallelAccumulator for PeriodCounter {
    type Output = [Side; 3];

    fn finish(self) -> [Side; 3] {
        self.sides
    }
}

impl Accumulator for PeriodCounter {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(()) };
        let times = columns.times()?;
        let durations = spans.durations()?;
        let statuses = spans.statuses()?;
        let slow_nanos = self.slow_nanos;
        guard.spend(matches.count() * 4)?;
        for row in matches.rows() {
            let nanos = durations[row];
            let is_failed = statuses[row] == SpanStatus::Error.number();
            let side = self.side_at(Timestamp(times[row]));
            side.spans += 1;
            side.failed += u64::from(is_failed);
            let is_slow = slow_nanos.is_some_and(|slow| nanos >= slow);
            side.slow += u64::from(is_slow);
            side.slow_failed += u64::from(is_slow && is_failed);
            let more = side.requests.add(nanos, is_failed);
            if more > 0 {
                held.take(more)?;
            }
        }
        Ok(())
    }
}

/// Counts records, and keeps the earliest times.
#[derive(Default)]
struct Times {
    count: u64,
    first: Vec<i64>,
}

impl ParallelAccumulator for Times {
    type Output = Times;

    fn finish(self) -> Times {
        self
    }
}

impl Accumulator for Times {
    fn add(&mut self, matches: &Matches<'_>, _held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let times = matches.columns().times()?;
        self.count += matches.count() as u64;
        self.first.extend(matches.rows().map(|row| times[row]));
        if self.first.len() > FIRST_TIMES {
            self.first.select_nth_unstable(FIRST_TIMES);
            self.first.truncate(FIRST_TIMES);
        }
        guard.spend(matches.count())
    }
}

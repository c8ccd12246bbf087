//! Chooses the newest or the slowest traces that have a match.

use super::{ChosenSpan, TracesRequest};
use crate::limits::ENTRY_BYTES;
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Scan, Window};
use crate::work::Work;
use filter::{CutShort, QueryError, QueryGuard, Stop};
use model::RecordPosition;
use record_store::Snapshot;
use std::cmp::Reverse;
use std::collections::HashMap;

/// The chosen traces, and the work that took.
pub(super) struct ChosenTraces {
    pub(super) chosen: Vec<ChosenSpan>,
    /// Where a search for older ones continues.
    pub(super) oldest: Option<RecordPosition>,
    pub(super) scanned: u64,
    pub(super) cut_short: Option<CutShort>,
    pub(super) work: Work,
}

const NO_TRACE: [u8; 16] = [0; 16];

/// The traces with the newest matches. Reading stops when no newer one can follow.
pub(super) fn newest(
    snapshot: &Snapshot,
    request: &TracesRequest,
    before: Option<RecordPosition>,
    guard: &QueryGuard,
) -> Result<ChosenTraces, QueryError> {
    let scan = Scan::new(snapshot, &request.filter, Window { before, ..Window::overlapping(request.range) }, guard)?;
    let mut newest = Newest { limit: request.limit, found: HashMap::new(), floor: None };
    let progress = scan.newest_first(&mut newest, guard);
    newest.keep_newest();
    Ok(ChosenTraces {
        oldest: newest.floor,
        chosen: newest.into_chosen(progress.stopped_at()),
        scanned: progress.scanned,
        cut_short: scan.cut_short(progress.stop)?,
        work: scan.sources.work(),
    })
}

/// The traces with the newest matches so far.
struct Newest {
    limit: usize,
    /// Each with its newest match.
    found: HashMap<[u8; 16], RecordPosition>,
    /// What a match must be newer than to bring a trace in.
    floor: Option<RecordPosition>,
}

impl Accumulator for Newest {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
        let trace_ids = matches.columns().trace_ids()?;
        let positions = matches.positions()?;
        for row in matches.rows() {
            self.offer(trace_ids[row], positions.at(row), held)?;
        }
        // As soon as there are enough, older ones need not be read.
        if self.found.len() >= self.limit {
            self.keep_newest();
        }
        Ok(())
    }

    fn floor(&self) -> Option<RecordPosition> {
        self.floor
    }
}

impl Newest {
    fn offer(&mut self, trace_id: [u8; 16], position: RecordPosition, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if trace_id == NO_TRACE || self.floor.is_some_and(|floor| position <= floor) {
            return Ok(());
        }
        match self.found.get_mut(&trace_id) {
            Some(known) => *known = position.max(*known),
            None => {
                held.take(ENTRY_BYTES)?;
                self.found.insert(trace_id, position);
            }
        }
        // Looked at when there are twice as many as wanted, so that each match costs little.
        if self.found.len() >= self.limit.saturating_mul(2).max(64) {
            self.keep_newest();
        }
        Ok(())
    }

    fn keep_newest(&mut self) {
        let mut positions: Vec<RecordPosition> = self.found.values().copied().collect();
        positions.sort_unstable_by_key(|position| Reverse(*position));
        if let Some(last) = self.limit.checked_sub(1).and_then(|last| positions.get(last).copied()) {
            self.found.retain(|_, position| *position >= last);
            self.floor = Some(last);
        }
    }

    /// Newest first. After an early end, only matches newer than everything unread are certain.
    fn into_chosen(self, frontier: Option<RecordPosition>) -> Vec<ChosenSpan> {
        let mut found: Vec<([u8; 16], RecordPosition)> = self.found.into_iter().collect();
        found.retain(|(_, position)| frontier.is_none_or(|frontier| *position > frontier));
        found.sort_unstable_by_key(|(_, position)| Reverse(*position));
        found.truncate(self.limit);
        found.into_iter().map(|(trace_id, position)| ChosenSpan { trace_id, time: position.time.0 }).collect()
    }
}

/// The traces with the longest matches, of all in the range.
pub(super) fn slowest(
    snapshot: &Snapshot,
    request: &TracesRequest,
    guard: &QueryGuard,
) -> Result<ChosenTraces, QueryError> {
    let mut scan = Scan::new(snapshot, &request.filter, Window::overlapping(request.range), guard)?;
    let shorter = scan.sources.keep_longest(record_store::Longest::Traces(request.limit), guard);
    let scan = scan.read_all(guard, || Ok(Slowest { limit: request.limit, found: HashMap::new(), floor: i64::MIN }))?;
    let mut all = Slowest { limit: request.limit, found: HashMap::new(), floor: i64::MIN };
    for (trace_id, longest) in scan.outputs.into_iter().flatten() {
        let known = all.found.entry(trace_id).or_insert(longest);
        *known = longest.max(*known);
    }
    Ok(ChosenTraces {
        chosen: all.into_chosen(),
        oldest: None,
        scanned: scan.scanned + shorter,
        cut_short: scan.cut_short,
        work: scan.work,
    })
}

/// How long a span took, and when it began: the later one first among equals.
type Longest = (i64, i64);
/// The rank of a trace among the slowest.
type SlowestRank = (Reverse<Longest>, [u8; 16]);

fn slowest_rank(trace_id: [u8; 16], longest: Longest) -> SlowestRank {
    (Reverse(longest), trace_id)
}

struct Slowest {
    limit: usize,
    /// Each with its longest match.
    found: HashMap<[u8; 16], Longest>,
    /// Enough traces already have a longer match than this.
    floor: i64,
}

impl Slowest {
    /// Keeps exactly as many as are wanted: matches may be alike in length and time.
    fn keep_slowest(&mut self) {
        let mut all: Vec<SlowestRank> =
            self.found.iter().map(|(trace_id, longest)| slowest_rank(*trace_id, *longest)).collect();
        all.sort_unstable();
        if let Some(last) = self.limit.checked_sub(1).and_then(|last| all.get(last).copied()) {
            self.found.retain(|trace_id, longest| slowest_rank(*trace_id, *longest) <= last);
            let (Reverse((nanos, _)), _) = last;
            self.floor = nanos;
        }
    }

    fn into_chosen(mut self) -> Vec<ChosenSpan> {
        self.keep_slowest();
        let mut found: Vec<([u8; 16], Longest)> = self.found.into_iter().collect();
        found.sort_unstable_by_key(|(trace_id, longest)| slowest_rank(*trace_id, *longest));
        found.truncate(self.limit);
        let chosen = found.into_iter().map(|(trace_id, longest)| {
            let (_, time) = longest;
            ChosenSpan { trace_id, time }
        });
        chosen.collect()
    }
}

impl ParallelAccumulator for Slowest {
    type Output = HashMap<[u8; 16], Longest>;

    fn finish(self) -> Self::Output {
        self.found
    }
}

impl Accumulator for Slowest {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(()) };
        let durations = spans.durations()?;
        guard.spend(matches.count())?;
        let start = matches.slice.rows().start;
        // Few row groups of a long range have a span that is long enough, and only their ids are read.
        if matches.mask.retain(|row| durations[start + row] >= self.floor).is_empty() {
            return Ok(());
        }
        let times = columns.times()?;
        let trace_ids = columns.trace_ids()?;
        for row in matches.rows() {
            if durations[row] < self.floor {
                continue;
            }
            let trace_id = trace_ids[row];
            if trace_id == NO_TRACE {
                continue;
            }
            let longest = (durations[row], times[row]);
            match self.found.get_mut(&trace_id) {
                Some(known) => *known = longest.max(*known),
                None => {
                    held.take(ENTRY_BYTES)?;
                    self.found.insert(trace_id, longest);
                }
            }
            if self.found.len() >= self.limit.saturating_mul(2).max(64) {
                self.keep_slowest();
            }
        }
        Ok(())
    }
}

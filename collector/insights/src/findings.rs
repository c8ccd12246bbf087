//! What is wrong, where, and since when, before anybody asks more.
//!
//! Counted facts only. What happens in the range is held against an equally long time before it, and at least an hour; what was there
//! all along, or has no calm time to be held against, is no finding. Where time or memory did not reach for all that had to be counted, there are
//! no findings of that kind, and the answer says why.
//!
//! - [`Fault`]: work that fails or is slow, at the place where that began: the deepest span that failed or took the time. Who
//!   only waited for it or passed it on is named beside it.
//! - [`NewPattern`]: messages of level warn or above that were not there before, or were far fewer.
//! - [`Release`]: a `service.version` that comes after another one of its service.
//!
//! Start at [`findings`]. How an episode is told from chance stands in [`episodes`].

mod episodes;
mod faults;
mod measured;
mod messages;
mod operations;
mod origin;
mod question;
mod releases;
mod shared;

pub use faults::{Called, Caller, Fault, FaultFigures, FaultKind};
pub use messages::NewPattern;
pub use releases::Release;
pub use shared::Shared;

use basics::Timestamp;
use episodes::{Episode, Grid};
use model::{Filter, Present, Signal, TimeRange};
use query::{CutShort, QueryError, QueryGuard, SearchAnswer, SearchRequest, Work, search};
use releases::Course;
use signals::Snapshot;
use std::time::Duration;

/// A range is held against at least so much time before it: of one that is shorter a fault would soon take all, and be usual.
const COMPARED_MIN: Duration = Duration::from_secs(3_600);

/// What is asked.
#[derive(Debug, Clone, PartialEq)]
pub struct FindingsRequest {
    /// When something must be wrong. It has an end.
    pub range: TimeRange,
    /// Most findings of each kind: the clearest ones.
    pub limit: usize,
}

/// What was found.
#[derive(Debug, Default)]
pub struct FindingsAnswer {
    /// Where the time begins that the range is held against.
    pub compared_from: Timestamp,
    /// Where work fails or is slow, the earliest first.
    pub faults: Vec<Fault>,
    /// Messages that are new, the earliest first.
    pub patterns: Vec<NewPattern>,
    /// Versions that came in the range, the earliest first.
    pub releases: Vec<Release>,
    /// There may be more than were asked for: the less clear ones were not followed.
    pub has_more: bool,
    /// How many records and spans were looked at.
    pub scanned: u64,
    /// Why findings may be missing.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// One question of several that share a guard, and what they came to so far.
struct Inquiry<'a> {
    guard: &'a QueryGuard,
    request: &'a FindingsRequest,
    grid: Grid,
    has_more: bool,
    scanned: u64,
    cut_short: Option<CutShort>,
    work: Work,
}

/// Finds what is wrong.
///
/// A deadline or a memory ceiling cuts the answer short; cancellation ends it with [`QueryError::Cancelled`].
pub fn findings(
    logs: &Snapshot,
    spans: &Snapshot,
    request: &FindingsRequest,
    guard: &QueryGuard,
) -> Result<FindingsAnswer, QueryError> {
    let range = request.range;
    let compared_from = range.start.saturating_sub(range.end.since(range.start).max(COMPARED_MIN));
    // A fault may come in the first minutes that anything is known of.
    let known_from = compared_from.max(oldest(logs).min(oldest(spans))).min(range.end);
    let grid = Grid::over(TimeRange { start: known_from, end: range.end });
    let mut inquiry =
        Inquiry { guard, request, grid, has_more: false, scanned: 0, cut_short: None, work: Work::default() };
    let Course { releases, logged } = releases::course(&mut inquiry, logs, spans)?;
    let faults = faults::faults(&mut inquiry, spans, &releases)?;
    let patterns = messages::new_patterns(&mut inquiry, logs, &logged)?;
    let mut releases: Vec<Release> = releases.into_iter().filter(|release| range.contains(release.time)).collect();
    releases.reverse();
    inquiry.limit(&mut releases);
    releases.reverse();
    let Inquiry { has_more, scanned, cut_short, work, .. } = inquiry;
    Ok(FindingsAnswer { compared_from, faults, patterns, releases, has_more, scanned, cut_short, work })
}

/// The time of the oldest record, or before it.
fn oldest(snapshot: &Snapshot) -> Timestamp {
    let in_memory = snapshot.batches().iter().map(|batch| batch.time_range().start);
    let in_parts = snapshot.parts().iter().map(|part| part.time_range().start);
    in_memory.chain(in_parts).min().unwrap_or(Timestamp::MAX)
}

/// An episode is not over before it was quiet for so long,
const QUIET_MIN: Duration = Duration::from_secs(3 * 60);
/// and for so many times the time between two of its cases.
const QUIET_CASES: u32 = 10;

impl Inquiry<'_> {
    /// All the time that is looked at.
    fn window(&self) -> TimeRange {
        TimeRange { start: self.grid.time_of(0), end: self.request.range.end }
    }

    /// The first cell of the range.
    fn range_from(&self) -> usize {
        self.grid.cell_of(self.request.range.start.0).unwrap_or(0)
    }

    /// Counts what a reading took. True when it may be judged by: where much was not read, all that was would seem new.
    fn count(&mut self, scanned: u64, cut_short: Option<CutShort>, work: Work) -> bool {
        self.scanned += scanned;
        self.cut_short = self.cut_short.into_iter().chain(cut_short).min();
        self.work = self.work.and(work);
        match cut_short {
            None | Some(CutShort::Damaged) => true,
            Some(CutShort::Replaying | CutShort::Memory | CutShort::Deadline) => false,
        }
    }

    /// True for an episode that reaches the end of the range. The last cell may hold next to nothing yet, and is wide where the range
    /// is long: so the episode is over as well when it was quiet for much longer than it was between two of its `count` cases.
    fn goes_on(&self, episode: Episode, (first, last): (Timestamp, Timestamp), count: u64) -> bool {
        let end = self.request.range.end;
        let reaches_end = self.grid.cell_of(end.0.saturating_sub(1)).is_none_or(|last| last <= episode.until);
        let between = last.since(first) / u32::try_from(count.max(1)).unwrap_or(u32::MAX);
        reaches_end && end.since(last) <= QUIET_MIN.max(between * QUIET_CASES)
    }

    /// Leaves the first ones, as many as were asked for.
    fn limit<T>(&mut self, findings: &mut Vec<T>) {
        self.has_more |= findings.len() > self.request.limit;
        findings.truncate(self.request.limit);
    }

    /// The filter of a question that was written here.
    fn parse(&self, question: &str, signal: Signal) -> Option<Filter> {
        let present = Present { signal, ..Present::from(self.request.range.end) };
        let parsed = search_lang::parse(question, present);
        debug_assert!(parsed.is_ok(), "{question}: {parsed:?}");
        parsed.ok()
    }

    /// The newest records that match.
    fn newest(
        &mut self,
        snapshot: &Snapshot,
        filter: Filter,
        range: TimeRange,
        limit: usize,
    ) -> Result<SearchAnswer, QueryError> {
        let request = SearchRequest { filter, range, limit, before: None, after_sequence: None };
        let found = search(snapshot, &request, self.guard)?;
        self.count(found.scanned, found.cut_short, found.work);
        Ok(found)
    }
}

#[cfg(test)]
mod tests;

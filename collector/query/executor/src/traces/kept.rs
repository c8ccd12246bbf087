//! Chooses the records to return of a trace that has too many.
//!
//! Roots are kept first, then failed spans, then the longest. A parent usually lasts longer than its children, so what is
//! kept is mostly still a tree. Copies of a span take one place. Of log records the newest are kept.

use super::AROUND;
use crate::scan::{Accumulator, FoundRecord, HeldMemory, Matches};
use basics::Timestamp;
use filter::{QueryGuard, Stop};
use model::{RecordPosition, SpanId, SpanStatus};
use record_store::{CheckedColumns, UnreadableColumn};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The greater span is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SpanRank {
    is_root: bool,
    is_error: bool,
    duration_nanos: i64,
}

/// What tells records of one time apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    /// The id and kind of a span.
    Span(SpanId, u8),
    /// The position of a log record, or of a span without an id.
    Position(RecordPosition),
}

/// A log record has no rank.
type Candidate = (Option<SpanRank>, Timestamp, Identity);

/// The best records so far, the least of them first.
pub(super) struct BestRecords {
    limit: usize,
    found: BTreeMap<Candidate, FoundRecord>,
    has_left_out: bool,
    has_root: bool,
    /// The time of the oldest record, whether it was kept or not.
    oldest: Timestamp,
}

impl BestRecords {
    pub(super) fn new(limit: usize) -> BestRecords {
        BestRecords { limit, found: BTreeMap::new(), has_left_out: false, has_root: false, oldest: Timestamp::MAX }
    }

    pub(super) fn has_left_out(&self) -> bool {
        self.has_left_out
    }

    /// The earliest time at which the trace may have further records; `None` as long as it has no root.
    pub(super) fn earliest(&self) -> Option<Timestamp> {
        self.has_root.then(|| self.oldest.saturating_sub(AROUND))
    }

    /// Roots and errors come first, in case memory runs out. The rest is ordered by time, as it is stored.
    pub(super) fn into_reading_order(self) -> Vec<FoundRecord> {
        let mut found = Vec::from_iter(self.found);
        found.sort_unstable_by_key(|(candidate, found)| {
            let (rank, ..) = candidate;
            Reverse((rank.map(|rank| (rank.is_root, rank.is_error)), found.position))
        });
        found.into_iter().map(|(_, found)| found).collect()
    }
}

impl Accumulator for BestRecords {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(matches.count())?;
        let positions = matches.positions()?;
        let spans = RankColumns::read(matches.columns())?;
        for row in matches.rows_backwards() {
            let rank = spans.as_ref().map(|spans| SpanRank {
                is_root: SpanId::new(spans.parent_ids[row]).is_none(),
                is_error: spans.statuses[row] == SpanStatus::Error.number(),
                duration_nanos: spans.durations[row],
            });
            let found = positions.found(row);
            self.has_root |= rank.is_some_and(|rank| rank.is_root);
            self.oldest = self.oldest.min(found.position.time);
            let of_span =
                spans.as_ref().and_then(|spans| Some(Identity::Span(SpanId::new(spans.ids[row])?, spans.kinds[row])));
            let candidate = (rank, found.position.time, of_span.unwrap_or(Identity::Position(found.position)));
            if let Some(copy) = self.found.get_mut(&candidate) {
                *copy = found.max(*copy);
                continue;
            }
            if self.found.len() < self.limit {
                // The nodes of the tree are at least half full.
                held.take(2 * size_of::<(Candidate, FoundRecord)>() as u64)?;
            }
            self.found.insert(candidate, found);
            if self.found.len() > self.limit {
                self.has_left_out = true;
                self.found.pop_first();
            }
        }
        Ok(())
    }

    /// Spans have none before a root is found, since a span of any age may be the root.
    fn floor(&self) -> Option<RecordPosition> {
        if let Some(earliest) = self.earliest() {
            return Some(RecordPosition::last_at(Timestamp(earliest.0.saturating_sub(1))));
        }
        let ((rank, ..), least) = self.found.first_key_value()?;
        (self.has_left_out && rank.is_none()).then_some(least.position)
    }
}

/// The columns that rank and identify spans.
struct RankColumns<'a> {
    ids: &'a [[u8; 8]],
    parent_ids: &'a [[u8; 8]],
    kinds: &'a [u8],
    statuses: &'a [u8],
    durations: &'a [i64],
}

impl<'a> RankColumns<'a> {
    /// `None` for log records.
    fn read(columns: CheckedColumns<'a>) -> Result<Option<RankColumns<'a>>, UnreadableColumn> {
        let Some(spans) = columns.spans() else { return Ok(None) };
        Ok(Some(RankColumns {
            ids: columns.span_ids()?,
            parent_ids: spans.parent_span_ids()?,
            kinds: spans.kinds()?,
            statuses: spans.statuses()?,
            durations: spans.durations()?,
        }))
    }
}

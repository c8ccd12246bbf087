//! Chooses the records to return of a trace that has too many.
//!
//! Roots are kept first, then failed spans, then the longest. A parent usually lasts longer than its children, so what is
//! kept is mostly still a tree. Copies of a span take one place. Of log records the newest are kept.

use crate::newest::FoundRecord;
use crate::pipeline::touch_position;
use crate::scan::{Accumulator, Held, Matches};
use basics::Timestamp;
use filter::{QueryGuard, Stop};
use model::{RecordPosition, SpanId, SpanStatus};
use record_store::RecordColumns;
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
pub(super) struct Kept {
    limit: usize,
    found: BTreeMap<Candidate, FoundRecord>,
    has_left_out: bool,
}

impl Kept {
    pub(super) fn new(limit: usize) -> Kept {
        Kept { limit, found: BTreeMap::new(), has_left_out: false }
    }

    pub(super) fn has_left_out(&self) -> bool {
        self.has_left_out
    }

    /// Roots and errors come first, in case memory runs out. The rest is ordered by time, as it is stored.
    pub(super) fn into_reading_order(self) -> Vec<FoundRecord> {
        let mut found = Vec::from_iter(self.found);
        found.sort_unstable_by_key(|((rank, ..), found)| {
            Reverse((rank.map(|rank| (rank.is_root, rank.is_error)), found.position))
        });
        found.into_iter().map(|(_, found)| found).collect()
    }
}

impl Accumulator for Kept {
    fn touch(&self, columns: RecordColumns<'_>) {
        touch_position(columns);
        if let Some(spans) = columns.spans() {
            columns.span_ids();
            spans.kinds();
            spans.durations();
            spans.statuses();
            spans.parent_span_ids();
        }
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(matches.count())?;
        let spans = matches.columns().spans();
        for row in matches.rows_backwards() {
            let rank = spans.as_ref().map(|spans| SpanRank {
                is_root: spans.parent_span_id(row).is_none(),
                is_error: spans.status(row) == SpanStatus::Error,
                duration_nanos: spans.durations()[row],
            });
            let found = matches.found(row);
            let of_span =
                spans.and_then(|spans| Some(Identity::Span(matches.columns().span_id(row)?, spans.kinds()[row])));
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

    /// Only log records have one: a span of any age may be the root.
    fn floor(&self) -> Option<RecordPosition> {
        let ((rank, ..), least) = self.found.first_key_value()?;
        (self.has_left_out && rank.is_none()).then_some(least.position)
    }
}

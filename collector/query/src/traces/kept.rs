//! Chooses the records to return of a trace that has too many.
//!
//! Roots are kept first, then failed spans, then the longest. A parent usually lasts longer than its children, so what is
//! kept is mostly still a tree. Of log records the newest are kept.

use crate::newest::FoundRecord;
use crate::pipeline::touch_position;
use crate::scan::{Accumulator, Held, Matches};
use evaluate::{QueryGuard, Stop};
use model::{RecordPosition, SpanStatus};
use signals::RecordColumns;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The greater span is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SpanRank {
    is_root: bool,
    is_error: bool,
    duration_nanos: i64,
}

/// A log record has no rank.
type Candidate = (Option<SpanRank>, FoundRecord);

/// The best records so far, with the least of them on top.
pub(super) struct Kept {
    limit: usize,
    found: BinaryHeap<Reverse<Candidate>>,
    has_left_out: bool,
}

impl Kept {
    pub(super) fn new(limit: usize) -> Kept {
        Kept { limit, found: BinaryHeap::new(), has_left_out: false }
    }

    pub(super) fn has_left_out(&self) -> bool {
        self.has_left_out
    }

    /// Roots and errors come first, in case memory runs out. The rest is ordered by time, as it is stored.
    pub(super) fn into_reading_order(self) -> Vec<FoundRecord> {
        let mut found = self.found.into_vec();
        found.sort_unstable_by_key(|Reverse((rank, found))| {
            Reverse((rank.map(|rank| (rank.is_root, rank.is_error)), found.position))
        });
        found.into_iter().map(|Reverse((_, found))| found).collect()
    }
}

impl Accumulator for Kept {
    fn touch(&self, columns: RecordColumns<'_>) {
        touch_position(columns);
        if let Some(spans) = columns.spans() {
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
            let candidate = (rank, matches.found(row));
            if self.found.len() < self.limit {
                // The heap grows by doubling.
                held.take(2 * size_of::<Candidate>() as u64)?;
                self.found.push(Reverse(candidate));
                continue;
            }
            self.has_left_out = true;
            if let Some(mut least) = self.found.peek_mut().filter(|least| least.0 < candidate) {
                *least = Reverse(candidate);
            }
        }
        Ok(())
    }

    /// Only log records have one: a span of any age may be the root.
    fn floor(&self) -> Option<RecordPosition> {
        let Reverse((rank, least)) = self.found.peek()?;
        (self.has_left_out && rank.is_none()).then_some(least.position)
    }
}

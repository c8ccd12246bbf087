//! Which records a search rule has seen arrive, and when.
//!
//! The sequences of a collector grow in the order of arrival. Each evaluation notes the newest one of each collector, and the records between two notes
//! count for one window from the later note, whatever their own times are. The notes are saved with the alerts, so a
//! restart neither misses a late record nor counts it anew, and nor does another collector that takes over the rules.

use crate::alert::millis;
use crate::limits::ARRIVAL_PIECES;
use model::CollectorId;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// One sequence for each of some collectors.
pub type Sequences = BTreeMap<CollectorId, u64>;

/// Times in milliseconds, each with the newest sequences then; the oldest first.
#[derive(Debug, Clone, Default, Hash)]
pub(crate) struct Arrivals(pub(crate) VecDeque<(i64, Sequences)>);

impl Arrivals {
    /// Notes the newest sequences. Returns those after which records count; `None` at the first evaluation.
    pub(crate) fn note(
        &mut self,
        now_ms: i64,
        newest: Sequences,
        window: Duration,
        interval: Duration,
    ) -> Option<Sequences> {
        // The records of a note arrived in the interval before it. A quarter of that allows for uneven evaluations.
        let counted_ms = millis(window) - millis(interval) * 3 / 4;
        while self.0.get(1).is_some_and(|(time_ms, _)| now_ms.saturating_sub(*time_ms) > counted_ms) {
            self.0.pop_front();
        }
        let (after, has_pieces) = (self.0.front().map(|(_, sequences)| sequences.clone()), self.0.len() > 1);
        match self.0.back_mut() {
            Some((_, sequence)) if *sequence == newest => {}
            Some((time_ms, sequence))
                if has_pieces && now_ms.saturating_sub(*time_ms) < counted_ms / ARRIVAL_PIECES =>
            {
                // After the clock was set back, the note must not stay in the future.
                (*time_ms, *sequence) = (now_ms.min(*time_ms), newest);
            }
            _ => self.0.push_back((now_ms, newest)),
        }
        after
    }
}

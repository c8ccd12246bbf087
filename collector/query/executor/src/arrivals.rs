//! A place in the order of arrival: one sequence for each collector.
//!
//! A collector that a cursor does not list was unknown when the cursor was made. Its records count
//! from the time of the cursor on, so it neither floods a reader with its past nor has its new records skipped.
//!
//! Start at [`ArrivalCursor`].

use crate::scan::{Accumulator, HeldMemory, Matches, Scan};
use crate::sequences::{Sequences, may_exceed};
use basics::Timestamp;
use filter::{QueryGuard, Stop};
use model::{CollectorId, RecordPosition, TimeRange};
use record_store::{CollectorView, Snapshot};

/// As a bound, it excludes all records of a collector.
const NONE_IS_NEW: u64 = u64::MAX;

/// Separates the records that have arrived from those that will. The default is before all records.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ArrivalCursor {
    /// The records of these collectors are new if their sequence is higher.
    pub after: Sequences,
    /// The records of other collectors are new if they arrived at this time or later; with `None`, all of them are.
    pub since: Option<Timestamp>,
}

impl ArrivalCursor {
    /// The place after one sequence of one collector.
    pub fn after(collector: CollectorId, sequence: u64) -> ArrivalCursor {
        ArrivalCursor { after: Sequences::from([(collector, sequence)]), since: None }
    }

    /// The place after all records of a snapshot that was taken at `now`. It is unknown during a replay.
    pub fn at_end(snapshot: &Snapshot, now: Option<Timestamp>) -> Option<ArrivalCursor> {
        let newest = snapshot.newest_sequences();
        let known = snapshot.collectors().iter();
        let after = known.map(|view| (view.id, newest.get(&view.id).copied().unwrap_or(0))).collect();
        (!snapshot.is_replaying()).then_some(ArrivalCursor { after, since: now })
    }

    /// Moves past one record.
    pub fn pass(&mut self, position: RecordPosition) {
        self.after.insert(position.collector, position.sequence);
    }

    /// Moves past all new records of a snapshot. A snapshot may lag behind the cursor, so it never moves back.
    #[must_use]
    pub fn past(&self, snapshot: &Snapshot) -> ArrivalCursor {
        let mut next = self.clone();
        let newest = snapshot.newest_sequences();
        for view in snapshot.collectors().iter().filter(|view| !self.waits_for(view)) {
            if let Some(newest) = newest.get(&view.id) {
                next.after.entry(view.id).and_modify(|after| *after = *newest.max(after)).or_insert(*newest);
            }
        }
        next
    }

    /// A snapshot of the batches and parts that may hold new records.
    pub fn arrivals_in(&self, snapshot: &Snapshot, guard: &QueryGuard) -> Result<Snapshot, Stop> {
        let (bounds, stop) = self.bounds(snapshot, guard);
        stop.map_or(Ok(()), Err)?;
        let is_new = |collector, sequences| may_exceed(&bounds, collector, &sequences).unwrap_or(true);
        let batches = snapshot.batches().iter().filter(|batch| is_new(batch.collector(), batch.sequence_range()));
        let parts = snapshot.parts().iter().filter(|part| is_new(part.part().collector(), part.sequence_range()));
        Ok(snapshot.restricted_with_external(
            &Vec::from_iter(batches.cloned()),
            &Vec::from_iter(parts.cloned()),
            &bounds,
        ))
    }

    /// The sequence after which the records of each collector are new. All records of an absent one are. Where that
    /// could not be found out, none is, and the second value says why.
    pub(crate) fn bounds(&self, snapshot: &Snapshot, guard: &QueryGuard) -> (Sequences, Option<Stop>) {
        let mut bounds = self.after.clone();
        let mut stop = None;
        let Some(since) = self.since else { return (bounds, None) };
        for view in snapshot.collectors().iter().filter(|view| !self.after.contains_key(&view.id)) {
            let first = if self.waits_for(view) { Ok(None) } else { first_since(snapshot, view, since, guard) };
            stop = Stop::first([stop, first.err()]);
            bounds.insert(view.id, first.ok().flatten().map_or(NONE_IS_NEW, |first| first.saturating_sub(1)));
        }
        (bounds, stop)
    }

    /// True while it cannot be told which records of a collector are new.
    fn waits_for(&self, view: &CollectorView) -> bool {
        view.is_catching_up && self.since.is_some() && !self.after.contains_key(&view.id)
    }
}

/// The first sequence that a collector gave out at a time or later.
///
/// Parts do not say when their records arrived. For records that were sealed before this process saw them, their own times
/// stand in.
fn first_since(
    snapshot: &Snapshot,
    view: &CollectorView,
    since: Timestamp,
    guard: &QueryGuard,
) -> Result<Option<u64>, Stop> {
    let (first, is_exact) = view.first_received_since(since);
    let mut lowest = LowestSequence(first);
    if !is_exact {
        let parts: Vec<_> =
            snapshot.parts().iter().filter(|part| part.part().collector() == view.id).cloned().collect();
        let range = TimeRange { start: since, end: Timestamp::MAX };
        let others =
            snapshot.collectors().iter().filter(|other| other.id != view.id).map(|other| (other.id, NONE_IS_NEW));
        let stored = snapshot.restricted_with_external(&[], &parts, &others.collect());
        let scan = Scan::unfiltered(&stored, range, guard);
        scan.newest_first(&mut lowest, guard).result()?;
        scan.require_reachable()?;
    }
    Ok(lowest.0)
}

struct LowestSequence(Option<u64>);

impl Accumulator for LowestSequence {
    fn add(&mut self, matches: &Matches<'_>, _held: &mut HeldMemory<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
        let sequences = matches.columns().sequences()?;
        self.0 = matches.rows().map(|row| sequences[row]).chain(self.0).min();
        Ok(())
    }
}

//! Divides the records in a database into sources that never change, so that each record is counted once.
//!
//! The records that the first search finds are divided by time. Whatever is stored after that is a further source at each
//! refresh, told apart by its sequences, so late records are counted too.
//!
//! Start at [`ExternalSources::update`].

use super::source::{MessageSource, MessageSourceId};
use crate::limits::{EXTERNAL_IDLE_MAX, EXTERNAL_SLICE, EXTERNAL_SLICES_MAX, EXTERNAL_SOURCES_MAX};
use basics::Clock;
use model::{CollectorId, Signal, TimeRange};
use record_store::Snapshot;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// See the module.
#[derive(Default)]
pub(super) struct ExternalSources {
    sources: Vec<MessageSource>,
    /// The newest sequences that `sources` have.
    covered: HashMap<Signal, BTreeMap<CollectorId, u64>>,
    delete_count: usize,
    /// On the monotonic clock.
    updated: Duration,
    next_id: u64,
    is_truncated: bool,
}

impl ExternalSources {
    /// True when records were deleted since the last update, perhaps through another collector.
    pub(super) fn has_new_deletes(&self, snapshots: &[Snapshot]) -> bool {
        delete_count(snapshots) != self.delete_count
    }

    /// True when the database has older records than the sources.
    pub(super) fn is_truncated(&self) -> bool {
        self.is_truncated
    }

    /// Returns the sources that together have the records of the snapshots.
    pub(super) fn update(&mut self, snapshots: &[Snapshot], clock: &dyn Clock) -> &[MessageSource] {
        let was_idle = clock.monotonic() > self.updated + EXTERNAL_IDLE_MAX;
        if was_idle || self.has_new_deletes(snapshots) || self.sources.len() > EXTERNAL_SOURCES_MAX {
            *self = ExternalSources { next_id: self.next_id, ..ExternalSources::default() };
        }
        self.updated = clock.monotonic();
        self.delete_count = delete_count(snapshots);
        for snapshot in snapshots {
            let signal = snapshot.signal();
            let times = snapshot.external_times();
            let is_expired = |source: &MessageSource| times.is_none_or(|times| source.times.end <= times.start);
            self.sources.retain(|source| source.snapshot.signal() != signal || !is_expired(source));
            let Some(times) = times else {
                self.covered.remove(&signal);
                continue;
            };
            let external = snapshot.only_external();
            let newest = external.newest_sequences();
            match self.covered.insert(signal, newest.clone()) {
                None => self.add_slices(&external, times, clock),
                Some(covered) if covered == newest => {}
                Some(covered) => self.add(external.restricted_with_external(&[], &[], &covered), times),
            }
        }
        &self.sources
    }

    fn add_slices(&mut self, external: &Snapshot, times: TimeRange, clock: &dyn Clock) {
        let mut end = times.end;
        for _ in 0..EXTERNAL_SLICES_MAX {
            // The first slice also has the records that are stamped ahead.
            let start = end.min(clock.now()).saturating_sub(EXTERNAL_SLICE).max(times.start);
            self.add(external.clone(), TimeRange { start, end });
            if start == times.start {
                return;
            }
            end = start;
        }
        self.is_truncated = true;
    }

    fn add(&mut self, snapshot: Snapshot, times: TimeRange) {
        self.sources.push(MessageSource { id: MessageSourceId::External(self.next_id), snapshot, times });
        self.next_id += 1;
    }
}

fn delete_count(snapshots: &[Snapshot]) -> usize {
    snapshots.iter().map(Snapshot::external_delete_count).sum()
}

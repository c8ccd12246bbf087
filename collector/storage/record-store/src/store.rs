//! The store of one signal: one thread appends, another seals, and any thread takes snapshots.

use crate::assemble::{NewRecords, assemble, position_from_sequence};
use crate::external::ExternalStore;
use crate::layout::layout;
use crate::snapshot::{ArrivalLog, CollectorView, Snapshot};
use crate::streams::StreamTable;
use basics::{Disk, MemoryBudget, TenantId, Timestamp};
use engine::retention::{DaysLeft, RetentionSettings};
use engine::{
    DeletedRecords, HeadStats, PartSettings, PartStats, PartStore, RebuildReport, SealReport, StoreBackup, StoreCheck,
    StoreError,
};
use model::{CollectorId, DecodedRecords, Signal};
use parking_lot::{Mutex, MutexGuard};
use std::collections::HashMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

/// Most records of one delete.
pub const DELETE_RECORDS_MAX: usize = engine::limits::HIDDEN_PER_DELETE_MAX;

/// All records of one signal, of all tenants.
#[derive(Debug)]
pub struct RecordStore {
    signal: Signal,
    parts: PartStore,
    /// Held by the writer while it appends, and briefly while the head is frozen.
    writing: Mutex<WriterState>,
    is_replaying: AtomicBool,
    arrivals: Arc<ArrivalLog>,
    application_packages: Arc<[Box<str>]>,
    /// The database that gets new records, and the position of the write-ahead log up to which it had them at the start.
    external: OnceLock<(Arc<dyn ExternalStore>, u64)>,
}

/// What only the writer knows.
#[derive(Debug, Default)]
struct WriterState {
    streams: HashMap<TenantId, StreamTable>,
    /// The position of the write-ahead log after the last appended request.
    next: u64,
}

impl RecordStore {
    /// An empty store that keeps all records in memory.
    pub fn new(signal: Signal) -> RecordStore {
        RecordStore::with(signal, PartStore::in_memory(layout(signal)))
    }

    /// Opens the store of a directory, and creates it when there is none.
    pub fn open(signal: Signal, disk: Arc<dyn Disk>, dir: &Path) -> Result<RecordStore, StoreError> {
        RecordStore::open_with(signal, disk, dir, PartSettings::SEALED)
    }

    /// Like [`RecordStore::open`], with other settings for parts.
    pub fn open_with(
        signal: Signal,
        disk: Arc<dyn Disk>,
        dir: &Path,
        settings: PartSettings,
    ) -> Result<RecordStore, StoreError> {
        RecordStore::open_for(CollectorId::default(), signal, disk, dir, settings)
    }

    /// Like [`RecordStore::open_with`], for the records that `collector` took in.
    pub fn open_for(
        collector: CollectorId,
        signal: Signal,
        disk: Arc<dyn Disk>,
        dir: &Path,
        settings: PartSettings,
    ) -> Result<RecordStore, StoreError> {
        Ok(RecordStore::with(signal, PartStore::open(disk, dir, layout(signal).taken_in_by(collector), settings)?))
    }

    /// Rebuilds the damaged indexes of a store that is not in use; `None` when there is none. See [`RebuildReport::run`].
    pub fn rebuild_indexes(
        signal: Signal,
        disk: &Arc<dyn Disk>,
        dir: &Path,
    ) -> Result<Option<RebuildReport>, StoreError> {
        RebuildReport::run(disk, dir, layout(signal), PartSettings::SEALED)
    }

    /// Checks a store that is not in use; `None` when there is none. See [`StoreCheck::run`].
    pub fn check(signal: Signal, disk: &Arc<dyn Disk>, dir: &Path) -> Result<Option<StoreCheck>, StoreError> {
        StoreCheck::run(disk, dir, layout(signal))
    }

    /// Charges the buffers of its seals and merges to `budget`.
    #[must_use]
    pub fn charging(self, budget: &MemoryBudget) -> RecordStore {
        RecordStore { parts: self.parts.charging(budget), ..self }
    }

    /// Names the packages of the senders' own code. Snapshots carry them, so that all readers group exceptions alike.
    #[must_use]
    pub fn with_application_packages(self, application_packages: Arc<[Box<str>]>) -> RecordStore {
        RecordStore { application_packages, ..self }
    }

    fn with(signal: Signal, parts: PartStore) -> RecordStore {
        let writing = WriterState { streams: HashMap::new(), next: parts.sealed() };
        RecordStore {
            signal,
            parts,
            writing: Mutex::new(writing),
            is_replaying: AtomicBool::new(false),
            arrivals: Arc::default(),
            application_packages: Arc::default(),
            external: OnceLock::new(),
        }
    }

    /// Adds the records of a database to every snapshot, and keeps no new ones here: another reader of the write-ahead log stores
    /// them there, from `position` on. Call it once, before the replay.
    pub fn continue_in(&self, external: Arc<dyn ExternalStore>, position: u64) {
        assert!(self.external.set((external, position)).is_ok(), "a store has one database");
    }

    /// What its records are.
    pub fn signal(&self) -> Signal {
        self.signal
    }

    /// The collector that took its records in.
    pub fn collector(&self) -> CollectorId {
        self.parts.layout().collector()
    }

    /// Makes records searchable, in the order given, which is that of their positions.
    pub fn append(&self, records: Vec<NewRecords>) {
        let mut writing = self.writing();
        for new in records {
            let tenant = new.tenant;
            let position = new.position;
            self.arrivals.note(new.received, position);
            if self.external.get().is_none() {
                let table = writing.streams.entry(tenant).or_default();
                for (batch, reservation) in assemble(self.signal, self.parts.layout(), table, new) {
                    self.parts.append(tenant, batch, reservation);
                }
            }
            writing.next = writing.next.max(position + 1);
        }
    }

    /// Ends the head after the last request, so that it can be sealed. False when it is empty, or the previous
    /// head is not sealed yet.
    pub fn freeze(&self) -> bool {
        let writing = self.writing();
        self.parts.freeze(writing.next)
    }

    /// True while a frozen head is being sealed and the active one has reached `head_bytes`.
    ///
    /// False after a failed seal: a sender would then wait for a broken disk, not for work in progress.
    pub fn is_sealing_behind(&self, head_bytes: u64) -> bool {
        self.parts.is_sealing() && self.parts.active_stats().memory_bytes >= head_bytes
    }

    /// The records and their parts.
    pub fn parts(&self) -> &PartStore {
        &self.parts
    }

    /// Turns the frozen head into parts; see [`PartStore::seal`].
    pub fn seal(&self) -> Result<Option<SealReport>, StoreError> {
        self.parts.lifecycle().seal()
    }

    /// Deletes records that a snapshot of this tenant showed: no later snapshot has them. `times` are those of the oldest
    /// and the newest of them. Returns how many were hidden; see [`PartStore::hide`].
    pub fn hide(
        &self,
        tenant: TenantId,
        sequences: Vec<u64>,
        times: (Timestamp, Timestamp),
        now: Timestamp,
    ) -> Result<u64, StoreError> {
        let next = sequences.iter().max().map_or(0, |last| position_from_sequence(*last) + 1);
        self.parts.hide(DeletedRecords { tenant, sequences, time_min: times.0, time_max: times.1, next, now })
    }

    /// The position of the write-ahead log after the last appended request.
    pub fn appended(&self) -> u64 {
        self.writing().next
    }

    /// Seals all records that were appended before the call, and possibly later ones.
    pub fn seal_all(&self) -> Result<(), StoreError> {
        let appended = self.appended();
        loop {
            self.seal()?;
            if self.sealed() >= appended || self.stats().records == 0 {
                return Ok(());
            }
            // If another thread freezes it first, the next iteration seals it anyway.
            self.freeze();
        }
    }

    /// Makes a copy of all parts; see [`PartStore::backup`].
    pub fn backup(&self, dir: &Path) -> Result<StoreBackup, StoreError> {
        self.parts.backup(dir)
    }

    /// Where a replay of the write-ahead log begins: everything before this position is in parts, or in the database.
    pub fn sealed(&self) -> u64 {
        self.parts.sealed().max(self.external.get().map_or(0, |(_, position)| *position))
    }

    /// The records of a tenant, with those in the database. A tenant that never sent anything has none.
    pub fn snapshot(&self, tenant: TenantId) -> Snapshot {
        // Read before the head: a replay that ends in between is then reported needlessly, but never missed.
        let is_replaying = self.is_replaying();
        let stored = self.parts.snapshot(tenant);
        let mut collectors = vec![CollectorView {
            id: self.collector(),
            hidden: stored.hidden().clone(),
            is_catching_up: is_replaying,
            arrivals: self.arrivals.clone(),
        }];
        let external = self.external.get().map(|(external, _)| external.records(self.signal, tenant));
        for id in external.iter().flat_map(|external| external.newest_sequences().into_keys()) {
            if collectors.iter().all(|known| known.id != id) {
                let (hidden, arrivals) = Default::default();
                collectors.push(CollectorView { id, hidden, is_catching_up: false, arrivals });
            }
        }
        Snapshot {
            external,
            signal: self.signal,
            batches: stored.batches().cloned().collect(),
            parts: stored.parts().into(),
            is_replaying,
            collectors: collectors.into(),
            quarantined: stored.quarantined().into(),
            environment: None,
            application_packages: self.application_packages.clone(),
        }
    }

    /// Like [`RecordStore::snapshot`]. `None` is a tenant that has never sent anything, and gets an empty snapshot.
    pub fn snapshot_for(&self, tenant: Option<TenantId>) -> Snapshot {
        match tenant {
            Some(tenant) => self.snapshot(tenant),
            None => {
                // The database may know the tenant, and must say so if it cannot be read.
                self.snapshot(TenantId::UNKNOWN).only_external()
            }
        }
    }

    /// A snapshot of records that belong to no store, so that a query can run on them.
    pub fn snapshot_from_records(signal: Signal, batch: DecodedRecords) -> Snapshot {
        let store = RecordStore::new(signal);
        let tenant = TenantId::DEFAULT;
        let received = Timestamp(0);
        store.append(vec![NewRecords { tenant, position: 1, received, batch, ordinals: None, reservation: None }]);
        store.snapshot(tenant)
    }

    fn writing(&self) -> MutexGuard<'_, WriterState> {
        self.writing.lock()
    }

    /// Sets whether records of the previous run are still being replayed.
    pub fn set_replaying(&self, is_replaying: bool) {
        self.is_replaying.store(is_replaying, Ordering::Release);
    }

    /// True while records of the previous run may be missing.
    pub fn is_replaying(&self) -> bool {
        self.is_replaying.load(Ordering::Acquire)
    }

    /// What the store holds in memory, over all tenants.
    pub fn stats(&self) -> HeadStats {
        self.parts.head_stats()
    }

    /// What the store has on disk, over all tenants.
    pub fn part_stats(&self) -> PartStats {
        self.parts.part_stats()
    }
}

/// How long the free space lasts for each of several stores on one disk; see [`PartStore::days_left`].
pub fn days_left<'a>(
    stores: impl Iterator<Item = (&'a RecordStore, RetentionSettings)> + Clone,
    now: Timestamp,
) -> Vec<Option<DaysLeft>> {
    let alone = stores.clone().map(|(store, settings)| store.parts.days_left(settings, 0.0, now));
    let rates: Vec<f64> = alone.map(|left| left.map_or(0.0, |left| left.bytes_per_day)).collect();
    let all: f64 = rates.iter().sum();
    stores.zip(rates).map(|((store, settings), rate)| store.parts.days_left(settings, all - rate, now)).collect()
}

#[cfg(test)]
mod tests;

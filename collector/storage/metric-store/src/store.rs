//! The store of series: takes samples into a head and hands out snapshots. `engine::Store` does the rest.
//!
//! A seal commits the parts, the position of the write-ahead log and the caller's file of newest values together.
//!
//! Always true: of two parts of one tenant and day, all samples of one arrived before all samples of the other.
//!
//! Start at [`MetricStore::write`], [`MetricStore::freeze`] and [`MetricStore::snapshot`].

use crate::MetricStoreError;
use crate::external::External;
use crate::head::{Head, HeadStats, HeadWriter, MutedSink};
use crate::limits::{
    GROUP_SHARE_OF_BUDGET, KEPT_BYTES, KEPT_SHARE_OF_BUDGET, SERIES_SHARE_OF_BUDGET, WRITE_BYTES_PER_SAMPLE,
};
use crate::newest_file;
use crate::series_kind::SeriesKind;
use crate::snapshot::SeriesSnapshot;
use basics::{Disk, MemoryBudget, SharedBytes, TenantId};
use engine::series::{LabelHash, SeriesSettings};
use engine::{Lifecycle, SealReport, Store, StoreBackup, StoreCheck};
use model::SeriesSink;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// Sizes of a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MetricStoreSettings {
    /// The size of the cache for the indexes of parts.
    pub kept_bytes: u64,
    /// How parts are written.
    pub parts: SeriesSettings,
}

impl Default for MetricStoreSettings {
    fn default() -> MetricStoreSettings {
        MetricStoreSettings { kept_bytes: KEPT_BYTES, parts: SeriesSettings::USUAL }
    }
}

impl MetricStoreSettings {
    /// Lowers the sizes that determine memory to fractions of a memory budget.
    #[must_use]
    pub fn fit_into(self, budget_bytes: u64) -> MetricStoreSettings {
        let samples =
            usize::try_from(budget_bytes / GROUP_SHARE_OF_BUDGET / WRITE_BYTES_PER_SAMPLE).unwrap_or(usize::MAX);
        let parts = SeriesSettings { group_samples: self.parts.group_samples.min(samples), ..self.parts };
        MetricStoreSettings { kept_bytes: self.kept_bytes.min(budget_bytes / KEPT_SHARE_OF_BUDGET), parts }
    }
}

/// All samples of all tenants.
pub struct MetricStore {
    pub(crate) store: Store<SeriesKind>,
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    hash: LabelHash,
    budget: MemoryBudget,
    pub(crate) external: OnceLock<External>,
    refused_series: AtomicU64,
    refused_samples: AtomicU64,
    /// What the series of the active head took after the last write. Read without the head's lock.
    pub(crate) series_bytes: AtomicU64,
    /// See [`MetricStore::set_replay_budget`]; 0 outside a replay.
    replay_budget_bytes: AtomicU64,
}

impl std::fmt::Debug for MetricStore {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("MetricStore").field("head", &self.head_stats()).field("store", &self.store).finish()
    }
}

impl MetricStore {
    /// Opens the store in `dir`, or creates it. Series and samples in memory, seals and merges are charged to `budget`.
    pub fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        settings: MetricStoreSettings,
        budget: &MemoryBudget,
    ) -> Result<MetricStore, MetricStoreError> {
        let hash = LabelHash::default();
        let kind = SeriesKind::new(settings, hash.clone());
        let store = Store::open_kind(kind, Head::new(budget), disk.clone(), dir)?.with_tombstones()?.charging(budget);
        let (refused_series, refused_samples, series_bytes, replay_budget_bytes) = Default::default();
        Ok(MetricStore {
            store,
            disk,
            dir: dir.to_path_buf(),
            hash,
            budget: budget.clone(),
            external: OnceLock::new(),
            refused_series,
            refused_samples,
            series_bytes,
            replay_budget_bytes,
        })
    }

    /// Checks the store in `dir`, which is not in use; see [`StoreCheck::from_kind`].
    pub fn check(disk: &Arc<dyn Disk>, dir: &Path) -> Result<Option<StoreCheck>, MetricStoreError> {
        let settings = MetricStoreSettings { kept_bytes: 0, ..MetricStoreSettings::default() };
        Ok(StoreCheck::from_kind(&SeriesKind::new(settings, LabelHash::default()), disk, dir)?)
    }

    /// Merges, expiry and quarantine of its parts.
    pub fn lifecycle(&self) -> &dyn Lifecycle {
        &self.store
    }

    /// Where a replay of the write-ahead log starts: everything before this position is in parts.
    pub fn sealed(&self) -> u64 {
        self.store.sealed()
    }

    /// The bytes that [`MetricStore::freeze`] got with the position [`MetricStore::sealed`]; `None` before the first seal.
    ///
    /// # Errors
    /// When their file is damaged, missing or unreadable.
    pub fn read_newest(&self) -> Result<Option<Vec<u8>>, MetricStoreError> {
        newest_file::read(&*self.disk, &self.dir, self.sealed())
    }

    /// How many samples of each tenant were ever sealed, including those that have expired.
    pub fn ledger_bases(&self) -> Vec<(TenantId, u64)> {
        self.store.ledger_bases()
    }

    /// Lets `batch` add samples of a tenant; every later snapshot has them. Queries on the head wait meanwhile. Only one thread at a
    /// time writes or freezes.
    ///
    /// The number of a series stays valid for six seals after its last sample; then [`SeriesSink::append`] reports it as unknown.
    pub fn write<T>(&self, tenant: TenantId, batch: impl FnOnce(&mut dyn SeriesSink) -> T) -> T {
        if self.external.get().is_some_and(|external| external.is_muted.load(Ordering::Relaxed)) {
            return batch(&mut MutedSink);
        }
        let head = self.external.get().map_or_else(|| self.store.active_head(), |external| external.heads().0);
        let mut writer = HeadWriter::new(&head, tenant, &self.hash);
        writer.is_brief = self.external.get().is_some();
        writer.replay_budget_bytes = Some(self.replay_budget_bytes.load(Ordering::Relaxed)).filter(|bytes| *bytes > 0);
        let result = batch(&mut writer);
        self.series_bytes.store(writer.series_bytes(), Ordering::Relaxed);
        self.refused_series.fetch_add(writer.refused_series, Ordering::Relaxed);
        self.refused_samples.fetch_add(writer.refused_samples, Ordering::Relaxed);
        result
    }

    /// The memory that any tenant may still take for new series. It never waits for a writer.
    pub fn available_bytes(&self) -> u64 {
        let limit = self.budget.limit_bytes() / SERIES_SHARE_OF_BUDGET;
        let all = SharedBytes { limit, used: self.series_bytes.load(Ordering::Relaxed) };
        all.available_for(limit).min(self.budget.free_bytes())
    }

    /// Lets writes add the series that a run with this memory budget has acknowledged; `None` restores the limit. Meanwhile the
    /// caller must [spill](MetricStore::spill) an overfull head after each request.
    pub fn set_replay_budget(&self, budget_bytes: Option<u64>) {
        self.replay_budget_bytes.store(budget_bytes.unwrap_or(0), Ordering::Relaxed);
    }

    /// True when the active head takes more than its share of the memory budget.
    pub fn is_overfull(&self) -> bool {
        self.store.active_head().is_overfull()
    }

    /// How often a new series was refused for lack of memory since the start.
    pub fn refused_series(&self) -> u64 {
        self.refused_series.load(Ordering::Relaxed)
    }

    /// How many samples were dropped since the start because their time is before 1678 or after 2261, or they have too many
    /// buckets.
    pub fn refused_samples(&self) -> u64 {
        self.refused_samples.load(Ordering::Relaxed)
    }

    /// The series of a tenant at this moment, including those in a database.
    pub fn snapshot(&self, tenant: TenantId) -> SeriesSnapshot {
        let mut snapshot = self.own_snapshot(tenant);
        if let Some(external) = self.external.get() {
            external.add_to(&mut snapshot, tenant);
        }
        snapshot
    }

    /// Like [`MetricStore::snapshot`], for the series that this collector stores itself.
    pub fn own_snapshot(&self, tenant: TenantId) -> SeriesSnapshot {
        let view = self.store.tenant_view(tenant, |head| (head.moment(), head.clone()));
        SeriesSnapshot::new(tenant, view, self.hash.clone())
    }

    /// What the store holds in memory.
    pub fn head_stats(&self) -> HeadStats {
        let (active, earlier) = match self.external.get() {
            Some(external) => external.heads(),
            None => {
                let (frozen, active) = self.store.heads();
                (active, Vec::from_iter(frozen))
            }
        };
        earlier.iter().map(|head| head.stats()).fold(active.stats(), |all, head| HeadStats {
            samples: all.samples + head.samples,
            buckets: all.buckets + head.buckets,
            bytes: all.bytes + head.bytes,
            uncharged_bytes: all.uncharged_bytes + head.uncharged_bytes,
            ..all
        })
    }

    /// What the next seal would turn into parts.
    pub fn active_stats(&self) -> HeadStats {
        self.store.active_head().stats()
    }

    /// Ends the head, which holds all samples before position `next` of the write-ahead log and no later ones. `newest` returns the
    /// caller's newest values at that position. False when the log has not advanced, or the previous head is not sealed yet.
    /// With a database it is false until a later call, when the samples up to the first call are stored.
    pub fn freeze(&self, next: u64, newest: impl FnOnce() -> Vec<u8>) -> bool {
        next > self.sealed() && self.freeze_now(next, newest)
    }

    /// Like [`MetricStore::freeze`], also when the log has not advanced.
    pub(crate) fn freeze_now(&self, next: u64, newest: impl FnOnce() -> Vec<u8>) -> bool {
        self.freeze_before(Head::successor, next, newest)
    }

    /// Like [`MetricStore::freeze`], but the next head starts without series, so the seal frees all memory of this one.
    pub fn spill(&self, next: u64, newest: impl FnOnce() -> Vec<u8>) -> bool {
        next > self.sealed() && self.freeze_before(Head::empty_successor, next, newest)
    }

    fn freeze_before(&self, successor: fn(&Head) -> Head, next: u64, newest: impl FnOnce() -> Vec<u8>) -> bool {
        let Some(external) = self.external.get() else {
            return self.store.freeze_with(next, |head| Some((successor(head), newest())));
        };
        let checkpoint = external.checkpoint(next, newest).filter(|(next, _)| *next > self.sealed());
        checkpoint.is_some_and(|(next, newest)| self.store.freeze_with(next, |head| Some((successor(head), newest))))
    }

    /// Turns the frozen head into parts; see [`Store::seal`].
    pub fn seal(&self) -> Result<Option<SealReport>, MetricStoreError> {
        Ok(self.store.seal()?)
    }

    #[cfg(test)]
    pub(crate) fn seal_memory_bytes(&self) -> u64 {
        engine::PartKind::seal_memory_bytes(self.store.kind(), &self.store.active_head())
    }

    /// Writes a copy of all parts and the newest values; see [`Store::backup`].
    pub fn backup(&self, dir: &Path) -> Result<StoreBackup, MetricStoreError> {
        Ok(self.store.backup(dir)?)
    }
}

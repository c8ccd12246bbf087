//! The store of series: takes samples into a head and hands out snapshots. `parts::Store` does the rest.
//!
//! A seal commits the parts, the position of the write-ahead log and the caller's file of newest values together.
//!
//! Always true: of two parts of one tenant and day, all samples of one arrived before all samples of the other.
//!
//! Start at [`MetricStore::write`], [`MetricStore::freeze`] and [`MetricStore::snapshot`].

use crate::MetricStoreError;
use crate::head::{Head, HeadStats, HeadWriter};
use crate::limits::{GROUP_SHARE_OF_BUDGET, KEPT_BYTES, KEPT_SHARE_OF_BUDGET, WRITE_BYTES_PER_SAMPLE};
use crate::newest_file;
use crate::series_kind::SeriesKind;
use crate::snapshot::SeriesSnapshot;
use basics::{Disk, MemoryBudget, TenantId};
use model::SeriesSink;
use parts::series::{LabelHash, SeriesSettings};
use parts::{Lifecycle, SealReport, Store, StoreBackup, StoreCheck, TenantView};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, RwLock};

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
    refused_series: AtomicU64,
    refused_samples: AtomicU64,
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
        let (refused_series, refused_samples) = (AtomicU64::new(0), AtomicU64::new(0));
        Ok(MetricStore { store, disk, dir: dir.to_path_buf(), hash, refused_series, refused_samples })
    }

    /// Checks the store in `dir`, which is not in use; see [`StoreCheck::of_kind`].
    pub fn check(disk: &Arc<dyn Disk>, dir: &Path) -> Result<Option<StoreCheck>, MetricStoreError> {
        let settings = MetricStoreSettings { kept_bytes: 0, ..MetricStoreSettings::default() };
        Ok(StoreCheck::of_kind(&SeriesKind::new(settings, LabelHash::default()), disk, dir)?)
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
        let head = self.store.active_head();
        let mut writer = HeadWriter::new(&head, tenant, &self.hash);
        let result = batch(&mut writer);
        self.refused_series.fetch_add(writer.refused_series, Ordering::Relaxed);
        self.refused_samples.fetch_add(writer.refused_samples, Ordering::Relaxed);
        result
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

    /// The series of a tenant at this moment.
    pub fn snapshot(&self, tenant: TenantId) -> SeriesSnapshot {
        let TenantView { heads, parts, deleted_series, quarantined, .. } =
            self.store.tenant_view(tenant, |head| (head.clone(), head.moment()));
        let (taken, found, later) = (Mutex::default(), RwLock::default(), Mutex::default());
        SeriesSnapshot { tenant, heads, parts, deleted_series, quarantined, taken, found, later, damage: None }
    }

    /// What the store holds in memory.
    pub fn head_stats(&self) -> HeadStats {
        let (frozen, active) = self.store.heads();
        let (frozen, active) = (frozen.map(|head| head.stats()).unwrap_or_default(), active.stats());
        HeadStats {
            series: active.series,
            tenants: active.tenants,
            samples: active.samples + frozen.samples,
            buckets: active.buckets + frozen.buckets,
            bytes: active.bytes + frozen.bytes,
            uncharged_bytes: active.uncharged_bytes + frozen.uncharged_bytes,
        }
    }

    /// What the next seal would turn into parts.
    pub fn active_stats(&self) -> HeadStats {
        self.store.active_head().stats()
    }

    /// Ends the head, which holds all samples before position `next` of the write-ahead log and no later ones. `newest` returns the
    /// caller's newest values at that position. False when the log has not advanced, or the previous head is not sealed yet.
    pub fn freeze(&self, next: u64, newest: impl FnOnce() -> Vec<u8>) -> bool {
        self.store.freeze_with(next, |head| (next > self.sealed()).then(|| (head.successor(), newest())))
    }

    /// Turns the frozen head into parts; see [`Store::seal`].
    pub fn seal(&self) -> Result<Option<SealReport>, MetricStoreError> {
        Ok(self.store.seal()?)
    }

    #[cfg(test)]
    pub(crate) fn seal_memory_bytes(&self) -> u64 {
        parts::PartKind::seal_memory_bytes(self.store.kind(), &self.store.active_head())
    }

    /// Writes a copy of all parts and the newest values; see [`Store::backup`].
    pub fn backup(&self, dir: &Path) -> Result<StoreBackup, MetricStoreError> {
        Ok(self.store.backup(dir)?)
    }
}

//! The life cycle that all stores share: recent data is in a head in memory, older data in parts on disk.
//!
//! A seal turns the head into parts. The head is frozen at one position of the write-ahead log, for all tenants and days, and a
//! new head takes further writes. Readers use the frozen head until its parts replace it. One commit of the manifest records
//! both the parts and the position, so a replay starts where the last seal ended.
//!
//! A [`PartKind`] says how heads and parts are written, merged and opened: [`Records`] for logs and spans, and the series of
//! `metric-store`. Everything else exists once, here.
//!
//! Always true:
//! - a [`TenantView`] is taken under one lock, so it holds each record once, even during a seal or merge;
//! - a part stays readable until the last view that holds it is dropped; only then are its files deleted;
//! - a file is synced before the manifest names it; files that the manifest does not name are deleted at the next start;
//! - a deleted record is in no result about a later view, whether it is in the head or in a part.
//!
//! Seals, expiry and deletes exclude each other. A merge writes without the lock and takes it only to begin and to commit, so
//! a seal never waits for the work of a merge.
//!
//! Start at [`PartKind`]; then [`Store::seal`], [`Store::merge`] and [`Store::expire`].

mod backup;
mod check;
mod deleted_series;
mod error;
mod expire;
mod kind;
mod lifecycle;
mod live_part;
mod merge;
mod publish;
mod records;
mod remote;
mod remove_expired;
mod seal;
mod tombstones;
mod work_memory;

pub use backup::StoreBackup;
pub use check::StoreCheck;
pub use deleted_series::{DeletedSeries, SeriesTombstones};
pub use error::{PartReadError, StoreError};
pub use expire::ExpiryReport;
pub use kind::PartKind;
pub use lifecycle::Lifecycle;
pub use live_part::LivePart;
pub use merge::{MergeJob, MergeOutcome, MergeReport, MergedPart};
pub use publish::{HeldPart, HeldStore, evicted_files};
pub use records::{DeletedRecords, PartStore, RebuildReport, Records, StoreSnapshot, TenantFiles};
pub use remote::{RemoteFile, RemoteParts};
pub use seal::{FrozenHead, SealReport, SealWriter};
pub use tombstones::{orphan_tombstones, prepare_tombstones, tombstone_files};

use crate::expiry::RetentionRules;
use crate::formats::hidden::HiddenSequences;
use crate::formats::manifest::{Edit, Manifest, ManifestState, PartEntry, PartId};
use crate::formats::part_format::PartFormat;
use crate::lifecycle::retention::{DaysLeft, RetentionSettings, days_left};
use basics::{Disk, DiskEntry, MemoryBudget, TenantId, Timestamp, ignore_error};
use parking_lot::{Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};
use remote::RemoteSlot;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicI64};
use std::sync::{Arc, OnceLock};

pub(crate) const PARTS_DIR: &str = "parts";

/// The head and the parts of one signal.
pub struct Store<K: PartKind> {
    kind: K,
    view: RwLock<View<K>>,
    /// `None` when the store keeps everything in memory.
    on_disk: Option<(StoreDir, Mutex<Durable>)>,
    /// Charged for the buffers of seals and merges.
    budget: Option<MemoryBudget>,
    retention: OnceLock<RetentionRules>,
    /// See [`Store::split_as_of`].
    split_time_max: AtomicI64,
    /// Splits and merges take turns, so that a backlog of one does not hold up the other.
    was_split_last: AtomicBool,
    has_seal_failed: AtomicBool,
    manifest_repair: Option<String>,
    /// See [`Store::limit_local_bytes`].
    local_bytes_max: OnceLock<u64>,
    /// See [`Store::take_replaced`].
    replaced: Mutex<Vec<(PartId, String)>>,
}

/// The parts of one tenant, by their lowest sequence.
type TenantParts<K> = Arc<Vec<Arc<LivePart<<K as PartKind>::Part>>>>;

/// What readers see.
struct View<K: PartKind> {
    active: Arc<K::Head>,
    frozen: Option<Arc<FrozenHead<K>>>,
    /// Without the parts in quarantine.
    parts: BTreeMap<TenantId, TenantParts<K>>,
    /// The deleted records of each tenant that has some.
    hidden: BTreeMap<TenantId, Arc<HiddenSequences>>,
    deleted_series: SeriesTombstones,
    state: Arc<ManifestState>,
}

/// The directory of a store.
#[derive(Clone)]
struct StoreDir {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    remote: RemoteSlot,
}

/// The state that writers share. Its lock orders all changes of the manifest.
struct Durable {
    dir: StoreDir,
    manifest: Manifest,
    next_part_id: u64,
    /// The inputs of the running merge.
    being_merged: BTreeSet<PartId>,
}

/// The data of one tenant at one moment.
pub struct TenantView<K: PartKind, H> {
    /// What the caller took from the frozen head, if there is one, and from the active head, in this order.
    pub heads: Vec<H>,
    /// The parts, by their lowest sequence. Their times may overlap.
    pub parts: TenantParts<K>,
    /// The deleted records. Heads and parts may still hold them; answers must not.
    pub hidden: Arc<HiddenSequences>,
    /// The deleted series of all tenants. Parts may still hold them.
    pub deleted_series: SeriesTombstones,
    /// The parts in quarantine. A result about their times must say that it is incomplete.
    pub quarantined: Vec<Arc<PartEntry>>,
}

/// What a store has on disk. In a store of series, records are samples.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PartStats {
    /// Parts, including those in quarantine.
    pub parts: u64,
    /// Records in them.
    pub records: u64,
    /// Bytes of their files.
    pub file_bytes: u64,
    /// Parts in quarantine.
    pub quarantined: u64,
    /// Parts whose index a reader found damaged. Queries on them take longer.
    pub damaged_indexes: u64,
    /// Deleted records that may still be in parts or in memory.
    pub hidden_records: u64,
}

impl<K: PartKind> std::fmt::Debug for Store<K> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Store").field("sealed", &self.sealed()).field("parts", &self.part_stats()).finish()
    }
}

impl<K: PartKind> Store<K> {
    /// Opens the store in `path`, or creates it. Deletes the files that the manifest does not name.
    pub fn open_kind(kind: K, head: K::Head, disk: Arc<dyn Disk>, path: &Path) -> Result<Store<K>, StoreError> {
        let dir = StoreDir::new(disk, path);
        let (manifest, state) = Manifest::open(dir.disk.clone(), path)?;
        dir.prepare(&state, K::FORMAT)?;
        K::prepare_side_files(&*dir.disk, path, &state)?;
        dir.sync(path)?;
        let mut store = Store::without_disk(kind, head);
        let view = store.view.get_mut();
        for entry in state.parts().filter(|entry| state.quarantine_for(entry.id).is_none()) {
            view.add(LivePart::open(&store.kind, &dir, entry.clone()));
        }
        view.state = state.clone();
        store.manifest_repair = manifest.repair().map(str::to_owned);
        let next_part_id = state.next_part_id();
        let durable = Durable { dir: dir.clone(), manifest, next_part_id, being_merged: BTreeSet::new() };
        store.on_disk = Some((dir, Mutex::new(durable)));
        Ok(store)
    }

    fn without_disk(kind: K, head: K::Head) -> Store<K> {
        let (parts, hidden, deleted_series, state) = Default::default();
        let view = RwLock::new(View { active: Arc::new(head), frozen: None, parts, hidden, deleted_series, state });
        Store {
            kind,
            view,
            on_disk: None,
            budget: None,
            retention: OnceLock::new(),
            split_time_max: AtomicI64::new(Timestamp::MAX.0),
            was_split_last: AtomicBool::new(false),
            has_seal_failed: AtomicBool::new(false),
            manifest_repair: None,
            local_bytes_max: OnceLock::new(),
            replaced: Mutex::default(),
        }
    }

    /// Charges the buffers of seals and merges to `budget`. They leave an eighth of it to small requests (`WorkMemory`), and a
    /// second one here, so that bodies can still be read beside them.
    #[must_use]
    pub fn charging(self, budget: &MemoryBudget) -> Store<K> {
        Store { budget: Some(budget.fair_share()), ..self }
    }

    /// The kind that the store was opened with.
    pub fn kind(&self) -> &K {
        &self.kind
    }

    /// The head that takes writes. The caller must not freeze while it writes to it.
    pub fn active_head(&self) -> Arc<K::Head> {
        self.view().active.clone()
    }

    /// The frozen head, if there is one, and the active head, at one moment.
    pub fn heads(&self) -> (Option<Arc<K::Head>>, Arc<K::Head>) {
        let view = self.view();
        (view.frozen.as_ref().map(|frozen| frozen.head.clone()), view.active.clone())
    }

    /// The data of a tenant at this moment. `of_head` runs under the lock and must be quick.
    pub fn tenant_view<H>(&self, tenant: TenantId, of_head: impl Fn(&Arc<K::Head>) -> H) -> TenantView<K, H> {
        let view = self.view();
        let quarantined = view.state.quarantined().filter_map(|(id, _)| view.state.part(id));
        TenantView {
            heads: view.frozen.iter().map(|frozen| &frozen.head).chain([&view.active]).map(of_head).collect(),
            parts: view.parts(tenant),
            hidden: view.hidden(tenant),
            deleted_series: view.deleted_series.clone(),
            quarantined: quarantined.filter(|entry| entry.tenant == tenant).cloned().collect(),
        }
    }

    /// Where a replay of the write-ahead log starts: everything before this position is in parts.
    pub fn sealed(&self) -> u64 {
        self.view().state.sealed()
    }

    /// The first position of the write-ahead log that neither a part nor a tombstone refers to. A log that ends before it
    /// would give out positions twice.
    pub fn reached(&self) -> u64 {
        self.state().reached()
    }

    /// How many records of each tenant were ever sealed, including those that have expired.
    pub fn ledger_bases(&self) -> Vec<(TenantId, u64)> {
        self.state().ledger_bases().collect()
    }

    /// What the store has on disk.
    pub fn part_stats(&self) -> PartStats {
        PartStats { damaged_indexes: self.damaged_indexes().len() as u64, ..PartStats::from_state(&self.state()) }
    }

    /// How long the free space lasts at the present rate, if other stores write `others_per_day` bytes a day to the same disk.
    /// `None` without a disk, or when the disk does not report its free space.
    pub fn days_left(&self, settings: RetentionSettings, others_per_day: f64, now: Timestamp) -> Option<DaysLeft> {
        let dir = self.dir()?;
        let free_bytes = basics::DiskFloor::NEW_TELEMETRY.bytes_above(&*dir.disk, &dir.path);
        let free_bytes = ignore_error(free_bytes, "the caller reports the figure as unknown")?;
        let free_bytes = if self.is_bounded_by_eviction(free_bytes) { u64::MAX } else { free_bytes };
        let mut parts = Vec::new();
        self.each_retained(&mut |part, expiry| match expiry {
            Some(expiry) => parts.extend(part.by_class(expiry)),
            None => parts.push(part),
        });
        Some(days_left(&parts, settings, free_bytes, others_per_day, now))
    }

    /// Quarantines the parts that readers found damaged: they are no longer read, and their files are kept. Returns each with
    /// its reason.
    pub fn quarantine_damaged(&self) -> Vec<Result<(PartId, String), StoreError>> {
        let damaged = self.parts_with(LivePart::damage);
        damaged
            .into_iter()
            .filter_map(|(part, reason)| {
                self.quarantine(part, &reason)
                    .map(|is_quarantined| is_quarantined.then_some((part, reason)))
                    .transpose()
            })
            .collect()
    }

    /// The parts with a damaged index that queries can do without, each with the reason.
    pub fn damaged_indexes(&self) -> Vec<(PartId, String)> {
        self.parts_with(|part| K::index_damage(part.part()))
    }

    /// The highest id of a live part. It changes whenever a part is written.
    pub fn newest_part(&self) -> Option<PartId> {
        self.view().all_parts().map(|part| part.id()).max()
    }

    fn parts_with(&self, reason: fn(&LivePart<K::Part>) -> Option<&str>) -> Vec<(PartId, String)> {
        self.view().all_parts().filter_map(|part| Some((part.id(), reason(part)?.to_owned()))).collect()
    }

    /// Quarantines one part. False when its copy in a bucket has replaced its local files instead.
    pub fn quarantine(&self, part: PartId, reason: &str) -> Result<bool, StoreError> {
        let Some(mut durable) = self.durable() else { return Ok(true) };
        // It may have expired or been merged since the reader reported it.
        if durable.manifest.state().part(part).is_none() {
            return Ok(true);
        }
        if self.replace_by_copy(part, reason) {
            return Ok(false);
        }
        self.commit(&mut durable, &[Edit::quarantine(part, reason)], &|_| {}).map(|_| true)
    }

    /// Quarantines the damaged input of a merge, and says how that merge ends.
    fn quarantine_input(&self, part: PartId, reason: String) -> Result<MergeOutcome, StoreError> {
        let is_quarantined = self.quarantine(part, &reason)?;
        Ok(if is_quarantined { MergeOutcome::Damaged { part, reason } } else { MergeOutcome::Overtaken })
    }

    /// Commits `edits` to the manifest, then shows their result and the effect of `also` to readers in one step. Returns the
    /// parts that left the view. Dropping a removed part may delete its files, so the caller unlocks `durable` first.
    ///
    /// After an error the view is unchanged, also when the commit is in doubt.
    fn commit(
        &self,
        durable: &mut Durable,
        edits: &[Edit],
        also: &dyn Fn(&mut View<K>),
    ) -> Result<Vec<Arc<LivePart<K::Part>>>, StoreError> {
        if edits.iter().any(|edit| matches!(edit, Edit::AddPart(_))) {
            durable.dir.sync(&durable.dir.parts_dir())?;
        }
        durable.manifest.commit(edits)?;
        let state = durable.manifest.state();
        let ends_parts = edits.iter().any(|edit| matches!(edit, Edit::RemovePart(_) | Edit::Quarantine { .. }));
        let mut view = self.view_mut();
        let left = if ends_parts { view.take_dead(state) } else { Vec::new() };
        for edit in edits {
            if let Edit::AddPart(entry) = edit {
                view.add(LivePart::open(&self.kind, &durable.dir, Arc::new(entry.clone())));
            }
        }
        view.state = state.clone();
        also(&mut view);
        for part in &left {
            if state.part(part.id()).is_none() {
                part.delete_on_drop();
            }
        }
        Ok(left)
    }

    /// What the manifest says. Does not wait for a seal.
    fn state(&self) -> Arc<ManifestState> {
        self.view().state.clone()
    }

    fn dir(&self) -> Option<&StoreDir> {
        self.on_disk.as_ref().map(|(dir, _)| dir)
    }

    /// Waits for other writers. `None` without a disk.
    fn durable(&self) -> Option<MutexGuard<'_, Durable>> {
        self.on_disk.as_ref().map(|(_, durable)| durable.lock())
    }

    fn view(&self) -> RwLockReadGuard<'_, View<K>> {
        self.view.read()
    }

    /// Callers that change parts hold [`Durable`], so that readers see changes in the order of commits.
    fn view_mut(&self) -> RwLockWriteGuard<'_, View<K>> {
        self.view.write()
    }
}

impl<K: PartKind> View<K> {
    fn all_parts(&self) -> impl Iterator<Item = &Arc<LivePart<K::Part>>> {
        self.parts.values().flat_map(|parts| parts.iter())
    }

    fn parts(&self, tenant: TenantId) -> TenantParts<K> {
        self.parts.get(&tenant).cloned().unwrap_or_default()
    }

    fn hidden(&self, tenant: TenantId) -> Arc<HiddenSequences> {
        self.hidden.get(&tenant).cloned().unwrap_or_default()
    }

    fn add(&mut self, part: LivePart<K::Part>) {
        let parts = Arc::make_mut(self.parts.entry(part.entry().tenant).or_default());
        let index = parts.partition_point(|other| other.arrival() <= part.arrival());
        parts.insert(index, Arc::new(part));
    }

    /// Takes out the parts that `state` has removed or quarantined.
    fn take_dead(&mut self, state: &ManifestState) -> Vec<Arc<LivePart<K::Part>>> {
        let mut taken = Vec::new();
        for parts in self.parts.values_mut() {
            if !parts.iter().all(|part| state.is_live(part.id())) {
                taken.extend(Arc::make_mut(parts).extract_if(.., |part| !state.is_live(part.id())));
            }
        }
        taken
    }
}

impl PartStats {
    fn from_state(state: &ManifestState) -> PartStats {
        PartStats {
            parts: state.parts().len() as u64,
            records: state.records(),
            file_bytes: state.parts().map(|entry| entry.file_bytes()).sum(),
            quarantined: state.quarantined().len() as u64,
            damaged_indexes: 0,
            hidden_records: state.hidden_records(),
        }
    }
}

impl StoreDir {
    fn new(disk: Arc<dyn Disk>, path: &Path) -> StoreDir {
        StoreDir { disk, path: path.to_path_buf(), remote: RemoteSlot::default() }
    }

    fn parts_dir(&self) -> PathBuf {
        self.path.join(PARTS_DIR)
    }

    fn part_dir(&self, id: PartId) -> PathBuf {
        self.parts_dir().join(dir_name(id))
    }

    /// Creates the directory of parts, and deletes the parts that were never committed or not fully deleted.
    fn prepare(&self, state: &ManifestState, format: PartFormat) -> Result<(), StoreError> {
        self.create(&self.parts_dir())?;
        self.check_versions(state, format)?;
        for path in self.orphans(state)? {
            self.disk.remove_dir_all(&path).map_err(StoreError::disk("remove", &path))?;
        }
        Ok(())
    }

    /// The directories of parts that the manifest does not name.
    fn orphans(&self, state: &ManifestState) -> Result<Vec<PathBuf>, StoreError> {
        let named: BTreeSet<String> = state.parts().map(|entry| dir_name(entry.id)).collect();
        list_where(&*self.disk, &self.parts_dir(), &|entry| entry.is_dir && !named.contains(&entry.name))
    }

    fn create(&self, dir: &Path) -> Result<(), StoreError> {
        self.disk.create_dir_all(dir).map_err(StoreError::disk("create", dir))
    }

    fn sync(&self, dir: &Path) -> Result<(), StoreError> {
        self.disk.sync_dir(dir).map_err(StoreError::disk("sync", dir))
    }

    fn remove_part(&self, id: PartId) {
        ignore_error(
            self.disk.remove_dir_all(&self.part_dir(id)),
            "the next start deletes what the manifest does not name",
        );
    }
}

impl Durable {
    fn new_part_id(&mut self) -> PartId {
        self.next_part_id += 1;
        PartId(self.next_part_id - 1)
    }

    /// Deletes the files of a part that was not committed. They stay while a commit is in doubt: after a restart the manifest
    /// may name the part.
    fn discard(&self, id: PartId) {
        if !self.manifest.is_in_doubt() {
            self.dir.remove_part(id);
        }
    }
}

/// The paths of the matching entries of a directory. A missing directory has none.
fn list_where(disk: &dyn Disk, dir: &Path, matches: &dyn Fn(&DiskEntry) -> bool) -> Result<Vec<PathBuf>, StoreError> {
    match disk.list(dir) {
        Ok(found) => Ok(found.into_iter().filter(matches).map(|entry| dir.join(entry.name)).collect()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(StoreError::disk("list", dir)(error)),
    }
}

pub(crate) fn dir_name(id: PartId) -> String {
    format!("{:016x}", id.0)
}

#[cfg(test)]
mod tests;

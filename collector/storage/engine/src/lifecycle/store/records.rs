//! The store of logs or spans: a head of Arrow batches, and parts with one row for each record.
//!
//! Only this kind supports deletes (`hide`, `removal`) and rebuilding an index from the records (`rebuild`).
//!
//! Start at [`PartStore::append`] and [`PartStore::snapshot`].

mod classes;
mod hide;
mod memory;
mod prefetch;
mod rebuild;
mod removal;
mod tenant_files;
mod tombstone_file;

pub use hide::DeletedRecords;
pub use rebuild::RebuildReport;
pub use tenant_files::TenantFiles;

use super::work_memory::affordable_workers;
use super::{
    FrozenHead, LivePart, MergeJob, MergeOutcome, MergedPart, PartKind, PartReadError, SealWriter, Store, StoreCheck,
    StoreError, TenantView,
};
use crate::expiry::{FailedTraces, PartExpiry, TenantRetention};
use crate::formats::batch::Batch;
use crate::formats::hidden::HiddenSequences;
use crate::formats::layout::Layout;
use crate::formats::manifest::{ManifestState, PartEntry};
use crate::formats::part::{
    INDEX_FILE, IndexCache, MergeFailure, PART_FORMAT_VERSION, PART_READER_VERSION, Part, PartError, PartFiles,
    PartSettings, RECORDS_FILE, Selection, merge_parts, write_part,
};
use crate::formats::part_format::PartFormat;
use crate::lifecycle::head::{Head, HeadSnapshot, HeadStats};
use crate::lifecycle::merge_plan::MergePolicy;
use basics::{Disk, Reservation, TenantId, Timestamp, error_chain};
use model::TimeRange;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(super) const NANOS_PER_DAY: i64 = 86_400_000_000_000;

/// The records of one signal.
pub type PartStore = Store<Records>;

/// The [`PartKind`] of logs and spans.
pub struct Records {
    layout: Arc<Layout>,
    settings: PartSettings,
    index_cache: Arc<IndexCache>,
}

/// The records of one tenant at one moment.
pub struct StoreSnapshot(TenantView<Records, HeadSnapshot>);

impl PartStore {
    /// A store without a disk. Its head is never sealed.
    pub fn in_memory(layout: Layout) -> PartStore {
        let kind = Records::new(layout, PartSettings::SEALED);
        let head = kind.new_head();
        Store::without_disk(kind, head)
    }

    /// Opens the store in `dir`, or creates it; see [`Store::open_kind`].
    pub fn open(
        disk: Arc<dyn Disk>,
        dir: &Path,
        layout: Layout,
        settings: PartSettings,
    ) -> Result<PartStore, StoreError> {
        let kind = Records::new(layout, settings);
        let head = kind.new_head();
        let store = Store::open_kind(kind, head, disk.clone(), dir)?;
        let hidden = hide::read_hidden(&*disk, dir, &store.state())?;
        store.view_mut().hidden = hidden;
        Ok(store)
    }

    /// The layout of its records.
    pub fn layout(&self) -> &Layout {
        &self.kind.layout
    }

    /// Adds a batch; every later snapshot has it. Only one thread at a time appends or freezes.
    pub fn append(&self, tenant: TenantId, batch: Batch, reservation: Option<Reservation>) {
        self.active_head().append(tenant, batch, reservation);
    }

    /// The records of a tenant at this moment.
    pub fn snapshot(&self, tenant: TenantId) -> StoreSnapshot {
        StoreSnapshot(self.tenant_view(tenant, |head| head.snapshot(tenant)))
    }

    /// What the store holds in memory, over all tenants.
    pub fn head_stats(&self) -> HeadStats {
        let (frozen, active) = self.heads();
        active.stats().and(frozen.map(|head| head.stats()).unwrap_or_default())
    }

    /// What the next seal would turn into parts.
    pub fn active_stats(&self) -> HeadStats {
        self.active_head().stats()
    }

    /// Ends the head, which holds all records before position `next` of the write-ahead log and no later ones. False when it is
    /// empty, or the previous head is not sealed yet.
    pub fn freeze(&self, next: u64) -> bool {
        self.freeze_with(next, |head| (head.stats().records > 0).then(|| (self.kind.new_head(), ())))
    }

    /// The store as a trait object. Its code is compiled here, not in the caller's crate.
    pub fn lifecycle(&self) -> &dyn super::Lifecycle {
        self
    }

    /// Reads which keys have columns, once, before the first part is written. Unreadable and evicted parts are skipped.
    fn learn_spellings(&self) {
        self.layout().spellings().learn(|| {
            let mut parts: Vec<Arc<LivePart>> = self.view().all_parts().cloned().collect();
            // A seal must not wait for a bucket.
            parts.retain(|part| !part.is_remote());
            parts.sort_unstable_by_key(|part| part.id());
            parts.iter().filter_map(|part| part.part().read_typed_keys().ok()).flatten().collect()
        });
    }
}

impl StoreSnapshot {
    /// The batches in memory, in order of arrival. Their times may overlap.
    pub fn batches(&self) -> impl Iterator<Item = &Arc<Batch>> {
        self.0.heads.iter().flat_map(HeadSnapshot::batches)
    }

    /// The parts. Their times may overlap.
    pub fn parts(&self) -> &[Arc<LivePart>] {
        &self.0.parts
    }

    /// See [`TenantView::hidden`].
    pub fn hidden(&self) -> &Arc<HiddenSequences> {
        &self.0.hidden
    }

    /// See [`TenantView::quarantined`].
    pub fn quarantined(&self) -> &[Arc<PartEntry>] {
        &self.0.quarantined
    }
}

impl StoreCheck {
    /// Checks the store of records in `dir`; see [`StoreCheck::from_kind`].
    pub fn run(disk: &Arc<dyn Disk>, dir: &Path, layout: Layout) -> Result<Option<StoreCheck>, StoreError> {
        StoreCheck::from_kind(&Records::new(layout, PartSettings { kept_bytes: 0, ..PartSettings::SEALED }), disk, dir)
    }
}

impl Records {
    fn new(layout: Layout, settings: PartSettings) -> Records {
        Records { layout: Arc::new(layout), settings, index_cache: Arc::new(IndexCache::new(settings.kept_bytes)) }
    }

    fn new_head(&self) -> Head {
        Head::new(self.layout.clone())
    }
}

impl PartKind for Records {
    type Head = Head;
    type Checkpoint = ();
    type Part = Part;

    const FORMAT: PartFormat = PartFormat {
        version: PART_FORMAT_VERSION,
        reader_version: PART_READER_VERSION,
        data_file: (1, RECORDS_FILE),
        index_file: (2, INDEX_FILE),
    };
    const MERGE_POLICY: MergePolicy = MergePolicy::RECORDS;

    fn open_part(&self, disk: &Arc<dyn Disk>, dir: PathBuf, files: PartFiles) -> Part {
        Part::open(disk.clone(), dir, self.layout.clone(), files, self.index_cache.clone())
    }

    fn verify(part: &LivePart) -> Result<Option<String>, PartError> {
        part.part().verify()?;
        let groups = part.part().groups()?;
        let entry = part.entry();
        let records: u64 = groups.iter().map(|group| group.records() as u64).sum();
        let is_inside = groups.iter().all(|group| {
            let times = group.time_range();
            let sequences = group.sequence_range();
            times.start >= entry.time_min
                && times.end <= part.time_range().end
                && sequences.start >= entry.sequence_min
                && sequences.end <= part.sequence_range().end
        });
        let expected = entry.records;
        Ok((records != expected || !is_inside).then(|| {
            format!("it holds {records} records where the manifest says {expected}, or records outside its times and sequences")
        }))
    }

    fn seal_memory_bytes(&self, head: &Head) -> u64 {
        let summarizer = memory::for_summarizer(self.layout.summaries(), head.stats().records, &self.settings);
        memory::for_seal(head, &self.settings) + summarizer
    }

    fn write_head(store: &PartStore, frozen: &FrozenHead<Records>, out: &mut SealWriter<'_>) -> Result<(), StoreError> {
        store.learn_spellings();
        let Records { layout, settings, .. } = &store.kind;
        let worker_bytes = memory::for_seal_worker(&frozen.head, settings);
        let (workers, _memory) = affordable_workers(store.budget.as_ref(), settings.workers, worker_bytes);
        let settings = &PartSettings { workers, ..*settings };
        for (tenant, head) in frozen.head.snapshots() {
            for day in days(head.batches()) {
                let range = day_range(day);
                let batches: Vec<Arc<Batch>> = head
                    .batches()
                    .iter()
                    .filter(|batch| !batch.time_range().intersect(range).is_empty())
                    .cloned()
                    .collect();
                out.write_part(tenant, day, &mut |disk, dir| write_part(disk, dir, layout, &batches, range, settings))?;
            }
        }
        Ok(())
    }

    fn merge_memory_bytes(&self, inputs: &[&PartEntry]) -> u64 {
        let records = inputs.iter().map(|input| input.records).sum();
        let stripe = if self.layout.has_bodies() { memory::for_stripe(inputs, &self.settings) } else { 0 };
        memory::for_merge(inputs, &self.settings).max(stripe)
            + memory::for_summarizer(self.layout.summaries(), records, &self.settings)
    }

    fn write_merged(store: &PartStore, job: &MergeJob<'_, Part>) -> Result<MergedPart, MergeFailure> {
        store.learn_spellings();
        let inputs: Vec<&Part> = job.inputs.iter().map(|input| input.part()).collect();
        let settings = store.kind.settings.for_merges();
        let entries: Vec<&PartEntry> = job.inputs.iter().map(|input| input.entry()).collect();
        let worker_bytes = memory::for_merge_worker(&entries, &settings);
        let (workers, _memory) = affordable_workers(store.budget.as_ref(), settings.workers, worker_bytes);
        let settings = PartSettings { workers, ..settings };
        let selection = Selection { hidden: job.hidden, window: job.window };
        let merged = merge_parts(job.disk, job.dir, store.layout(), &inputs, selection, &settings, job.is_stopped)?;
        Ok(MergedPart { written: merged.written, left_out: merged.left_out })
    }

    fn side_files(state: &ManifestState) -> Vec<PathBuf> {
        super::tombstone_files(state)
    }

    fn prepare_side_files(disk: &dyn Disk, dir: &Path, state: &ManifestState) -> Result<(), StoreError> {
        super::prepare_tombstones(disk, dir, state)
    }

    fn check_side_files(
        disk: &dyn Disk,
        dir: &Path,
        state: &ManifestState,
        check: &mut StoreCheck,
    ) -> Result<(), StoreError> {
        check.orphans.extend(super::orphan_tombstones(disk, dir, state)?);
        check.damaged_side_files.extend(hide::read_hidden(disk, dir, state).err().map(|error| error_chain(&error)));
        Ok(())
    }

    fn index_damage(part: &Part) -> Option<&str> {
        part.index_damage()
    }

    fn remove_deleted(
        store: &PartStore,
        now: Timestamp,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<Option<MergeOutcome>, StoreError> {
        store.remove_deleted(now, is_stopped)
    }

    fn estimate_expiry(store: &PartStore, part: &Part, retention: &TenantRetention<'_>) -> Option<PartExpiry> {
        classes::estimate(store.layout(), part, retention)
    }

    fn failed_traces(
        store: &PartStore,
        entry: &PartEntry,
        retention: &TenantRetention<'_>,
    ) -> Result<Option<FailedTraces>, PartReadError> {
        classes::failed_traces(store, entry, retention)
    }

    fn read_expiry(
        store: &PartStore,
        part: &Part,
        retention: &TenantRetention<'_>,
    ) -> Result<PartExpiry, PartReadError> {
        classes::read(store.layout(), part, retention)
    }

    fn sweep_cache(&self) {
        self.index_cache.sweep();
    }

    fn prefetch(store: &PartStore, is_stopped: &dyn Fn() -> bool) {
        store.prefetch(is_stopped);
    }
}

/// The days that the batches may have records of.
fn days(batches: &[Arc<Batch>]) -> BTreeSet<i32> {
    batches
        .iter()
        .flat_map(|batch| {
            let range = batch.time_range();
            day_from_nanos(range.start.0)..=day_from_nanos(range.end.0.saturating_sub(1))
        })
        .collect()
}

pub(super) fn day_from_nanos(nanos: i64) -> i32 {
    i32::try_from(nanos.div_euclid(NANOS_PER_DAY)).expect("64 bits of nanoseconds are some 100,000 days")
}

fn day_range(day: i32) -> TimeRange {
    let start = i64::from(day).saturating_mul(NANOS_PER_DAY);
    TimeRange { start: Timestamp(start), end: Timestamp(start.saturating_add(NANOS_PER_DAY)) }
}

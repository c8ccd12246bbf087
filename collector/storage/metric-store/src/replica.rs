//! A read-only copy of another collector's series: its parts by its manifest, and its heads by its recorded changes.
//!
//! Always true:
//! - a sample is in a head or in a part, never in both: a head is dropped in the step that shows its parts;
//! - when samples were not recorded or did not fit into memory, [`MetricReplica::is_complete`] is false until they are in parts;
//! - a restart of the owner empties its head, and [`MetricReplica::awaits_replay`] is true until the samples are back.
//!
//! Start at [`MetricReplica::apply`] and [`MetricReplica::follow`].

use crate::MetricStoreError;
use crate::changes::{Change, Frame, MetricDescription, read_change, read_frame};
use crate::head::{Head, HeadWriter};
use crate::series_kind::SeriesKind;
use crate::snapshot::SeriesSnapshot;
use basics::{ByteReader, MemoryBudget, TenantId};
use engine::manifest::ManifestState;
use engine::series::{LabelHash, PartDeletes};
use engine::{DeletedSeries, RemoteParts, SideFiles, Store};
use model::{QueryWatch, Sample, SampleValue, SeriesError, SeriesNumber, SeriesSelection, SeriesSink, SeriesSource};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

/// The series of another collector. One thread follows and applies; any thread takes snapshots.
pub struct MetricReplica {
    store: Store<SeriesKind>,
    hash: LabelHash,
    budget: MemoryBudget,
    /// Also held while the parts are replaced, so that readers see heads and parts of one moment.
    unsealed: Mutex<Unsealed>,
}

#[derive(Default)]
struct Unsealed {
    /// By their bases. There are several while the owner's parts are on their way to the bucket.
    heads: BTreeMap<u64, Arc<CopiedHead>>,
    /// Samples are missing until the manifest is sealed up to this position.
    gap_end: u64,
    /// Like `gap_end`, for a head that the owner is replaying. The end of the replay clears it.
    replay_end: u64,
    descriptions: BTreeMap<TenantId, Arc<[MetricDescription]>>,
    /// The deletes that the owner has not applied yet.
    requested: BTreeMap<TenantId, PartDeletes>,
}

struct CopiedHead {
    head: Arc<Head>,
    /// Our number for each of the owner's slots.
    numbers: Mutex<HashMap<u32, SeriesNumber>>,
}

impl std::fmt::Debug for MetricReplica {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("MetricReplica").field("store", &self.store).finish_non_exhaustive()
    }
}

impl MetricReplica {
    pub(crate) fn new(kind: SeriesKind, hash: LabelHash, remote: Arc<dyn RemoteParts>, budget: &MemoryBudget) -> Self {
        let store = Store::replica(kind, Head::new(budget), remote);
        MetricReplica { store, hash, budget: budget.clone(), unsealed: Mutex::default() }
    }

    /// Shows the parts of a manifest, and drops the heads that they replace. Of the side files it reads only the tombstones.
    ///
    /// # Errors
    /// When a tombstone is missing or damaged, or a part needs a newer program. Nothing has changed then.
    pub fn follow(&self, state: ManifestState, side_files: &SideFiles) -> Result<(), MetricStoreError> {
        let (sealed, mut unsealed) = (state.sealed(), self.unsealed.lock());
        self.store.follow_series(state, side_files)?;
        unsealed.heads.retain(|base, _| *base >= sealed);
        Ok(())
    }

    /// Applies [`Changes::bytes`](crate::Changes::bytes). They must come in the order in which they were taken, each once.
    ///
    /// # Errors
    /// When the bytes cannot be read. The replica is then incomplete until the owner's next head is in parts.
    pub fn apply(&self, changes: &[u8]) -> Result<(), MetricStoreError> {
        let mut input = ByteReader(changes);
        while !input.0.is_empty() {
            if read_frame(&mut input).and_then(|frame| self.apply_frame(frame)).is_none() {
                self.unsealed.lock().gap_end = u64::MAX;
                return Err(MetricStoreError::Changes);
            }
        }
        Ok(())
    }

    /// Notes that changes were lost. They may have given the owner's slots to other series, so those are forgotten.
    pub fn skip_changes(&self) {
        let heads: Vec<Arc<CopiedHead>> = self.unsealed.lock().heads.values().cloned().collect();
        heads.iter().for_each(|copied| copied.numbers.lock().clear());
    }

    /// Hides these samples from later snapshots, in place of those of the previous call. Tenants have the owner's numbers.
    pub fn hide_requested(&self, deletes: impl IntoIterator<Item = DeletedSeries>) {
        let mut requested = BTreeMap::<TenantId, PartDeletes>::new();
        deletes.into_iter().for_each(|deleted| requested.entry(deleted.tenant).or_default().add_requested(deleted));
        self.unsealed.lock().requested = requested;
    }

    /// False while it lacks samples that the owner has not published as parts yet.
    pub fn is_complete(&self) -> bool {
        self.unsealed.lock().gap_end <= self.store.sealed()
    }

    /// True while it lacks samples, of any age, that the owner is reading back after a crash.
    pub fn awaits_replay(&self) -> bool {
        self.unsealed.lock().replay_end > self.store.sealed()
    }

    /// See [`Store::refetch_damaged`].
    pub fn refetch_damaged(&self) -> Vec<(engine::PartId, String)> {
        self.store.refetch_damaged()
    }

    /// False when a tenant, by the owner's number, has no series here.
    pub fn has_samples(&self, tenant: TenantId) -> bool {
        let mut snapshot = SeriesSnapshot::default();
        self.add_to(&mut snapshot, tenant);
        snapshot.has_samples()
    }

    /// What its parts hold.
    pub fn part_stats(&self) -> engine::PartStats {
        self.store.part_stats()
    }

    /// Adds the data of a tenant, by the owner's number, to a snapshot.
    pub(crate) fn add_to(&self, snapshot: &mut SeriesSnapshot, tenant: TenantId) {
        let unsealed = self.unsealed.lock();
        let view = self.store.tenant_view(tenant, |_| ());
        let heads: Vec<Arc<Head>> = unsealed.heads.values().map(|copied| copied.head.clone()).collect();
        let requested = unsealed.requested.get(&tenant).cloned().unwrap_or_default();
        drop(unsealed);
        snapshot.add(tenant, heads.into_iter().map(|head| (head.moment(), head)), view, requested);
    }

    pub(crate) fn descriptions(&self, tenant: TenantId) -> Arc<[MetricDescription]> {
        self.unsealed.lock().descriptions.get(&tenant).cloned().unwrap_or_default()
    }

    /// `None` when its changes cannot be read.
    fn apply_frame(&self, frame: Frame<'_>) -> Option<()> {
        let (mut unsealed, sealed) = (self.unsealed.lock(), self.store.sealed());
        match frame {
            Frame::Begin { base, follows_gap } => {
                unsealed.gap_end = if follows_gap { base } else { unsealed.gap_end.min(base) };
                unsealed.replay_end = unsealed.replay_end.min(base);
                unsealed.heads.retain(|other, _| *other < base);
                if base >= sealed {
                    let head = CopiedHead { head: Arc::new(Head::new(&self.budget)), numbers: Mutex::default() };
                    unsealed.heads.insert(base, Arc::new(head));
                }
            }
            Frame::Replay { base, is_running } => {
                unsealed.replay_end = if is_running { base.saturating_add(1) } else { 0 };
            }
            Frame::Gap => unsealed.gap_end = u64::MAX,
            Frame::Descriptions { tenant, descriptions } => {
                drop(unsealed.descriptions.insert(tenant, descriptions.into()))
            }
            Frame::Samples { base, .. } if base < sealed => {}
            Frame::Samples { base, tenant, changes } => {
                let head = unsealed.heads.get(&base).cloned();
                drop(unsealed);
                // The owner has acknowledged these samples, we have not: memory for our own comes first.
                let is_whole = match head.filter(|copied| copied.head.stats().uncharged_bytes == 0) {
                    Some(copied) => self.write(&copied, tenant, changes)?,
                    None => false,
                };
                if !is_whole {
                    let gap_end = &mut self.unsealed.lock().gap_end;
                    *gap_end = base.saturating_add(1).max(*gap_end);
                }
            }
        }
        Some(())
    }

    /// Returns whether all changes were kept.
    fn write(&self, copied: &CopiedHead, tenant: TenantId, changes: &[u8]) -> Option<bool> {
        let (mut numbers, mut input) = (copied.numbers.lock(), ByteReader(changes));
        let (mut writer, mut is_whole) = (HeadWriter::new(&copied.head, tenant, &self.hash, None), true);
        while !input.0.is_empty() {
            is_whole &= match &read_change(&mut input)? {
                Change::Float { slot, time_ms, start_ms, value } => {
                    let sample = Sample { time_ms: *time_ms, start_ms: *start_ms, value: SampleValue::Float(*value) };
                    numbers.get(slot).is_some_and(|series| writer.append_sample(*series, sample))
                }
                Change::Histogram { slot, time_ms, start_ms, value } => {
                    let sample =
                        Sample { time_ms: *time_ms, start_ms: *start_ms, value: SampleValue::Histogram(value) };
                    numbers.get(slot).is_some_and(|series| writer.append_sample(*series, sample))
                }
                Change::Exemplar { slot, exemplar } => {
                    numbers.get(slot).is_some_and(|series| writer.append_exemplar(*series, exemplar))
                }
                Change::Series { slot, labels } => {
                    writer.series(labels).map(|series| numbers.insert(*slot, series)).is_some()
                }
            };
        }
        Some(is_whole)
    }
}

/// For fuzzers: applies any bytes as recorded changes, and reads back all that the replica has taken.
#[doc(hidden)]
pub fn fuzz_changes(bytes: &[u8]) {
    struct Nothing;
    impl RemoteParts for Nothing {
        fn open(&self, _: &engine::RemoteFile) -> std::io::Result<Box<dyn basics::DiskFile>> {
            Err(std::io::ErrorKind::NotFound.into())
        }

        fn prefetch(&self, _: &[engine::RemoteFile]) {}
    }
    impl QueryWatch for Nothing {
        fn worked(&self, _: usize) -> Result<(), SeriesError> {
            Ok(())
        }

        fn holds(&self, _: isize) -> Result<(), SeriesError> {
            Ok(())
        }
    }
    let (hash, budget) = (LabelHash::default(), MemoryBudget::new(16 * basics::MIB));
    let kind = SeriesKind::new(crate::MetricStoreSettings::default(), hash.clone());
    let replica = MetricReplica::new(kind, hash, Arc::new(Nothing), &budget);
    assert!(replica.apply(bytes).is_ok() || !replica.is_complete(), "what cannot be read is missing");
    let (mut snapshot, mut input) = (SeriesSnapshot::default(), ByteReader(bytes));
    let tenant_of = |frame| if let Frame::Samples { tenant, .. } = frame { Some(tenant) } else { None };
    let tenants: BTreeSet<TenantId> = std::iter::from_fn(|| read_frame(&mut input)).filter_map(tenant_of).collect();
    tenants.into_iter().for_each(|tenant| replica.add_to(&mut snapshot, tenant));
    let all = SeriesSelection { matchers: Vec::new(), first_ms: i64::MIN, last_ms: i64::MAX };
    let found = snapshot.find(&all, &Nothing).expect("a head can be searched");
    snapshot.read(&all, &found, &Nothing, &mut |_, _| Ok(())).expect("a head can be read");
    snapshot.exemplars(&all, &Nothing).expect("a head can be read");
}

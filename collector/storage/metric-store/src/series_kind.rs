//! Series as a kind of part: connects the head and the series format to the life cycle in `engine`.
//!
//! The sequences of a part are the positions of the write-ahead log that its samples came from. They order the parts by arrival.

use crate::head::Head;
use crate::limits::{WRITE_BYTES_PER_SAMPLE, WRITE_BYTES_PER_SERIES};
use crate::newest_file;
use crate::seal::{SortedSeries, write_slots};
use crate::store::MetricStoreSettings;
use basics::{Disk, Timestamp, error_chain};
use engine::manifest::{ManifestState, PartEntry, TombstoneId};
use engine::merge_plan::MergePolicy;
use engine::series::{
    LabelHash, ROW_COUNTS, SAMPLE_BYTES, SERIES_FORMAT, SLICE_COUNTS, SeriesContext, SeriesPart, SeriesSettings,
    merge_series,
};
use engine::{
    FrozenHead, MergeFailure, MergeJob, MergeOutcome, MergedPart, PartError, PartFiles, PartFormat, PartKind,
    SealWriter, SeriesTombstones, Store, StoreCheck, StoreError, orphan_tombstones, prepare_tombstones,
    tombstone_files,
};
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The memory for sorting one series of a head and numbering the texts of its labels.
const SORT_BYTES_PER_SERIES: u64 = 64;
/// The memory of a bucket while its histogram is unpacked and its row is read or written.
const UNPACKED_BYTES_PER_BUCKET: u64 = 32;
/// A stored index takes this many times its size once it is decoded.
const INDEX_EXPANSION: u64 = 24;

/// A part with series that is in use.
pub(crate) type LiveSeriesPart = engine::LivePart<SeriesPart>;

/// The [`PartKind`] of metrics.
pub(crate) struct SeriesKind {
    settings: SeriesSettings,
    context: Arc<SeriesContext>,
    /// The sorted series of the previous seal.
    order: Mutex<Vec<SortedSeries>>,
    /// The newest tombstone whose samples are to be removed without delay.
    pub(crate) hurried: AtomicU64,
}

impl SeriesKind {
    pub(crate) fn new(settings: MetricStoreSettings, hash: LabelHash) -> SeriesKind {
        let context = Arc::new(SeriesContext::new(settings.kept_bytes, hash));
        SeriesKind { settings: settings.parts, context, order: Mutex::default(), hurried: AtomicU64::new(0) }
    }

    /// The memory for writing one row group of a part with this many samples and series.
    fn group_bytes(&self, samples: u64, series: u64) -> u64 {
        let group_samples = samples.min(self.settings.group_samples as u64);
        group_samples * WRITE_BYTES_PER_SAMPLE + series * group_samples / samples.max(1) * WRITE_BYTES_PER_SERIES
    }
}

impl PartKind for SeriesKind {
    type Head = Head;
    /// The content of the file of newest values.
    type Checkpoint = Vec<u8>;
    type Part = SeriesPart;

    const FORMAT: PartFormat = SERIES_FORMAT;
    const MERGE_POLICY: MergePolicy = MergePolicy::SERIES;

    fn open_part(&self, disk: &Arc<dyn Disk>, dir: PathBuf, files: PartFiles) -> SeriesPart {
        self.context.part(disk.clone(), dir, files)
    }

    fn sweep_cache(&self) {
        self.context.sweep_cache();
    }

    fn verify(part: &LiveSeriesPart) -> Result<Option<String>, PartError> {
        let samples = part.part().verify()?;
        let expected = part.entry().records;
        Ok((samples != expected).then(|| format!("it holds {samples} samples where the manifest says {expected}")))
    }

    fn seal_memory_bytes(&self, head: &Head) -> u64 {
        let head = head.stats();
        let slice_bytes = head.buckets.min(SLICE_COUNTS as u64) * UNPACKED_BYTES_PER_BUCKET;
        self.group_bytes(head.samples + head.buckets / 2, head.series)
            + head.series * SORT_BYTES_PER_SERIES
            + slice_bytes
    }

    fn write_head(store: &Store<Self>, frozen: &FrozenHead<Self>, out: &mut SealWriter<'_>) -> Result<(), StoreError> {
        // A delete also seals when the log has not advanced. Those samples were never logged, and share its last position.
        let end = frozen.next.max(1);
        let kind = store.kind();
        let positions = store.sealed().min(end - 1)..end;
        let mut order = kind.order.lock();
        frozen.head.with_slots(|slots| write_slots(slots, &mut order, &positions, kind.settings, out))?;
        let (disk, dir) = out.store_dir();
        newest_file::write(disk, dir, frozen.next, &frozen.checkpoint)
    }

    fn merge_memory_bytes(&self, inputs: &[&PartEntry]) -> u64 {
        let page_bytes =
            |part: &&PartEntry| part.records.min(self.settings.page_samples as u64) * WRITE_BYTES_PER_SAMPLE;
        // Each input holds one page and the index of one row group. The manifest does not count series, but that index grows with them.
        let input_bytes: u64 =
            inputs.iter().map(|part| group_index_bytes(part) * INDEX_EXPANSION + page_bytes(part)).sum();
        // What the raw size has beyond times and values is mostly buckets. A slice may overlap one more row of each input.
        let buckets: u64 =
            inputs.iter().map(|part| part.raw_bytes.saturating_sub(part.records * SAMPLE_BYTES) / 8).sum();
        let slice_bytes = buckets.min((SLICE_COUNTS + inputs.len() * ROW_COUNTS) as u64) * UNPACKED_BYTES_PER_BUCKET;
        input_bytes + slice_bytes + self.group_bytes(inputs.iter().map(|part| part.raw_bytes / SAMPLE_BYTES).sum(), 0)
    }

    fn write_merged(store: &Store<Self>, job: &MergeJob<'_, SeriesPart>) -> Result<MergedPart, MergeFailure> {
        let inputs: Vec<_> =
            job.inputs.iter().map(|input| (input.part(), job.deleted_series.for_part(input))).collect();
        let merged = merge_series(job.disk, job.dir, &inputs, store.kind().settings, job.window, job.is_stopped)?;
        let positions = job.inputs.iter().map(|input| input.sequence_range());
        let positions = positions.reduce(|all, next| all.start.min(next.start)..all.end.max(next.end));
        let written = merged.written.map(|written| written.into_part(positions.expect("a merge has inputs")));
        Ok(MergedPart { written, left_out: merged.doubled + merged.unwanted })
    }

    fn side_files(state: &ManifestState) -> Vec<PathBuf> {
        let newest = (state.sealed() > 0).then(|| newest_file::file_path(Path::new(""), state.sealed()));
        newest.into_iter().chain(tombstone_files(state)).collect()
    }

    fn prepare_side_files(disk: &dyn Disk, dir: &Path, state: &ManifestState) -> Result<(), StoreError> {
        newest_file::remove_others(disk, dir, state.sealed());
        prepare_tombstones(disk, dir, state)
    }

    fn check_side_files(
        disk: &dyn Disk,
        dir: &Path,
        state: &ManifestState,
        check: &mut StoreCheck,
    ) -> Result<(), StoreError> {
        let error = newest_file::read(disk, dir, state.sealed()).err();
        check.damaged_side_files.extend(error.map(|error| error_chain(&error)));
        check
            .damaged_side_files
            .extend(SeriesTombstones::read(disk, dir, state).err().map(|error| error_chain(&error)));
        check.orphans.extend(orphan_tombstones(disk, dir, state)?);
        Ok(())
    }

    fn remove_deleted(
        store: &Store<Self>,
        now: Timestamp,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<Option<MergeOutcome>, StoreError> {
        store.remove_deleted_series(now, TombstoneId(store.kind().hurried.load(Ordering::Relaxed)), is_stopped)
    }

    fn after_seal(disk: &dyn Disk, dir: &Path, state: &ManifestState) {
        newest_file::remove_others(disk, dir, state.sealed());
    }
}

/// Returns the average size of a part's index for one row group.
fn group_index_bytes(part: &PartEntry) -> u64 {
    let index = part.files.iter().find(|file| file.kind == SERIES_FORMAT.index_file.0);
    index.map_or(0, |file| file.bytes) / u64::from(part.row_groups.max(1))
}

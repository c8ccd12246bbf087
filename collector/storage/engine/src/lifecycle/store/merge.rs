//! Merges several parts into one: picks the inputs, lets the kind write the output, checks and commits it. A split is
//! a merge with an output for each window of expiry.
//!
//! A store runs one merge at a time. An input may be quarantined while the output is written; the output is then discarded.

use super::work_memory::WorkMemory;
use super::{Durable, LivePart, PartKind, SeriesTombstones, Store, StoreDir, StoreError};
use crate::expiry::ExpiryWindow;
use crate::formats::hidden::HiddenSequences;
use crate::formats::manifest::{Edit, PartEntry, PartId};
use crate::formats::part::{MergeFailure, WrittenPart};
use crate::lifecycle::merge_plan::{Merge, MergeCandidate, MergeReason, candidates, plan};
use basics::{Disk, DiskFloor, ErrorClass, TenantId, Timestamp};
use std::cell::RefCell;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// How a call of [`Store::merge`] ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MergeOutcome {
    /// There is nothing to merge.
    Idle,
    /// Parts were merged. There may be more to merge.
    Merged(MergeReport),
    /// An input was damaged and is now in quarantine. The others are unchanged.
    Damaged {
        /// The input.
        part: PartId,
        /// What is wrong with it.
        reason: String,
    },
    /// An input was quarantined during the merge, or its index was found damaged. Nothing else has changed.
    Overtaken,
    /// A merge is due, but the disk has no space for its output, or it is not urgent and the memory budget cannot cover it.
    Postponed,
    /// The caller asked to stop. Nothing has changed.
    Stopped,
}

/// What a merge did. In a store of series, records are samples.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MergeReport {
    /// The tenant of the parts.
    pub tenant: TenantId,
    /// Their UTC day, counted from 1970-01-01.
    pub day: i32,
    /// The number of inputs.
    pub parts: u64,
    /// Records in the outputs.
    pub records: u64,
    /// Records of the inputs that are in no output: deleted, expired, or replaced by a later sample.
    pub deleted: u64,
    /// Bytes of the inputs' files.
    pub bytes_before: u64,
    /// Bytes of the outputs' files; 0 when all records were deleted.
    pub bytes_after: u64,
    /// Why the parts were merged.
    pub reason: MergeReason,
}

/// What [`PartKind::write_merged`] works on.
pub struct MergeJob<'a, P> {
    /// The disk to write to.
    pub disk: &'a dyn Disk,
    /// The new directory of the output.
    pub dir: &'a Path,
    /// The inputs, in the order of the merge policy.
    pub inputs: &'a [Arc<LivePart<P>>],
    /// The deleted records to leave out.
    pub hidden: &'a HiddenSequences,
    /// The deleted series to leave out.
    pub deleted_series: &'a SeriesTombstones,
    /// In a split, the records of this output.
    pub window: Option<&'a ExpiryWindow<'a>>,
    /// To be called often; the merge ends when it returns true.
    pub is_stopped: &'a dyn Fn() -> bool,
}

/// The output of a merge, synced but not committed.
#[derive(Debug)]
pub struct MergedPart {
    /// `None` when all records were left out.
    pub written: Option<WrittenPart>,
    /// Deleted records, those outside the window, or samples that a later one of the same series and time replaced.
    pub left_out: u64,
}

/// A merge between its begin and its end.
struct RunningMerge<P> {
    merge: Merge,
    outputs: Vec<PartId>,
    inputs: Vec<Arc<LivePart<P>>>,
    hidden: Arc<HiddenSequences>,
    deleted_series: SeriesTombstones,
    dir: StoreDir,
    memory: RefCell<WorkMemory>,
}

/// Chooses a merge among the candidates.
type PickMerge<'a> = &'a dyn Fn(&[MergeCandidate]) -> Option<Merge>;

/// Whether an output as large as the inputs leaves the space that new telemetry and seals need. A rewrite that removes records is
/// always tried, because it frees space and its output may be small.
fn has_space_for<P>(merge: &Merge, inputs: &[Arc<LivePart<P>>], dir: &StoreDir) -> bool {
    match merge.reason {
        MergeReason::Deleted | MergeReason::Expired => true,
        MergeReason::TooMany | MergeReason::Alike => {
            let bytes: u64 = inputs.iter().map(|input| input.entry().file_bytes()).sum();
            // A disk that cannot report its free space fails the merge with a better error.
            DiskFloor::NEW_TELEMETRY.bytes_above(&*dir.disk, &dir.path).ok().is_none_or(|above| bytes <= above)
        }
    }
}

impl<K: PartKind> Store<K> {
    /// Runs the most urgent merge or split. Seals and queries continue meanwhile, and `is_stopped` is called often. An error changes
    /// nothing, and a retry may succeed.
    pub fn merge(&self, now: Timestamp, is_stopped: &dyn Fn() -> bool) -> Result<MergeOutcome, StoreError> {
        if let Some(outcome) = K::remove_deleted(self, now, is_stopped)? {
            return Ok(outcome);
        }
        if !self.estimate_expiries(is_stopped) {
            return Ok(MergeOutcome::Stopped);
        }
        let slices = self.expiry_slices(self.split_time(now));
        let pick = |parts: &[MergeCandidate]| {
            let parts =
                parts.iter().map(|part| MergeCandidate { expiry_slice: slices.get(&part.id).copied(), ..*part });
            plan(&parts.collect::<Vec<_>>(), K::MERGE_POLICY, now).into_iter().next()
        };
        if !self.was_split_last.swap(false, Ordering::Relaxed) {
            return self.split_expired(now, is_stopped).unwrap_or_else(|| self.merge_picked(&pick, is_stopped));
        }
        match self.merge_picked(&pick, is_stopped)? {
            idle @ (MergeOutcome::Idle | MergeOutcome::Postponed) => {
                self.split_expired(now, is_stopped).unwrap_or(Ok(idle))
            }
            outcome => Ok(outcome),
        }
    }

    /// Removes expired records if any are due, and remembers whether it did.
    fn split_expired(&self, now: Timestamp, is_stopped: &dyn Fn() -> bool) -> Option<Result<MergeOutcome, StoreError>> {
        let outcome = self.remove_expired(self.split_time(now), is_stopped).transpose();
        self.was_split_last.store(outcome.is_some(), Ordering::Relaxed);
        outcome
    }

    pub(super) fn merge_picked(
        &self,
        pick: PickMerge<'_>,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<MergeOutcome, StoreError> {
        self.merge_into(pick, &[None], is_stopped)
    }

    /// Writes one output for each of `windows`, and commits them together.
    pub(super) fn merge_into(
        &self,
        pick: PickMerge<'_>,
        windows: &[Option<&ExpiryWindow<'_>>],
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<MergeOutcome, StoreError> {
        let running = match self.begin_merge(pick, windows.len()) {
            Ok(running) => running,
            Err(outcome) => return Ok(outcome),
        };
        let RunningMerge { outputs, inputs, hidden, deleted_series, dir, memory, .. } = &running;
        let is_stopped = &|| {
            memory.borrow_mut().top_up();
            is_stopped()
        };
        let written = outputs.iter().zip(windows.iter().copied()).map(|(output, window)| {
            K::write_merged(
                self,
                &MergeJob {
                    disk: &*dir.disk,
                    dir: &dir.part_dir(*output),
                    inputs,
                    hidden,
                    deleted_series,
                    window,
                    is_stopped,
                },
            )
        });
        match self.end_merge(&running, written.collect())? {
            MergeOutcome::Damaged { part, reason } => self.quarantine_input(part, reason),
            outcome => Ok(outcome),
        }
    }

    /// The error says why no merge runs now.
    fn begin_merge(&self, pick: PickMerge<'_>, outputs: usize) -> Result<RunningMerge<K::Part>, MergeOutcome> {
        let mut durable = self.durable().filter(|durable| durable.being_merged.is_empty()).ok_or(MergeOutcome::Idle)?;
        // Queries can do without a damaged index, but a merge would quarantine its part.
        let damaged = self.damaged_indexes();
        let mut candidates = candidates(durable.manifest.state());
        candidates.retain(|part| !damaged.iter().any(|(id, _)| *id == part.id));
        let mut merge = pick(&candidates).ok_or(MergeOutcome::Idle)?;
        let (parts, hidden, deleted_series) = {
            let view = self.view();
            (view.parts(merge.tenant), view.hidden(merge.tenant), view.deleted_series.clone())
        };
        let inputs = merge.parts.iter().map(|id| parts.iter().find(|part| part.id() == *id).cloned());
        let mut inputs: Vec<_> = inputs.collect::<Option<_>>().ok_or(MergeOutcome::Idle)?;
        let memory = self.reserve_for(&mut inputs);
        merge.parts.truncate(inputs.len());
        // The other reasons cannot wait: senders may keep the budget full for ever.
        if merge.reason == MergeReason::Alike && !memory.is_complete() {
            return Err(MergeOutcome::Postponed);
        }
        if !has_space_for(&merge, &inputs, &durable.dir) {
            return Err(MergeOutcome::Postponed);
        }
        durable.being_merged.extend(&merge.parts);
        let outputs = (0..outputs).map(|_| durable.new_part_id()).collect();
        let dir = durable.dir.clone();
        Ok(RunningMerge { merge, outputs, inputs, hidden, deleted_series, dir, memory: RefCell::new(memory) })
    }

    /// Reserves the memory for a merge. Drops inputs from the end, down to two, while it would need more than its share of the
    /// budget. The rest are still neighbours in the order of the policy.
    fn reserve_for(&self, inputs: &mut Vec<Arc<LivePart<K::Part>>>) -> WorkMemory {
        loop {
            let entries: Vec<&PartEntry> = inputs.iter().map(|input| input.entry()).collect();
            let bytes = self.kind.merge_memory_bytes(&entries);
            if inputs.len() <= 2 || bytes <= WorkMemory::bytes_max(self.budget.as_ref()) {
                return WorkMemory::reserve(self.budget.as_ref(), bytes);
            }
            inputs.pop();
        }
    }

    fn end_merge(
        &self,
        running: &RunningMerge<K::Part>,
        merged: Result<Vec<MergedPart>, MergeFailure>,
    ) -> Result<MergeOutcome, StoreError> {
        let mut durable = self.durable().expect("only a store with a disk begins a merge");
        durable.being_merged.clear();
        let outcome = match merged {
            Ok(merged) => self.commit_merge(&mut durable, running, &merged),
            Err(MergeFailure::Stopped) => Ok(MergeOutcome::Stopped),
            Err(MergeFailure::Output(error)) => Err(error.into()),
            Err(MergeFailure::Input { number, class, what }) => {
                let input = &running.inputs[number];
                let part = input.id();
                match class {
                    // Queries can do without that section of its index. The next merge leaves the part out.
                    ErrorClass::Corrupt if K::index_damage(input.part()).is_some() => Ok(MergeOutcome::Overtaken),
                    ErrorClass::Corrupt => Ok(MergeOutcome::Damaged { part, reason: what }),
                    _ => Err(StoreError::Unread { part, what }),
                }
            }
        };
        if !matches!(outcome, Ok(MergeOutcome::Merged(_))) {
            for output in &running.outputs {
                durable.discard(*output);
            }
        }
        outcome
    }

    fn commit_merge(
        &self,
        durable: &mut Durable,
        running: &RunningMerge<K::Part>,
        merged: &[MergedPart],
    ) -> Result<MergeOutcome, StoreError> {
        let Merge { tenant, day, ref parts, reason, .. } = running.merge;
        if !parts.iter().all(|id| durable.manifest.state().is_live(*id)) {
            return Ok(MergeOutcome::Overtaken);
        }
        let before = running.inputs.iter().map(|input| input.entry().records).sum::<u64>();
        let mut entries = Vec::new();
        for (output, MergedPart { written, left_out }) in running.outputs.iter().zip(merged) {
            let found = written.as_ref().map_or(0, |written| written.records);
            let expected = before.saturating_sub(*left_out);
            if found != expected {
                return Err(StoreError::Miscounted { inputs: parts.len(), expected, found });
            }
            match written {
                Some(written) => entries.push(K::FORMAT.entry(*output, tenant, day, written)),
                // A kind may have begun its files before it found nothing to write.
                None => durable.discard(*output),
            }
        }
        let records = entries.iter().map(|entry| entry.records).sum();
        let report = MergeReport {
            tenant,
            day,
            parts: parts.len() as u64,
            records,
            deleted: before.saturating_sub(records),
            bytes_before: running.inputs.iter().map(|input| input.entry().file_bytes()).sum(),
            bytes_after: entries.iter().map(PartEntry::file_bytes).sum(),
            reason,
        };
        let edits: Vec<Edit> =
            parts.iter().copied().map(Edit::RemovePart).chain(entries.into_iter().map(Edit::AddPart)).collect();
        // `running` still holds the inputs, so their files are not deleted under the lock.
        self.commit(durable, &edits, &|view| {
            let outputs = view.all_parts().filter(|part| running.outputs.contains(&part.id()));
            for part in outputs {
                part.note_free_of(&running.hidden);
            }
        })?;
        Ok(MergeOutcome::Merged(report))
    }
}

#[cfg(test)]
mod tests;

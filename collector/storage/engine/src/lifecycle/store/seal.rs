//! Freezes the head and turns it into parts.

use super::work_memory::WorkMemory;
use super::{Durable, PartKind, Store, StoreError};
use crate::formats::manifest::{Edit, PartEntry};
use crate::formats::part::{PartError, WrittenPart};
use crate::formats::part_format::PartFormat;
use basics::{Disk, TenantId};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A head that takes no more writes.
pub struct FrozenHead<K: PartKind> {
    /// Its data.
    pub head: Arc<K::Head>,
    /// The position of the write-ahead log after its last record.
    pub next: u64,
    /// The caller's state at that position.
    pub checkpoint: K::Checkpoint,
}

/// What a seal did. In a store of series, records are samples.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SealReport {
    /// Records written.
    pub records: u64,
    /// Parts written.
    pub parts: u64,
    /// Bytes of their files.
    pub file_bytes: u64,
    /// Everything before this position of the write-ahead log is in parts.
    pub sealed: u64,
    /// All records are the process's own telemetry. Logging this seal would cause another one.
    pub is_only_own: bool,
}

/// Collects the parts of one seal.
pub struct SealWriter<'a> {
    durable: &'a mut Durable,
    format: PartFormat,
    written: Vec<PartEntry>,
}

/// Writes a part into the given new directory and syncs it. Returns `None` when there is nothing to write.
type WritePart<'a> = &'a mut dyn FnMut(&dyn Disk, &Path) -> Result<Option<WrittenPart>, PartError>;

impl<K: PartKind> Store<K> {
    /// Ends the active head at position `next` of the write-ahead log. `successor` gets that head and returns the new one with
    /// the checkpoint, or `None` when there is nothing to seal. Returns false then, and while the previous head is not sealed.
    ///
    /// The caller ensures that only one thread at a time writes to the head or freezes it.
    pub fn freeze_with(&self, next: u64, successor: impl FnOnce(&K::Head) -> Option<(K::Head, K::Checkpoint)>) -> bool {
        if self.on_disk.is_none() {
            return false;
        }
        let (None, head) = self.heads() else { return false };
        let Some((successor, checkpoint)) = successor(&head) else { return false };
        let mut view = self.view_mut();
        view.active = Arc::new(successor);
        view.frozen = Some(Arc::new(FrozenHead { head, next, checkpoint }));
        true
    }

    /// True when a frozen head waits to be sealed.
    pub fn is_frozen(&self) -> bool {
        self.view().frozen.is_some()
    }

    /// True when a frozen head is being sealed or is about to be; false when the last attempt failed.
    pub fn is_sealing(&self) -> bool {
        self.is_frozen() && !self.has_seal_failed.load(Ordering::Relaxed)
    }

    /// Turns the frozen head into parts; `None` when there is none. An error changes nothing, and a retry may succeed.
    ///
    /// Never waits for memory, because only a seal frees the memory of a head.
    pub fn seal(&self) -> Result<Option<SealReport>, StoreError> {
        let Some(mut durable) = self.durable() else { return Ok(None) };
        let Some(frozen) = self.view().frozen.clone() else { return Ok(None) };
        let _memory = WorkMemory::reserve(self.budget.as_ref(), self.kind.seal_memory_bytes(&frozen.head));
        let mut out = SealWriter { durable: &mut durable, format: K::FORMAT, written: Vec::new() };
        let sealed = K::write_head(self, &frozen, &mut out).and_then(|()| {
            let edits = out.edits(frozen.next);
            self.commit(out.durable, &edits, &|view| view.frozen = None)
        });
        self.has_seal_failed.store(sealed.is_err(), Ordering::Relaxed);
        if let Err(error) = sealed {
            for entry in &out.written {
                out.durable.discard(entry.id);
            }
            return Err(error);
        }
        let (disk, dir) = out.store_dir();
        K::after_seal(disk, dir, out.durable.manifest.state());
        Ok(Some(out.report(frozen.next)))
    }
}

impl SealWriter<'_> {
    /// Adds the part of one tenant and day.
    pub fn write_part(&mut self, tenant: TenantId, day: i32, write: WritePart<'_>) -> Result<(), StoreError> {
        let id = self.durable.new_part_id();
        let dir = &self.durable.dir;
        let written = write(&*dir.disk, &dir.part_dir(id)).inspect_err(|_| dir.remove_part(id))?;
        self.written.extend(written.map(|written| self.format.entry(id, tenant, day, &written)));
        Ok(())
    }

    /// The disk and the store's directory, for side files.
    pub fn store_dir(&self) -> (&dyn Disk, &Path) {
        (&*self.durable.dir.disk, &self.durable.dir.path)
    }

    fn edits(&self, next: u64) -> Vec<Edit> {
        let state = self.durable.manifest.state();
        let mut stored: BTreeMap<TenantId, u64> = BTreeMap::new();
        for entry in &self.written {
            *stored.entry(entry.tenant).or_insert_with(|| state.ledger_base(entry.tenant)) += entry.records;
        }
        let bases = stored.into_iter().map(|(tenant, stored)| Edit::LedgerBase { tenant, stored });
        self.written.iter().cloned().map(Edit::AddPart).chain(bases).chain([Edit::Sealed(next)]).collect()
    }

    fn report(&self, sealed: u64) -> SealReport {
        SealReport {
            records: self.written.iter().map(|entry| entry.records).sum(),
            parts: self.written.len() as u64,
            file_bytes: self.written.iter().map(PartEntry::file_bytes).sum(),
            sealed,
            is_only_own: self.written.iter().all(|entry| entry.tenant == TenantId::SELF),
        }
    }
}

//! A part that is in use.

use super::remote::PartDisk;
use super::{PartKind, StoreDir};
use crate::expiry::PartExpiry;
use crate::formats::hidden::HiddenSequences;
use crate::formats::manifest::{PartEntry, PartId, TombstoneId};
use crate::formats::part::{Part, PartError};
use basics::{Disk, ErrorClass, error_chain};
use model::TimeRange;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// A part that the manifest names, or named when a snapshot was taken. Once the manifest has removed it, the last reference
/// deletes its files.
pub struct LivePart<P = Part> {
    entry: Arc<PartEntry>,
    part: P,
    store_dir: StoreDir,
    disk: Arc<PartDisk>,
    is_removed: AtomicBool,
    /// A bucket has a sound copy of its files.
    pub(super) is_copied: AtomicBool,
    /// It holds no record of this tombstone or an earlier one.
    free_of: AtomicU64,
    damage: OnceLock<String>,
    /// The memory that its index took when it was prefetched.
    pub(super) prefetched_bytes: OnceLock<u64>,
    /// Bounds for when its records expire.
    pub(super) estimated_expiry: OnceLock<PartExpiry>,
    /// When its records expire.
    pub(super) exact_expiry: OnceLock<PartExpiry>,
}

impl<P> std::fmt::Debug for LivePart<P> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("LivePart").field("entry", &self.entry).field("damage", &self.damage).finish_non_exhaustive()
    }
}

impl<P> LivePart<P> {
    pub(super) fn open<K: PartKind<Part = P>>(kind: &K, store_dir: &StoreDir, entry: Arc<PartEntry>) -> LivePart<P> {
        let disk = Arc::new(PartDisk::new(store_dir, &entry, K::FORMAT));
        let reading: Arc<dyn Disk> = disk.clone();
        LivePart {
            part: kind.open_part(&reading, store_dir.part_dir(entry.id), K::FORMAT.files(&entry)),
            entry,
            store_dir: store_dir.clone(),
            disk,
            is_removed: AtomicBool::new(false),
            is_copied: AtomicBool::new(false),
            free_of: AtomicU64::new(0),
            damage: OnceLock::new(),
            prefetched_bytes: OnceLock::new(),
            estimated_expiry: OnceLock::new(),
            exact_expiry: OnceLock::new(),
        }
    }

    /// Its id.
    pub fn id(&self) -> PartId {
        self.entry.id
    }

    /// Its entry in the manifest.
    pub fn entry(&self) -> &PartEntry {
        &self.entry
    }

    /// The times it covers.
    pub fn time_range(&self) -> TimeRange {
        self.entry.time_range()
    }

    /// The sequences it covers.
    pub fn sequence_range(&self) -> Range<u64> {
        self.entry.sequence_range()
    }

    /// The reader of its files.
    pub fn part(&self) -> &P {
        &self.part
    }

    /// Starts to fetch its files if they are not on the local disk. A query calls this for the parts that it will read next.
    pub fn prefetch_remote(&self) {
        self.disk.prefetch();
    }

    /// True when its files are not on the local disk, so that a read may have to fetch them.
    pub fn is_remote(&self) -> bool {
        self.disk.is_remote()
    }

    /// Its place among the parts of its tenant. The slices of a split part begin alike, and one that was merged with a later
    /// part must stay behind the others.
    pub(super) fn arrival(&self) -> (u64, u64) {
        (self.entry.sequence_min, self.entry.sequence_max)
    }

    /// Notes that a reader found the part damaged, for [`super::Store::quarantine_damaged`].
    pub fn report_damage(&self, error: &PartError) {
        // Other errors say nothing about the part: the disk may work again on the next attempt.
        if error.class() == ErrorClass::Corrupt {
            self.damage.get_or_init(|| error_chain(error));
        }
    }

    /// The first damage that a reader reported.
    pub fn damage(&self) -> Option<&str> {
        self.damage.get().map(String::as_str)
    }

    /// The best that is known of when its records expire.
    pub(super) fn expiry(&self) -> Option<&PartExpiry> {
        self.exact_expiry.get().or(self.estimated_expiry.get())
    }

    /// Notes that it holds none of these deleted records.
    pub(super) fn note_free_of(&self, hidden: &HiddenSequences) {
        self.note_free_up_to(TombstoneId(hidden.newest()));
    }

    /// Notes that it holds nothing of this tombstone or an earlier one.
    pub(super) fn note_free_up_to(&self, tombstone: TombstoneId) {
        self.free_of.fetch_max(tombstone.0, Ordering::AcqRel);
    }

    /// True when it is known to hold no record of this tombstone or an earlier one.
    pub(super) fn is_free_of(&self, tombstone: TombstoneId) -> bool {
        self.free_of.load(Ordering::Acquire) >= tombstone.0
    }

    pub(super) fn delete_on_drop(&self) {
        self.is_removed.store(true, Ordering::Release);
    }
}

impl<P> Drop for LivePart<P> {
    fn drop(&mut self) {
        if *self.is_removed.get_mut() {
            self.store_dir.remove_part(self.entry.id);
        }
    }
}

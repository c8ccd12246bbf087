//! Recognises records that were already stored from another request, as when an OpenTelemetry Collector retries in new batches.
//!
//! Always true:
//! - only a record with an id has a [`Fingerprint`], and can be a copy;
//! - the table has a fixed size, and forgets the oldest record of a bucket first. A forgotten record is stored again;
//! - only records that are in parts are saved in the [`files`], and a start loads only those that it will not read from the log. So
//!   no record is taken for a copy of itself, or of one that was lost.
//!
//! Start at [`RecordCopies::note`].

mod deletes;
mod files;
mod fingerprint;

pub(crate) use deletes::Deletes;
pub(crate) use files::CopiesFiles;
pub(crate) use fingerprint::{Fingerprint, fingerprints};

use crate::limits::{COPIES_BYTES_MAX, COPIES_SHARE_OF_BUDGET, COPIES_WINDOW};
use basics::Timestamp;
use std::ops::Range;

/// The directory of the files, within the data directory.
const DIR: &str = "copies";

/// A bucket fills one cache line. Its newest slot comes first.
const WAYS: usize = 4;
type Bucket = [Slot; WAYS];

/// 80 bits of a hash, the lower 32 of the position of its entry, and 16 of its time. Zero is an empty slot.
type Slot = u128;
const TIME_BITS: u32 = u16::BITS;
const HASH_SHIFT: u32 = TIME_BITS + u32::BITS;
/// The unit of a slot's time, which thus repeats after 682 days.
const TICK_SECONDS: u64 = 15 * 60;

/// The records of one signal that were stored recently.
#[derive(Debug)]
pub(crate) struct RecordCopies {
    /// Empty until the first record with an id.
    buckets: Vec<Bucket>,
    bucket_count: usize,
    /// The position behind the last entry that has added a slot.
    end: u64,
}

impl RecordCopies {
    /// An empty table. Its pages take no memory until they are used.
    pub(crate) fn new(budget_bytes: u64) -> RecordCopies {
        let bytes = (budget_bytes / COPIES_SHARE_OF_BUDGET).min(COPIES_BYTES_MAX);
        let bucket_count = (usize::try_from(bytes).unwrap_or(0) / size_of::<Bucket>()).max(1);
        RecordCopies { buckets: Vec::new(), bucket_count, end: 0 }
    }

    /// Remembers the records of an entry, and returns the rows of those that came within [`COPIES_WINDOW`] before,
    /// in the entry at `since` or a later one.
    #[expect(clippy::cast_possible_truncation, reason = "a slot keeps the lower bits of a time and of a position")]
    pub(crate) fn note(
        &mut self,
        fingerprints: &[Fingerprint],
        position: u64,
        since: u64,
        received: Timestamp,
    ) -> Vec<usize> {
        let tick = (received.0.unsigned_abs() / 1_000_000_000 / TICK_SECONDS) as u16;
        let origin = u128::from(position as u32) << TIME_BITS | u128::from(tick);
        let mut rows = Vec::new();
        for Fingerprint { row, hash } in fingerprints {
            let slot = hash >> HASH_SHIFT << HASH_SHIFT | origin;
            let is_copy = |known: &Slot| is_repeat(*known, slot) && position_of(*known, position + 1) >= since;
            if self.bucket(slot).iter().any(is_copy) {
                rows.push(*row);
            } else {
                self.insert(slot, position);
            }
        }
        rows
    }

    fn slot_count(&self) -> usize {
        self.bucket_count * WAYS
    }

    fn insert(&mut self, slot: Slot, position: u64) {
        let bucket = self.bucket(slot);
        bucket.rotate_right(1);
        bucket[0] = slot;
        self.end = self.end.max(position + 1);
    }

    #[expect(clippy::cast_possible_truncation, reason = "the product is below the number of buckets")]
    fn bucket(&mut self, slot: Slot) -> &mut Bucket {
        if self.buckets.is_empty() {
            self.buckets = vec![[0; WAYS]; self.bucket_count];
        }
        &mut self.buckets[(((slot >> 64) * self.bucket_count as u128) >> 64) as usize]
    }

    /// The slots of the entries at these positions. Within a bucket, the oldest comes first.
    fn slots_within(&self, positions: Range<u64>) -> impl Iterator<Item = Slot> {
        let slots = self.buckets.iter().flat_map(|bucket| bucket.iter().rev().copied());
        slots.filter(move |slot| *slot != 0 && positions.contains(&position_of(*slot, self.end)))
    }
}

/// True for slots with the same hash, whose times are within [`COPIES_WINDOW`].
#[expect(clippy::cast_possible_truncation, reason = "the lowest bits of a slot are its time")]
fn is_repeat(known: Slot, new: Slot) -> bool {
    let ticks = (known as u16).wrapping_sub(new as u16).cast_signed().unsigned_abs();
    (known ^ new) >> HASH_SHIFT == 0 && u64::from(ticks) * TICK_SECONDS <= COPIES_WINDOW.as_secs()
}

/// The position of a slot's entry, given a position behind it.
#[expect(clippy::cast_possible_truncation, reason = "a slot keeps the lower bits of a position")]
fn position_of(slot: Slot, end: u64) -> u64 {
    let distance = (end as u32).wrapping_sub((slot >> TIME_BITS) as u32);
    end.saturating_sub(u64::from(distance))
}

#[cfg(test)]
mod tests;

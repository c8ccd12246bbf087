//! Recognises spans that are sent again, by a 64-bit fingerprint.
//!
//! There are two generations. The older is dropped when the newer is [`REPEAT_WINDOW`] old or has used up its memory, so at a high
//! rate of spans the window is shorter.

use crate::limits::{REPEAT_WINDOW, REPEATS_MIN, REPEATS_SHARE_OF_CAPACITY};
use crate::table::PassThroughHasher;
use basics::Timestamp;
use model::DecodedRecords;
use std::collections::HashSet;
use std::hash::BuildHasherDefault;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The memory of a fingerprint, with its share of the set's free space.
const FINGERPRINT_BYTES: u64 = 11;

type Fingerprints = HashSet<u64, BuildHasherDefault<PassThroughHasher>>;

/// The spans that came recently.
#[derive(Debug, Default)]
pub(crate) struct Repeats {
    newer: Fingerprints,
    older: Fingerprints,
    /// When the newer generation began, and when it last grew.
    times: Option<(Timestamp, Timestamp)>,
}

impl Repeats {
    pub(crate) fn bytes(&self) -> u64 {
        (self.newer.capacity() + self.older.capacity()) as u64 * FINGERPRINT_BYTES
    }

    /// Drops the generations that have expired.
    pub(crate) fn expire(&mut self, now: Timestamp) {
        let oldest = now.saturating_sub(REPEAT_WINDOW);
        match self.times {
            Some((_, last)) if last < oldest => *self = Repeats::default(),
            Some((since, _)) if since < oldest => self.rotate(now),
            Some(_) | None => {}
        }
    }

    /// Remembers the spans of a request, and returns for each whether it is new. `available_bytes` are free for series and for this.
    pub(crate) fn note(
        &mut self,
        batch: &DecodedRecords,
        seed: u64,
        available_bytes: u64,
        now: Timestamp,
    ) -> Vec<bool> {
        self.expire(now);
        self.times = Some((self.times.map_or(now, |(since, _)| since), now));
        let most = (available_bytes + self.bytes()) / REPEATS_SHARE_OF_CAPACITY / FINGERPRINT_BYTES;
        (0..batch.len()).map(|row| self.insert_span(batch, seed, most, now, row)).collect()
    }

    /// Remembers a span and returns whether it is new. A span without an id always is.
    fn insert_span(&mut self, batch: &DecodedRecords, seed: u64, count_max: u64, now: Timestamp, row: usize) -> bool {
        if batch.span_id[row] == [0; 8] {
            return true;
        }
        let mut form = [0; 32];
        form[..16].copy_from_slice(&batch.trace_id[row]);
        form[16..24].copy_from_slice(&batch.span_id[row]);
        form[24..].copy_from_slice(&batch.time_unix_nano[row].to_le_bytes());
        let fingerprint = xxh3_64_with_seed(&form, seed ^ u64::from(batch.spans.kind[row]));
        let length = self.newer.len();
        // A full set doubles.
        if length == self.newer.capacity() && length >= REPEATS_MIN && 2 * length as u64 > count_max {
            self.rotate(now);
        }
        !self.older.contains(&fingerprint) && self.newer.insert(fingerprint)
    }

    fn rotate(&mut self, now: Timestamp) {
        self.older = std::mem::take(&mut self.newer);
        self.times = self.times.map(|(_, last)| (now, last));
    }
}

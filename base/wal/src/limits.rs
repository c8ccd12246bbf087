//! Limits of the write-ahead log, and how they fit together.

use basics::{KIB, MIB};
use std::time::Duration;

/// Batches begin at multiples of this, so that acknowledged bytes are never part of a later page write.
pub const PAGE_BYTES: u64 = 4 * KIB;

/// Largest body of an entry: the biggest request that OTLP recommends to accept, and its header.
pub const ENTRY_BYTES_MAX: u64 = 65 * MIB;

/// Default length of a segment, the smallest thing the log can forget. An idle log takes two of them: one in use and one spare.
pub const SEGMENT_BYTES: u64 = 16 * MIB;

/// Shortest segment that can be asked for: a header, and a few batches of a page each.
pub const SEGMENT_BYTES_MIN: u64 = 8 * PAGE_BYTES;

/// A longer entry gets a segment of its own length, so that ordinary segments hold several entries. Short segments
/// (see [`shared_entry_bytes_max`]) lower it.
pub const SHARED_ENTRY_BYTES_MAX: u64 = 16 * MIB;

/// Bytes of one batch. A batch is all that waits when the previous sync returns; beyond this the first waiters would
/// pay for the last ones.
pub const BATCH_BYTES_MAX: u64 = 4 * MIB;

/// Entries of one batch: what a reader keeps count of, far above what waits in practice.
pub const BATCH_ENTRIES_MAX: usize = 65_536;

/// The writer waits for more entries only if at least this many were recently outstanding at once.
pub(crate) const GATHER_SENDERS_MIN: usize = 8;

/// Longest such wait. A sync costs as much processor time as some fifty small entries, however few it covers.
pub(crate) const GATHER_TIME_MAX: Duration = Duration::from_millis(1);

/// The wait ends when this much is waiting: copying it costs more than the sync.
pub(crate) const GATHER_BYTES_MAX: u64 = 256 * KIB;

/// On average, at most one in this many syncs follows a wait that delayed entries and gained hardly any.
pub(crate) const SYNCS_PER_FUTILE_WAIT: usize = 32;

/// A few such waits may come together, so that a stall of many senders does not end the waiting.
pub(crate) const FUTILE_WAITS_IN_A_ROW_MAX: usize = 4;

/// Default limit of the disk space of live segments.
pub const BUDGET_BYTES: u64 = 4 * 1024 * MIB;

/// Default limit of bodies that wait in memory for their batch. Beyond it appends are refused.
pub const PENDING_BYTES_MAX: u64 = 2 * ENTRY_BYTES_MAX;

/// Limit of entries that wait in memory: bounds the queue for bodies of no length.
pub const PENDING_ENTRIES_MAX: usize = 65_536;

/// Zero-filled segments that are kept ready. The next one is prepared as soon as the writer takes one.
pub const SPARES_PREPARED: usize = 1;

/// Further spares, which trimming has left, are deleted when the writer has begun no segment for this long.
pub(crate) const SURPLUS_SPARES_KEPT_FOR: Duration = Duration::from_secs(10);

/// A damaged place is searched in pieces of this length for the next whole batch.
pub(crate) const SEARCH_BYTES: u64 = MIB;

/// Bytes that one write of zeroes hands over while a spare is prepared. Linux caches the file in pieces of this length,
/// and each commit walks all blocks of the pieces that it touches: with 512 KiB, a commit of 64 KiB costs a tenth more.
pub(crate) const FILL_BYTES: u64 = 64 * KIB;

/// A spare is synced each time this much of it has been filled, so that its flush never delays a commit for long.
pub(crate) const FILL_SYNC_BYTES: u64 = 512 * KIB;

/// Pause after each such sync, unless the writer needs the spare soon. Filled without pauses and in larger pieces, a segment takes a
/// processor and the disk for 80 ms, and commits meanwhile wait some 10 ms instead of 1.
pub(crate) const FILL_PAUSE: Duration = Duration::from_millis(1);

/// Bodies up to this length are copied into the batch; longer ones are passed to the write call in place.
pub(crate) const COPIED_SLICE_BYTES_MAX: usize = 8 * 1024;

/// Default pause between two attempts to leave the refusing or read-only state.
pub const PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// How many runs may panic while replaying one segment before replays skip that segment.
pub const REPLAY_ATTEMPTS_MAX: u32 = 3;

/// Segments whose attempts are remembered. One more pushes the oldest out, which is then tried again.
pub(crate) const ATTEMPTS_KEPT_MAX: usize = 8;

const _: () = assert!(BATCH_BYTES_MAX * 4 <= SEGMENT_BYTES);
const _: () = assert!(ENTRY_BYTES_MAX <= PENDING_BYTES_MAX);
const _: () = assert!(ENTRY_BYTES_MAX + PAGE_BYTES < u32::MAX as u64);
const _: () = assert!(SEARCH_BYTES.is_multiple_of(PAGE_BYTES) && FILL_SYNC_BYTES.is_multiple_of(FILL_BYTES));

/// Space that may stay unused at the end of a segment. With more, the file is truncated so that the empty space does
/// not count against the budget; such a file is removed, not reused, when it is trimmed.
pub(crate) fn unused_bytes_max(segment_bytes: u64) -> u64 {
    segment_bytes / 4
}

/// Longest body that shares a segment of `segment_bytes` with others.
pub(crate) fn shared_entry_bytes_max(segment_bytes: u64) -> u64 {
    SHARED_ENTRY_BYTES_MAX.min(segment_bytes / 4)
}

/// Spares that are kept when trimming frees more than are needed at once: a quarter of the budget, because rewriting
/// a recycled file is cheaper than filling a new one with zeroes.
pub(crate) fn spares_kept_max(segment_bytes: u64, budget_bytes: u64) -> usize {
    let fitting = usize::try_from(budget_bytes / 4 / segment_bytes.max(1)).unwrap_or(usize::MAX);
    fitting.max(SPARES_PREPARED)
}

//! Limits of the engine, with what happens there.

use std::time::Duration;

/// Longest text: `proto-max-bulk-len` of Redis. Whatever would make a longer one is refused.
pub const TEXT_BYTES_MAX: usize = 512 * 1024 * 1024;
/// Longest text that `RESTORE` unpacks. A payload with a longer one is refused, since others wait meanwhile.
pub const UNPACKED_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Databases that a client may select, as in Redis.
pub const DATABASES: usize = 16;
/// Keys that are remembered for tracking clients. Beyond this, another key is invalidated for its clients.
pub const TRACKED_KEYS_MAX: usize = 1_000_000;
/// Memory limit for these keys, capped at an eighth of `cache.memory`. It is enforced in the same way.
pub const TRACKED_BYTES_MAX: usize = 128 * 1024 * 1024;
/// Keys that one expiry sweep examines: about 20 microseconds.
pub const SWEPT_KEYS: usize = 4_096;
/// How often expired keys are looked for.
pub const SWEEP_INTERVAL: Duration = Duration::from_millis(100);
/// Keys that are compared to find one that is seldom used. Five already come close to comparing all.
pub const EVICTION_SAMPLES: usize = 8;
/// Sampling rounds before a list is evicted, and again before new data is refused because nothing can be evicted.
pub const EVICTION_ATTEMPTS: usize = 16;
/// Random elements that may be requested with repetitions. More are refused: a short request would fill the memory.
pub const ELEMENTS_MAX: usize = 1_000_000;
/// What a reply may take beyond the memory of all keys. Only one that repeats values can be longer, and is refused.
pub const REPLY_FRAME_BYTES: u64 = 1024 * 1024;
/// Overhead per argument, beyond its bytes, when memory is reserved for a command.
pub const ARGUMENT_FRAME_BYTES: usize = 128;
/// What leases of missing values may take, and at most a sixteenth of `cache.memory`. At the limit new ones are refused.
pub const LEASES_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Longest pattern of keys or channels. Longer ones are refused: each key is compared with it.
pub const PATTERN_BYTES_MAX: usize = 1024;
/// A value with more elements than this is freed by another thread, and a text with more bytes than
/// [`DISCARDED_BYTES_MIN`]: about a tenth of a millisecond.
pub const DISCARDED_ELEMENTS_MIN: usize = 1_000;
/// See [`DISCARDED_ELEMENTS_MIN`].
pub const DISCARDED_BYTES_MIN: usize = 1024 * 1024;
/// Names of lists and sorted sets that clients pop from, which are never evicted. When more are waited for, no list and no
/// sorted set is.
pub const QUEUE_NAMES_BYTES_MAX: usize = 1024 * 1024;
/// Keys evicted in one turn to return memory to other tenants: about half a millisecond.
pub const PAID_KEYS: usize = 1_000;
/// Memory that subscriptions, watches and blocked commands may use before keys are evicted for them.
pub const NOTED_BYTES_FREE: usize = 1024 * 1024;
/// What a command may take beside its reply before it is reserved.
pub const BORROWED_BYTES_FREE: usize = 64 * 1024;
/// A blocked command that takes more memory (about 40 keys) counts towards the effort of the writes that may wake it.
pub const LARGE_WAIT_BYTES: usize = 8 * 1024;
/// The heaviest value that counts as a lock. A heavier one is evicted like any other.
pub const CLAIM_BYTES_MAX: usize = 320;
/// Memory that each buffer of the journal keeps between turns. More is freed.
pub const JOURNAL_BYTES_KEPT: usize = 64 * 1024;
/// Keys of a database that one step of a rewrite examines: about a millisecond.
pub const COPIED_KEYS: usize = 10_000;
/// Keys of a tenant that are named after damage to the log. Further ones are not.
pub const DAMAGED_KEYS_MAX: usize = 1_000;
/// How far commands that only move data, and scripts that have begun to write, may exceed a full cache, so that workers can drain it. Beyond, they are refused.
pub const MOVED_BYTES_FREE: u64 = 1024 * 1024;
/// Changed keys that are collected for one invalidation in broadcast mode. With more, it is sent at once.
pub(crate) const BROADCAST_BYTES_MAX: usize = 16 << 10;
/// A block of a stream is closed at this many entries or [`STREAM_BLOCK_BYTES`], like a node in Redis.
pub const STREAM_BLOCK_ENTRIES: usize = 100;
/// See [`STREAM_BLOCK_ENTRIES`].
pub const STREAM_BLOCK_BYTES: usize = 4 * 1024;
/// Entries that trimming with `~` removes at most, unless `LIMIT` says otherwise. The next one continues.
pub const STREAM_TRIMMED_ENTRIES: usize = 100 * STREAM_BLOCK_ENTRIES;
/// Longest name of a group or a consumer. A longer one is refused: replies, undo and the log repeat it for each pending entry.
pub const STREAM_NAME_BYTES_MAX: usize = 512;
/// Pending entries that `XAUTOCLAIM` examines for each one that it may return. Its cursor says where it has stopped.
pub const STREAM_CLAIM_ATTEMPTS: usize = 10;
/// The latest expiry time of a field, in milliseconds since 1970, as in Redis. Later ones are refused.
pub const FIELD_TIME_MS_MAX: u64 = (1 << 46) - 1;
/// Expired fields that one sweep removes from a database: about half a millisecond. The next one continues.
pub const SWEPT_FIELDS: usize = 1_000;
/// Allocations and slots that one step of defragmentation visits: about half a millisecond. The next one continues.
pub const DEFRAGMENT_STEP_EFFORT: usize = 40_000;
/// Defragmentation looks at the keys only after this many bytes were freed, and moves them only if that returns as many.
pub const FRAGMENTED_BYTES_MIN: usize = 4 * 1024 * 1024;

/// The expiry time of a key that does not expire.
pub(crate) const NEVER: u64 = u64::MAX;

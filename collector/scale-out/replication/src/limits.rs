//! Limits and intervals of publishing and reading, and how they fit together.

use basics::{KIB, MIB};
use std::time::Duration;

/// The largest object that is read, compressed or not. A larger one counts as damaged.
pub const OBJECT_BYTES_MAX: u64 = bucket::limits::OBJECT_BYTES_MAX;
/// The longest name of a collector.
pub const NAME_BYTES_MAX: usize = 63;
/// The longest path of a side file.
pub const SIDE_PATH_BYTES_MAX: usize = 128;
/// Level 1 takes twice the processor time, and log objects are deleted within hours.
pub(crate) const ZSTD_LEVEL: i32 = -3;
/// At most this much is compressed at a time. It is the window of that level, so more would hardly compress better.
pub(crate) const ZSTD_FRAME_BYTES: usize = 512 << 10;

/// A running collector creates a log object at least this often.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);
/// A collector whose last log object is this old counts as gone.
pub const SILENT_AFTER: Duration = Duration::from_secs(15);
/// While senders wait for the bucket, log objects are at most this far apart, unless `log_interval` is shorter. Each is billed.
pub(crate) const WAITERS_INTERVAL: Duration = Duration::from_millis(100);
/// How often the deadlines of those senders are checked.
pub(crate) const WAITERS_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// A log object takes entries until it has this many bytes. The rest follows at once.
pub(crate) const LOG_BYTES: u64 = 8 * MIB;
/// It takes this many even when the memory budget is used up.
pub(crate) const LOG_BYTES_MIN: u64 = 256 * KIB;
/// Most log objects whose positions are remembered. Further ones are kept as long as the last of these.
pub(crate) const KEPT_OBJECTS_MAX: usize = 65_536;
/// Most runs whose first log object is kept. An older one is deleted like any other.
pub const FENCES_MAX: usize = 1_024;
/// After a pause this long a run checks that its folder still exists.
pub(crate) const LONG_SLEEP: Duration = Duration::from_secs(600);
/// Most starts that a data directory remembers while it cannot reach the bucket.
pub(crate) const STARTS_MAX: usize = 128;
/// A start waits this long to learn whether its name is still its own.
pub(crate) const START_CHECK_TIME_MAX: Duration = Duration::from_secs(2);
/// The pause after a failure, beyond the client's own retries.
pub(crate) const PUBLISH_RETRY_PAUSE: Duration = Duration::from_millis(500);

/// How often the manifests are compared with the state in force.
pub(crate) const FILES_INTERVAL: Duration = Duration::from_millis(100);
/// Parts that are uploaded or fetched at once.
pub(crate) const PARTS_AT_ONCE: usize = 4;
/// Old parts are uploaded for this long between two states, so that new seals are not held up.
pub(crate) const BACKLOG_TIME: Duration = Duration::from_secs(10);
/// The folder is listed for unnamed objects at least this often.
pub(crate) const CLEAN_UP_INTERVAL_MAX: Duration = Duration::from_secs(900);
/// Metrics that were not sealed for this long are made to. With any ingestion they are sealed every ten minutes.
pub(crate) const IDLE_SEAL_AFTER: Duration = Duration::from_secs(1_200);

/// How often a watched collector's next log object is asked for.
pub(crate) const WATCH_INTERVAL: Duration = Duration::from_millis(250);
/// How often a forced adoption tries to be faster than a running collector.
pub(crate) const FENCE_ATTEMPTS_MAX: u32 = 200;
/// Log objects that an adoption reads at once.
pub(crate) const LOG_OBJECTS_AT_ONCE: usize = 8;
/// Most positions without an entry that an adoption fills. More mean a damaged state.
pub(crate) const BLANK_ENTRIES_MAX: u64 = 1 << 24;
/// Evicted files are fetched in pieces of this size.
pub(crate) const FETCH_PIECE_BYTES: u64 = 8 * MIB;

const _: () = assert!(LOG_BYTES + wal::limits::ENTRY_BYTES_MAX <= OBJECT_BYTES_MAX);
const _: () = assert!(3 * HEARTBEAT_INTERVAL.as_secs() <= SILENT_AFTER.as_secs());

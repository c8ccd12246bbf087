//! The intervals and limits of following.

use basics::MIB;
use std::time::Duration;

/// Most collectors that are followed. Beyond that, answers say that not all collectors are known.
pub(super) const PEERS_MAX: usize = 256;
/// How often the collectors are listed.
pub(super) const LIST_INTERVAL: Duration = Duration::from_secs(3);
/// The collectors count as unknown when the last list is older than this.
pub(super) const LIST_AGE_MAX: Duration = Duration::from_secs(8);
/// How often the passing of time is checked for what answers lack, and second copies are hidden.
pub(super) const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// The pause between requests for the next log object of a running collector. With the owner's interval of 250 ms and a few
/// calls to the bucket, a record is seen well within a second.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(350);
/// The same for a collector that has stopped or is silent.
pub(super) const SLOW_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The pause after a failure.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// A replica counts as behind when it has not been at the end of its log for this long.
pub(super) const LAG_MAX: Duration = Duration::from_secs(4);
/// A heartbeat comes every 5 s. After this long without one, the follower checks that it has not lost its place in the log.
pub(super) const HEARTBEAT_LATE: Duration = Duration::from_secs(7);
/// It checks again at this interval while the silence lasts.
pub(super) const RECHECK_INTERVAL: Duration = Duration::from_secs(120);
/// A collector counts as silent when its newest log object is this old.
pub(super) const SILENT_AFTER: Duration = Duration::from_secs(15);

/// Most log objects of one collector that are fetched at once.
pub(super) const READ_AHEAD_OBJECTS_MAX: u64 = 32;
/// Most bytes of them besides the first. A larger object waits until it is the first.
pub(super) const READ_AHEAD_BYTES_MAX: u64 = 16 * MIB;
/// Most side files that are fetched at once.
pub(super) const SIDE_FILE_READS_MAX: usize = 8;

/// The heads of all replicas get this share of the memory budget. Following pauses when it is used up.
pub(super) const REPLICAS_SHARE_OF_BUDGET: u64 = 4;
/// Following also pauses when less than this share of the memory for ingestion is free. Senders are held back below a fifth.
pub(super) const SPARED_SHARE_OF_INGESTION: u64 = 4;

const _: () = assert!(SLOW_POLL_INTERVAL.as_millis() * 2 <= LAG_MAX.as_millis());
const _: () = assert!(LIST_INTERVAL.as_millis() * 2 <= LIST_AGE_MAX.as_millis());

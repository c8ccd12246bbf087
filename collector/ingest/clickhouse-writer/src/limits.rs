//! The intervals and limits of the writer.

use std::time::Duration;

/// Records are gathered this long, unless an insert is full sooner. ClickHouse makes a part of each insert.
pub(crate) const INSERT_INTERVAL: Duration = Duration::from_millis(700);
/// An insert is also sent when it takes one part in this many of the memory for ingestion.
pub(crate) const INSERT_SHARE_OF_BUDGET: u64 = 8;
/// The pause after the first failure, and the longest one. There is no last attempt.
pub(crate) const RETRY_PAUSE: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(3));
/// A lasting failure is logged this often.
pub(crate) const LOG_INTERVAL: Duration = Duration::from_secs(30);
/// How often the commits of all collectors are read.
pub(crate) const REFRESH_INTERVAL: Duration = Duration::from_millis(500);
/// How often a collector says how far it has come, and reads that of the others.
pub(crate) const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
/// Results say that a collector's records may be missing when they are this late. Clocks must agree to half of it.
pub(crate) const OVERDUE: Duration = Duration::from_secs(10);
/// The longest saved commit.
pub(crate) const COMMIT_BYTES_MAX: u64 = 1 << 20;
/// Descriptions of metrics that are in use are published again, and all are read anew, this often.
pub(crate) const DESCRIPTIONS_INTERVAL: Duration = Duration::from_secs(3_600);
/// The writer keeps a stored batch of samples in memory until queries find it in ClickHouse, and at most this long.
pub(crate) const SHOWN_WITHIN: Duration = Duration::from_secs(10);
/// A move commits after the part with which it has this many records. An interrupted one repeats what came after.
pub(crate) const MOVE_STEP_RECORDS: u64 = 20_000_000;
/// It encodes this many records at a time.
pub(crate) const MOVE_SLICE_RECORDS: usize = 2_048;
/// How often the spans that waiting calls lack are looked up.
pub(crate) const PAIRING_INTERVAL: Duration = Duration::from_secs(2);
/// The lookups of a tenant are given up when together they take longer.
pub(crate) const PAIRING_TIMEOUT: Duration = Duration::from_secs(8);
/// The lookups of this many tenants run at the same time.
pub(crate) const PAIRING_TASKS: u32 = 4;

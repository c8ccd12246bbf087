//! The intervals and limits of the writer.

use std::time::Duration;

/// Records are gathered this long, unless an insert is full sooner. ClickHouse makes a part of each insert. A lower
/// value makes more parts to merge. A higher one delays visibility on other collectors, for which the benchmark's goal
/// is two seconds, including `REFRESH_INTERVAL`.
pub(crate) const INSERT_INTERVAL: Duration = Duration::from_millis(700);
/// An insert is also sent when its memory reaches the ingestion budget divided by this number. It holds that memory
/// throughout an outage, while new requests need the rest.
pub(crate) const INSERT_SHARE_OF_BUDGET: u64 = 8;
/// The pause after the first failure, and the longest one. There is no last attempt.
pub(crate) const RETRY_PAUSE: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(3));
/// A lasting failure is logged this often.
pub(crate) const LOG_INTERVAL: Duration = Duration::from_secs(30);
/// A query first has the commits read again if they are older. New records and deletes take up to this long to show after their
/// commit.
pub(crate) const REFRESH_INTERVAL: Duration = Duration::from_millis(500);
/// It waits at most this long for that read, and then runs with the earlier commits.
pub(crate) const REFRESH_WAIT_MAX: Duration = Duration::from_secs(1);
/// How often all small tables are read. A change of a shared document takes up to this long to reach another collector.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// The same while a collector is overdue or about to be, so that results name it neither too early nor for too long. Such a collector
/// also publishes its heartbeat this often.
pub(crate) const SHORT_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The short interval also applies after a collector has stored this many samples between two polls. They stay in memory until the next.
pub(crate) const SAMPLES_PER_POLL_MAX: u64 = 10_000;
/// How often a collector publishes the time until which its data is complete. Leases are renewed by writes of their own if this
/// reaches five seconds.
pub(crate) const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(4);
/// Results say that a collector's records may be missing when they are this late. Clocks must agree to half of it. The
/// other half must cover the normal age of a heartbeat that was just read: the intervals of inserts and of heartbeats.
pub(crate) const OVERDUE: Duration = Duration::from_secs(10);
const _: () = assert!(2 * (INSERT_INTERVAL.as_millis() + HEARTBEAT_INTERVAL.as_millis()) <= OVERDUE.as_millis());
/// The longest saved commit. A commit has one row for each tenant of its insert.
pub(crate) const COMMIT_BYTES_MAX: u64 = 1 << 20;
/// How often new descriptions of metrics are published, and read if there are any.
pub(crate) const NEW_DESCRIPTIONS_INTERVAL: Duration = Duration::from_secs(3);
/// Descriptions of metrics that are in use are published again, and all are read anew, this often. ClickHouse expires a
/// description a day after it was last published, so this must stay well below a day.
pub(crate) const DESCRIPTIONS_INTERVAL: Duration = Duration::from_secs(3_600);
/// The writer keeps a stored batch of samples in memory until queries find it in ClickHouse, and at most this long.
pub(crate) const SHOWN_WITHIN: Duration = Duration::from_secs(10);
/// A move commits after the part with which it has this many records. An interrupted one repeats what came after.
pub(crate) const MOVE_STEP_RECORDS: u64 = 20_000_000;
/// It encodes this many records at a time.
pub(crate) const MOVE_SLICE_RECORDS: usize = 2_048;
/// How often the spans that waiting calls lack are looked up. A call waits 15 seconds for its other span, so it gets
/// several lookups.
pub(crate) const PAIRING_INTERVAL: Duration = Duration::from_secs(2);
/// The lookups of a tenant are given up when together they take longer.
pub(crate) const PAIRING_TIMEOUT: Duration = Duration::from_secs(8);
/// The lookups of this many tenants run at the same time.
pub(crate) const PAIRING_TASKS: u32 = 4;
/// How often the rollups are updated, unless they have a backlog. Queries read the records of up to this much more time.
pub(crate) const ROLLUP_INTERVAL: Duration = Duration::from_secs(30);
/// ClickHouse ends a read for such an update after this time.
pub(crate) const ROLLUP_READ_TIMEOUT: Duration = Duration::from_secs(300);

/// How often the senders of spans are looked up. A gateway's access log may count beside its spans for that long.
pub(crate) const TRACED_SERVICES_INTERVAL: Duration = Duration::from_secs(5);
/// The same for tenants that have sent no access log. Admission forgets a sender of spans after 15 minutes.
pub(crate) const ALL_TRACED_SERVICES_INTERVAL: Duration = Duration::from_mins(10);

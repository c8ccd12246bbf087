//! Limits of the store in ClickHouse, and what happens at them.

use basics::{KIB, MIB};
use std::time::Duration;

/// A connection that takes longer fails.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Idle connections that are kept.
pub(crate) const IDLE_CONNECTIONS_MAX: usize = 8;
/// An insert or a statement about the schema that takes longer fails.
pub(crate) const WRITE_TIMEOUT: Duration = Duration::from_secs(60);
/// A read of the small tables that takes longer fails.
pub(crate) const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
/// A read of the small tables with a longer response fails.
pub(crate) const LOOKUP_BYTES_MAX: u64 = 64 * MIB;
/// A longer error message of ClickHouse is cut.
pub(crate) const ERROR_BYTES_MAX: usize = 600;
/// How often a query that waits for ClickHouse checks its deadline and its caller.
pub(crate) const WATCH_INTERVAL: Duration = Duration::from_millis(20);
/// Results are marked as incomplete when the commits were last read longer ago.
pub(crate) const COMMITS_AGE_MAX: Duration = Duration::from_secs(5);
/// Failed reads are logged at most this often.
pub(crate) const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// An insert is full with this many bytes of rows, before compression.
pub(crate) const INSERT_BYTES: u64 = 16 * MIB;
/// It is also full with this many tenants, so that its commit stays small.
pub(crate) const INSERT_TENANTS_MAX: usize = 256;
/// A writer waits this long for a collector that has claimed one of its requests, and then stores its own copy.
pub(crate) const CLAIM_WAIT: Duration = Duration::from_secs(6);
/// How often it checks meanwhile.
pub(crate) const CLAIM_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A writer forgets which streams it has stored when it knows this many, and stores them again.
pub(crate) const KNOWN_STREAMS_MAX: usize = 200_000;

/// Most streams that are listed for a range. With more, conditions on streams stay out of the SQL.
pub(crate) const LISTED_STREAMS_MAX: usize = 50_000;
/// Most such lists that a snapshot remembers. Further ones are fetched each time.
pub(crate) const STREAM_LISTS_MAX: usize = 8;
/// The cache of streams is emptied when their texts have this size.
pub(crate) const CACHED_STREAMS_BYTES_MAX: u64 = 8 * MIB;
/// Most streams in one parameter, which ClickHouse limits to 128 KiB.
pub(crate) const STREAMS_PER_PARAMETER_MAX: usize = 4_000;
/// Most words of a term that are looked for: the longest ones.
pub(crate) const TERM_WORDS_MAX: usize = 8;
/// A filter with more parameters, a longer parameter or longer SQL stays out of the statement.
pub(crate) const PARAMETERS_MAX: usize = 500;
pub(crate) const PARAMETER_BYTES_MAX: u64 = 120 * KIB;
pub(crate) const CONDITION_BYTES_MAX: u64 = 64 * KIB;

/// Counts are read and passed on in portions of about this size.
pub(crate) const PORTION_BYTES: u64 = 512 * KIB;
/// With more groups, records are fetched instead of counted.
pub(crate) const GROUPS_MAX: usize = 500_000;
/// The same for groups by pattern, since a statement then names a record of each.
pub(crate) const PATTERNS_MAX: usize = 100_000;
/// The longest spans of some traces are looked for among this many spans for each trace.
pub(crate) const SPANS_PER_SLOW_TRACE: usize = 50;
/// Most deletes of one tenant and signal whose data has not expired. Further ones are refused.
pub(crate) const DELETES_MAX: usize = 4_000;
/// A read holds the ids of all deleted data in its range. A delete is refused unless a read has this much memory for each.
pub(crate) const DELETED_ID_BYTES: u64 = 256;
/// A lookup of other collectors' spans fetches at most this many. The next one fetches further ones.
pub(crate) const REMOTE_SPANS_MAX: usize = 100_000;
/// Most 64-bit numbers in one parameter.
pub(crate) const NUMBERS_PER_PARAMETER_MAX: usize = 4_000;

/// A writer forgets which series it has stored when it knows this many, and stores them again.
pub(crate) const KNOWN_SERIES_MAX: usize = 1_800_000;
/// Most series whose samples are fetched at once. Fewer are taken for a long range.
pub(crate) const SERIES_PER_READ_MAX: usize = 2_000;
/// Such a read aims at this many samples, if a series has one every 15 seconds.
pub(crate) const SAMPLES_PER_READ: i64 = 200_000;
/// A longer response is dropped, and fewer series are fetched.
pub(crate) const SAMPLES_BYTES_MAX: u64 = 16 * MIB;
/// A longer list of series fails its query.
pub(crate) const SERIES_BYTES_MAX: u64 = 256 * MIB;
/// ClickHouse ends a read of series after this time. The deadline of the query ends it sooner, by closing the connection.
pub(crate) const SERIES_TIMEOUT: Duration = Duration::from_secs(600);

/// The versions of all shared documents are read at most this often.
pub(crate) const VERSIONS_AGE_MAX: Duration = Duration::from_millis(700);
/// A document keeps this many versions.
pub(crate) const VERSIONS_KEPT: u64 = 32;

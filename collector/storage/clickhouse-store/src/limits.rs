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
/// A writer forgets which streams it has stored when it knows this many, and stores them again.
pub(crate) const KNOWN_STREAMS_MAX: usize = 200_000;

/// Most streams that are listed for a range. With more, conditions on streams stay out of the SQL.
pub(crate) const LISTED_STREAMS_MAX: usize = 50_000;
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

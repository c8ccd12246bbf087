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
/// Results are marked as incomplete when the commits were last read longer ago. The commits are read every three seconds, and
/// before a query. A lower value would mark results after a single slow read, and a higher one would hide an outage for longer.
pub(crate) const COMMITS_AGE_MAX: Duration = Duration::from_secs(5);
/// In a cluster, the commits are read from all shards at least this often, and otherwise from one server. It equals `COMMITS_AGE_MAX`, so a server
/// that has stopped getting commits hides them no longer than an outage would.
pub(crate) const ALL_COPIES_INTERVAL: Duration = COMMITS_AGE_MAX;
/// Failed reads are logged at most this often.
pub(crate) const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// An insert is full with this many bytes of rows, before compression. A lower value makes more parts for ClickHouse to
/// merge. A higher one holds more memory until the insert has succeeded.
pub(crate) const INSERT_BYTES: u64 = 16 * MIB;
/// Inserts are not split into smaller requests than this, whatever a proxy refuses.
pub(crate) const REQUEST_BYTES_MIN: usize = 16 * 1024;
/// It is also full with this many tenants, so that its commit stays small.
pub(crate) const INSERT_TENANTS_MAX: usize = 256;
/// A writer asks before an insert which streams and series are stored. It continues without the answer after this time.
pub(crate) const CHECK_TIMEOUT: Duration = Duration::from_secs(1);
/// It asks for one recent series for each remainder of their ids by this number. That covers each of 2, 3, 4, 6, 8 or 12 shards.
pub(crate) const WITNESS_COUNT: u64 = 24;
/// A writer waits this long for a collector that has claimed one of its requests, and then stores its own copy. With a
/// lower value, a request is stored twice whenever the other collector is that slow to commit. With a higher one, the
/// claim of a crashed collector delays this writer for longer, and after ten seconds its records count as overdue.
pub(crate) const CLAIM_WAIT: Duration = Duration::from_secs(6);
/// How often a waiting writer reads the claims and the commits again.
pub(crate) const CLAIM_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// With this many streams in a range, a condition names resources or scopes instead, and ClickHouse finds their streams.
pub(crate) const NAMED_STREAMS_MAX: usize = 2_000;
/// Most streams, resources or scopes that are listed for a range. With more, conditions on them stay out of the SQL.
pub(crate) const LISTED_STREAMS_MAX: usize = 50_000;
/// Most such lists that a snapshot remembers. Further ones are fetched each time.
pub(crate) const STREAM_LISTS_MAX: usize = 32;
/// The cache of streams is emptied when their texts have this size.
pub(crate) const CACHED_STREAMS_BYTES_MAX: u64 = 8 * MIB;
/// Most streams in one parameter, which ClickHouse limits to 128 KiB.
pub(crate) const STREAMS_PER_PARAMETER_MAX: usize = 4_000;
/// Most words of a term that are looked for: the longest ones.
pub(crate) const TERM_WORDS_MAX: usize = 8;
/// A filter with more parameters stays out of the statement.
pub(crate) const PARAMETERS_MAX: usize = 500;
/// A filter with a longer parameter stays out of the statement. ClickHouse limits one to 128 KiB.
pub(crate) const PARAMETER_BYTES_MAX: u64 = 120 * KIB;
/// If the attribute keys that a scan reads are longer together, it fetches all attributes. Their escaped paths must fit into a parameter.
pub(crate) const PROJECTED_KEY_BYTES_MAX: usize = 1_024;
/// A filter with longer SQL stays out of the statement.
pub(crate) const CONDITION_BYTES_MAX: u64 = 64 * KIB;
/// With a longer statement, records are fetched instead of aggregated. ClickHouse limits one to 256 KiB.
pub(crate) const STATEMENT_BYTES_MAX: u64 = 200 * KIB;
/// A regular expression with more elements, once its repetitions are written out, stays out of the statement. RE2 refuses more than
/// 1,000 repetitions.
pub(crate) const PATTERN_ELEMENTS_MAX: u32 = 1_000;
/// A class of characters with more ranges, such as `\w`, is reduced to ASCII, Latin letters, Hangul and common symbols. Other texts are then tested here.
pub(crate) const CLASS_RANGES_MAX: usize = 16;
/// A group with more numbers than this returns them rounded and counted, instead of one by one.
pub(crate) const EXACT_VALUES_MAX: usize = 4_096;
/// A longer row of a summary ends its query.
pub(crate) const SUMMARY_ROW_BYTES_MAX: u64 = 64 * MIB;

/// The last bytes of an unfinished response may be an error, which ClickHouse limits to 16 KiB.
pub(crate) const ERROR_MARGIN_BYTES: usize = 32 * 1024;
/// Counts are read and passed on in portions of about this size.
pub(crate) const PORTION_BYTES: u64 = 512 * KIB;
/// With more groups, records are fetched instead of counted.
pub(crate) const GROUPS_MAX: usize = 500_000;
/// The same for groups by pattern, since a statement then names a record of each.
pub(crate) const PATTERNS_MAX: usize = 100_000;
/// The longest spans of some traces are looked for among this many spans for each trace. If those belong to too few
/// traces, no threshold is found, and the scan fetches all matches.
pub(crate) const SPANS_PER_SLOW_TRACE: usize = 50;
/// Most deletes of one tenant and signal whose data has not expired. Further ones are refused. A read names all deletes
/// of its range in one parameter, so this must not exceed `NUMBERS_PER_PARAMETER_MAX`.
pub(crate) const DELETES_MAX: usize = 4_000;
/// A read holds the ids of all deleted data in its range. A delete is refused unless a read has this much memory for each.
pub(crate) const DELETED_ID_BYTES: u64 = 256;
/// A lookup of other collectors' spans fetches at most this many. The next one fetches further ones.
pub(crate) const REMOTE_SPANS_MAX: usize = 100_000;
/// Most 64-bit numbers in one parameter. At up to 21 bytes each they take 84,000 bytes, within the 128 KiB that
/// ClickHouse allows.
pub(crate) const NUMBERS_PER_PARAMETER_MAX: usize = 4_000;

/// A writer forgets which series it has stored when it knows this many, and stores them again. A series counts once for
/// each hour and kind. With more active series than this, labels are written with most inserts.
pub(crate) const KNOWN_SERIES_MAX: usize = 1_800_000;
/// Most series whose samples one statement selects. Their ids stay below the megabyte that proxies commonly allow.
pub(crate) const SERIES_PER_LOAD_MAX: usize = 32_000;
/// Such a statement aims at this many samples, if a series has one every 15 seconds. Each further one reads its metrics again.
pub(crate) const SAMPLES_PER_LOAD: u64 = 2_500_000;
/// From this step on, ClickHouse picks the newest sample of each step for an instant selector. Shorter steps have too few samples.
pub(crate) const THINNED_STEP_MS_MIN: i64 = 120_000;
/// Once its series take this much compressed, the rest of its response is dropped.
pub(crate) const LOAD_BYTES_MAX: u64 = 16 * MIB;
/// A snapshot keeps this much of such series, outside the query's memory. Those that were used longest ago are loaded again if needed.
pub(crate) const LOADS_BYTES_MAX: u64 = 40 * MIB;
/// After this many selections without a series, a snapshot lists the names of all metrics once. Findings try dozens of names.
pub(crate) const MISSES_MAX: usize = 4;
/// Later snapshots use that list while the tenant has no new samples, unless it is larger.
pub(crate) const SHARED_NAMES_BYTES_MAX: u64 = 128 * KIB;
/// With the lists of this many tenants, all are forgotten.
pub(crate) const SHARED_NAME_LISTS_MAX: usize = 64;
/// A longer list of series fails its query.
pub(crate) const SERIES_BYTES_MAX: u64 = 256 * MIB;
/// ClickHouse ends a read of series after this time. The deadline of the query ends it sooner, by closing the connection.
pub(crate) const SERIES_TIMEOUT: Duration = Duration::from_secs(600);

/// The versions of all shared documents are read at most this often. This is also the longest time for which a refresh
/// can miss another collector's change.
pub(crate) const VERSIONS_AGE_MAX: Duration = Duration::from_millis(700);
/// The versions from a read of all small tables count for this long. After that, the documents are read by themselves.
pub(crate) const POLLED_VERSIONS_AGE_MAX: Duration = COMMITS_AGE_MAX;
/// A document keeps this many versions. A writer must find its own version when it reads it back, even if others have
/// followed. The sorting key of the table `documents` has the same number.
pub(crate) const VERSIONS_KEPT: u64 = 32;

/// A minute is rolled up this long after its end. Exporters deliver within this time, and later records cost further rows.
pub(crate) const ROLLUP_DELAY: Duration = Duration::from_secs(15);
/// One statement rolls up whole minutes, until they have this many records.
pub(crate) const STEP_RECORDS: u64 = 300_000;
/// A step with up to this many records runs on one thread of each server, which takes a few seconds.
pub(crate) const SINGLE_THREAD_RECORDS_MAX: u64 = 600_000;
/// A step sorts the durations of its spans if a statement has this much memory for each. Otherwise it counts them in maps, which is slower.
pub(crate) const SORTED_DURATION_BYTES: u64 = 256;
/// Such a statement, or one of a migration, fails if it takes longer.
pub(crate) const ROLLUP_TIMEOUT: Duration = Duration::from_secs(900);
/// The rollups of all tenants are checked against their records this often, also without new commits.
pub(crate) const RECHECK_INTERVAL: Duration = Duration::from_secs(300);
/// Rows are counted again after this many times the duration of the last census. That matters only while `DELETE FROM` has masked rows.
pub(crate) const CENSUS_PAUSE_FACTOR: u32 = 200;
/// That pause is no longer than this, even after a census that has waited for a dead server.
pub(crate) const CENSUS_PAUSE_MAX: Duration = Duration::from_secs(3_600);
/// An audit that has counted records of a day waits a second for each this many before it counts again: about an hour for a billion.
pub(crate) const AUDITED_RECORDS_PER_SECOND: u64 = 250_000;
/// An audit leaves out what expires within this time, because ClickHouse might remove it between two statements.
pub(crate) const EXPIRY_MARGIN: Duration = Duration::from_secs(600);
/// A tenant is quiet if no step is due, and its pending records have grown by less than the threshold of a step divided by this.
pub(crate) const QUIET_GROWTH_DIVISOR: u64 = 20;
/// The new commits of a quiet tenant wait this long.
pub(crate) const QUIET_PAUSE: Duration = Duration::from_secs(150);
/// A day that is up to date gets its next step after this time. Otherwise steady late records would keep older days from being built.
pub(crate) const STEP_PAUSE: Duration = Duration::from_secs(20);
/// A step that takes longer is not published. Sweeps are twice as far apart.
pub(crate) const STEP_AGE_MAX: Duration = Duration::from_secs(1_800);
/// Most runs that one sweep removes. Their list is part of a URL.
pub(crate) const SWEPT_RUNS_MAX: usize = 200;
/// If the records of a day have more attribute keys, its rollups serve no query that names an attribute of records.
pub(crate) const ATTRIBUTE_KEYS_MAX: usize = 4_000;
/// With more streams outside the largest group, each stream gets rows of its own. Their list stays below a megabyte.
pub(crate) const GROUPED_STREAMS_MAX: usize = 20_000;
/// Most separate ranges for which a query reads rollups: the longest ones. Each takes up to four parameters.
pub(crate) const COVERED_RANGES_MAX: usize = 40;
/// Most minutes that a statement lists. With more, it reads the records of its whole range.
pub(crate) const LISTED_MINUTES_MAX: usize = 8_000;
/// If spans may have begun more minutes before a range, a query first asks in which minutes they did.
pub(crate) const OVERLAP_MINUTES_MAX: u64 = 3;
/// In a shorter range, the index of the records finds a trace sooner than the three statements that look up its minutes.
pub(crate) const TRACE_LOOKUP_RANGE_MIN: Duration = Duration::from_secs(3 * 3_600);
/// The collector parses longer lines for LogQL, because their labels may exceed its limit for one line.
pub(crate) const LABELLED_LINE_BYTES_MAX: u64 = 16 * KIB;
/// It also parses a line whose nested members may have names of more bytes in all. LogQL counts each name twice, against 1 MiB.
pub(crate) const NESTED_NAME_BYTES_MAX: u64 = 400 * KIB;
/// The collector follows longer paths into lists, because ClickHouse copies the path for each member that it looks at.
pub(crate) const WALKED_PATH_BYTES_MAX: usize = 128;
/// With more parsed fields in its groups or its conditions, the records of a query are fetched instead of aggregated.
pub(crate) const DERIVED_FIELDS_MAX: usize = 32;
/// If an aggregation leaves more records in doubt, ClickHouse reads them again in full detail before the rest is fetched.
pub(crate) const DOUBTFUL_RECORDS_MAX: u64 = 100;

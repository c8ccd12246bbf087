//! The limits of requests that several APIs share.

use std::time::Duration;

/// Records in one response when the caller names no limit.
pub const LIMIT_DEFAULT: usize = 100;
/// Most records in one response; more are reached with the cursor.
pub const LIMIT_MAX: usize = 5_000;
/// Most rows in the response of a query with pipes: as many as `top` gives.
pub const ROWS_MAX: usize = 10_000;
/// How far back a search goes when the caller names no time.
pub const SINCE_DEFAULT: Duration = Duration::from_secs(3_600);
/// Largest request body of a search; the query text itself is limited by the language.
pub const BODY_BYTES_MAX: usize = 64 * 1024;
/// The text of a response is written, charged and sent in chunks of this size.
pub const CHUNK_BYTES: usize = 64 * 1024;

/// Maximum number of fields in one response.
pub const FIELDS_MAX: usize = 10_000;
/// Default number of records sampled for fields, which takes a few tenths of a second.
pub const FIELDS_SAMPLE_DEFAULT: usize = 20_000;
/// Most buckets of a trend.
pub const PATTERN_BUCKETS_MAX: u32 = 500;

/// Default number of traces in one response.
pub const TRACES_DEFAULT: usize = 20;
/// Maximum number of traces in one response.
pub const TRACES_MAX: usize = 1_000;
/// Most spans of a trace in one response; of a longer one the oldest are missing, and the response says so.
pub const TRACE_SPANS_MAX: usize = 50_000;

/// Maximum number of findings of each kind in one response.
pub const FINDINGS_MAX: usize = 50;

/// Concurrent tail clients; one more is refused with a hint.
pub const TAIL_CLIENTS_MAX: usize = 64;
/// Tail clients per tenant, so that no tenant takes all slots.
pub const TAIL_CLIENTS_PER_TENANT_MAX: usize = 32;
const _: () = assert!(TAIL_CLIENTS_PER_TENANT_MAX < TAIL_CLIENTS_MAX);
/// How often each tail client polls for new records.
pub(crate) const TAIL_INTERVAL: Duration = Duration::from_millis(200);
/// Longest time for one poll. Records not scanned by then are skipped, and the client is told.
pub(crate) const TAIL_ROUND_MAX: Duration = Duration::from_secs(5);
/// After this much silence a comment is sent, to keep proxies and clients connected.
pub const TAIL_QUIET_MAX: Duration = Duration::from_secs(10);
/// Most records that one poll returns.
pub const TAIL_RECORDS: usize = 500;
/// When more records than this wait for a client, the older ones are left out, and the client is told how many.
pub const TAIL_BACKLOG_RECORDS: usize = 10_000;
/// A chunk of a stream ends after the record that reaches this size.
pub const TAIL_CHUNK_BYTES: usize = 256 * 1024;

/// Exports that are being read; one more is refused with a hint. Each may hold the text of two steps.
pub const EXPORTS_MAX: usize = 64;
/// Exports per tenant, so that no tenant takes all slots.
pub const EXPORTS_PER_TENANT_MAX: usize = 16;
const _: () = assert!(EXPORTS_PER_TENANT_MAX < EXPORTS_MAX);

/// Changes of views, silences and saved rules that wait for the disk, each on a thread; one more is refused with a hint. One tenant has half.
pub(crate) const DISK_CHANGES_MAX: usize = 64;

/// Services that the advice names for one problem.
pub const ADVICE_SERVICES_MAX: usize = 20;

/// Most collectors in the cursor of a live tail; a longer one is refused.
pub(crate) const CURSOR_COLLECTORS_MAX: usize = 1_024;

//! The limits of the native API.

use api_core::limits::{BODY_BYTES_MAX, CHUNK_BYTES};
use std::time::Duration;

/// Rows in the response of a query with pipes when the caller names no limit.
pub(crate) const ROWS_DEFAULT: usize = 1_000;
/// Most buckets of a histogram.
pub(crate) const BUCKETS_MAX: u32 = 10_000;
/// Buckets of a histogram when the caller names none.
pub(crate) const BUCKETS_DEFAULT: u32 = 60;

/// How long a scrape may take; scrapers wait for ten seconds unless told otherwise.
pub(crate) const SCRAPE_TIMEOUT: Duration = Duration::from_secs(30);

/// Default number of fields in one response.
pub(crate) const FIELDS_DEFAULT: usize = 500;
/// Maximum number of records sampled for fields.
pub(crate) const FIELDS_SAMPLE_MAX: usize = 1_000_000;
/// Values of a field when the caller names no limit.
pub(crate) const VALUES_DEFAULT: usize = 10;
/// Default number of patterns in one response. Each has a record and a trend.
pub(crate) const PATTERNS_DEFAULT: usize = 20;
/// Maximum number of patterns in one response.
pub(crate) const PATTERNS_MAX: usize = 500;
/// Buckets of a trend when the caller names none.
pub(crate) const PATTERN_BUCKETS_DEFAULT: u32 = 30;
/// Default number of context records on each side.
pub(crate) const CONTEXT_DEFAULT: usize = 10;
/// Maximum number of context records on each side.
pub(crate) const CONTEXT_MAX: usize = 1_000;

/// Traces that are followed from one to another, in each direction. The response says that there are more.
pub(crate) const LINKED_TRACES_MAX: usize = 10;
/// Most log records that are shown with a trace.
pub(crate) const TRACE_LOGS_MAX: usize = 5_000;

/// Default number of findings of each kind in one response.
pub(crate) const FINDINGS_DEFAULT: usize = 10;

/// Tracked incidents in one response: by default, and at most.
pub(crate) const INCIDENTS_DEFAULT: usize = 50;
pub(crate) const INCIDENTS_MAX: usize = 2_000;

/// Fields of a query that are checked when nothing was found; at most the number of conditions that are counted.
pub(crate) const UNKNOWN_FIELDS_MAX: usize = 8;

/// An export is made in steps. The first has this much text, so that it starts at once, and each next one twice as much as the one before.
pub(crate) const EXPORT_FIRST_STEP_BYTES: usize = CHUNK_BYTES;
/// Longest text of a step, unless memory is short: each step rereads its row groups, and a slow reader keeps one
/// waiting.
pub(crate) const EXPORT_STEP_BYTES_MAX: usize = 2 * 1024 * 1024;
/// How long an export waits for memory before it is cut short.
pub(crate) const EXPORT_MEMORY_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause between two attempts to get that memory.
pub(crate) const EXPORT_PAUSE: Duration = Duration::from_millis(50);

/// Longest name of a saved view, in characters: it must fit on one line of a list.
pub(crate) const VIEW_NAME_CHARS_MAX: usize = 100;
/// Longest address of a saved view. Browsers and proxies take addresses of 8 KiB.
pub(crate) const VIEW_PATH_BYTES_MAX: usize = 8 * 1024;
/// Views of one tenant; one more is refused. A longer list would be unusable.
pub(crate) const VIEWS_PER_TENANT_MAX: usize = 200;
/// The file of all saved views, which is held in memory and written whole with every change.
pub(crate) const VIEWS_BYTES_MAX: usize = 16 * 1024 * 1024;
const _: () = assert!(VIEWS_PER_TENANT_MAX * (VIEW_PATH_BYTES_MAX + 512) < VIEWS_BYTES_MAX / 4);
const _: () = assert!(VIEW_PATH_BYTES_MAX + 512 < BODY_BYTES_MAX);

/// Fields in each list of a comparison, unless the caller says otherwise, and at most.
pub(crate) const DIFFERENCES_DEFAULT: usize = 50;
pub(crate) const DIFFERENCES_MAX: usize = 500;
/// Operations with slow spans that a comparison names.
pub(crate) const SLOW_OPERATIONS_MAX: usize = 6;
/// Buckets of time in which durations are counted, unless the caller says otherwise, and at most.
pub(crate) const DURATION_BUCKETS_DEFAULT: u32 = 120;
pub(crate) const DURATION_BUCKETS_MAX: u32 = 1_000;

/// Most changes in the response of a gate or a diff: the worst. The response says that there are more.
pub(crate) const GATE_CHANGES_MAX: usize = 50;
/// The figures of two sides that are sent for a diff; a longer body is refused.
pub(crate) const DIFF_BODY_BYTES_MAX: usize = 8 << 20;
/// Most steps of one such side; more are refused.
pub(crate) const DIFF_STEPS_MAX: usize = 5_000;

/// Groups of exceptions, or statements, in a response: by default, and at most.
pub(crate) const GROUPS_DEFAULT: usize = 100;
pub(crate) const GROUPS_MAX: usize = 500;
/// Most buckets in the trend of a group of exceptions.
pub(crate) const TREND_BUCKETS: u32 = 30;

/// Hosts, workloads or pods in one list of a response: by default, and at most.
pub(crate) const OBJECTS_DEFAULT: usize = 100;
pub(crate) const OBJECTS_MAX: usize = 1_000;
/// The service of a pod or a host is taken from the records of at most this much of the end of a range.
pub(crate) const PLACEMENT_TIME: Duration = Duration::from_secs(3_600);

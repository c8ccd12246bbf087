//! Limits of a query's text and of its steps. What it reads and holds is bounded by [`model::QueryWatch`] and by `samples_max`.

/// Longest text of a query: long lists of alternatives in a selector, made by a dashboard, have some kilobytes.
pub(crate) const TEXT_BYTES_MAX: usize = 64 * 1024;

/// Deepest nesting of brackets. The parser recurses once for each level.
pub(crate) const NESTING_MAX: usize = 64;

/// Operators and calls in one query: a refused plan may be that deep, and it is dropped by recursion.
pub(crate) const OPERATORS_MAX: usize = 2_000;

/// Levels of a query's tree; a chain of `or` has one for each operator. A level takes a few kilobytes of stack.
pub const LEVELS_MAX: usize = 250;

/// Steps of a query or subquery: a year in steps of 10 seconds. A longer one would hold its limit in one series.
pub(crate) const STEPS_MAX: usize = 4_000_000;

/// Longest duration that a query may name, in milliseconds: a thousand years. Sums of several stay far from the ends of `i64`.
pub(crate) const DURATION_MS_MAX: f64 = 1_000.0 * 365.0 * 86_400_000.0;

/// Farthest time from 1970 that a query may name, in milliseconds.
pub(crate) const TIME_MS_MAX: i64 = 1 << 55;

/// Series of one selector that a thread reads in one go. Fixed, so that sums are made in the same order on any number of threads.
pub(crate) const SERIES_PER_PIECE: usize = 64;

/// Pieces of one selector: each has its own groups while it is read.
pub(crate) const PIECES_MAX: usize = 16;

/// Samples of equal selectors that are kept to be read once. Beyond, each selector reads for itself.
pub(crate) const SHARED_SAMPLES_MAX: usize = 4_000_000;

/// The memory that a source may take to read one series. Beyond, the series is read in slices of time.
pub(crate) const SLICE_BYTES: usize = 8 * 1024 * 1024;
/// A slice that is at most this many ranges long is read whatever it takes.
pub(crate) const RANGES_PER_SLICE_MIN: i64 = 2;

/// Longest name and longest value of a label that a function makes, in bytes: as for those that are sent.
pub(crate) const LABEL_BYTES_MAX: usize = 2 * 1024;

/// Matchers of one selector: each is tried on each series, partly under a lock that writers want.
pub(crate) const MATCHERS_MAX: usize = 128;

/// Largest program that one regular expression may become, and all of a query together. Beyond, the query is refused.
pub(crate) const PATTERN_BYTES_MAX: usize = 1024 * 1024;
/// Added to the limit of an expression for each byte of its text: a dashboard's list of all pods is large, but quick to match.
pub(crate) const PATTERN_BYTES_PER_BYTE: usize = 96;
/// The limit for an expression that captures groups, which takes longer the larger it is.
pub(crate) const CAPTURE_BYTES_MAX: usize = 512 * 1024;
/// See [`PATTERN_BYTES_MAX`].
pub(crate) const PATTERNS_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Capturing groups of an expression: matching takes 32 bytes for each group in each state of the program.
pub(crate) const GROUPS_MAX: usize = 32;
/// The size that an expression is first assumed to need; most are not larger.
pub(crate) const PATTERN_BYTES_USUAL: usize = 32 * 1024;

/// Different warnings, and different infos, that a result carries.
pub(crate) const NOTES_MAX: usize = 100;

const _: () = assert!(PATTERN_BYTES_USUAL < PATTERN_BYTES_MAX && PATTERN_BYTES_MAX < PATTERNS_BYTES_MAX);
const _: () = assert!(SERIES_PER_PIECE * PIECES_MAX >= 1_000);

//! Limits of filters and guards, and what happens at them.

use std::time::Duration;

/// Records that are decided at once. Small enough that the masks of a slice fit the L1 cache and that a filter which
/// matches often stops early, large enough that the columns, not the calls, take the time.
pub const SLICE_RECORDS: usize = 1_024;

/// Work between two checks of the clock and the caller, in bytes of text or comparisons of values. The slowest operator
/// does about 50 per microsecond, so a check comes within two milliseconds, or within the 20 that it needs for one text
/// of 1 MiB.
pub const WORK_PER_CHECK: usize = 64 * 1_024;

/// How often a query yields the processor.
pub(crate) const LET_OTHERS_EVERY: Duration = Duration::from_millis(1);

/// Deepest nesting of a filter. Compiling and evaluating recurse this deep; a deeper filter is refused.
pub const FILTER_DEPTH_MAX: usize = 512;
/// Most conditions of a filter; one more is refused.
pub const FILTER_CONDITIONS_MAX: usize = 4_096;
// The language nests Or, And and Not in each parenthesis, and makes two conditions of a range.
const _: () = assert!(search_lang::limits::DEPTH_MAX * 4 + 4 <= FILTER_DEPTH_MAX);
const _: () = assert!(search_lang::limits::CLAUSES_MAX * 2 <= FILTER_CONDITIONS_MAX);

/// Most buckets of a histogram; more are refused. Twice what the API lets through.
pub const BUCKETS_MAX: u64 = 20_000;

/// With fewer than one candidate in this many records, a text condition reads each candidate instead of the whole
/// column.
pub(crate) const SPARSE_CANDIDATES: usize = 8;

/// A text condition tests all distinct strings of a row group's column, unless they outnumber a slice's candidates by
/// this factor: a row group has 16 slices, and most strings only go through the prefilter.
pub(crate) const DISTINCT_PER_CANDIDATE: usize = 64;
/// Most columns for which a condition caches its results. Each takes one bit per string.
pub(crate) const MEMO_COLUMNS_MAX: usize = 1_024;
/// Up to this many values of a list are looked for one by one, in the index and in the pages of a column. For more, each
/// string is looked up in the list.
pub(crate) const FEW_VALUES_MAX: usize = 16;

/// Most steps of an expression's automaton over the shapes of one part, about ten milliseconds. Beyond that, the
/// messages of a shape are read.
pub(crate) const AUTOMATON_STEPS_MAX: usize = 2 << 20;
/// Most states that are followed at once. An expression that needs more counts parts of the text, which no shape shows.
pub(crate) const AUTOMATON_STATES_MAX: usize = 32;
/// Memory in which an automaton is built.
pub(crate) const AUTOMATON_BYTES_MAX: usize = 1 << 20;

/// Most row groups that a query holds open. Parts of one day overlap, at most a dozen of them when the day is over.
pub const OPEN_GROUPS_MAX: usize = 16;
/// A scan uses at most one worker for this many row groups.
pub(crate) const GROUPS_PER_WORKER: usize = 8;
/// Most distinct statements of a query that are kept for its explanation.
pub(crate) const EXPLAINED_STATEMENTS_MAX: usize = 24;

/// Most attributes of a filter whose records are located before a row group is opened. Further ones are tested on all records.
pub(crate) const LOCATED_KEYS_MAX: usize = 4;
/// So is an attribute with a longer key.
pub(crate) const LOCATED_KEY_BYTES_MAX: usize = 256;

/// Longest name of a field that `parse json` extracts; a field with a longer one stays in the text. A name repeats the keys above it.
pub const PARSED_NAME_BYTES_MAX: usize = 1_024;

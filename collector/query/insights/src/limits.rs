//! Limits of insights, and what happens at them.

use std::time::Duration;

/// Conditions of a query without matches that are examined one by one; further ones are taken together.
pub(crate) const NOTHING_CONDITIONS_MAX: usize = 8;
/// Matches of one condition are counted up to this number.
pub(crate) const NOTHING_COUNT_MAX: usize = 1_000;
/// Time limit for explaining why nothing was found.
pub(crate) const NOTHING_TIME: Duration = Duration::from_secs(2);
/// Records among which near words are looked for: the newest ones.
pub(crate) const NEAR_SAMPLE_RECORDS: usize = 10_000;
/// Near words that are given for one condition.
pub(crate) const NEAR_PER_CONDITION_MAX: usize = 3;

/// Most names of a kind in one tenant's index. Beyond it the names that only the oldest data has are dropped, and
/// responses say so.
pub(crate) const fn names_max(kind: crate::NameKind) -> usize {
    use crate::NameKind::{Field, Metric, Namespace, Operation, Service, Topic, Value};
    match kind {
        Service | Topic | Namespace => 5_000,
        Field => 10_000,
        Operation | Metric | Value => 20_000,
    }
}
/// A longer text is not indexed as a name.
pub const NAME_BYTES_MAX: usize = 256;
/// The limit for the value of a field, where a long text is usually a message.
pub(crate) const VALUE_BYTES_MAX: usize = 128;
/// A longer help text of a metric is cut off.
pub(crate) const HELP_BYTES_MAX: usize = 512;
/// The memory of a name besides its texts: the name, its totals, and its places in the table and the index.
pub(crate) const NAME_ENTRY_BYTES: u64 = 256;
/// The memory of a batch or part in the catalog, besides its names.
pub(crate) const SOURCE_BYTES: u64 = 512;

/// A search starts reading no further batch or part after this time, and says that the index is incomplete.
pub(crate) const NAMES_CATCH_UP_TIME: Duration = Duration::from_millis(300);
/// Listing the history of metrics is given up after this time; the names of the last listing stay.
pub(crate) const HISTORY_TIME: Duration = Duration::from_secs(5);
/// Repeated work is followed by a pause this many times as long.
pub(crate) const PAUSE_PER_WORK: u32 = 10;
/// Longest pause between two builds of an index, and thus the longest wait for a new name.
pub(crate) const INDEX_PAUSE_MAX: Duration = Duration::from_secs(3);
/// Longest pause between two listings of the history of metrics.
pub(crate) const HISTORY_PAUSE_MAX: Duration = Duration::from_secs(60);
/// A build yields to other queries after this many names.
pub(crate) const INDEX_BUILD_STEP: usize = 256;

/// Values are counted in about this many row groups of a part.
pub(crate) const SAMPLED_GROUPS: usize = 4;
/// Bodies and nested attributes are parsed in about this many records of each slice of those row groups.
pub(crate) const SAMPLED_RECORDS_PER_SLICE: usize = 32;
/// Most operations of a service in one batch or part, so that names with ids in them leave room for other services.
pub(crate) const SOURCE_OPERATIONS_MAX: usize = 1_000;
/// Most fields that are counted in one batch or part.
pub(crate) const SOURCE_FIELDS_MAX: usize = 5_000;
/// Most distinct values that are counted in one batch or part; later ones are not candidates.
pub(crate) const SOURCE_VALUES_MAX: usize = 50_000;
/// Most distinct values that are counted for one field.
pub(crate) const FIELD_VALUES_MAX: usize = 1_000;
/// A value is frequent when one in this many records with its field has it.
pub(crate) const FREQUENT_VALUE_ONE_IN: u64 = 200;
/// A value must be seen this often to count as repeated: the id of one request is in several records too.
pub(crate) const VALUE_REPEATS_MIN: u64 = 10;
/// A field with no more values than this keeps all of them, even if none repeats.
pub(crate) const FEW_VALUES: u64 = 8;

/// Records of each side of a comparison that are read; a larger side is sampled, and the result says so.
pub(crate) const COMPARED_RECORDS: usize = 5_000;
/// Most fields of a comparison; further ones are not compared.
pub(crate) const COMPARED_FIELDS_MAX: usize = 2_000;
/// A longer value only counts as present, a longer key not at all, and a longer message by its beginning.
pub(crate) const COMPARED_VALUE_BYTES_MAX: usize = 256;
/// A difference must show in this many traces, or records without a trace.
pub(crate) const EVIDENCE_MIN: usize = 5;
/// Most values of one field that are reported as differences.
pub(crate) const VALUES_PER_FIELD_MAX: usize = 3;
/// Traces of each side that are read whole.
pub(crate) const COMPARED_TRACES: usize = 100;
/// When the traces of a side have more spans than this, fewer traces are read.
pub(crate) const COMPARED_TRACE_SPANS_MAX: usize = 5_000;
/// The spans of those traces are looked for this long before and after the compared spans.
pub(crate) const TRACE_MARGIN: Duration = Duration::from_secs(600);
/// Most steps of traces in a comparison: those that take longest.
pub(crate) const COMPARED_STEPS_MAX: usize = 16;
/// Most operations of a service that one worker examines for slow spans; more mean that names hold ids.
pub(crate) const SLOW_OPERATIONS_COUNTED_MAX: usize = 1_000;

/// Most spans of one side of a gate that are kept; beyond it, whole traces are sampled.
pub(crate) const PROFILE_SPANS_MAX: usize = 200_000;
/// Most steps of one side; further kinds of calls are not compared.
pub(crate) const PROFILE_STEPS_MAX: usize = 2_000;
/// Most messages of each level that are compared: the most frequent.
pub(crate) const PROFILE_MESSAGES_MAX: usize = 200;
/// A call that is nested deeper in its request is not counted.
pub(crate) const PROFILE_NESTING_MAX: usize = 64;
/// A gate looks this far back for the first record of a version.
pub(crate) const GATE_LOOKBACK: Duration = Duration::from_secs(24 * 3_600);
/// A full rollout is compared with this much time before it.
pub(crate) const GATE_BASELINE: Duration = Duration::from_secs(30 * 60);
/// Of a longer time, only the end is judged.
pub(crate) const GATE_JUDGED_MAX: Duration = Duration::from_secs(6 * 3_600);
/// The warm-up that is left out by default: a fifth of the time, and at most this.
pub(crate) const GATE_WARM_UP_MAX: Duration = Duration::from_secs(60);
/// A version still runs if it sent something in the last quarter of the judged time, and at most this long before its end.
pub(crate) const GATE_LAST_PART_MAX: Duration = Duration::from_secs(60);
/// The last seconds are not judged, because their spans are still on their way.
pub(crate) const GATE_SETTLE: Duration = Duration::from_secs(10);
/// Of the parts that are only in the bucket, the index of names reads the newest up to this size, for each tenant and signal.
/// Names that occur only in older ones are not offered.
pub(crate) const NAMES_REMOTE_BYTES_MAX: u64 = 256 << 20;
/// The same limit as a number of parts.
pub(crate) const NAMES_REMOTE_PARTS_MAX: usize = 256;
/// Of the records in a database, the index of names reads this many of the newest, for each tenant and signal.
pub(crate) const NAMES_EXTERNAL_RECORDS_MAX: usize = 20_000;
/// It reads them again when the newest time has advanced by about this much.
pub(crate) const NAMES_EXTERNAL_PERIOD_NANOS: i64 = 10_000_000_000;
/// The graph looks this far before its range for the service that answered at an address where most calls fail.
pub(crate) const ANSWERING_LOOKBACK: Duration = Duration::from_secs(3_600);

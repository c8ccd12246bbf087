//! Limits of comparisons and of the gate, and what happens at them.

use std::time::Duration;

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
pub(crate) const GATE_EVALUATED_MAX: Duration = Duration::from_secs(6 * 3_600);
/// The warm-up that is left out by default: a fifth of the time, and at most this.
pub(crate) const GATE_WARM_UP_MAX: Duration = Duration::from_secs(60);
/// A version still runs if it sent something in the last quarter of the judged time, and at most this long before its end.
pub(crate) const GATE_LAST_PART_MAX: Duration = Duration::from_secs(60);
/// The last seconds are not judged, because their spans are still on their way.
pub(crate) const GATE_SETTLE: Duration = Duration::from_secs(10);

//! What a database has counted in one time slot. The seam returns it, and the counts of spans add it.

use model::TimeRange;

/// The records of a group in one time slot.
#[derive(Debug, Clone)]
pub struct SlotCounts {
    /// From the first one to just after the last one.
    pub times: TimeRange,
    /// How many there are.
    pub records: u64,
    /// Durations in nanoseconds, rounded down, each with its number of spans.
    pub durations: Vec<(i64, u64)>,
    /// The duration and the trace of the example.
    pub example: Option<(i64, [u8; 16])>,
}

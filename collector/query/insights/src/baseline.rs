//! The earlier time that a range is compared with, to tell what is new in it.

use basics::Timestamp;
use model::TimeRange;
use std::time::Duration;

/// A range is compared with at least this much time before it: a fault would soon fill a shorter time, and look normal.
const COMPARED_MIN: Duration = Duration::from_secs(3_600);

/// The start of the time that a range is compared with.
pub fn compared_from(range: TimeRange) -> Timestamp {
    range.start.saturating_sub(range.end.since(range.start).max(COMPARED_MIN))
}

//! The times at which records are dated.

use basics::Timestamp;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

pub(crate) const DAY: Duration = Duration::from_secs(86_400);
/// The time that a day's records cover. A second less than a day, so that rounding takes no record beyond its end.
pub(crate) const SPAN: Duration = Duration::from_secs(86_399);

pub(crate) fn now() -> Timestamp {
    Timestamp(0).saturating_add(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}

/// Midnight in UTC, a day before the last one.
pub(crate) fn yesterday() -> Timestamp {
    day_before(now())
}

fn day_before(now: Timestamp) -> Timestamp {
    let day = i64::try_from(DAY.as_nanos()).expect("a day is short");
    Timestamp((now.0.div_euclid(day) - 1) * day)
}

#[cfg(test)]
mod tests;

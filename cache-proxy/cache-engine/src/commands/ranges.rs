//! Index ranges as many commands take them: both ends are inclusive, and negative indexes count from the end.

use crate::error::CommandError;

/// Converts them to a half-open range within `count` elements, which may be empty.
pub(crate) fn positions(first: i64, last: i64, count: usize) -> (usize, usize) {
    let count = i64::try_from(count).unwrap_or(i64::MAX);
    let from_end = |index: i64| if index < 0 { index.saturating_add(count) } else { index };
    let first = from_end(first).max(0);
    let last = from_end(last).min(count - 1);
    if first > last {
        return (0, 0);
    }
    (usize::try_from(first).unwrap_or(0), usize::try_from(last + 1).unwrap_or(0))
}

/// `LIMIT offset count`: how many to skip, and how many to take at most. A negative offset takes none.
pub(super) fn limit(offset: i64, count: i64) -> (usize, usize) {
    match usize::try_from(offset) {
        Err(_) => (0, 0),
        Ok(offset) => (offset, usize::try_from(count).unwrap_or(usize::MAX)),
    }
}

/// A count that is not below zero.
pub(super) fn positive(number: i64, refusal: &'static str) -> Result<usize, CommandError> {
    usize::try_from(number).map_err(|_| CommandError::other(refusal))
}

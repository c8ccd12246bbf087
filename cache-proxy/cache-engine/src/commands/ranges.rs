//! Index ranges as many commands take them: both ends are inclusive, and negative indexes count from the end.

use crate::error::CommandError;

/// Converts them to a half-open range within `count` elements, which may be empty.
pub(crate) fn positions(first: i64, last: i64, count: usize) -> (usize, usize) {
    let count = i64::try_from(count).unwrap_or(i64::MAX);
    let first = resolve_index(count, first).max(0);
    let last = resolve_index(count, last).min(count - 1);
    if first > last {
        return (0, 0);
    }
    (usize::try_from(first).unwrap_or(0), usize::try_from(last + 1).unwrap_or(0))
}

/// Counts a negative index from the end.
fn resolve_index(count: i64, index: i64) -> i64 {
    if index < 0 { index.saturating_add(count) } else { index }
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

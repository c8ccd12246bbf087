//! Sorts whose comparison can fail, so that a query can end in the middle of one.
//!
//! The standard sorts have no early exit, and may panic when a comparison starts to give other results. They do keep every
//! element when a comparison unwinds, so a failure leaves them that way. `resume_unwind` does not call the panic hook.

use std::cmp::Ordering;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

/// Like `sort_by`, but stops at the first error of `compare`. The slice then has all its elements, in any order.
pub fn try_sort_by<T, E>(slice: &mut [T], mut compare: impl FnMut(&T, &T) -> Result<Ordering, E>) -> Result<(), E> {
    until_error(|error| slice.sort_by(|left, right| or_unwind(compare(left, right), error)))
}

/// Like [`try_sort_by`], but allocates nothing and may reorder equal elements.
pub fn try_sort_unstable_by<T, E>(
    slice: &mut [T],
    mut compare: impl FnMut(&T, &T) -> Result<Ordering, E>,
) -> Result<(), E> {
    until_error(|error| slice.sort_unstable_by(|left, right| or_unwind(compare(left, right), error)))
}

fn until_error<E>(sort: impl FnOnce(&mut Option<E>)) -> Result<(), E> {
    let mut error = None;
    catch_unwind(AssertUnwindSafe(|| sort(&mut error))).map_err(|panic| error.unwrap_or_else(|| resume_unwind(panic)))
}

fn or_unwind<E>(result: Result<Ordering, E>, slot: &mut Option<E>) -> Ordering {
    result.unwrap_or_else(|error| {
        *slot = Some(error);
        resume_unwind(Box::new(()))
    })
}

#[cfg(test)]
mod tests;

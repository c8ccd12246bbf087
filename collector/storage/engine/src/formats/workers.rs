//! Shares the work of a seal or a merge among threads that the caller provides.
//!
//! Always true: the bytes of a part do not depend on the number of workers.
//!
//! Start at [`Workers::map`].

use model::{Alone, WorkerThreads};
use parking_lot::Mutex;
use std::fmt;

/// The threads that write one part.
#[derive(Clone, Copy)]
pub struct Workers {
    threads: &'static dyn WorkerThreads,
    count: usize,
}

/// Buffers that are costly to make. A worker borrows one for each piece of work.
#[derive(Debug, Default)]
pub(crate) struct Spares<T>(Mutex<Vec<T>>);

impl Workers {
    /// Only the caller's thread.
    pub const ALONE: Workers = Workers { threads: &Alone, count: 1 };

    /// Up to `count` threads, the caller's included.
    pub fn new(threads: &'static dyn WorkerThreads, count: usize) -> Workers {
        Workers { threads, count: count.max(1) }
    }

    /// How many row groups are written at a time.
    pub(crate) fn count(self) -> usize {
        self.count
    }

    pub(crate) fn at_most(self, count: usize) -> Workers {
        Workers::new(self.threads, self.count.min(count))
    }

    /// Applies `work` to each piece, and returns the results in the order of the pieces.
    pub(crate) fn map<P: Send, R: Send>(self, pieces: Vec<P>, work: impl Fn(P) -> R + Sync) -> Vec<R> {
        let limit = self.count.min(pieces.len());
        if limit <= 1 {
            return pieces.into_iter().map(work).collect();
        }
        let mut results: Vec<Option<R>> = pieces.iter().map(|_| None).collect();
        let waiting = Mutex::new(pieces.into_iter().zip(&mut results));
        self.threads.together(limit, &|| {
            loop {
                let next = waiting.lock().next();
                let Some((piece, result)) = next else { return };
                *result = Some(work(piece));
            }
        });
        drop(waiting);
        results.into_iter().map(|result| result.expect("the threads leave no piece")).collect()
    }
}

impl fmt::Debug for Workers {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Workers").field("count", &self.count).finish_non_exhaustive()
    }
}

impl<T: Default> Spares<T> {
    pub(crate) fn lend<R>(&self, work: impl FnOnce(&mut T) -> R) -> R {
        let spare = self.0.lock().pop();
        let mut spare = spare.unwrap_or_default();
        let result = work(&mut spare);
        self.0.lock().push(spare);
        result
    }
}

//! Threads that a query, a seal or a merge may share its work with, provided by the caller.

/// Threads that are free for a moment.
pub trait WorkerThreads: Sync {
    /// Calls `work` on as many threads as are free, the caller's own among them and at most `limit`, and returns when all calls have.
    /// Each call takes pieces of work until none is left, so one call alone does everything too.
    fn together(&self, limit: usize, work: &(dyn Fn() + Sync));
}

/// The caller's own thread, and no other.
#[derive(Debug, Clone, Copy, Default)]
pub struct Alone;

impl WorkerThreads for Alone {
    fn together(&self, _most: usize, work: &(dyn Fn() + Sync)) {
        work();
    }
}

//! Threads that a query may share its work with.
//!
//! This crate starts no threads: the caller passes a [`WorkerPool`] in with the guard.

use std::fmt::Debug;
use std::time::Duration;

/// A piece of work.
pub type Job<'a> = Box<dyn FnOnce() + Send + 'a>;

/// Threads that are lent to a query, and take turns with those of other queries.
pub trait WorkerPool: Debug + Send + Sync {
    /// How many jobs could run in parallel now: at least one, and at most `limit`.
    fn free(&self, limit: usize) -> usize;

    /// Runs the jobs, in parallel as far as threads are free, and returns when all are done.
    fn run<'a>(&self, pieces: Vec<Job<'a>>);

    /// Called often by each working thread; `now` is the clock's monotonic time. Returns when the thread may continue,
    /// which can take a while if others are waiting. Never call it while holding a lock that other queries need.
    fn pause(&self, now: Duration);
}

/// Runs everything on the caller's thread.
#[derive(Debug)]
pub(crate) struct Alone;

impl WorkerPool for Alone {
    fn free(&self, _most: usize) -> usize {
        1
    }

    fn run<'a>(&self, pieces: Vec<Job<'a>>) {
        for piece in pieces {
            piece();
        }
    }

    fn pause(&self, _now: Duration) {}
}

/// Workers that are free for a moment.
pub struct Workers<'c> {
    worker_pool: &'c dyn WorkerPool,
    count: usize,
}

impl<'c> Workers<'c> {
    pub(crate) fn new(worker_pool: &'c dyn WorkerPool, limit: usize) -> Workers<'c> {
        let count = if limit > 1 { worker_pool.free(limit) } else { 1 };
        Workers { worker_pool, count }
    }

    /// How many there are, the caller's thread included.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Applies `work` to each piece in parallel, and returns the results in order.
    pub fn map<P: Send, R: Send>(&self, pieces: Vec<P>, work: impl Fn(P) -> R + Sync) -> Vec<R> {
        let mut results: Vec<Option<R>> = pieces.iter().map(|_| None).collect();
        let work = &work;
        let boxes = pieces.into_iter().zip(&mut results);
        let boxes = boxes.map(|(piece, result)| -> Job<'_> { Box::new(move || *result = Some(work(piece))) });
        self.worker_pool.run(boxes.collect());
        results.into_iter().map(|result| result.expect("a worker pool runs every job")).collect()
    }
}

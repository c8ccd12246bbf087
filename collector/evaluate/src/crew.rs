//! Threads that a query may share its work with.
//!
//! This crate starts no threads: the caller passes a [`Crew`] in with the guard.

use std::fmt::Debug;
use std::time::Duration;

/// A piece of work.
pub type Piece<'a> = Box<dyn FnOnce() + Send + 'a>;

/// Threads that are lent to a question, and take turns with those of others.
pub trait Crew: Debug + Send + Sync {
    /// How many pieces of work could be done side by side now: at least one, and at most so many.
    fn free(&self, most: usize) -> usize;

    /// Runs the pieces, side by side as far as threads are free, and returns when all are done.
    fn run<'a>(&self, pieces: Vec<Piece<'a>>);

    /// Called often by each thread that works; `now` is the clock's monotonic time. Returns when the thread may go on, which may take a
    /// while when others wait. Nobody calls it with a lock that others of other questions want.
    fn pause(&self, now: Duration);
}

/// Runs everything on the caller's thread.
#[derive(Debug)]
pub(crate) struct Alone;

impl Crew for Alone {
    fn free(&self, _most: usize) -> usize {
        1
    }

    fn run<'a>(&self, pieces: Vec<Piece<'a>>) {
        pieces.into_iter().for_each(|piece| piece());
    }

    fn pause(&self, _now: Duration) {}
}

/// Workers that are free for a moment.
pub struct Workers<'c> {
    crew: &'c dyn Crew,
    count: usize,
}

impl<'c> Workers<'c> {
    pub(crate) fn of(crew: &'c dyn Crew, most: usize) -> Workers<'c> {
        let count = if most > 1 { crew.free(most) } else { 1 };
        Workers { crew, count }
    }

    /// How many there are, the caller's thread included.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Puts each piece of work to `work`, side by side, and gives what came of them in their order.
    pub fn map<P: Send, R: Send>(&self, pieces: Vec<P>, work: impl Fn(P) -> R + Sync) -> Vec<R> {
        let mut results: Vec<Option<R>> = pieces.iter().map(|_| None).collect();
        let work = &work;
        let boxes = pieces.into_iter().zip(&mut results);
        let boxes = boxes.map(|(piece, result)| -> Piece<'_> { Box::new(move || *result = Some(work(piece))) });
        self.crew.run(boxes.collect());
        results.into_iter().map(|result| result.expect("a crew runs every piece")).collect()
    }
}

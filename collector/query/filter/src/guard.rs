//! Ends a query early: at its deadline, at its memory limit, or when its caller has gone.

use crate::cut_short::CutShort;
use crate::error::QueryError;
use crate::limits::{GROUPS_PER_WORKER, LET_OTHERS_EVERY, SLICE_RECORDS, WORK_PER_CHECK};
use crate::series_guard::SeriesGuard;
use crate::worker_pool::{Alone, WorkerPool, Workers};
use basics::{Clock, MemoryBudget, Reservation};
use std::cell::Cell;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Tells a running query when to stop. Every loop over records reports its work to it.
pub struct QueryGuard {
    clock: Arc<dyn Clock>,
    deadline: Duration,
    is_cancelled: Arc<AtomicBool>,
    memory: MemoryBudget,
    worker_pool: Arc<dyn WorkerPool>,
    /// Set when another worker of the same query has stopped, so there is no point in continuing.
    is_given_up: Arc<AtomicBool>,
    /// Most records in a slice; the guard is checked at least that often.
    slice_records: usize,
    groups_per_worker: usize,
    work: Cell<usize>,
    /// When this thread last yielded to others.
    let_others: Cell<Duration>,
    /// Shared with the guards that are made from this one.
    fetches: Arc<parking_lot::Mutex<Fetches>>,
}

/// Why a query stops before its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stop {
    /// What was found so far is the result.
    CutShort(CutShort),
    /// The caller no longer waits for a result.
    Cancelled,
    /// Another worker of the query has stopped, and knows why.
    GivenUp,
}

impl record_store::FetchWatch for QueryGuard {
    fn time_left(&self) -> Option<Duration> {
        self.check().ok().map(|()| self.deadline.saturating_sub(self.clock.monotonic()))
    }

    fn note_fetch(&self, sql: &str, rows: u64, bytes: u64) {
        let mut all = self.fetches.lock();
        all.rows += rows;
        all.bytes += bytes;
        all.count += 1;
        let is_full = all.statements.len() >= crate::limits::EXPLAINED_STATEMENTS_MAX;
        match all.statements.iter_mut().find(|(known, _)| known == sql) {
            Some((_, of_statement)) => *of_statement += rows,
            None if is_full => {}
            None => all.statements.push((sql.to_owned(), rows)),
        }
    }
}

/// What a query has fetched from a database.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Fetches {
    /// How many statements it has run.
    pub count: u64,
    /// The rows that they returned.
    pub rows: u64,
    /// The size of those.
    pub bytes: u64,
    /// The SQL of the first distinct statements, each with its rows.
    pub statements: Vec<(String, u64)>,
}

impl QueryGuard {
    /// What the query has fetched from a database so far.
    pub fn fetches(&self) -> Fetches {
        self.fetches.lock().clone()
    }

    /// The time of day.
    pub fn now(&self) -> basics::Timestamp {
        self.clock.now()
    }

    /// A guard with a deadline on the clock's monotonic time. Setting `is_cancelled` ends the query soon after; what
    /// a result holds is reserved from `memory`.
    pub fn new(
        clock: Arc<dyn Clock>,
        deadline: Duration,
        is_cancelled: Arc<AtomicBool>,
        memory: MemoryBudget,
    ) -> QueryGuard {
        let worker_pool = Arc::new(Alone);
        let is_given_up = Arc::default();
        QueryGuard {
            clock,
            deadline,
            is_cancelled,
            memory,
            worker_pool,
            is_given_up,
            slice_records: SLICE_RECORDS,
            groups_per_worker: GROUPS_PER_WORKER,
            work: Cell::new(0),
            fetches: Arc::default(),
            let_others: Cell::default(),
        }
    }

    /// Adds a worker pool to share work with.
    #[must_use]
    pub fn with_worker_pool(mut self, worker_pool: Arc<dyn WorkerPool>) -> QueryGuard {
        self.worker_pool = worker_pool;
        self
    }

    /// For tests: makes slices smaller, so that a few records span several of them.
    #[must_use]
    pub fn in_slices_of(self, slice_records: usize) -> QueryGuard {
        QueryGuard { slice_records, ..self }
    }

    /// For tests: divides even a few row groups among workers.
    #[must_use]
    pub fn with_worker_per_group(self) -> QueryGuard {
        QueryGuard { groups_per_worker: 1, ..self }
    }

    /// A scan uses at most one worker for this many row groups.
    pub fn groups_per_worker(&self) -> usize {
        self.groups_per_worker
    }

    /// Most records in a slice.
    pub fn slice_records(&self) -> usize {
        self.slice_records
    }

    /// A guard with the same limits for a query about series.
    pub fn for_series(&self) -> SeriesGuard {
        let clock = self.clock.clone();
        let is_cancelled = self.is_cancelled.clone();
        SeriesGuard::new(clock, self.deadline, is_cancelled, self.worker_pool.clone(), self.memory.clone())
    }

    /// The free workers for this query, up to `limit`.
    pub fn workers(&self, limit: usize) -> Workers<'_> {
        Workers::new(&*self.worker_pool, limit)
    }

    /// One guard for each of `count` workers. When one stops, all stop.
    pub fn for_workers(&self, count: usize) -> Vec<QueryGuard> {
        let is_given_up = Arc::new(AtomicBool::new(false));
        std::iter::repeat_with(|| QueryGuard { is_given_up: is_given_up.clone(), ..self.later(Duration::ZERO) })
            .take(count)
            .collect()
    }

    /// Stops the other workers.
    pub fn give_up(&self) {
        self.is_given_up.store(true, Ordering::Release);
    }

    /// A guard with the same caller and memory but a later deadline, for finishing what was found in time.
    pub fn later(&self, grace: Duration) -> QueryGuard {
        QueryGuard {
            clock: self.clock.clone(),
            deadline: self.deadline.saturating_add(grace),
            is_cancelled: self.is_cancelled.clone(),
            memory: self.memory.clone(),
            worker_pool: self.worker_pool.clone(),
            is_given_up: Arc::default(),
            slice_records: self.slice_records,
            groups_per_worker: self.groups_per_worker,
            work: Cell::new(0),
            let_others: Cell::default(),
            fetches: self.fetches.clone(),
        }
    }

    /// A guard with the same caller and memory that ends after `within`, or at this guard's deadline if that is sooner.
    pub fn sooner(&self, within: Duration) -> QueryGuard {
        let by_then = self.clock.monotonic().saturating_add(within);
        QueryGuard { deadline: self.deadline.min(by_then), ..self.later(Duration::ZERO) }
    }

    /// Counts work (bytes of text, values compared), and checks whether to stop once enough was done since the last
    /// check.
    #[inline]
    pub fn spend(&self, work: usize) -> Result<(), Stop> {
        let done = self.work.get().saturating_add(work);
        if done < WORK_PER_CHECK {
            self.work.set(done);
            return Ok(());
        }
        self.work.set(0);
        self.check()
    }

    /// Checks whether to stop, and lets other queries run when it is their turn. Also yields the processor now and
    /// then: the kernel lets a low-priority thread run for milliseconds at a time, and senders would wait for several
    /// such periods.
    pub fn check(&self) -> Result<(), Stop> {
        if self.is_cancelled() {
            return Err(Stop::Cancelled);
        }
        let now = self.clock.monotonic();
        self.worker_pool.pause(now);
        if now >= self.deadline {
            return Err(Stop::CutShort(CutShort::Deadline));
        }
        if now.saturating_sub(self.let_others.get()) >= LET_OTHERS_EVERY {
            self.let_others.set(now);
            std::thread::yield_now();
        }
        if self.is_given_up.load(Ordering::Acquire) {
            return Err(Stop::GivenUp);
        }
        Ok(())
    }

    /// Tells whether the caller has stopped waiting for the result.
    pub fn is_cancelled(&self) -> bool {
        self.is_cancelled.load(Ordering::Acquire)
    }

    /// For code that post-processes a result: lets other queries run if it is their turn, and tells whether to
    /// continue.
    pub fn may_continue(&self) -> bool {
        self.worker_pool.pause(self.clock.monotonic());
        !self.is_cancelled()
    }

    /// Memory that can be reserved at the moment.
    pub fn free_bytes(&self) -> u64 {
        self.memory.free_bytes()
    }

    /// Reserves memory for a result.
    pub fn reserve(&self, bytes: u64) -> Result<Reservation, Stop> {
        self.memory.try_reserve(bytes).ok_or(Stop::OUT_OF_MEMORY)
    }
}

impl Stop {
    /// Why a group of workers stopped, if any of them did.
    pub fn first(stops: impl IntoIterator<Item = Option<Stop>>) -> Option<Stop> {
        stops.into_iter().flatten().find(|stop| *stop != Stop::GivenUp)
    }

    /// A reservation was refused.
    pub const OUT_OF_MEMORY: Stop = Stop::CutShort(CutShort::Memory);

    /// Stored data is unreadable. If an accumulator returns this for a column, the scan skips only the rest of that row group.
    pub const DAMAGED: Stop = Stop::CutShort(CutShort::Damaged);

    /// The reason that the result gives.
    pub fn cut_short(self) -> Result<CutShort, QueryError> {
        match self {
            Stop::CutShort(reason) => Ok(reason),
            // `GivenUp` only occurs with several workers, and the one that stopped first reports the reason.
            Stop::Cancelled | Stop::GivenUp => Err(QueryError::Cancelled),
        }
    }
}

impl From<record_store::UnreadableColumn> for Stop {
    #[inline]
    fn from(_: record_store::UnreadableColumn) -> Stop {
        Stop::DAMAGED
    }
}

impl fmt::Debug for QueryGuard {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("QueryGuard")
            .field("deadline", &self.deadline)
            .field("is_cancelled", &self.is_cancelled)
            .field("memory", &self.memory)
            .finish_non_exhaustive()
    }
}

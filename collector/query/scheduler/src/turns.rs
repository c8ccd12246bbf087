//! Threads that work on queries, and the turns they need for it.
//!
//! There is one turn for each query that may run at once, and a spare. A running thread regularly checks for waiters
//! ([`WorkerPool::pause`], which every query guard calls), and parks until its next turn if there are any. While none
//! wait, a query may borrow the free turns for helper threads, which yield them as soon as another query arrives.
//!
//! Always true:
//! - a running thread holds one turn, and a parked or waiting thread holds none;
//! - only the [`Scheduler`] decides who is next.
//!
//! Start at [`Turns::submit`].

use crate::limits::QUERIES_STARTED_MAX;
use crate::run_queue::{LONG, SLICE, Scheduler, WaitingQuery};
use basics::{Clock, TenantName};
use executor::{Job, WorkerPool};
use parking_lot::Mutex;
use service::BackgroundThreads;
use std::cell::RefCell;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::thread::{self, Thread};
use std::time::Duration;

/// See the module.
pub(crate) struct Turns {
    scheduler: Mutex<Scheduler<Wake>>,
    /// The length of the queue, readable without the lock.
    waiting: AtomicUsize,
    submitted: AtomicU64,
    threads: BackgroundThreads,
    clock: Arc<dyn Clock>,
}

/// How a query is started or resumed when it gets a turn.
enum Wake {
    Begin(Arc<QueryJob>, Work),
    GoOn(Arc<ParkedThread>),
}

type Work = Box<dyn FnOnce(Arc<QueryJob>) + Send>;

/// A thread without a turn.
struct ParkedThread {
    thread: Thread,
    has_turn: AtomicBool,
}

/// A query that waits or is worked on.
pub(crate) struct QueryJob {
    turns: Arc<Turns>,
    pub tenant: TenantName,
    number: u64,
    rank: AtomicU64,
    worked_micros: AtomicU64,
}

/// The turn that a thread has.
struct Turn {
    job: Arc<QueryJob>,
    since: Duration,
    /// Set for a helper thread: its query continues without it.
    is_lent: bool,
}

thread_local! {
    static TURN: RefCell<Option<Turn>> = const { RefCell::new(None) };
}

/// Gives the turn of its thread back.
struct HeldTurn;

impl Turns {
    pub(crate) fn new(count: usize, clock: Arc<dyn Clock>) -> Turns {
        Turns {
            scheduler: Mutex::new(Scheduler::new(count.max(1), QUERIES_STARTED_MAX)),
            waiting: AtomicUsize::new(0),
            submitted: AtomicU64::new(1),
            threads: BackgroundThreads::new("query"),
            clock,
        }
    }

    /// Threads for work that needs no turn, since it waits more than it works.
    pub(crate) fn threads(&self) -> &BackgroundThreads {
        &self.threads
    }

    /// Runs `work` when its turn comes. A caller that already `worked` in earlier queries waits behind those that did
    /// not. Returns the number for [`Turns::leave`].
    pub(crate) fn submit(
        self: &Arc<Turns>,
        tenant: &TenantName,
        worked: Duration,
        work: impl FnOnce(Arc<QueryJob>) + Send + 'static,
    ) -> u64 {
        let number = self.submitted.fetch_add(1, Ordering::Relaxed);
        let rank = AtomicU64::new(number);
        let worked_micros = AtomicU64::new(micros(worked));
        let job = Arc::new(QueryJob { turns: self.clone(), tenant: tenant.clone(), number, rank, worked_micros });
        let wake = Wake::Begin(job, Box::new(work));
        self.change(|scheduler| {
            scheduler.wait(tenant, WaitingQuery { number, rank: number, worked, has_begun: false, wake })
        });
        number
    }

    /// Cancels a query. Returns true if its work had not begun; then it never will.
    pub(crate) fn leave(&self, number: u64) -> bool {
        // Its contents are dropped after the lock is released.
        let left = self.change(|scheduler| scheduler.leave(number));
        left.is_some()
    }

    /// Changes the scheduler, and assigns free turns.
    fn change<T>(&self, change: impl FnOnce(&mut Scheduler<Wake>) -> T) -> T {
        let mut scheduler = self.scheduler.lock();
        let result = change(&mut scheduler);
        let next: Vec<Wake> = std::iter::from_fn(|| scheduler.next()).map(|next| next.wake).collect();
        self.waiting.store(scheduler.len(), Ordering::Relaxed);
        drop(scheduler);
        for next in next {
            match next {
                Wake::Begin(job, work) => drop(self.threads.spawn(move || {
                    let _turn = job.hold(false);
                    work(job);
                })),
                Wake::GoOn(parked) => {
                    parked.has_turn.store(true, Ordering::Release);
                    parked.thread.unpark();
                }
            }
        }
        result
    }
}

impl QueryJob {
    /// Gives up the turn of the calling thread, and waits behind all queries that its tenant has asked so far.
    pub(crate) fn go_last(&self) {
        self.rank.store(self.turns.submitted.fetch_add(1, Ordering::Relaxed), Ordering::Relaxed);
        self.worked_micros.fetch_max(micros(LONG), Ordering::Relaxed);
        self.wait(LONG, Scheduler::wait_again);
    }

    /// The calling thread has a turn now.
    fn hold(self: &Arc<QueryJob>, is_lent: bool) -> HeldTurn {
        let since = self.turns.clock.monotonic();
        TURN.replace(Some(Turn { job: self.clone(), since, is_lent }));
        HeldTurn
    }

    /// Records the run time up to now, and returns the total.
    fn note_worked(&self, since: Duration, now: Duration) -> Duration {
        let more = micros(now.saturating_sub(since));
        Duration::from_micros(self.worked_micros.fetch_add(more, Ordering::Relaxed).saturating_add(more))
    }

    /// Waits for the next turn. `enter` enqueues the thread.
    fn wait(&self, worked: Duration, enter: impl FnOnce(&mut Scheduler<Wake>, &TenantName, WaitingQuery<Wake>)) {
        let parked = Arc::new(ParkedThread { thread: thread::current(), has_turn: AtomicBool::new(false) });
        let wake = Wake::GoOn(parked.clone());
        let rank = self.rank.load(Ordering::Relaxed);
        self.turns.change(|scheduler| {
            enter(scheduler, &self.tenant, WaitingQuery { number: self.number, rank, worked, has_begun: true, wake });
        });
        while !parked.has_turn.load(Ordering::Acquire) {
            thread::park();
        }
    }
}

impl Turn {
    /// Yields the turn if others are due.
    fn pause(&mut self, now: Duration) {
        let turns = &self.job.turns;
        let is_over = self.is_lent || now.saturating_sub(self.since) >= SLICE;
        if turns.waiting.load(Ordering::Relaxed) == 0 || !is_over {
            return;
        }
        let worked = self.job.note_worked(self.since, now);
        self.job.wait(worked, Scheduler::wait_again);
        self.since = turns.clock.monotonic();
    }
}

impl Drop for HeldTurn {
    fn drop(&mut self) {
        let Some(Turn { job, is_lent, .. }) = TURN.take() else { return };
        let release = if is_lent { Scheduler::give_back } else { Scheduler::end };
        job.turns.change(|scheduler| release(scheduler, &job.tenant));
    }
}

/// Does `work` without the turn of this thread: it only waits for others.
pub(crate) fn without_turn<T>(work: impl FnOnce() -> T) -> T {
    let Some(mut turn) = TURN.take() else { return work() };
    let job = turn.job.clone();
    let worked = job.note_worked(turn.since, job.turns.clock.monotonic());
    job.turns.change(|scheduler| scheduler.give_back(&job.tenant));
    let result = work();
    job.wait(worked, Scheduler::wait);
    turn.since = job.turns.clock.monotonic();
    TURN.replace(Some(turn));
    result
}

/// The handle through which a query's guard pauses and gets helper threads.
#[derive(Debug)]
pub(crate) struct Helpers(pub(crate) Arc<QueryJob>);

impl WorkerPool for Helpers {
    fn free(&self, limit: usize) -> usize {
        let scheduler = self.0.turns.scheduler.lock();
        limit.min(1 + scheduler.free())
    }

    fn pause(&self, now: Duration) {
        TURN.with_borrow_mut(|turn| {
            for turn in turn.iter_mut() {
                turn.pause(now);
            }
        });
    }

    fn run<'a>(&self, pieces: Vec<Job<'a>>) {
        let mut pieces = pieces.into_iter();
        let Some(first) = pieces.next() else { return };
        let others: Vec<Mutex<Option<Job<'a>>>> = pieces.map(|piece| Mutex::new(Some(piece))).collect();
        let job = &self.0;
        thread::scope(|scope| {
            let mut helpers = Vec::new();
            for piece in &others {
                if !job.turns.change(|scheduler| scheduler.take_free(&job.tenant)) {
                    break;
                }
                let help = move || {
                    service::stand_back();
                    let _turn = job.hold(true);
                    do_once(piece);
                };
                match thread::Builder::new().name("query helper".to_owned()).spawn_scoped(scope, help) {
                    Ok(helper) => helpers.push(helper),
                    Err(_) => {
                        job.turns.change(|scheduler| scheduler.give_back(&job.tenant));
                        break;
                    }
                }
            }
            first();
            // Runs the items for which no thread was free.
            for other in &others {
                do_once(other);
            }
            if helpers.iter().all(thread::ScopedJoinHandle::is_finished) {
                return;
            }
            let ends = without_turn(|| helpers.into_iter().map(thread::ScopedJoinHandle::join).collect::<Vec<_>>());
            if let Some(panic) = ends.into_iter().find_map(Result::err) {
                std::panic::resume_unwind(panic);
            }
        });
    }
}

fn do_once(piece: &Mutex<Option<Job<'_>>>) {
    let piece = piece.lock().take();
    if let Some(piece) = piece {
        piece();
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

impl fmt::Debug for QueryJob {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Query").field("tenant", &self.tenant).field("number", &self.number).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;

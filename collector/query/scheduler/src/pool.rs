//! Runs queries on dedicated threads that take turns, with limits on memory and time.
//!
//! Always true:
//! - a query's time limit starts when it arrives, so it covers the caller's whole wait;
//! - the number of waiting queries is limited by the memory they hold, and by that time limit;
//! - no tenant holds so much memory that another tenant's small query gets none;
//! - a query that lacked memory only because others were running restarts after them.
//!
//! Start at [`QueryPool::run`], and at [`QueryPool::run_shared`] for queries that several callers may share.

use crate::limits::{
    JOIN_WITHIN, MEMORY_POLL_INTERVAL, MEMORY_POLLS_MAX, QuerySettings, SEARCH_QUARTERS, TEXT_QUARTERS, TRIES_MAX,
    WAITING_BYTES, WAITING_TEXT_COPIES,
};
use crate::shares::Shares;
use crate::turns::{Helpers, QueryJob, Turns, without_turn};
use basics::{Clock, ErrorClass, MemoryBudget, SharedBytes, TenantName};
use executor::QueryGuard;
use parking_lot::Mutex;
use service::ApiError;
use service::BackgroundThreads;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::{oneshot, watch};

/// Runs queries within their limits. `R` is the response that equal queries share.
pub struct QueryPool<R> {
    turns: Arc<Turns>,
    clock: Arc<dyn Clock>,
    /// For what searches hold.
    memory: Shares,
    /// For the texts of results, which wait for their readers, and for queries that wait.
    text_memory: Shares,
    /// The share of exports, so that unread ones leave memory for other answers.
    export_memory: Shares,
    settings: QuerySettings,
    /// Queries that several callers may wait for, until their work begins.
    unbegun: Arc<Unbegun<R>>,
}

/// The tenant and the timeout of a query.
#[derive(Debug, Clone, Copy)]
pub struct JobSpec<'a> {
    /// The tenant whose turns and memory the query uses.
    pub tenant: &'a TenantName,
    /// The timeout, which includes the wait for a turn.
    pub within: Duration,
    /// How long its earlier queries took, so that a step of a long result does not overtake short queries.
    pub worked: Duration,
}

/// A query that has got its first turn.
struct StartedQuery {
    job: Arc<QueryJob>,
    clock: Arc<dyn Clock>,
    deadline: Duration,
    is_cancelled: Arc<AtomicBool>,
    /// The share of its tenant.
    memory: MemoryBudget,
}

type Unbegun<R> = Mutex<HashMap<(TenantName, String), Arc<SharedQuery<R>>>>;

/// A query that several callers wait for.
struct SharedQuery<R> {
    number: u64,
    submitted: Duration,
    /// Changed under the lock of all that have not begun.
    callers: AtomicUsize,
    has_begun: Arc<AtomicBool>,
    is_cancelled: Arc<AtomicBool>,
    response: Arc<ResponseSlot<R>>,
    is_answered: watch::Receiver<bool>,
}

/// Holds a result until the last caller has taken it. The thread that produced it may still hold this slot, but not
/// the result.
type ResponseSlot<R> = Mutex<Option<Result<R, ApiError>>>;

impl StartedQuery {
    fn guard(&self, memory: MemoryBudget) -> QueryGuard {
        let guard = QueryGuard::new(self.clock.clone(), self.deadline, self.is_cancelled.clone(), memory);
        guard.with_worker_pool(Arc::new(Helpers(self.job.clone())))
    }

    /// Runs `work`, and retries if it was refused memory that it would get alone. Parked queries keep their memory, so
    /// a dashboard's queries may not fit together although each fits alone.
    fn retrying<T>(&self, work: impl Fn(&QueryGuard) -> T) -> T {
        let alone = SharedBytes { limit: self.memory.limit_bytes(), used: 0 }.available_for(0);
        // A later retry would hardly finish in time, and a partial result is better than none.
        let half_time = self.deadline - self.deadline.saturating_sub(self.clock.monotonic()) / 2;
        let mut tries = 0;
        loop {
            let memory = self.memory.share(u64::MAX);
            let guard = self.guard(memory.clone());
            let outcome = work(&guard);
            tries += 1;
            let was_crowded = (1..=alone).contains(&memory.refused_bytes());
            if !was_crowded || tries == TRIES_MAX || guard.is_cancelled() || self.clock.monotonic() > half_time {
                return outcome;
            }
            drop(outcome);
            // With a free turn it would start again at once, while the others still run.
            without_turn(|| {
                let may_wait = || !guard.is_cancelled() && self.clock.monotonic() <= half_time;
                for _ in
                    (0..MEMORY_POLLS_MAX).take_while(|_| memory.free_bytes() < memory.refused_bytes() && may_wait())
                {
                    std::thread::park_timeout(MEMORY_POLL_INTERVAL);
                }
            });
            self.job.go_last();
        }
    }
}

impl<R: Clone + Send + 'static> QueryPool<R> {
    /// Creates a pool whose queries reserve their memory from `budget`.
    pub fn new(clock: Arc<dyn Clock>, budget: &MemoryBudget, settings: QuerySettings) -> Self {
        let whole = budget.share(settings.query_memory_bytes);
        let quarter = whole.limit_bytes() / 4;
        let texts = whole.share(quarter * TEXT_QUARTERS);
        QueryPool {
            turns: Arc::new(Turns::new(settings.query_threads, clock.clone())),
            clock,
            memory: Shares::new(whole.share(quarter * SEARCH_QUARTERS)),
            export_memory: Shares::new(texts.share(texts.limit_bytes() / 2)),
            text_memory: Shares::new(texts),
            settings,
            unbegun: Arc::default(),
        }
    }

    /// What the texts of a tenant's answers are reserved from.
    pub fn text_memory(&self, tenant: &TenantName) -> MemoryBudget {
        self.text_memory.for_tenant(tenant)
    }

    /// What the texts of a tenant's exports are reserved from.
    pub fn export_memory(&self, tenant: &TenantName) -> MemoryBudget {
        self.export_memory.for_tenant(tenant)
    }

    /// The memory of all tenants' exports, in bytes.
    pub fn export_bytes_max(&self) -> u64 {
        self.export_memory.whole.limit_bytes()
    }

    /// Threads for work that waits for the disk.
    pub fn threads(&self) -> &BackgroundThreads {
        self.turns.threads()
    }

    /// Returns a caller with the default timeout.
    pub fn job_spec<'a>(&self, tenant: &'a TenantName) -> JobSpec<'a> {
        JobSpec { tenant, within: self.settings.query_timeout, worked: Duration::ZERO }
    }

    /// Runs `work` when its turn comes.
    pub async fn run<T: Send + 'static, E: Into<ApiError> + Send + 'static>(
        &self,
        job_spec: JobSpec<'_>,
        work: impl FnOnce(&QueryGuard) -> Result<T, E> + Send + 'static,
    ) -> Result<T, ApiError> {
        let (sender, mut receiver) = oneshot::channel();
        let is_cancelled = Arc::new(AtomicBool::new(false));
        let work = Box::new(move |begun: &StartedQuery| {
            // The caller may have gone.
            drop(sender.send(work(&begun.guard(begun.memory.clone()))));
        });
        let number = self.enter(job_spec, 0, &is_cancelled, work)?;
        let _leave = CancelOnDrop { turns: &self.turns, number, is_cancelled };
        let result = match tokio::time::timeout(job_spec.within, &mut receiver).await {
            Ok(result) => result,
            Err(_) if self.turns.leave(number) => return Err(no_turn()),
            // Its work ends soon, with what it has.
            Err(_) => receiver.await,
        };
        result.map_err(|_| panicked())?.map_err(E::into)
    }

    /// Like [`QueryPool::run`], for a query whose result is text. `key` must contain everything the result depends
    /// on: equal queries that a tenant sends before the work starts share one result, so no result predates its
    /// request. `work` may run more than once.
    pub async fn run_shared(
        &self,
        tenant: &TenantName,
        key: String,
        work: impl Fn(&QueryGuard) -> Result<R, ApiError> + Send + 'static,
    ) -> Result<R, ApiError> {
        let together = self.join(tenant, key, work)?;
        let _caller = SharedQueryCaller { pool: self, together: &together };
        let mut is_answered = together.is_answered.clone();
        let wait = async {
            let is_answered = is_answered.wait_for(|is_answered| *is_answered).await.is_ok();
            let response = if is_answered { together.response.lock().clone() } else { None };
            response.unwrap_or_else(|| Err(panicked()))
        };
        tokio::pin!(wait);
        match tokio::time::timeout(self.settings.query_timeout, &mut wait).await {
            Ok(response) => response,
            Err(_) if !together.has_begun.load(Ordering::Acquire) => Err(no_turn()),
            Err(_) => {
                // If it is parked it runs next, and ends with its partial result.
                self.turns.leave(together.number);
                wait.await
            }
        }
    }

    fn join(
        &self,
        tenant: &TenantName,
        key: String,
        work: impl Fn(&QueryGuard) -> Result<R, ApiError> + Send + 'static,
    ) -> Result<Arc<SharedQuery<R>>, ApiError> {
        let now = self.clock.monotonic();
        let key = (tenant.clone(), key);
        let mut unbegun = self.unbegun.lock();
        if let Some(known) = unbegun.get(&key).filter(|known| now.saturating_sub(known.submitted) < JOIN_WITHIN) {
            known.callers.fetch_add(1, Ordering::AcqRel);
            return Ok(known.clone());
        }
        let (sender, is_answered) = watch::channel(false);
        let response = Arc::new(ResponseSlot::default());
        let index = response.clone();
        let is_cancelled = Arc::new(AtomicBool::new(false));
        let has_begun = Arc::new(AtomicBool::new(false));
        let all = self.unbegun.clone();
        let begins = has_begun.clone();
        let own_key = key.clone();
        let text_bytes = key.1.len() as u64 * WAITING_TEXT_COPIES;
        let work = Box::new(move |begun: &StartedQuery| {
            let mut unbegun = all.lock();
            begins.store(true, Ordering::Release);
            if unbegun.get(&own_key).is_some_and(|known| Arc::ptr_eq(&known.has_begun, &begins)) {
                unbegun.remove(&own_key);
            }
            drop(unbegun);
            let made = begun.retrying(work);
            *index.lock() = Some(made);
            sender.send_replace(true);
        });
        // It cannot start before it is registered, because the registry's lock is held.
        let number = self.enter(self.job_spec(tenant), text_bytes, &is_cancelled, work)?;
        let callers = AtomicUsize::new(1);
        let together =
            Arc::new(SharedQuery { number, submitted: now, callers, has_begun, is_cancelled, response, is_answered });
        unbegun.insert(key, together.clone());
        Ok(together)
    }

    /// Enqueues work, and returns its number.
    fn enter(
        &self,
        job_spec: JobSpec<'_>,
        text_bytes: u64,
        is_cancelled: &Arc<AtomicBool>,
        work: Box<dyn FnOnce(&StartedQuery) + Send>,
    ) -> Result<u64, ApiError> {
        let waiting = self.text_memory.for_tenant(job_spec.tenant).try_reserve(WAITING_BYTES + text_bytes);
        let waiting = waiting.ok_or_else(|| {
            let message = "query memory is exhausted by queued queries and unread responses; try again";
            ApiError::new(ErrorClass::Overloaded, message)
        })?;
        let deadline = self.clock.monotonic().saturating_add(job_spec.within);
        let clock = self.clock.clone();
        let is_cancelled = is_cancelled.clone();
        let memory = self.memory.for_tenant(job_spec.tenant);
        Ok(self.turns.submit(job_spec.tenant, job_spec.worked, move |job| {
            drop(waiting);
            work(&StartedQuery { job, clock, deadline, is_cancelled, memory });
        }))
    }
}

/// Ends a query when its caller's request is dropped, which is what a closed connection does.
struct CancelOnDrop<'a> {
    turns: &'a Turns,
    number: u64,
    is_cancelled: Arc<AtomicBool>,
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        self.is_cancelled.store(true, Ordering::Release);
        self.turns.leave(self.number);
    }
}

/// One of the callers that share a query. The query ends when the last one leaves.
struct SharedQueryCaller<'a, R> {
    pool: &'a QueryPool<R>,
    together: &'a Arc<SharedQuery<R>>,
}

impl<R> Drop for SharedQueryCaller<'_, R> {
    fn drop(&mut self) {
        let mut unbegun = self.pool.unbegun.lock();
        if self.together.callers.fetch_sub(1, Ordering::AcqRel) > 1 {
            return;
        }
        if !self.together.has_begun.load(Ordering::Acquire) {
            unbegun.retain(|_, known| !Arc::ptr_eq(known, self.together));
        }
        drop(unbegun);
        self.together.is_cancelled.store(true, Ordering::Release);
        drop(self.together.response.lock().take());
        if !*self.together.is_answered.borrow() {
            self.pool.turns.leave(self.together.number);
        }
    }
}

fn no_turn() -> ApiError {
    ApiError::new(ErrorClass::Overloaded, wording::query::no_thread())
}

fn panicked() -> ApiError {
    tracing::error!("a query panicked");
    ApiError::new(ErrorClass::Internal, "the query failed; this is a bug, see the server log for details")
}

#[cfg(test)]
mod tests;

//! Queries about series run under the same limits as those about records: a deadline, memory, and a waiting caller.

use crate::limits::WORK_PER_CHECK;
use crate::worker_pool::{Job, WorkerPool, Workers};
use basics::{Clock, MemoryBudget, Reservation};
use model::{QueryWatch, SeriesError};
use parking_lot::Mutex;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

/// Ends a query about series in time, and lends it threads. All threads of a query share one guard.
pub struct SeriesGuard {
    clock: Arc<dyn Clock>,
    deadline: Duration,
    is_cancelled: Arc<AtomicBool>,
    worker_pool: Arc<dyn WorkerPool>,
    budget: MemoryBudget,
    memory: Mutex<HeldMemory>,
    worked: AtomicUsize,
}

#[derive(Default)]
struct HeldMemory {
    bytes: u64,
    reserved: Option<Reservation>,
}

/// Memory is reserved in steps of this size.
const RESERVE_STEP_BYTES: u64 = 1 << 20;

impl SeriesGuard {
    pub(crate) fn new(
        clock: Arc<dyn Clock>,
        deadline: Duration,
        is_cancelled: Arc<AtomicBool>,
        worker_pool: Arc<dyn WorkerPool>,
        budget: MemoryBudget,
    ) -> SeriesGuard {
        let memory = Mutex::default();
        let worked = AtomicUsize::new(0);
        SeriesGuard { clock, deadline, is_cancelled, worker_pool, budget, memory, worked }
    }

    fn check(&self) -> Result<(), SeriesError> {
        if self.is_cancelled.load(Ordering::Acquire) {
            return Err(SeriesError::Stopped("the client cancelled the query".to_owned()));
        }
        let now = self.clock.monotonic();
        self.worker_pool.pause(now);
        if now >= self.deadline {
            let message =
                "the query exceeded collector.query.timeout; use a shorter time range, fewer series or a longer step";
            return Err(SeriesError::Stopped(message.to_owned()));
        }
        Ok(())
    }
}

impl QueryWatch for SeriesGuard {
    fn worked(&self, samples: usize) -> Result<(), SeriesError> {
        // Between pieces of unknown length.
        if samples == 0 {
            return self.check();
        }
        // A sample is one or two numbers, about as much work as eight bytes of text.
        let work = samples.saturating_mul(8);
        if self.worked.fetch_add(work, Ordering::Relaxed).saturating_add(work) < WORK_PER_CHECK {
            return Ok(());
        }
        self.worked.store(0, Ordering::Relaxed);
        self.check()
    }

    fn holds(&self, bytes: isize) -> Result<(), SeriesError> {
        let mut held = self.memory.lock();
        let delta = bytes.unsigned_abs() as u64;
        held.bytes = if bytes < 0 { held.bytes.saturating_sub(delta) } else { held.bytes.saturating_add(delta) };
        let wanted = held.bytes.next_multiple_of(RESERVE_STEP_BYTES);
        let fits = match &mut held.reserved {
            Some(reserved) if reserved.bytes() >= wanted => {
                if reserved.bytes() > wanted + 4 * RESERVE_STEP_BYTES {
                    reserved.shrink_to(wanted);
                }
                true
            }
            Some(reserved) => reserved.try_grow_to(wanted),
            none => {
                *none = self.budget.try_reserve(wanted);
                none.is_some()
            }
        };
        if fits {
            return Ok(());
        }
        let message = format!(
            "the query exceeded the memory limit for queries ({} bytes); select fewer series, use a longer step, or \
             raise collector.query.memory",
            self.budget.limit_bytes()
        );
        Err(SeriesError::Stopped(message))
    }
}

impl promql::WorkerThreads for SeriesGuard {
    fn together(&self, limit: usize, work: &(dyn Fn() + Sync)) {
        let workers = Workers::new(&*self.worker_pool, limit);
        if workers.count() <= 1 {
            return work();
        }
        let pieces = (0..workers.count()).map(|_| -> Job<'_> { Box::new(work) }).collect();
        self.worker_pool.run(pieces);
    }
}

impl fmt::Debug for SeriesGuard {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("SeriesGuard").field("deadline", &self.deadline).finish_non_exhaustive()
    }
}

//! Query guards, with clocks and workers that a test controls.

use crate::records::NOW;
use basics::{Clock, MemoryBudget, Timestamp};
use filter::{Job, QueryGuard, WorkerPool};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// A clock that advances a second on each read, and calls a hook each time.
pub struct SteppingClock {
    /// How often the clock was read.
    pub checks: AtomicU64,
    /// The hook, which gets the number of the read.
    pub at_check: Box<dyn Fn(u64) + Send + Sync>,
}

impl Clock for SteppingClock {
    fn now(&self) -> Timestamp {
        NOW
    }

    fn monotonic(&self) -> Duration {
        let check = self.checks.fetch_add(1, Ordering::Relaxed) + 1;
        (self.at_check)(check);
        Duration::from_secs(check)
    }
}

/// A guard that stops a query at its look of this number, and has so much memory.
pub fn build_guard(checks: u64, memory_bytes: u64) -> QueryGuard {
    let clock = SteppingClock { checks: AtomicU64::new(0), at_check: Box::new(|_| ()) };
    let memory = MemoryBudget::new(memory_bytes);
    QueryGuard::new(Arc::new(clock), Duration::from_secs(checks), Arc::new(AtomicBool::new(false)), memory)
}

/// Like [`build_guard`], but a look takes a microsecond, so the grace period after the deadline is long enough for a sort.
pub fn guard_with_grace(checks: u64, memory_bytes: u64) -> QueryGuard {
    struct MicrosecondClock(AtomicU64);

    impl Clock for MicrosecondClock {
        fn now(&self) -> Timestamp {
            NOW
        }

        fn monotonic(&self) -> Duration {
            Duration::from_micros(self.0.fetch_add(1, Ordering::Relaxed) + 1)
        }
    }
    let clock = Arc::new(MicrosecondClock(AtomicU64::new(0)));
    QueryGuard::new(clock, Duration::from_micros(checks), Arc::default(), MemoryBudget::new(memory_bytes))
}

/// A guard that stops nothing, and whose query is shared among three workers wherever it can be.
pub fn unlimited_guard() -> QueryGuard {
    build_guard(u64::from(u32::MAX), 1 << 40).with_worker_pool(Arc::new(ThreeWorkers)).with_worker_per_group()
}

/// A clock that does not move.
pub struct StoppedClock;

impl Clock for StoppedClock {
    fn now(&self) -> Timestamp {
        NOW
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }
}

/// A guard whose clock stands, and whose query is shared among three workers: for what gives itself some seconds.
pub fn standing_guard() -> QueryGuard {
    guard_with_memory(1 << 40)
}

/// Like [`standing_guard`], with this much memory.
pub fn guard_with_memory(bytes: u64) -> QueryGuard {
    let memory = MemoryBudget::new(bytes);
    QueryGuard::new(Arc::new(StoppedClock), Duration::MAX, Arc::default(), memory)
        .with_worker_pool(Arc::new(ThreeWorkers))
        .with_worker_per_group()
}

#[derive(Debug)]
struct ThreeWorkers;

impl WorkerPool for ThreeWorkers {
    fn free(&self, limit: usize) -> usize {
        limit.min(3)
    }

    fn pause(&self, _now: Duration) {}

    fn run<'a>(&self, pieces: Vec<Job<'a>>) {
        std::thread::scope(|scope| {
            for piece in pieces {
                drop(scope.spawn(piece));
            }
        });
    }
}

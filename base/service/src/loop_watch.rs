//! Detects event loop stalls: something runs on the loop that belongs on its own thread, or the machine has no
//! processor to spare. The loop's connections get no responses meanwhile.
//!
//! There are two symptoms. A timer that fires late means that no worker was free. A worker that has been busy since the
//! last check without finishing a round of tasks has stalled alone: its connections wait, while timers move to other
//! workers and fire on time. Detecting both costs a few counter reads ten times a second.

use std::time::Duration;

use tokio::runtime::{Handle, RuntimeMetrics};
use tokio::time::Instant;

use crate::limits::{LOOP_CHECK_INTERVAL, LOOP_STALL_REPORTED};
use crate::metrics::{Histogram, Registry};
use crate::request_metrics::Metric;
use crate::tasks::Shutdown;

/// Watches the event loop that it runs on until `shutdown` is requested. `name` tells it apart from others of the process, in
/// records and in `outrigger_event_loop_stall_seconds`.
pub async fn watch_loop(name: &'static str, registry: Registry, shutdown: Shutdown) {
    let stalls = registry.histogram(&Metric::EventLoopStallSeconds.def(), &[name]);
    let runtime = Handle::current().metrics();
    let mut watch = LoopWatch::new(name, stalls, runtime.num_workers());
    let begun = Instant::now();
    let mut planned = begun + LOOP_CHECK_INTERVAL;
    loop {
        tokio::select! {
            () = tokio::time::sleep_until(planned) => {}
            () = shutdown.requested() => return,
        }
        let now = Instant::now();
        let workers = (0..runtime.num_workers()).map(|worker| Progress::new(&runtime, worker));
        watch.check(now - begun, now - planned, workers);
        planned = now + LOOP_CHECK_INTERVAL;
    }
}

/// A worker's progress.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Progress {
    /// Odd while it waits for work.
    pauses: u64,
    /// Grows after each round of tasks.
    busy: Duration,
}

impl Progress {
    fn new(runtime: &RuntimeMetrics, worker: usize) -> Progress {
        Progress { pauses: runtime.worker_park_unpark_count(worker), busy: runtime.worker_total_busy_duration(worker) }
    }
}

/// A worker at the last check.
#[derive(Debug, Clone, Copy, Default)]
struct Worker {
    progress: Progress,
    moved: Duration,
    is_reported: bool,
}

struct LoopWatch {
    name: &'static str,
    stalls: Histogram,
    workers: Vec<Worker>,
}

impl LoopWatch {
    fn new(name: &'static str, stalls: Histogram, workers: usize) -> LoopWatch {
        LoopWatch { name, stalls, workers: vec![Worker::default(); workers] }
    }

    /// Checks the loop, `now` after the watch began. A stall is counted when it ends, and logged as soon as it is long.
    fn check(&mut self, now: Duration, late: Duration, workers: impl Iterator<Item = Progress>) {
        let all_stood = late >= LOOP_CHECK_INTERVAL;
        if all_stood {
            self.count(late);
            if late >= LOOP_STALL_REPORTED {
                self.tell(late, "all workers");
            }
        }
        let mut ended = Vec::new();
        let mut is_long = None;
        for (worker, progress) in self.workers.iter_mut().zip(workers) {
            let stood = now.saturating_sub(worker.moved);
            let is_waiting = progress.pauses % 2 == 1;
            // Time during which the whole loop stalled has been counted already.
            if progress != worker.progress || is_waiting || all_stood {
                if !all_stood && worker.progress.pauses % 2 == 0 && stood >= 2 * LOOP_CHECK_INTERVAL {
                    ended.push(stood);
                }
                *worker = Worker { progress, moved: now, is_reported: false };
            } else if stood >= LOOP_STALL_REPORTED && !worker.is_reported {
                worker.is_reported = true;
                is_long = Some(stood);
            }
        }
        for stood in ended {
            self.count(stood);
        }
        if let Some(stood) = is_long {
            self.tell(stood, "one worker");
        }
    }

    fn count(&self, stood: Duration) {
        self.stalls.observe(stood.as_secs_f64());
    }

    fn tell(&self, stood: Duration, who: &'static str) {
        let stood_ms = basics::unsigned_millis(stood);
        tracing::warn!(event_loop = self.name, stood_ms, who, "event loop stalled; connections are delayed");
    }
}

#[cfg(test)]
mod tests;

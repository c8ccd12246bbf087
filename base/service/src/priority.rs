//! Thread priorities, for when all processors are busy.
//!
//! Work that senders wait for comes first; bulk reads, such as queries and exports, come after it. On an idle machine
//! that costs them nothing.
//!
//! Low-priority work has its own threads ([`BackgroundThreads`]). The blocking threads of the network runtime will not
//! do: a worker that blocks (`block_in_place`) hands its role to one of them, and a thread that once lowered its
//! priority for a query would then serve senders at low priority until it ends.

use crate::limits::BACKGROUND_THREADS_MAX;
use std::cell::Cell;
use std::fmt;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;

/// The nice value of a low-priority thread: the kernel gives it about a third of the time that competing threads get.
/// With a tenth, a short search waited most of a second during a flood of telemetry.
const NICE: i32 = 5;

thread_local! {
    static STANDS_BACK: Cell<bool> = const { Cell::new(false) };
}

/// Lowers the priority of the calling thread for good. Does nothing if the operating system has no thread priorities.
pub fn stand_back() {
    if STANDS_BACK.replace(true) {
        return;
    }
    crate::platform::lower_thread_priority(NICE);
}

/// Threads for low-priority work. One is started when none is free, and ends after being idle for a while.
pub struct BackgroundThreads {
    /// Only its blocking threads are used. `Some` until drop.
    runtime: Option<Runtime>,
}

impl fmt::Debug for BackgroundThreads {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("BackgroundThreads").finish_non_exhaustive()
    }
}

impl BackgroundThreads {
    /// Creates a pool whose threads have this name.
    pub fn new(name: &str) -> BackgroundThreads {
        let runtime = Builder::new_current_thread()
            .thread_name(name)
            .on_thread_start(stand_back)
            .max_blocking_threads(BACKGROUND_THREADS_MAX)
            .build();
        BackgroundThreads {
            runtime: Some(runtime.expect("a runtime without sockets and timers asks the system for nothing")),
        }
    }

    /// Runs `work` on one of the threads. It continues if the handle is dropped; a panic is returned through the
    /// handle.
    pub fn spawn<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
        self.runtime.as_ref().expect("it is there until this is gone").spawn_blocking(|| {
            let result = work();
            crate::idle::note_thread_idle();
            result
        })
    }
}

impl Drop for BackgroundThreads {
    fn drop(&mut self) {
        // This may be dropped on a worker of another runtime, which must not block. Work that still runs only reads, or
        // writes a backup that has not been delivered; callers that need it to finish await its handle.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

#[cfg(test)]
mod tests;

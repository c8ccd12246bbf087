//! Waits for a condition, or for a server to finish its background work.

use super::process::{FilesOf, process_cpu};
use std::path::Path;
use std::time::{Duration, Instant};
use std::{io, thread};

/// The longest wait for a response, or for a server to start or to stop.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(300);
/// The timeout covers the merges after a month of data.
const DEFAULT_POLLING: Polling = Polling { interval: Duration::from_millis(250), timeout: Duration::from_secs(1_800) };
/// A server that has done nothing for this long is idle. VictoriaLogs flushes every five seconds.
const QUIET: Duration = Duration::from_secs(8);
/// Less CPU time than this between two polls is housekeeping.
const WORK: Duration = Duration::from_millis(30);
const WAKING: Duration = Duration::from_secs(3);

/// How often a condition is checked, and for how long.
#[derive(Clone, Copy)]
pub(crate) struct Polling {
    pub(crate) interval: Duration,
    pub(crate) timeout: Duration,
}

impl Polling {
    pub(crate) fn every(interval: Duration) -> Polling {
        Polling { interval, timeout: TIMEOUT }
    }

    /// Waits until `is_done` returns true. `what` completes the sentence "waited 5 minutes for".
    pub(crate) fn until(self, what: &str, mut is_done: impl FnMut() -> io::Result<bool>) -> io::Result<()> {
        let begun = Instant::now();
        while !is_done()? {
            if begun.elapsed() > self.timeout {
                return Err(io::Error::other(format!("waited {:?} for {what}", self.timeout)));
            }
            thread::sleep(self.interval);
        }
        Ok(())
    }
}

/// Like [`Polling::until`], for a wait that is not timed.
pub(crate) fn wait_until(what: &str, is_done: impl FnMut() -> io::Result<bool>) -> io::Result<()> {
    DEFAULT_POLLING.until(what, is_done)
}

/// Waits until a server has stopped working and changing the files in `store`.
pub(crate) fn wait_idle(process_id: u32, store: &Path) -> io::Result<()> {
    let mut files = FilesOf::default();
    let mut cpu = Duration::ZERO;
    let mut busy = Instant::now();
    wait_until(&format!("process {process_id} to go idle"), || {
        let files_now = FilesOf::dir(store)?;
        let cpu_now = process_cpu(process_id)?;
        if files_now != files || cpu_now.saturating_sub(cpu) >= WORK {
            busy = Instant::now();
        }
        files = files_now;
        cpu = cpu_now;
        Ok(busy.elapsed() >= QUIET)
    })
}

/// Keeps all processors busy for a moment. A virtual machine that was idle for minutes gets its processors back gradually, so a query in
/// the first second takes twice as long, on any server.
pub(crate) fn wake_machine() {
    let until = Instant::now() + WAKING;
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while Instant::now() < until {
                    std::hint::spin_loop();
                }
            });
        }
    });
}

//! The resources that this process uses.

use parking_lot::Mutex;
use std::sync::LazyLock;
use std::time::Duration;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use sysinfo::{Process, System};

use crate::machine::read_process;

/// Kept between calls, because the allocator asks up to a hundred times a second.
static SYSTEM: LazyLock<Option<Mutex<System>>> = LazyLock::new(|| System::new().ok().map(Mutex::new));

/// Memory in RAM.
pub fn resident_bytes() -> Option<u64> {
    let mut system = SYSTEM.as_ref()?.lock();
    read_process(&mut system, std::process::id()).map(Process::memory)
}

/// Processor time of this process: in user mode, and in the kernel.
pub fn cpu_times() -> Option<[Duration; 2]> {
    // sysinfo has only their sum, and the cache's INFO shows both.
    let usage = getrusage(UsageWho::RUSAGE_SELF).ok()?;
    let times = [usage.user_time(), usage.system_time()];
    Some(times.map(|time| Duration::from_micros(time.num_microseconds().unsigned_abs())))
}

/// Processor time of the calling thread.
pub fn thread_cpu_time() -> Option<Duration> {
    nix::time::clock_gettime(nix::time::ClockId::CLOCK_THREAD_CPUTIME_ID).ok().map(Duration::from)
}

/// Open file descriptors.
pub(crate) fn open_fds() -> Option<u64> {
    // Counting thousands takes a while, so it does not hold the lock of `SYSTEM`.
    u64::try_from(read_process(&mut System::new().ok()?, std::process::id())?.open_files()?).ok()
}

/// The most descriptors that may be open; `None` without a limit.
pub(crate) fn max_fds() -> Option<u64> {
    rustix::process::getrlimit(rustix::process::Resource::Nofile).current
}

#[cfg(test)]
mod tests;

//! The calls and the files in /proc and /sys that only Linux has.

mod cgroup;
mod port_owner;
mod writes;

use rustix::process::{DumpableBehavior, set_dumpable_behavior};

pub(crate) use cgroup::memory_limit_bytes;
pub(crate) use port_owner::port_owner;
pub(crate) use writes::{last_write, watch_writes};

/// Disables transparent huge pages, which the allocator asks for.
///
/// With them, the first touch of a request's buffer clears 2 MiB, and under load acknowledgements waited for that: a p99
/// of 200 ms at half speed, against 10 ms without them, which costs 15 % more processor time.
pub fn disable_huge_pages() {
    let disabled = rustix::thread::disable_transparent_huge_pages(true);
    basics::ignore_error(disabled, "a kernel that refuses has no huge pages, or is only slower");
}

/// Keeps the memory of this process out of core dumps.
pub fn forbid_core_dumps() {
    let forbidden = set_dumpable_behavior(DumpableBehavior::NotDumpable);
    basics::ignore_error(forbidden, "where it cannot be forbidden, the machine decides about core dumps");
}

/// Sets the nice value of the calling thread. Linux keeps one for each thread.
pub(crate) fn lower_thread_priority(nice: i32) {
    if let Err(error) = rustix::process::setpriority_process(None, nice) {
        tracing::debug!(%error, "this thread keeps its priority");
    }
}

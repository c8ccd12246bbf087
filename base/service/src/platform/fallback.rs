//! The same functions for macOS and other Unix systems, with POSIX calls only.

use std::path::Path;

use rustix::process::{Resource, Rlimit, setrlimit};

use super::last_write::LastWrite;

/// Does nothing: only Linux has transparent huge pages.
pub fn disable_huge_pages() {}

/// Keeps the memory of this process out of core dumps.
pub fn forbid_core_dumps() {
    let forbidden = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
    basics::ignore_error(forbidden, "where it cannot be forbidden, the machine decides about core dumps");
}

/// Does nothing: in POSIX the nice value belongs to the whole process.
pub(crate) fn lower_thread_priority(_nice: i32) {}

/// Returns `None`: there are no control groups.
pub(crate) fn memory_limit_bytes() -> Option<u64> {
    None
}

/// Returns `None`, so an error names the port without its owner.
pub(crate) fn port_owner(_port: u16) -> Option<u32> {
    None
}

/// Does nothing: POSIX does not report writes.
pub(crate) fn watch_writes(_path: &Path) {}

/// Returns [`LastWrite::Unknown`], so a changed file is read after its settling time.
pub(crate) fn last_write(_path: &Path) -> LastWrite {
    LastWrite::Unknown
}

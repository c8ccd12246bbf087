//! The calls that differ between operating systems. All other code is the same on Linux and macOS.
//!
//! `linux` and `fallback` define the same functions. Tests compile both, so the fallback also runs on Linux.

#[cfg(any(test, not(target_os = "linux")))]
#[cfg_attr(target_os = "linux", expect(unreachable_pub, reason = "on Linux only tests use it"))]
mod fallback;
mod last_write;
#[cfg(target_os = "linux")]
mod linux;

#[cfg(not(target_os = "linux"))]
use fallback as current;
#[cfg(target_os = "linux")]
use linux as current;

pub use current::{disable_huge_pages, forbid_core_dumps};
pub(crate) use current::{last_write, lower_thread_priority, memory_limit_bytes, port_owner, watch_writes};
pub(crate) use last_write::LastWrite;

#[cfg(test)]
mod tests;

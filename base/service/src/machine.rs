//! Facts about the machine: its memory, its name, and the names of its processes.

use basics::GIB;
use sysinfo::{MemoryRefreshKind, Pid, Process, ProcessRefreshKind, ProcessesToUpdate, RefreshKind, System};

use crate::escape::escaped;
use crate::platform;

/// Bytes of memory this process may use: the RAM, or the limit of its control group when that is lower.
///
/// Falls back to 1 GiB where neither can be read: small enough for any machine that runs this.
pub fn memory_bytes() -> u64 {
    let system =
        System::new_with_specifics(RefreshKind::nothing().with_memory(MemoryRefreshKind::nothing().with_ram()));
    let ram = system.ok().map(|system| system.total_memory()).filter(|bytes| *bytes > 0);
    ram.into_iter().chain(platform::memory_limit_bytes()).min().unwrap_or(GIB)
}

/// The name of the machine, or of the container.
pub fn host_name() -> Option<String> {
    System::host_name().ok()
}

/// Formats a process as `process 17 (name)`, or without the name when that cannot be read.
pub(crate) fn describe_process(id: u32) -> String {
    match System::new().ok().as_mut().and_then(|system| read_process(system, id)) {
        Some(process) => format!("process {id} ({})", escaped(&process.name().to_string_lossy())),
        None => format!("process {id}"),
    }
}

/// Reads the name and the memory of one process.
pub(crate) fn read_process(system: &mut System, id: u32) -> Option<&Process> {
    let pid = Pid::from_u32(id);
    let memory = ProcessRefreshKind::nothing().without_tasks().with_memory();
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, memory);
    system.process(pid)
}

#[cfg(test)]
mod tests;

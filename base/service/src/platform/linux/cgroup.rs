//! Reads the memory limit of the control group.
//!
//! sysinfo can read it too, but reports none when one file of the group is missing. The process would then plan with all
//! the RAM, and be killed.

use std::fs;
use std::path::{Path, PathBuf};

/// The lowest limit of this process's group and of the groups above it.
pub(crate) fn memory_limit_bytes() -> Option<u64> {
    read_memory_limit(Path::new("/"))
}

/// Like `memory_limit_bytes`, below another root directory.
fn read_memory_limit(root: &Path) -> Option<u64> {
    let groups = fs::read_to_string(root.join("proc/self/cgroup")).ok()?;
    limit_files(root, &groups).iter().filter_map(|path| read_limit(path)).min()
}

/// The files that may hold a limit: of the process's group and of every group above it, in both versions.
fn limit_files(root: &Path, groups: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for line in groups.lines() {
        let mut columns = line.splitn(3, ':');
        let (Some(number), Some(controllers), Some(path)) = (columns.next(), columns.next(), columns.next()) else {
            continue;
        };
        let (mount, file) = if number == "0" && controllers.is_empty() {
            ("sys/fs/cgroup", "memory.max")
        } else if controllers.split(',').any(|controller| controller == "memory") {
            ("sys/fs/cgroup/memory", "memory.limit_in_bytes")
        } else {
            continue;
        };
        // In a container the path is that of the host, and only the top of the mount exists.
        for group in Path::new(path.trim_start_matches('/')).ancestors() {
            files.push(root.join(mount).join(group).join(file));
        }
    }
    files
}

fn read_limit(path: &Path) -> Option<u64> {
    let limit: u64 = fs::read_to_string(path).ok()?.trim().parse().ok()?;
    // Version 1 writes "no limit" as a number near 2^63.
    (limit > 0 && limit < 1 << 60).then_some(limit)
}

#[cfg(test)]
mod tests;

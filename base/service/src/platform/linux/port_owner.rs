//! Finds the process that listens on a port, as far as /proc tells.

use std::fs;
use std::path::Path;

/// The id of the process; `None` when the process belongs to another user or /proc is missing.
pub(crate) fn port_owner(port: u16) -> Option<u32> {
    let inodes: Vec<u64> = ["/proc/net/tcp", "/proc/net/tcp6"]
        .into_iter()
        .filter_map(|table| fs::read_to_string(table).ok())
        .flat_map(|table| listening_inodes(&table, port))
        .collect();
    if inodes.is_empty() {
        return None;
    }
    let processes = fs::read_dir("/proc").ok()?;
    for process in processes.flatten() {
        let Some(pid) = process.file_name().to_str().and_then(|name| name.parse::<u32>().ok()) else { continue };
        if holds_one_of(&process.path(), &inodes) {
            return Some(pid);
        }
    }
    None
}

/// The inodes of sockets that listen on `port`, from a table as the kernel prints it.
fn listening_inodes(table: &str, port: u16) -> Vec<u64> {
    const LISTENING: &str = "0A";
    let port_hex = format!(":{port:04X}");
    table
        .lines()
        .skip(1)
        .filter_map(|line| {
            let columns: Vec<&str> = line.split_whitespace().collect();
            let local = columns.get(1)?;
            let state = columns.get(3)?;
            let inode = columns.get(9)?;
            let is_ours = local.ends_with(&port_hex) && *state == LISTENING;
            if is_ours { inode.parse().ok() } else { None }
        })
        .collect()
}

fn holds_one_of(process: &Path, inodes: &[u64]) -> bool {
    let Ok(files) = fs::read_dir(process.join("fd")) else { return false };
    files.flatten().any(|file| {
        let target = fs::read_link(file.path()).ok();
        let name = target.as_deref().and_then(Path::to_str).unwrap_or_default();
        let inode = name.strip_prefix("socket:[").and_then(|rest| rest.strip_suffix(']'));
        inode.and_then(|inode| inode.parse().ok()).is_some_and(|inode: u64| inodes.contains(&inode))
    })
}

#[cfg(test)]
mod tests;

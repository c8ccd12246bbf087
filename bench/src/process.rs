//! What the system and a collector itself say about a running collector.
//!
//! Start at [`process_cpu`] and [`FilesOf`].

use model::Signal;
use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use testkit::outrigger_process::OutriggerProcess;
use testkit::{DEADLINE, http_client};

/// Processor time, user and system, that a process has used.
#[cfg(target_os = "linux")]
pub fn process_cpu(id: u32) -> io::Result<Duration> {
    let process = nix::unistd::Pid::from_raw(id.cast_signed());
    Ok(nix::time::ClockId::pid_cpu_clock_id(process)?.now()?.into())
}

/// Always fails, because only Linux shows the CPU clock of another process.
#[cfg(not(target_os = "linux"))]
pub fn process_cpu(_id: u32) -> io::Result<Duration> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "benchmarks measure CPU time only on Linux"))
}

/// Returns a response, and the CPU time that the process spent on it.
pub(crate) fn with_cpu_ms<T>(process_id: u32, request: impl FnOnce() -> io::Result<T>) -> io::Result<(T, f64)> {
    let before = process_cpu(process_id)?;
    let response = request()?;
    // The kernel adds up a thread's CPU time when the thread goes to sleep.
    std::thread::sleep(Duration::from_millis(10));
    Ok((response, crate::stats::millis(process_cpu(process_id)?.saturating_sub(before))))
}

/// Memory that a process holds at this moment, in KiB.
pub fn process_memory_kib(id: u32) -> io::Result<u64> {
    number_in(&format!("/proc/{id}/status"), "VmRSS:")
}

/// The most memory that a process has had in RAM, in KiB.
pub fn process_peak_memory_kib(id: u32) -> io::Result<u64> {
    number_in(&format!("/proc/{id}/status"), "VmHWM:")
}

/// The threads of a process.
pub fn process_thread_count(id: u32) -> io::Result<u64> {
    number_in(&format!("/proc/{id}/status"), "Threads:")
}

/// Bytes that a process has got from calls of the kind `read`, from wherever: page cache, disk, `/proc`.
pub fn process_read_bytes(id: u32) -> io::Result<u64> {
    number_in(&format!("/proc/{id}/io"), "rchar:")
}

/// The number behind a word at the beginning of a line.
fn number_in(path: &str, word: &str) -> io::Result<u64> {
    let text = fs::read_to_string(path)?;
    let number = text.lines().find_map(|line| line.strip_prefix(word)?.split_whitespace().next()?.parse().ok());
    number.ok_or_else(|| io::Error::other(format!("{path} has no number behind {word}")))
}

/// Syncs of the write-ahead log of a signal.
pub fn sync_count(process: &OutriggerProcess, signal: Signal) -> io::Result<u64> {
    let page = http_client::get(process.web, "/api/v1/ingest", DEADLINE)?.json()?;
    // A build that is compared with this one may have a log for each signal.
    let own_log = match signal {
        Signal::Logs => &page["log"],
        Signal::Spans => &page["spans"]["log"],
    };
    let syncs = page["wal"]["syncs"].as_u64().or(own_log["syncs"].as_u64());
    syncs.ok_or_else(|| io::Error::other(format!("no number of syncs in {page}")))
}

/// Records of all tenants that are not yet in parts.
pub fn head_record_count(process: &OutriggerProcess, signal: Signal) -> io::Result<u64> {
    read_metric(process, &format!("outrigger_head_records{{signal=\"{}\"}}", signal.name()))
}

/// The value of one of its own series, which is named with its labels as `/metrics` writes them.
pub fn read_metric(process: &OutriggerProcess, series: &str) -> io::Result<u64> {
    let page = http_client::get(process.web, "/metrics", DEADLINE)?.text();
    let value = page.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.trim().parse().ok());
    value.ok_or_else(|| io::Error::other(format!("the metrics have no whole number for {series}")))
}

/// The files below a directory with their lengths.
#[derive(Debug, PartialEq, Eq, Default)]
pub struct FilesOf(BTreeMap<PathBuf, u64>);

impl FilesOf {
    /// As they are at this moment. What vanishes meanwhile is left out.
    pub fn dir(dir: &Path) -> io::Result<FilesOf> {
        let mut files = FilesOf::default();
        files.add(dir)?;
        Ok(files)
    }

    fn add(&mut self, dir: &Path) -> io::Result<()> {
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            let added = match entry.file_type() {
                Ok(kind) if kind.is_dir() => self.add(&entry.path()),
                Ok(_) => entry.metadata().map(|metadata| {
                    self.0.insert(entry.path(), metadata.len());
                }),
                Err(error) => Err(error),
            };
            match added {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                other => other?,
            }
        }
        Ok(())
    }

    /// How many there are.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// Bytes in those of one name, in whatever directory.
    pub fn bytes_named(&self, name: &str) -> u64 {
        self.0
            .iter()
            .filter(|(path, _)| path.file_name().is_some_and(|candidate| candidate == name))
            .map(|(_, bytes)| bytes)
            .sum()
    }

    /// Bytes in all of them.
    pub fn bytes(&self) -> u64 {
        self.0.values().sum()
    }
}

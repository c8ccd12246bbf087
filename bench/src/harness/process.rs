//! Measures a running server: its CPU time, memory, files and own metrics.
//!
//! Start at [`process_cpu`] and [`FilesOf`].

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use testkit::outrigger_process::OutriggerProcess;
use testkit::{DEADLINE, http_client};

/// Processor time, user and system, that a process has used.
#[cfg(target_os = "linux")]
pub(crate) fn process_cpu(id: u32) -> io::Result<Duration> {
    let process = nix::unistd::Pid::from_raw(id.cast_signed());
    Ok(nix::time::ClockId::pid_cpu_clock_id(process)?.now()?.into())
}

/// Always fails, because only Linux shows the CPU clock of another process.
#[cfg(not(target_os = "linux"))]
pub(crate) fn process_cpu(_id: u32) -> io::Result<Duration> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "benchmarks measure CPU time only on Linux"))
}

/// Returns the result of some work, and the CPU time that the process spent meanwhile.
pub(crate) fn with_cpu<T>(process_id: u32, work: impl FnOnce() -> io::Result<T>) -> io::Result<(T, Duration)> {
    let before = process_cpu(process_id)?;
    let result = work()?;
    // The kernel adds up a thread's CPU time when the thread goes to sleep.
    std::thread::sleep(Duration::from_millis(10));
    Ok((result, process_cpu(process_id)?.saturating_sub(before)))
}

/// The part of a process's CPU time that its busiest running thread has used. One over it bounds what further cores can add.
pub(crate) fn busiest_thread_share(id: u32) -> io::Result<f64> {
    let mut busiest = Duration::ZERO;
    for thread in fs::read_dir(format!("/proc/{id}/task"))? {
        // A thread may end meanwhile.
        let Ok(nanos) = number_in(&format!("{}/schedstat", thread?.path().display()), "") else { continue };
        busiest = busiest.max(Duration::from_nanos(nanos));
    }
    Ok(busiest.div_duration_f64(process_cpu(id)?))
}

/// Memory that a process holds at this moment.
pub(crate) fn process_memory_mib(id: u32) -> io::Result<f64> {
    Ok(number_in(&format!("/proc/{id}/status"), "VmRSS:")? as f64 / 1024.0)
}

/// The most memory that a process has had in RAM.
pub(crate) fn process_peak_memory_mib(id: u32) -> io::Result<f64> {
    Ok(number_in(&format!("/proc/{id}/status"), "VmHWM:")? as f64 / 1024.0)
}

/// The number behind a word at the beginning of a line.
fn number_in(path: &str, word: &str) -> io::Result<u64> {
    let text = fs::read_to_string(path)?;
    let number = text.lines().find_map(|line| line.strip_prefix(word)?.split_whitespace().next()?.parse().ok());
    number.ok_or_else(|| io::Error::other(format!("{path} has no number behind {word}")))
}

/// The value of one of its own series, which is named with its labels as `/metrics` writes them.
pub(crate) fn read_metric(process: &OutriggerProcess, series: &str) -> io::Result<u64> {
    let page = http_client::get(process.web, "/metrics", DEADLINE)?.text();
    let value = page.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.trim().parse().ok());
    value.ok_or_else(|| io::Error::other(format!("the metrics have no whole number for {series}")))
}

/// The files below a directory with their lengths.
#[derive(Debug, PartialEq, Eq, Default)]
pub(crate) struct FilesOf(BTreeMap<PathBuf, u64>);

impl FilesOf {
    /// As they are at this moment. What vanishes meanwhile is left out.
    pub(crate) fn dir(dir: &Path) -> io::Result<FilesOf> {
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

    /// Bytes in all of them.
    pub(crate) fn bytes(&self) -> u64 {
        self.0.values().sum()
    }
}

//! Loads the fleet's telemetry into a collector or into VictoriaMetrics, in the order of time.
//!
//! Start at [`Collector::load`].

use super::series::SAMPLES_PER_HOUR;
use super::telemetry::{MINUTES_PER_DAY, Telemetry};
use crate::harness::load::{OTLP_LOGS, OTLP_TRACES, REMOTE_WRITE, Sender, in_parallel};
use crate::harness::process::{FilesOf, process_cpu, process_memory_mib, process_peak_memory_mib};
use crate::harness::server::{Server, start_collector};
use crate::harness::victoria::VICTORIA_METRICS;
use crate::harness::waiting::{TIMEOUT, wait_idle, wait_until};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use std::{fs, io};
use testkit::api_client::ledger;
use testkit::http_client::{self, HttpConnection};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// Loading takes an hour, and the data may be measured again later. Nothing must expire meanwhile.
const SPARE_DAYS: u32 = 10;
/// A restart replays this many minutes of logs and spans, and an hour of samples.
pub(super) const UNSEALED_MINUTES: u32 = 2;
const SENDERS: usize = 2;

/// A running collector with the last minutes of the telemetry.
pub(super) struct Collector {
    pub(super) process: OutriggerProcess,
    plan: ProcessPlan,
    pub(super) load: LoadStats,
    pub(super) is_newly_loaded: bool,
}

/// What loading took, including seals and merges.
#[derive(Serialize, Deserialize)]
pub(super) struct LoadStats {
    pub(super) logs: u64,
    pub(super) spans: u64,
    pub(super) samples: u64,
    pub(super) cpu_seconds: f64,
    pub(super) peak_mib: f64,
    pub(super) idle_mib: f64,
}

impl Collector {
    /// Starts a collector in `dir`, and sends it the last `minutes` unless an earlier run did.
    pub(super) fn load(telemetry: &Telemetry, minutes: u32, dir: &Path) -> io::Result<Collector> {
        let marker = dir.join("loaded.json");
        require_new_or_loaded(dir, &marker)?;
        let days = telemetry.traffic.days + SPARE_DAYS;
        let sections = ["logs", "traces", "metrics"].map(|signal| format!("  {signal}: {{ retention: {days}d }}\n"));
        let plan = ProcessPlan { collector_yaml: sections.concat(), ..ProcessPlan::in_dir(dir) };
        let process = start(&plan)?;
        let is_newly_loaded = !marker.is_file();
        let load = remembered(&marker, || send_all(&process, &plan, telemetry, minutes))?;
        Ok(Collector { process, plan, load, is_newly_loaded })
    }

    /// Leaves exactly the last minutes of `telemetry` unsealed, so that both collectors have as much to replay.
    /// The last hour of the samples of `month` is sent again, which changes no result.
    pub(super) fn fill_heads(&self, telemetry: &Telemetry, month: &Telemetry) -> io::Result<()> {
        seal_heads(&self.process, &self.plan)?;
        wait_idle(self.process.id(), &self.plan.data_dir.join("logs"))?;
        send_samples(self.process.web, month, 59)?;
        send_minutes(&self.process, telemetry, 0..UNSEALED_MINUTES).map(drop)
    }

    /// Kills the process, starts it again, and returns the time until all of its records can be searched.
    pub(super) fn restart(&mut self) -> io::Result<Duration> {
        self.process.signal(rustix::process::Signal::KILL).map_err(io::Error::other)?;
        self.process.wait_end(TIMEOUT).map_err(io::Error::other)?;
        self.process = start(&self.plan)?;
        Ok(self.process.age())
    }

    pub(super) fn idle_mib(&self) -> io::Result<f64> {
        idle_mib(&self.process, &self.plan)
    }

    /// The size of one store.
    pub(super) fn stored_bytes(&self, store: &str) -> io::Result<u64> {
        Ok(FilesOf::dir(&self.plan.data_dir.join(store))?.bytes())
    }
}

/// Starts VictoriaMetrics in `dir`, and sends it all samples unless an earlier run did.
pub(super) fn load_peer(telemetry: &Telemetry, dir: &Path) -> io::Result<Server> {
    // A failed build must not leave the directory of an interrupted run.
    VICTORIA_METRICS.build()?;
    let marker = dir.join("loaded.json");
    require_new_or_loaded(dir, &marker)?;
    let peer = VICTORIA_METRICS.start(dir, telemetry.traffic.days + SPARE_DAYS)?;
    remembered(&marker, || {
        eprintln!("bench month: loading VictoriaMetrics, process {}", peer.id());
        let mut samples = 0;
        for age in (0..telemetry.minutes()).rev() {
            samples += send_samples(peer.address, telemetry, age)?;
        }
        http_client::get(peer.address, "/internal/force_flush", TIMEOUT)?;
        Ok(samples)
    })?;
    wait_idle(peer.id(), &dir.join("data"))?;
    Ok(peer)
}

/// Reads the value that an earlier run left in a file, or computes it and leaves it there.
pub(super) fn remembered<T: Serialize + DeserializeOwned>(
    path: &Path,
    compute: impl FnOnce() -> io::Result<T>,
) -> io::Result<T> {
    if path.is_file() {
        return Ok(serde_json::from_slice(&fs::read(path)?)?);
    }
    let value = compute()?;
    fs::write(path, serde_json::to_vec(&value)?)?;
    Ok(value)
}

fn require_new_or_loaded(dir: &Path, marker: &Path) -> io::Result<()> {
    if dir.exists() && !marker.is_file() {
        return Err(io::Error::other(format!("{} is from an interrupted run; delete it", dir.display())));
    }
    fs::create_dir_all(dir)
}

fn start(plan: &ProcessPlan) -> io::Result<OutriggerProcess> {
    let mut process = start_collector(plan)?;
    process.wait_replayed(TIMEOUT).map_err(io::Error::other)?;
    Ok(process)
}

fn idle_mib(process: &OutriggerProcess, plan: &ProcessPlan) -> io::Result<f64> {
    wait_idle(process.id(), &plan.data_dir.join("logs"))?;
    process_memory_mib(process.id())
}

fn send_all(
    process: &OutriggerProcess,
    plan: &ProcessPlan,
    telemetry: &Telemetry,
    minutes: u32,
) -> io::Result<LoadStats> {
    let (spans, samples) = send_minutes(process, telemetry, 0..minutes)?;
    seal_heads(process, plan)?;
    let idle_mib = idle_mib(process, plan)?;
    Ok(LoadStats {
        logs: telemetry.traffic.logs * u64::from(minutes),
        spans,
        samples,
        cpu_seconds: process_cpu(process.id())?.as_secs_f64(),
        peak_mib: process_peak_memory_mib(process.id())?,
        idle_mib,
    })
}

fn seal_heads(process: &OutriggerProcess, plan: &ProcessPlan) -> io::Result<()> {
    // A backup seals all heads. Its links would keep the inputs of later merges on the disk.
    let backup = HttpConnection::connect(process.web, TIMEOUT)?.request("POST", "/api/v1/backup", &[], &[])?;
    if backup.status != 200 {
        return Err(io::Error::other(format!("the collector could not seal its heads: {}", backup.text())));
    }
    fs::remove_dir_all(plan.data_dir.join("backups"))
}

/// Sends minutes, the oldest first, and waits until they are stored. Returns the numbers of spans and of samples.
fn send_minutes(process: &OutriggerProcess, telemetry: &Telemetry, ages: Range<u32>) -> io::Result<(u64, u64)> {
    let taken = AtomicU32::new(0);
    let next_age = || ages.clone().nth_back(taken.fetch_add(1, Ordering::Relaxed) as usize);
    let counts = in_parallel(0..SENDERS, |_| run_sender(process, telemetry, &next_age))?;
    wait_until("the last requests to be stored", || {
        let accounts = ledger(process.web, None)?;
        match accounts.iter().find(|account| account.rejected + account.dropped > 0) {
            Some(account) => Err(io::Error::other(format!("the collector did not store everything: {account:?}"))),
            None => Ok(accounts.iter().all(|account| account.in_flight == 0)),
        }
    })?;
    Ok((counts.iter().map(|count| count.0).sum(), counts.iter().map(|count| count.1).sum()))
}

fn run_sender(
    process: &OutriggerProcess,
    telemetry: &Telemetry,
    next_age: &(dyn Fn() -> Option<u32> + Sync),
) -> io::Result<(u64, u64)> {
    let mut spans = 0;
    let mut samples = 0;
    while let Some(age) = next_age() {
        if (age + 1) % MINUTES_PER_DAY == 0 {
            eprintln!("bench month: {} days left to send to process {}", (age + 1) / MINUTES_PER_DAY, process.id());
        }
        let minute = telemetry.minute(age);
        let mut sender = Sender::connect(process.otlp_http)?;
        for request in &minute.logs {
            sender.send(OTLP_LOGS, request)?;
        }
        for request in &minute.traces {
            sender.send(OTLP_TRACES, request)?;
        }
        spans += minute.span_count;
        samples += send_samples(process.web, telemetry, age)?;
    }
    Ok((spans, samples))
}

/// Sends the samples of an hour in its first minute, and returns their number.
fn send_samples(address: SocketAddr, telemetry: &Telemetry, age: u32) -> io::Result<u64> {
    if age % 60 != 59 {
        return Ok(0);
    }
    let mut sender = Sender::connect(address)?;
    for request in telemetry.series.requests(&telemetry.fleet, telemetry.last(age + 1).start) {
        sender.send(REMOTE_WRITE, &request)?;
    }
    Ok(telemetry.series.count() as u64 * u64::from(SAMPLES_PER_HOUR))
}

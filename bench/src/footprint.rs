//! `bench footprint`: the threads and disk space of an idle process, and the space that a burst of logs leaves behind.
//!
//! With `--before BINARY` the same is measured for an earlier build.

use crate::process::{FilesOf, cpu_of, syncs_of};
use crate::report::{Report, scratch_dir};
use basics::{MIB, Timestamp};
use model::Signal;
use std::io;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant, SystemTime};
use testkit::http_client::HttpConnection;
use testkit::log_load::LogLoad;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

const SENDERS: u64 = 4;
const REQUESTS_PER_SENDER: u64 = 500;
const RECORDS_PER_REQUEST: u64 = 1_000;
/// Long enough for spare segments to be prepared, and for the threads of the start to end.
const IDLE: Duration = Duration::from_secs(12);
const AFTER_BURST: Duration = Duration::from_secs(60);
const TIMEOUT: Duration = Duration::from_secs(60);

type Figures = Vec<(&'static str, String)>;

/// Measures this build, and `before` if there is one.
pub fn run(before: Option<PathBuf>) -> io::Result<()> {
    let mut report = Report::begin("footprint", scratch_dir()?.path());
    let since_1970 = SystemTime::UNIX_EPOCH.elapsed().map_err(io::Error::other)?;
    let start = Timestamp(0).saturating_add(since_1970);
    let bodies_of = |sender: u64| {
        let mut load = LogLoad::new(&format!("burst-{sender}"), sender, start);
        (0..REQUESTS_PER_SENDER).map(|_| load.request(RECORDS_PER_REQUEST).body).collect()
    };
    let bodies: Vec<Vec<Vec<u8>>> = (0..SENDERS).map(bodies_of).collect();
    if let Some(binary) = before {
        let (figures, _) = measure(Some(binary), &bodies)?;
        figures.iter().for_each(|(name, value)| report.line(&format!("before: {name}={value}")));
    }
    let (figures, syncs) = measure(None, &bodies)?;
    report.end(&figures, syncs)
}

/// Also returns the number of syncs.
fn measure(binary: Option<PathBuf>, bodies: &[Vec<Vec<u8>>]) -> io::Result<(Figures, u64)> {
    let dir = scratch_dir()?;
    let plan = ProcessPlan { binary, ..ProcessPlan::in_dir(dir.path()) };
    let process = OutriggerProcess::start_accepting(&plan, TIMEOUT).map_err(io::Error::other)?;
    thread::sleep(IDLE);
    let threads = std::fs::read_dir(format!("/proc/{}/task", process.id()))?.count();
    let empty_bytes = FilesOf::dir(&plan.data_dir)?.bytes();

    let (begun, cpu_before) = (Instant::now(), cpu_of(process.id())?);
    thread::scope(|scope| {
        let senders: Vec<_> = bodies.iter().map(|bodies| scope.spawn(|| send(&process, bodies))).collect();
        senders.into_iter().try_for_each(|sender| sender.join().map_err(|_| io::Error::other("a sender panicked"))?)
    })?;
    let took = begun.elapsed();
    thread::sleep(AFTER_BURST);
    let cpu = cpu_of(process.id())?.saturating_sub(cpu_before);
    let grown_bytes = FilesOf::dir(&plan.data_dir)?.bytes().saturating_sub(empty_bytes);
    let part_bytes = FilesOf::dir(&plan.data_dir.join("logs/parts"))?.bytes();
    let figures = vec![
        ("idle_threads", threads.to_string()),
        ("empty_mib", (empty_bytes / MIB).to_string()),
        ("burst_seconds", format!("{:.1}", took.as_secs_f64())),
        ("burst_cpu_seconds", format!("{:.1}", cpu.as_secs_f64())),
        ("parts_mib", (part_bytes / MIB).to_string()),
        ("grown_over_parts", format!("{:.2}", grown_bytes as f64 / part_bytes as f64)),
    ];
    Ok((figures, syncs_of(&process, Signal::Logs)?))
}

fn send(process: &OutriggerProcess, bodies: &[Vec<u8>]) -> io::Result<()> {
    let mut connection = HttpConnection::connect(process.otlp_http, TIMEOUT)?;
    for body in bodies {
        let response = connection.request("POST", "/v1/logs", &[("content-type", "application/x-protobuf")], body)?;
        if response.status != 200 {
            return Err(io::Error::other(format!("a request was refused with {}", response.status)));
        }
    }
    Ok(())
}

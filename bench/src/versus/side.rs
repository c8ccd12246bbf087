//! One running server of the comparison, and all that differs between Outrigger and VictoriaLogs.
//!
//! VictoriaLogs runs with its defaults, under which every resource attribute is a stream field.
//!
//! Start at [`Side::start`].

use super::input::Requests;
use super::queries::Language;
use crate::day::{CONNECTIONS, POLL_INTERVAL, Route, TIMEOUT, WORK, send_to};
use crate::process::{FilesOf, process_cpu, read_metric, sync_count};
use model::{Signal, TimeRange};
use std::fs::{self, File};
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};
use testkit::http_client::{self, HttpConnection, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, reserve_address};

/// The release of VictoriaLogs that is built.
pub(super) const PEER_VERSION: &str = "v1.52.2";
const PEER_PACKAGE: &str = "github.com/VictoriaMetrics/VictoriaLogs/app/victoria-logs";
/// Both sides keep records this many days longer than the workload lasts.
const SPARE_DAYS: u32 = 6;
/// A server that has done nothing for this long is idle. VictoriaLogs flushes every five seconds.
const QUIET: Duration = Duration::from_secs(8);

/// A binary to measure.
pub(super) enum Program {
    Outrigger(PathBuf),
    VictoriaLogs(PathBuf),
}

/// A running server. Dropping it ends the process.
pub(super) struct Side {
    pub(super) name: &'static str,
    process: Process,
    /// The directory that holds the stored records.
    pub(super) store: PathBuf,
}

enum Process {
    Outrigger(OutriggerProcess),
    VictoriaLogs(VictoriaLogsProcess),
}

struct VictoriaLogsProcess {
    child: Child,
    address: SocketAddr,
}

impl Drop for VictoriaLogsProcess {
    fn drop(&mut self) {
        basics::ignore_error(self.child.kill(), "the process has ended already");
        basics::ignore_error(self.child.wait(), "the process has been waited for already");
    }
}

/// Builds VictoriaLogs from its Go module unless an earlier run did, and returns the binary.
pub(super) fn build_peer() -> io::Result<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../target/bench/victoria-logs-{PEER_VERSION}"));
    let binary = folder.join("victoria-logs");
    if binary.is_file() {
        return Ok(binary);
    }
    if let Err(error) = Command::new("go").arg("version").output() {
        let advice = "install Go (https://go.dev/dl) and put it on the PATH";
        return Err(io::Error::other(format!("cannot run `go` to build VictoriaLogs: {error}; {advice}")));
    }
    eprintln!("bench versus: building VictoriaLogs {PEER_VERSION}, which takes a few minutes once");
    fs::create_dir_all(&folder)?;
    let package = format!("{PEER_PACKAGE}@{PEER_VERSION}");
    let status =
        Command::new("nice").args(["go", "install", &package]).env("GOBIN", folder.canonicalize()?).status()?;
    if !status.success() {
        return Err(io::Error::other(format!("`go install {package}` ended with {status}")));
    }
    Ok(binary)
}

impl Side {
    /// Starts a server in `dir`, which must not exist, and waits until it takes requests.
    pub(super) fn start(name: &'static str, program: &Program, days: u32, dir: &Path) -> io::Result<Side> {
        let retention = format!("{}d", days + SPARE_DAYS);
        fs::create_dir(dir).map_err(|error| io::Error::other(format!("cannot create {}: {error}", dir.display())))?;
        match program {
            Program::Outrigger(binary) => {
                let binary = Some(binary.clone());
                // The last records reach a part after 30 seconds instead of ten minutes, and slow queries finish.
                let collector_yaml =
                    format!("  logs: {{ head_age: 30s, retention: {retention} }}\n  query: {{ timeout: 2m }}\n");
                let plan = ProcessPlan { binary, collector_yaml, ..ProcessPlan::in_dir(dir) };
                let process = OutriggerProcess::start_accepting(&plan, TIMEOUT).map_err(io::Error::other)?;
                Ok(Side { name, process: Process::Outrigger(process), store: plan.data_dir.join(Signal::Logs.name()) })
            }
            Program::VictoriaLogs(binary) => {
                let address = reserve_address()?;
                let store = dir.join("data");
                let child = Command::new(binary)
                    .arg(format!("-httpListenAddr={address}"))
                    .arg(format!("-storageDataPath={}", store.display()))
                    .arg(format!("-retentionPeriod={retention}"))
                    .arg("-search.maxQueryDuration=2m")
                    .stderr(File::create(dir.join("victoria-logs.log"))?)
                    .spawn()?;
                let process = VictoriaLogsProcess { child, address };
                wait_until("VictoriaLogs to listen", || Ok(http_client::get(address, "/health", DEADLINE).is_ok()))?;
                Ok(Side { name, process: Process::VictoriaLogs(process), store })
            }
        }
    }

    pub(super) fn id(&self) -> u32 {
        match &self.process {
            Process::Outrigger(process) => process.id(),
            Process::VictoriaLogs(process) => process.child.id(),
        }
    }

    /// Sends the requests as fast as answers come, and returns how long that took.
    pub(super) fn send_all(&self, routes: &[Route<'_>; 2], all: &Requests) -> io::Result<Duration> {
        let (address, route, requests) = match &self.process {
            Process::Outrigger(process) => (process.otlp_http, routes[0], &all.ours),
            Process::VictoriaLogs(process) => (process.address, routes[1], all.peers.as_ref().unwrap_or(&all.ours)),
        };
        let next = AtomicUsize::new(0);
        let sender = || -> io::Result<()> {
            let mut connection = HttpConnection::connect(address, TIMEOUT)?;
            while let Some(request) = requests.get(next.fetch_add(1, Ordering::Relaxed)) {
                // VictoriaLogs closes connections after about two minutes.
                if !connection.is_open() {
                    connection = HttpConnection::connect(address, TIMEOUT)?;
                }
                send_to(&mut connection, route, request)?;
            }
            Ok(())
        };
        let begun = Instant::now();
        thread::scope(|scope| {
            let senders: Vec<_> = (0..CONNECTIONS).map(|_| scope.spawn(sender)).collect();
            senders.into_iter().try_for_each(|sender| sender.join().expect("a sender does not panic"))
        })?;
        Ok(begun.elapsed())
    }

    /// Waits until the server has stopped working and changing files.
    fn wait_idle(&self) -> io::Result<()> {
        let mut files = FilesOf::default();
        let mut cpu = Duration::ZERO;
        let mut busy = Instant::now();
        wait_until(&format!("{} to go idle", self.name), || {
            let files_now = FilesOf::dir(&self.store)?;
            let cpu_now = process_cpu(self.id())?;
            if files_now != files || cpu_now.saturating_sub(cpu) >= WORK {
                busy = Instant::now();
            }
            files = files_now;
            cpu = cpu_now;
            Ok(busy.elapsed() >= QUIET)
        })
    }

    /// Waits until the server has flushed and merged by itself; nothing is forced.
    pub(super) fn wait_flushed(&self, records: u64) -> io::Result<()> {
        if let Process::Outrigger(process) = &self.process {
            wait_until(&format!("{} to write its last part", self.name), || {
                Ok(read_metric(process, "outrigger_part_records{signal=\"logs\"}")? >= records)
            })?;
        }
        self.wait_idle()
    }

    /// Bytes of records and indexes. The write-ahead log is not among them: it does not grow with what is stored.
    pub(super) fn stored_bytes(&self) -> io::Result<u64> {
        Ok(FilesOf::dir(&self.store)?.bytes())
    }

    /// Syncs before acknowledgements. VictoriaLogs acknowledges from memory.
    pub(super) fn syncs(&self) -> io::Result<u64> {
        match &self.process {
            Process::Outrigger(process) => sync_count(process, Signal::Logs),
            Process::VictoriaLogs(_) => Ok(0),
        }
    }

    /// Opens a connection for queries.
    pub(super) fn connect(&self) -> io::Result<HttpConnection> {
        match &self.process {
            Process::Outrigger(process) => HttpConnection::connect(process.web, TIMEOUT),
            Process::VictoriaLogs(process) => HttpConnection::connect(process.address, TIMEOUT),
        }
    }

    /// The path and parameters of a query; `None` if this server does not know the language.
    pub(super) fn target(&self, language: Language, query: &str, range: TimeRange) -> Option<String> {
        let is_log_query = query.starts_with('{');
        let [query, start, end] = [query, &range.start.to_string(), &range.end.to_string()].map(percent_encoded);
        let path = match (&self.process, language) {
            (Process::Outrigger(_), Language::Search) => "/api/v1/logs/query?q",
            (Process::Outrigger(_), Language::LogQl) if is_log_query => "/loki/api/v1/query_range?limit=100&query",
            (Process::Outrigger(_), Language::LogQl) => {
                return Some(format!("/loki/api/v1/query?query={query}&time={end}"));
            }
            (Process::VictoriaLogs(_), Language::LogsQl) => "/select/logsql/query?query",
            (Process::Outrigger(_) | Process::VictoriaLogs(_), _) => return None,
        };
        Some(format!("{path}={query}&start={start}&end={end}"))
    }
}

fn wait_until(what: &str, mut is_done: impl FnMut() -> io::Result<bool>) -> io::Result<()> {
    let begun = Instant::now();
    while !is_done()? {
        if begun.elapsed() > TIMEOUT {
            return Err(io::Error::other(format!("waited {TIMEOUT:?} for {what}")));
        }
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

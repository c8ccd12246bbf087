//! One running server of the comparison, and all that differs between Outrigger and VictoriaLogs.
//!
//! VictoriaLogs runs with its defaults, under which every resource attribute is a stream field.
//!
//! Start at [`Side::start`].

use super::input::Requests;
use super::queries::Language;
use crate::day::{CONNECTIONS, Route, TIMEOUT, send_to};
use crate::peer::{PeerProcess, wait_idle, wait_until};
use crate::process::{FilesOf, read_metric, sync_count};
use model::{Signal, TimeRange};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use std::{fs, io, thread};
use testkit::http_client::{HttpConnection, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// Both sides keep records this many days longer than the workload lasts.
const SPARE_DAYS: u32 = 6;

/// A binary to measure.
pub(super) enum Program {
    Outrigger(PathBuf),
    /// With this further line in the collector's configuration.
    WithConfig(PathBuf, String),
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
    VictoriaLogs(PeerProcess),
}

impl Side {
    /// Starts a server in `dir`, which must not exist, and waits until it takes requests.
    pub(super) fn start(name: &'static str, program: &Program, days: u32, dir: &Path) -> io::Result<Side> {
        let retention = format!("{}d", days + SPARE_DAYS);
        fs::create_dir(dir).map_err(|error| io::Error::other(format!("cannot create {}: {error}", dir.display())))?;
        match program {
            Program::Outrigger(binary) | Program::WithConfig(binary, _) => {
                let binary = Some(binary.clone());
                // The last records reach a part after 30 seconds instead of ten minutes, and slow queries finish.
                let mut collector_yaml =
                    format!("  logs: {{ head_age: 30s, retention: {retention} }}\n  query: {{ timeout: 2m }}\n");
                if let Program::WithConfig(_, line) = program {
                    collector_yaml.push_str(&format!("  {line}\n"));
                }
                let plan = ProcessPlan { binary, collector_yaml, ..ProcessPlan::in_dir(dir) };
                let process = OutriggerProcess::start_accepting(&plan, TIMEOUT).map_err(io::Error::other)?;
                Ok(Side { name, process: Process::Outrigger(process), store: plan.data_dir.join(Signal::Logs.name()) })
            }
            Program::VictoriaLogs(binary) => {
                let process = PeerProcess::start(binary, dir, &[&format!("-retentionPeriod={retention}")])?;
                let store = process.store.clone();
                Ok(Side { name, process: Process::VictoriaLogs(process), store })
            }
        }
    }

    pub(super) fn id(&self) -> u32 {
        match &self.process {
            Process::Outrigger(process) => process.id(),
            Process::VictoriaLogs(process) => process.id(),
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

    /// Waits until the server has flushed and merged by itself; nothing is forced.
    pub(super) fn wait_flushed(&self, records: u64) -> io::Result<()> {
        if let Process::Outrigger(process) = &self.process {
            wait_until(&format!("{} to write its last part", self.name), || {
                Ok(read_metric(process, "outrigger_part_records{signal=\"logs\"}")? >= records)
            })?;
        }
        wait_idle(self.id(), &self.store)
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

    /// Fails unless an ingestion rule has worked on exactly so many records.
    pub(super) fn check_rule(&self, rule: &str, records: u64) -> io::Result<()> {
        let Process::Outrigger(process) = &self.process else { return Ok(()) };
        for (outcome, expected) in [("matched", records), ("failed", 0)] {
            let series =
                format!(r#"outrigger_rule_{outcome}_records_total{{tenant="default",signal="logs",rule="{rule}"}}"#);
            let found = read_metric(process, &series)?;
            if found != expected {
                return Err(io::Error::other(format!("{series} is {found}, not {expected}")));
            }
        }
        Ok(())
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

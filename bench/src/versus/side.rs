//! One running server of the comparison, and all that differs between Outrigger and VictoriaLogs.
//!
//! VictoriaLogs runs with its defaults, under which every resource attribute is a stream field.
//!
//! Start at [`Side::start`].

use super::queries::Language;
use crate::harness::load::{Route, send_all};
use crate::harness::process::{FilesOf, read_metric};
use crate::harness::server::{Server, start_collector};
use crate::harness::victoria::VICTORIA_LOGS;
use crate::harness::waiting::{TIMEOUT, wait_idle, wait_until};
use model::{Signal, TimeRange};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io};
use testkit::http_client::{HttpConnection, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// Both sides keep records this many days longer than the workload lasts.
const SPARE_DAYS: u32 = 6;

/// A binary to measure.
pub(crate) enum Program {
    /// `config` is a further line in the collector's configuration, or empty.
    Outrigger {
        binary: PathBuf,
        config: String,
    },
    VictoriaLogs,
}

/// The same records for each side.
pub(crate) struct Requests {
    pub(crate) ours: Vec<Vec<u8>>,
    /// What VictoriaLogs gets instead.
    pub(crate) peers: Option<Vec<Vec<u8>>>,
}

/// A running server. Dropping it ends the process.
pub(crate) struct Side {
    pub(crate) name: &'static str,
    process: Process,
    /// The directory that holds the stored records.
    pub(crate) store: PathBuf,
}

enum Process {
    Outrigger(OutriggerProcess),
    VictoriaLogs(Server),
}

impl Side {
    /// Starts a server in `dir`, which must not exist, and waits until it takes requests.
    pub(crate) fn start(name: &'static str, program: &Program, days: u32, dir: &Path) -> io::Result<Side> {
        let retention_days = days + SPARE_DAYS;
        fs::create_dir(dir).map_err(|error| io::Error::other(format!("cannot create {}: {error}", dir.display())))?;
        match program {
            Program::Outrigger { binary, config } => {
                // The last records reach a part after 30 seconds instead of ten minutes, and slow queries finish.
                let collector_yaml = format!(
                    "  logs: {{ head_age: 30s, retention: {retention_days}d }}\n  query: {{ timeout: 2m }}\n  {config}\n"
                );
                let plan = ProcessPlan { binary: Some(binary.clone()), collector_yaml, ..ProcessPlan::in_dir(dir) };
                let process = Process::Outrigger(start_collector(&plan)?);
                Ok(Side { name, process, store: plan.data_dir.join(Signal::Logs.name()) })
            }
            Program::VictoriaLogs => {
                let process = Process::VictoriaLogs(VICTORIA_LOGS.start(dir, retention_days)?);
                Ok(Side { name, process, store: dir.join("data") })
            }
        }
    }

    pub(crate) fn id(&self) -> u32 {
        match &self.process {
            Process::Outrigger(process) => process.id(),
            Process::VictoriaLogs(process) => process.id(),
        }
    }

    /// Sends the requests as fast as answers come, and returns how long that took.
    pub(crate) fn send_all(&self, routes: &[Route; 2], all: &Requests) -> io::Result<Duration> {
        let (address, route, requests) = match &self.process {
            Process::Outrigger(process) => (process.otlp_http, routes[0], &all.ours),
            Process::VictoriaLogs(process) => (process.address, routes[1], all.peers.as_ref().unwrap_or(&all.ours)),
        };
        let begun = Instant::now();
        send_all(address, requests.len() as u64, |sender, number| {
            sender.send(route, &requests[usize::try_from(number).map_err(io::Error::other)?])
        })?;
        Ok(begun.elapsed())
    }

    /// Waits until the server has flushed and merged by itself; nothing is forced.
    pub(crate) fn wait_flushed(&self, records: u64) -> io::Result<()> {
        if let Process::Outrigger(process) = &self.process {
            wait_until(&format!("{} to write its last part", self.name), || {
                Ok(read_metric(process, "outrigger_part_records{signal=\"logs\"}")? >= records)
            })?;
        }
        wait_idle(self.id(), &self.store)
    }

    /// Bytes of records and indexes. The write-ahead log is not among them: it does not grow with what is stored.
    pub(crate) fn stored_bytes(&self) -> io::Result<u64> {
        Ok(FilesOf::dir(&self.store)?.bytes())
    }

    /// Fails unless an ingestion rule has worked on exactly so many records.
    pub(crate) fn check_rule(&self, rule: &str, records: u64) -> io::Result<()> {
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
    pub(crate) fn connect(&self) -> io::Result<HttpConnection> {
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

//! Opens the pages of the web UI in Chromium, so that the collector gets the requests of the real client.
//!
//! Start at [`pages`] and [`Browser::open`].

use super::package_dir;
use super::process::with_cpu;
use model::TimeRange;
use serde::Deserialize;
use std::io::{self, BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::OutriggerProcess;

/// A view of the web UI.
pub(crate) struct Page {
    pub(crate) name: &'static str,
    /// Part of a request that it makes only if it has started properly.
    pub(crate) endpoint: &'static str,
    /// Its path and parameters, without the range.
    target: String,
}

/// The services and ids that the pages show.
pub(crate) struct PageSubjects {
    pub(crate) busy: String,
    pub(crate) quiet: String,
    pub(crate) failing: String,
    pub(crate) request_id: u64,
    pub(crate) trace_id: String,
}

/// The running browser. Dropping it closes its input, which ends it.
pub(crate) struct Browser(Child);

/// What opening a page took.
pub(crate) struct Visit {
    pub(crate) cpu: Duration,
    pub(crate) requests: Vec<PageRequest>,
}

#[derive(Deserialize)]
pub(crate) struct PageRequest {
    pub(crate) target: String,
    pub(crate) body: Option<String>,
    pub(crate) took_ms: u64,
    /// Why the response was not a complete result.
    pub(crate) problem: Option<String>,
}

/// Every page that reads the stores, some with several queries.
pub(crate) fn pages(subjects: &PageSubjects) -> Vec<Page> {
    let PageSubjects { busy, quiet, failing, request_id, trace_id } = subjects;
    let rate = percent_encoded("sum by (job) (rate(http_requests_total[1h]))");
    let pages = [
        ("Services", "/services", "services?".to_owned()),
        ("Service", "/operations", format!("service/{busy}?")),
        ("Incident", "/diff/side", format!("incident/{failing}?")),
        ("Logs", "/logs/", "logs?".to_owned()),
        ("Logs, errors of a quiet service", "/logs/", format!("logs?q=service:{quiet}+level:error")),
        ("Logs, one request id", "/logs/", format!("logs?q={request_id:016x}")),
        ("Traces", "/traces/search", "traces?".to_owned()),
        ("Traces, slowest of a quiet service", "/traces/search", format!("traces?q=service:{quiet}&order=slowest")),
        ("Trace", "/traces/", format!("trace/{trace_id}?")),
        ("Comparison of spans", "/spans/compare", "compare-traces?selected=status:error".to_owned()),
        ("Comparison of logs", "/logs/compare", "compare-logs?selected=level:error".to_owned()),
        ("Exceptions", "/exceptions", "exceptions?".to_owned()),
        ("Statements", "/statements", "statements?".to_owned()),
        ("Infrastructure", "/infrastructure", "infrastructure?".to_owned()),
        ("Metrics", "/label/__name__", "metrics?".to_owned()),
        ("Metrics, one query", "/query_range", format!("metrics?q={rate}")),
        ("Alerts", "/alerting", "alerts?".to_owned()),
        ("Ingestion", "/ingest", "ingest?".to_owned()),
    ];
    pages.into_iter().map(|(name, endpoint, target)| Page { name, endpoint, target }).collect()
}

impl Browser {
    pub(crate) fn start() -> io::Result<Browser> {
        let script = package_dir().join("browser/open-pages.mjs");
        Command::new("node").arg(script).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().map(Browser)
    }

    /// Opens a page, and waits until it has made all of its requests.
    pub(crate) fn open(&mut self, collector: &OutriggerProcess, page: &Page, range: TimeRange) -> io::Result<Visit> {
        let url = format!("http://{}/ui/{}&start={}&end={}", collector.web, page.target, range.start, range.end);
        let mut line = String::new();
        let (length, cpu) = with_cpu(collector.id(), || {
            writeln!(self.0.stdin.as_mut().expect("the input is piped"), "{url}")?;
            BufReader::new(self.0.stdout.as_mut().expect("the output is piped")).read_line(&mut line)
        })?;
        if length == 0 {
            return Err(io::Error::other(format!("the browser ended while it opened {url}")));
        }
        Ok(Visit { cpu, requests: serde_json::from_str(&line)? })
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        basics::ignore_error(self.0.wait(), "the process has been waited for already");
    }
}

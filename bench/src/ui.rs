//! `bench ui`: how long a user of the web UI waits, in Chromium, over ten million log records and a million spans.
//!
//! 1. A day of logs and a tenth as many spans are sent, as `bench logs` and `bench spans` send them, and one trace of
//!    [`WATERFALL`] spans.
//! 2. A browser opens pages, searches, scrolls, follows new lines and reads the large trace, and waits for a finding of the
//!    demo over a poor connection. `ui/browser.mjs` says how it measures; Node runs it, with the packages of the web UI.
//! 3. Each figure is held against its goal.
//!
//! Start at [`run`].

use crate::day::{Day, DayRun, DaySettings, TIMEOUT, range_of, yesterday};
use crate::fleet::Fleet;
use crate::logs::fleet_of;
use crate::process::syncs_of;
use crate::report::scratch_dir;
use crate::spans::{SpanDay, large_trace};
use model::Signal;
use serde_json::{Value, json};
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, binary_path};

/// Log records for each span.
const LOGS_A_SPAN: u64 = 10;
/// Spans of the largest trace that the web UI draws.
const WATERFALL: usize = 10_000;
/// Words that are searched for, each in about one of 40 records.
const WORDS: usize = 30;
/// Longest wait for rest. A server that is looked at has young records in memory too.
const SETTLE: Duration = Duration::from_secs(60);

/// What a figure should reach.
#[derive(Debug, Clone, Copy)]
enum Goal {
    AtMost(f64),
    AtLeast(f64),
}

/// All figures with their goals, in the order of their printing.
const FIGURES: [(&str, Goal); 8] = [
    ("ui_first_paint_ms", Goal::AtMost(300.0)),
    ("ui_kb_gzip", Goal::AtMost(250.0)),
    ("ui_search_to_rows_ms", Goal::AtMost(250.0)),
    ("ui_search_own_ms", Goal::AtMost(100.0)),
    ("ui_scroll_fps", Goal::AtLeast(50.0)),
    ("ui_tail_lines_per_s", Goal::AtLeast(2_000.0)),
    ("ui_trace_10k_ms", Goal::AtMost(700.0)),
    ("ui_cold_finding_ms", Goal::AtMost(3_000.0)),
];

/// Loads a server, sends a browser there, prints each figure once, and keeps everything.
pub fn run(settings: &DaySettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let settings = DaySettings { settle: settings.settle.min(SETTLE), ..settings.clone() };
    let mut run = DayRun::begin("ui", "logs", &settings, settings.dir.as_deref().unwrap_or(scratch.path()))?;
    let logs = fleet_of(settings.records, yesterday());
    let spans = SpanDay::new(settings.records / LOGS_A_SPAN, yesterday());
    let process = OutriggerProcess::start_accepting(&run.plan, TIMEOUT).map_err(io::Error::other)?;
    run.store(&process, &logs)?;
    run.store(&process, &spans)?;
    let (trace, requests) = large_trace(WATERFALL, spans.start());
    send(&process, &requests)?;

    run.phase("a browser", &process);
    let range = range_of(&logs);
    let measured = json!({
        "binary": binary_path(),
        "web": format!("http://{}", process.web),
        "otlp": format!("http://{}", process.otlp_http),
        "start": range.start.to_string(),
        "end": range.end.to_string(),
        "words": Fleet::words().take(WORDS).collect::<Vec<_>>(),
        "trace": trace,
        "spans": WATERFALL,
    });
    look(&mut run, &measured)?;
    run.tell_memory("all of it", &process)?;
    let syncs = syncs_of(&process, Signal::Logs)?;
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    run.end(syncs)
}

fn send(process: &OutriggerProcess, requests: &[Vec<u8>]) -> io::Result<()> {
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE)?;
    for body in requests {
        let response =
            connection.request("POST", SpanDay::PATH, &[("content-type", "application/x-protobuf")], body)?;
        if response.status != 200 || !response.body.is_empty() {
            return Err(io::Error::other(format!("the collector answered {}: {}", response.status, response.text())));
        }
    }
    Ok(())
}

/// Runs the browser and takes each of its figures as it comes. One that does not come is told as missing at the end.
fn look(run: &mut DayRun<'_>, measured: &Value) -> io::Result<()> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/ui/browser.mjs");
    let mut browser = Command::new("node")
        .arg(script)
        .env("MEASURED", measured.to_string())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| io::Error::new(error.kind(), format!("cannot start node: {error}")))?;
    let mut found = Vec::new();
    for line in browser.stdout.take().into_iter().flat_map(|stdout| BufReader::new(stdout).lines()) {
        let told: Value = serde_json::from_str(&line?)?;
        let figure = FIGURES.iter().find(|(name, _)| told["name"] == *name);
        let (Some((name, goal)), Some(value)) = (figure, told["value"].as_f64()) else {
            return Err(io::Error::other(format!("the browser returned {told}, which is not a number")));
        };
        let line = told["line"].as_str().unwrap_or_default();
        run.report.line(&format!("{name}: {}; {line}", verdict(value, *goal)));
        run.put(name, format!("{value:.1}"));
        found.push(*name);
    }
    browser.wait()?;
    let missing: Vec<_> = FIGURES.iter().map(|(name, _)| *name).filter(|name| !found.contains(name)).collect();
    run.miss(&missing);
    Ok(())
}

/// `212.3, reached (at most 300)`
fn verdict(value: f64, goal: Goal) -> String {
    let (is_reached, goal) = match goal {
        Goal::AtMost(most) => (value <= most, format!("at most {most}")),
        Goal::AtLeast(least) => (value >= least, format!("at least {least}")),
    };
    format!("{value:.1}, {} ({goal})", if is_reached { "reached" } else { "missed" })
}

#[cfg(test)]
mod tests;

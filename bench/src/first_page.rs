//! `bench fleet`: the processor time of what the first page asks, with an hour of a large fleet in the store.
//!
//! One run, with a collector in default configuration:
//! 1. The spans of 60 services and a gateway ([`traces`]) and their log records ([`logs`]) are sent, for the last hour
//!    and some minutes before it. One service fails during the last 20 minutes.
//! 2. The collector is left alone until its seals and merges are done.
//! 3. Findings, graph, services, patterns, exceptions and statements of the last hour are queried several times. The counts of
//!    requests, calls, patterns and exceptions are compared with those of the generator.
//!
//! With `--before BINARY` an earlier build is measured first. Its responses are not checked.
//!
//! Start at [`run`].

mod logs;
mod settings;
mod traces;
mod written;

pub use settings::FleetPageSettings;

use crate::day::{DayRun, QueryClient, TIMEOUT, now, same};
use crate::figures::{SizeOf, median, millis};
use crate::process::{cpu_of, syncs_of};
use crate::report::scratch_dir;
use basics::Timestamp;
use logs::FleetLogs;
use model::{Signal, TimeRange};
use serde_json::Value;
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use traces::{FAILING, FleetTraces, service_name};

const HOUR: Duration = Duration::from_secs(3_600);
/// Records begin this long before the hour, so that its start cuts through a part, as it does in use.
const LEAD: Duration = Duration::from_secs(300);
/// The incident lasts this long, until the end of the hour.
const INCIDENT: Duration = Duration::from_secs(1_200);
/// A figure is the median of this many rounds.
const ROUNDS: usize = 5;
/// The system counts processor time in steps of 10 ms, so a round repeats a query that takes less than this.
const SHORT: Duration = Duration::from_millis(500);
const SHORT_REPEATS: u32 = 4;

/// The web UI's queries, each with its parameters besides the range.
const QUERIES: [(&str, &str); 6] = [
    ("fleet_findings_ms", "/api/v1/findings?tz=UTC"),
    ("fleet_graph_ms", "/api/v1/services/graph?tz=UTC"),
    ("fleet_services_ms", "/api/v1/services?tz=UTC"),
    ("fleet_patterns_ms", "/api/v1/logs/patterns?tz=UTC&limit=100&interval=1m"),
    ("fleet_exceptions_ms", "/api/v1/exceptions?tz=UTC"),
    ("fleet_statements_ms", "/api/v1/statements?tz=UTC"),
];
/// An earlier build may lack the others.
const QUERIES_OF_ALL_BUILDS: usize = 4;

/// What one build took and answered.
struct Measured {
    figures: Vec<(&'static str, String)>,
    /// In the order of [`QUERIES`].
    responses: Vec<Value>,
    logs: FleetLogs,
    syncs: u64,
}

/// Measures this build, and the earlier one if there is one.
pub fn run(settings: &FleetPageSettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let day_settings = FleetPageSettings::of_day();
    let mut run = DayRun::begin("fleet", "traces", &day_settings, settings.keep.as_deref().unwrap_or(scratch.path()))?;
    let end = now();
    let hour = TimeRange { start: end.saturating_sub(HOUR), end };
    let traces = FleetTraces::new(settings, hour);
    run.report.line(&format!(
        "from {} to {end}: {} spans {} sidecars, and about {} log records; as many a minute for {} minutes before",
        hour.start,
        traces.known.spans_in_hour,
        if settings.has_sidecars { "with" } else { "without" },
        settings.logs,
        LEAD.as_secs() / 60,
    ));
    if let Some(binary) = &settings.before {
        let dir = scratch_dir()?;
        let plan = ProcessPlan { binary: Some(binary.clone()), ..ProcessPlan::in_dir(dir.path()) };
        let before = measure(&mut run, &plan, &traces, FleetLogs::new(settings.logs, hour))?;
        before.figures.iter().for_each(|(name, value)| run.report.line(&format!("before: {name} {value}")));
    }
    let plan = ProcessPlan::in_dir(&run.plan.work_dir);
    let Measured { figures, responses, logs, syncs } =
        measure(&mut run, &plan, &traces, FleetLogs::new(settings.logs, hour))?;
    let checks = [
        check_findings(&responses[0]),
        check_graph(&responses[1], &traces),
        same("services", &counts_of(&responses[2]["services"], &["service"]), &traces.known.requests),
        logs.check_patterns(&responses[3]),
        check_exceptions(&responses[4], &traces),
    ];
    let errors: Vec<String> = checks.into_iter().filter_map(|check| Some(check.err()?.to_string())).collect();
    if !errors.is_empty() {
        return Err(io::Error::other(errors.join("\n")));
    }
    figures.into_iter().for_each(|(name, value)| run.put(name, value));
    run.end(syncs)
}

fn measure(run: &mut DayRun<'_>, plan: &ProcessPlan, traces: &FleetTraces, logs: FleetLogs) -> io::Result<Measured> {
    let process = OutriggerProcess::start_accepting(plan, TIMEOUT).map_err(io::Error::other)?;
    let stored_spans = run.store_in(&plan.data_dir, &process, traces)?;
    let stored_logs = run.store_in(&plan.data_dir, &process, &logs)?;
    let (mut figures, mut responses, mut medians) = (Vec::new(), Vec::new(), Vec::new());
    let mut client = QueryClient::connect(process.web)?;
    for (name, path) in
        QUERIES.into_iter().take(if plan.binary.is_some() { QUERIES_OF_ALL_BUILDS } else { QUERIES.len() })
    {
        run.phase(name, &process);
        let mut calls = 0;
        let mut ask = |repeats: u32| -> io::Result<(Duration, Value)> {
            let (before, mut response) = (cpu_of(process.id())?, Value::Null);
            for _ in 0..repeats {
                // No two queries are the same. Nothing is newer than the hour.
                let end = traces.hour.end.saturating_sub(Duration::from_nanos(calls));
                calls += 1;
                response =
                    client.ask(name, &format!("{path}&start={}&end={}", text_of(traces.hour.start), text_of(end)))?.1;
            }
            Ok((cpu_of(process.id())?.saturating_sub(before) / repeats, response))
        };
        let (first, response) = ask(1)?;
        let repeats = if first < SHORT { SHORT_REPEATS } else { 1 };
        let rounds = (0..ROUNDS).map(|_| Ok(millis(ask(repeats)?.0))).collect::<io::Result<Vec<f64>>>()?;
        let median = median(&rounds);
        run.report.line(&format!("{name}: first call {:.0} ms of processor time, then {rounds:.0?}", millis(first)));
        figures.push((name, format!("{median:.0}")));
        medians.push(median);
        responses.push(response);
    }
    figures.extend([
        ("fleet_page_ms", format!("{:.0}", medians[..3].iter().sum::<f64>())),
        ("fleet_graph_nodes", list(&responses[1]["nodes"]).len().to_string()),
        ("fleet_bytes_per_span", bytes_of(stored_spans.size)),
        ("fleet_bytes_per_log_record", bytes_of(stored_logs.size)),
        ("fleet_cpu_s_per_million_spans", format!("{:.2}", stored_spans.cpu_per_million)),
        ("fleet_cpu_s_per_million_log_records", format!("{:.2}", stored_logs.cpu_per_million)),
    ]);
    let syncs = syncs_of(&process, Signal::Logs)?;
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    Ok(Measured { figures, responses, logs, syncs })
}

/// The failing service is named by a fault, by a new message and by a release.
fn check_findings(response: &Value) -> io::Result<()> {
    let failing = service_name(FAILING);
    ["faults", "patterns", "releases"].into_iter().try_for_each(|kind| {
        let services: Vec<&str> = list(&response[kind]).iter().filter_map(|found| found["service"].as_str()).collect();
        match services.contains(&failing.as_str()) {
            true => Ok(()),
            false => Err(io::Error::other(format!("the {kind} of the findings name {services:?}, but not {failing}"))),
        }
    })
}

/// Each failed request of the failing service has one exception.
fn check_exceptions(response: &Value, traces: &FleetTraces) -> io::Result<()> {
    let is_failing = |group: &&Value| group["service"] == service_name(FAILING);
    let counted: u64 =
        list(&response["groups"]).iter().filter(is_failing).filter_map(|group| group["count"].as_u64()).sum();
    let [_, failed] = traces.known.requests[&vec![service_name(FAILING)]];
    // The requests of one trace that throw in the same place within a second count once.
    match (failed * 9 / 10..=failed).contains(&counted) {
        true => Ok(()),
        false => Err(io::Error::other(format!("{failed} requests have thrown, but the groups count {counted}"))),
    }
}

fn check_graph(response: &Value, traces: &FleetTraces) -> io::Result<()> {
    same("the nodes of the graph", &counts_of(&response["nodes"], &["name"]), &traces.known.requests)?;
    same("the edges of the graph", &counts_of(&response["edges"], &["from", "to"]), &traces.known.calls)
}

/// Requests and errors, by the names in these fields.
type Counts = BTreeMap<Vec<String>, [u64; 2]>;

fn counts_of(rows: &Value, names: &[&str]) -> Counts {
    let counts = |row: &Value| {
        let names = names.iter().map(|name| row[name].as_str().unwrap_or_default().to_owned()).collect();
        (names, ["requests", "errors"].map(|count| row[count].as_u64().unwrap_or_default()))
    };
    list(rows).iter().map(counts).collect()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The bytes of a record in parts; 0 when all records are still in memory.
fn bytes_of(size: SizeOf) -> String {
    format!("{:.2}", if size.records == 0 { 0.0 } else { size.per_record() })
}

fn text_of(time: Timestamp) -> String {
    percent_encoded(&time.to_string())
}

/// How many records to send, so that this many are in the hour.
fn with_lead(records: u64) -> u64 {
    records * (HOUR + LEAD).as_secs() / HOUR.as_secs()
}

#[cfg(test)]
mod tests;

//! `bench fleet`: the processor time of what the first page asks, with an hour of a large fleet in the store.
//!
//! One run, with a collector in default configuration:
//! 1. The spans of 60 services and a gateway ([`traces`]) and their log records ([`logs`]) are sent, for the last hour
//!    and some minutes before it. One service fails during the last 20 minutes.
//! 2. The collector is left alone until its seals and merges are done.
//! 3. Findings, graph, services, patterns, exceptions and statements of the last hour are queried several times. The counts of
//!    requests, calls, patterns and exceptions are compared with those of the generator. The last minutes of the hour are held
//!    back at first, and arrive between the requests for findings.
//! 4. The collector's processor time is measured while nothing is sent or queried.
//!
//! With `--before BINARY` an earlier build stores the same records, and the two take turns in each round, so that a machine whose
//! speed drifts slows both alike. The responses of the earlier build are not checked.
//!
//! Start at [`run`].

mod logs;
mod portion;
mod settings;
mod traces;
mod written;

pub use settings::FleetPageSettings;

use crate::day::{DayRun, QueryClient, TIMEOUT, now, same};
use crate::process::{process_cpu, sync_count};
use crate::report::scratch_dir;
use crate::stats::{SizeOf, median, millis};
use basics::Timestamp;
use logs::FleetLogs;
use model::{Signal, TimeRange};
use portion::Portion;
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
const ROUNDS: u32 = 9;
/// How long a collector is left idle. On this store, its background checks for findings are about a minute apart.
const IDLE: Duration = Duration::from_secs(360);
/// The system counts processor time in steps of 10 ms, so a round repeats a query that takes less than this.
const SHORT: Duration = Duration::from_millis(500);
const SHORT_REPEATS: u32 = 4;
/// Each request for findings asks for an hour that ends this much later, as an open page does. So it has new records to read, and cannot
/// share the previous result.
const FINDINGS_STEP: Duration = Duration::from_secs(15);
/// The index of findings in [`QUERIES`].
const FINDINGS: usize = 0;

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

/// A running build with the fleet's records, and what it has taken and answered so far.
struct Build {
    process: OutriggerProcess,
    logs: FleetLogs,
    /// How many of [`QUERIES`] it is asked.
    queries: usize,
    /// How many it has been asked in all.
    calls: u64,
    stats: Vec<(&'static str, String)>,
    /// In the order of [`QUERIES`].
    responses: Vec<Value>,
    /// The processor time of each round of each query, in milliseconds.
    rounds: Vec<Vec<f64>>,
}

/// Measures this build, and the earlier one if there is one.
pub fn run(settings: &FleetPageSettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let day_settings = FleetPageSettings::for_day();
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
    let dir_before = scratch_dir()?;
    let plan_before = |binary| ProcessPlan { binary: Some(binary), ..ProcessPlan::in_dir(dir_before.path()) };
    let mut builds = Vec::new();
    for plan in settings.before.clone().map(plan_before).into_iter().chain([ProcessPlan::in_dir(&run.plan.work_dir)]) {
        builds.push(Build::start(&mut run, &plan, &traces, FleetLogs::new(settings.logs, hour))?);
    }
    for query in 0..QUERIES.len() {
        measure(&mut run, &mut builds, query, &traces)?;
    }
    for build in &mut builds {
        build.add_stats();
    }
    let Build { process, logs, mut stats, responses, .. } = builds.pop().expect("this build was started");
    for before in builds {
        for (name, value) in &before.stats {
            run.report.line(&format!("before: {name} {value}"));
        }
        before.process.terminate(TIMEOUT).map_err(io::Error::other)?;
    }
    let busy = process_cpu(process.id())?;
    std::thread::sleep(IDLE);
    let idle = process_cpu(process.id())?.saturating_sub(busy).div_duration_f64(IDLE);
    stats.push(("fleet_idle_percent_of_core", format!("{:.2}", 100.0 * idle)));
    let syncs = sync_count(&process, Signal::Logs)?;
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    let checks = [
        check_findings(&responses[0]),
        check_graph(&responses[1], &traces),
        same("services", &counts_from_rows(&responses[2]["services"], &["service"]), &traces.known.requests),
        logs.check_patterns(&responses[3]),
        check_exceptions(&responses[4], &traces),
    ];
    let errors: Vec<String> = checks.into_iter().filter_map(|check| Some(check.err()?.to_string())).collect();
    if !errors.is_empty() {
        return Err(io::Error::other(errors.join("\n")));
    }
    for (name, value) in stats {
        run.put(name, value);
    }
    run.end(syncs)
}

/// Sends the hour to a collector. Returns the query parameters of its range, and a check of the response about the graph.
pub(crate) fn send_hour(
    settings: &FleetPageSettings,
    process: &OutriggerProcess,
) -> io::Result<(TimeRange, impl Fn(&Value) -> io::Result<()> + use<>)> {
    // The watcher looks at the last 75 minutes, and its work would count for whichever page is open.
    let end = now().saturating_sub(2 * HOUR);
    let hour = TimeRange { start: end.saturating_sub(HOUR), end };
    let traces = FleetTraces::new(settings, hour);
    crate::day::feed(process, &traces)?;
    crate::day::feed(process, &FleetLogs::new(settings.logs, hour))?;
    Ok((hour, move |graph: &Value| check_graph(graph, &traces)))
}

/// What the pages of the web UI show of that hour.
pub(crate) fn page_subjects(trace_id: String) -> crate::pages::PageSubjects {
    let [busy, quiet, failing] = [0, FAILING + 1, FAILING].map(service_name);
    crate::pages::PageSubjects { busy, quiet, failing, request_id: u64::MAX, trace_id }
}

/// Runs the rounds of one of [`QUERIES`] on each build that has it.
fn measure(run: &mut DayRun<'_>, builds: &mut [Build], query: usize, traces: &FleetTraces) -> io::Result<()> {
    let hour = traces.hour;
    let mut asked = Vec::new();
    for build in builds.iter_mut().filter(|build| query < build.queries) {
        run.phase(QUERIES[query].0, &build.process);
        let (first, response) = build.ask(query, range_of_round(query, hour, 0), 1)?;
        build.responses.push(response);
        asked.push((build, first, Vec::new()));
    }
    for round in 1..=ROUNDS {
        for (build, first, rounds) in &mut asked {
            let range = range_of_round(query, hour, round);
            if query == FINDINGS {
                let new = TimeRange { start: range.end.saturating_sub(FINDINGS_STEP), ..range };
                crate::day::feed(&build.process, &Portion::new(traces, new))?;
                crate::day::feed(&build.process, &Portion::new(&build.logs, new))?;
            }
            let repeats = if *first < SHORT && query != FINDINGS { SHORT_REPEATS } else { 1 };
            rounds.push(millis(build.ask(query, range, repeats)?.0));
        }
    }
    for (build, first, rounds) in asked {
        let name = QUERIES[query].0;
        run.report.line(&format!("{name}: first call {:.0} ms of processor time, then {rounds:.0?}", millis(first)));
        build.rounds.push(rounds);
    }
    Ok(())
}

/// The range that a query asks for in a round. That of findings moves, and reaches the hour in the last round.
fn range_of_round(query: usize, hour: TimeRange, round: u32) -> TimeRange {
    let earlier = if query == FINDINGS { FINDINGS_STEP * (ROUNDS - round) } else { Duration::ZERO };
    TimeRange { start: hour.start.saturating_sub(earlier), end: hour.end.saturating_sub(earlier) }
}

impl Build {
    fn start(run: &mut DayRun<'_>, plan: &ProcessPlan, traces: &FleetTraces, logs: FleetLogs) -> io::Result<Build> {
        let process = OutriggerProcess::start_accepting(plan, TIMEOUT).map_err(io::Error::other)?;
        let end = range_of_round(FINDINGS, traces.hour, 0).end;
        let time = TimeRange { start: traces.hour.start.saturating_sub(LEAD), end };
        let stored_spans = run.store_in(&plan.data_dir, &process, &Portion::new(traces, time))?;
        let stored_logs = run.store_in(&plan.data_dir, &process, &Portion::new(&logs, time))?;
        let stats = vec![
            ("fleet_bytes_per_span", format_bytes(stored_spans.size)),
            ("fleet_bytes_per_log_record", format_bytes(stored_logs.size)),
            ("fleet_cpu_s_per_million_spans", format!("{:.2}", stored_spans.cpu_per_million)),
            ("fleet_cpu_s_per_million_log_records", format!("{:.2}", stored_logs.cpu_per_million)),
        ];
        let queries = if plan.binary.is_some() { QUERIES_OF_ALL_BUILDS } else { QUERIES.len() };
        Ok(Build { process, logs, queries, calls: 0, stats, responses: Vec::new(), rounds: Vec::new() })
    }

    /// Returns the mean processor time of the repeats, and the last response.
    fn ask(&mut self, query: usize, hour: TimeRange, repeats: u32) -> io::Result<(Duration, Value)> {
        let (name, path) = QUERIES[query];
        let mut client = QueryClient::connect(self.process.web)?;
        let before = process_cpu(self.process.id())?;
        let mut response = Value::Null;
        for _ in 0..repeats {
            // No two queries are the same. Nothing is newer than the hour.
            let end = hour.end.saturating_sub(Duration::from_nanos(self.calls));
            self.calls += 1;
            response =
                client.ask(name, &format!("{path}&start={}&end={}", format_time(hour.start), format_time(end)))?.1;
        }
        Ok((process_cpu(self.process.id())?.saturating_sub(before) / repeats, response))
    }

    fn add_stats(&mut self) {
        let medians: Vec<f64> = self.rounds.iter().map(|rounds| median(rounds)).collect();
        self.stats.extend(QUERIES.iter().zip(&medians).map(|((name, _), median)| (*name, format!("{median:.0}"))));
        self.stats.extend([
            ("fleet_page_ms", format!("{:.0}", medians[..3].iter().sum::<f64>())),
            ("fleet_graph_nodes", list(&self.responses[1]["nodes"]).len().to_string()),
        ]);
    }
}

/// The failing service is named by a fault, by a new message and by a release.
pub(crate) fn check_findings(response: &Value) -> io::Result<()> {
    let failing = service_name(FAILING);
    ["faults", "patterns", "releases"].into_iter().try_for_each(|kind| {
        let services: Vec<&str> = list(&response[kind]).iter().filter_map(|found| found["service"].as_str()).collect();
        if services.contains(&failing.as_str()) {
            Ok(())
        } else {
            Err(io::Error::other(format!("the {kind} of the findings name {services:?}, but not {failing}")))
        }
    })
}

/// Each failed request of the failing service has one exception.
fn check_exceptions(response: &Value, traces: &FleetTraces) -> io::Result<()> {
    let counted: u64 = list(&response["groups"])
        .iter()
        .filter(|group| group["service"] == service_name(FAILING))
        .filter_map(|group| group["count"].as_u64())
        .sum();
    let [_, failed] = traces.known.requests[&vec![service_name(FAILING)]];
    // The requests of one trace that throw in the same place within a second count once.
    if (failed * 9 / 10..=failed).contains(&counted) {
        Ok(())
    } else {
        Err(io::Error::other(format!("{failed} requests have thrown, but the groups count {counted}")))
    }
}

fn check_graph(response: &Value, traces: &FleetTraces) -> io::Result<()> {
    same("the nodes of the graph", &counts_from_rows(&response["nodes"], &["name"]), &traces.known.requests)?;
    same("the edges of the graph", &counts_from_rows(&response["edges"], &["from", "to"]), &traces.known.calls)
}

/// Requests and errors, by the names in these fields.
type Counts = BTreeMap<Vec<String>, [u64; 2]>;

fn counts_from_rows(rows: &Value, names: &[&str]) -> Counts {
    list(rows)
        .iter()
        .map(|row| {
            let names = names.iter().map(|name| row[name].as_str().unwrap_or_default().to_owned()).collect();
            (names, ["requests", "errors"].map(|count| row[count].as_u64().unwrap_or_default()))
        })
        .collect()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The bytes of a record in parts; 0 when all records are still in memory.
fn format_bytes(size: SizeOf) -> String {
    format!("{:.2}", if size.records == 0 { 0.0 } else { size.per_record() })
}

fn format_time(time: Timestamp) -> String {
    percent_encoded(&time.to_string())
}

/// How many records to send, so that this many are in the hour.
fn with_lead(records: u64) -> u64 {
    records * (HOUR + LEAD).as_secs() / HOUR.as_secs()
}

#[cfg(test)]
mod tests;

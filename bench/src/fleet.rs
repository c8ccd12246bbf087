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
//! speed drifts slows both alike.
//!
//! Start at [`measure`].

mod logs;
mod portion;
mod settings;
mod traces;
mod written;

pub(crate) use settings::FleetPageSettings;

use crate::harness::client::{QueryClient, same};
use crate::harness::load::{Batches, feed};
use crate::harness::process::{FilesOf, process_cpu, process_peak_memory_mib, read_metric, with_cpu};
use crate::harness::server::start_collector;
use crate::harness::stats::{millis, seconds_per_million};
use crate::harness::time::now;
use crate::harness::waiting::{wait_idle, wake_machine};
use crate::harness::{BEFORE, OURS, Run};
use basics::Timestamp;
use logs::FleetLogs;
use model::TimeRange;
use portion::Portion;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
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
/// Each request for findings asks for an hour that ends this much later, as an open page does. So it has new records to read, and cannot
/// share the previous result.
const FINDINGS_STEP: Duration = Duration::from_secs(15);
/// The index of findings in [`QUERIES`].
const FINDINGS: usize = 0;

/// The web UI's queries, each with its parameters besides the range.
const QUERIES: [(&str, &str); 6] = [
    ("findings", "/api/v1/findings?tz=UTC"),
    ("service graph", "/api/v1/services/graph?tz=UTC"),
    ("services", "/api/v1/services?tz=UTC"),
    ("patterns", "/api/v1/logs/patterns?tz=UTC&limit=100&interval=1m"),
    ("exceptions", "/api/v1/exceptions?tz=UTC"),
    ("statements", "/api/v1/statements?tz=UTC"),
];
const TABLE: &str = "an hour of the fleet";

/// A running build with the fleet's records.
struct Build {
    name: &'static str,
    process: OutriggerProcess,
    data_dir: PathBuf,
    logs: FleetLogs,
    /// The last response to each of [`QUERIES`].
    responses: [Value; QUERIES.len()],
}

/// Measures this build, and the earlier one if there is one.
pub(crate) fn measure(settings: &FleetPageSettings, run: &mut Run) -> io::Result<()> {
    let settings = settings.sized_for(run);
    let end = now();
    let hour = TimeRange { start: end.saturating_sub(HOUR), end };
    let traces = FleetTraces::new(&settings, hour);
    run.note(&format!("{} spans and about {} log records in the hour", traces.known.spans_in_hour, settings.logs));
    let rounds = run.rounds(ROUNDS);
    let mut builds = vec![Build::start(OURS, None, FleetLogs::new(settings.logs, hour), run)?];
    if settings.before.is_some() {
        builds.push(Build::start(BEFORE, settings.before.clone(), FleetLogs::new(settings.logs, hour), run)?);
    }
    let stored = TimeRange { start: hour.start.saturating_sub(LEAD), end: range_of_round(FINDINGS, hour, rounds).end };
    for build in &builds {
        build.store(&Portion::new(&traces, stored), run)?;
        build.store(&Portion::new(&build.logs, stored), run)?;
    }
    wake_machine();
    for query in 0..QUERIES.len() {
        measure_query(query, &mut builds, &traces, run)?;
    }
    for build in &builds {
        build.check(&traces, run);
        run.table(TABLE).add("peak memory, MiB", build.name, process_peak_memory_mib(build.process.id())?);
    }
    let idle = run.duration(IDLE);
    for build in builds {
        let ((), cpu) = with_cpu(build.process.id(), || {
            std::thread::sleep(idle);
            Ok(())
        })?;
        run.table(TABLE).add("idle, % of a core", build.name, 100.0 * cpu.div_duration_f64(idle));
    }
    Ok(())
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
    feed(process, &traces)?;
    feed(process, &FleetLogs::new(settings.logs, hour))?;
    Ok((hour, move |graph: &Value| check_graph(graph, &traces)))
}

/// What the pages of the web UI show of that hour.
pub(crate) fn page_subjects(trace_id: String) -> crate::harness::pages::PageSubjects {
    let [busy, quiet, failing] = [0, FAILING + 1, FAILING].map(service_name);
    crate::harness::pages::PageSubjects { busy, quiet, failing, request_id: u64::MAX, trace_id }
}

/// Runs a first call and the rounds of one of [`QUERIES`] on each build.
fn measure_query(query: usize, builds: &mut [Build], traces: &FleetTraces, run: &mut Run) -> io::Result<()> {
    let (name, path) = QUERIES[query];
    let rounds = run.rounds(ROUNDS);
    for round in 0..=rounds {
        let range = range_of_round(query, traces.hour, rounds - round);
        // No two requests are the same. Nothing is as new as the end of the hour.
        let end = range.end.saturating_sub(Duration::from_nanos(round.into()));
        let target = format!("{path}&start={}&end={}", format_time(range.start), format_time(end));
        let label = if round == 0 { format!("{name}, first call, CPU ms") } else { format!("{name}, CPU ms") };
        for build in builds.iter_mut() {
            if query == FINDINGS && round > 0 {
                let new = TimeRange { start: range.end.saturating_sub(FINDINGS_STEP), ..range };
                feed(&build.process, &Portion::new(traces, new))?;
                feed(&build.process, &Portion::new(&build.logs, new))?;
            }
            let mut client = QueryClient::connect(build.process.web)?;
            let (response, cpu) = with_cpu(build.process.id(), || client.ask(name, &target))?;
            build.responses[query] = response;
            run.table(TABLE).add(&label, build.name, millis(cpu));
        }
    }
    Ok(())
}

/// The range that a query asks for. That of findings moves, and reaches the hour in the last round.
fn range_of_round(query: usize, hour: TimeRange, rounds_left: u32) -> TimeRange {
    let earlier = if query == FINDINGS { FINDINGS_STEP * rounds_left } else { Duration::ZERO };
    TimeRange { start: hour.start.saturating_sub(earlier), end: hour.end.saturating_sub(earlier) }
}

impl Build {
    fn start(name: &'static str, binary: Option<PathBuf>, logs: FleetLogs, run: &Run) -> io::Result<Build> {
        let plan = ProcessPlan { binary, ..ProcessPlan::in_dir(&run.dir().join(name)) };
        Ok(Build {
            name,
            process: start_collector(&plan)?,
            data_dir: plan.data_dir,
            logs,
            responses: Default::default(),
        })
    }

    /// Sends the records of one signal, waits for their seals and merges, and adds their cost.
    fn store<B: Batches>(&self, records: &B, run: &mut Run) -> io::Result<()> {
        let signal = B::SIGNAL.name();
        let store = self.data_dir.join(signal);
        eprintln!("bench: sending {signal} to {}, process {}", self.name, self.process.id());
        let before = process_cpu(self.process.id())?;
        feed(&self.process, records)?;
        wait_idle(self.process.id(), &store)?;
        let cpu = seconds_per_million(process_cpu(self.process.id())?.saturating_sub(before), records.records());
        let table = run.table(TABLE);
        table.add(&format!("ingestion of {signal}, CPU s per million"), self.name, cpu);
        // The last records are still in the head.
        let sealed = read_metric(&self.process, &format!("outrigger_part_records{{signal=\"{signal}\"}}"))?;
        if sealed > 0 {
            let bytes = FilesOf::dir(&store)?.bytes() as f64 / sealed as f64;
            table.add(&format!("disk space of {signal}, bytes each"), self.name, bytes);
        }
        Ok(())
    }

    /// Compares the responses with the counts of the generator.
    fn check(&self, traces: &FleetTraces, run: &mut Run) {
        let [findings, graph, services, patterns, exceptions, _statements] = &self.responses;
        let checks = [
            check_findings(findings),
            check_graph(graph, traces),
            same("services", &counts_from_rows(&services["services"], &["service"]), &traces.known.requests),
            self.logs.check_patterns(patterns),
            check_exceptions(exceptions, traces),
        ];
        for error in checks.into_iter().filter_map(Result::err) {
            run.fail(&format!("{}: {error}", self.name));
        }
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

fn format_time(time: Timestamp) -> String {
    percent_encoded(&time.to_string())
}

/// How many records to send, so that this many are in the hour.
fn with_lead(records: u64) -> u64 {
    records * (HOUR + LEAD).as_secs() / HOUR.as_secs()
}

#[cfg(test)]
mod tests;

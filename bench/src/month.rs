//! `bench month`: thirty days of a mixed fleet's logs, spans and metrics in one collector, and what grows with the days.
//!
//! A second collector gets the last tenth of the same telemetry. Both have default settings, except for a longer retention.
//! They take turns in each measurement. Pages are opened in Chromium, and PromQL panels also run on VictoriaMetrics.
//!
//! Always true: the run fails if a result is wrong or incomplete, after it has printed all figures.
//!
//! Start at [`run`].

mod loading;
mod panels;
mod series;
mod settings;
mod telemetry;
mod traces;

pub use settings::MonthSettings;

use crate::day::{QueryClient, mib, now, same};
use crate::mixed_fleet::KNOWN_REQUEST_ID;
use crate::pages::{Browser, Page, PageSubjects, Visit, pages};
use crate::process::{process_peak_memory_kib, sync_count, with_cpu_ms};
use crate::report::{Report, scratch_dir};
use crate::stats::{median, millis};
use basics::Timestamp;
use loading::{Collector, LoadStats, UNSEALED_MINUTES, load_peer, remembered};
use model::{Signal, TimeRange};
use serde_json::Value;
use settings::Step;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};
use telemetry::Telemetry;
use testkit::http_client::percent_encoded;

const HOUR_NANOS: i64 = 3_600_000_000_000;
/// Each round's hour ends this much later, as that of an open page does, so that it cannot share the previous result.
const ROUND_STEP: Duration = Duration::from_secs(15);
/// The records that a restart replays end at least this long after the month.
const UNSEALED_DISTANCE: Duration = Duration::from_secs(180);
/// A collector loads indexes after it is ready, which would slow down the start of the other one.
const RESTART_PAUSE: Duration = Duration::from_secs(2);
/// A request of a page that takes this long is named on standard error.
const SLOW_REQUEST_MS: u64 = 1_000;
/// The index of the collector with all days. The other one has a tenth of them.
const WHOLE: usize = 1;

/// A run, and what it has found so far.
struct MonthRun {
    telemetry: Telemetry,
    collectors: [Collector; 2],
    rounds: u32,
    report: Report,
    stats: Vec<(&'static str, String)>,
    failures: Vec<String>,
}

/// Loads both collectors, runs the chosen steps, and prints their tables.
pub fn run(settings: &MonthSettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let dir = settings.dir.as_deref().unwrap_or(scratch.path());
    fs::create_dir_all(dir)?;
    let last_full_hour = now().0 / HOUR_NANOS * HOUR_NANOS;
    let (traffic, end) = remembered(&dir.join("traffic.json"), || Ok((settings.traffic, last_full_hour)))?;
    if traffic != settings.traffic {
        return Err(io::Error::other(format!("{} was loaded with {traffic:?}; choose another --dir", dir.display())));
    }
    let telemetry = Telemetry::new(traffic, Timestamp(end));
    let mut report = Report::begin("month", dir);
    report.line(&format!("seed {}, {} days: {}", traffic.seed, traffic.days, telemetry.fleet.describe()));
    let whole = Collector::load(&telemetry, telemetry.minutes(), &dir.join("whole"))?;
    let tenth = Collector::load(&telemetry, telemetry.minutes() / 10, &dir.join("tenth"))?;
    let collectors = [tenth, whole];
    let mut run =
        MonthRun { telemetry, collectors, rounds: settings.rounds, report, stats: Vec::new(), failures: Vec::new() };
    run.report_loading()?;
    let syncs = sync_count(&run.collectors[WHOLE].process, Signal::Logs)?;
    for step in &settings.steps {
        match step {
            Step::Restart => run.measure_restarts()?,
            Step::Hour => run.measure_last_hour()?,
            Step::Month => run.measure_all_days()?,
            Step::Promql => run.measure_panels(&dir.join("peer"))?,
        }
    }
    run.put("month_incomplete_results", run.failures.len() as f64);
    run.report.end(&run.stats, syncs)?;
    if run.failures.is_empty() { Ok(()) } else { Err(io::Error::other(run.failures.join("\n"))) }
}

impl MonthRun {
    fn report_loading(&mut self) -> io::Result<()> {
        let whole = &self.collectors[WHOLE];
        let LoadStats { logs, spans, samples, .. } = whole.load;
        for (store, count) in [("logs", logs), (Signal::Spans.name(), spans), ("metrics", samples)] {
            let bytes = whole.stored_bytes(store)? as f64;
            self.report.line(&format!(
                "{store}: {count} in {:.2} GB, {:.2} bytes each",
                bytes / 1e9,
                bytes / count as f64
            ));
        }
        if !whole.is_newly_loaded {
            self.report.line("An earlier run loaded the data, and measured the next table.");
        }
        let loads = self.collectors.each_ref().map(|collector| &collector.load);
        let cpu = loads.map(|load| load.cpu_seconds * 1e6 / (load.logs + load.spans) as f64);
        let peak = loads.map(|load| load.peak_mib);
        let idle = loads.map(|load| load.idle_mib);
        self.begin_table(["Loading", "A tenth", "The whole", "Growth"]);
        let growth = self.add_ratio("CPU s per million log records and spans, with their metrics", cpu);
        self.put("month_ingestion_cpu_growth", growth);
        self.add_ratio("Peak memory, MiB", peak);
        let growth = self.add_ratio("Idle memory afterwards, MiB", idle);
        self.put("month_loaded_memory_growth", growth);
        Ok(())
    }

    fn measure_restarts(&mut self) -> io::Result<()> {
        // These minutes must lie after the month, whose counts are checked. Another seed gives them other trace ids.
        let end = now().max(self.telemetry.end.saturating_add(UNSEALED_DISTANCE));
        let mut fresh = Telemetry::new(self.telemetry.traffic, end);
        fresh.traffic.seed = end.0.cast_unsigned();
        for collector in &self.collectors {
            collector.fill_heads(&fresh, &self.telemetry)?;
        }
        let mut times_ms = [Vec::new(), Vec::new()];
        for _ in 0..self.rounds {
            for (collector, times_ms) in self.collectors.iter_mut().zip(&mut times_ms) {
                times_ms.push(millis(collector.restart()?));
                std::thread::sleep(RESTART_PAUSE);
            }
        }
        for collector in &self.collectors {
            let target = query_target("logs", "| stats count()", fresh.last(UNSEALED_MINUTES));
            let (_, result) = QueryClient::connect(collector.process.web)?.ask("the replayed records", &target)?;
            let sent = fresh.traffic.logs * u64::from(UNSEALED_MINUTES);
            // A run on the same directory a moment ago may have sent more.
            same("all unsealed records were replayed", &(result["rows"][0][0].as_u64() >= Some(sent)), &true)?;
        }
        self.begin_table(["After `kill -9`", "A tenth", "The whole", "Growth"]);
        let growth = self.add_ratio("Time until ready, ms", times_ms.map(|times| median(&times)));
        self.put("month_ready_growth", growth);
        let [tenth, whole] = &self.collectors;
        let growth = self.add_ratio("Idle memory, MiB", [tenth.idle_mib()?, whole.idle_mib()?]);
        self.put("month_idle_memory_growth", growth);
        Ok(())
    }

    fn measure_last_hour(&mut self) -> io::Result<()> {
        let mut browser = Browser::start()?;
        let hour = self.telemetry.last(60);
        let mut worst: f64 = 0.0;
        self.begin_table(["The last hour, CPU ms", "A tenth", "The whole", "Growth"]);
        for page in pages(&page_subjects(&self.telemetry)) {
            let mut times_ms = [Vec::new(), Vec::new()];
            for round in (0..self.rounds).rev() {
                let shift = ROUND_STEP * round;
                let range = TimeRange { start: hour.start.saturating_sub(shift), end: hour.end.saturating_sub(shift) };
                for (collector, times_ms) in times_ms.iter_mut().enumerate() {
                    let visit = browser.open(&self.collectors[collector].process, &page, range)?;
                    self.check_visit(&page, &visit);
                    times_ms.push(visit.cpu_ms);
                }
            }
            worst = worst.max(self.add_ratio(page.name, times_ms.map(|times| median(&times))));
        }
        self.put("month_last_hour_growth_max", worst);
        Ok(())
    }

    fn measure_all_days(&mut self) -> io::Result<()> {
        let mut browser = Browser::start()?;
        let range = self.telemetry.last(self.telemetry.minutes());
        self.begin_table(["All days", "CPU s", "Slowest request, s", "Complete"]);
        for page in pages(&page_subjects(&self.telemetry)) {
            let visit = browser.open(&self.collectors[WHOLE].process, &page, range)?;
            let slowest = visit.requests.iter().map(|request| request.took_ms).max().unwrap_or(0);
            let outcome = if self.check_visit(&page, &visit) { "yes" } else { "**no**" };
            self.add_timing(page.name, visit.cpu_ms, Duration::from_millis(slowest), outcome);
        }
        let LoadStats { logs, spans, .. } = self.collectors[WHOLE].load;
        let oldest_trace = hex::encode(self.telemetry.minute(self.telemetry.minutes() - 1).first_trace_id);
        self.check_query("Lookup of the oldest trace", &format!("/api/v1/traces/{oldest_trace}"), |trace| {
            same("the trace has spans", &trace["spans"][0].is_object(), &true)
        })?;
        let counts = [
            ("Count of log records", "logs", "| stats count()".to_owned(), logs),
            ("Count of spans", "spans", "| stats count()".to_owned(), spans),
            ("Lookup of a request id", "logs", format!("body.request_id={KNOWN_REQUEST_ID:016x} | stats count()"), 1),
        ];
        for (name, signal, query, count) in counts {
            let check = |result: &Value| same(name, &result["rows"][0][0].as_u64(), &Some(count));
            self.check_query(name, &query_target(signal, &query, range), check)?;
        }
        // The durations are log-normal, with a median of 20 and a sigma of 0.75.
        let expected = 20.0 * (0.75_f64 * 2.326).exp();
        self.check_query("p99 of a field", &query_target("logs", "| stats p99(body.took_ms)", range), |result| {
            let found = result["rows"][0][0].as_f64().unwrap_or(0.0);
            same(&format!("a p99 of {found} is near {expected}"), &((found / expected - 1.0).abs() < 0.02), &true)
        })?;
        self.put("month_peak_memory_mib", mib(process_peak_memory_kib(self.collectors[WHOLE].process.id())?));
        Ok(())
    }

    fn measure_panels(&mut self, peer_dir: &Path) -> io::Result<()> {
        let peer = load_peer(&self.telemetry, peer_dir)?;
        let range = self.telemetry.last(self.telemetry.minutes());
        let mut worst: f64 = 0.0;
        self.begin_table(["PromQL over all days, CPU ms", "VictoriaMetrics", "Outrigger", "Ratio"]);
        for panel in panels::panels(&self.telemetry) {
            let process = &self.collectors[WHOLE].process;
            let mut times_ms = [Vec::new(), Vec::new()];
            for _ in 0..=self.rounds {
                let theirs = panel.query(peer.id(), peer.address, range)?;
                let ours = panel.query(process.id(), process.web, range)?;
                if let Some(difference) = ours.difference_from(&theirs) {
                    self.failures.push(format!("{}: {difference}", panel.name));
                }
                times_ms[0].push(theirs.cpu_ms);
                times_ms[1].push(ours.cpu_ms);
            }
            // The first round warms up.
            worst = worst.max(self.add_ratio(panel.name, times_ms.map(|times| median(&times[1..]))));
        }
        self.put("month_promql_ratio_vm_max", worst);
        Ok(())
    }

    /// Notes the requests that failed. True when there are none.
    fn check_visit(&mut self, page: &Page, visit: &Visit) -> bool {
        let failures_before = self.failures.len();
        if !visit.requests.iter().any(|request| request.target.contains(page.endpoint)) {
            self.failures.push(format!("{}: it never requested {}", page.name, page.endpoint));
        }
        for request in &visit.requests {
            let description = format!("{}: {} {}", page.name, request.target, request.body.as_deref().unwrap_or(""));
            if request.took_ms >= SLOW_REQUEST_MS {
                eprintln!("bench month: {} ms for {description}", request.took_ms);
            }
            if let Some(problem) = &request.problem {
                self.failures.push(format!("{description}: {problem}"));
            }
        }
        self.failures.len() == failures_before
    }

    fn check_query(&mut self, name: &str, target: &str, check: impl Fn(&Value) -> io::Result<()>) -> io::Result<()> {
        let process = &self.collectors[WHOLE].process;
        let mut client = QueryClient::connect(process.web)?;
        let begun = std::time::Instant::now();
        let (response, cpu_ms) = with_cpu_ms(process.id(), || Ok(client.ask(name, target)))?;
        let checked = response.and_then(|(_, response)| check(&response));
        self.add_timing(name, cpu_ms, begun.elapsed(), if checked.is_ok() { "yes" } else { "**no**" });
        self.failures.extend(checked.err().map(|error| error.to_string()));
        Ok(())
    }

    fn begin_table(&mut self, headings: [&str; 4]) {
        self.report.line(&format!("\n| {} |\n|---|--:|--:|--:|", headings.join(" | ")));
    }

    /// Adds a row, and returns the second value over the first.
    fn add_ratio(&mut self, name: &str, values: [f64; 2]) -> f64 {
        let ratio = values[1] / values[0];
        self.report.line(&format!("| {name} | {:.1} | {:.1} | {ratio:.2} |", values[0], values[1]));
        ratio
    }

    fn add_timing(&mut self, name: &str, cpu_ms: f64, took: Duration, outcome: &str) {
        self.report.line(&format!("| {name} | {:.2} | {:.2} | {outcome} |", cpu_ms / 1e3, took.as_secs_f64()));
    }

    fn put(&mut self, name: &'static str, value: f64) {
        self.stats.push((name, format!("{value:.2}")));
    }
}

fn query_target(signal: &str, query: &str, range: TimeRange) -> String {
    format!("/api/v1/{signal}/query?q={}&start={}&end={}", percent_encoded(query), range.start, range.end)
}

fn page_subjects(telemetry: &Telemetry) -> PageSubjects {
    let fleet = &telemetry.fleet;
    PageSubjects {
        busy: fleet.service_name(0).to_string(),
        quiet: fleet.service_name(fleet.service_count() - 1).to_string(),
        failing: fleet.service_name(telemetry.traces.failing_service()).to_string(),
        request_id: KNOWN_REQUEST_ID,
        trace_id: telemetry.recent_trace_id(),
    }
}

//! `bench month`: thirty days of a mixed fleet's logs, spans and metrics in one collector, and what grows with the days.
//!
//! A second collector gets the last tenth of the same telemetry. Both have default settings, except for a longer retention.
//! They take turns in each measurement. Pages are opened in Chromium, and PromQL panels also run on VictoriaMetrics.
//! With `--dir`, a later run with the same traffic measures the data again without loading it.
//!
//! Always true: the run fails if a result is wrong or incomplete, after it has printed all figures.
//!
//! Start at [`measure`].

mod loading;
mod panels;
mod series;
mod settings;
mod telemetry;
mod traces;

pub(crate) use settings::MonthSettings;

use crate::harness::client::{QueryClient, same};
use crate::harness::pages::{Browser, Page, PageSubjects, Visit, pages};
use crate::harness::process::{process_peak_memory_mib, with_cpu};
use crate::harness::stats::millis;
use crate::harness::time::now;
use crate::harness::victoria::VICTORIA_METRICS;
use crate::harness::{OURS, Run};
use crate::workloads::mixed_fleet::KNOWN_REQUEST_ID;
use basics::Timestamp;
use loading::{Collector, LoadStats, UNSEALED_MINUTES, load_peer, remembered};
use model::{Signal, TimeRange};
use serde_json::Value;
use settings::Step;
use std::io;
use std::time::{Duration, Instant};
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
const ROUNDS: u32 = 3;
/// The columns of the two collectors.
const SIDES: [&str; 2] = ["The whole", "A tenth"];
/// The index of the collector with all days.
const WHOLE: usize = 0;

/// A run with its loaded collectors.
struct MonthRun<'r> {
    telemetry: Telemetry,
    collectors: [Collector; 2],
    rounds: u32,
    run: &'r mut Run,
}

/// Loads both collectors, and runs the chosen steps.
pub(crate) fn measure(settings: &MonthSettings, run: &mut Run) -> io::Result<()> {
    let dir = run.dir().to_owned();
    let wanted = settings.traffic.sized_for(run);
    let last_full_hour = now().0 / HOUR_NANOS * HOUR_NANOS;
    let (traffic, end) = remembered(&dir.join("traffic.json"), || Ok((wanted, last_full_hour)))?;
    if traffic != wanted {
        return Err(io::Error::other(format!("{} was loaded with {traffic:?}; choose another --dir", dir.display())));
    }
    let telemetry = Telemetry::new(traffic, Timestamp(end));
    run.note(&format!("seed {}, {} days: {}", traffic.seed, traffic.days, telemetry.fleet.describe()));
    let whole = Collector::load(&telemetry, telemetry.minutes(), &dir.join("whole"))?;
    let tenth = Collector::load(&telemetry, telemetry.minutes() / 10, &dir.join("tenth"))?;
    let mut month = MonthRun { telemetry, collectors: [whole, tenth], rounds: run.rounds(ROUNDS), run };
    month.report_loading()?;
    for step in &settings.steps {
        match step {
            Step::Restart => month.measure_restarts()?,
            Step::Hour => month.measure_last_hour()?,
            Step::Month => month.measure_all_days()?,
            Step::Promql => month.measure_panels()?,
        }
    }
    Ok(())
}

impl MonthRun<'_> {
    fn report_loading(&mut self) -> io::Result<()> {
        let whole = &self.collectors[WHOLE];
        if !whole.is_newly_loaded {
            self.run.note("An earlier run loaded the data, and measured the table Loading.");
        }
        for (side, collector) in SIDES.into_iter().zip(&self.collectors) {
            let LoadStats { logs, spans, samples, cpu_seconds, peak_mib, idle_mib } = collector.load;
            let table = self.run.table("Loading");
            for (store, count) in [("logs", logs), (Signal::Spans.name(), spans), ("metrics", samples)] {
                table.add(&format!("Stored {store}, millions"), side, count as f64 / 1e6);
                table.add(&format!("Stored {store}, GB"), side, collector.stored_bytes(store)? as f64 / 1e9);
            }
            let cpu = cpu_seconds * 1e6 / (logs + spans) as f64;
            table.add("CPU s per million log records and spans, with their metrics", side, cpu);
            table.add("Peak memory, MiB", side, peak_mib);
            table.add("Idle memory afterwards, MiB", side, idle_mib);
        }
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
        for _ in 0..self.rounds {
            for (side, collector) in SIDES.into_iter().zip(&mut self.collectors) {
                self.run.table("After `kill -9`").add("Time until ready, ms", side, millis(collector.restart()?));
                std::thread::sleep(RESTART_PAUSE);
            }
        }
        for collector in &self.collectors {
            let target = query_target("logs", "| stats count()", fresh.last(UNSEALED_MINUTES));
            let result = QueryClient::connect(collector.process.web)?.ask("the replayed records", &target)?;
            let sent = fresh.traffic.logs * u64::from(UNSEALED_MINUTES);
            // A run on the same directory a moment ago may have sent more.
            same("all unsealed records were replayed", &(result["rows"][0][0].as_u64() >= Some(sent)), &true)?;
        }
        for (side, collector) in SIDES.into_iter().zip(&self.collectors) {
            self.run.table("After `kill -9`").add("Idle memory, MiB", side, collector.idle_mib()?);
        }
        Ok(())
    }

    fn measure_last_hour(&mut self) -> io::Result<()> {
        let mut browser = Browser::start()?;
        let hour = self.telemetry.last(60);
        for page in pages(&page_subjects(&self.telemetry)) {
            for round in (0..self.rounds).rev() {
                let shift = ROUND_STEP * round;
                let range = TimeRange { start: hour.start.saturating_sub(shift), end: hour.end.saturating_sub(shift) };
                for (side, collector) in SIDES.into_iter().zip(&self.collectors) {
                    let visit = browser.open(&collector.process, &page, range)?;
                    check_visit(&page, &visit, self.run);
                    self.run.table("The last hour, CPU ms").add(page.name, side, millis(visit.cpu));
                }
            }
        }
        Ok(())
    }

    fn measure_all_days(&mut self) -> io::Result<()> {
        let mut browser = Browser::start()?;
        let range = self.telemetry.last(self.telemetry.minutes());
        for page in pages(&page_subjects(&self.telemetry)) {
            let visit = browser.open(&self.collectors[WHOLE].process, &page, range)?;
            let slowest = visit.requests.iter().map(|request| request.took_ms).max().unwrap_or(0);
            check_visit(&page, &visit, self.run);
            self.add_timing(page.name, visit.cpu, Duration::from_millis(slowest));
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
        let peak = process_peak_memory_mib(self.collectors[WHOLE].process.id())?;
        self.run.table("Queries over all days").add("Peak memory, MiB", SIDES[WHOLE], peak);
        Ok(())
    }

    fn measure_panels(&mut self) -> io::Result<()> {
        let peer = load_peer(&self.telemetry, &self.run.dir().join("peer"))?;
        self.run.note(&format!("VictoriaMetrics {}", VICTORIA_METRICS.version));
        let range = self.telemetry.last(self.telemetry.minutes());
        let process = &self.collectors[WHOLE].process;
        for panel in panels::panels(&self.telemetry) {
            for round in 0..=self.rounds {
                let theirs = panel.query(peer.id(), peer.address, range)?;
                let ours = panel.query(process.id(), process.web, range)?;
                if let Some(difference) = ours.difference_from(&theirs) {
                    self.run.fail(&format!("{}: {difference}", panel.name));
                }
                // The first round warms up.
                if round > 0 {
                    let table = self.run.table("PromQL over all days, CPU ms");
                    table.add(panel.name, OURS, ours.cpu_ms);
                    table.add(panel.name, VICTORIA_METRICS.name, theirs.cpu_ms);
                }
            }
        }
        Ok(())
    }

    fn check_query(&mut self, name: &str, target: &str, check: impl Fn(&Value) -> io::Result<()>) -> io::Result<()> {
        let process = &self.collectors[WHOLE].process;
        let mut client = QueryClient::connect(process.web)?;
        let begun = Instant::now();
        let (response, cpu) = with_cpu(process.id(), || Ok(client.ask(name, target)))?;
        self.add_timing(name, cpu, begun.elapsed());
        if let Err(error) = response.and_then(|response| check(&response)) {
            self.run.fail(&error.to_string());
        }
        Ok(())
    }

    fn add_timing(&mut self, name: &str, cpu: Duration, slowest: Duration) {
        self.run.table("All days, CPU s").add(name, SIDES[WHOLE], cpu.as_secs_f64());
        self.run.table("All days, slowest request, s").add(name, SIDES[WHOLE], slowest.as_secs_f64());
    }
}

/// Notes the requests that failed.
fn check_visit(page: &Page, visit: &Visit, run: &mut Run) {
    if !visit.requests.iter().any(|request| request.target.contains(page.endpoint)) {
        run.fail(&format!("{}: it never requested {}", page.name, page.endpoint));
    }
    for request in &visit.requests {
        let description = format!("{}: {} {}", page.name, request.target, request.body.as_deref().unwrap_or(""));
        if request.took_ms >= SLOW_REQUEST_MS {
            eprintln!("bench: {} ms for {description}", request.took_ms);
        }
        if let Some(problem) = &request.problem {
            run.fail(&format!("{description}: {problem}"));
        }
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

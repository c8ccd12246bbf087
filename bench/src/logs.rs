//! `bench logs`: what ten million log records cost, how small they become, and how soon queries about them are answered.
//!
//! One run, on one set of files, with a collector in default configuration:
//! 1. The fleet is gone through once without a collector, to know every response ([`known`]).
//! 2. It is sent over OTLP/HTTP on 4 connections, and the collector left alone until it has come to rest ([`feeding`]).
//! 3. Queries run one at a time, all different, and each result is checked ([`latency`]).
//! 4. A sample of the records, as the API writes them, is compressed ([`sample`]).
//! 5. Live load: how soon records can be seen, and what queries cost senders ([`live`]).
//! 6. The collector is started again, and its first needle counted in bytes.
//! 7. Given an older build, queries about fields run on both in turn ([`fields`]); this can also be done alone.
//!
//! A figure whose responses were wrong or cut short is not printed; the run then ends as failed. What is being done, and to
//! which process, goes to standard error, for those who attach a profiler.
//!
//! Start at [`run`].

mod fields;
mod known;
mod latency;
mod live;
mod queries;
mod settings;

pub use settings::{Before, BuildComparison, LogsSettings};

use crate::day::{Day, DayRun, SPAN, TIMEOUT, day_range, mib, now, yesterday};
use crate::fleet::{Fleet, FleetSettings};
use crate::process::{process_peak_memory_kib, process_read_bytes, sync_count};
use crate::report::scratch_dir;
use crate::stats::millis;
use basics::Timestamp;
use known::{ExpectedResults, needles};
use latency::{RangeClient, STATS, Workload};
use model::Signal;
use queries::QueryCases;
use std::io;
use testkit::outrigger_process::OutriggerProcess;

/// What the fleet is made from.
const SEED: u64 = 4;
/// Records of a request.
const BATCH_RECORDS: u64 = 1_000;
/// Attribute keys besides the usual ones.
const RARE_KEYS: u32 = 300;
/// Different queries behind each figure.
const QUERIES: usize = 50;

/// Runs the phases that are wanted, prints each figure once, and keeps everything.
pub fn run(settings: &LogsSettings) -> io::Result<()> {
    let day = &settings.day;
    let before = &settings.before();
    let is_alone = before.as_ref().is_some_and(|before| before.compared != BuildComparison::Last);
    let name = if is_alone { "logs-fields" } else { "logs" };
    let scratch = scratch_dir()?;
    let mut run = DayRun::begin(name, "logs", day, day.dir.as_deref().unwrap_or(scratch.path()))?;
    run.put("generator_hash", Fleet::hash(SEED).to_string());
    let mut syncs = 0;
    if !is_alone {
        syncs += measure_day(&mut run, day.records)?;
    }
    if let Some(before) = before {
        syncs += fields::compare(&mut run, before, day.records)?;
    }
    run.end(syncs)
}

/// All phases but the last. Gives the number of syncs.
fn measure_day(run: &mut DayRun<'_>, records: u64) -> io::Result<u64> {
    let fleet = build_fleet(records, yesterday());
    run.say("going through the fleet");
    let cases = QueryCases::choose(QUERIES, SEED);
    let known = ExpectedResults::new(&fleet, &cases, needles(&fleet, QUERIES));
    run.report.line(&format!(
        "{} records in requests of {BATCH_RECORDS}, {} bytes each; one in sixteen has one of {RARE_KEYS} rare keys",
        fleet.records(),
        known.request_bytes() / fleet.requests(),
    ));

    let mut process = OutriggerProcess::start_accepting(&run.plan, TIMEOUT).map_err(io::Error::other)?;
    let stored = run.store(&process, &fleet)?;
    run.put("logs_cpu_s_per_million", format!("{:.3}", stored.cpu_per_million));
    let workload = Workload { cases: &cases, known: &known, range: day_range(&fleet) };
    let mut client = RangeClient::connect(process.web, day_range(&fleet))?;
    for statistic in STATS {
        run.ask(statistic.name, &process, || (statistic.ask)(&workload, &mut client));
    }
    match latency::loki_over_own(&workload, &mut client) {
        Ok(ratio) => run.put("q_loki_over_own_p50", format!("{ratio:.2}")),
        Err(error) => {
            run.report.line(&format!("q_loki_over_own_p50: {error}"));
            run.miss(&["q_loki_over_own_p50"]);
        }
    }
    run.tell_memory("the queries", &process)?;
    run.compress(&process, &fleet, stored.size, ["logs_bytes_per_record", "logs_bytes_over_zstd19"])?;
    send_live(run, &process, &fleet, &cases, stored.per_second);
    let syncs = sync_count(&process, Signal::Logs)?;

    run.tell_memory("the live load", &process)?;
    let peak_before = process_peak_memory_kib(process.id())?;
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    process = OutriggerProcess::start_accepting(&run.plan, TIMEOUT).map_err(io::Error::other)?;
    process.wait_replayed(TIMEOUT).map_err(io::Error::other)?;
    run.phase("needles after a restart", &process);
    count_bytes(run, &process, &fleet, &known)?;
    let peak_after = process_peak_memory_kib(process.id())?;
    run.tell_memory("a restart and its queries", &process)?;
    run.put("rss_mib_max", format!("{:.1}", mib(peak_before.max(peak_after))));
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    Ok(syncs)
}

/// Sends records of now. What fails here is told, and the figures so far are kept.
fn send_live(run: &mut DayRun<'_>, process: &OutriggerProcess, fleet: &Fleet, queries: &QueryCases, per_second: f64) {
    run.phase("live load", process);
    match live::measure(process, queries, day_range(fleet), now(), per_second) {
        Ok(live) => {
            for line in &live.lines {
                run.report.line(line);
            }
            run.put("visible_ms_p99", format!("{:.2}", millis(live.visible_p99)));
            run.put("ack_p99_under_queries_ratio", format!("{:.2}", live.ack_ratio));
        }
        Err(error) => {
            run.report.line(&format!("live load: {error}"));
            run.miss(&["visible_ms_p99", "ack_p99_under_queries_ratio"]);
        }
    }
}

/// What a needle reads in a collector that has answered nothing yet.
fn count_bytes(
    run: &mut DayRun<'_>,
    process: &OutriggerProcess,
    fleet: &Fleet,
    known: &ExpectedResults,
) -> io::Result<()> {
    let mut client = RangeClient::connect(process.web, day_range(fleet))?;
    let mut read = Vec::new();
    for needle in &known.needles {
        let before = process_read_bytes(process.id())?;
        client.needle(needle)?;
        read.push(process_read_bytes(process.id())?.saturating_sub(before));
    }
    let Some((first, others)) = read.split_first() else { return Ok(()) };
    let mean = others.iter().sum::<u64>() as f64 / others.len().max(1) as f64;
    run.report.line(&format!(
        "bytes of a needle: what all calls of the kind `read` of the process gave it (rchar), wherever they came from; the page \
         cache is not dropped; {first} for the first needle after a restart, {mean:.0} on average for {} others after it",
        others.len()
    ));
    run.put("q_needle_bytes_read", first.to_string());
    Ok(())
}

/// The fleet that is measured.
pub(crate) fn build_fleet(records: u64, start: Timestamp) -> Fleet {
    Fleet::new(FleetSettings {
        seed: SEED,
        records,
        records_per_request: BATCH_RECORDS,
        start,
        span: SPAN,
        rare_keys: RARE_KEYS,
    })
}

impl Day for Fleet {
    const SIGNAL: Signal = Signal::Logs;
    const PATH: &'static str = "/v1/logs";

    fn start(&self) -> Timestamp {
        Fleet::start(self)
    }

    fn records(&self) -> u64 {
        Fleet::records(self)
    }

    fn batches(&self) -> u64 {
        self.requests()
    }

    fn batch(&self, number: u64) -> Vec<Vec<u8>> {
        vec![self.request(number).body]
    }
}

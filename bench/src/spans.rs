//! `bench spans`: what ten million spans cost, how small they become, and how soon queries about traces are answered.
//!
//! One run, on one set of files, with a collector in default configuration:
//! 1. The traces are gone through once without a collector, to know every response ([`known`]).
//! 2. They are sent over OTLP/HTTP on 4 connections, and the collector left alone until it has come to rest ([`crate::day`]).
//! 3. Queries run one at a time, all different, and each result is checked ([`latency`]). TraceQL's structural
//!    operators are compared with `&&` ([`structure`]).
//! 4. A sample of the spans, as the API writes them, is compressed.
//!
//! Start at [`run`]; what is sent is made in [`traces`].

mod known;
mod latency;
mod services;
mod structure;
mod traces;
mod written;

use crate::day::{Day, DayRun, DaySettings, QueryClient, TIMEOUT, day_range, mib, yesterday};
use crate::process::{process_peak_memory_kib, sync_count};
use crate::report::scratch_dir;
use basics::Timestamp;
use known::ExpectedResults;
use latency::{STATS, Workload};
use model::Signal;
use std::io;
use std::time::Duration;
use testkit::outrigger_process::OutriggerProcess;
use traces::Traces;
use xxhash_rust::xxh3::Xxh3;

/// What the traces are made from.
const SEED: u64 = 13;
/// Traces that agents send together, in four requests of about a thousand spans each.
const BATCH_TRACES: u64 = 288;
/// Different queries behind each figure.
const QUERIES: usize = 50;
/// When traces begin: the longest takes four seconds, and none goes beyond the day.
const BEGINNINGS: Duration = Duration::from_secs(86_390);

/// Runs all phases, prints each figure once, and keeps everything.
pub fn run(settings: &DaySettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let mut run = DayRun::begin("spans", "traces", settings, settings.dir.as_deref().unwrap_or(scratch.path()))?;
    run.put("generator_hash", hash().to_string());
    let day = SpanDay::new(settings.records, yesterday());
    run.say("going through the traces");
    let known = ExpectedResults::new(&day.traces, QUERIES);
    let bytes: usize = day.batch(0).iter().map(Vec::len).sum();
    let spans: usize = (0..BATCH_TRACES.min(day.traces.count())).map(|number| day.traces.size(number)).sum();
    run.report.line(&format!(
        "{} spans in {} traces, each sent in up to four requests; {} bytes a span",
        day.spans,
        day.traces.count(),
        bytes / spans
    ));

    let process = OutriggerProcess::start_accepting(&run.plan, TIMEOUT).map_err(io::Error::other)?;
    let stored = run.store(&process, &day)?;
    run.put("spans_cpu_s_per_million", format!("{:.3}", stored.cpu_per_million));
    let workload = Workload { traces: &day.traces, known: &known, range: day_range(&day), cases: QUERIES };
    let mut client = QueryClient::connect(process.web)?;
    for statistic in STATS {
        run.ask(statistic.name, &process, || (statistic.ask)(&workload, &mut client));
    }
    for line in structure::compare(&process, &mut client, workload.range)? {
        run.report.line(&line);
    }
    run.tell_memory("the queries", &process)?;
    run.compress(&process, &day, stored.size, ["spans_bytes_per_span", "spans_bytes_over_zstd19"])?;
    run.put("rss_mib_max", format!("{:.1}", mib(process_peak_memory_kib(process.id())?)));
    let syncs = sync_count(&process, Signal::Spans)?;
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    run.end(syncs)
}

/// A day of traces.
pub(crate) struct SpanDay {
    traces: Traces,
    spans: u64,
}

impl SpanDay {
    /// A day of about `spans` spans: the number of traces follows from their average size.
    pub(crate) fn new(spans: u64, start: Timestamp) -> SpanDay {
        let traces = Traces::new(SEED, spans, start, BEGINNINGS);
        let spans = (0..traces.count()).map(|number| traces.size(number) as u64).sum();
        SpanDay { traces, spans }
    }
}

impl Day for SpanDay {
    const SIGNAL: Signal = Signal::Spans;
    const PATH: &'static str = "/v1/traces";

    fn start(&self) -> Timestamp {
        self.traces.start
    }

    fn records(&self) -> u64 {
        self.spans
    }

    fn batches(&self) -> u64 {
        self.traces.count().div_ceil(BATCH_TRACES)
    }

    fn batch(&self, number: u64) -> Vec<Vec<u8>> {
        let first = number * BATCH_TRACES;
        let last = self.traces.count().min(first + BATCH_TRACES);
        written::requests(&(first..last).map(|number| self.traces.trace(number)).collect::<Vec<_>>())
    }
}

/// A number that changes when the bytes that are sent change: that of the first batches of a fixed day.
fn hash() -> u64 {
    let day = SpanDay::new(100_000, Timestamp::from_seconds(1_767_225_600));
    let mut hash = Xxh3::new();
    for request in (0..day.batches()).flat_map(|number| day.batch(number)) {
        hash.update(&request);
    }
    hash.digest()
}

#[cfg(test)]
mod tests;

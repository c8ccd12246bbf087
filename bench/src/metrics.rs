//! `bench metrics`: ingestion, queries and scraping of metrics, beside VictoriaMetrics and Prometheus.
//!
//! All three get the same samples by remote write 1.0: 10,000 series with ten labels, a sample every 15 s, in the order of time. A quarter
//! of the series is constant, 40 % are counters, 30 % gauges with two decimals, and 5 % have values of full precision. Each side is
//! alone while it ingests.
//!
//! Start at [`Part`].

mod scrape;
mod series;
mod sides;

use crate::harness::client::{QueryClient, same};
use crate::harness::load::{REMOTE_WRITE, Sender};
use crate::harness::process::{FilesOf, process_cpu, process_memory_mib};
use crate::harness::server::start_collector;
use crate::harness::stats::{micros_each, millis};
use crate::harness::time::now;
use crate::harness::victoria::VICTORIA_METRICS;
use crate::harness::waiting::{Polling, TIMEOUT, wait_idle};
use crate::harness::{OURS, Run};
use clap::{Parser, ValueEnum, value_parser};
use series::{Day, STEP_MS};
use sides::{NO_SCRAPING, Side};
use std::io;
use std::net::SocketAddr;
use std::ops::Range;
use std::time::{Duration, Instant};
use testkit::http_client::{self, percent_encoded};
use testkit::outrigger_process::ProcessPlan;

/// Series that all sides store.
const SERIES: usize = 10_000;
/// Series whose memory is measured, and series that are scraped.
const MANY_SERIES: usize = 100_000;
/// Samples of each series whose memory is measured.
const MANY_STEPS: u32 = 8;
/// Samples in a request, as Prometheus sends them.
const BATCH: usize = 2_000;
const QUERY_ROUNDS: u32 = 8;
const STEPS_PER_HOUR: u32 = 240;
const TABLE: &str = "remote write";

/// The settings of a run.
#[derive(Debug, Parser)]
pub(crate) struct MetricsSettings {
    /// What to measure.
    #[arg(default_values = ["write", "series"])]
    parts: Vec<Part>,
    /// Hours of samples that `write` stores.
    #[arg(long, default_value_t = 24, value_parser = value_parser!(u32).range(1..=168))]
    hours: u32,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Part {
    /// CPU time and disk space of remote write, and the time of a query over all hours.
    Write,
    /// The memory of 100,000 series, and the time until they are back after a kill.
    Series,
    /// Discovering and scraping 100 pods, beside Prometheus.
    Scrape,
}

pub(crate) fn measure(settings: &MetricsSettings, run: &mut Run) -> io::Result<()> {
    for part in &settings.parts {
        match part {
            Part::Write => {
                // A rate needs a few samples.
                let times = last_steps(run.size(settings.hours * STEPS_PER_HOUR).max(MANY_STEPS));
                measure_ingestion(&times, run)?;
                measure_query(&times, run)?;
            }
            Part::Series => measure_series(run)?,
            Part::Scrape => scrape::measure(run)?,
        }
    }
    Ok(())
}

/// The milliseconds of the last `steps` samples of a series.
fn last_steps(steps: u32) -> Range<i64> {
    let end_ms = now().as_millis() / STEP_MS * STEP_MS;
    end_ms - STEP_MS * i64::from(steps)..end_ms
}

/// Sends all samples of `series` series, and returns their number.
fn send(sender: &mut Sender, series: usize, times: &Range<i64>) -> io::Result<u64> {
    let mut day = Day::new(series);
    let mut samples = 0;
    for step in 0..(times.end - times.start) / STEP_MS {
        for body in day.requests(times.start + step * STEP_MS, BATCH) {
            sender.send(REMOTE_WRITE, &body)?;
        }
        samples += series as u64;
    }
    Ok(samples)
}

fn measure_ingestion(times: &Range<i64>, run: &mut Run) -> io::Result<()> {
    run.note(&format!("{SERIES} series, {} minutes", (times.end - times.start) / 60_000));
    run.note(&format!("VictoriaMetrics {}", VICTORIA_METRICS.version));
    for side in Side::ALL {
        let server = side.start(run.dir(), NO_SCRAPING)?;
        let store = side.store(run.dir());
        let before = process_cpu(server.id())?;
        let begun = Instant::now();
        let samples = send(&mut Sender::connect(server.address)?, SERIES, times)?;
        let took = begun.elapsed();
        side.flush(&server)?;
        wait_idle(server.id(), &store)?;
        let cpu = process_cpu(server.id())?.saturating_sub(before);
        // Otherwise the size of VictoriaMetrics depends on which of its parts happen to be unmerged.
        if side == Side::VictoriaMetrics {
            http_client::get(server.address, "/internal/force_merge", TIMEOUT)?;
            wait_idle(server.id(), &store)?;
        }
        drop(server);
        let table = run.table(TABLE);
        table.add("CPU µs per sample", side.name(), micros_each(cpu, samples));
        table.add("samples per second", side.name(), samples as f64 / took.as_secs_f64());
        table.add("bytes per sample", side.name(), FilesOf::dir(&store)?.bytes() as f64 / samples as f64);
    }
    Ok(())
}

fn measure_query(times: &Range<i64>, run: &mut Run) -> io::Result<()> {
    let mut servers = Vec::new();
    for side in Side::ALL {
        servers.push((side.name(), side.start(run.dir(), NO_SCRAPING)?));
    }
    let query = percent_encoded("sum by (job) (rate(bench_requests_total[5m]))");
    let range = format!("start={}&end={}", times.start / 1_000, times.end / 1_000);
    // Without `nocache`, VictoriaMetrics would answer a repeated query from its cache of results.
    let target = format!("/api/v1/query_range?query={query}&{range}&step=60&nocache=1");
    for round in 0..=run.rounds(QUERY_ROUNDS) {
        for (name, server) in &servers {
            let begun = Instant::now();
            let response = QueryClient::connect(server.address)?.ask(name, &target)?;
            let took = begun.elapsed();
            same(
                &format!("the jobs of {name}"),
                &response["data"]["result"].as_array().map(Vec::len),
                &Some(series::JOBS),
            )?;
            // The first round reads from the disk.
            if round > 0 {
                run.table(TABLE).add("sum by (job) (rate(x[5m])), ms", name, millis(took));
            }
        }
    }
    Ok(())
}

fn measure_series(run: &mut Run) -> io::Result<()> {
    let series = run.size(MANY_SERIES).max(BATCH);
    let plan = ProcessPlan::in_dir(&run.dir().join("series"));
    let process = start_collector(&plan)?;
    // Connections, buffers and the log's spare segments are there before they are counted.
    let mut sender = Sender::connect(process.web)?;
    let hour_ago = last_steps(STEPS_PER_HOUR).start;
    send(&mut sender, BATCH, &(hour_ago..hour_ago + STEP_MS))?;
    std::thread::sleep(Duration::from_secs(2));
    let before = process_memory_mib(process.id())?;
    send(&mut sender, series, &last_steps(MANY_STEPS))?;
    wait_idle(process.id(), &plan.data_dir.join("metrics"))?;
    let kib = (process_memory_mib(process.id())? - before) * 1024.0 / series as f64;
    wait_counted(process.web, series)?;
    process.kill().map_err(io::Error::other)?;
    let process = start_collector(&plan)?;
    wait_counted(process.web, series)?;
    let table = run.table(&format!("{series} series"));
    table.add("ready after a kill, s", OURS, process.age().as_secs_f64());
    table.add("memory, KiB per series", OURS, kib);
    Ok(())
}

fn wait_counted(web: SocketAddr, series: usize) -> io::Result<()> {
    let is_counted = || Ok(count(web, r#"count({__name__=~"bench_.*"})"#)? == series);
    Polling::every(Duration::from_millis(10)).until(&format!("{series} series"), is_counted)
}

/// The result of a query that counts; 0 if it has none.
fn count(server: SocketAddr, query: &str) -> io::Result<usize> {
    let response = http_client::get(server, &format!("/api/v1/query?query={}", percent_encoded(query)), TIMEOUT)?;
    let result = response.json()?;
    Ok(result["data"]["result"][0]["value"][1].as_str().and_then(|count| count.parse().ok()).unwrap_or(0))
}

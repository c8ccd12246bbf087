//! The benchmarks behind docs/performance.md, which `cargo xtask bench` builds and runs.
//!
//! A benchmark is a variant of [`Benchmark`], and a function that adds rows to the tables of a [`Run`]. To measure something new,
//! add a row to the benchmark of its subject.
//!
//! Start at [`harness`], and at [`rules`] for the shortest benchmark.

mod harness;
mod workloads;

mod broker;
mod cache;
mod clickhouse;
mod fleet;
mod gateway;
mod metrics;
mod month;
mod queue;
mod rules;
mod versus;

use clap::{Parser, Subcommand};
use harness::{Run, RunSettings};
use std::io;
use std::process::ExitCode;

/// That of the program, so that what is measured in this process allocates as it does there.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Run a benchmark, print its tables, and write them to a new file in target/bench/results
#[derive(Parser)]
#[command(bin_name = "cargo xtask bench")]
struct CommandLine {
    #[command(subcommand)]
    benchmark: Benchmark,
    #[command(flatten)]
    settings: RunSettings,
}

#[derive(Subcommand)]
enum Benchmark {
    /// Ingestion and queries of logs, beside VictoriaLogs and DuckDB
    Versus(versus::VersusSettings),
    /// Ingestion with ingestion rules or masking, beside ingestion without them
    Rules(rules::RulesSettings),
    /// Thirty days of logs, spans and metrics in one collector, beside three days and VictoriaMetrics
    Month(month::MonthSettings),
    /// Ingestion, queries and scraping of metrics, beside VictoriaMetrics and Prometheus
    Metrics(metrics::MetricsSettings),
    /// Findings, services and patterns on an hour of 60 services
    Fleet(fleet::FleetPageSettings),
    /// The access log and the page of a gateway with 500 routes and 50,000 clients
    Gateway(gateway::GatewaySettings),
    /// The cache beside Redis, Valkey and another proxy
    Cache(cache::CacheSettings),
    /// The embedded queue beside plain writes to the disk
    Queue(queue::QueueSettings),
    /// The queue-bridge on RabbitMQ and Kafka, beside direct clients
    Broker(broker::BrokerSettings),
    /// Collectors on ClickHouse, beside plain tables and hand-written SQL
    #[command(name = "clickhouse")]
    ClickHouse(clickhouse::ClickHouseSettings),
}

fn main() -> ExitCode {
    match measure(CommandLine::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench: {error}");
            ExitCode::FAILURE
        }
    }
}

fn measure(command_line: CommandLine) -> io::Result<()> {
    let mut run = Run::begin(command_line.settings)?;
    let outcome = match &command_line.benchmark {
        Benchmark::Versus(settings) => versus::measure(settings, &mut run),
        Benchmark::Rules(settings) => rules::measure(settings, &mut run),
        Benchmark::Month(settings) => month::measure(settings, &mut run),
        Benchmark::Metrics(settings) => metrics::measure(settings, &mut run),
        Benchmark::Fleet(settings) => fleet::measure(settings, &mut run),
        Benchmark::Gateway(settings) => gateway::measure(settings, &mut run),
        Benchmark::Cache(settings) => cache::measure(settings, &mut run),
        Benchmark::Queue(settings) => queue::measure(settings, &mut run),
        Benchmark::Broker(settings) => broker::measure(settings, &mut run),
        Benchmark::ClickHouse(settings) => clickhouse::measure(settings, &mut run),
    };
    if let Err(error) = outcome {
        run.fail(&error.to_string());
    }
    run.finish()
}

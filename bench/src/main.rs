//! `bench NAME`: runs one measurement and prints each figure once, as `name=value`.

use bench::day::DaySettings;
use bench::logs::LogsSettings;
use bench::store_cost::RECORDS_DEFAULT;
use clap::{Parser, value_parser};
use model::Signal;
use std::path::PathBuf;
use std::process::ExitCode;

/// That of the program, so that what is measured in this process allocates as it does there.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Run a benchmark and print its figures
#[derive(Parser)]
#[command(bin_name = "cargo xtask bench")]
enum Benchmark {
    /// Latency of a durable acknowledgement
    Ack,
    /// The queue-bridge on RabbitMQ and Kafka, beside direct clients
    Broker {
        /// Measure only this broker
        #[arg(value_parser = bench::broker::BROKERS)]
        broker: Option<String>,
        /// Compare with this earlier build of `outrigger`, instead of with direct clients
        #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
        baseline: Option<PathBuf>,
    },
    /// Latency of an acknowledgement that waits for a bucket; needs MinIO
    Bucket {
        /// The MinIO binary; by default `OUTRIGGER_MINIO`, or `minio` on the path
        #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
        minio: Option<PathBuf>,
    },
    /// The cache beside Redis, Valkey and another proxy
    Cache,
    /// Collectors on ClickHouse: their cost, the lag between them, and what the first page fetches
    #[command(name = "clickhouse")]
    ClickHouse(bench::clickhouse::ClickHouseSettings),
    /// A dashboard beside its twelve queries, and ten tabs of it beside one
    Dashboard(bench::dashboard::DashboardSettings),
    /// CPU time of findings, services and patterns on an hour of 60 services
    Fleet(bench::first_page::FleetPageSettings),
    /// Disk space and CPU time for the log lines of real servers
    Lines(bench::lines::LineSettings),
    /// Ingestion and queries on a day of logs
    Logs(LogsSettings),
    /// Ingestion and queries of metrics, beside Prometheus
    Metrics {
        /// Hours of samples to store
        #[arg(long, default_value_t = 24, value_parser = value_parser!(u64).range(1..=168))]
        hours: u64,
        /// Measure scraping instead
        #[arg(long, conflicts_with = "hours")]
        scrape: bool,
    },
    /// Thirty days of logs, spans and metrics in one collector, beside three days and VictoriaMetrics
    Month(bench::month::MonthSettings),
    /// The Infrastructure page with 5,000 pods, beside the Services page
    Pods(bench::pods::PodsSettings),
    /// The embedded queue beside plain writes to the disk
    Queue {
        /// Measure only this part
        #[arg(value_parser = bench::queue::PARTS)]
        part: Option<String>,
    },
    /// Ingestion and queries on a day of spans
    Spans(DaySettings),
    /// JSON lines beside the same records with attributes
    Stdout,
    /// The cost of decoding, sealing and merging on one thread, for profiling
    Store {
        /// The kind of records
        #[arg(default_value = "logs", value_parser = ["logs", "spans"])]
        signal: String,
        /// Records to store
        #[arg(long, default_value_t = RECORDS_DEFAULT)]
        records: u64,
    },
    /// This build beside VictoriaLogs, DuckDB and an older build
    Versus(bench::versus::VersusSettings),
    /// Ingestion with ten ingestion rules, beside ingestion without any
    Rules(bench::versus::rules::RulesSettings),
    /// Ingestion with the default masking, beside ingestion without any
    Masking(bench::versus::rules::RulesSettings),
    /// The write-ahead log beside plain writes to the disk
    Wal,
}

fn main() -> ExitCode {
    let result = match Benchmark::parse() {
        Benchmark::Ack => bench::ack::run(),
        Benchmark::Broker { broker, baseline: Some(earlier) } => {
            bench::broker::run_with_baseline(broker.as_deref(), &earlier)
        }
        Benchmark::Broker { broker, baseline: None } => bench::broker::run(broker.as_deref()),
        Benchmark::Bucket { minio } => bench::bucket::run(minio.as_deref()),
        Benchmark::Cache => bench::cache::run(),
        Benchmark::ClickHouse(settings) => bench::clickhouse::run(&settings),
        Benchmark::Dashboard(settings) => bench::dashboard::run(&settings),
        Benchmark::Fleet(settings) => bench::first_page::run(&settings),
        Benchmark::Lines(settings) => bench::lines::run(&settings),
        Benchmark::Logs(settings) => bench::logs::run(&settings),
        Benchmark::Metrics { scrape: true, .. } => bench::metrics::scrape::run(),
        Benchmark::Metrics { hours, .. } => bench::metrics::run(hours),
        Benchmark::Month(settings) => bench::month::run(&settings),
        Benchmark::Pods(settings) => bench::pods::run(&settings),
        Benchmark::Queue { part } => bench::queue::run(part.as_deref()),
        Benchmark::Spans(settings) => bench::spans::run(&settings),
        Benchmark::Stdout => bench::stdout::run(),
        Benchmark::Store { signal, records } => {
            bench::store_cost::run(if signal == "spans" { Signal::Spans } else { Signal::Logs }, records)
        }
        Benchmark::Versus(settings) => bench::versus::run(&settings),
        Benchmark::Rules(settings) => bench::versus::rules::run(&settings),
        Benchmark::Masking(settings) => bench::versus::masking::run(&settings),
        Benchmark::Wal => bench::wal_ratio::run(),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench: {error}");
            ExitCode::FAILURE
        }
    }
}

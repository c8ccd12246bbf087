//! `bench clickhouse`: collectors on real ClickHouse servers, which `cargo xtask test clickhouse` installs.
//!
//! Always true: a wrong count ends the run as failed. A figure that misses its goal does not.
//!
//! Start at [`run`]. `writing.rs` and `reading.rs` have the figures.

mod queries;
mod reading;
mod writing;

use crate::bucket::start;
use crate::process::process_cpu;
use crate::report::{Report, scratch_dir};
use clap::{Parser, ValueEnum};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use tempfile::TempDir;
use testkit::clickhouse::{CLUSTER, ClickHouse};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

/// What can be measured alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Statistic {
    /// Processor time and memory of each of six collectors, over those of one.
    Scale,
    /// Processor time and bytes of ClickHouse, over those of plain inserts.
    Insert,
    /// The time until another collector finds a record.
    Seen,
    /// What each page fetches from three shards in Chromium, how its cost grows, what rollups cost, and how evenly the shards share a scan.
    Page,
    /// Processor time of queries, over that of a hand-written SQL statement.
    Queries,
    /// The statements of a collector without senders and queries.
    Idle,
}

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct ClickHouseSettings {
    /// What is measured, in this order.
    #[arg(value_enum, default_values_t = Statistic::value_variants().to_vec())]
    pub stats: Vec<Statistic>,
    /// Spans in the hour of `page`, approximately.
    #[arg(long, default_value_t = 5_000_000)]
    pub spans: u64,
    /// An earlier build of `outrigger` that reads the same data, for the first page and for `queries`.
    #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
    pub baseline: Option<PathBuf>,
}

/// What a run has found so far.
struct Run {
    report: Report,
    stats: Vec<(&'static str, String)>,
}

/// Empty servers with their tables, and the directories of their collectors.
struct Servers {
    clickhouse: ClickHouse,
    dir: TempDir,
}

/// Measures the figures that are wanted, and prints each with its goal.
pub fn run(settings: &ClickHouseSettings) -> io::Result<()> {
    let mut run = Run { report: Report::begin("clickhouse", scratch_dir()?.path()), stats: Vec::new() };
    for statistic in &settings.stats {
        match statistic {
            Statistic::Scale => writing::scale(&mut run),
            Statistic::Insert => writing::insert(&mut run),
            Statistic::Seen => reading::seen(&mut run),
            Statistic::Page => reading::page(&mut run, settings),
            Statistic::Queries => queries::run(&mut run, settings),
            Statistic::Idle => reading::idle(&mut run),
        }?;
    }
    run.report.end(&run.stats, 0)
}

impl Run {
    /// Prints a figure beside its goal, and keeps it for the end.
    fn put(&mut self, name: &'static str, value: f64, goal: f64) {
        self.report.line(&format!("{name}: {value:.2}, goal {goal}: {}", if value <= goal { "met" } else { "MISSED" }));
        self.stats.push((name, format!("{value:.2}")));
    }
}

impl Servers {
    fn start(shards: usize) -> io::Result<Servers> {
        let dir = scratch_dir()?;
        let clickhouse = ClickHouse::start(dir.path(), shards)?;
        let mut command = Command::new(binary_path());
        command.args(["data", "clickhouse-schema"]);
        if shards > 1 {
            command.args(["--cluster", CLUSTER]);
        }
        let schema = String::from_utf8(command.output()?.stdout).map_err(io::Error::other)?;
        for node in &clickhouse.nodes {
            for sql in schema.split_terminator(";\n") {
                node.sql(sql)?;
            }
        }
        Ok(Servers { clickhouse, dir })
    }

    fn collector(&self, number: usize) -> io::Result<OutriggerProcess> {
        self.collector_from(None, number, "")
    }

    /// Starts a collector of this build, or of another binary. `keys` are further ones of `collector.clickhouse`.
    fn collector_from(&self, binary: Option<&Path>, number: usize, keys: &str) -> io::Result<OutriggerProcess> {
        let dir = self.dir.path().join(format!("collector-{number}"));
        let nodes = &self.clickhouse.nodes;
        std::fs::create_dir_all(&dir)?;
        let url = nodes[number % nodes.len()].url();
        let collector_yaml = format!("  clickhouse: {{ url: \"{url}\", {keys} }}\n  query: {{ timeout: 5m }}\n");
        start(&ProcessPlan { collector_yaml, binary: binary.map(Path::to_owned), ..ProcessPlan::in_dir(&dir) })
    }

    /// The processor time of each server so far.
    fn cpu(&self) -> io::Result<Vec<Duration>> {
        self.clickhouse.nodes.iter().filter_map(|node| node.id()).map(process_cpu).collect()
    }

    /// Runs some work, and returns the seconds of processor time that the servers and a collector used meanwhile.
    fn cpu_seconds(&self, collector: &OutriggerProcess, work: impl FnOnce() -> io::Result<()>) -> io::Result<f64> {
        let total = || io::Result::Ok(self.cpu()?.iter().sum::<Duration>() + process_cpu(collector.id())?);
        let before = total()?;
        work()?;
        Ok(total()?.saturating_sub(before).as_secs_f64())
    }

    fn number(&self, sql: &str) -> io::Result<f64> {
        self.clickhouse.nodes[0].sql(sql)?.parse().map_err(io::Error::other)
    }

    /// Waits until no server has merged for two seconds.
    fn settle(&self) -> io::Result<()> {
        let mut calm = 0;
        let is_calm = || {
            let merges = self
                .clickhouse
                .nodes
                .iter()
                .map(|node| node.sql("SELECT count() FROM system.merges WHERE elapsed > 0.2"));
            calm = if merges.collect::<io::Result<Vec<_>>>()?.iter().all(|count| count == "0") { calm + 1 } else { 0 };
            Ok(calm > 4)
        };
        crate::bucket::wait_until("the merges are over", Duration::from_millis(500), is_calm).map(drop)
    }
}

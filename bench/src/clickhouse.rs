//! `bench clickhouse`: collectors on real ClickHouse servers, which `cargo xtask test clickhouse` installs.
//!
//! Always true: a wrong count ends the run as failed.
//!
//! Start at [`Part`].

mod queries;
mod reading;
mod writing;

use crate::harness::Run;
use crate::harness::process::process_cpu;
use crate::harness::server::{outrigger_binary, start_collector};
use crate::harness::time::{now, yesterday};
use crate::harness::waiting::{Polling, TIMEOUT};
use clap::{Parser, ValueEnum};
use std::io;
use std::process::Command;
use std::time::Duration;
use tempfile::TempDir;
use testkit::clickhouse::{CLUSTER, ClickHouse};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, http_client};

/// What can be measured alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Part {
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
pub(crate) struct ClickHouseSettings {
    /// What is measured, in this order.
    #[arg(value_enum, default_values_t = Part::value_variants().to_vec())]
    parts: Vec<Part>,
    /// Spans in the hour of `page`, approximately.
    #[arg(long, default_value_t = 5_000_000)]
    pub(crate) spans: u64,
}

/// Empty servers with their tables, and the directories of their collectors.
struct Servers {
    clickhouse: ClickHouse,
    dir: TempDir,
}

pub(crate) fn measure(settings: &ClickHouseSettings, run: &mut Run) -> io::Result<()> {
    for part in &settings.parts {
        match part {
            Part::Scale => writing::scale(run)?,
            Part::Insert => writing::insert(run)?,
            Part::Seen => reading::seen(run)?,
            Part::Page => reading::page(run, settings.spans)?,
            Part::Queries => queries::measure(run)?,
            Part::Idle => reading::idle(run)?,
        }
    }
    Ok(())
}

impl Servers {
    fn start(shards: usize, run: &Run) -> io::Result<Servers> {
        let dir = tempfile::tempdir_in(run.dir())?;
        let clickhouse = ClickHouse::start(dir.path(), shards)?;
        let mut command = Command::new(outrigger_binary()?);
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
        self.collector_with(number, "")
    }

    /// Starts a collector. `keys` are further ones of `collector.clickhouse`.
    fn collector_with(&self, number: usize, keys: &str) -> io::Result<OutriggerProcess> {
        let dir = self.dir.path().join(format!("collector-{number}"));
        let nodes = &self.clickhouse.nodes;
        let url = nodes[number % nodes.len()].url();
        let collector_yaml = format!("  clickhouse: {{ url: \"{url}\", {keys} }}\n  query: {{ timeout: 5m }}\n");
        start_collector(&ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(&dir) })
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
        Polling::every(Duration::from_millis(500)).until("the merges to end", is_calm)
    }
}

/// The number of log records since yesterday, and whether the response is complete.
fn count(process: &OutriggerProcess) -> io::Result<(u64, bool)> {
    let [start, end] = [yesterday(), now().saturating_add(TIMEOUT)].map(|time| time.to_string());
    let target = format!("/api/v1/logs/histogram?start={start}&end={end}&interval=1h");
    let page = http_client::get(process.web, &target, DEADLINE)?.json()?;
    let matched = page["matched"].as_u64().ok_or_else(|| io::Error::other(format!("no count in {page}")))?;
    Ok((matched, page["cut_short"].is_null()))
}

/// Waits for a complete response with this many records. More records fail at once.
fn wait_count(process: &OutriggerProcess, records: u64) -> io::Result<()> {
    Polling::every(Duration::from_millis(20)).until(&format!("{records} records"), || match count(process)? {
        (found, _) if found > records => Err(io::Error::other(format!("{found} records are found of {records} sent"))),
        result => Ok(result == (records, true)),
    })
}

//! The command line of `bench month`.

use clap::{Args, Parser, ValueEnum, value_parser};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct MonthSettings {
    /// What to measure after loading.
    #[arg(default_values = ["restart", "hour", "month", "promql"])]
    pub(super) steps: Vec<Step>,
    #[command(flatten)]
    pub(super) traffic: Traffic,
    /// Keep the data in this directory. A later run with the same traffic measures it again without loading it.
    #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
    pub(super) dir: Option<PathBuf>,
    /// A figure is the median over this many rounds.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u32).range(1..=20))]
    pub(super) rounds: u32,
}

/// What the fleet sends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Args, Serialize, Deserialize)]
pub(super) struct Traffic {
    /// Draws the services with their fields, calls and metrics.
    #[arg(long, default_value_t = 0)]
    pub(super) seed: u64,
    /// The days of the whole run.
    #[arg(long, default_value_t = 30, value_parser = value_parser!(u32).range(1..=90))]
    pub(super) days: u32,
    /// Log records a minute.
    #[arg(long, default_value_t = 7_000, value_parser = value_parser!(u64).range(100..))]
    pub(super) logs: u64,
    /// Spans a minute, at least.
    #[arg(long, default_value_t = 2_320, value_parser = value_parser!(u64).range(100..))]
    pub(super) spans: u64,
    /// Active series. All are replaced every day.
    #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u32).range(1_000..))]
    pub(super) series: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Step {
    /// The time until ready after `kill -9`, and idle memory.
    Restart,
    /// Every page for the last hour.
    Hour,
    /// Every page, lookups and aggregations for all days.
    Month,
    /// Panels for all days, beside VictoriaMetrics.
    Promql,
}

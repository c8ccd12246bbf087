//! The command line of `bench month`.

use crate::harness::Run;
use clap::{Args, Parser, ValueEnum, value_parser};
use serde::{Deserialize, Serialize};

const RECORDS_MIN: u64 = 100;
const SERIES_MIN: u32 = 1_000;

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub(crate) struct MonthSettings {
    /// What to measure after loading.
    #[arg(default_values = ["restart", "hour", "month", "promql"])]
    pub(super) steps: Vec<Step>,
    #[command(flatten)]
    pub(super) traffic: Traffic,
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
    #[arg(long, default_value_t = 7_000, value_parser = value_parser!(u64).range(RECORDS_MIN..))]
    pub(super) logs: u64,
    /// Spans a minute, at least.
    #[arg(long, default_value_t = 2_320, value_parser = value_parser!(u64).range(RECORDS_MIN..))]
    pub(super) spans: u64,
    /// Active series. All are replaced every day.
    #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u32).range(i64::from(SERIES_MIN)..))]
    pub(super) series: u32,
}

impl Traffic {
    /// Returns this traffic with the sizes that `run` uses.
    pub(super) fn sized_for(self, run: &Run) -> Traffic {
        Traffic {
            seed: self.seed,
            days: run.size(self.days).max(1),
            logs: run.size(self.logs).max(RECORDS_MIN),
            spans: run.size(self.spans).max(RECORDS_MIN),
            series: run.size(self.series).max(SERIES_MIN),
        }
    }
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

//! The command line of `bench fleet`.

use crate::day::DaySettings;
use clap::{Parser, value_parser};
use std::path::PathBuf;
use std::time::Duration;

/// Fewer spans do not reach every service, and fewer log records show no incident.
const RECORDS_MIN: u64 = 50_000;
/// Longest wait for the last records to be sealed. Those that stay in memory are reported.
const SETTLE: Duration = Duration::from_secs(20);

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct FleetPageSettings {
    /// Spans in the last hour, approximately.
    #[arg(long, default_value_t = 5_000_000, value_parser = value_parser!(u64).range(RECORDS_MIN..))]
    pub spans: u64,
    /// Log records in the last hour, approximately.
    #[arg(long, default_value_t = 2_000_000, value_parser = value_parser!(u64).range(RECORDS_MIN..))]
    pub logs: u64,
    /// Whether each service has a sidecar of Istio, and the gateway is Istio's.
    #[arg(long = "sidecars")]
    pub has_sidecars: bool,
    /// An earlier build to measure too.
    #[arg(long)]
    pub before: Option<PathBuf>,
    /// Keep the data in this directory.
    #[arg(long)]
    pub keep: Option<PathBuf>,
}

impl FleetPageSettings {
    pub(super) fn for_day() -> DaySettings {
        DaySettings { settle: SETTLE, ..DaySettings::default() }
    }
}

//! The arguments of the benchmarks that store a day of records.

use clap::{Parser, value_parser};
use std::path::PathBuf;
use std::time::Duration;

/// Each needle is looked for in requests of its own.
const RECORDS_MIN: u64 = 100_000;

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct DaySettings {
    /// Records to send.
    #[arg(long, default_value_t = 10_000_000, value_parser = value_parser!(u64).range(RECORDS_MIN..))]
    pub records: u64,
    /// Records to compress for comparison; the default takes a minute.
    #[arg(long, default_value_t = 200_000, value_parser = value_parser!(u64).range(1..))]
    pub sample: u64,
    /// The longest wait for all records to be sealed; a small last batch stays in memory for ten minutes.
    #[arg(long, value_name = "SECONDS", default_value = "700", value_parser = |text: &str| text.parse().map(Duration::from_secs))]
    pub settle: Duration,
    /// Keep the files in this directory.
    #[arg(long)]
    pub dir: Option<PathBuf>,
    /// The collector's query timeout, such as 5m.
    #[arg(long)]
    pub query_timeout: Option<String>,
    /// The age at which the collector seals a head, such as 20s.
    #[arg(long)]
    pub head_age: Option<String>,
}

impl Default for DaySettings {
    fn default() -> Self {
        DaySettings::parse_from(["bench"])
    }
}

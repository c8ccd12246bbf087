//! The command line of `bench fleet`.

use crate::harness::Run;
use clap::{Parser, value_parser};
use std::path::PathBuf;

/// Fewer spans do not reach every service, and fewer log records show no incident.
const RECORDS_MIN: u64 = 50_000;

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub(crate) struct FleetPageSettings {
    /// Spans in the last hour, approximately.
    #[arg(long, default_value_t = 5_000_000, value_parser = value_parser!(u64).range(RECORDS_MIN..))]
    pub(crate) spans: u64,
    /// Log records in the last hour, approximately.
    #[arg(long, default_value_t = 2_000_000, value_parser = value_parser!(u64).range(RECORDS_MIN..))]
    pub(crate) logs: u64,
    /// Whether each service has a sidecar of Istio, and the gateway is Istio's.
    #[arg(long = "sidecars")]
    pub(crate) has_sidecars: bool,
    /// An earlier build to measure too.
    #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
    pub(crate) before: Option<PathBuf>,
}

impl FleetPageSettings {
    /// Returns these settings with the sizes that `run` uses.
    pub(crate) fn sized_for(&self, run: &Run) -> FleetPageSettings {
        let [spans, logs] = [self.spans, self.logs].map(|records| run.size(records).max(RECORDS_MIN));
        FleetPageSettings { spans, logs, ..self.clone() }
    }
}

//! The command line of `bench versus`.

use crate::workloads::mixed_fleet::FieldEncoding;
use crate::workloads::real_lines::REQUEST_RECORDS;
use clap::{Parser, ValueEnum, value_parser};
use std::path::PathBuf;

const LINES_DEFAULT: &str = "target/bench/lines";

/// The kind of lines that are sent.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum Workload {
    /// Generated JSON lines.
    Json,
    /// The same values as logfmt.
    Logfmt,
    /// The lines of real servers, with attributes.
    Text,
    /// A month of JSON lines of a fleet whose services each have their own fields. `--seed` draws its shape.
    Mixed,
    /// The JSON lines by Loki's push API, in protobuf. Only ingestion is measured.
    Loki,
    /// The same in JSON.
    LokiJson,
    /// The JSON lines as documents of Elasticsearch's bulk API. Only ingestion is measured.
    Bulk,
}

impl Workload {
    pub(super) fn name(self) -> &'static str {
        match self {
            Workload::Json => "JSON",
            Workload::Logfmt => "logfmt",
            Workload::Text => "text",
            Workload::Mixed => "mixed",
            Workload::Loki => "Loki",
            Workload::LokiJson => "Loki-JSON",
            Workload::Bulk => "bulk",
        }
    }
}

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub(crate) struct VersusSettings {
    /// The workloads to run.
    #[arg(default_values = ["json", "logfmt", "text"])]
    pub(crate) workloads: Vec<Workload>,
    /// The folder that bench/corpus/servers.sh has filled.
    #[arg(long, default_value = LINES_DEFAULT, value_parser = |path: &str| std::path::absolute(path))]
    pub(crate) lines: PathBuf,
    /// The binary of an older build, which is then a third side.
    #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
    pub(crate) before: Option<PathBuf>,
    /// Records that each side gets in a round. The default is a million, or two million text lines.
    #[arg(long, value_parser = value_parser!(u64).range(100..))]
    pub(crate) records: Option<u64>,
    /// The lines of each request, except for text lines and the mixed fleet.
    #[arg(long, default_value_t = REQUEST_RECORDS, value_parser = value_parser!(u64).range(1..))]
    pub(super) request_records: u64,
    /// Draws the services, fields, nesting, types and skew of the mixed fleet. Seed 0 has 40 services and 960 fields.
    #[arg(long, default_value_t = 0)]
    pub(crate) seed: u64,
    /// Where the records of the mixed fleet have their fields.
    #[arg(long, default_value = "json")]
    pub(super) fields: FieldEncoding,
    /// The days that the lines of the mixed fleet cover.
    #[arg(long, default_value_t = 29, value_parser = value_parser!(u32).range(1..=365))]
    pub(crate) days: u32,
    /// Leave out DuckDB, which needs the fields of lines in columns.
    #[arg(long)]
    pub(crate) no_duckdb: bool,
}

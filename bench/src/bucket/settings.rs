//! The command line of `bench bucket`.

use clap::{Parser, ValueEnum, value_parser};
use std::path::PathBuf;

const RECORDS_DEFAULT: u64 = 1_200_000;
/// A collector and the store keep up with this on two cores.
const RATE_DEFAULT: u64 = 80_000;

/// What can be measured alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Figure {
    /// Processor time of a collector with a bucket over that of one without.
    Cpu,
    /// Queries of parts that are only in the bucket.
    Cold,
    /// The time of an acknowledgement that waits for the bucket.
    Wait,
}

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct BucketSettings {
    /// What is measured, in this order.
    #[arg(value_enum, default_values_t = Figure::value_variants().to_vec())]
    pub figures: Vec<Figure>,
    /// Log records for `cpu` and `cold`.
    #[arg(long, default_value_t = RECORDS_DEFAULT, value_parser = value_parser!(u64).range(1..))]
    pub records: u64,
    /// Records a second for `cpu`.
    #[arg(long, default_value_t = RATE_DEFAULT, value_parser = value_parser!(u64).range(1..))]
    pub rate: u64,
    /// The MinIO binary; by default `OUTRIGGER_MINIO`, or `minio` on the path.
    #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
    pub minio: Option<PathBuf>,
    /// The binary of an older build, which is measured too.
    #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
    pub before: Option<PathBuf>,
}

//! The command line of `bench lines`.

use clap::Parser;
use std::path::PathBuf;

/// Records, unless another number is given: some parts.
const RECORDS_DEFAULT: u64 = 1_000_000;

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct LineSettings {
    /// The folder with the files, one for each server, of one line a record.
    #[arg(long)]
    pub lines: PathBuf,
    /// An older binary to compare with. Without one, measures the steps of this build on one thread, as `bench store` does.
    #[arg(long)]
    pub before: Option<PathBuf>,
    /// Records to send.
    #[arg(long, default_value_t = RECORDS_DEFAULT)]
    pub records: u64,
    /// Keep the files in this directory.
    #[arg(long)]
    pub dir: Option<PathBuf>,
}

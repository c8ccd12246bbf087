//! The command line of `bench versus`.

use clap::builder::RangedU64ValueParser;
use clap::{Parser, value_parser};
use std::path::PathBuf;

const RECORDS_DEFAULT: u64 = 2_000_000;
const ROUNDS_DEFAULT: usize = 3;
const LINES_DEFAULT: &str = "target/bench/lines";

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct VersusSettings {
    /// The folder that bench/corpus/servers.sh has filled.
    #[arg(long, default_value = LINES_DEFAULT, value_parser = |path: &str| std::path::absolute(path))]
    pub lines: PathBuf,
    /// The binary of an older build, which is then a third side.
    #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
    pub before: Option<PathBuf>,
    /// Records that each side gets in a round.
    #[arg(long, default_value_t = RECORDS_DEFAULT, value_parser = value_parser!(u64).range(1..))]
    pub records: u64,
    /// A figure is the median over this many rounds.
    #[arg(long, default_value_t = ROUNDS_DEFAULT, value_parser = RangedU64ValueParser::<usize>::new().range(1..))]
    pub rounds: usize,
    /// Keep the files in this directory.
    #[arg(long, value_parser = |path: &str| std::path::absolute(path))]
    pub dir: Option<PathBuf>,
    /// Whether the table replaces the one in docs/performance.md.
    #[arg(long = "write")]
    pub writes_docs: bool,
}

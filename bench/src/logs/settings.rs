//! The command line of `bench logs`.

use crate::day::DaySettings;
use clap::Parser;
use std::path::PathBuf;

/// The settings of a run.
#[derive(Debug, Clone, Parser)]
pub struct LogsSettings {
    /// The records to store.
    #[command(flatten)]
    pub day: DaySettings,
    /// An older binary, with which queries on fields are compared.
    #[arg(long)]
    before: Option<PathBuf>,
    /// Measure only the queries on fields.
    #[arg(long, requires = "before")]
    only_fields: bool,
    /// Like --only-fields, on the records that an earlier run left in --dir.
    #[arg(long, requires_all = ["before", "dir"])]
    stored: bool,
}

/// The build that this one is compared with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Before {
    /// Its program.
    pub binary: PathBuf,
    /// When, and on what.
    pub compared: BuildComparison,
}

/// When two builds are compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BuildComparison {
    /// When everything else has been measured.
    Last,
    /// And nothing else is measured.
    Alone,
    /// And nothing else is measured, on the records that an earlier run has left in its directory.
    AsStored,
}

impl LogsSettings {
    pub(super) fn before(&self) -> Option<Before> {
        let compared = match (self.stored, self.only_fields) {
            (true, _) => BuildComparison::AsStored,
            (false, true) => BuildComparison::Alone,
            (false, false) => BuildComparison::Last,
        };
        self.before.clone().map(|binary| Before { binary, compared })
    }
}

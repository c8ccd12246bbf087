//! What all benchmarks share: starting servers, sending load, measuring processes, and the tables and the file of a run.
//!
//! The speed of a shared machine drifts, so the sides of a comparison take turns in rounds. A figure is the median over the rounds.
//!
//! Always true:
//! - each run writes a new file in `target/bench/results`, which begins with the command, the machine and the profiles;
//! - no run writes to `bench/results`. A result is published by copying it there;
//! - a failed run still writes its file, with a line `failed: …` for each failure.
//!
//! Start at [`Run`].

pub(crate) mod client;
pub(crate) mod load;
mod machine;
pub(crate) mod pages;
pub(crate) mod process;
pub(crate) mod server;
pub(crate) mod stats;
pub(crate) mod table;
pub(crate) mod time;
pub(crate) mod victoria;
pub(crate) mod waiting;

use clap::{Args, value_parser};
use std::fs::{self, File};
use std::io::{self, Write};
use std::ops::Div;
use std::path::{Path, PathBuf};
use std::time::Duration;
use table::Table;
use tempfile::TempDir;

/// The name of this build among the sides of a table.
pub(crate) const OURS: &str = "Outrigger";
/// The name of the build that `--before` names.
pub(crate) const BEFORE: &str = "before";
/// A trial divides sizes and times by this number.
const TRIAL_DIVISOR: u8 = 100;

/// The options of every benchmark.
#[derive(Debug, Args)]
pub(crate) struct RunSettings {
    /// Run one round at a hundredth of the size, to check that the benchmark works
    #[arg(long = "trial", global = true)]
    is_trial: bool,
    /// A figure is the median over this many rounds; each benchmark has its own default
    #[arg(long, global = true, value_parser = value_parser!(u32).range(1..=20))]
    rounds: Option<u32>,
    /// Keep the servers' files in this directory
    #[arg(long, global = true, value_parser = |path: &str| std::path::absolute(path))]
    dir: Option<PathBuf>,
}

/// One run of a benchmark, and what it has measured so far.
pub(crate) struct Run {
    settings: RunSettings,
    /// On the disk of the repository, because a temporary directory may be in memory, where a sync costs nothing.
    scratch: TempDir,
    lines: Vec<String>,
    tables: Vec<Table>,
    failure_count: usize,
}

impl Run {
    pub(crate) fn begin(settings: RunSettings) -> io::Result<Run> {
        fs::create_dir_all(output_dir())?;
        let scratch = tempfile::tempdir_in(output_dir().canonicalize()?)?;
        let mut run = Run { settings, scratch, lines: Vec::new(), tables: Vec::new(), failure_count: 0 };
        fs::create_dir_all(run.dir())?;
        run.note(&format!("command: cargo xtask bench {}", arguments().join(" ")));
        run.note(&machine::describe(run.dir()));
        let outrigger = machine::profile(&server::outrigger_binary()?);
        let bench = machine::profile(&std::env::current_exe()?);
        run.note(&format!("profile: {outrigger} for outrigger, {bench} for the benchmark"));
        Ok(run)
    }

    /// The directory for the servers' files.
    pub(crate) fn dir(&self) -> &Path {
        self.settings.dir.as_deref().unwrap_or(self.scratch.path())
    }

    /// The number of rounds, for a benchmark that has this many by default.
    pub(crate) fn rounds(&self, default: u32) -> u32 {
        self.settings.rounds.unwrap_or(if self.settings.is_trial { 1 } else { default })
    }

    /// Returns a number of records or requests, which a trial reduces.
    pub(crate) fn size<N: From<u8> + Div<Output = N>>(&self, full: N) -> N {
        full / N::from(self.divisor())
    }

    /// Returns a time to run or to wait, which a trial reduces.
    pub(crate) fn duration(&self, full: Duration) -> Duration {
        full / u32::from(self.divisor())
    }

    fn divisor(&self) -> u8 {
        if self.settings.is_trial { TRIAL_DIVISOR } else { 1 }
    }

    /// Prints a line, and keeps it for the result file.
    pub(crate) fn note(&mut self, line: &str) {
        println!("{line}");
        self.lines.push(line.to_owned());
    }

    /// Returns the table with this title, which is created on first use.
    pub(crate) fn table(&mut self, title: &str) -> &mut Table {
        let index = self.tables.iter().position(|table| table.title() == title).unwrap_or(self.tables.len());
        if index == self.tables.len() {
            self.tables.push(Table::new(title));
        }
        &mut self.tables[index]
    }

    /// Notes a wrong or incomplete result. The run goes on, and ends as failed.
    pub(crate) fn fail(&mut self, reason: &str) {
        self.failure_count += 1;
        self.note(&format!("failed: {reason}"));
    }

    /// Prints the tables, and writes the result file.
    pub(crate) fn finish(mut self) -> io::Result<()> {
        let tables = std::mem::take(&mut self.tables);
        for table in &tables {
            self.lines.extend(table.rounds());
        }
        for table in &tables {
            self.note(&format!("\n{}", table.render()));
        }
        let folder = output_dir().join("results");
        fs::create_dir_all(&folder)?;
        let path = folder.canonicalize()?.join(file_name(&arguments(), time::now()));
        writeln!(File::create_new(&path)?, "{}", self.lines.join("\n"))?;
        eprintln!("\nbench: wrote {}", path.display());
        if self.failure_count > 0 {
            return Err(io::Error::other("the run failed; see the lines that begin with `failed:`"));
        }
        Ok(())
    }
}

/// Returns the folder of the package `bench`.
pub(crate) fn package_dir() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn output_dir() -> PathBuf {
    package_dir().join("../target/bench")
}

fn arguments() -> Vec<String> {
    std::env::args().skip(1).collect()
}

/// Joins the words before the first option, and the time: `versus-mixed-2026-03-01T120000.txt`.
fn file_name(arguments: &[String], now: basics::Timestamp) -> String {
    let mut name = String::new();
    for word in arguments.iter().take_while(|word| !word.starts_with('-')) {
        name += &format!("{word}-");
    }
    let time: String = now.to_string().chars().take("2026-03-01T12:00:00".len()).collect();
    format!("{name}{}.txt", time.replace(':', ""))
}

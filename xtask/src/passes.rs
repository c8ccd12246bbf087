//! Records which suites have passed, by a hash of all that they depend on, so that a run can resume.
//!
//! Always true:
//! - a record stands for the short form of a whole suite: a run with a filter leaves none, and neither does the long form;
//! - a failure of either form removes the record, and so does the start of a whole short run. An earlier pass hides neither
//!   a failure nor a hang;
//! - a pass is recorded only if its inputs are still those that were built.
//!
//! Start at [`Fingerprint::new`].

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use crate::failure::Failure;
use crate::inputs::Sources;
use crate::ready::Need;
use crate::suites::Suite;
use crate::{files, stage};

/// Variables that change what tests do, or how they are compiled.
const VARIABLE_PREFIXES: [&str; 6] =
    ["OUTRIGGER_", "PROPTEST_", "FAILOVER_", "UPDATE_EXPECT", "CARGO_PROFILE_", "RUSTFLAGS"];

/// The state of everything that a suite depends on.
pub(crate) struct Fingerprint {
    /// The file that records the suite's last pass.
    record: PathBuf,
    /// The hash of the compiler, the variables and the suite's steps.
    settings: u64,
    paths: Vec<PathBuf>,
    hash: String,
    /// When each path was last written. A file that was changed and restored has its old hash, but may have been built in
    /// between.
    modified: Vec<Option<SystemTime>>,
}

/// How much of a suite a run covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Coverage {
    /// All its tests in their short form, which is what a record stands for.
    ShortForm,
    /// Some of its tests, or the long form.
    Other,
}

/// Makes the fingerprints of one checkout.
pub(crate) struct Passes<'a> {
    pub(crate) sources: &'a Sources,
    pub(crate) repository: PathBuf,
    /// The folder of the records.
    pub(crate) folder: PathBuf,
    /// The compiler's version, the features of the dev build, and the variables that tests read.
    pub(crate) environment: Vec<String>,
}

impl Passes<'_> {
    /// For this checkout and this process, and a dev build with these features.
    pub(crate) fn new<'a>(sources: &'a Sources, features: &str) -> Result<Passes<'a>, Failure> {
        let mut environment = vec![files::output(&mut stage::program("rustc", &["--version", "--verbose"]))?];
        environment.push(features.to_string());
        for (name, value) in std::env::vars_os() {
            let name = name.to_string_lossy();
            if VARIABLE_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
                environment.push(format!("{name}={}", value.to_string_lossy()));
            }
        }
        environment.sort();
        let folder = stage::target_folder().join("test-runs/passes");
        Ok(Passes { sources, repository: crate::repository(), folder, environment })
    }
}

impl Fingerprint {
    /// Hashes the suite's inputs as they are on the disk now.
    pub(crate) fn new(passes: &Passes<'_>, suite: &Suite) -> Fingerprint {
        // The hash may differ between versions of Rust, and the version is part of it.
        let mut hasher = DefaultHasher::new();
        passes.environment.hash(&mut hasher);
        for selection in suite.selections() {
            selection.hash(&mut hasher);
            selection.filter(suite, &[]).hash(&mut hasher);
        }
        let settings = hasher.finish();

        let inputs = passes.sources.inputs(suite);
        let mut paths: Vec<PathBuf> = inputs.paths().map(|path| passes.repository.join(path)).collect();
        for need in suite.needs {
            if let Need::Data(data) = need {
                let folder = data.folder();
                // Without the folder the suite does not run, so there is nothing to record.
                let names = files::below(&folder).unwrap_or_default();
                paths.extend(names.iter().map(|name| folder.join(name)));
            }
        }
        let modified = modification_times(&paths);
        let hash = hash_files(settings, &paths);
        Fingerprint { record: passes.folder.join(suite.name), settings, paths, hash, modified }
    }

    /// The time that the suite took, if it has passed with these inputs.
    pub(crate) fn earlier_pass(&self) -> Option<Duration> {
        let record = fs::read_to_string(&self.record).ok()?;
        let seconds = record.strip_prefix(&self.hash)?.trim().parse().ok()?;
        Some(Duration::from_secs(seconds))
    }

    /// Calls `run_suite`, which returns `false` if a test has failed. The result is recorded at once, so that a command that is
    /// cut off later keeps it.
    pub(crate) fn record_run(&self, coverage: Coverage, run_suite: impl FnOnce() -> bool) -> Result<(), Failure> {
        // A run that is stopped after a failure, or because a test hangs, must not leave the earlier pass behind.
        if coverage == Coverage::ShortForm {
            self.forget()?;
        }
        let begun = Instant::now();
        if !run_suite() {
            return self.forget();
        }
        if coverage == Coverage::Other {
            return Ok(());
        }
        let is_recorded = self.record_pass(begun.elapsed())?;
        if !is_recorded {
            let suite = self.record.file_name().unwrap_or_default().display();
            println!("the files of `{suite}` have changed since the builds began, so the next run repeats it");
        }
        Ok(())
    }

    /// Records a pass. Returns `false`, and records nothing, when an input has changed since the fingerprint was made.
    fn record_pass(&self, took: Duration) -> Result<bool, Failure> {
        if hash_files(self.settings, &self.paths) != self.hash || modification_times(&self.paths) != self.modified {
            return Ok(false);
        }
        files::write(&self.record, &format!("{} {}\n", self.hash, took.as_secs()))?;
        Ok(true)
    }

    /// Forgets the suite's last pass.
    fn forget(&self) -> Result<(), Failure> {
        files::remove(&self.record)
    }
}

fn modification_times(paths: &[PathBuf]) -> Vec<Option<SystemTime>> {
    paths.iter().map(|path| fs::metadata(path).and_then(|metadata| metadata.modified()).ok()).collect()
}

fn hash_files(seed: u64, paths: &[impl AsRef<Path>]) -> String {
    let mut hasher = DefaultHasher::new();
    seed.hash(&mut hasher);
    for path in paths {
        path.as_ref().hash(&mut hasher);
        // A file that is missing hashes unlike an empty one.
        fs::read(path).ok().hash(&mut hasher);
    }
    format!("{:016x}", hasher.finish())
}

#[cfg(test)]
mod tests;

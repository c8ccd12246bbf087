//! Builds and runs a selection of tests: with cargo-nextest where it is installed or can be downloaded, else with `cargo test`.
//!
//! Both select tests by the same substrings of their paths, and neither retries a test.
//!
//! Start at [`Runner::run`].

mod early_build;
mod tally;

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::failure::Failure;
use crate::{ready, stage};
use early_build::EarlyBuild;
pub(crate) use tally::Tally;

/// A test belongs to the suite NAME when its path has a module `suite_NAME`.
pub(crate) const SUITE_PREFIX: &str = "suite_";

/// Seeds property tests. It is the same in each run unless the caller sets it, so a failure repeats; the soak draws new cases.
const RANDOM_SEED: &str = "PROPTEST_RNG_SEED";
/// Where .config/nextest.toml has nextest write its results.
const NEXTEST_RESULTS: &str = "target/nextest/default/junit.xml";

/// A way to build: a profile of cargo, and features.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Profile {
    Dev,
    /// Like `Dev`, with the feature `kafka`.
    DevWithKafka,
    Release,
}

impl Profile {
    fn name(self) -> &'static str {
        match self {
            Profile::Dev | Profile::DevWithKafka => "dev",
            Profile::Release => "release",
        }
    }

    /// The path of `outrigger` in this profile.
    pub(crate) fn binary(self) -> PathBuf {
        let folder = match self {
            Profile::Dev | Profile::DevWithKafka => "debug",
            Profile::Release => "release",
        };
        stage::target_folder().join(folder).join("outrigger")
    }

    /// Builds `outrigger`, and returns its path.
    pub(crate) fn build_binary(self) -> Result<PathBuf, Failure> {
        let targets: &[&str] = match self {
            // With the test programs, so that outside crates get the features of tests and are compiled only once.
            Profile::Dev => &["--workspace", "--bin", "outrigger", "--tests"],
            Profile::DevWithKafka => {
                &["--workspace", "--bin", "outrigger", "--test", "e2e", "--features", "outrigger/kafka"]
            }
            Profile::Release => &[],
        };
        stage::run(stage::cargo(&["build", "--locked", "--profile", self.name()]).args(targets))?;
        Ok(self.binary())
    }
}

/// Which tests to run, and how.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Selection {
    /// Cargo's arguments that name the test programs.
    pub(crate) programs: &'static [&'static str],
    pub(crate) profile: Profile,
    /// The build of `outrigger` that the tests start; `None` when they start none.
    pub(crate) binary: Option<Profile>,
    /// Whether each test runs with no other beside it.
    pub(crate) is_alone: bool,
}

/// Runs tests, and counts their results.
#[derive(Default)]
pub(crate) struct Runner {
    nextest: Option<PathBuf>,
    early_build: EarlyBuild,
    pub(crate) tally: Tally,
}

impl Runner {
    /// Finds or installs cargo-nextest, and starts the release builds that these selections will need.
    pub(crate) fn new(selections: Vec<Selection>) -> Runner {
        let nextest = ready::nextest().inspect_err(|failure| println!("using `cargo test`: {failure}")).ok();
        Runner { nextest, early_build: EarlyBuild::start(selections), tally: Tally::default() }
    }

    /// Runs the selected tests that match `filter`, which is a list of libtest's arguments. It is no failure when none matches.
    pub(crate) fn run(&mut self, selection: Selection, filter: &[String]) -> Result<(), Failure> {
        let mut command = self.command(selection);
        command.args(["--locked", "--no-fail-fast"]).args(selection.programs).arg("--").args(filter);
        ready::add_unpacked_programs(&mut command);
        remove_proxy_variables(&mut command)?;
        if let Some(profile) = selection.binary {
            let is_built = profile == Profile::Release && self.early_build.wait_for_binary();
            command.env("OUTRIGGER_BIN", if is_built { profile.binary() } else { profile.build_binary()? });
        }
        if std::env::var_os(RANDOM_SEED).is_none() {
            command.env(RANDOM_SEED, "1");
        }
        self.run_and_count(&mut command)
    }

    fn command(&self, selection: Selection) -> Command {
        let profile = selection.profile.name();
        let (mut command, threads) = match &self.nextest {
            Some(nextest) => {
                let arguments = [
                    "nextest",
                    "run",
                    "--profile=default",
                    "--retries=0",
                    "--no-tests=pass",
                    "--cargo-profile",
                    profile,
                ];
                (stage::program(&nextest.to_string_lossy(), &arguments), "NEXTEST_TEST_THREADS")
            }
            None => (stage::cargo(&["test", "--profile", profile]), "RUST_TEST_THREADS"),
        };
        if selection.is_alone {
            command.env(threads, "1");
        } else if std::env::var_os(threads).is_none() {
            // End-to-end tests mostly wait.
            let cores = std::thread::available_parallelism().map_or(1, usize::from);
            command.env(threads, (cores + 2).to_string());
        }
        command
    }

    fn run_and_count(&mut self, command: &mut Command) -> Result<(), Failure> {
        if self.nextest.is_none() {
            return stage::run_reading(command, &mut |line| {
                println!("{line}");
                self.tally.read_libtest(line);
            });
        }
        let results = crate::repository().join(NEXTEST_RESULTS);
        if results.exists() {
            let failed = |source| Failure::Disk { action: "remove", path: results.display().to_string(), source };
            fs::remove_file(&results).map_err(failed)?;
        }
        let ran = stage::run(command);
        // There is no file when the build failed.
        self.tally.read_junit(&fs::read_to_string(&results).unwrap_or_default());
        ran
    }
}

/// Keeps tests, and the programs that they start, from using the caller's proxy.
fn remove_proxy_variables(command: &mut Command) -> Result<(), Failure> {
    let variables = ["HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy"];
    if variables.iter().any(|name| std::env::var_os(name).is_some()) {
        // The command also builds the tests, and could not download their dependencies.
        stage::run(&mut stage::cargo(&["fetch", "--locked"]))?;
    }
    for name in variables.into_iter().chain(["NO_PROXY", "no_proxy"]) {
        command.env_remove(name);
    }
    Ok(())
}

//! Runs the steps of one suite from finished builds: with cargo-nextest where it is installed or can be downloaded, else with
//! `cargo test`.
//!
//! Both select tests by the same substrings of their paths, and neither retries a test. cargo-nextest is given the list of
//! built programs, so it never calls cargo, and several suites can run at once.
//!
//! Start at [`Runner::run_suite`].

mod tally;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::builds::Builds;
use crate::failure::Failure;
use crate::suites::{Form, Load, Parallelism, Programs, Selection, Step, Suite};
use crate::{files, ready, stage};
pub(crate) use tally::Tally;

/// Seeds property tests. In the short form it is the same in each run unless the caller sets it, so a failure repeats.
const RANDOM_SEED: &str = "PROPTEST_RNG_SEED";
/// What the long form sets, unless the caller has: the long series, 500,000 workloads for the simulated disk of the
/// write-ahead log instead of some hundred, and ten times the cases for property tests.
const LONG_FORM_VARIABLES: [(&str, &str); 3] =
    [("OUTRIGGER_SOAK", "1"), ("OUTRIGGER_SOAK_SEEDS", "500000"), ("OUTRIGGER_PROPERTY_ROUNDS", "10")];
const PROXY_VARIABLES: [&str; 8] =
    ["HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy", "NO_PROXY", "no_proxy"];

/// Runs suites, after the builds.
#[derive(Default)]
pub(crate) struct Runner {
    nextest: Option<PathBuf>,
    optimised_crates: BTreeMap<&'static str, BTreeSet<String>>,
    /// Only the tests whose path contains one of these run. Without any, all do, and the checks too.
    filter: Vec<String>,
    /// The [`lock`] of the target folder, which nextest holds too.
    lock: Option<fs::File>,
}

impl Runner {
    /// Finds or installs cargo-nextest, and lists the programs that the builds have made.
    pub(crate) fn new(builds: &Builds, filter: &[String], lock: fs::File) -> Result<Runner, Failure> {
        let nextest = ready::nextest().inspect_err(|failure| println!("using `cargo test`: {failure}")).ok();
        let optimised_crates = builds.optimised_crates.clone();
        let runner = Runner { nextest, optimised_crates, filter: filter.to_vec(), lock: Some(lock) };
        let Some(nextest) = &runner.nextest else { return Ok(runner) };
        let metadata = files::output(&mut stage::cargo(&["metadata", "--locked", "--no-deps", "--format-version=1"]))?;
        files::write(&run_folder().join("metadata.json"), &metadata)?;
        for &programs in &builds.programs {
            let mut list = files::program(nextest);
            list.args(["nextest", "list", "--locked", "--list-type=binaries-only", "--message-format=json"]);
            list.args(programs.cargo_arguments(&builds.all_optimised_crates()));
            files::write(&program_list(programs), &files::output(&mut list)?)?;
        }
        Ok(runner)
    }

    /// Tells whether suites can run side by side. Calls of `cargo test` would wait for each other's lock.
    pub(crate) fn can_overlap(&self) -> bool {
        self.nextest.is_some()
    }

    /// Runs every step, whatever an earlier one found.
    ///
    /// A check counts as one test, and so does a failure that no test accounts for, such as a program that does not start.
    pub(crate) fn run_suite(&self, suite: &Suite, form: Form) -> Tally {
        let mut tally = Tally::default();
        for step in suite.steps {
            match step {
                Step::Check(..) | Step::ProductCheck(..) if !self.filter.is_empty() => {}
                Step::Check(name, check) | Step::ProductCheck(name, check) => match check() {
                    Ok(()) => tally.passed += 1,
                    Err(failure) => tally.fail(format!("{}: {name}: {failure}", suite.name)),
                },
                Step::Tests(selection) => tally.add(self.run_tests(suite, selection, form)),
            }
        }
        if tally.passed + tally.failed == 0 {
            tally.is_empty_selection = true;
            tally.fail(format!("{}: no test matches `{}`", suite.name, self.filter.join(" ")));
        }
        tally
    }

    fn run_tests(&self, suite: &Suite, selection: &Selection, form: Form) -> Tally {
        let mut tally = Tally::default();
        let result = match &self.nextest {
            Some(nextest) => self.run_nextest(nextest, suite, selection, form, &mut tally),
            None => self.run_libtest(suite, selection, form, &mut tally),
        };
        match result {
            Err(failure) if tally.failed == 0 => tally.fail(format!("{}: tests: {failure}", suite.name)),
            Ok(()) if tally.passed == 0 && self.filter.is_empty() => {
                tally.fail(format!("{}: a step has no tests", suite.name));
            }
            Ok(()) | Err(_) => {}
        }
        tally
    }

    fn optimised_crates(&self, suite: &Suite) -> BTreeSet<String> {
        self.optimised_crates.get(suite.name).cloned().unwrap_or_default()
    }

    fn run_libtest(&self, suite: &Suite, selection: &Selection, form: Form, tally: &mut Tally) -> Result<(), Failure> {
        let mut command = stage::cargo(&["test", "--locked", "--no-fail-fast"]);
        command.args(selection.programs.cargo_arguments(&self.optimised_crates(suite)));
        command.args(["--", "--include-ignored"]).args(selection.filter(suite, &self.filter));
        set_environment(&mut command, selection, form, "RUST_TEST_THREADS");
        stage::run_reading(&mut command, &mut |line| {
            println!("{line}");
            tally.read_libtest(line);
        })
    }

    fn run_nextest(
        &self,
        nextest: &Path,
        suite: &Suite,
        selection: &Selection,
        form: Form,
        tally: &mut Tally,
    ) -> Result<(), Failure> {
        // nextest writes its results into a folder named after its profile, so each step gets a profile of its own. The suite's
        // name comes last, because nextest reserves the names that begin with `default-`.
        let profile = format!("{}-{}", selection.programs.name(), suite.name);
        let config = run_folder().join(format!("{profile}.toml"));
        files::write(&config, &profile_config(&profile, form))?;
        let results = crate::repository().join("target/nextest").join(&profile).join("junit.xml");
        files::remove(&results)?;

        let mut command = files::program(nextest);
        command.args(["nextest", "run", "--retries=0", "--no-fail-fast", "--no-tests=pass", "--profile", &profile]);
        command.arg(format!("--tool-config-file=xtask:{}", config.display()));
        command.arg("--cargo-metadata").arg(run_folder().join("metadata.json"));
        command.arg("--binaries-metadata").arg(program_list(selection.programs));
        if selection.programs == Programs::Optimised {
            // The list also has the programs of other suites, whose default tests would run twice.
            for name in self.optimised_crates(suite) {
                command.arg(format!("--filterset=package(={name})"));
            }
        }
        command.args(["--", "--include-ignored"]).args(selection.filter(suite, &self.filter));
        set_environment(&mut command, selection, form, "NEXTEST_TEST_THREADS");
        // Otherwise nextest starts itself once more for each test, which takes longer than most tests do.
        command.env("NEXTEST_DOUBLE_SPAWN", "0");
        // Tests outlive a command that is killed. With the empty lock file as its input, nextest keeps the next run waiting.
        if let Some(lock) = &self.lock {
            let failed = |source| Failure::Start { program: "cargo nextest".to_string(), source };
            command.stdin(lock.try_clone().map_err(failed)?);
        }
        let result = if suite.load == Load::Machine {
            stage::run_quietly(&mut command, "cargo nextest")
        } else {
            run_and_print_at_once(&mut command, suite, &run_folder().join(format!("{profile}.log")))
        };
        // There is no file when nextest could not start the tests.
        tally.read_junit(&fs::read_to_string(&results).unwrap_or_default());
        result
    }
}

/// Waits until no other run uses this target folder, and excludes others until the file is dropped.
///
/// A second run would replace the lists of programs, and the first would then leave out tests without noticing.
pub(crate) fn lock() -> Result<fs::File, Failure> {
    let path = run_folder().join("lock");
    let file = files::create(&path)?;
    if file.try_lock().is_err() {
        println!("waiting for another `cargo xtask test` in this target folder");
        file.lock().map_err(|source| Failure::Disk { action: "lock", path: path.display().to_string(), source })?;
    }
    Ok(file)
}

/// The number of cores that this process may use.
pub(crate) fn core_count() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

fn profile_config(profile: &str, form: Form) -> String {
    // Only a test that hangs reaches these limits: 15 minutes, or four hours in the long form.
    let period = if form == Form::Long { "48m" } else { "3m" };
    format!(
        "[profile.{profile}]\n\
         slow-timeout = {{ period = \"{period}\", terminate-after = 5 }}\n\
         junit = {{ path = \"junit.xml\", store-failure-output = false }}\n"
    )
}

/// Keeps the output of a suite in one piece, although other suites print meanwhile.
fn run_and_print_at_once(command: &mut Command, suite: &Suite, log: &Path) -> Result<(), Failure> {
    let file = files::create(log)?;
    let failed = |source| Failure::Disk { action: "write", path: log.display().to_string(), source };
    command.stderr(file.try_clone().map_err(failed)?).stdout(file);
    println!("the output of {} follows when it ends; until then it is in {}", suite.name, log.display());
    let result = stage::run_quietly(command, "cargo nextest");
    print!("\n-- the tests of {}:\n{}", suite.name, files::read(log)?);
    result
}

fn set_environment(command: &mut Command, selection: &Selection, form: Form, threads_variable: &str) {
    ready::add_unpacked_programs(command);
    // Tests, and the programs that they start, must not use the caller's proxy.
    for name in PROXY_VARIABLES {
        command.env_remove(name);
    }
    if let Some(profile) = selection.binary {
        command.env("OUTRIGGER_BIN", profile.binary());
    }
    match selection.parallelism {
        Parallelism::Fixed(count) => {
            command.env(threads_variable, count.to_string());
        }
        Parallelism::CoresPlus(more) => set_unless_given(command, threads_variable, &(core_count() + more).to_string()),
    }
    match form {
        Form::Short => set_unless_given(command, RANDOM_SEED, "1"),
        Form::Long => {
            for (name, value) in LONG_FORM_VARIABLES {
                set_unless_given(command, name, value);
            }
        }
    }
}

fn set_unless_given(command: &mut Command, name: &str, value: &str) {
    if std::env::var_os(name).is_none() {
        command.env(name, value);
    }
}

/// Holds the lists of programs, and the output of suites that ran beside others.
fn run_folder() -> PathBuf {
    stage::target_folder().join("test-runs")
}

fn program_list(programs: Programs) -> PathBuf {
    run_folder().join(format!("{}.json", programs.name()))
}

#[cfg(test)]
mod tests;

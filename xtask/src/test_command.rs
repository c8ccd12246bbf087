//! `cargo xtask test`: runs the default tests, or named suites.
//!
//! Always true:
//! - the needs of all chosen suites are checked before anything is built, and installed before any test runs;
//! - every chosen suite runs, whatever an earlier one found, so one run shows all failures;
//! - a suite that did not run is never counted. The last lines name it, with the command that runs it;
//! - nothing waits for a person: programs are started without stdin.
//!
//! Start at [`run`]; the suites are in [`suites::SUITES`].

use std::time::{Duration, Instant};

use crate::failure::Failure;
use crate::runner::{Runner, Tally};
use crate::suites::{self, SUITES, Step, Suite};
use crate::{ready, stage};

/// How many of the slowest tests are shown.
const SLOWEST_SHOWN: usize = 10;

/// The arguments of `test`.
#[derive(Debug, clap::Parser)]
pub(crate) struct Request {
    /// Suites that must run. Without any, runs `default`, which needs only Rust and a C compiler
    #[arg(value_name = "SUITE", value_parser = |name: &str| suites::named(name).map(|suite| suite.name))]
    named: Vec<&'static str>,
    /// Run every suite that this machine can run
    #[arg(long = "all")]
    is_all: bool,
    /// Also run the suites whose files have changed since this commit
    #[arg(long = "changed", value_name = "COMMIT")]
    changed_since: Option<String>,
    /// After this many minutes, start only the named suites, and list the others as not run
    #[arg(long)]
    minutes: Option<u64>,
    /// List the suites instead of running them
    #[arg(long = "list")]
    is_list: bool,
    /// Run only the tests whose path contains one of these
    #[arg(last = true)]
    filter: Vec<String>,
}

/// The result of a suite that ran.
struct Outcome {
    name: &'static str,
    took: Duration,
    is_ok: bool,
}

/// What the last lines are made from.
#[derive(Default)]
struct Report {
    outcomes: Vec<Outcome>,
    /// Chosen suites that cannot run here, each with what it needs.
    unavailable: Vec<(&'static str, String)>,
}

/// Runs the chosen suites.
pub(crate) fn run(request: &Request) -> Result<(), Failure> {
    let started = Instant::now();
    let mut chosen = request.chosen()?;
    if request.is_list {
        list(&chosen);
        return Ok(());
    }
    let mut report = Report::default();
    for suite in &chosen {
        let Some(missing) = ready::missing(suite.needs) else { continue };
        if request.named.contains(&suite.name) {
            return Err(Failure::Refused(format!("not run: the suite `{}` needs {missing}", suite.name)));
        }
        report.unavailable.push((suite.name, missing));
    }
    chosen.retain(|suite| report.unavailable.iter().all(|(name, _)| *name != suite.name));
    // A single suite has little to wait for, and shows the progress of its builds.
    let steps = chosen.iter().filter(|_| chosen.len() > 1).flat_map(|suite| suite.steps);
    let selections =
        steps.filter_map(|step| if let Step::Tests(selection, _) = step { Some(*selection) } else { None });
    let mut runner = Runner::new(selections.collect());
    let installed: Vec<_> = chosen.iter().map(|suite| ready::install(suite.needs)).collect();
    for (suite, installed) in chosen.into_iter().zip(installed) {
        if !request.may_start(suite.name, started.elapsed()) {
            report.unavailable.push((suite.name, "more time than --minutes allows".to_string()));
            continue;
        }
        println!("\n== {}: {}", suite.name, suite.summary);
        let begun = Instant::now();
        let is_ok = run_suite(suite, installed, &request.filter, &mut runner);
        report.outcomes.push(Outcome { name: suite.name, took: begun.elapsed(), is_ok });
    }
    let is_ok = report.outcomes.iter().all(|outcome| outcome.is_ok);
    println!("\n{}", report.text(&runner.tally));
    if is_ok { Ok(()) } else { Err(Failure::Reported) }
}

/// A check counts as one test, and so does a failure that no test accounts for, such as that of a build.
fn run_suite(suite: &Suite, installed: Result<(), Failure>, filter: &[String], runner: &mut Runner) -> bool {
    let failed_before = runner.tally.failed;
    if let Err(failure) = installed {
        runner.tally.fail(format!("{}: installation: {failure}", suite.name));
        return false;
    }
    let counted = |runner: &Runner| runner.tally.passed + runner.tally.failed;
    let counted_before = counted(runner);
    for step in suite.steps {
        let (failed_before, counted_before) = (runner.tally.failed, counted(runner));
        let (name, result) = match step {
            Step::Check(..) if !filter.is_empty() => continue,
            Step::Check(name, check) => (*name, check().inspect(|()| runner.tally.passed += 1)),
            Step::Tests(selection, tests) => ("tests", runner.run(*selection, &tests.filter(suite, filter))),
        };
        match result {
            Err(failure) if runner.tally.failed == failed_before => {
                runner.tally.fail(format!("{}: {name}: {failure}", suite.name));
            }
            Ok(()) if filter.is_empty() && counted(runner) == counted_before => {
                runner.tally.fail(format!("{}: a step has no tests", suite.name));
            }
            Ok(()) | Err(_) => {}
        }
    }
    if counted(runner) == counted_before {
        runner.tally.fail(format!("{}: no test matches `{}`", suite.name, filter.join(" ")));
    }
    runner.tally.failed == failed_before
}

fn list(chosen: &[&Suite]) {
    for suite in chosen {
        println!("{:<11} {}", suite.name, suite.summary);
        if let Some(missing) = ready::missing(suite.needs) {
            println!("{:<11} cannot run here: it needs {missing}", "");
        }
    }
}

impl Request {
    fn may_start(&self, suite: &str, elapsed: Duration) -> bool {
        suite == suites::DEFAULT
            || self.named.contains(&suite)
            || self.minutes.is_none_or(|limit| elapsed.as_secs() / 60 < limit)
    }

    /// The suites to run, in the order of the table.
    fn chosen(&self) -> Result<Vec<&'static Suite>, Failure> {
        let has_choice = !self.named.is_empty() || self.changed_since.is_some();
        let changed = self.changed_since.as_deref().map(changed_files).transpose()?.unwrap_or_default();
        let is_chosen = |suite: &&Suite| {
            self.is_all
                || self.named.contains(&suite.name)
                || changed.iter().any(|(path, text)| suite.is_affected_by(path, text))
                || (!has_choice && (self.is_list || suite.name == suites::DEFAULT))
        };
        Ok(SUITES.iter().filter(is_chosen).collect())
    }
}

/// The path and the current text of each file that differs from a commit.
fn changed_files(commit: &str) -> Result<Vec<(String, String)>, Failure> {
    let mut files = Vec::new();
    stage::run_reading(
        &mut stage::program("git", &["diff", "--name-only", "--no-renames", commit, "--"]),
        &mut |path| {
            let text = std::fs::read_to_string(crate::repository().join(path)).unwrap_or_default();
            files.push((path.to_string(), text));
        },
    )?;
    Ok(files)
}

impl Report {
    fn text(&self, tally: &Tally) -> String {
        let mut lines = Vec::new();
        let mut times: Vec<_> = tally.times.iter().collect();
        times.sort_by(|a, b| b.0.total_cmp(&a.0));
        if times.len() > SLOWEST_SHOWN {
            lines.push("slowest tests:".to_string());
            lines.extend(times.iter().take(SLOWEST_SHOWN).map(|(seconds, name)| format!("{seconds:>8.1} s  {name}")));
            lines.push(String::new());
        }
        for Outcome { name, took, is_ok } in &self.outcomes {
            let word = if *is_ok { "ok" } else { "FAILED" };
            lines.push(format!("{name:<11} {word:<6} {:>5.0} s", took.as_secs_f64()));
        }
        lines.extend(tally.failures.iter().map(|name| format!("failed: {name}")));
        for (name, missing) in &self.unavailable {
            lines.push(format!("not run: `cargo xtask test {name}` needs {missing}"));
        }
        let is_left_out = |name: &&str| {
            self.outcomes.iter().all(|outcome| outcome.name != *name)
                && self.unavailable.iter().all(|(other, _)| other != name)
        };
        let left_out: Vec<&str> = SUITES.iter().map(|suite| suite.name).filter(is_left_out).collect();
        if !left_out.is_empty() {
            lines.push(format!("not run: {}", left_out.join(", ")));
            lines.push(
                "         run one with `cargo xtask test NAME`, or all with `cargo xtask test --all`".to_string(),
            );
        }
        lines.push(format!("{} passed, {} failed", tally.passed, tally.failed));
        lines.join("\n")
    }
}

#[cfg(test)]
mod tests;

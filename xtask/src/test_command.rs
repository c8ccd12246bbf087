//! `cargo xtask test`: chooses suites, builds twice, runs them, and reports.
//!
//! Always true:
//! - a suite that was chosen and did not pass fails the command. The one exception is a suite that the machine cannot have,
//!   such as one that needs a Docker engine, unless it was named. The last lines name every suite that did not run;
//! - the choice is final before the first test starts, and so are the builds and installations. With a time limit, though, a
//!   suite that only the change has added does not start once its budget no longer fits;
//! - every chosen suite runs, whatever an earlier one found, so one run shows all failures;
//! - only one run uses a target folder at a time. A second one waits;
//! - nothing waits for a person: programs are started without stdin.
//!
//! Start at [`run`]; the suites are in [`SUITES`].

mod change;
mod report;
mod request;
mod schedule;

use std::time::{Duration, Instant};

use crate::builds::{self, Builds};
use crate::failure::Failure;
use crate::inputs::Sources;
use crate::passes::{Coverage, Fingerprint, Passes};
use crate::profile::dev_features;
use crate::ready::{self, Installer};
use crate::runner::{self, Runner, Tally};
use crate::suites::{Form, SUITES, Suite};
use crate::tidy::Tree;
use report::{Report, Status};
pub(crate) use request::Request;

/// A suite that is going to run.
struct Job {
    suite: &'static Suite,
    fingerprint: Fingerprint,
    /// It is left to `--all` if it cannot start by then.
    starts_by: Option<Instant>,
}

/// Runs the chosen suites.
pub(crate) fn run(request: &Request) -> Result<(), Failure> {
    let started = Instant::now();
    if request.is_list {
        list(&request.chosen(), request.form());
        return Ok(());
    }
    let lock = runner::lock()?;
    let sources = Sources::new(Tree::read(&crate::repository())?);
    let chosen = request.chosen();
    let affected = change::affected_suites(request, &sources)?;
    let mut installer = Installer::default();
    builds::choose_features(&[chosen.as_slice(), &affected].concat(), &mut installer)?;
    let passes = Passes::new(&sources, dev_features())?;
    let mut report = Report::new(request.form());
    let mut jobs = Vec::new();
    for suite in chosen {
        jobs.extend(admit(suite, request, &passes, &mut report)?);
    }
    let mut candidates = Vec::new();
    for suite in affected {
        // With a time limit, an affected suite is only a candidate, and one that cannot run is not chosen.
        if request.time_limit().is_some() && ready::missing(&suite.needs_in(request.form())).is_some() {
            report.set(suite, Status::LeftForAll);
            continue;
        }
        candidates.extend(admit(suite, request, &passes, &mut report)?);
    }

    if request.is_build_only {
        jobs.extend(candidates);
        return build(&jobs, &sources).map(drop);
    }
    jobs = install(jobs, request.form(), &mut installer, &mut report);
    if let Some(limit) = request.time_limit() {
        // The builds vary most between machines, so the time for further suites is known only after them.
        // The test programs of a candidate are compiled only if it is chosen.
        build(&jobs, &sources)?;
        candidates = choose_further(&jobs, candidates, limit.saturating_sub(started.elapsed()), &mut report);
        // On a slow machine, installations and suites exceed their budgets.
        for job in &mut candidates {
            job.starts_by = Some(started + limit.saturating_sub(job.suite.budget));
        }
    }
    jobs.extend(install(candidates, request.form(), &mut installer, &mut report));
    jobs.sort_by_key(|job| job.suite.position());
    let builds = build(&jobs, &sources)?;
    let runner = Runner::new(&builds, &request.filter, lock)?;
    report.preparation = started.elapsed();

    run_jobs(&jobs, &runner, request, &mut report);
    report.total = started.elapsed();
    println!("\n{}", report.text());
    if report.is_success() { Ok(()) } else { Err(Failure::Reported) }
}

/// Fails unless every suite has passed on the present files. A release calls it.
pub(crate) fn require_every_pass() -> Result<(), Failure> {
    let sources = Sources::new(Tree::read(&crate::repository())?);
    let passes = Passes::new(&sources, dev_features())?;
    let mut unproven = Vec::new();
    for suite in SUITES {
        if Fingerprint::new(&passes, suite).earlier_pass().is_none() {
            unproven.push(suite.name);
        }
    }
    if unproven.is_empty() {
        return Ok(());
    }
    Err(Failure::Refused(format!(
        "a release needs every suite to pass on these files; run `cargo xtask test {}`. \
         To try only the packaging, pass --allow-untested",
        unproven.join(" ")
    )))
}

/// Returns the suite as a job, or reports why it does not run. Fails at once for a named suite that cannot run.
fn admit(
    suite: &'static Suite,
    request: &Request,
    passes: &Passes<'_>,
    report: &mut Report,
) -> Result<Option<Job>, Failure> {
    let is_named = request.names(suite);
    if let Some(missing) = ready::missing(&suite.needs_in(request.form())) {
        if is_named {
            return Err(Failure::Refused(format!("not run: the suite `{}` needs {}", suite.name, missing.description)));
        }
        report.set(suite, Status::NotRun(missing));
        return Ok(None);
    }
    let fingerprint = Fingerprint::new(passes, suite);
    if !is_named
        && request.resumes()
        && let Some(took) = fingerprint.earlier_pass()
    {
        report.set(suite, Status::PassedEarlier(took));
        return Ok(None);
    }
    Ok(Some(Job { suite, fingerprint, starts_by: None }))
}

/// Installs what the jobs need, and returns those whose installation succeeded.
fn install(jobs: Vec<Job>, form: Form, installer: &mut Installer, report: &mut Report) -> Vec<Job> {
    let mut installed = Vec::new();
    for job in jobs {
        match installer.install(&job.suite.needs_in(form)) {
            Ok(()) => installed.push(job),
            Err(failure) => {
                report.tally.fail(format!("{}: installation: {failure}", job.suite.name));
                report.set(job.suite, Status::Failed(Duration::ZERO));
            }
        }
    }
    installed
}

fn build(jobs: &[Job], sources: &Sources) -> Result<Builds, Failure> {
    let suites: Vec<&Suite> = jobs.iter().map(|job| job.suite).collect();
    let builds = Builds::new(&suites, sources);
    builds.run()?;
    Ok(builds)
}

/// Returns the candidates that fit the time, and reports the others as left to `--all`.
fn choose_further(jobs: &[Job], candidates: Vec<Job>, time_left: Duration, report: &mut Report) -> Vec<Job> {
    let required: Vec<&Suite> = jobs.iter().map(|job| job.suite).collect();
    let ranked: Vec<&Suite> = candidates.iter().map(|job| job.suite).collect();
    let fitting = schedule::fitting(&required, &ranked, time_left, runner::core_count());
    let (further, left): (Vec<Job>, Vec<Job>) =
        candidates.into_iter().partition(|job| fitting.contains(&job.suite.name));
    println!("\n{} minutes are left for the tests", time_left.as_secs() / 60);
    println!("always run: {}", names(jobs));
    println!("run because of the change: {}", names(&further));
    println!("affected by the change, and left to `cargo xtask test --all`: {}", names(&left));
    for job in left {
        report.set(job.suite, Status::LeftForAll);
    }
    further
}

fn names(jobs: &[Job]) -> String {
    let names: Vec<&str> = jobs.iter().map(|job| job.suite.name).collect();
    if names.is_empty() { "none".to_string() } else { names.join(", ") }
}

fn run_jobs(jobs: &[Job], runner: &Runner, request: &Request, report: &mut Report) {
    let suites: Vec<&Suite> = jobs.iter().map(|job| job.suite).collect();
    // Long forms load the machine more than the short ones, for which the loads are stated.
    let core_count = if runner.can_overlap() && request.form() == Form::Short { runner::core_count() } else { 0 };
    let results = schedule::run(&suites, core_count, &|index| run_job(&jobs[index], runner, request));
    for (suite, (status, tally)) in suites.into_iter().zip(results) {
        report.set(suite, status);
        report.tally.add(tally);
    }
}

fn run_job(job: &Job, runner: &Runner, request: &Request) -> (Status, Tally) {
    let suite = job.suite;
    if job.starts_by.is_some_and(|latest| Instant::now() > latest) {
        return (Status::LeftForAll, Tally::default());
    }
    println!("\n== {}: {}", suite.name, suite.summary);
    let is_whole_short_form = request.filter.is_empty() && request.form() == Form::Short;
    let coverage = if is_whole_short_form { Coverage::ShortForm } else { Coverage::Other };
    let begun = Instant::now();
    let mut tally = Tally::default();
    let recorded = job.fingerprint.record_run(coverage, || {
        tally = runner.run_suite(suite, request.form());
        // A mistyped filter fails the command, but leaves the suite's earlier pass.
        tally.failed == 0 || (tally.is_empty_selection && coverage == Coverage::Other)
    });
    let took = begun.elapsed();
    if let Err(failure) = recorded {
        tally.fail(format!("{}: {failure}", suite.name));
    }
    let status = if tally.failed == 0 { Status::Passed(took) } else { Status::Failed(took) };
    println!("== {}", report::suite_line(suite, &status, request.form()));
    (status, tally)
}

fn list(suites: &[&Suite], form: Form) {
    for suite in suites {
        println!("{:<12} {:>4.1} min  {}", suite.name, report::minutes(suite.budget), suite.summary);
        if let Some(missing) = ready::missing(&suite.needs_in(form)) {
            println!("{:<22} cannot run here: it needs {}", "", missing.description);
        }
    }
}

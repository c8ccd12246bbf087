//! The last lines of a run, and whether it counts as a success.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::ready::MissingNeeds;
use crate::runner::Tally;
use crate::suites::{Form, SUITES, Suite};

/// How many of the slowest tests are shown.
const SLOWEST_SHOWN: usize = 10;

/// What became of a suite that the run had to consider.
#[derive(Debug, Clone)]
pub(super) enum Status {
    Passed(Duration),
    /// It passed in an earlier run, on the same files.
    PassedEarlier(Duration),
    Failed(Duration),
    NotRun(MissingNeeds),
    /// The change affects it, but it was not chosen because its budget does not fit the time, or because it cannot run here.
    LeftForAll,
}

/// The results of a run.
pub(super) struct Report {
    form: Form,
    statuses: BTreeMap<&'static str, Status>,
    pub(super) tally: Tally,
    /// The time of the installations and builds.
    pub(super) preparation: Duration,
    pub(super) total: Duration,
}

impl Report {
    pub(super) fn new(form: Form) -> Report {
        Report {
            form,
            statuses: BTreeMap::new(),
            tally: Tally::default(),
            preparation: Duration::ZERO,
            total: Duration::ZERO,
        }
    }

    pub(super) fn set(&mut self, suite: &Suite, status: Status) {
        self.statuses.insert(suite.name, status);
    }

    pub(super) fn is_success(&self) -> bool {
        self.tally.failed == 0 && !self.statuses.values().any(Status::is_failure)
    }

    pub(super) fn text(&self) -> String {
        let mut lines = self.slowest_tests();
        let mut not_run = Vec::new();
        let mut left = Vec::new();
        let mut not_chosen = Vec::new();
        for suite in SUITES {
            match self.statuses.get(suite.name) {
                Some(status @ (Status::Passed(_) | Status::PassedEarlier(_) | Status::Failed(_))) => {
                    lines.push(suite_line(suite, status, self.form));
                }
                Some(status @ Status::NotRun(_)) => not_run.push(suite_line(suite, status, self.form)),
                Some(Status::LeftForAll) => left.push(suite.name),
                None => not_chosen.push(suite.name),
            }
        }
        let tests = self.total.saturating_sub(self.preparation);
        lines.push(format!(
            "the tests took {:.1} min, after {:.1} min of installing and building",
            minutes(tests),
            minutes(self.preparation)
        ));
        lines.extend(self.tally.failures.iter().map(|name| format!("failed: {name}")));
        if !not_chosen.is_empty() {
            lines.push(format!("not chosen: {} (see `cargo xtask test --list`)", not_chosen.join(", ")));
        }
        if !left.is_empty() {
            lines.push(format!("affected by the change, and left to `cargo xtask test --all`: {}", left.join(", ")));
        }
        lines.extend(not_run);
        lines.push(self.last_line());
        lines.join("\n")
    }

    fn slowest_tests(&self) -> Vec<String> {
        if self.tally.times.len() <= SLOWEST_SHOWN {
            return Vec::new();
        }
        let mut times: Vec<_> = self.tally.times.iter().collect();
        times.sort_by(|a, b| b.0.total_cmp(&a.0));
        let mut lines = vec!["slowest tests:".to_string()];
        lines.extend(times.iter().take(SLOWEST_SHOWN).map(|(seconds, name)| format!("{seconds:>8.1} s  {name}")));
        lines.push(String::new());
        lines
    }

    fn last_line(&self) -> String {
        let mut line = format!("{} passed, {} failed", self.tally.passed, self.tally.failed);
        let earlier = self.statuses.values().filter(|status| matches!(status, Status::PassedEarlier(_))).count();
        if earlier > 0 {
            line.push_str(&format!("; suites that had passed on the same files: {earlier} (--again repeats them)"));
        }
        let blocked =
            self.statuses.values().filter(|status| matches!(status, Status::NotRun(_)) && status.is_failure());
        match blocked.count() {
            0 => line,
            count => format!("{line}; suites that must run and could not: {count}"),
        }
    }
}

impl Status {
    fn is_failure(&self) -> bool {
        match self {
            Status::Failed(_) => true,
            Status::NotRun(missing) => !missing.is_unobtainable,
            Status::Passed(_) | Status::PassedEarlier(_) | Status::LeftForAll => false,
        }
    }
}

/// One line on a suite: its result, its time and its budget.
pub(super) fn suite_line(suite: &Suite, status: &Status, form: Form) -> String {
    let name = suite.name;
    let (word, took) = match status {
        Status::Passed(took) => ("ok", *took),
        Status::PassedEarlier(took) => ("ok earlier", *took),
        Status::Failed(took) => ("FAILED", *took),
        Status::NotRun(missing) if missing.is_unobtainable => {
            return format!("not run on this machine: `{name}` needs {}", missing.description);
        }
        Status::NotRun(missing) => return format!("FAILED to run: `{name}` needs {}", missing.description),
        Status::LeftForAll => return format!("left to `cargo xtask test --all`: `{name}`"),
    };
    let line = format!("{name:<12} {word:<10} {:>5.1} min", minutes(took));
    // A slow machine is no fault of the product, so a missed budget is shown but fails nothing.
    match form {
        Form::Long => line,
        Form::Short if took > suite.budget => format!("{line} of {:.1}, over its budget", minutes(suite.budget)),
        Form::Short => format!("{line} of {:.1}", minutes(suite.budget)),
    }
}

pub(super) fn minutes(time: Duration) -> f64 {
    time.as_secs_f64() / 60.0
}

#[cfg(test)]
mod tests;

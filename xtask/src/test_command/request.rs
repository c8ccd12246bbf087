//! The command line of `cargo xtask test`, and the suites that it chooses by name or by group.

use std::time::Duration;

use crate::failure::Failure;
use crate::suites::{self, DEFAULT, Form, SUITES, Suite, Tier};

/// The group of the proofs that acknowledged data survives.
const DURABILITY: &str = "durability";
/// The group of all suites, in their long forms.
const NIGHTLY: &str = "nightly";

/// The arguments of `test`.
#[derive(Debug, clap::Parser)]
pub(crate) struct Request {
    /// Suites, or the groups `durability` and `nightly`. Without any, runs `default`, which needs only Rust and a C compiler
    #[arg(value_name = "SUITE", value_parser = suite_or_group)]
    named: Vec<&'static str>,
    /// Run every suite but `sloth` and `macos`, in its short form. Suites that have passed on the same files are not repeated
    #[arg(long = "all")]
    is_all: bool,
    /// Repeat the suites that have passed on the same files
    #[arg(long = "again")]
    is_again: bool,
    /// Run the long forms of random series, as `nightly` does
    #[arg(long = "long")]
    is_long: bool,
    /// Also run the suites that depend on a file that has changed since this commit
    #[arg(long = "changed", value_name = "COMMIT")]
    pub(super) changed_since: Option<String>,
    /// Of the suites for --changed, choose the closest ones whose budgets fit this time. It includes the builds
    #[arg(long, requires = "changed_since")]
    minutes: Option<u64>,
    /// Build the test programs, and run nothing
    #[arg(long = "no-run")]
    pub(super) is_build_only: bool,
    /// List the suites and their budgets instead of running them
    #[arg(long = "list")]
    pub(super) is_list: bool,
    /// Run only the tests whose path contains one of these
    #[arg(last = true)]
    pub(super) filter: Vec<String>,
}

impl Request {
    /// The suites that are chosen whatever has changed, in the order of the table.
    pub(super) fn chosen(&self) -> Vec<&'static Suite> {
        SUITES.iter().filter(|suite| self.names(suite) || self.is_in_chosen_group(suite)).collect()
    }

    /// Tells whether the caller asks for this very suite. It then runs, or the command fails.
    pub(super) fn names(&self, suite: &Suite) -> bool {
        self.named.contains(&suite.name) || (self.has_no_choice() && suite.name == DEFAULT)
    }

    pub(super) fn form(&self) -> Form {
        if self.is_long || self.named.contains(&NIGHTLY) { Form::Long } else { Form::Short }
    }

    /// Tells whether an earlier pass stands for a suite that is not named. It never does in the long form, which draws new cases.
    pub(super) fn resumes(&self) -> bool {
        !self.is_again && !self.is_build_only && self.filter.is_empty() && self.form() == Form::Short
    }

    pub(super) fn time_limit(&self) -> Option<Duration> {
        self.minutes.map(Duration::from_mins)
    }

    fn is_in_chosen_group(&self, suite: &Suite) -> bool {
        let is_everything = self.named.contains(&NIGHTLY) || (self.is_list && self.has_no_choice());
        match suite.tier {
            Tier::Durability => is_everything || self.is_all || self.named.contains(&DURABILITY),
            Tier::All => is_everything || self.is_all,
            Tier::Nightly => is_everything,
        }
    }

    fn has_no_choice(&self) -> bool {
        self.named.is_empty() && !self.is_all && self.changed_since.is_none()
    }
}

fn suite_or_group(name: &str) -> Result<&'static str, Failure> {
    if let Some(group) = [DURABILITY, NIGHTLY].into_iter().find(|group| *group == name) {
        return Ok(group);
    }
    match suites::named(name) {
        Ok(suite) => Ok(suite.name),
        Err(failure) => Err(Failure::Usage(format!("{failure}, or the groups {DURABILITY} and {NIGHTLY}"))),
    }
}

#[cfg(test)]
mod tests;

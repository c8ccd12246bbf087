//! Checks that plain `cargo test` runs the default tests and no others: a test is ignored exactly if it is in a named suite.
//!
//! The test programs are asked, because macros and `#[path]` hide from a reader of the source which module a test is in.

use std::collections::BTreeSet;

use super::{Programs, SUITE_PREFIX};
use crate::failure::Failure;
use crate::{files, stage};

/// Fails with the tests whose mark is missing or misplaced.
pub(super) fn check() -> Result<(), Failure> {
    let wrong = wrongly_marked(&list(&[])?, &list(&["--ignored"])?);
    if wrong.is_empty() {
        return Ok(());
    }
    let names = wrong.join("\n  ");
    Err(Failure::Refused(format!(
        "a test has `#[ignore = \"suite NAME\"]` exactly if it is in a module `suite_NAME`; these break that:\n  {names}"
    )))
}

/// Lists the tests of the dev build, one `PATH: test` in each line.
fn list(selection: &[&str]) -> Result<String, Failure> {
    let mut command = stage::cargo(&["test", "--locked", "--quiet"]);
    command.args(Programs::All.cargo_arguments(&BTreeSet::new()));
    command.args(["--", "--list"]).args(selection);
    files::output(&mut command)
}

fn wrongly_marked(all: &str, ignored: &str) -> Vec<String> {
    let ignored: BTreeSet<&str> = ignored.lines().collect();
    let mut wrong = Vec::new();
    for line in all.lines() {
        let Some(path) = line.strip_suffix(": test") else { continue };
        let mut modules = path.rsplit("::").skip(1);
        let is_in_suite = modules.any(|module| module.starts_with(SUITE_PREFIX));
        if is_in_suite != ignored.contains(line) {
            wrong.push(path.to_string());
        }
    }
    wrong
}

#[cfg(test)]
mod tests;

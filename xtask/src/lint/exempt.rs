//! The list of files that are older than the linters, and are not checked by them.
//!
//! The list only shrinks: it may name no path that its first version lacks. A shallow clone knows only a later version, and
//! compares with that one.

use std::collections::BTreeSet;

use super::LINTERS;
use crate::failure::Failure;
use crate::tidy::Tree;
use crate::{files, stage};

const LIST: &str = ".config/lint-exempt.txt";

/// The exempt paths.
pub(super) fn paths(tree: &Tree) -> BTreeSet<&str> {
    parse(tree.text(LIST))
}

/// Fails if the list has grown, or names a file that is gone.
pub(crate) fn check() -> Result<(), Failure> {
    let tree = Tree::read(&crate::repository())?;
    let first_version = first_version()?;
    let problems = problems(&tree, first_version.as_deref().unwrap_or(tree.text(LIST)));
    if problems.is_empty() {
        return Ok(());
    }
    Err(Failure::Refused(format!("remove these lines from {LIST}: {}", problems.join("; "))))
}

/// The lines that must be removed from the list, each with its reason.
pub(super) fn problems(tree: &Tree, first_version: &str) -> Vec<String> {
    let allowed = parse(first_version);
    let mut problems = Vec::new();
    for path in paths(tree) {
        let text = tree.files.get(path);
        let is_source = text.is_some_and(|text| LINTERS.iter().any(|linter| (linter.applies_to)(path, text)));
        if !allowed.contains(path) {
            problems.push(format!("{path} (a new file cannot be exempt)"));
        } else if !is_source {
            problems.push(format!("{path} (there is no such source file)"));
        }
    }
    problems
}

/// The oldest version of the list in this clone; `None` before its first commit.
fn first_version() -> Result<Option<String>, Failure> {
    let commits = files::output(&mut stage::program("git", &["log", "--format=%H", "--diff-filter=A", "--", LIST]))?;
    let Some(oldest) = commits.lines().last() else { return Ok(None) };
    files::output(&mut stage::program("git", &["show", &format!("{oldest}:{LIST}")])).map(Some)
}

fn parse(list: &str) -> BTreeSet<&str> {
    list.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect()
}

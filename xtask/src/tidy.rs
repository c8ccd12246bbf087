//! Checks what the compiler cannot: who may import whom, and how code is laid out.
//!
//! Each rule is a function from the [`Tree`] to its findings; it reads texts and nothing else. The test of this
//! file plants one violation of each rule and sees it refused, and sees that no rule is left unproven.
//!
//! Start at [`RULES`].

mod code_words;
mod confined;
mod cycles;
mod files;
mod groups;
mod manifest;
mod manifests;
mod public_text;
mod rust_source;
mod statements;
mod tree;

use std::fmt;

use crate::failure::Failure;
pub(crate) use manifest::DependencyKind;
pub(crate) use rust_source::RustFile;
pub(crate) use tree::{Member, Tree, owning_member};

/// A place that breaks a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Finding {
    path: String,
    line: Option<usize>,
    message: String,
}

impl Finding {
    fn at(path: impl Into<String>, line: usize, message: impl Into<String>) -> Finding {
        Finding { path: path.into(), line: Some(line), message: message.into() }
    }

    fn new(path: impl Into<String>, message: impl Into<String>) -> Finding {
        Finding { path: path.into(), line: None, message: message.into() }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(out, "{}:{line}: {}", self.path, self.message),
            None => write!(out, "{}: {}", self.path, self.message),
        }
    }
}

/// One rule.
struct Rule {
    /// What `cargo xtask tidy` calls it.
    name: &'static str,
    /// Finds what breaks it.
    check: fn(&Tree) -> Vec<Finding>,
}

/// Every rule that refuses.
const RULES: &[Rule] = &[
    Rule { name: "members are known and listed group by group", check: groups::order },
    Rule { name: "dependencies go down", check: groups::downward },
    Rule { name: "services never import each other", check: groups::services },
    Rule { name: "forbidden dependencies are absent", check: groups::absences },
    Rule { name: "crates without I/O are plain synchronous Rust", check: groups::synchronous },
    Rule { name: "the crates of web/ stay small", check: groups::web_crates_are_small },
    Rule { name: "modules form no large cycle", check: cycles::no_large_cycles },
    Rule { name: "layers import downwards", check: cycles::layers },
    Rule { name: "large outside crates stay in their places", check: confined::in_their_places },
    Rule { name: "a crate is named after its folder", check: manifests::names },
    Rule { name: "versions and features live in the root", check: manifests::versions },
    Rule { name: "every dependency is used", check: manifests::used },
    Rule { name: "every member takes the workspace's lints and package fields", check: manifests::inherited },
    Rule { name: "the build needs no flags of its own", check: manifests::no_build_flags },
    Rule { name: "few packages have settings of their own", check: manifests::few_tuned_packages },
    Rule { name: "no mod.rs", check: files::no_mod_rs },
    Rule { name: "a file says what it is for", check: files::openings },
    Rule { name: "file names are descriptive", check: files::names },
    Rule { name: "tests are not below the code", check: files::tests_apart },
    Rule { name: "results are not thrown away", check: code_words::no_let_underscore },
    Rule { name: "one statement does one thing", check: statements::no_packed_statements },
    Rule { name: "no test is switched off", check: code_words::no_ignored_tests },
    Rule { name: "every channel is bounded", check: code_words::bounded_channels },
    Rule { name: "time, threads and environment are handed in", check: code_words::handed_in },
    Rule { name: "outside bytes are never indexed", check: code_words::no_indexing },
    Rule { name: "no path of one machine", check: public_text::no_machine_paths },
    Rule { name: "links lead somewhere", check: public_text::links },
    Rule { name: "figures are those of the results", check: public_text::current_figures },
];

/// Checks the repository and prints what breaks a rule.
pub(crate) fn run() -> Result<(), Failure> {
    let tree = Tree::read(&crate::repository())?;
    for warning in files::long(&tree) {
        println!("tidy: warning: {warning}");
    }
    let mut count = 0_usize;
    for rule in RULES {
        for finding in (rule.check)(&tree) {
            println!("tidy: {finding} [{}]", rule.name);
            count += 1;
        }
    }
    if count > 0 {
        return Err(Failure::Refused(format!("{count} places break a rule")));
    }
    println!("tidy: {} rules hold over {} files", RULES.len(), tree.files.len());
    Ok(())
}

#[cfg(test)]
mod tests;

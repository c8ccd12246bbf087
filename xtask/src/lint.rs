//! Lints the files of languages other than Rust: Biome for the web's, Ruff and mypy for Python, and ShellCheck for shell.
//!
//! Always true:
//! - every file of these languages is linted, unless it is generated or in the [`exempt`] list;
//! - each linter first has to refuse a sample, so a wrong configuration or installation cannot pass for a clean tree.
//!
//! Start at [`LINTERS`] and [`check`].

mod exempt;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use crate::failure::Failure;
use crate::tidy::Tree;
use crate::{files, page, release, stage};
pub(crate) use exempt::check as check_exempt_files;

/// A program that checks files of one language.
pub(crate) struct Linter {
    program: &'static str,
    /// The arguments before the path of a file.
    arguments: &'static [&'static str],
    /// Tells from the path and the text whether it checks a file.
    applies_to: fn(&str, &str) -> bool,
    sample: Sample,
}

/// A file that a linter must refuse.
struct Sample {
    name: &'static str,
    text: &'static str,
    /// The rule that the linter's output must name.
    rule: &'static str,
}

pub(crate) const BIOME: Linter = Linter {
    program: "biome",
    arguments: &["lint", "--config-path=.config/biome.jsonc", "--error-on-warnings"],
    applies_to: is_web_source,
    sample: Sample { name: "sample.ts", text: "export const value: any = 1;\n", rule: "noExplicitAny" },
};
pub(crate) const RUFF: Linter = Linter {
    program: "ruff",
    arguments: &["check", "--config=.config/ruff.toml", "--no-cache", "--quiet"],
    applies_to: is_python,
    sample: Sample { name: "sample.py", text: "def add(names=[]):\n    return names\n", rule: "B006" },
};
pub(crate) const MYPY: Linter = Linter {
    program: "mypy",
    arguments: &["--config-file=.config/mypy.ini", "--no-error-summary"],
    applies_to: |path, text| is_python(path, text) && !is_test(path),
    sample: Sample { name: "sample.py", text: "def same(value):\n    return value\n", rule: "no-untyped-def" },
};
pub(crate) const SHELLCHECK: Linter = Linter {
    program: "shellcheck",
    arguments: &["--norc", "--external-sources", "--source-path=SCRIPTDIR"],
    applies_to: is_shell,
    sample: Sample { name: "sample.sh", text: "#!/bin/sh\necho $1\n", rule: "SC2086" },
};
const LINTERS: [&Linter; 4] = [&BIOME, &RUFF, &MYPY, &SHELLCHECK];

const WEB_EXTENSIONS: [&str; 9] = ["ts", "tsx", "mts", "cts", "js", "jsx", "mjs", "cjs", "css"];

/// Installs the pinned linters.
pub(crate) fn install() -> Result<(), Failure> {
    release::install_linters().map(drop)
}

/// Runs a linter on all files of its language that are not exempt.
pub(crate) fn check(linter: &Linter) -> Result<(), Failure> {
    let programs = release::install_linters()?;
    linter.require_refusal_of_sample(&programs)?;

    let tree = Tree::read(&crate::repository())?;
    let paths = linter.files(&tree, &exempt::paths(&tree));
    println!("{}: files to check: {}", linter.program, paths.len());
    let mut refused = Vec::new();
    // One call for each file, because mypy refuses two scripts of the same name.
    for path in paths {
        match stage::run_quietly(linter.command(&programs).arg(path), linter.program) {
            Ok(()) => {}
            Err(Failure::Exit { .. }) => refused.push(path),
            Err(failure) => return Err(failure),
        }
    }
    if refused.is_empty() { Ok(()) } else { Err(Failure::Refused(format!("problems in {}", refused.join(", ")))) }
}

impl Linter {
    fn command(&self, programs: &Path) -> Command {
        let mut command = files::program(&programs.join(self.program));
        command.args(self.arguments);
        command
    }

    /// The paths that it has to check.
    fn files<'a>(&self, tree: &'a Tree, exempt: &BTreeSet<&str>) -> Vec<&'a str> {
        let mut paths = Vec::new();
        for (path, text) in &tree.files {
            if (self.applies_to)(path, text) && !exempt.contains(path.as_str()) {
                paths.push(path.as_str());
            }
        }
        paths
    }

    fn require_refusal_of_sample(&self, programs: &Path) -> Result<(), Failure> {
        let Sample { name, text, rule } = self.sample;
        let path = crate::repository().join("target/lint").join(name);
        files::write(&path, text)?;
        let printed = match files::output(self.command(programs).arg(&path)) {
            Err(Failure::Refused(printed)) if printed.contains(rule) => return Ok(()),
            Err(failure) => failure.to_string(),
            Ok(printed) => printed,
        };
        Err(Failure::Refused(format!("it should refuse {} with {rule}, but printed: {printed}", path.display())))
    }
}

fn is_web_source(path: &str, _text: &str) -> bool {
    let is_generated = Path::new(path).starts_with(page::BUILT);
    !is_generated && WEB_EXTENSIONS.contains(&extension(path))
}

fn is_python(path: &str, text: &str) -> bool {
    extension(path) == "py" || interpreter(text).starts_with("python")
}

fn is_shell(path: &str, text: &str) -> bool {
    matches!(extension(path), "sh" | "bash") || matches!(interpreter(text), "sh" | "bash" | "dash")
}

fn is_test(path: &str) -> bool {
    path.split('/').any(|name| name == "tests" || name.starts_with("test_") || name.ends_with("_test.py"))
}

fn extension(path: &str) -> &str {
    Path::new(path).extension().and_then(|extension| extension.to_str()).unwrap_or_default()
}

/// The program in a script's first line: `bash` for `#!/usr/bin/env bash` and for `#!/bin/bash -e`. Empty without such a line.
fn interpreter(text: &str) -> &str {
    let Some(line) = text.lines().next().and_then(|line| line.strip_prefix("#!")) else { return "" };
    let mut programs = line.split_whitespace().filter_map(|word| word.rsplit('/').next());
    programs.find(|program| *program != "env" && !program.starts_with('-')).unwrap_or_default()
}

#[cfg(test)]
mod tests;

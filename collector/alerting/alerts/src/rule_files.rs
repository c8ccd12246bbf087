//! Finds and reads rule files and their unit tests, for the runner and for `outrigger check`.

use crate::search::StoredRecords;
use regex::Regex;
use rules::{RuleFile, TestFile};
use service::reload::{FileChange, FileSet, Settling};
use std::collections::BTreeSet;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Largest file: a few thousand rules.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// What `outrigger check` found in rule files and unit tests.
#[derive(Debug, Default)]
pub struct RulesReport {
    /// A line for each file, each error, each warning and each failed test.
    pub text: String,
    /// Errors and failed tests.
    pub errors: usize,
    /// The files that the paths and patterns name.
    pub files: usize,
    /// The name and the text of each rule file that was read.
    pub texts: Vec<(String, String)>,
}

/// The texts of a collector's rule files, each in its last complete version.
pub(crate) struct WatchedFiles {
    patterns: Vec<PathBuf>,
    versions: FileSet,
    /// In the order of the patterns.
    texts: Vec<(PathBuf, Result<String, String>)>,
    /// The folders that could not be listed at the last check.
    unlisted: Vec<PathBuf>,
}

impl WatchedFiles {
    pub(crate) fn new(patterns: Vec<PathBuf>) -> WatchedFiles {
        let folders = patterns.iter().filter_map(|pattern| pattern.parent()).map(Path::to_owned).collect();
        WatchedFiles { patterns, versions: FileSet::new(folders), texts: Vec::new(), unlisted: Vec::new() }
    }

    /// Reads the files that have changed or appeared, forgets those that have disappeared, and returns whether there were any.
    /// `in_effect` names the files that have rules, which may be from the last run.
    pub(crate) fn reload(&mut self, in_effect: &[PathBuf], settling: Settling) -> bool {
        let (mut paths, unlisted) = expand(&self.patterns);
        // The files of a folder that cannot be listed have not disappeared, so their alerts must not end.
        for path in self.texts.iter().map(|(path, _)| path).chain(in_effect) {
            if unlisted.iter().any(|folder| path.starts_with(folder)) && !paths.contains(path) {
                paths.push(path.clone());
            }
        }
        for folder in unlisted.iter().filter(|folder| !self.unlisted.contains(folder)) {
            tracing::error!(folder = %folder.display(), "cannot list a rule directory; its rules stay in effect");
        }
        self.unlisted = unlisted;

        let changes = self.versions.changes(&paths, settling, &read);
        if changes.is_empty() {
            return false;
        }
        for (path, change) in changes {
            self.texts.retain(|(known, _)| *known != path);
            if let FileChange::Read(text) = change {
                self.texts.push((path, text));
            }
        }
        self.texts.sort_by_cached_key(|(path, _)| paths.iter().position(|listed| listed == path));
        true
    }

    /// The name of each file, with its text or the reason why it has none.
    pub(crate) fn texts(&self) -> Vec<(String, Result<String, String>)> {
        self.texts.iter().map(|(path, text)| (path.display().to_string(), text.clone())).collect()
    }
}

/// Checks rule files, and runs those files that are unit tests. A path may be a pattern.
pub fn check_rules(patterns: &[PathBuf]) -> RulesReport {
    let mut report = RulesReport::default();
    for path in report.expand(patterns) {
        report.files += 1;
        let name = path.display().to_string();
        // A pipe can be read only once.
        let text = read(&path);
        let Some(tests) = text.as_ref().ok().and_then(|text| TestFile::parse(&name, text)) else {
            report.add(&path, text);
            continue;
        };
        let folder = path.parent().unwrap_or(Path::new(""));
        let patterns: Vec<PathBuf> = tests.rule_files().into_iter().map(|pattern| folder.join(pattern)).collect();
        let files: Vec<RuleFile> = report.expand(&patterns).iter().map(|path| report.add(path, read(path))).collect();
        let outcome = tests.run(&files);
        report.text.extend(outcome.failures.iter().map(|failure| format!("{failure}\n")));
        report.text.push_str(&format!("{name}: tests: {} passed, {} failed\n", outcome.passed, outcome.failures.len()));
        report.errors += outcome.failures.len();
    }
    report
}

impl RulesReport {
    fn expand(&mut self, patterns: &[PathBuf]) -> Vec<PathBuf> {
        for pattern in patterns.iter().filter(|pattern| matching(pattern, &mut Vec::new()).is_empty()) {
            self.text.push_str(&format!("{}: warning: no file matches\n", pattern.display()));
        }
        let (paths, unlisted) = expand(patterns);
        self.text.extend(unlisted.iter().map(|folder| format!("{}: cannot list the directory\n", folder.display())));
        self.errors += unlisted.len();
        paths
    }

    fn add(&mut self, path: &Path, text: Result<String, String>) -> RuleFile {
        self.texts.extend(text.iter().map(|text| (path.display().to_string(), text.clone())));
        let file = parse(path, text, Duration::from_secs(60));
        self.text.extend(file.problems.iter().map(|problem| format!("{problem}\n")));
        self.text.push_str(&format!("{}: valid rules: {}\n", file.name, file.rule_count()));
        self.errors += file.problems.iter().filter(|problem| !problem.is_warning).count();
        file
    }
}

/// Parses what [`read`] returned. `interval` is for groups that set none.
pub(crate) fn parse(path: &Path, text: Result<String, String>, interval: Duration) -> RuleFile {
    let name = path.display().to_string();
    match text {
        Ok(text) => {
            StoredRecords::with_empty(|none| RuleFile::parse(&name, &text, interval).with_searches_checked(none))
        }
        Err(reason) => RuleFile::unreadable(&name, reason, interval),
    }
}

/// A rule file cannot be opened or read.
#[derive(Debug, thiserror::Error)]
#[error("cannot read {}: {source}", path.display())]
pub struct FileError {
    path: PathBuf,
    source: std::io::Error,
}

/// Opens a file, or says why it cannot be opened.
pub fn open(path: &Path) -> Result<std::fs::File, FileError> {
    std::fs::File::open(path).map_err(|error| cannot_read(path, error))
}

fn read(path: &Path) -> Result<String, String> {
    if path.is_dir() {
        return Err(format!("this is a directory; specify files, such as {}", path.join("*.yml").display()));
    }
    let mut text = String::new();
    let file = open(path).map_err(|error| error.to_string())?;
    file.take(FILE_BYTES_MAX + 1).read_to_string(&mut text).map_err(|error| cannot_read(path, error).to_string())?;
    if text.len() as u64 > FILE_BYTES_MAX {
        return Err(format!("the file is larger than {FILE_BYTES_MAX} bytes; split it"));
    }
    // An empty file is more often a failed or unfinished write than the wish to resolve all its alerts.
    if text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with('#') || line == "---") {
        return Err("the file is empty; for no rules, write `groups: []`".to_owned());
    }
    Ok(text)
}

fn cannot_read(path: &Path, source: std::io::Error) -> FileError {
    // A relative path depends on the working directory, which may not be the one the operator expects.
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    FileError { path, source }
}

/// The files that paths and patterns name, each once, and the folders that exist and cannot be listed. A path without
/// wildcards is listed even if it does not exist.
fn expand(patterns: &[PathBuf]) -> (Vec<PathBuf>, Vec<PathBuf>) {
    let mut seen = BTreeSet::new();
    let mut unlisted = Vec::new();
    let paths = patterns.iter().flat_map(|pattern| matching(pattern, &mut unlisted));
    (paths.filter(|path| seen.insert(path.clone())).collect(), unlisted)
}

/// Whether a path has one of the wildcards `*`, `?` and `[a-z]`.
pub fn is_pattern(path: &Path) -> bool {
    path.to_string_lossy().contains(['*', '?', '['])
}

fn matching(pattern: &Path, unlisted: &mut Vec<PathBuf>) -> Vec<PathBuf> {
    if !is_pattern(pattern) || pattern.exists() {
        return vec![pattern.to_owned()];
    }
    let mut paths = vec![PathBuf::new()];
    for part in pattern {
        let Some(regex) = is_pattern(part.as_ref()).then(|| compile_pattern(&part.to_string_lossy())).flatten() else {
            for path in &mut paths {
                path.push(part);
            }
            continue;
        };
        let entries = paths.iter().flat_map(|folder| {
            let entries =
                std::fs::read_dir(Path::new(".").join(folder)).and_then(Iterator::collect::<Result<Vec<_>, _>>);
            if entries.as_ref().is_err_and(is_hidden) {
                unlisted.push(folder.clone());
            }
            let names = entries.unwrap_or_default().into_iter().map(|entry| entry.file_name());
            names.filter(|name| regex.is_match(&name.to_string_lossy())).map(|name| folder.join(name))
        });
        paths = entries.collect();
    }
    // A file that cannot be examined is kept, so that it is reported as unreadable.
    paths.retain(|path| path.metadata().map_or_else(|error| is_hidden(&error), |facts| facts.is_file()));
    paths.sort();
    paths
}

/// Whether an error leaves open what is at a path.
fn is_hidden(error: &std::io::Error) -> bool {
    !matches!(error.kind(), std::io::ErrorKind::NotFound | std::io::ErrorKind::NotADirectory)
}

fn compile_pattern(pattern: &str) -> Option<Regex> {
    let mut text = String::new();
    let mut is_in_class = false;
    for letter in pattern.chars() {
        match (letter, is_in_class) {
            ('*', false) => text.push_str(".*"),
            ('?', false) => text.push('.'),
            ('[', false) | (']' | '-' | '^', true) => text.push(letter),
            _ => text.push_str(&regex::escape(&letter.to_string())),
        }
        is_in_class = letter == '[' || (is_in_class && letter != ']');
    }
    Regex::new(&format!("^{text}$")).ok()
}

#[cfg(test)]
mod tests;

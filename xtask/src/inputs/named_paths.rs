//! Finds what may be paths in the strings of a source file. The caller keeps those that exist.

use std::collections::BTreeSet;

const SCRIPT_ENDINGS: [&str; 5] = [".py", ".sh", ".mjs", ".rb", ".test.ts"];

pub(super) fn is_script(path: &str) -> bool {
    SCRIPT_ENDINGS.iter().any(|ending| path.ends_with(ending))
}

/// The folder of a path; empty at the top of the repository.
pub(super) fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// Every path that a string in `text` would name, if it were relative to one of the folders `bases`.
pub(super) fn candidates(text: &str, bases: &[&str]) -> BTreeSet<String> {
    let mut candidates = BTreeSet::new();
    for line in text.lines().filter(|line| line.contains('"') && !line.trim_start().starts_with("//")) {
        for string in line.split('"').skip(1).step_by(2) {
            for word in path_words(string) {
                candidates.extend(bases.iter().filter_map(|base| resolve(base, word)));
            }
        }
    }
    candidates
}

/// The lines of a script that may name a path, with one kind of quotes. A word such as "docs" is also a command of Redis, so a
/// line needs a slash, a dot or a call that takes a path.
pub(super) fn path_lines_of_script(text: &str) -> String {
    const PATH_CALLS: [&str; 6] = ["join", "Path", "open", "dir", "resolve", "glob"];
    let mut lines = String::new();
    for line in text.replace(['\'', '`'], "\"").lines() {
        let has_file_name = line.split('"').skip(1).step_by(2).any(|string| string.contains('.'));
        if has_file_name || line.contains('/') || PATH_CALLS.iter().any(|call| line.contains(call)) {
            lines.push_str(line);
            lines.push('\n');
        }
    }
    lines
}

/// The words of a string that may be paths. In a sentence or a command, a word needs a slash or a dot to count.
fn path_words(string: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for word in string.split([' ', '\'']) {
        if word.len() < string.len() && !word.contains(['/', '.']) {
            continue;
        }
        // `$root/docs` and `{}/docs` name something below a folder that the program knows.
        let word = if word.starts_with(['$', '{']) { word.split_once('/').map_or("", |(_, rest)| rest) } else { word };
        // `tests/formats/data-{version}` and `docs/*.md` may name anything in their folder.
        words.push(word.split_once(['{', '*', '$']).map_or(word, |(fixed, _)| parent(fixed)));
    }
    words
}

/// Joins a folder and a relative path. Returns `None` for an absolute path, and for one that names no file or folder itself.
fn resolve(base: &str, relative: &str) -> Option<String> {
    let is_absolute = relative.starts_with('/') && !relative.starts_with("/..");
    if is_absolute || !relative.contains(char::is_alphanumeric) {
        return None;
    }
    let mut names: Vec<&str> = base.split('/').filter(|name| !name.is_empty()).collect();
    for name in relative.split('/') {
        match name {
            "" | "." => {}
            ".." => {
                names.pop();
            }
            name => names.push(name),
        }
    }
    Some(names.join("/"))
}

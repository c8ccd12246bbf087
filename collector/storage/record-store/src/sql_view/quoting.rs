//! Writes keys and paths as SQL. Senders choose the keys, so each one passes through this file.

use std::path::Path;

/// Each dot doubles the ways to nest a path. After this many dots, the rest is either one key or fully nested.
const VARIED_DOTS_MAX: usize = 5;

pub(super) fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

pub(super) fn string(text: &str) -> String {
    let escaped = text.chars().map(|character| match character {
        '\'' => "''".to_owned(),
        _ if character.is_control() => format!("', chr({}), '", u32::from(character)),
        _ => character.to_string(),
    });
    let pieces = format!("'{}'", escaped.collect::<String>());
    if text.contains(char::is_control) { format!("concat({pieces})") } else { pieces }
}

/// DuckDB reads every path as a glob pattern.
pub(super) fn file_pattern(path: &Path) -> String {
    string(&path.to_string_lossy().replace('[', "[[]").replace('*', "[*]").replace('?', "[?]"))
}

/// Lists the JSON pointers that a dotted path may mean, the longest keys first.
pub(super) fn pointers(path: &str) -> String {
    let mut pointers = Vec::new();
    for nesting in nestings(&path.replace('~', "~0").replace('/', "~1"), VARIED_DOTS_MAX) {
        let pointer = format!("/{nesting}");
        // The text form of a map doubles a dollar sign at the start of a key.
        pointers.extend([string(&pointer.replace("/$", "/$$")), string(&pointer)]);
    }
    pointers.dedup();
    format!("[{}]", pointers.join(", "))
}

fn nestings(path: &str, varied_dots: usize) -> Vec<String> {
    let (name, rest) = match path.split_once('.') {
        Some(halves) if varied_dots > 0 => halves,
        _ => return vec![path.to_owned(), path.replace('.', "/")],
    };
    let mut rests = nestings(rest, varied_dots - 1);
    rests.dedup();
    ['.', '/'].iter().flat_map(|separator| rests.iter().map(move |rest| format!("{name}{separator}{rest}"))).collect()
}

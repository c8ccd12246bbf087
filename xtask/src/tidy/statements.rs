//! Refuses the ways of packing several steps into one statement.
//!
//! The checks read formatted code without its comments and strings, so they rely on rustfmt's spacing.
//!
//! Start at [`PATTERNS`].

use super::Finding;
use super::groups::is_tooling;
use super::rust_source::{RustFile, length_until, split_list, split_name};
use super::tree::Tree;

/// The longest closure that may have a name. A longer one needs a signature and a doc comment to be read once.
const NAMED_CLOSURE_LINES_MAX: usize = 5;

/// A form of code that is refused.
struct Pattern {
    /// The text that it begins with.
    start: &'static str,
    /// Decides from the code after `start`.
    matches: fn(&str) -> bool,
    advice: &'static str,
}

/// What all code avoids.
const PATTERNS: &[Pattern] = &[
    Pattern { start: "let (", matches: is_tuple_assignment, advice: "write one `let` for each value" },
    Pattern { start: "    (", matches: is_tuple_assignment, advice: "write one assignment for each value" },
    Pattern { start: ".for_each(", matches: is_loop_body, advice: "write a `for` loop" },
    Pattern { start: ".filter(|_|", matches: is_condition, advice: "write an `if`" },
    Pattern { start: ".filter(move |_|", matches: is_condition, advice: "write an `if`" },
    Pattern { start: "fn ", matches: has_tuple_parameter, advice: "take separate parameters, or a struct" },
];

/// What only product code avoids. In a test, a closure over the fixture is often the plainest form.
const LONG_CLOSURE: Pattern =
    Pattern { start: "let ", matches: is_long_closure, advice: "make this closure a function with a doc comment" };

/// Finds every use of the refused patterns.
pub(super) fn no_packed_statements(tree: &Tree) -> Vec<Finding> {
    tree.rust_files().iter().flat_map(check_file).collect()
}

fn check_file(file: &RustFile) -> Vec<Finding> {
    let mut patterns: Vec<&Pattern> = PATTERNS.iter().collect();
    if !file.is_test && !is_tooling(&file.crate_name) {
        patterns.push(&LONG_CLOSURE);
    }
    let mut findings = Vec::new();
    for pattern in patterns {
        for (offset, start) in file.code.match_indices(pattern.start) {
            let (before, after) = file.code.split_at(offset + start.len());
            if (pattern.matches)(after) {
                findings.push(Finding::at(&file.path, before.lines().count(), pattern.advice));
            }
        }
    }
    findings
}

/// Matches `a, b) = (x, y);`. A `let … else` that matches two values at once is one decision, and is allowed.
fn is_tuple_assignment(code: &str) -> bool {
    let (_, mut rest) = split_list(code);
    if let Some(types) = rest.strip_prefix(": (") {
        rest = split_list(types).1;
    }
    let Some(value) = rest.strip_prefix(" =") else { return false };
    let Some(tuple) = value.trim_start().strip_prefix('(') else { return false };
    let (values, rest) = split_list(tuple);
    values.len() > 1 && rest.starts_with(';')
}

/// Matches a closure with one parameter. With two, the method is a visitor's, which no loop can replace.
fn is_loop_body(code: &str) -> bool {
    let Some(closure) = strip_closure_start(code) else { return false };
    closure[length_until(closure, b",|")..].starts_with('|')
}

/// Matches the rest of any filter that ignores its argument, except one that counts successful attempts.
fn is_condition(code: &str) -> bool {
    let (_, rest) = split_list(code);
    !rest.trim_start().starts_with(".count()")
}

/// Matches `name((a, b): (A, B))`.
fn has_tuple_parameter(code: &str) -> bool {
    let (_, rest) = split_name(code);
    // Generic parameters can have brackets of their own, as in `<F: Fn(u8)>`.
    let opening = if rest.starts_with('<') { ">(" } else { "(" };
    let Some((_, list)) = rest.split_once(opening) else { return false };
    let (parameters, _) = split_list(list);
    parameters.iter().filter_map(|parameter| parameter.strip_prefix('(')).any(|tuple| {
        let (names, rest) = split_list(tuple);
        names.len() > 1 && rest.starts_with(':')
    })
}

/// Matches `name = |…| …;` of more than [`NAMED_CLOSURE_LINES_MAX`] lines.
fn is_long_closure(code: &str) -> bool {
    let (_, rest) = split_name(code.trim_start_matches("mut "));
    let Some(closure) = rest.strip_prefix(" =").and_then(strip_closure_start) else { return false };
    closure[..length_until(closure, b";")].lines().count() > NAMED_CLOSURE_LINES_MAX
}

/// Returns the code after the first bar of a closure.
fn strip_closure_start(code: &str) -> Option<&str> {
    code.trim_start().trim_start_matches("async ").trim_start_matches("move ").strip_prefix('|')
}

#[cfg(test)]
mod tests;

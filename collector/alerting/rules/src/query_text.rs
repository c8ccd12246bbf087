//! Limits the text of a PromQL query to an environment, for rules and exports, which cannot send the header for that.
//!
//! The parser keeps no positions of selectors, so this file scans the text. It expects a valid query.
//!
//! Start at [`in_environment`].

use model::{ENVIRONMENT_LABELS, Environment};

/// These words are followed by a list of label names.
const LIST_KEYWORDS: [&str; 6] = ["by", "without", "on", "ignoring", "group_left", "group_right"];
/// These words may stand alone, and are not metric names.
const KEYWORDS: [&str; 10] = ["and", "or", "unless", "atan2", "bool", "offset", "inf", "nan", "anchored", "smoothed"];

/// Adds matchers to every selector of a query, so that it reads the series of one environment and those that name none.
/// Comments are removed, and a selector that has these matchers stays as it is.
pub fn in_environment(query: &str, Environment(name): &Environment) -> String {
    let pattern = format!("{}|", regex::escape(name));
    let matchers = ENVIRONMENT_LABELS.map(|label| format!("{label}=~{}", quoted(&pattern))).join(", ");
    let query = without_comments(query);
    let mut out = String::new();
    let mut rest = query.as_str();
    while let Some(first) = rest.chars().next() {
        let (token, after) = rest.split_at(token_length(rest));
        rest = after;
        if first == '{' && !token.contains(&matchers) {
            let inner = token.trim_end_matches('}').trim_end();
            let separator = if inner.ends_with(['{', ',']) { "" } else { ", " };
            out.push_str(&format!("{inner}{separator}{matchers}}}"));
            continue;
        }
        out.push_str(token);
        if is_any_of(token, &LIST_KEYWORDS) {
            let (list, after) = rest.split_at(list_length(rest));
            out.push_str(list);
            rest = after;
        } else if is_bare_metric_name(token, rest) {
            out.push_str(&format!("{{{matchers}}}"));
        }
    }
    out
}

/// Removes the comments of a query, so that more text can follow on its last line.
pub fn without_comments(query: &str) -> String {
    let mut out = String::new();
    let mut rest = query;
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '#' => rest.find('\n').unwrap_or(rest.len()),
            '"' | '\'' | '`' => string_length(rest),
            _ => first.len_utf8(),
        };
        if first != '#' {
            out.push_str(&rest[..length]);
        }
        rest = &rest[length..];
    }
    out.trim().to_owned()
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

fn is_any_of(word: &str, keywords: &[&str]) -> bool {
    keywords.iter().any(|keyword| word.eq_ignore_ascii_case(keyword))
}

/// Whether a token is the name of a metric without matchers. `rest` follows it.
fn is_bare_metric_name(token: &str, rest: &str) -> bool {
    let rest = rest.trim_start();
    let is_name = token.starts_with(|first: char| first.is_ascii_alphabetic() || matches!(first, '_' | ':'));
    let is_aggregation = is_any_of(&rest[..token_length(rest)], &["by", "without"]);
    is_name && !is_any_of(token, &KEYWORDS) && !is_aggregation && !rest.starts_with(['(', '{'])
}

/// The bytes of the first token. Matchers in braces and a range in brackets are one token each.
fn token_length(text: &str) -> usize {
    match text.chars().next() {
        None => 0,
        Some('"' | '\'' | '`') => string_length(text),
        Some('{') => length_through(text, '}'),
        Some('[') => length_through(text, ']'),
        Some(first) if is_in_word(first) => text.find(|next| !is_in_word(next)).unwrap_or(text.len()),
        Some(first) => first.len_utf8(),
    }
}

/// Whether a character belongs to a name, a number or a duration.
fn is_in_word(character: char) -> bool {
    character.is_ascii_alphanumeric() || matches!(character, '_' | ':' | '.')
}

/// The bytes of the list in parentheses that a text begins with; 0 if there is none.
fn list_length(text: &str) -> usize {
    if text.trim_start().starts_with('(') { length_through(text, ')') } else { 0 }
}

/// The bytes up to and including the first `end` outside of strings.
fn length_through(text: &str, end: char) -> usize {
    let mut length = 0;
    while let Some(next) = text[length..].chars().next() {
        length += if matches!(next, '"' | '\'' | '`') { string_length(&text[length..]) } else { next.len_utf8() };
        if next == end {
            break;
        }
    }
    length
}

/// The bytes of the string that a text begins with, including its quotes.
fn string_length(text: &str) -> usize {
    let mut characters = text.char_indices();
    let Some((_, quote)) = characters.next() else { return 0 };
    while let Some((index, character)) = characters.next() {
        if character == quote {
            return index + 1;
        }
        if character == '\\' && quote != '`' {
            characters.next();
        }
    }
    text.len()
}

#[cfg(test)]
mod tests;

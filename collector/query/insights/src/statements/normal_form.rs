//! Replaces the values in a database statement by `?`, so that statements that differ only in them are equal.
//!
//! A SQL parser would refuse much of what arrives: cut statements, any dialect, every driver's placeholders, and MongoDB's JSON. So
//! this only tells words, values and comments apart.
//!
//! Start at [`normal_form`].

use std::ops::Range;

/// Values in a [`pattern`]. A statement with more is matched by its beginning.
const PATTERN_VALUES_MAX: usize = 12;
const PATTERN_BYTES_MAX: usize = 4_000;
/// A value, and the space and comments between two words, as regular expressions.
const VALUE: &str = r#"(?:(?:[A-Za-z]?'(?:[^'\\]|\\.)*')+|"[^"]*"|%\([0-9A-Z_a-z]+\)s|[-+.0-9A-Z_a-z$:%@?]+)"#;
const COMMENTS: &str = r"(?:[ \t\r\n;]|\/\*.*?\*\/|--[^\n]*)*";
const SPACE: &str = r"[ \t\r\n]";
/// Ends the normal form of a statement that goes on.
const CUT: &str = " …";

/// The statement without comments, with single spaces, with `?` for each value, and with `(?)` for each list of values.
pub(super) fn normal_form(statement: &str) -> String {
    let is_json = statement.trim_start().starts_with('{');
    let (mut out, mut rest) = (String::with_capacity(statement.len()), statement);
    while let Some(first) = rest.chars().next() {
        let before = out.strip_suffix(' ').unwrap_or(&out);
        let length = if let Some(length) = space_length(rest) {
            out.extend((!out.is_empty() && !out.ends_with(' ')).then_some(' '));
            length
        } else if let Some(length) = value_length(rest, before, is_json) {
            out.push('?');
            length
        } else {
            let length = match first {
                '"' | '`' => quoted_length(rest, first),
                ':' if rest.starts_with("::") => 2,
                _ => word_length(rest).max(first.len_utf8()),
            };
            out.push_str(&rest[..length]);
            if matches!(first, ')' | ']') {
                join_list(&mut out, first);
            }
            length
        };
        rest = &rest[length..];
    }
    out.truncate(out.trim_end_matches([' ', ';']).len());
    out
}

/// The normal form of the beginning of a statement. It does not depend on where in a list the statement was cut.
pub(super) fn normal_form_of_start(start: &str) -> String {
    let mut out = normal_form(start.rfind([',', ' ']).map_or(start, |end| &start[..end]));
    out.truncate(out.trim_end_matches(['?', ',', ' ']).len());
    if let Some((_, close)) = [('(', ')'), ('[', ']')].into_iter().find(|(open, _)| out.ends_with(*open)) {
        out.extend(['?', close]);
        join_list(&mut out, close);
    }
    out + CUT
}

/// The length of the space or the comment at the start.
fn space_length(text: &str) -> Option<usize> {
    let until = |end: &str| text[2..].find(end).map_or(text.len(), |at| 2 + at + end.len());
    match text.as_bytes() {
        [b'/', b'*', ..] => Some(until("*/")),
        [b'-', b'-', ..] => Some(until("\n")),
        [first, ..] => first.is_ascii_whitespace().then_some(1),
        [] => None,
    }
}

/// The length of the literal or the placeholder at the start.
fn value_length(text: &str, before: &str, is_json: bool) -> Option<usize> {
    let is_operand = before.ends_with(['=', '<', '>', '(', '[', ',', ':']);
    let word = || &text[..word_length(text)];
    let follows = |keyword: &str| {
        before.get(before.len().saturating_sub(keyword.len())..).is_some_and(|end| end.eq_ignore_ascii_case(keyword))
    };
    match text.as_bytes() {
        [b'\'', ..] => Some(quoted_length(text, '\'')),
        [b'N' | b'E' | b'X' | b'B' | b'x' | b'b', b'\'', ..] => Some(1 + quoted_length(&text[1..], '\'')),
        // Each savepoint has a new name.
        [first, ..] if follows("SAVEPOINT") => {
            Some(if *first == b'"' { quoted_length(text, '"') } else { word().len() }).filter(|length| *length > 0)
        }
        [b'"', ..] if is_json => {
            Some(quoted_length(text, '"')).filter(|length| !text[*length..].trim_start().starts_with(':'))
        }
        [b'0'..=b'9', ..] => Some(number_length(text)),
        [b'-' | b'+' | b'.', b'0'..=b'9', ..] if is_operand => Some(1 + number_length(&text[1..])),
        [b'?', ..] | [b'$', b'0'..=b'9', ..] => Some(1 + text[1..].bytes().take_while(u8::is_ascii_digit).count()),
        [b'%', b's', ..] => Some(2),
        [b'%', b'(', ..] => {
            Some(2 + word_length(&text[2..])).filter(|end| text[*end..].starts_with(")s")).map(|end| end + 2)
        }
        [b'$', ..] if !is_json => {
            let tag = &text[..text[1..].find('$').filter(|end| word_length(&text[1..]) > *end)? + 2];
            Some(text[tag.len()..].find(tag).map_or(text.len(), |end| end + 2 * tag.len()))
        }
        [b':' | b'@', next, ..] if !is_json && next.is_ascii_alphanumeric() && !before.ends_with('@') => {
            Some(1 + word_length(&text[1..]))
        }
        _ if is_operand => {
            ["true", "false", "null"].iter().find(|value| word().eq_ignore_ascii_case(value)).map(|value| value.len())
        }
        _ => None,
    }
}

/// The runs of digits that do not continue a word. A normal form without any does not depend on those of its statement.
pub(super) fn numbers_in(text: &str) -> impl Iterator<Item = Range<usize>> {
    let (bytes, mut end) = (text.as_bytes(), 0);
    let runs = std::iter::from_fn(move || {
        let start = end + bytes[end..].iter().position(u8::is_ascii_digit)?;
        end = start + bytes[start..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        Some(start..end)
    });
    runs.filter(move |run| !bytes[..run.start].last().copied().is_some_and(is_in_word))
}

fn word_length(text: &str) -> usize {
    text.bytes().position(|byte| !is_in_word(byte)).unwrap_or(text.len())
}

/// Bytes beyond ASCII count as letters, as they do in PostgreSQL and MySQL.
fn is_in_word(byte: u8) -> bool {
    !byte.is_ascii() || byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'$')
}

/// Also takes `0x1f` and `1.5e-3`.
fn number_length(text: &str) -> usize {
    let bytes = text.as_bytes();
    let is_inside = |at: &usize| {
        bytes[*at].is_ascii_alphanumeric()
            || bytes[*at] == b'.'
            || (matches!(bytes[*at], b'-' | b'+') && matches!(bytes[*at - 1], b'e' | b'E'))
    };
    1 + (1..bytes.len()).take_while(is_inside).count()
}

/// A quote is escaped by doubling it, or by a backslash. A text that was cut ends with the statement.
fn quoted_length(text: &str, quote: char) -> usize {
    let mut characters = text.char_indices().skip(1).peekable();
    while let Some((at, character)) = characters.next() {
        // `'\'` is a whole text in standard SQL, as after ESCAPE.
        if character == '\\'
            && !(at == 1 && text[2..].starts_with(quote) && !text[3..].starts_with(char::is_alphanumeric))
        {
            characters.next();
        } else if character == quote && characters.next_if(|(_, next)| *next == quote).is_none() {
            return at + 1;
        }
    }
    text.len()
}

/// Shortens a list of values that has just ended to `(?)`, and drops it if it repeats the one before, as rows after VALUES do.
fn join_list(out: &mut String, close: char) {
    let list = if close == ')' { "(?)" } else { "[?]" };
    let start = out[..out.len() - 1].trim_end_matches(['?', ',', ' ']);
    let Some(start) = start.strip_suffix(&list[..1]).filter(|start| out[start.len()..].contains('?')) else { return };
    match start.trim_end().strip_suffix(',').map(str::trim_end).filter(|earlier| earlier.ends_with(list)) {
        Some(earlier) => out.truncate(earlier.len()),
        None => out.replace_range(start.len().., list),
    }
}

/// A regular expression for the statements with a normal form. It also matches those with a name in the place of a value.
pub(super) fn pattern(normal: &str) -> String {
    let (mut pattern, mut rest, mut values) = (format!("(?s)^{COMMENTS}"), normal, 0);
    while let Some(first) = rest.chars().next() {
        if values >= PATTERN_VALUES_MAX || pattern.len() > PATTERN_BYTES_MAX || rest == CUT {
            return pattern;
        }
        let is_list = rest.starts_with("(?)") || rest.starts_with("[?]");
        values += usize::from(is_list || first == '?');
        match first {
            '(' if is_list => pattern.push_str(&format!(r"(?:\((?:{VALUE}|,|{SPACE})+\)(?:,|{SPACE})*)+")),
            '[' if is_list => pattern.push_str(&format!(r"(?:\[(?:{VALUE}|,|{SPACE})+\](?:,|{SPACE})*)+")),
            '?' => pattern.push_str(VALUE),
            ' ' => pattern.push_str(&format!("{SPACE}*")),
            _ if r"\/.+*()|[]{}^$".contains(first) => pattern.extend(['\\', first]),
            _ => pattern.push(first),
        }
        rest = &rest[if is_list { 3 } else { first.len_utf8() }..];
    }
    pattern + COMMENTS + "$"
}

#[cfg(test)]
mod tests;

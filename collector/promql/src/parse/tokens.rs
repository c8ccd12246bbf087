//! The tokens of a query, with their locations. The parser reports no locations, so mistakes and hints get theirs from
//! here.

use crate::limits::{DURATION_MS_MAX, NESTING_MAX, OPERATORS_MAX};
use crate::{Location, PromqlError};
use promql_parser::util::unquote_string;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A name or a keyword.
    Word,
    /// A number or a duration.
    Number,
    /// A text in quotes, with them.
    Quoted,
    /// An operator, a bracket, a comma.
    Sign,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Token<'q> {
    pub(super) kind: Kind,
    pub(super) text: &'q str,
    pub(super) start: usize,
}

impl Token<'_> {
    pub(super) fn is_sign(&self, sign: &str) -> bool {
        self.kind == Kind::Sign && self.text == sign
    }

    /// `0s`, or another way to write it.
    pub(super) fn is_no_time(&self) -> bool {
        self.kind == Kind::Number && duration_ms(self.text) == Some(0.0)
    }

    /// What a text in quotes stands for, if its escapes can be read.
    pub(super) fn unquoted(&self) -> Option<String> {
        // The parser's function panics over a backslash before any other character than those of ASCII.
        let pairs = self.text.as_bytes().windows(2);
        let is_read =
            self.text.starts_with('`') || pairs.into_iter().all(|pair| pair[0] != b'\\' || pair[1].is_ascii());
        if is_read { unquote_string(self.text).ok() } else { None }
    }

    /// Keywords are read without regard to case.
    pub(super) fn is_word(&self, word: &str) -> bool {
        self.kind == Kind::Word && self.text.eq_ignore_ascii_case(word)
    }
}

/// Operators between two expressions.
pub(super) const BINARY_SIGNS: &[&str] = &["+", "-", "*", "/", "%", "^", "==", "!=", "<", ">", "<=", ">="];
pub(super) const BINARY_WORDS: &[&str] = &["or", "and", "unless", "atan2"];

/// Words before a list of labels in parentheses.
const LABEL_LISTS: &[&str] = &["by", "without", "on", "ignoring", "group_left", "group_right"];

const SIGNS: &[&str] = &["==", "!=", "<=", ">=", "=~", "!~", "</", ">/"];

/// Splits a query into tokens, and refuses what the parser or the recursion over its tree could not handle.
pub(super) fn tokens(text: &str) -> Result<Vec<Token<'_>>, PromqlError> {
    let mut found = Vec::new();
    let mut start = 0;
    let mut brackets: Vec<usize> = Vec::new();
    let mut operators = 0;
    while let Some(next) = text[start..].chars().next() {
        let rest = &text[start..];
        let inside_range = brackets.last().is_some_and(|&open| text[open..].starts_with('['));
        let (kind, length) = match next {
            _ if next.is_ascii_whitespace() => {
                start += 1;
                continue;
            }
            '#' => {
                start += rest.find('\n').unwrap_or(rest.len());
                continue;
            }
            '"' | '\'' | '`' => (Kind::Quoted, quoted(rest, next).ok_or_else(|| unclosed(text, start, "quote"))?),
            _ if starts_number(rest) => (Kind::Number, number(rest)),
            _ if is_word_start(next) && !(next == ':' && inside_range) => (Kind::Word, word(rest)),
            _ if "+-*/%^=<>(){}[],@:!".contains(next) => (Kind::Sign, sign(rest)),
            '$' => {
                return Err(at(text, start, "this variable of a dashboard has no value: its source has to replace it"));
            }
            '.' if let Some(name) = dotted(text, start, brackets.last().copied()) => return Err(name),
            _ => return Err(at(text, start, format!("unexpected character {next:?}"))),
        };
        let token = Token { kind, text: &rest[..length], start };
        match token.text {
            "(" | "{" | "[" if kind == Kind::Sign => brackets.push(start),
            ")" | "}" | "]" if kind == Kind::Sign => {
                brackets.pop();
            }
            _ => {}
        }
        let is_sign = kind == Kind::Sign && (token.text == "(" || BINARY_SIGNS.contains(&token.text));
        let counts = is_sign || BINARY_WORDS.iter().any(|operator| token.is_word(operator));
        operators += usize::from(counts);
        if brackets.len() > NESTING_MAX {
            return Err(at(text, start, format!("more than {NESTING_MAX} brackets inside each other")));
        }
        if operators > OPERATORS_MAX {
            return Err(at(text, start, format!("more than {OPERATORS_MAX} operators and brackets in one query")));
        }
        found.push(token);
        start += length;
    }
    check_durations(text, &found)?;
    Ok(found)
}

pub(super) fn at(text: &str, offset: usize, message: impl Into<String>) -> PromqlError {
    PromqlError::Text { place: Some(Location::in_text(text, offset)), message: message.into() }
}

pub(super) fn unclosed(text: &str, offset: usize, what: &str) -> PromqlError {
    at(text, offset, format!("this {what} is not closed"))
}

/// The mistake of a name with dots, as OpenTelemetry has them. `open` is the enclosing bracket.
fn dotted(text: &str, dot: usize, open: Option<usize>) -> Option<PromqlError> {
    let is_of_name = |next: &char| is_word_start(*next) || next.is_ascii_digit() || *next == '.';
    // All of these are single bytes.
    let start = dot - text[..dot].chars().rev().take_while(is_of_name).count();
    let end = dot + text[dot..].chars().take_while(is_of_name).count();
    let name = text[start..end].trim_end_matches('.');
    if start == dot || name.len() <= dot - start {
        return None;
    }
    let is_list = |open: usize| {
        let before = text[..open].trim_end();
        LABEL_LISTS.iter().any(|word| before.to_ascii_lowercase().ends_with(word))
    };
    let is_label = open.is_some_and(|open| text[open..].starts_with('{') || is_list(open));
    let written = if is_label { format!("\"{name}\"") } else { format!("{{\"{name}\"}}") };
    // Labels of what came by OTLP have underscores; metrics are found by either name.
    let instead =
        if is_label { format!("; most labels have underscores: `{}`", name.replace('.', "_")) } else { String::new() };
    let message = format!("a name with dots is written `{written}`{instead}");
    Some(at(text, start, message))
}

fn quoted(rest: &str, quote: char) -> Option<usize> {
    let mut is_escaped = false;
    for (offset, next) in rest.char_indices().skip(1) {
        match next {
            _ if is_escaped => is_escaped = false,
            '\\' if quote != '`' => is_escaped = true,
            _ if next == quote => return Some(offset + 1),
            _ => {}
        }
    }
    None
}

fn starts_number(rest: &str) -> bool {
    let mut bytes = rest.bytes();
    match bytes.next() {
        Some(b'.') => bytes.next().is_some_and(|byte| byte.is_ascii_digit()),
        first => first.is_some_and(|byte| byte.is_ascii_digit()),
    }
}

fn number(rest: &str) -> usize {
    let bytes = rest.as_bytes();
    let is_hexadecimal = rest.starts_with("0x") || rest.starts_with("0X");
    let mut end = 0;
    while let Some(&byte) = bytes.get(end) {
        let is_exponent_sign = matches!(byte, b'+' | b'-')
            && !is_hexadecimal
            && matches!(bytes[end - 1], b'e' | b'E')
            && bytes.get(end + 1).is_some_and(u8::is_ascii_digit);
        if !(byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_') || is_exponent_sign) {
            break;
        }
        end += 1;
    }
    end
}

fn is_word_start(next: char) -> bool {
    next.is_ascii_alphabetic() || matches!(next, '_' | ':')
}

fn word(rest: &str) -> usize {
    rest.find(|next: char| !(is_word_start(next) || next.is_ascii_digit())).unwrap_or(rest.len())
}

fn sign(rest: &str) -> usize {
    SIGNS.iter().find(|sign| rest.starts_with(**sign)).map_or(1, |sign| sign.len())
}

/// The parser treats a duration that overflows its numbers as zero, or panics.
fn check_durations(text: &str, tokens: &[Token<'_>]) -> Result<(), PromqlError> {
    let mut is_in_range = false;
    for (index, token) in tokens.iter().enumerate() {
        match token.text {
            "[" => is_in_range = true,
            "]" => is_in_range = false,
            _ => {}
        }
        if is_in_range && !(token.kind == Kind::Number || matches!(token.text, "[" | ":")) {
            let message =
                format!("unexpected `{}` in a range, expected a duration such as `5m` or `1h:5m`", token.text);
            return Err(at(text, token.start, message));
        }
        if token.kind != Kind::Number {
            continue;
        }
        let before = |back: usize| index.checked_sub(back).map(|place| &tokens[place]);
        let is_signed = before(1).is_some_and(|token| token.is_sign("-") || token.is_sign("+"));
        let is_offset = before(if is_signed { 2 } else { 1 }).is_some_and(|token| token.is_word("offset"));
        let milliseconds = duration_ms(token.text);
        let is_duration = token.text.ends_with(|last: char| "smhdwy".contains(last)) && !token.text.starts_with("0x");
        if !(is_in_range || is_offset || is_duration) {
            continue;
        }
        if milliseconds.is_some_and(|length| length.is_nan() || length > DURATION_MS_MAX) {
            return Err(at(text, token.start, format!("`{}` is longer than a thousand years", token.text)));
        }
        if is_in_range && milliseconds.is_some_and(|length| length < 1.0) {
            return Err(at(text, token.start, "a range or step must be at least a millisecond"));
        }
    }
    Ok(())
}

/// How long `5m`, `1h30m` or `300` is; nothing when it is none of these.
fn duration_ms(text: &str) -> Option<f64> {
    if let Ok(seconds) = text.parse::<f64>() {
        return Some(seconds * 1e3);
    }
    let mut rest = text;
    let mut total = 0.0;
    while !rest.is_empty() {
        let digits = rest.find(|next: char| !next.is_ascii_digit())?;
        let (count, after) = rest.split_at(digits);
        let unit = after.find(|next: char| next.is_ascii_digit()).unwrap_or(after.len());
        let milliseconds = match &after[..unit] {
            "ms" => 1.0,
            "s" => 1e3,
            "m" => 6e4,
            "h" => 3.6e6,
            "d" => 8.64e7,
            "w" => 7.0 * 8.64e7,
            "y" => 365.0 * 8.64e7,
            _ => return None,
        };
        // The parser reads each number of a duration as 32 bits, and takes a longer one for 0.
        total += if count.parse::<u32>().is_ok() { count.parse::<f64>().ok()? * milliseconds } else { f64::INFINITY };
        rest = &after[unit..];
    }
    Some(total)
}

//! Splits TraceQL into signs, words and texts.

use crate::error::SearchLangError;
use model::Amount;
use std::ops::Range;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Token<'t> {
    /// An operator or a bracket.
    Sign(&'static str),
    /// An attribute, a keyword, a number or a duration, as written.
    Word(&'t str),
    /// What is in quotes, with its escapes resolved.
    Text(String),
}

/// A longer sign comes before those that it begins with.
const SIGNS: [&str; 37] = [
    "!>>", "!<<", "&>>", "&<<", "&&", "||", "=~", "!~", "!=", ">=", "<=", ">>", "<<", "!>", "!<", "&>", "&<", "&~",
    "=", "<", ">", "~", "!", "|", "&", "{", "}", "(", ")", ",", "+", "-", "*", "/", "%", "^", "'",
];
/// The words that are values.
const KEYWORDS: [&str; 14] = [
    "minInt",
    "maxInt",
    "true",
    "false",
    "nil",
    "ok",
    "error",
    "unset",
    "unspecified",
    "internal",
    "server",
    "client",
    "producer",
    "consumer",
];

impl Token<'_> {
    pub(super) fn is_value(&self) -> bool {
        match self {
            Token::Sign(_) => false,
            Token::Word(word) => KEYWORDS.contains(word) || is_numeric(word) || with_leading_zero(word).is_some(),
            Token::Text(_) => true,
        }
    }
}

fn is_numeric(text: &str) -> bool {
    let unsigned = text.strip_prefix("-.").or(text.strip_prefix('-')).unwrap_or(text);
    unsigned.starts_with(|first: char| first.is_ascii_digit())
}

/// `0.5s` for `.5s`. `None` for any other word, such as the attribute `.5xx`.
pub(super) fn with_leading_zero(word: &str) -> Option<String> {
    let (sign, fraction) = word.split_once('.').filter(|(sign, _)| matches!(*sign, "" | "-"))?;
    let is_fraction = fraction.starts_with(|first: char| first.is_ascii_digit());
    let whole = is_fraction.then(|| format!("{sign}0.{fraction}"))?;
    (whole.parse::<f64>().is_ok() || Amount::parse(&whole).is_some()).then_some(whole)
}

pub(super) fn tokens(text: &str) -> Result<Vec<(Token<'_>, Range<usize>)>, SearchLangError> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let start = text.len() - rest.len();
        let unclosed = || SearchLangError::new(start..text.len(), "unclosed quote or comment");
        let (token, behind) = if rest.starts_with("//") {
            (None, rest.split_once('\n').map_or("", |(_, behind)| behind))
        } else if rest.starts_with("/*") {
            (None, rest.split_once("*/").ok_or_else(unclosed)?.1)
        } else if let Some(raw) = rest.strip_prefix('`') {
            raw.split_once('`').map(|(raw, behind)| (Some(Token::Text(raw.into())), behind)).ok_or_else(unclosed)?
        } else if rest.starts_with('"') {
            quoted(rest).map(|(text, behind)| (Some(Token::Text(text)), behind)).ok_or_else(unclosed)?
        } else if let Some(sign) = SIGNS.into_iter().find(|sign| rest.starts_with(sign) && !is_numeric(rest)) {
            (Some(Token::Sign(sign)), &rest[sign.len()..])
        } else {
            let (word, behind) = rest.split_at(rest.len() - behind_word(rest).ok_or_else(unclosed)?.len());
            (Some(Token::Word(word)), behind)
        };
        tokens.extend(token.map(|token| (token, start..text.len() - behind.len())));
        rest = behind.trim_start();
    }
    Ok(tokens)
}

/// A word may have pieces in quotes: `span."my key"`.
fn behind_word(mut rest: &str) -> Option<&str> {
    // The key of an attribute may have the signs of arithmetic, but a number or an intrinsic ends before one.
    let head = &rest[..rest.find(|next: char| !next.is_alphanumeric() && !"._:".contains(next)).unwrap_or(rest.len())];
    let number = rest.strip_prefix('-').map_or(head.len(), |unsigned| {
        1 + unsigned.find(|next: char| !next.is_alphanumeric() && next != '.').unwrap_or(unsigned.len())
    });
    let (word, behind) = rest.split_at(number);
    let is_whole = is_numeric(word) || with_leading_zero(word).is_some() || !word.contains('.');
    let has_exponent = is_numeric(word) && word.ends_with(['e', 'E']) && behind.starts_with(['+', '-']);
    if is_whole && !word.is_empty() && !has_exponent && behind.starts_with(['+', '-', '*', '/', '%']) {
        return Some(behind);
    }
    loop {
        rest = rest.trim_start_matches(|next: char| !next.is_whitespace() && !"{}()=~!<>&|^,\"".contains(next));
        if !rest.starts_with('"') {
            return Some(rest);
        }
        rest = quoted(rest)?.1;
    }
}

/// Reads a text that begins with a double quote, and returns what follows it. Only the most common of Go's escapes are
/// resolved. Others, such as `\b`, keep their backslash for regular expressions.
pub(super) fn quoted(text: &str) -> Option<(String, &str)> {
    let mut bytes = Vec::new();
    let mut rest = text.strip_prefix('"')?;
    loop {
        let (plain, special) = rest.split_at(rest.find(['"', '\\'])?);
        bytes.extend(plain.bytes());
        rest = &special[1..];
        if special.starts_with('"') {
            return Some((String::from_utf8(bytes).ok()?, rest));
        }
        if rest.starts_with(['n', 'r', 't', 'u', '"', '\\']) {
            rest = basics::go_string::push_escape(rest, &mut bytes)?;
        } else {
            bytes.push(b'\\');
        }
    }
}

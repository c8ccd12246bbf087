//! The lexer. Keywords are ordinary words here, since most of them may be names too.

use super::operators;
use crate::limits::{NESTING_MAX, OPERATORS_MAX};
use crate::{Location, PromqlError};

const LONG_SIGNS: &[&str] = &["==", "!=", "<=", ">=", "=~", "!~", "</", ">/"];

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
    End,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Token<'q> {
    pub(super) kind: Kind,
    pub(super) text: &'q str,
    pub(super) start: usize,
}

impl Token<'_> {
    /// Whether it is this sign or keyword. Keywords are read without regard to case.
    pub(super) fn is(self, text: &str) -> bool {
        self.text.eq_ignore_ascii_case(text)
    }

    pub(super) fn is_number(self) -> bool {
        self.kind == Kind::Number || self.is("inf") || self.is("nan")
    }
}

/// Returns the tokens, and the innermost bracket that is not closed. Refuses a text with too many brackets or operators.
pub(super) fn tokens(text: &str) -> Result<(Vec<Token<'_>>, Option<Token<'_>>), PromqlError> {
    let mut found = Vec::new();
    let mut brackets = Vec::<Token<'_>>::new();
    let mut start = 0;
    let mut operator_count = 0;
    while let Some(next) = text[start..].chars().next() {
        let rest = &text[start..];
        let open = brackets.last();
        let is_step_colon = next == ':' && open.is_some_and(|open| open.is("["));
        let (kind, length) = match next {
            _ if next.is_ascii_whitespace() => {
                start += 1;
                continue;
            }
            '#' => {
                start += rest.find('\n').unwrap_or(rest.len());
                continue;
            }
            '"' | '\'' | '`' => (Kind::Quoted, quoted(rest, next).ok_or_else(|| unclosed(text, start))?),
            _ if rest.strip_prefix('.').unwrap_or(rest).starts_with(|next: char| next.is_ascii_digit()) => {
                (Kind::Number, number(rest))
            }
            _ if is_word_start(next) && !is_step_colon => (Kind::Word, word(rest)),
            _ if LONG_SIGNS.iter().any(|sign| rest.starts_with(sign)) => (Kind::Sign, 2),
            _ if "+-*/%^=<>(){}[],@:!".contains(next) => (Kind::Sign, 1),
            '$' => {
                return Err(at(text, start, "this dashboard variable was not replaced by its value"));
            }
            _ => return Err(at(text, start, format!("unexpected character {next:?}"))),
        };
        let token = Token { kind, text: &rest[..length], start };
        // The `!=` of a matcher is no operator.
        let is_in_braces = open.is_some_and(|open| open.is("{"));
        operator_count += usize::from(token.is("(") || !is_in_braces && operators::binary(token).is_some());
        match token.text {
            "(" | "{" | "[" => brackets.push(token),
            ")" | "}" | "]" => {
                brackets.pop();
            }
            _ => {}
        }
        if brackets.len() > NESTING_MAX {
            return Err(at(text, start, format!("brackets are nested more than {NESTING_MAX} levels deep")));
        }
        if operator_count > OPERATORS_MAX {
            return Err(at(text, start, format!("more than {OPERATORS_MAX} operators and brackets in one query")));
        }
        found.push(token);
        start += length;
    }
    found.push(Token { kind: Kind::End, text: "", start });
    Ok((found, brackets.pop()))
}

pub(super) fn at(text: &str, offset: usize, message: impl Into<String>) -> PromqlError {
    PromqlError::Text { position: Some(Location::in_text(text, offset)), message: message.into() }
}

pub(super) fn unclosed(text: &str, offset: usize) -> PromqlError {
    let what = match text.as_bytes()[offset] {
        b'(' => "parenthesis",
        b'[' => "bracket",
        b'{' => "brace",
        _ => "quote",
    };
    at(text, offset, format!("this {what} is not closed"))
}

fn quoted(rest: &str, quote: char) -> Option<usize> {
    let mut is_escaped = false;
    for (offset, next) in rest.char_indices().skip(1) {
        match next {
            _ if is_escaped => is_escaped = false,
            '\\' if quote != '`' => is_escaped = true,
            '\n' if quote != '`' => return None,
            _ if next == quote => return Some(offset + 1),
            _ => {}
        }
    }
    None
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

/// A name with dots, as OpenTelemetry has them, is one word, so that the parser can say how to write it.
fn word(rest: &str) -> usize {
    rest.char_indices()
        .find(|&(index, next)| !(is_word_start(next) || next.is_ascii_digit() || is_inner_dot(rest, index)))
        .map_or(rest.len(), |(index, _)| index)
}

/// Whether a dot at `index` is followed by the start of another word.
fn is_inner_dot(rest: &str, index: usize) -> bool {
    rest[index..].strip_prefix('.').is_some_and(|after| after.starts_with(is_word_start))
}

//! Splits a query into names, strings, numbers and symbols.

use crate::error::LogqlError;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Kind {
    Name,
    /// A string, with its escapes resolved.
    Text(String),
    /// With its unit, if it has one.
    Number,
    /// `--strict`.
    Flag,
    Symbol,
    End,
}

#[derive(Debug, Clone)]
pub(crate) struct Token<'t> {
    pub(crate) kind: Kind,
    pub(crate) written: &'t str,
    pub(crate) offset: usize,
}

impl Token<'_> {
    /// True for this symbol, or for this keyword in any case.
    pub(crate) fn is(&self, word: &str) -> bool {
        self.written.eq_ignore_ascii_case(word)
    }
}

/// Longer ones first.
const SYMBOLS: [&str; 27] = [
    "|=", "|~", "|>", "!=", "!~", "!>", "=~", "==", ">=", "<=", "|", "=", ">", "<", "{", "}", "(", ")", "[", "]", ",",
    "+", "-", "*", "/", "%", "^",
];

/// The tokens of a text; the last is [`Kind::End`].
pub(crate) fn tokens(text: &str) -> Result<Vec<Token<'_>>, LogqlError> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let offset = text.len() - rest.len();
        if first == '#' {
            rest = rest.split_once('\n').map_or("", |(_, behind)| behind.trim_start());
            continue;
        }
        let (kind, length) = first_token(rest, first).map_err(|message| LogqlError::at(text, offset, message))?;
        tokens.push(Token { kind, written: &rest[..length], offset });
        rest = rest[length..].trim_start();
    }
    tokens.push(Token { kind: Kind::End, written: "", offset: text.len() });
    Ok(tokens)
}

fn first_token(rest: &str, first: char) -> Result<(Kind, usize), String> {
    Ok(match first {
        '"' | '`' => {
            let (text, length) = string(rest)?;
            (Kind::Text(text), length)
        }
        '0'..='9' | '.' => {
            let (digits, behind) = rest.split_at(word_length(rest));
            let exponent = if digits.ends_with(['e', 'E']) { behind.strip_prefix(['+', '-']) } else { None };
            let more = exponent.map_or(0, |exponent| 1 + exponent.bytes().take_while(u8::is_ascii_digit).count());
            (Kind::Number, digits.len() + more)
        }
        _ if first.is_alphabetic() || first == '_' => (Kind::Name, word_length(rest)),
        _ if rest.starts_with("--strict") || rest.starts_with("--keep-empty") => {
            (Kind::Flag, prefix_length(rest, |next| next.is_ascii_alphabetic() || next == '-'))
        }
        '$' => return Err("a Grafana variable was not replaced by its value".to_owned()),
        _ => match SYMBOLS.iter().find(|symbol| rest.starts_with(**symbol)) {
            Some(symbol) => (Kind::Symbol, symbol.len()),
            None if first == ':' => {
                return Err("unexpected character ':'; in LogQL, write {level=\"error\"}; for Outrigger's own search \
                    language (level:error), use `outrigger logs`"
                    .to_owned());
            }
            None => return Err(format!("unexpected character {first:?}")),
        },
    })
}

/// Measures in bytes the name or number at the start of `rest`.
fn word_length(rest: &str) -> usize {
    prefix_length(rest, |next| next.is_alphanumeric() || matches!(next, '_' | '.'))
}

/// Measures in bytes the leading characters that pass the test.
fn prefix_length(rest: &str, is_inside: fn(char) -> bool) -> usize {
    rest.find(|next| !is_inside(next)).unwrap_or(rest.len())
}

/// Reads the string that `rest` begins with, in quotes with the escapes of Go or raw in backquotes. Returns its value and
/// its length as written.
pub(crate) fn string(rest: &str) -> Result<(String, usize), String> {
    let (bytes, after) = basics::go_string::parse(rest).map_err(|error| error.to_string())?;
    let text = String::from_utf8(bytes).map_err(|_| "the escapes in this string are not valid UTF-8")?;
    Ok((text, rest.len() - after.len()))
}

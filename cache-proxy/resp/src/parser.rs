//! Parses a client's bytes into requests.
//!
//! Parsing of an incomplete request resumes where it stopped, so a long one that arrives in many pieces is read once.
//! Nothing is allocated for a length before its bytes have arrived.
//!
//! Start at [`Parser::parse`].

use crate::limits;
use crate::number::parse_integer;
use crate::request::{Request, Span};

/// The result of parsing the available bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ParseOutcome {
    /// The first `length` bytes are a request; see [`Parser::request`]. It may be empty, which is a no-op.
    Complete {
        /// Its bytes.
        length: usize,
    },
    /// More bytes are needed, and at least this many in total are known to come.
    Incomplete {
        /// From the beginning of the request.
        at_least: usize,
    },
}

/// How much a client may send, depending on whether it has authenticated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trust {
    /// It has authenticated, or no authentication is required.
    Known,
    /// It has not authenticated yet.
    Anonymous,
}

/// Malformed input. The connection must close, because the start of the next request is unknown.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProtocolError {
    /// An invalid or too large argument count.
    #[error("Protocol error: invalid multibulk length")]
    ArgumentCount,
    /// An invalid or too large argument length.
    #[error("Protocol error: invalid bulk length")]
    ArgumentLength,
    /// An unexpected byte where an argument length belongs.
    #[error("Protocol error: expected '$', got '{}'", char::from(*.0))]
    NoArgument(u8),
    /// An unterminated argument count.
    #[error("Protocol error: too big mbulk count string")]
    EndlessCount,
    /// An unterminated argument length.
    #[error("Protocol error: too big bulk count string")]
    EndlessLength,
    /// An inline command with unbalanced quotes.
    #[error("Protocol error: unbalanced quotes in request")]
    Quotes,
    /// An unterminated inline command.
    #[error("Protocol error: too big inline request")]
    EndlessLine,
    /// Too many arguments from an unauthenticated client.
    #[error("Protocol error: unauthenticated multibulk length")]
    AnonymousCount,
    /// Too long an argument from an unauthenticated client.
    #[error("Protocol error: unauthenticated bulk length")]
    AnonymousLength,
}

/// Where a parser is in a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ParserState {
    /// At its first byte.
    Begin,
    /// At the length of an argument; this many are to come.
    Length { left: u64 },
    /// At the bytes of an argument; it is the first of this many.
    Argument { left: u64, bytes: usize },
}

/// The content of a count or length line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Number {
    Is(u64),
    BelowZero,
    Bad,
}

/// Finds requests in the bytes of one connection.
#[derive(Debug)]
pub struct Parser {
    state: ParserState,
    /// How far the request has been read.
    at: usize,
    spans: Vec<Span>,
    /// The arguments of an inline command, without their quotes.
    typed: Vec<u8>,
    is_typed: bool,
}

impl Default for Parser {
    fn default() -> Parser {
        Parser { state: ParserState::Begin, at: 0, spans: Vec::new(), typed: Vec::new(), is_typed: false }
    }
}

impl Parser {
    /// Looks for a request at the start of `bytes`. They must be the bytes of the last call, possibly extended; after a
    /// complete request they start after that request.
    ///
    /// # Errors
    /// [`ProtocolError`]; the connection must be closed.
    pub fn parse(&mut self, bytes: &[u8], trust: Trust) -> Result<ParseOutcome, ProtocolError> {
        loop {
            match self.state {
                ParserState::Begin => match bytes.first() {
                    None => return Ok(ParseOutcome::Incomplete { at_least: 1 }),
                    Some(b'*') => {
                        self.begin();
                        let Some(count) = self.line_number(bytes, ProtocolError::EndlessCount)? else {
                            return Ok(ParseOutcome::Incomplete { at_least: bytes.len() + 1 });
                        };
                        let left = argument_count(count, trust)?;
                        if left == 0 {
                            return Ok(self.complete());
                        }
                        self.state = ParserState::Length { left };
                    }
                    Some(_) => return self.typed_line(bytes),
                },
                ParserState::Length { left } => {
                    let Some(first) = bytes.get(self.at) else {
                        return Ok(ParseOutcome::Incomplete { at_least: self.at + 4 });
                    };
                    if *first != b'$' {
                        return Err(ProtocolError::NoArgument(*first));
                    }
                    let Some(length) = self.line_number(bytes, ProtocolError::EndlessLength)? else {
                        return Ok(ParseOutcome::Incomplete { at_least: bytes.len() + 1 });
                    };
                    self.state = ParserState::Argument { left, bytes: argument_length(length, trust)? };
                }
                ParserState::Argument { left, bytes: length } => {
                    let end = self.at + length;
                    if bytes.len() < end + 2 {
                        return Ok(ParseOutcome::Incomplete { at_least: end + 2 });
                    }
                    self.spans.push(Span { start: self.at, end });
                    // As in Redis, the two bytes after an argument are skipped unchecked.
                    self.at = end + 2;
                    if left == 1 {
                        return Ok(self.complete());
                    }
                    self.state = ParserState::Length { left: left - 1 };
                }
            }
        }
    }

    /// The request that the last call of [`Parser::parse`] found complete, in the same bytes.
    pub fn request<'a>(&'a self, bytes: &'a [u8]) -> Request<'a> {
        Request::new(if self.is_typed { &self.typed } else { bytes }, &self.spans)
    }

    /// The memory of the argument ranges, which exceeds the request itself when arguments are short.
    pub fn held_bytes(&self) -> usize {
        self.spans.capacity() * size_of::<Span>()
    }

    /// Gives back memory that an unusual request took.
    pub fn shrink(&mut self) {
        const USUAL_ARGUMENTS: usize = 1024;
        if self.state == ParserState::Begin && self.spans.capacity() > USUAL_ARGUMENTS {
            self.spans = Vec::new();
            self.typed = Vec::new();
        }
    }

    fn begin(&mut self) {
        self.spans.clear();
        self.is_typed = false;
        self.at = 0;
    }

    fn complete(&mut self) -> ParseOutcome {
        self.state = ParserState::Begin;
        ParseOutcome::Complete { length: self.at }
    }

    /// Parses the number after the first byte of the line at `at`, and advances past that line. `None` while the line
    /// is incomplete.
    fn line_number(&mut self, bytes: &[u8], endless: ProtocolError) -> Result<Option<Number>, ProtocolError> {
        let line = bytes.get(self.at + 1..).unwrap_or_default();
        let mut number = 0u64;
        for (index, byte) in line.iter().enumerate() {
            match byte {
                // Nineteen digits always fit, and a length has fewer.
                b'0'..=b'9' if index < 19 => number = number * 10 + u64::from(byte - b'0'),
                b'\r' if index + 1 == line.len() => return Ok(None),
                b'\r' => {
                    self.at += index + 3;
                    let digits = line.get(..index).unwrap_or_default();
                    return Ok(Some(if digits.is_empty() { Number::Bad } else { Number::Is(number) }));
                }
                _ => return self.odd_number(line, endless),
            }
        }
        Ok(None)
    }

    /// The number of a line that holds more than a few digits.
    fn odd_number(&mut self, line: &[u8], endless: ProtocolError) -> Result<Option<Number>, ProtocolError> {
        match memchr::memchr(b'\r', line) {
            None if line.len() > limits::LINE_BYTES_MAX => Err(endless),
            Some(end) if end + 1 < line.len() => {
                self.at += end + 3;
                let number = line.get(..end).and_then(parse_integer);
                Ok(Some(if number.is_some_and(|number| number < 0) { Number::BelowZero } else { Number::Bad }))
            }
            None | Some(_) => Ok(None),
        }
    }

    /// Parses an inline command: words separated by spaces, and quoted if they contain any.
    fn typed_line(&mut self, bytes: &[u8]) -> Result<ParseOutcome, ProtocolError> {
        let Some(end) = memchr::memchr(b'\n', bytes) else {
            if bytes.len() > limits::LINE_BYTES_MAX {
                return Err(ProtocolError::EndlessLine);
            }
            return Ok(ParseOutcome::Incomplete { at_least: bytes.len() + 1 });
        };
        self.begin();
        self.is_typed = true;
        self.typed.clear();
        let line = bytes.get(..end).unwrap_or_default();
        if line.len() > limits::LINE_BYTES_MAX {
            return Err(ProtocolError::EndlessLine);
        }
        let mut rest = line.strip_suffix(b"\r").unwrap_or(line);
        loop {
            rest = rest.trim_ascii_start();
            if rest.is_empty() {
                break;
            }
            let start = self.typed.len();
            rest = typed_word(rest, &mut self.typed).ok_or(ProtocolError::Quotes)?;
            self.spans.push(Span { start, end: self.typed.len() });
        }
        self.at = end + 1;
        Ok(self.complete())
    }
}

/// A count of arguments; below zero is a no-op, like zero.
fn argument_count(count: Number, trust: Trust) -> Result<u64, ProtocolError> {
    match count {
        Number::BelowZero => Ok(0),
        Number::Is(count) if count > limits::ARGUMENTS_MAX => Err(ProtocolError::ArgumentCount),
        Number::Is(count) if trust == Trust::Anonymous && count > limits::ANONYMOUS_ARGUMENTS_MAX => {
            Err(ProtocolError::AnonymousCount)
        }
        Number::Is(count) => Ok(count),
        Number::Bad => Err(ProtocolError::ArgumentCount),
    }
}

fn argument_length(length: Number, trust: Trust) -> Result<usize, ProtocolError> {
    let Number::Is(length) = length else { return Err(ProtocolError::ArgumentLength) };
    if length > limits::ARGUMENT_BYTES_MAX {
        return Err(ProtocolError::ArgumentLength);
    }
    if trust == Trust::Anonymous && length > limits::ANONYMOUS_ARGUMENT_BYTES_MAX {
        return Err(ProtocolError::AnonymousLength);
    }
    usize::try_from(length).map_err(|_| ProtocolError::ArgumentLength)
}

/// Appends the first word of `text` to `out` and returns the rest; `None` if its quotes are unbalanced.
fn typed_word<'a>(text: &'a [u8], out: &mut Vec<u8>) -> Option<&'a [u8]> {
    let mut rest = text;
    loop {
        match rest {
            [] => return Some(rest),
            [byte, ..] if byte.is_ascii_whitespace() => return Some(rest),
            [b'"', tail @ ..] => rest = double_quoted(tail, out)?,
            [b'\'', tail @ ..] => rest = single_quoted(tail, out)?,
            [byte, tail @ ..] => {
                out.push(*byte);
                rest = tail;
            }
        }
    }
}

fn double_quoted<'a>(text: &'a [u8], out: &mut Vec<u8>) -> Option<&'a [u8]> {
    let mut rest = text;
    loop {
        match rest {
            [b'\\', b'x', high, low, tail @ ..] if high.is_ascii_hexdigit() && low.is_ascii_hexdigit() => {
                out.push(hex(*high) * 16 + hex(*low));
                rest = tail;
            }
            [b'\\', escaped, tail @ ..] => {
                out.push(match escaped {
                    b'n' => b'\n',
                    b'r' => b'\r',
                    b't' => b'\t',
                    b'b' => 8,
                    b'a' => 7,
                    other => *other,
                });
                rest = tail;
            }
            [b'"', tail @ ..] => return ends_word(tail),
            [byte, tail @ ..] => {
                out.push(*byte);
                rest = tail;
            }
            [] => return None,
        }
    }
}

fn single_quoted<'a>(text: &'a [u8], out: &mut Vec<u8>) -> Option<&'a [u8]> {
    let mut rest = text;
    loop {
        match rest {
            [b'\\', b'\'', tail @ ..] => {
                out.push(b'\'');
                rest = tail;
            }
            [b'\'', tail @ ..] => return ends_word(tail),
            [byte, tail @ ..] => {
                out.push(*byte);
                rest = tail;
            }
            [] => return None,
        }
    }
}

/// A closing quote must end its word.
fn ends_word(rest: &[u8]) -> Option<&[u8]> {
    rest.first().is_none_or(u8::is_ascii_whitespace).then_some(rest)
}

fn hex(digit: u8) -> u8 {
    match digit {
        b'0'..=b'9' => digit - b'0',
        b'a'..=b'f' => digit - b'a' + 10,
        _ => digit.to_ascii_lowercase().saturating_sub(b'a').min(5) + 10,
    }
}

#[cfg(test)]
mod tests;

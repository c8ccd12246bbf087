//! Splits a text into the tokens of JSON, with their places. It checks only as much as masking needs to keep valid JSON valid.

use crate::slices::run_end;
use codecs::limits::JSON_DEPTH_MAX;
use model::find_closing_quote;
use std::ops::Range;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TokenKind {
    Open,
    Close,
    Key,
    String,
    Number,
    Bool,
    Null,
    Invalid,
}

/// A token. The range of a key or string excludes its quotes.
#[derive(Debug, Clone)]
pub(crate) struct Token {
    pub(crate) kind: TokenKind,
    pub(crate) range: Range<usize>,
}

#[derive(Clone)]
pub(crate) struct Tokens<'a> {
    text: &'a [u8],
    at: usize,
}

/// True for one or more whole objects or arrays.
pub(crate) fn is_json(text: &[u8]) -> bool {
    let mut depth = 0;
    for token in Tokens::new(text) {
        depth = match token.kind {
            TokenKind::Open if depth < JSON_DEPTH_MAX => depth + 1,
            TokenKind::Open | TokenKind::Invalid => return false,
            _ if depth == 0 => return false,
            TokenKind::Close => depth - 1,
            TokenKind::Key | TokenKind::String | TokenKind::Number | TokenKind::Bool | TokenKind::Null => depth,
        };
    }
    depth == 0
}

impl<'a> Tokens<'a> {
    pub(crate) fn new(text: &'a [u8]) -> Tokens<'a> {
        Tokens { text, at: 0 }
    }

    /// The next value as one token. An object or array has the kind `Open`.
    pub(crate) fn value(&mut self) -> Option<Token> {
        let mut value = self.next()?;
        let mut depth = u32::from(value.kind == TokenKind::Open);
        while depth > 0 {
            let token = self.next()?;
            depth = depth + u32::from(token.kind == TokenKind::Open) - u32::from(token.kind == TokenKind::Close);
            value.range.end = token.range.end;
        }
        Some(value)
    }

    /// Checks what follows a scalar: digits that only spaces separate are no list of numbers.
    fn scalar(&mut self, kind: TokenKind, range: Range<usize>, end: usize) -> Token {
        self.at = run_end(self.text, end, |byte| byte.is_ascii_whitespace());
        let kind = match self.text.get(self.at) {
            Some(b':') if kind == TokenKind::String => TokenKind::Key,
            Some(b',' | b'}' | b']') => kind,
            _ => TokenKind::Invalid,
        };
        Token { kind, range }
    }
}

impl Iterator for Tokens<'_> {
    type Item = Token;

    fn next(&mut self) -> Option<Token> {
        let text = self.text;
        let start = run_end(text, self.at, |byte| byte.is_ascii_whitespace() || byte == b',' || byte == b':');
        self.at = start + 1;
        let single = |kind| Token { kind, range: start..start + 1 };
        Some(match text.get(start)? {
            b'{' | b'[' => single(TokenKind::Open),
            b'}' | b']' => single(TokenKind::Close),
            b'"' => match find_closing_quote(text, start + 1, b'"') {
                Some(end) => self.scalar(TokenKind::String, start + 1..end, end + 1),
                None => single(TokenKind::Invalid),
            },
            _ => {
                let end = run_end(text, start + 1, |byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte));
                let kind = match text.get(start..end)? {
                    b"true" | b"false" => TokenKind::Bool,
                    b"null" => TokenKind::Null,
                    [b'-' | b'0'..=b'9', ..] => TokenKind::Number,
                    _ => TokenKind::Invalid,
                };
                self.scalar(kind, start..end, end)
            }
        })
    }
}

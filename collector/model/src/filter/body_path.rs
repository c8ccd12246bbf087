//! `body.key`: a field within a structured body.
//!
//! Which bodies have fields:
//! - a body that was sent as a map: its entries;
//! - a string that is exactly one JSON object (RFC 8259), apart from white space around it: its members. A number
//!   without fraction and exponent that fits 64 bits is an integer; one with either is a double when that can have all of
//!   its digits; any other is kept as text, as it is written. `null` is a value that was sent empty; half of a surrogate
//!   pair stands for U+FFFD;
//! - a string that is a logfmt line: its pairs. Apart from outer white space, it holds no line break, does not begin
//!   with `{`, and is pairs and bare keys with spaces or tabs between them, more pairs than bare keys. A key is characters
//!   other than white space, control characters, `=` and `"`. A pair is a key, `=` and a value: in `"` (with the escapes
//!   of [`logfmt::push_unescaped`](crate::logfmt::push_unescaped); after the closing quote comes white
//!   space or the end), or up to the next space or tab. Every value is text, as it is written: `1.10` is a
//!   version as often as a number. A bare key is true. Sequences such as `ESC[36m` may surround a key.
//!
//! A body longer than [`STRUCTURED_BODY_BYTES_MAX`], or nested deeper than [`STRUCTURED_BODY_DEPTH_MAX`], has no fields;
//! nor has any other.
//!
//! [`path`](super::path) defines what a path names: `{"a.b":1}` and `{"a":{"b":1}}` both have `a.b`, and if a body has both,
//! the former wins. A logfmt line has no maps. Each value of a repeated key can match, and a table shows the first.
//!
//! [`STRUCTURED_BODY_BYTES_MAX`]: crate::limits::STRUCTURED_BODY_BYTES_MAX
//! [`STRUCTURED_BODY_DEPTH_MAX`]: crate::limits::STRUCTURED_BODY_DEPTH_MAX

use crate::limits::BODY_PATH_NAMES_MAX;

/// Names with dots between them, at most [`BODY_PATH_NAMES_MAX`].
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct BodyPath {
    text: Box<str>,
}

impl BodyPath {
    /// The path of this text; `None` when it has too many names.
    pub fn new(text: impl Into<Box<str>>) -> Option<BodyPath> {
        let text = text.into();
        (text.split('.').count() <= BODY_PATH_NAMES_MAX).then_some(BodyPath { text })
    }

    /// The names and the dots between them.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

#[cfg(test)]
mod tests;

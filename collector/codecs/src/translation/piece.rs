//! The pieces of a line that is too long for one record. Files, syslog and Loki split their lines alike.
//!
//! Start at [`piece_length`].

use crate::limits::{LINE_BYTES_MAX, SPLIT_SEARCH_BYTES};

/// Which piece of its line a record holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Piece {
    /// The line begins in an earlier record.
    pub has_earlier: bool,
    /// The line goes on after this record.
    pub has_later: bool,
}

impl Piece {
    /// A line that is not split.
    pub const WHOLE: Piece = Piece { has_earlier: false, has_later: false };

    /// The value of the attribute that marks it; `None` for a whole line.
    pub(crate) fn name(self) -> Option<&'static str> {
        match (self.has_earlier, self.has_later) {
            (false, false) => None,
            (false, true) => Some("first"),
            (true, true) => Some("middle"),
            (true, false) => Some("last"),
        }
    }
}

/// The length of the first piece of a line: all of it, unless it is longer than [`LINE_BYTES_MAX`].
///
/// A piece ends after a line break or a comma, or else before a space, if one is near the limit. A word then stays searchable, and
/// a value stays with the key by which it is masked. A piece never ends within a character.
pub(crate) fn piece_length(line: &[u8]) -> usize {
    if line.len() <= LINE_BYTES_MAX {
        return line.len();
    }
    let start = LINE_BYTES_MAX - SPLIT_SEARCH_BYTES;
    let near_limit = line.get(start..LINE_BYTES_MAX).unwrap_or_default();
    let after_separator = memchr::memrchr2(b'\n', b',', near_limit).map(|at| at + 1);
    match after_separator.or_else(|| last_free_space(near_limit)) {
        Some(at) => start + at,
        None => whole_characters(line, LINE_BYTES_MAX).len(),
    }
}

/// The last space that separates no value from its key, as those in `password: a` and `Authorization: Basic a` do.
fn last_free_space(text: &[u8]) -> Option<usize> {
    const KEY_REACH_WORDS: usize = 2;
    let introduces_value = |word: &[u8]| {
        word.ends_with(b":") || word.ends_with(b"=") || word.starts_with(b"--") || word.ends_with(b"Bearer")
    };
    let is_free = |at: &usize| {
        let words = text.get(..*at).unwrap_or_default().rsplit(|byte| *byte == b' ');
        !words.take(KEY_REACH_WORDS).any(introduces_value)
    };
    memchr::memrchr_iter(b' ', text).find(is_free)
}

/// The start of a text, of at most `bytes_max`, without a part of a UTF-8 character at its end.
pub(super) fn whole_characters(text: &[u8], bytes_max: usize) -> &[u8] {
    let is_boundary = |at: &usize| text.get(*at).is_none_or(|byte| byte & 0xc0 != 0x80);
    let end = (bytes_max.saturating_sub(3)..=bytes_max).rfind(is_boundary).unwrap_or(bytes_max);
    text.get(..end).unwrap_or(text)
}

#[cfg(test)]
mod tests;

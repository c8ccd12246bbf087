//! The names of objects and folders.
//!
//! Stores disagree about empty pieces (`a//b` may overwrite `a/b`) and about escapes, so a key can hold neither.

use crate::error::BucketError;
use crate::limits::KEY_BYTES_MAX;
use std::fmt;
use std::sync::Arc;

/// The name of an object or a folder, below the prefix of the bucket's URL.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key(Arc<str>);

impl Key {
    /// Joins pieces with `/`.
    ///
    /// # Errors
    /// Unless there is a piece, and [`Key::is_piece`] holds for each.
    pub fn join(pieces: &[&str]) -> Result<Key, BucketError> {
        let text = pieces.join("/");
        let is_valid = (1..=KEY_BYTES_MAX).contains(&text.len()) && pieces.iter().all(|piece| Key::is_piece(piece));
        if is_valid { Ok(Key(text.into())) } else { Err(BucketError::InvalidKey { key: text }) }
    }

    /// The key of a path below this folder, such as `a` or `a/b`.
    ///
    /// # Errors
    /// As for [`Key::join`].
    pub fn child(&self, path: &str) -> Result<Key, BucketError> {
        Key::join(&self.0.split('/').chain(path.split('/')).collect::<Vec<_>>())
    }

    /// Tells whether a text is made of ASCII letters, digits, `-`, `_`, `=` and `.`, and not of dots alone.
    pub fn is_piece(text: &str) -> bool {
        text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_=.".contains(&byte))
            && text.bytes().any(|byte| byte != b'.')
    }

    /// The pieces, joined with `/`.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Key {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

//! Names of topics and subscriptions.

use crate::QueueError;
use crate::limits::NAME_BYTES_MAX;
use std::fmt;
use std::str::FromStr;

/// The name of a topic or subscription: 1 to 128 letters, digits, `.`, `_`, `-`; begins with a letter or digit.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Name(Box<str>);

impl Name {
    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Name {
    type Err = QueueError;

    fn from_str(text: &str) -> Result<Name, QueueError> {
        let begins_well = text.bytes().next().is_some_and(|byte| byte.is_ascii_alphanumeric());
        if begins_well && text.len() <= NAME_BYTES_MAX && text.bytes().all(is_name_byte) {
            return Ok(Name(text.into()));
        }
        let shown: String = text.chars().take(40).collect();
        Err(QueueError::Invalid(format!(
            "{shown:?} is not a valid topic or subscription name: use 1 to {NAME_BYTES_MAX} letters, digits, \
             `.`, `_` and `-`, beginning with a letter or digit"
        )))
    }
}

/// Whether the name of a topic or subscription may contain this byte.
fn is_name_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-')
}

impl fmt::Display for Name {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

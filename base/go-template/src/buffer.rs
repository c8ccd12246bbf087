//! A text with a length limit.

use crate::error::RunError;

/// Collects the output of a template or a function.
#[derive(Debug)]
pub struct TextBuffer {
    /// The output so far. Direct writes are not checked until the next [`TextBuffer::append`].
    pub text: String,
    /// The limit.
    pub bytes_max: usize,
}

impl TextBuffer {
    /// Creates an empty buffer.
    pub fn new(bytes_max: usize) -> TextBuffer {
        TextBuffer { text: String::new(), bytes_max }
    }

    /// Fails unless this many more bytes fit.
    pub fn check_space(&self, bytes: usize) -> Result<(), RunError> {
        if self.text.len() + bytes > self.bytes_max {
            return Err(RunError::Limit(format!("the output is longer than {} bytes", self.bytes_max)));
        }
        Ok(())
    }

    /// Appends a text, or fails at the limit.
    pub fn append(&mut self, text: &str) -> Result<(), RunError> {
        self.check_space(text.len())?;
        self.text.push_str(text);
        Ok(())
    }
}

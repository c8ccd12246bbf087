//! Strings whose sender promised UTF-8.
//!
//! A string that breaks the promise is kept, with an escape such as `%B0` for each byte that cannot be read. One bad file
//! name in one record is no reason to lose the batch, and refusing it would make its sender repeat it for ever.
//! Unlike `\xb0`, that escape leaves a line of JSON valid.

use model::TextColumn;
use std::borrow::Cow;

/// From this length on the vectorised check is faster than the standard library's.
const VECTORISED_FROM_BYTES: usize = 64;

/// What an escape takes in the place of a single byte.
pub(crate) const ESCAPE_BYTES: usize = 3;

/// The bytes as text when they are UTF-8.
#[inline]
pub(crate) fn checked(bytes: &[u8]) -> Option<&str> {
    if bytes.len() < VECTORISED_FROM_BYTES {
        std::str::from_utf8(bytes).ok()
    } else {
        simdutf8::basic::from_utf8(bytes).ok()
    }
}

/// The bytes as text, with an escape for each byte that is not UTF-8.
#[inline]
pub(crate) fn escaped(bytes: &[u8]) -> Cow<'_, str> {
    match checked(bytes) {
        Some(text) => Cow::Borrowed(text),
        None => {
            let mut text = String::with_capacity(escaped_length(bytes));
            push_escaped(bytes, &mut text);
            Cow::Owned(text)
        }
    }
}

/// The length of [`escaped`].
pub(crate) fn escaped_length(bytes: &[u8]) -> usize {
    if checked(bytes).is_some() {
        return bytes.len();
    }
    bytes.utf8_chunks().map(|chunk| chunk.valid().len() + ESCAPE_BYTES * chunk.invalid().len()).sum()
}

/// Appends [`escaped`] without another copy.
pub(crate) fn push_escaped(bytes: &[u8], out: &mut String) {
    if let Some(text) = checked(bytes) {
        return out.push_str(text);
    }
    for chunk in bytes.utf8_chunks() {
        out.push_str(chunk.valid());
        out.extend(chunk.invalid().iter().copied().map(percent_encoding::percent_encode_byte));
    }
}

/// Like `escaped`, as an owned string.
pub(crate) fn owned(bytes: &[u8]) -> Box<str> {
    escaped(bytes).into()
}

/// A column of texts that are checked together at the end. Checking a short text alone costs more than copying it.
#[derive(Debug, Default)]
pub(crate) struct UncheckedTexts {
    bytes: Vec<u8>,
    ends: Vec<u32>,
}

impl UncheckedTexts {
    pub(crate) fn with_capacity(rows: usize) -> UncheckedTexts {
        UncheckedTexts { bytes: Vec::new(), ends: Vec::with_capacity(rows) }
    }

    #[inline]
    pub(crate) fn push(&mut self, text: &[u8]) {
        if !text.is_empty() {
            self.bytes.extend_from_slice(text);
        }
        self.ends.push(u32::try_from(self.bytes.len()).expect("request limits keep a column under 4 GiB"));
    }

    /// The texts, each as [`escaped`] reads it.
    pub(crate) fn finish(self) -> TextColumn {
        TextColumn::from_utf8(self.bytes, self.ends).unwrap_or_else(|(bytes, ends)| {
            let mut column = TextColumn::with_capacity(ends.len(), bytes.len());
            let mut start = 0;
            for end in ends.into_iter().map(|end| end as usize) {
                column.push(&escaped(bytes.get(std::mem::replace(&mut start, end)..end).unwrap_or_default()));
            }
            column
        })
    }
}

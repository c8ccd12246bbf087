//! Strings whose sender promised UTF-8.
//!
//! A string that breaks the promise is kept with U+FFFD in the place of what cannot be read: one bad file name in
//! one record is no reason to lose the batch, and refusing it would make its sender repeat it for ever.

use model::TextColumn;
use std::borrow::Cow;

/// From this length on the vectorised check is faster than the standard library's.
const VECTORISED_FROM_BYTES: usize = 64;

/// The bytes as text when they are UTF-8.
#[inline]
pub(crate) fn checked(bytes: &[u8]) -> Option<&str> {
    if bytes.len() < VECTORISED_FROM_BYTES {
        std::str::from_utf8(bytes).ok()
    } else {
        simdutf8::basic::from_utf8(bytes).ok()
    }
}

/// The bytes as text, with U+FFFD in the place of each sequence that is not UTF-8.
#[inline]
pub(crate) fn lossy(bytes: &[u8]) -> Cow<'_, str> {
    match checked(bytes) {
        Some(text) => Cow::Borrowed(text),
        None => String::from_utf8_lossy(bytes),
    }
}

/// The length of [`lossy`].
pub(crate) fn lossy_length(bytes: &[u8]) -> usize {
    if checked(bytes).is_some() {
        return bytes.len();
    }
    let mut length = 0;
    for chunk in bytes.utf8_chunks() {
        length += chunk.valid().len();
        if !chunk.invalid().is_empty() {
            length += char::REPLACEMENT_CHARACTER.len_utf8();
        }
    }
    length
}

/// Appends [`lossy`] without another copy.
pub(crate) fn push_lossy(bytes: &[u8], out: &mut String) {
    if let Some(text) = checked(bytes) {
        return out.push_str(text);
    }
    for chunk in bytes.utf8_chunks() {
        out.push_str(chunk.valid());
        if !chunk.invalid().is_empty() {
            out.push(char::REPLACEMENT_CHARACTER);
        }
    }
}

/// Like `lossy`, as an owned string.
pub(crate) fn owned(bytes: &[u8]) -> Box<str> {
    lossy(bytes).into()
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

    /// The texts, each as [`lossy`] reads it.
    pub(crate) fn finish(self) -> TextColumn {
        TextColumn::from_utf8(self.bytes, self.ends).unwrap_or_else(|(bytes, ends)| {
            let mut column = TextColumn::with_capacity(ends.len(), bytes.len());
            let mut start = 0;
            for end in ends.into_iter().map(|end| end as usize) {
                column.push(&lossy(bytes.get(std::mem::replace(&mut start, end)..end).unwrap_or_default()));
            }
            column
        })
    }
}

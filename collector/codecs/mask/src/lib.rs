//! Rewrites a request without its secrets, and without some of its records.
//!
//! A [`MaskRule`] finds secrets by the key of their field or by a pattern. The rewritten request has [`MARKER`] in their place.
//! A preset leaves what is `harmless`, and any rule its exceptions. The default preset masks only sure `credentials`, and reads only
//! the fields in which a fast search has found [`Suspects`].
//!
//! Always true:
//! - each text that may hold a secret is searched: what cannot be walked is left out;
//! - a secret is masked in the `copies` that its record holds;
//! - a flattened key is a path, so a value is masked alike in `{"a": {"b": …}}` and under `a.b`;
//! - a text that is JSON stays JSON, and everything around a secret keeps its spelling;
//! - the output is at most as long as the caller allows, and other memory is at most [`scratch_bytes`].
//!
//! Start at [`mask_request`]; `text` searches one text.
#![deny(clippy::indexing_slicing)]

mod copies;
mod credentials;
mod escapes;
mod forms;
mod harmless;
mod json;
mod known_values;
mod limits;
mod numbers;
mod pairs;
mod presets;
mod rewrite;
mod rule;
mod secrets;
mod slices;
mod suspects;
mod text;
mod values;

// The dev build has it too, because the tests of `codecs` call it.
#[cfg(any(test, debug_assertions, feature = "fuzz"))]
#[doc(hidden)]
pub mod fuzz;

pub use forms::RequestForm;
pub use known_values::Occurrence;
pub use presets::Preset;
pub use rewrite::{
    MaskError, MaskJob, MaskedRequest, has_secrets, longest_suspect_bytes, mask_request, secrets_in_request,
};
pub use rule::{MaskRule, MaskRuleError};
pub use suspects::Suspects;

use crate::limits::{MASK_LEVELS_MAX, MASK_TEXT_BYTES_MAX};
use slices::tail;

/// What replaces a secret.
pub const MARKER: &str = "[masked]";
/// How a marker with a tag begins. [`TAG_DIGITS`] hexadecimal digits and `]` follow.
const TAGGED_MARKER: &str = "[masked:";
/// Among a million values of one label, two share a tag with a chance of 1 in 500.
const TAG_DIGITS: usize = 12;

/// The memory that [`mask_request`] needs besides its output: a copy of one text and its marks for each level of escapes.
pub fn scratch_bytes(request_bytes: usize) -> u64 {
    (request_bytes.min(MASK_TEXT_BYTES_MAX) * 2 * (usize::from(MASK_LEVELS_MAX) + 2)) as u64
}

/// Like [`scratch_bytes`], for a job with [`Suspects`]. See [`longest_suspect_bytes`].
pub fn default_scratch_bytes(request_bytes: usize, longest_suspect_bytes: usize) -> u64 {
    let text_bytes = longest_suspect_bytes.min(MASK_TEXT_BYTES_MAX);
    let suspect_bytes = request_bytes / 128 + 16 * 1024;
    (text_bytes + 2 * text::decoded_bytes_max(text_bytes) + suspect_bytes) as u64
}

/// Masks a single text.
pub fn mask_text(rules: &[&MaskRule], text: &str) -> String {
    let mut searcher = text::Searcher::new(rules);
    let mut marks = Vec::new();
    if !searcher.mark(text.as_bytes(), &mut marks) {
        return text.to_owned();
    }
    let mut out = Vec::new();
    text::render(text.as_bytes(), &marks, None, &mut |piece| out.extend_from_slice(piece));
    String::from_utf8_lossy(&out).into_owned()
}

/// Reports the values that [`mask_text`] would mask, like [`secrets_in_request`].
pub fn secrets_in_text(rules: &[&MaskRule], text: &str, report: &mut dyn FnMut(&str)) {
    let mut marks = Vec::new();
    text::Searcher::new(rules).mark(text.as_bytes(), &mut marks);
    secrets::report_marked(text.as_bytes(), &marks, report);
}

/// Like [`secrets_in_text`], for the text of an attribute with this key.
pub fn secrets_in_field(rules: &[&MaskRule], key: &str, text: &str, report: &mut dyn FnMut(&str)) {
    let mut searcher = text::Searcher::new(rules);
    let rule = searcher.enter(key.as_bytes());
    if rule.and_then(|rule| searcher.rule_of_value(rule, text.as_bytes(), harmless::ValueContext::Field)).is_some() {
        return secrets::report_text(text.as_bytes(), report);
    }
    let mut marks = Vec::new();
    searcher.mark(text.as_bytes(), &mut marks);
    secrets::report_marked(text.as_bytes(), &marks, report);
}

/// Calls `each` with the pieces of a masked request around the tags of its markers, which differ from process to process.
pub fn without_tags(message: &[u8], mut each: impl FnMut(&[u8])) {
    let mut from = 0;
    for at in memchr::memmem::find_iter(message, TAGGED_MARKER) {
        let tag = at + TAGGED_MARKER.len();
        let digits = message.get(tag..tag + TAG_DIGITS);
        if digits.is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit)) {
            each(message.get(from..tag).unwrap_or_default());
            from = tag + TAG_DIGITS;
        }
    }
    each(tail(message, from));
}

#[cfg(test)]
mod tests;

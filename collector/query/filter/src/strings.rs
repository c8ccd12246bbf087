//! The strings of an array or map, read from its text form.
//!
//! The text form is JSON without white space (see [`model::Value`]): every string is quoted, a quoted text followed by
//! a colon is a key, and an object with the single key `$bytes` or `$double` is not a map. So one walk over the quotes
//! finds the strings at any depth, without recursion and without building the value.

use memchr::memchr;
use model::find_closing_quote;
use model::json::push_unescaped;

/// True when `test` accepts any string of the value. Map keys do not count. Malformed text is safe.
pub(crate) fn any_string(text_form: &str, mut test: impl FnMut(&str) -> bool) -> bool {
    let mut rest = text_form;
    let mut follows_type_tag = false;
    let mut buffer = String::new();
    while let Some((quoted, after)) = next_quoted(rest) {
        rest = after;
        if after.starts_with(':') {
            // The value of these keys is not a string. A sender's key of the same name is stored with one more `$`.
            follows_type_tag = matches!(quoted, "$bytes" | "$double");
        } else if follows_type_tag {
            follows_type_tag = false;
        } else if test(unescaped(quoted, &mut buffer)) {
            return true;
        }
    }
    false
}

/// The next quoted text, without its quotes and with its escapes, and the text after it.
fn next_quoted(text: &str) -> Option<(&str, &str)> {
    let start = memchr(b'"', text.as_bytes())? + 1;
    let end = find_closing_quote(text.as_bytes(), start, b'"')?;
    Some((&text[start..end], &text[end + 1..]))
}

/// A string as it was sent. Most strings have no escape, and need no copy in `buffer`.
fn unescaped<'a>(quoted: &'a str, buffer: &'a mut String) -> &'a str {
    if memchr(b'\\', quoted.as_bytes()).is_none() {
        return quoted;
    }
    buffer.clear();
    push_unescaped(quoted, buffer);
    buffer
}

#[cfg(test)]
mod tests;

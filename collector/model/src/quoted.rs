//! Finds the end of a quoted string in which a backslash escapes the next byte.
//!
//! JSON, syslog, label sets and the exposition format all end their strings this way. Each of them unescapes differently, so
//! that is left to the caller.

/// Returns the offset in `text` of the first unescaped `quote` from `start` on, where the string's content begins.
#[inline]
pub fn find_closing_quote(text: &[u8], start: usize, quote: u8) -> Option<usize> {
    let mut offset = start;
    loop {
        offset += memchr::memchr2(quote, b'\\', text.get(offset..)?)?;
        if text.get(offset) == Some(&quote) {
            return Some(offset);
        }
        // Skip the backslash and the byte that it escapes.
        offset += 2;
    }
}

#[cfg(test)]
mod tests;

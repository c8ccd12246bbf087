//! Takes parts of byte strings without indexing, so that no position can cause a panic.

/// The bytes from `start` on; none when it is beyond the end.
pub(crate) fn tail(text: &[u8], start: usize) -> &[u8] {
    text.get(start..).unwrap_or_default()
}

/// The bytes before `end`.
pub(crate) fn head(text: &[u8], end: usize) -> &[u8] {
    text.get(..end).unwrap_or(text)
}

/// The end of the run of bytes that begins at `start` and passes `test`.
pub(crate) fn run_end(text: &[u8], start: usize, test: impl Fn(u8) -> bool) -> usize {
    start + tail(text, start).iter().take_while(|byte| test(**byte)).count()
}

/// The start of the run of bytes that ends before `end` and passes `test`.
pub(crate) fn run_start(text: &[u8], end: usize, test: impl Fn(u8) -> bool) -> usize {
    end - head(text, end).iter().rev().take_while(|byte| test(**byte)).count()
}

//! Severity numbers of records whose sender gave none, or one that OTLP does not have.

use log_parser::severity::{HIGHEST, from_text};

/// The severity of a record from what was sent as number and text.
///
/// A number from 1 to 24 is kept. Otherwise the text is used if it names a severity; failing that, a number beyond 24
/// is the highest one, and anything below 1 is "not given".
#[inline]
pub(crate) fn number(sent: i32, severity_text: &[u8]) -> u8 {
    let known = u8::try_from(sent).ok().filter(|number| (1..=HIGHEST).contains(number));
    known.or_else(|| from_text(severity_text)).unwrap_or(if sent > i32::from(HIGHEST) { HIGHEST } else { 0 })
}

#[cfg(test)]
mod tests;

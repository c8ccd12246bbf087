//! Severity numbers of records whose sender gave none, or one that OTLP does not have.

use crate::protobuf::text;
use model::Severity;

/// The highest severity number.
const HIGHEST: u8 = 24;

/// The severity of a record from what was sent as number and text.
///
/// A number from 1 to 24 is kept. Otherwise the text is used if it names a severity; failing that, a number beyond 24
/// is the highest one, and anything below 1 is "not given".
#[inline]
pub(crate) fn number(sent: i32, severity_text: &[u8]) -> u8 {
    let known = u8::try_from(sent).ok().filter(|number| (1..=HIGHEST).contains(number));
    known.or_else(|| of_text(severity_text)).unwrap_or(if sent > i32::from(HIGHEST) { HIGHEST } else { 0 })
}

/// The number of a severity's name, where the text is one.
pub(crate) fn of_text(severity_text: &[u8]) -> Option<u8> {
    let text = text::checked(severity_text)?;
    named(text).or_else(|| stepped(text))
}

fn named(text: &str) -> Option<u8> {
    let Severity(number) = Severity(0).or_from_text(text);
    (number > 0).then_some(number)
}

/// `ERROR+8` or `DEBUG-4`: how Go's `slog` writes the levels between and beyond its four. Its steps are those of severity
/// numbers; the SDK for Go sends no number for those beyond the highest.
fn stepped(text: &str) -> Option<u8> {
    let (name, step) = text.split_at(text.find(['+', '-'])?);
    let number = i32::from(named(name)?).saturating_add(step.parse().ok()?);
    u8::try_from(number.clamp(1, i32::from(HIGHEST))).ok()
}

#[cfg(test)]
mod tests;

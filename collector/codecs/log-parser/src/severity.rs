//! The severity numbers that names such as `WARN` and `ERROR+8` stand for.

use model::Severity;

/// The highest severity number.
pub const HIGHEST: u8 = 24;

/// The number of a severity's name, where the text is one.
pub fn from_text(severity_text: &[u8]) -> Option<u8> {
    let text = str::from_utf8(severity_text).ok()?;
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

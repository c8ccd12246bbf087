//! The values of numbers and durations, which are written as in Go.

use crate::limits::DURATION_MS_MAX;
use basics::quantity::{QuantityError, parse_strict_duration};

/// A number, or a duration in seconds. The error is a message for the user.
pub(super) fn number(text: &str) -> Result<f64, String> {
    match parse_strict_duration(text).map(|duration| duration.as_millis() as f64) {
        Ok(milliseconds) if milliseconds <= DURATION_MS_MAX => return Ok(milliseconds / 1e3),
        Ok(_) | Err(QuantityError::TooLarge) => return Err(too_long(text)),
        Err(QuantityError::Malformed | QuantityError::NoUnit | QuantityError::UnknownUnit(_)) => {}
    }
    let digits = text.replace('_', "").to_ascii_lowercase();
    let value = match digits.strip_prefix("0x") {
        _ if text.ends_with('_') || text.contains("__") => None,
        Some(digits) => parse_digits(digits, 16),
        None => digits.strip_prefix('0').and_then(|digits| parse_digits(digits, 8)).or_else(|| digits.parse().ok()),
    };
    value.ok_or_else(|| {
        let advice =
            "write a duration with whole numbers and the units y, w, d, h, m, s and ms in that order, as in `1h30m`";
        format!("`{text}` is neither a number nor a duration; {advice}")
    })
}

/// Parses a whole number of any length into a float.
fn parse_digits(digits: &str, radix: u32) -> Option<f64> {
    if digits.is_empty() {
        return None;
    }
    digits
        .chars()
        .try_fold(0.0, |value: f64, digit: char| Some(value * f64::from(radix) + f64::from(digit.to_digit(radix)?)))
}

pub(super) fn too_long(duration: &str) -> String {
    format!("`{duration}` is longer than a thousand years")
}

//! Numbers as Prometheus writes and reads them.

use basics::Timestamp;
use model::Present;
use std::fmt::Write;

/// Appends the shortest text that parses back to the same double. An exponent has at least two digits.
pub fn push_value(out: &mut String, value: f64) {
    let size = value.abs();
    let written = if value.is_nan() {
        out.write_str("NaN")
    } else if value.is_infinite() {
        out.write_str(if value > 0.0 { "+Inf" } else { "-Inf" })
    } else if value != 0.0 && !(1e-6..1e21).contains(&size) {
        let text = format!("{value:e}");
        let (digits, exponent) = text.split_once('e').unwrap_or((&text, "0"));
        let (sign, exponent) = exponent.strip_prefix('-').map_or(('+', exponent), |exponent| ('-', exponent));
        write!(out, "{digits}e{sign}{exponent:0>2}")
    } else {
        write!(out, "{value}")
    };
    written.expect("writing to a String does not fail");
}

/// Appends a time in seconds, with three decimals unless it is a whole second.
pub(crate) fn push_time(out: &mut String, time_ms: i64) {
    let seconds = time_ms.unsigned_abs() / 1_000;
    let millis = time_ms.unsigned_abs() % 1_000;
    let sign = if time_ms < 0 { "-" } else { "" };
    let written = if millis == 0 { write!(out, "{sign}{seconds}") } else { write!(out, "{sign}{seconds}.{millis:03}") };
    written.expect("writing to a String does not fail");
}

/// Parses a time: seconds since 1970, RFC 3339, or `-1h`. Times outside the storable range mean "unbounded".
pub(crate) fn time_ms(text: &str, now: Timestamp) -> Option<i64> {
    let text = text.trim();
    match text.parse::<f64>() {
        Ok(seconds) if seconds.is_nan() => None,
        Ok(seconds) => Some(to_millis(seconds)),
        // Go clients ask for all time with their language's minimum and maximum times.
        Err(_) if text.starts_with("-292273086") => Some(i64::MIN / 2),
        Err(_) if text.starts_with("292277025") => Some(i64::MAX / 2),
        // As in every other query here: `-1h` and `now` too.
        Err(_) => search_lang::parse_time(text, Present::from(now)).map(|time| time.as_millis()),
    }
}

/// Parses a positive duration: seconds, or a form such as `1h30m`.
pub(crate) fn duration_ms(text: &str) -> Option<i64> {
    let text = text.trim();
    let millis = match text.parse::<f64>() {
        Ok(seconds) if seconds.is_finite() => to_millis(seconds),
        _ => basics::quantity::parse_duration_ms::<i64>(text).ok()?,
    };
    // Longer than any stored range, yet small enough to subtract from any time.
    (millis > 0).then_some(millis.min(i64::MAX / 8))
}

/// The nearest millisecond.
#[allow(clippy::cast_possible_truncation)]
fn to_millis(seconds: f64) -> i64 {
    // The cast stops at the ends of its range, which no stored time reaches.
    ((seconds * 1_000.0).round() as i64).clamp(i64::MIN / 2, i64::MAX / 2)
}

#[cfg(test)]
mod tests;

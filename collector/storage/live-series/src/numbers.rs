//! Numbers as the text formats of Prometheus write them.

use std::fmt::{Display, Write};

/// Appends `value` as it is displayed.
pub(crate) fn push(out: &mut String, value: impl Display) {
    write!(out, "{value}").expect("writing to a String does not fail");
}

/// Appends a value: whole numbers without a point, and an exponent only where there would be many digits.
pub(crate) fn push_value(out: &mut String, value: f64) {
    /// Doubles below it are exact when they are whole.
    const EXACT: f64 = 9_007_199_254_740_992.0;
    if value.is_nan() {
        out.push_str("NaN");
    } else if value.is_infinite() {
        out.push_str(if value > 0.0 { "+Inf" } else { "-Inf" });
    } else if value.fract() == 0.0 && value.abs() < EXACT {
        push(out, format_args!("{value:.0}"));
    } else if value.abs() >= 1e21 || value.abs() < 1e-6 {
        push(out, format_args!("{value:e}"));
    } else {
        push(out, value);
    }
}

/// Appends the bound of a bucket or a quantile. Whole numbers end in `.0`, so that all scrapers see one spelling.
pub(crate) fn push_bound(out: &mut String, bound: f64) {
    push_value(out, bound);
    if bound.is_finite() && bound.fract() == 0.0 && bound.abs() < 1e15 {
        out.push_str(".0");
    }
}

/// The nearest double; exact up to 2^53.
#[allow(clippy::cast_precision_loss)]
pub(crate) fn from_int(number: i64) -> f64 {
    number as f64
}

/// Like `from_int`, for a count.
#[allow(clippy::cast_precision_loss)]
pub(crate) fn from_count(count: u64) -> f64 {
    count as f64
}

/// The inverse of `from_count`. It saturates.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
pub(crate) fn to_count(count: f64) -> u64 {
    count as u64
}

#[cfg(test)]
mod tests;

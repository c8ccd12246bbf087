//! The grammar of durations and sizes, for settings, headers, flags, parameters and queries.
//!
//! A term is a decimal number and a unit, with optional white space between them. A size is one term: `1.5GiB`, `10 kB`.
//! A duration is one or more terms: `500ms`, `1h30m`. A day has 24 hours, and a year has 365 days.
//!
//! Always true: parsing does not allocate, because queries parse a value of each record.
//!
//! Start at [`parse_duration`], and at [`ByteSize`](crate::ByteSize) for sizes.

use std::time::Duration;

/// Scaled quantities count millionths of a nanosecond or of a byte, so `0.5ns` is exact.
pub const SCALE: u128 = 1_000_000;

/// Why a text is not a duration or a size. The message continues a sentence that begins with the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum QuantityError<'t> {
    /// A number is missing, or other text follows the last unit.
    #[error("is not a number with a unit")]
    Malformed,
    /// The text ends with a number.
    #[error("has no unit")]
    NoUnit,
    /// The unit is not allowed at its position.
    #[error("has the unknown unit {0:?}")]
    UnknownUnit(&'t str),
    /// The value overflows.
    #[error("is too large")]
    TooLarge,
}

/// Parses a duration of up to `u64::MAX` milliseconds.
pub fn parse_duration(text: &str) -> Result<Duration, QuantityError<'_>> {
    let nanos = scaled_nanos(text)?.div_ceil(SCALE);
    if nanos > Duration::from_millis(u64::MAX).as_nanos() {
        return Err(QuantityError::TooLarge);
    }
    Ok(Duration::from_nanos_u128(nanos))
}

/// Parses a duration into milliseconds. It rounds up, so a short duration never becomes zero.
pub fn parse_duration_ms<T: TryFrom<u128>>(text: &str) -> Result<T, QuantityError<'_>> {
    T::try_from(parse_duration(text)?.as_nanos().div_ceil(1_000_000)).map_err(|_| QuantityError::TooLarge)
}

/// Accepts only the durations that Prometheus accepts: `0`, or whole numbers with units in descending order.
pub fn parse_strict_duration(text: &str) -> Result<Duration, QuantityError<'_>> {
    if text == "0" {
        return Ok(Duration::ZERO);
    }
    let mut allowed = ["y", "w", "d", "h", "m", "s", "ms"].into_iter();
    for unit in text.split(|next: char| next.is_ascii_digit()).filter(|unit| !unit.is_empty()) {
        if !allowed.any(|name| name == unit) {
            return Err(QuantityError::UnknownUnit(unit));
        }
    }
    parse_duration(text)
}

/// Parses a duration into nanoseconds times [`SCALE`].
pub fn scaled_nanos(text: &str) -> Result<u128, QuantityError<'_>> {
    let (mut total, mut rest) = term(text, unit_nanos)?;
    while !rest.is_empty() {
        let (more, after) = term(rest, unit_nanos)?;
        total = total.checked_add(more).ok_or(QuantityError::TooLarge)?;
        rest = after;
    }
    Ok(total)
}

/// Parses a size into bytes times [`SCALE`].
pub fn scaled_bytes(text: &str) -> Result<u128, QuantityError<'_>> {
    let (size, rest) = term(text, unit_bytes)?;
    if rest.is_empty() { Ok(size) } else { Err(QuantityError::Malformed) }
}

fn unit_nanos(unit: &str) -> Option<u64> {
    const SECOND: u64 = 1_000_000_000;
    const DAY: u64 = 86_400 * SECOND;
    Some(match unit {
        "ns" => 1,
        // The micro sign, and the Greek letter.
        "us" | "µs" | "μs" => 1_000,
        "ms" => 1_000_000,
        "s" => SECOND,
        "m" | "min" => 60 * SECOND,
        "h" => 3_600 * SECOND,
        "d" => DAY,
        "w" => 7 * DAY,
        "y" => 365 * DAY,
        _ => return None,
    })
}

fn unit_bytes(unit: &str) -> Option<u64> {
    Some(match unit {
        "B" | "byte" | "bytes" => 1,
        // Kubernetes leaves out the `B`.
        "KiB" | "Ki" | "kiB" => 1 << 10,
        "MiB" | "Mi" => 1 << 20,
        "GiB" | "Gi" => 1 << 30,
        "TiB" | "Ti" => 1 << 40,
        "PiB" | "Pi" => 1 << 50,
        "kB" | "KB" => 1_000,
        "MB" => 1_000_000,
        "GB" => 1_000_000_000,
        "TB" => 1_000_000_000_000,
        "PB" => 1_000_000_000_000_000,
        _ => return None,
    })
}

/// Returns the scaled value of the first term, and the text after it.
fn term(text: &str, value_of_unit: impl Fn(&str) -> Option<u64>) -> Result<(u128, &str), QuantityError<'_>> {
    let (whole, rest) = digits(text)?;
    let (fraction, rest) = rest.strip_prefix('.').map_or(Ok(("", rest)), digits)?;
    let rest = rest.trim_start();
    let (unit, rest) = rest.split_at(rest.find(|next| !is_unit_letter(next)).unwrap_or(rest.len()));
    if unit.is_empty() {
        return Err(if rest.is_empty() { QuantityError::NoUnit } else { QuantityError::Malformed });
    }
    let unit = u128::from(value_of_unit(unit).ok_or(QuantityError::UnknownUnit(unit))?) * SCALE;
    Ok((multiply(whole, fraction, unit).ok_or(QuantityError::TooLarge)?, rest))
}

/// Accepts ASCII letters and both forms of the micro sign.
fn is_unit_letter(next: char) -> bool {
    next.is_ascii_alphabetic() || matches!(next, 'µ' | 'μ')
}

fn digits(text: &str) -> Result<(&str, &str), QuantityError<'_>> {
    let length = text.bytes().take_while(u8::is_ascii_digit).count();
    if length == 0 { Err(QuantityError::Malformed) } else { Ok(text.split_at(length)) }
}

fn multiply(whole: &str, fraction: &str, unit: u128) -> Option<u128> {
    if fraction.is_empty() {
        return multiply_digits(unit, whole);
    }
    let divisor = 10u128.checked_pow(fraction.len().try_into().ok()?)?;
    multiply_digits(unit, whole)?.checked_add(multiply_digits(unit, fraction)? / divisor)
}

/// Multiplies a decimal integer by the unit, or returns `None` on overflow.
fn multiply_digits(unit: u128, digits: &str) -> Option<u128> {
    unit.checked_mul(digits.parse::<u64>().ok()?.into())
}

#[cfg(test)]
mod tests;

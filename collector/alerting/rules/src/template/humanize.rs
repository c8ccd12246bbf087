//! Numbers for people to read, digit for digit as Prometheus writes them.

use crate::limits::TEXT_BYTES_MAX;
use go_template::{RunError, Value};

/// Four significant digits.
pub(super) fn stats(number: f64) -> String {
    go_template::general(number, Some(4))
}

pub(super) fn decimal(number: f64) -> String {
    if number == 0.0 || number.abs() >= 1.0 || number.is_nan() {
        return scaled_down(number, 1_000.0, ["k", "M", "G", "T", "P", "E", "Z", "Y"]);
    }
    let mut scaled = number;
    let mut prefix = "";
    for next in ["m", "u", "n", "p", "f", "a", "z", "y"] {
        if scaled.abs() < 1.0 {
            scaled *= 1_000.0;
            prefix = next;
        }
    }
    stats(scaled) + prefix
}

pub(super) fn binary(number: f64) -> String {
    scaled_down(number, 1_024.0, ["ki", "Mi", "Gi", "Ti", "Pi", "Ei", "Zi", "Yi"])
}

fn scaled_down(number: f64, step: f64, prefixes: [&str; 8]) -> String {
    let mut scaled = number;
    let mut prefix = "";
    for next in prefixes {
        if scaled.is_finite() && scaled.abs() >= step {
            scaled /= step;
            prefix = next;
        }
    }
    stats(scaled) + prefix
}

pub(super) fn duration(seconds: f64) -> String {
    let size = seconds.abs();
    if !seconds.is_finite() {
        return stats(seconds);
    }
    if size < 60.0 {
        return decimal(seconds) + "s";
    }
    let days = (size / 86_400.0).floor();
    let hours = (size / 3_600.0).floor() % 24.0;
    let parts = [(days, "d"), (hours, "h"), ((size / 60.0).floor() % 60.0, "m"), (size.floor() % 60.0, "s")];
    let parts = parts.iter().skip_while(|(count, _)| *count == 0.0).map(|(count, unit)| format!("{count:.0}{unit}"));
    format!("{}{}", if seconds < 0.0 { "-" } else { "" }, parts.collect::<Vec<_>>().join(" "))
}

pub(super) fn timestamp(seconds: f64) -> Result<String, RunError> {
    if seconds.is_finite() {
        go_template::print(&[time_of_seconds(seconds)?], TEXT_BYTES_MAX)
    } else {
        Ok(stats(seconds))
    }
}

#[allow(clippy::cast_possible_truncation)]
pub(super) fn nanos(seconds: f64) -> Result<i64, RunError> {
    let nanos = seconds * 1e9;
    if nanos.abs() < i64::MAX as f64 {
        Ok(nanos as i64)
    } else {
        Err(RunError::Invalid(format!("{seconds:e} seconds overflow int64")))
    }
}

/// Prometheus keeps the milliseconds of a time.
pub(super) fn time_of_seconds(seconds: f64) -> Result<Value, RunError> {
    Ok(Value::Time(nanos(seconds)? / 1_000_000 * 1_000_000))
}

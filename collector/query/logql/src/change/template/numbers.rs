//! The functions of templates on numbers. As in Loki, an argument that is no number counts as 0.

use super::{CallResult, value_text};
use crate::change::Conversion;
use go_template::{RunError, Value};

pub(super) fn call(name: &str, arguments: &[Value]) -> CallResult {
    Ok(match (name, arguments) {
        ("int", [value]) => Some(Value::Int(integer(value))),
        ("float64", [value]) => Some(Value::Float(float(value))),
        ("add", _) => reduce_integers(arguments, i64::wrapping_add),
        ("sub", [_, _]) => reduce_integers(arguments, i64::wrapping_sub),
        ("mul", _) => reduce_integers(arguments, i64::wrapping_mul),
        ("div" | "mod", [_, divisor]) if integer(divisor) == 0 => {
            return Err(RunError::Invalid("division by zero".to_owned()));
        }
        ("div", [_, _]) => reduce_integers(arguments, i64::wrapping_div),
        ("mod", [_, _]) => reduce_integers(arguments, i64::wrapping_rem),
        ("max", _) => reduce_integers(arguments, i64::max),
        ("min", _) => reduce_integers(arguments, i64::min),
        ("addf", _) => reduce_floats(arguments, |left, right| decimal(left + right, left.abs().max(right.abs()))),
        ("subf", _) => reduce_floats(arguments, |left, right| decimal(left - right, left.abs().max(right.abs()))),
        ("mulf", _) => reduce_floats(arguments, |left, right| decimal(left * right, left * right)),
        ("divf", [_, divisors @ ..]) if divisors.iter().any(|divisor| float(divisor) == 0.0) => {
            return Err(RunError::Invalid("division by zero".to_owned()));
        }
        ("divf", _) => reduce_floats(arguments, |left, right| left / right),
        ("maxf", _) => reduce_floats(arguments, f64::max),
        ("minf", _) => reduce_floats(arguments, f64::min),
        ("ceil", [value]) => Some(Value::Float(float(value).ceil())),
        ("floor", [value]) => Some(Value::Float(float(value).floor())),
        ("round", [value, digits, threshold @ ..]) if threshold.len() < 2 => {
            let scale = 10f64.powf(float(digits));
            let scaled = float(value) * scale;
            let is_up = scaled.fract() >= threshold.first().map_or(0.5, float);
            Some(Value::Float(if is_up { scaled.ceil() } else { scaled.floor() } / scale))
        }
        ("bytes" | "duration" | "duration_seconds", [value]) => {
            let text = value_text(value)?;
            let conversion = if name == "bytes" { Conversion::Bytes } else { Conversion::Seconds };
            Some(Value::Float(
                conversion.read(&text).ok_or_else(|| RunError::Invalid(format!("cannot convert {text:?}")))?,
            ))
        }
        _ => None,
    })
}

/// Combines the arguments as floats, from left to right.
fn reduce_floats(arguments: &[Value], join: fn(f64, f64) -> f64) -> Option<Value> {
    arguments.iter().map(float).reduce(join).map(Value::Float)
}

/// Combines the arguments as integers, from left to right.
fn reduce_integers(arguments: &[Value], join: fn(i64, i64) -> i64) -> Option<Value> {
    arguments.iter().map(integer).reduce(join).map(Value::Int)
}

/// Loki calculates in decimals, so 0.1 and 0.2 make 0.3. This keeps 15 digits of a number of this size.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a small count of digits")]
fn decimal(number: f64, size: f64) -> f64 {
    let digits = (14.0 - size.abs().log10().floor()).clamp(0.0, 40.0) as usize;
    format!("{number:.digits$}").parse().unwrap_or(number)
}

#[expect(clippy::cast_possible_truncation, reason = "as in Go")]
pub(super) fn integer(value: &Value) -> i64 {
    match value {
        Value::Int(number) | Value::Duration(number) => *number,
        Value::Text(text) => text.parse().unwrap_or_else(|_| float(value) as i64),
        _ => float(value) as i64,
    }
}

#[expect(clippy::cast_precision_loss, reason = "as in Go")]
pub(super) fn float(value: &Value) -> f64 {
    match value {
        Value::Int(number) | Value::Duration(number) => *number as f64,
        Value::Float(number) => *number,
        Value::Bool(truth) => f64::from(*truth),
        Value::Text(text) => text.parse().unwrap_or(0.0),
        _ => 0.0,
    }
}

//! Numbers compared by value, integers and doubles alike, without rounding.

use model::Literal;
use std::cmp::Ordering;

/// An integer or a double.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Number {
    /// An integer.
    Int(i64),
    /// A floating-point number.
    Double(f64),
}

/// 2^63: the first double above all integers.
const ABOVE_INTEGERS: f64 = 9_223_372_036_854_775_808.0;

impl Number {
    /// The number of a literal; `None` for any other literal.
    pub(crate) fn from_literal(literal: &Literal) -> Option<Number> {
        match literal {
            Literal::Int(number) => Some(Number::Int(*number)),
            Literal::Number(number) => Some(Number::Double(*number)),
            Literal::Text(_) | Literal::Amount(_) | Literal::Time(_) | Literal::Level(_) => None,
        }
    }

    /// Reads a text that is a number in full.
    #[inline]
    pub fn parse(text: &str) -> Option<Number> {
        parse_short(text.as_bytes()).or_else(|| Number::from_literal(&Literal::number(text)?))
    }

    /// Compares it with another number; `None` when either is NaN.
    #[inline]
    pub fn compare(self, other: Number) -> Option<Ordering> {
        match (self, other) {
            (Number::Int(left), Number::Int(right)) => Some(left.cmp(&right)),
            (Number::Double(left), Number::Double(right)) => left.partial_cmp(&right),
            (Number::Int(left), Number::Double(right)) => int_to_double(left, right),
            (Number::Double(left), Number::Int(right)) => int_to_double(right, left).map(Ordering::reverse),
        }
    }
}

/// Reads the usual numbers of logfmt: digits, perhaps with a point between them. A double holds 15 digits exactly, so one
/// division rounds correctly.
#[inline]
fn parse_short(text: &[u8]) -> Option<Number> {
    if !(1..=15).contains(&text.len()) {
        return None;
    }
    let mut digits = 0_i64;
    let mut divisor = 0_i64;
    for (index, byte) in text.iter().enumerate() {
        match byte {
            b'0'..=b'9' => {
                digits = digits * 10 + i64::from(byte - b'0');
                divisor *= 10;
            }
            b'.' if divisor == 0 && index > 0 && index + 1 < text.len() => divisor = 1,
            _ => return None,
        }
    }
    Some(if divisor == 0 { Number::Int(digits) } else { Number::Double(digits as f64 / divisor as f64) })
}

#[inline]
fn int_to_double(int: i64, double: f64) -> Option<Ordering> {
    i32::try_from(int).map_or_else(|_| large_int_to_double(int, double), |int| f64::from(int).partial_cmp(&double))
}

fn large_int_to_double(int: i64, double: f64) -> Option<Ordering> {
    if double.is_nan() {
        return None;
    }
    if double >= ABOVE_INTEGERS {
        return Some(Ordering::Less);
    }
    if double < -ABOVE_INTEGERS {
        return Some(Ordering::Greater);
    }
    #[expect(clippy::cast_possible_truncation, reason = "within the integers, and the fraction is looked at next")]
    let whole = double.trunc() as i64;
    Some(int.cmp(&whole).then(0.0f64.partial_cmp(&double.fract())?))
}

#[cfg(test)]
mod tests;

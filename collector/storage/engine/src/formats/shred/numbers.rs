//! Reads and spells numbers with a fraction, so that the spelling comes back.
//!
//! Distinct decimals of up to 15 digits give distinct doubles, and dividing such digits by a power of ten up to 10^22
//! rounds correctly (Clinger, "How to read floating point numbers accurately"). The standard library parses longer ones.

use crate::formats::attributes::AttributeColumn;
use std::io::Write;

/// The smallest number of 16 digits. Decimals with fewer digits survive the round trip through a double.
const DIGITS_END: f64 = 1e15;
/// Just below the smallest number of 18 digits. No double needs more than 17, and DuckDB prints wrong digits when it is
/// asked for many more.
const LONG_DIGITS_END: f64 = 9.999e16;
/// Other programs print smaller numbers with an exponent.
const SHORTEST_MIN: f64 = 1e-4;
/// The powers of ten up to 10^22, the largest that a double holds exactly.
const POWERS: [f64; 23] = {
    let mut powers = [1.0; 23];
    let mut exponent = 1;
    while exponent < powers.len() {
        powers[exponent] = powers[exponent - 1] * 10.0;
        exponent += 1;
    }
    powers
};

/// Reads a JSON value as a double, with the decimals that make [`put_double`] write the same text.
pub(super) fn read_double(text: &str) -> Option<(f64, u8)> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let mut digits = 0.0;
    let mut decimals = 0;
    for (index, byte) in unsigned.bytes().enumerate() {
        match byte {
            b'0'..=b'9' => digits = digits * 10.0 + f64::from(byte - b'0'),
            b'.' => decimals = u8::try_from(unsigned.len() - index - 1).ok()?,
            // A placeholder cannot spell an exponent, so such a number is stored as JSON text.
            _ => return None,
        }
    }
    let is_negative = unsigned.len() < text.len();
    // `put_double` always writes a fraction and never the sign of a zero, so it could not reproduce an integer or
    // `-0.0`.
    if decimals == 0 || (is_negative && digits == 0.0) {
        return None;
    }
    let power = POWERS.get(usize::from(decimals))?;
    // With 16 or 17 digits, several decimals can share one double. Such a number is accepted only if rendering it gives
    // the same text.
    if digits >= DIGITS_END {
        if digits >= LONG_DIGITS_END {
            return None;
        }
        let number = text.parse().ok()?;
        let mut spelled = Vec::with_capacity(text.len());
        put_double(number, decimals, &mut spelled);
        let mut short = Vec::new();
        put_double(number, 0, &mut short);
        // Text searches see only the shortest spelling (`may_spell`), so the line's spelling may only add zeros to it.
        // That rules out 0.10000000000000001, which is the double 0.1.
        let only_adds_zeros = !short.contains(&b'.')
            || spelled.strip_prefix(&short[..]).is_some_and(|rest| rest.iter().all(|digit| *digit == b'0'));
        return (spelled == text.as_bytes() && only_adds_zeros).then_some((number, decimals));
    }
    let magnitude = digits / power;
    // A placeholder without decimals lets lines with 1.5 and 1.25 share a skeleton. Trailing zeros need explicit
    // decimals, and so do numbers that other readers of the skeleton would print with an exponent.
    let is_shortest = decimals == 1 || !text.ends_with('0') && magnitude >= SHORTEST_MIN;
    Some((if is_negative { -magnitude } else { magnitude }, if is_shortest { 0 } else { decimals }))
}

/// Appends a double with this many decimals, or for 0 with as few as identify it.
#[expect(clippy::cast_possible_truncation, clippy::cast_precision_loss, reason = "below 10^15")]
pub(crate) fn put_double(number: f64, decimals: u8, out: &mut Vec<u8>) {
    // A number of decimals fits if the rounded digits divide back to the same double, as in `read_double`.
    let digits_with = |decimals: usize| {
        let power = POWERS.get(decimals)?;
        let digits = Some(number.abs() * power + 0.5).filter(|digits| *digits < DIGITS_END)? as i64;
        (digits as f64 / power == number.abs()).then_some((digits, decimals))
    };
    let decimals = usize::from(decimals);
    let found = if decimals == 0 { (1..POWERS.len()).find_map(digits_with) } else { digits_with(decimals) };
    // Numbers of more than 15 digits are left to the standard library.
    let Some((digits, decimals)) = found else {
        return write!(out, "{number:.decimals$}").expect("writing to memory does not fail");
    };
    // The digits are written from the right, up to at least one before the point. The buffer is filled with minus
    // signs, so a negative number just starts one byte earlier.
    let mut text = [b'-'; 32];
    let mut digits = digits.unsigned_abs();
    let mut start = text.len();
    let point = text.len() - decimals - 1;
    while digits > 0 || start >= point {
        start -= 1;
        if start == point {
            text[start] = b'.';
        } else {
            text[start] = b'0' + (digits % 10) as u8;
            digits /= 10;
        }
    }
    out.extend_from_slice(&text[start - usize::from(number < 0.0)..]);
}

/// False when no spelling of a record's number holds `piece`. `text` is a buffer.
#[inline]
pub(crate) fn may_spell(values: &AttributeColumn<'_>, row: usize, piece: &str, text: &mut Vec<u8>) -> bool {
    match values {
        AttributeColumn::Int(numbers) => {
            contains_piece(itoa::Buffer::new().format(numbers.value(row)).as_bytes(), piece)
        }
        AttributeColumn::Double(numbers) => {
            text.clear();
            put_double(numbers.value(row), 0, text);
            // A long number has no shortest spelling here, and any other may be followed by zeros.
            !text.contains(&b'.') || contains_piece(text, piece.trim_end_matches('0'))
        }
        AttributeColumn::Str(_) | AttributeColumn::Bool(_) => true,
    }
}

/// Searches a short text for a piece, without the setup cost of a searcher.
fn contains_piece(text: &[u8], piece: &str) -> bool {
    piece.is_empty() || text.windows(piece.len()).any(|window| window.iter().copied().eq(piece.bytes()))
}

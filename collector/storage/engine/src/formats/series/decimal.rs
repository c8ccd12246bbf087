//! Decimals as whole numbers: 20.25 is 2025 with the exponent 2.
//!
//! Senders measure in decimals, whose doubles look like noise in their low bits; as delta-encoded whole numbers they
//! take one byte or two. A value is stored as a whole number only when the division restores it bit for bit.

/// The highest exponent: seconds that were counted in nanoseconds.
pub const EXPONENT_MAX: u8 = 9;

/// Powers of ten are exact in a double up to 10²², so a division by one is rounded once, as the decimal itself was.
const POWERS: [f64; EXPONENT_MAX as usize + 1] = [1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9];
/// Doubles near this one are whole numbers. Adding it rounds a number to an integer, which ends up in the lowest bits.
/// That vectorises, unlike a conversion on older processors.
const ANCHOR: f64 = 6_755_399_441_055_744.0;
/// Whole numbers are less than this, or the anchor would not hold them.
const NUMBER_END: u64 = 1 << 51;

/// The whole number that gives `value`, bit for bit, when it is divided by ten to the `exponent`; `None` when there is
/// none.
#[inline]
pub fn scaled(value: f64, exponent: u8) -> Option<i64> {
    let anchored = value * POWERS[usize::from(exponent)] + ANCHOR;
    let number = anchored.to_bits().wrapping_sub(ANCHOR.to_bits()).cast_signed();
    (number.unsigned_abs() < NUMBER_END && unscaled(number, exponent).to_bits() == value.to_bits()).then_some(number)
}

/// The value that a whole number and its exponent stand for. A number that [`scaled`] never returns, as in a damaged
/// file, gives an arbitrary value.
#[inline]
pub fn unscaled(number: i64, exponent: u8) -> f64 {
    let anchored = f64::from_bits(ANCHOR.to_bits().wrapping_add(number.cast_unsigned()));
    (anchored - ANCHOR) / POWERS[usize::from(exponent)]
}

#[cfg(test)]
mod tests;

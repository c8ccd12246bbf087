//! `bit`: operations on 32 bits, with the interface of LuaBitOp. Results are signed.

use crate::arguments::{Arguments, Library};
use mlua::Result;

type Unary = fn(u32) -> u32;
type Binary = fn(u32, u32) -> u32;

pub(crate) fn define(library: &Library<'_>) -> Result<()> {
    let unary: [(_, Unary); 3] = [("tobit", |bits| bits), ("bnot", |bits| !bits), ("bswap", u32::swap_bytes)];
    for (name, operation) in unary {
        library.define(name, move |arguments| Ok(operation(bits(arguments, 1)?).cast_signed()))?;
    }
    let folds: [(_, Binary); 3] = [("band", |a, b| a & b), ("bor", |a, b| a | b), ("bxor", |a, b| a ^ b)];
    for (name, operation) in folds {
        library.define(name, move |arguments| {
            let mut result = bits(arguments, 1)?;
            for index in 2..=arguments.len() {
                result = operation(result, bits(arguments, index)?);
            }
            Ok(result.cast_signed())
        })?;
    }
    let shifts: [(_, Binary); 5] = [
        ("lshift", u32::wrapping_shl),
        ("rshift", u32::wrapping_shr),
        ("arshift", |bits, count| bits.cast_signed().wrapping_shr(count).cast_unsigned()),
        ("rol", u32::rotate_left),
        ("ror", u32::rotate_right),
    ];
    for (name, operation) in shifts {
        library.define(name, move |arguments| Ok(operation(bits(arguments, 1)?, bits(arguments, 2)?).cast_signed()))?;
    }
    library.define("tohex", to_hex)
}

/// Rounds an argument to an integer, modulo 2^32.
fn bits(arguments: &Arguments<'_>, index: usize) -> Result<u32> {
    // Adding 2^52 + 2^51 moves the integer part into the lowest bits of the mantissa.
    let [a, b, c, d, ..] = (arguments.number(index)? + 6_755_399_441_055_744.0).to_le_bytes();
    Ok(u32::from_le_bytes([a, b, c, d]))
}

/// A negative number of digits requests capitals.
fn to_hex(arguments: &Arguments<'_>) -> Result<String> {
    let number = bits(arguments, 1)?;
    let digits = if arguments.len() < 2 { 8 } else { bits(arguments, 2)?.cast_signed() };
    let mut text = if digits < 0 { format!("{number:08X}") } else { format!("{number:08x}") };
    Ok(text.split_off(8_usize.saturating_sub(digits.unsigned_abs() as usize)))
}

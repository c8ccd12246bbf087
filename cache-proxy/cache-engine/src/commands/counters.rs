//! Numeric strings: `INCR` and its family. They keep their expiry time.

use crate::call::{Call, Stop};
use crate::context::Class;
use crate::error::CommandError;
use resp::{parse_float, parse_integer};

pub(super) fn incr(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    add(call, 1, "incrby")
}

pub(super) fn decr(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    add(call, -1, "decrby")
}

pub(super) fn incrby(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    add(call, call.integer(2)?, "incrby")
}

pub(super) fn decrby(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let less = call.integer(2)?.checked_neg().ok_or(CommandError::other("ERR decrement would overflow"))?;
    add(call, less, "decrby")
}

fn add(call: &mut Call<'_, '_, '_>, more: i64, event: &'static str) -> Result<(), Stop> {
    let key = call.key();
    let old = match call.db.read::<Vec<u8>>(call.ctx, key)? {
        Some(text) => parse_integer(text).ok_or(CommandError::NotInteger)?,
        None => 0,
    };
    let sum = old.checked_add(more).ok_or(CommandError::other("ERR increment or decrement would overflow"))?;
    call.db.replace_text(call.ctx, key, sum.to_string().as_bytes());
    call.changed(key, Class::Text, event);
    call.reply.integer(sum);
    Ok(())
}

pub(super) fn incrbyfloat(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let more = call.arg(2);
    let sum = add_decimals(call.db.read::<Vec<u8>>(call.ctx, key)?.map_or(b"0", Vec::as_slice), more)?;
    call.db.replace_text(call.ctx, key, sum.as_bytes());
    call.changed(key, Class::Text, "incrbyfloat");
    call.reply.bulk(sum.as_bytes());
    Ok(())
}

/// Decimal places of a sum, as in Redis.
const DECIMAL_PLACES: u32 = 17;

/// The sum of two numbers as it is stored: never with an exponent, so that other programs read it.
///
/// Redis adds in 80 bits, which Rust lacks. Decimal addition is at least as exact; doubles remain for sums beyond 10^21.
pub(super) fn add_decimals(left: &[u8], right: &[u8]) -> Result<String, CommandError> {
    let rough = parse_float(left).ok_or(CommandError::NotFloat)? + parse_float(right).ok_or(CommandError::NotFloat)?;
    if !rough.is_finite() {
        return Err(CommandError::other("ERR increment would produce NaN or Infinity"));
    }
    let Some(sum) = fixed_point(left).and_then(|left| left.checked_add(fixed_point(right)?)) else {
        return Ok(rough.to_string());
    };
    let sign = if sum < 0 { "-" } else { "" };
    let size = sum.unsigned_abs();
    let one = 10_u128.pow(DECIMAL_PLACES);
    let text = format!("{sign}{}.{:017}", size / one, size % one);
    Ok(text.trim_end_matches('0').trim_end_matches('.').to_owned())
}

/// A valid number in units of the last decimal place; `None` if it has too many digits.
fn fixed_point(text: &[u8]) -> Option<i128> {
    let text = std::str::from_utf8(text).ok()?;
    let (number, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let mut digits = whole.chars().chain(fraction.chars()).filter_map(|digit| digit.to_digit(10));
    let size = digits.try_fold(0_i128, |size, digit| size.checked_mul(10)?.checked_add(digit.into()))?;
    let shift =
        i64::from(DECIMAL_PLACES) + i64::from(exponent.parse::<i32>().ok()?) - i64::try_from(fraction.len()).ok()?;
    let size = match 10_i128.checked_pow(u32::try_from(shift.unsigned_abs()).ok()?) {
        Some(scale) if shift < 0 => size.checked_add(scale / 2)? / scale,
        None if shift < 0 => 0,
        scale => size.checked_mul(scale?)?,
    };
    Some(if text.starts_with('-') { -size } else { size })
}

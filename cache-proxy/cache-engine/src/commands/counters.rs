//! Numeric strings: `INCR` and its family. They keep their expiry time.

use super::{Call, Stop};
use crate::context::Class;
use crate::error::CommandError;
use resp::{format_float, parse_float, parse_integer};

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
    let old = match call.db.read::<Vec<u8>>(call.ctx, key)? {
        Some(text) => parse_float(text).ok_or(CommandError::NotFloat)?,
        None => 0.0,
    };
    let sum = format_sum(old + call.float(2)?)?;
    call.db.replace_text(call.ctx, key, sum.as_bytes());
    call.changed(key, Class::Text, "incrbyfloat");
    call.reply.bulk(sum.as_bytes());
    Ok(())
}

/// A sum as it is stored: never with an exponent, so that other programs read it.
pub(super) fn format_sum(sum: f64) -> Result<String, CommandError> {
    if !sum.is_finite() {
        return Err(CommandError::other("ERR increment would produce NaN or Infinity"));
    }
    // Redis adds in 80 bits and cuts at 17 digits; rounding to 15 gives the same for what people add.
    let rounded: f64 = format!("{sum:.14e}").parse().unwrap_or(sum);
    let text = if rounded.abs() >= 1e17 { format!("{rounded:.0}") } else { format!("{rounded}") };
    Ok(if text == "-0" { format_float(0.0) } else { text })
}

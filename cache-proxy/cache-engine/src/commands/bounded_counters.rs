//! `INCREX`: adds to a counter within bounds and sets its expiry time, which is all that a rate limiter's script does.

use super::counters::add_decimals;
use super::expiry::parse_unit;
use crate::call::{Call, Stop};
use crate::context::Class;
use crate::error::CommandError;
use crate::limits::NEVER;
use resp::{Protocol, parse_float, parse_integer};

/// `[BYINT|BYFLOAT step] [LBOUND low] [UBOUND high] [SATURATE] [EX|PX|EXAT|PXAT time|PERSIST] [ENX]`
#[derive(Debug, Default)]
struct Increment<'r> {
    step: Option<&'r [u8]>,
    is_float: bool,
    low: Option<&'r [u8]>,
    high: Option<&'r [u8]>,
    saturates: bool,
    expires_at: Option<u64>,
    keeps_earlier_time: bool,
}

/// The new value and what was added, as text.
type Sum = (String, String);

impl<'r> Increment<'r> {
    fn parse(call: &Call<'_, 'r, '_>) -> Result<Increment<'r>, CommandError> {
        let mut found = Increment::default();
        let mut index = 2;
        while let Some(word) = call.request.get(index) {
            let word = word.to_ascii_lowercase();
            let value = call.request.get(index + 1);
            let is_flag = matches!(word.as_slice(), b"saturate" | b"persist" | b"enx");
            match word.as_slice() {
                _ if !is_flag && value.is_none() => return Err(CommandError::Syntax),
                b"byint" | b"byfloat" if found.step.is_none() => {
                    found.step = value;
                    found.is_float = word == b"byfloat";
                }
                b"lbound" if found.low.is_none() => found.low = value,
                b"ubound" if found.high.is_none() => found.high = value,
                b"saturate" if !found.saturates => found.saturates = true,
                b"persist" if found.expires_at.is_none() && !found.keeps_earlier_time => found.expires_at = Some(NEVER),
                b"enx" if !found.keeps_earlier_time && found.expires_at != Some(NEVER) => {
                    found.keeps_earlier_time = true
                }
                word => {
                    if found.expires_at.is_some() {
                        return Err(CommandError::Syntax);
                    }
                    let unit = parse_unit(word).ok_or(CommandError::Syntax)?;
                    found.expires_at = Some(call.time_of_value(index + 1, unit, "increx")?);
                }
            }
            index += if is_flag { 1 } else { 2 };
        }
        if found.keeps_earlier_time && found.expires_at.is_none() {
            return Err(CommandError::other("ERR ENX flag requires an expiration"));
        }
        Ok(found)
    }

    /// The step and both bounds; `defaults` stand for those that are not given.
    fn numbers<N: PartialOrd + Copy>(
        &self,
        parse: fn(&[u8]) -> Option<N>,
        defaults: [N; 3],
    ) -> Result<[N; 3], CommandError> {
        let wrong = if self.is_float { "a valid float" } else { "an integer or out of range" };
        let number = |name: &str, text: Option<&[u8]>, default: N| {
            text.map_or(Some(default), parse).ok_or_else(|| CommandError::other(format!("ERR {name} is not {wrong}")))
        };
        let step = number("Increment", self.step, defaults[0])?;
        let low = number("LBOUND", self.low, defaults[1])?;
        let high = number("UBOUND", self.high, defaults[2])?;
        if low > high {
            Err(CommandError::other("ERR LBOUND can't be greater than UBOUND"))
        } else {
            Ok([step, low, high])
        }
    }

    /// `None` if the sum is out of bounds.
    fn add_integer(&self, old: &[u8]) -> Result<Option<Sum>, CommandError> {
        let [step, low, high] = self.numbers(parse_integer, [1, i64::MIN, i64::MAX])?;
        let old = parse_integer(old).ok_or(CommandError::NotInteger)?;
        let sum = old.saturating_add(step).clamp(low, high);
        if !self.saturates && old.checked_add(step) != Some(sum) {
            return Ok(None);
        }
        let added = sum.checked_sub(old).ok_or(CommandError::other("ERR applied increment would overflow"))?;
        Ok(Some((sum.to_string(), added.to_string())))
    }

    fn add_float(&self, old: &[u8]) -> Result<Option<Sum>, CommandError> {
        let [step, low, high] = self.numbers(parse_float, [1.0, f64::NEG_INFINITY, f64::INFINITY])?;
        if step.is_infinite() {
            return Err(CommandError::other("ERR BYFLOAT increment cannot be Infinity"));
        }
        let mut sum = add_decimals(old, self.step.unwrap_or_default())?;
        let number = parse_float(sum.as_bytes()).unwrap_or_default();
        let exceeded = match (self.low, self.high) {
            (Some(bound), _) if number < low => Some(bound),
            (_, Some(bound)) if number > high => Some(bound),
            _ => None,
        };
        if let Some(bound) = exceeded {
            if !self.saturates {
                return Ok(None);
            }
            sum = add_decimals(bound, b"0")?;
        }
        let old = add_decimals(old, b"0")?;
        let negated = old.strip_prefix('-').map_or_else(|| format!("-{old}"), str::to_owned);
        let added = add_decimals(sum.as_bytes(), negated.as_bytes())?;
        Ok(Some((sum, added)))
    }
}

pub(super) fn increx(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let increment = Increment::parse(call)?;
    let old = call.db.read::<Vec<u8>>(call.ctx, key)?.map_or(b"0".as_slice(), Vec::as_slice);
    let sum = if increment.is_float { increment.add_float(old)? } else { increment.add_integer(old)? };
    let is_within_bounds = sum.is_some();
    let (value, added) = match sum {
        Some(sum) => sum,
        None => (add_decimals(old, b"0")?, "0".to_owned()),
    };
    call.reply.array(2);
    for number in [value.as_bytes(), added.as_bytes()] {
        match parse_integer(number) {
            Some(number) if !increment.is_float => call.reply.integer(number),
            _ if call.reply.protocol() == Protocol::Two => call.reply.bulk(number),
            _ => call.reply.double(parse_float(number).unwrap_or_default()),
        }
    }
    if !is_within_bounds {
        return Ok(());
    }
    let former = call.db.peek(call.ctx, key).map_or(NEVER, |entry| entry.expires_at);
    let new_time = if former == NEVER || !increment.keeps_earlier_time { increment.expires_at } else { None };
    if new_time.is_some_and(|time| time <= call.ctx.now_ms) {
        if call.db.remove(call.ctx, key) {
            call.changed(key, Class::Generic, "del");
        }
        return Ok(());
    }
    call.db.put_text(call.ctx, key, value.as_bytes(), new_time.unwrap_or(former));
    call.changed(key, Class::Text, if increment.is_float { "incrbyfloat" } else { "incrby" });
    match new_time {
        Some(NEVER) if former != NEVER => call.changed(key, Class::Generic, "persist"),
        Some(NEVER) | None => {}
        Some(_) => call.changed(key, Class::Generic, "expire"),
    }
    Ok(())
}

//! Expiry: `EXPIRE` and its family, and the times that `SET` and `GETEX` take.

use crate::call::{Call, Stop};
use crate::context::Class;
use crate::error::CommandError;
use crate::limits::NEVER;

/// How a time is written.
#[derive(Debug, Clone, Copy)]
pub(super) struct Unit {
    /// Milliseconds per unit.
    pub(super) millis: i64,
    /// Whether it counts from 1970 instead of from now.
    pub(super) is_absolute: bool,
}

pub(super) const SECONDS: Unit = Unit { millis: 1000, is_absolute: false };
pub(super) const MILLIS: Unit = Unit { millis: 1, is_absolute: false };
pub(super) const AT_SECONDS: Unit = Unit { millis: 1000, is_absolute: true };
pub(super) const AT_MILLIS: Unit = Unit { millis: 1, is_absolute: true };

/// The unit of a time by the option that names it, in lower case.
pub(super) fn parse_unit(word: &[u8]) -> Option<Unit> {
    match word {
        b"ex" => Some(SECONDS),
        b"px" => Some(MILLIS),
        b"exat" => Some(AT_SECONDS),
        b"pxat" => Some(AT_MILLIS),
        _ => None,
    }
}

impl Call<'_, '_, '_> {
    /// The time that the argument at an index means, in milliseconds since 1970. It may be in the past.
    pub(super) fn moment(&self, index: usize, unit: Unit, command: &str) -> Result<i64, CommandError> {
        let number = self.integer(index)?;
        let base = if unit.is_absolute { 0 } else { i64::try_from(self.ctx.now_ms).unwrap_or(i64::MAX) };
        let moment = number.checked_mul(unit.millis).and_then(|millis| millis.checked_add(base));
        moment.ok_or_else(|| invalid_time(command))
    }

    /// The expiry time that is set together with a value. It is refused unless it is positive.
    pub(super) fn time_of_value(&self, index: usize, unit: Unit, command: &str) -> Result<u64, CommandError> {
        if self.integer(index)? <= 0 {
            return Err(invalid_time(command));
        }
        let moment = self.moment(index, unit, command)?;
        u64::try_from(moment).map_err(|_| invalid_time(command))
    }
}

pub(super) fn invalid_time(command: &str) -> CommandError {
    CommandError::other(format!("ERR invalid expire time in '{command}' command"))
}

pub(super) fn expire(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    set_time(call, SECONDS, "expire")
}

pub(super) fn pexpire(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    set_time(call, MILLIS, "pexpire")
}

pub(super) fn expireat(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    set_time(call, AT_SECONDS, "expireat")
}

pub(super) fn pexpireat(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    set_time(call, AT_MILLIS, "pexpireat")
}

/// Conditions on the key's current expiry time under which a new one is set.
#[derive(Debug, Clone, Copy, Default)]
struct Conditions {
    without: bool,
    with: bool,
    later: bool,
    sooner: bool,
}

fn conditions(call: &Call<'_, '_, '_>) -> Result<Conditions, CommandError> {
    let mut found = Conditions::default();
    for word in call.request.from(3) {
        match word.to_ascii_lowercase().as_slice() {
            b"nx" => found.without = true,
            b"xx" => found.with = true,
            b"gt" => found.later = true,
            b"lt" => found.sooner = true,
            _ => {
                let word = String::from_utf8_lossy(word).into_owned();
                return Err(CommandError::other(format!("ERR Unsupported option {word}")));
            }
        }
    }
    if found.without && (found.with || found.later || found.sooner) {
        return Err(CommandError::other("ERR NX and XX, GT or LT options at the same time are not compatible"));
    }
    if found.later && found.sooner {
        return Err(CommandError::other("ERR GT and LT options at the same time are not compatible"));
    }
    Ok(found)
}

fn set_time(call: &mut Call<'_, '_, '_>, unit: Unit, command: &str) -> Result<(), Stop> {
    let conditions = conditions(call)?;
    let moment = call.moment(2, unit, command)?;
    let key = call.key();
    let Some(index) = call.db.live(call.ctx, key) else {
        call.reply.flag(false);
        return Ok(());
    };
    let current = call.db.keys().at(index).map_or(NEVER, |(_, entry)| entry.expires_at);
    let wanted = u64::try_from(moment).unwrap_or(0);
    let is_refused = (conditions.without && current != NEVER)
        || (conditions.with && current == NEVER)
        || (conditions.later && wanted <= current)
        || (conditions.sooner && wanted >= current);
    if is_refused {
        call.reply.flag(false);
        return Ok(());
    }
    if wanted <= call.ctx.now_ms {
        call.db.remove_at(call.ctx, index);
        call.changed(key, Class::Generic, "del");
    } else {
        call.db.set_time(call.ctx, index, wanted);
        call.changed(key, Class::Generic, "expire");
    }
    call.reply.flag(true);
    Ok(())
}

pub(super) fn persist(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let index = call.db.live(call.ctx, key);
    let has_time = |index: &u32| call.db.keys().at(*index).is_some_and(|(_, entry)| entry.expires_at != NEVER);
    let Some(index) = index.filter(has_time) else {
        call.reply.flag(false);
        return Ok(());
    };
    call.db.set_time(call.ctx, index, NEVER);
    call.changed(key, Class::Generic, "persist");
    call.reply.flag(true);
    Ok(())
}

pub(super) fn ttl(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    tell_time(call, |expires_at, now| (expires_at.saturating_sub(now) + 500) / 1000)
}

pub(super) fn pttl(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    tell_time(call, |expires_at, now| expires_at.saturating_sub(now))
}

pub(super) fn expiretime(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    tell_time(call, |expires_at, _| (expires_at + 500) / 1000)
}

pub(super) fn pexpiretime(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    tell_time(call, |expires_at, _| expires_at)
}

/// Replies with a key's expiry time: -2 if the key is missing, -1 if it does not expire.
fn tell_time(call: &mut Call<'_, '_, '_>, say: impl Fn(u64, u64) -> u64) -> Result<(), Stop> {
    let now = call.ctx.now_ms;
    let key = call.key();
    let remaining = match call.db.peek(call.ctx, key).map(|entry| entry.expires_at) {
        None => -2,
        Some(NEVER) => -1,
        Some(expires_at) => i64::try_from(say(expires_at, now)).unwrap_or(i64::MAX),
    };
    call.reply.integer(remaining);
    Ok(())
}

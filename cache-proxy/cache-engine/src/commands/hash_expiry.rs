//! Fields that expire (`HEXPIRE`, `HTTL` and their families), and `HGETEX`, `HSETEX` and `HGETDEL`, which get or set
//! fields in the same step. All of them name their fields as `FIELDS count field ...`.

use super::expiry::{AT_MILLIS, AT_SECONDS, MILLIS, SECONDS, Unit, invalid_time, parse_unit};
use crate::call::{Call, Stop, quoted};
use crate::context::Class;
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::limits::{FIELD_TIME_MS_MAX, NEVER};
use crate::value::Hash;
use resp::parse_integer;
use std::ops::Range;

/// The replies for one field.
const NO_FIELD: i64 = -2;
const NO_TIME: i64 = -1;
const UNMET: i64 = 0;
const SET: i64 = 1;
const DELETED: i64 = 2;

/// What a command has done to fields, for keyspace notifications.
#[derive(Debug, Clone, Copy, Default)]
struct Outcome {
    has_timed: bool,
    has_persisted: bool,
    has_deleted: bool,
}

impl Outcome {
    /// Sets the expiry time of a field, and returns the reply for it. A time in the past deletes the field.
    fn set_time(&mut self, hash: &mut Hash, field: &[u8], time: u64, now_ms: u64) -> i64 {
        if !hash.contains(field) {
            return NO_FIELD;
        }
        if time <= now_ms {
            self.has_deleted = true;
            hash.remove(field);
            hash.pack();
            return DELETED;
        }
        if time == NEVER && hash.time(field) == NEVER {
            return NO_TIME;
        }
        *(if time == NEVER { &mut self.has_persisted } else { &mut self.has_timed }) = true;
        hash.set_time(field, time);
        SET
    }

    fn report(self, call: &mut Call<'_, '_, '_>) {
        let events = [(self.has_timed, "hexpire"), (self.has_persisted, "hpersist"), (self.has_deleted, "hdel")];
        let key = call.key();
        for (_, event) in events.into_iter().filter(|(is_so, _)| *is_so) {
            call.changed(key, Class::Hash, event);
        }
        if self.has_deleted {
            call.note_if_gone(key);
        }
    }
}

impl<'r> Call<'_, 'r, '_> {
    /// The expiry time of fields at an index.
    fn time_of_fields(&self, index: usize, unit: Unit, command: &str) -> Result<u64, CommandError> {
        if self.integer(index)? < 0 {
            return Err(CommandError::other("ERR invalid expire time, must be >= 0"));
        }
        let time = u64::try_from(self.moment(index, unit, command)?).ok();
        time.filter(|time| *time <= FIELD_TIME_MS_MAX).ok_or_else(|| invalid_time(command))
    }

    /// The fields of a command that has no options.
    fn only_fields(&mut self) -> Result<Range<usize>, CommandError> {
        self.check_hash()?;
        if !self.is_word(2, "fields") {
            return Err(CommandError::other("ERR Mandatory argument FIELDS is missing or not at the right position"));
        }
        let count =
            self.field_count(3).ok_or(CommandError::other("ERR Number of fields must be a positive integer"))?;
        if count != self.request.len() - 4 {
            return Err(CommandError::other("ERR The `numfields` parameter must match the number of arguments"));
        }
        Ok(4..self.request.len())
    }

    fn check_hash(&mut self) -> Result<(), CommandError> {
        if self
            .db
            .peek(self.ctx, self.request.arg(1))
            .is_some_and(|entry: &crate::database::Entry| !matches!(entry.value, crate::value::Value::Hash(_)))
        {
            Err(CommandError::WrongType)
        } else {
            Ok(())
        }
    }

    fn field_count(&self, index: usize) -> Option<usize> {
        usize::try_from(parse_integer(self.arg(index))?).ok().filter(|count| *count > 0)
    }

    /// Finds the fields among options from an index on. Each field takes `width` arguments. `option` gets any other word
    /// in lower case and its index, and returns how many arguments it takes, or 0 if it does not know it.
    fn fields_among_options(
        &self,
        mut index: usize,
        width: usize,
        bad_count: &'static str,
        mut option: impl FnMut(&[u8], usize) -> Result<usize, CommandError>,
    ) -> Result<Range<usize>, CommandError> {
        let mut fields = None;
        while let Some(word) = self.request.get(index) {
            if !self.is_word(index, "fields") {
                index += match option(&word.to_ascii_lowercase(), index)? {
                    0 => return Err(CommandError::other(format!("ERR unknown argument: {}", quoted(word)))),
                    taken => taken,
                };
                continue;
            }
            if fields.is_some() {
                return Err(CommandError::other("ERR FIELDS keyword specified multiple times"));
            }
            let count = self.field_count(index + 1).ok_or(CommandError::other(bad_count))?;
            let end = count.saturating_mul(width).saturating_add(index + 2);
            if end > self.request.len() {
                return Err(CommandError::other("ERR wrong number of arguments"));
            }
            fields = Some(index + 2..end);
            index = end;
        }
        fields.ok_or(CommandError::other("ERR missing FIELDS argument"))
    }

    /// Changes each field, and replies with what `change` writes for it. `absent` writes the reply without a hash.
    fn change_fields(
        &mut self,
        fields: Range<usize>,
        absent: fn(&mut resp::Reply<'_>),
        mut change: impl FnMut(&mut Hash, &'r [u8], &mut Outcome, &mut resp::Reply<'_>),
    ) -> Result<(), Stop> {
        let request = self.request;
        let reply = &mut *self.reply;
        let mut outcome = Outcome::default();
        reply.array(fields.len());
        let edited = self.db.edit::<Hash, _>(self.ctx, request.arg(1), MissingKeyPolicy::Leave, |hash, _| {
            for index in fields.clone() {
                change(hash, request.arg(index), &mut outcome, reply);
            }
        })?;
        if edited.is_none() {
            for _ in fields {
                absent(reply);
            }
        }
        outcome.report(self);
        Ok(())
    }

    /// Replies with the values of fields, and then sets their expiry time, if there is one.
    fn get_fields(&mut self, fields: Range<usize>, time: Option<u64>) -> Result<(), Stop> {
        let request = self.request;
        let now = self.ctx.now_ms;
        let hash = self.db.read::<Hash>(self.ctx, request.arg(1))?;
        let values = fields.clone().filter_map(|index| hash?.get(request.arg(index)));
        self.ctx.borrow_memory(values.map(|value| value.len()).sum())?;
        self.change_fields(
            fields,
            |reply| reply.null(),
            |hash, field, outcome, reply| {
                reply.bulk_or_null(hash.get(field).map(|value| &**value));
                if let Some(time) = time {
                    outcome.set_time(hash, field, time, now);
                }
            },
        )
    }
}

pub(super) fn hexpire(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    expire_fields(call, SECONDS, "hexpire")
}

pub(super) fn hpexpire(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    expire_fields(call, MILLIS, "hpexpire")
}

pub(super) fn hexpireat(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    expire_fields(call, AT_SECONDS, "hexpireat")
}

pub(super) fn hpexpireat(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    expire_fields(call, AT_MILLIS, "hpexpireat")
}

/// `key time [NX|XX|GT|LT] FIELDS count field ...`
fn expire_fields(call: &mut Call<'_, '_, '_>, unit: Unit, command: &str) -> Result<(), Stop> {
    call.check_hash()?;
    let time = call.time_of_fields(2, unit, command)?;
    let now = call.ctx.now_ms;
    let mut conditions: Vec<fn(u64, u64) -> bool> = Vec::new();
    let fields = call.fields_among_options(3, 1, "ERR Parameter `numFields` should be greater than 0", |word, _| {
        conditions.push(match word {
            b"nx" => |_, current| current == NEVER,
            b"xx" => |_, current| current != NEVER,
            b"gt" => |wanted, current| wanted > current,
            b"lt" => |wanted, current| wanted < current,
            _ => return Ok(0),
        });
        Ok(1)
    })?;
    if conditions.len() > 1 {
        return Err(CommandError::other("ERR Multiple condition flags specified").into());
    }
    call.change_fields(
        fields,
        |reply| reply.integer(NO_FIELD),
        |hash, field, outcome, reply| {
            let is_unmet = hash.contains(field) && !conditions.iter().all(|holds| holds(time, hash.time(field)));
            reply.integer(if is_unmet { UNMET } else { outcome.set_time(hash, field, time, now) });
        },
    )
}

pub(super) fn hpersist(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let fields = call.only_fields()?;
    let now = call.ctx.now_ms;
    call.change_fields(
        fields,
        |reply| reply.integer(NO_FIELD),
        |hash, field, outcome, reply| reply.integer(outcome.set_time(hash, field, NEVER, now)),
    )
}

pub(super) fn httl(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    write_times(call, SECONDS)
}

pub(super) fn hpttl(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    write_times(call, MILLIS)
}

pub(super) fn hexpiretime(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    write_times(call, AT_SECONDS)
}

pub(super) fn hpexpiretime(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    write_times(call, AT_MILLIS)
}

/// Seconds are rounded up, unlike those of `TTL`.
fn write_times(call: &mut Call<'_, '_, '_>, unit: Unit) -> Result<(), Stop> {
    let fields = call.only_fields()?;
    let base = if unit.is_absolute { 0 } else { call.ctx.now_ms };
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    call.reply.array(fields.len());
    for field in call.request.from(fields.start) {
        call.reply.integer(match hash.filter(|hash| hash.contains(field)).map(|hash| hash.time(field)) {
            None => NO_FIELD,
            Some(NEVER) => NO_TIME,
            Some(time) => {
                i64::try_from(time.saturating_sub(base).div_ceil(unit.millis.unsigned_abs())).unwrap_or(i64::MAX)
            }
        });
    }
    Ok(())
}

pub(super) fn hgetdel(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let fields = call.only_fields()?;
    call.get_fields(fields, Some(0))
}

const BAD_COUNT: &str = "ERR invalid number of fields";

/// Reads `EX`, `PX`, `EXAT` or `PXAT` with its time, or the word `other`, which sets `time` to [`NEVER`]. Returns how many
/// arguments the option takes.
fn time_option(
    call: &Call<'_, '_, '_>,
    word: &[u8],
    index: usize,
    command: &str,
    other: &str,
    time: &mut Option<u64>,
) -> Result<usize, CommandError> {
    let unit = parse_unit(word);
    if unit.is_none() && !call.is_word(index, other) {
        return Ok(0);
    }
    if time.is_some() {
        return Err(CommandError::other(format!(
            "ERR Only one of EX, PX, EXAT, PXAT or {other} arguments can be specified"
        )));
    }
    if unit.is_some() && index + 1 == call.request.len() {
        return Err(CommandError::other("ERR missing expire time"));
    }
    *time = Some(unit.map_or(Ok(NEVER), |unit| call.time_of_fields(index + 1, unit, command))?);
    Ok(1 + usize::from(unit.is_some()))
}

/// `HGETEX key [EX|PX|EXAT|PXAT time|PERSIST] FIELDS count field ...`
pub(super) fn hgetex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    call.check_hash()?;
    let mut time = None;
    let fields = call.fields_among_options(2, 1, BAD_COUNT, |word, index| {
        time_option(call, word, index, "hgetex", "PERSIST", &mut time)
    })?;
    call.get_fields(fields, time)
}

/// `HSETEX key [NX|XX] [FNX|FXX] [EX|PX|EXAT|PXAT time|KEEPTTL] FIELDS count field value ...`. Only Valkey has `NX` and `XX`.
pub(super) fn hsetex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let request = call.request;
    let now = call.ctx.now_ms;
    let mut time = None;
    let mut key_must_exist = None;
    let mut fields_must_exist = None;
    let positions = call.fields_among_options(2, 2, BAD_COUNT, |word, index| match word {
        b"nx" | b"xx" => key_must_exist.replace(word == b"xx").map_or(Ok(1), |_| Err(CommandError::Syntax)),
        b"fnx" | b"fxx" => {
            let twice = CommandError::other("ERR Only one of FXX or FNX arguments can be specified");
            fields_must_exist.replace(word == b"fxx").map_or(Ok(1), |_| Err(twice))
        }
        _ => time_option(call, word, index, "hsetex", "KEEPTTL", &mut time),
    })?;
    let pairs = positions.step_by(2).map(|index| (request.arg(index), request.arg(index + 1)));
    let hash = call.db.read::<Hash>(call.ctx, key)?;
    let exists = |field: &[u8]| hash.is_some_and(|hash| hash.contains(field));
    let is_met = key_must_exist.is_none_or(|must| must == hash.is_some())
        && fields_must_exist.is_none_or(|must| pairs.clone().all(|(field, _)| exists(field) == must));
    call.reply.flag(is_met);
    if !is_met {
        return Ok(());
    }
    let mut outcome = Outcome::default();
    call.db.edit::<Hash, _>(call.ctx, key, MissingKeyPolicy::Create, |hash, _| {
        for (field, value) in pairs {
            match time {
                None => {
                    hash.insert(field, value.into());
                }
                Some(NEVER) => hash.update(field, value.into()),
                Some(time) => {
                    hash.update(field, value.into());
                    outcome.set_time(hash, field, time, now);
                }
            }
        }
    })?;
    call.changed(key, Class::Hash, "hset");
    outcome.report(call);
    Ok(())
}

//! Hashes: `HSET`, `HGET` and related commands.

use super::counters::add_decimals;
use crate::call::{Call, Stop};
use crate::context::Class;
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::limits::ELEMENTS_MAX;
use crate::value::Hash;
use resp::{Command, Protocol, parse_float, parse_integer};

pub(super) fn hset(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let added = set_fields(call, Command::Hset)?;
    call.reply.count(added);
    Ok(())
}

pub(super) fn hmset(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    set_fields(call, Command::Hmset)?;
    call.reply.ok();
    Ok(())
}

fn set_fields(call: &mut Call<'_, '_, '_>, command: Command) -> Result<usize, Stop> {
    if !call.request.len().is_multiple_of(2) {
        return Err(call.arity_error(command));
    }
    let key = call.key();
    let request = call.request;
    let added = call.db.edit::<Hash, _>(call.ctx, key, MissingKeyPolicy::Create, |hash, _| {
        let positions = (2..request.len()).step_by(2);
        positions.filter(|index| hash.insert(request.arg(*index), request.arg(index + 1).into()).is_none()).count()
    })?;
    call.changed(key, Class::Hash, "hset");
    Ok(added.unwrap_or_default())
}

pub(super) fn hsetnx(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let field = call.arg(2);
    let value = call.arg(3);
    let is_new = !call.db.read::<Hash>(call.ctx, key)?.is_some_and(|hash| hash.contains(field));
    if is_new {
        call.db.edit::<Hash, _>(call.ctx, key, MissingKeyPolicy::Create, |hash, _| hash.insert(field, value.into()))?;
        call.changed(key, Class::Hash, "hset");
    }
    call.reply.flag(is_new);
    Ok(())
}

pub(super) fn hget(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    call.reply.bulk_or_null(hash.and_then(|hash| hash.get(call.request.arg(2))).map(|value| &**value));
    Ok(())
}

pub(super) fn hmget(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    call.reply.array(call.request.len() - 2);
    for field in call.request.from(2) {
        call.reply.bulk_or_null(hash.and_then(|hash| hash.get(field)).map(|value| &**value));
    }
    Ok(())
}

pub(super) fn hdel(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let request = call.request;
    let removed = call.db.edit::<Hash, _>(call.ctx, key, MissingKeyPolicy::Leave, |hash, _| {
        let removed = request.from(2).filter(|field| hash.remove(field).is_some()).count();
        hash.pack();
        removed
    })?;
    let removed = removed.unwrap_or_default();
    if removed > 0 {
        call.changed(key, Class::Hash, "hdel");
        call.note_if_gone(key);
    }
    call.reply.count(removed);
    Ok(())
}

pub(super) fn hexists(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    call.reply.flag(hash.is_some_and(|hash| hash.contains(call.request.arg(2))));
    Ok(())
}

pub(super) fn hlen(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    call.reply.count(hash.map_or(0, |hash| hash.len()));
    Ok(())
}

pub(super) fn hstrlen(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    call.reply.count(hash.and_then(|hash| hash.get(call.request.arg(2))).map_or(0, |value| value.len()));
    Ok(())
}

pub(super) fn hgetall(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    call.reply.map(hash.map_or(0, |hash| hash.len()));
    for (field, value) in hash.into_iter().flat_map(|hash| hash.iter()) {
        call.reply.bulk(field);
        call.reply.bulk(value);
    }
    Ok(())
}

pub(super) fn hkeys(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    call.reply.array(hash.map_or(0, |hash| hash.len()));
    for field in hash.into_iter().flat_map(|hash| hash.keys()) {
        call.reply.bulk(field);
    }
    Ok(())
}

pub(super) fn hvals(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    call.reply.array(hash.map_or(0, |hash| hash.len()));
    for (_, value) in hash.into_iter().flat_map(|hash| hash.iter()) {
        call.reply.bulk(value);
    }
    Ok(())
}

pub(super) fn hincrby(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let field = call.arg(2);
    let more = call.integer(3)?;
    let old = match call.db.read::<Hash>(call.ctx, key)?.and_then(|hash| hash.get(field)) {
        Some(text) => parse_integer(text).ok_or(CommandError::other("ERR hash value is not an integer"))?,
        None => 0,
    };
    let sum = old.checked_add(more).ok_or(CommandError::other("ERR increment or decrement would overflow"))?;
    set_field(call, key, field, sum.to_string().as_bytes(), "hincrby")?;
    call.reply.integer(sum);
    Ok(())
}

pub(super) fn hincrbyfloat(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let field = call.arg(2);
    let more = call.float(3)?;
    if more.is_infinite() {
        return Err(CommandError::other("ERR value is NaN or Infinity").into());
    }
    let old = call.db.read::<Hash>(call.ctx, key)?.and_then(|hash| hash.get(field));
    let old: &[u8] = old.map_or(b"0", |text| text);
    parse_float(old).ok_or(CommandError::other("ERR hash value is not a float"))?;
    let sum = add_decimals(old, call.request.arg(3))?;
    set_field(call, key, field, sum.as_bytes(), "hincrbyfloat")?;
    call.reply.bulk(sum.as_bytes());
    Ok(())
}

fn set_field(
    call: &mut Call<'_, '_, '_>,
    key: &[u8],
    field: &[u8],
    value: &[u8],
    event: &'static str,
) -> Result<(), CommandError> {
    call.db.edit::<Hash, _>(call.ctx, key, MissingKeyPolicy::Create, |hash, _| hash.update(field, value.into()))?;
    call.changed(key, Class::Hash, event);
    Ok(())
}

pub(super) fn hrandfield(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let with_values = call.is_word(3, "withvalues");
    if call.request.len() > 4 || (call.request.len() == 4 && !with_values) {
        return Err(CommandError::Syntax.into());
    }
    let wanted = if call.request.len() > 2 { Some(call.integer(2)?) } else { None };
    if wanted.is_some_and(|count| count < -i64::try_from(ELEMENTS_MAX / 2).unwrap_or(0)) {
        return Err(CommandError::other("ERR value is out of range").into());
    }
    super::sets::borrow_for_picks(call, wanted, size_of::<u32>())?;
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    let Some(wanted) = wanted else {
        let index = hash.and_then(|hash| hash.random(&mut call.ctx.rng));
        let entry = index.and_then(|index| hash.and_then(|hash| hash.at(index)));
        call.reply.bulk_or_null(entry.map(|(field, _)| field));
        return Ok(());
    };
    let Some(hash) = hash else {
        call.reply.array(0);
        return Ok(());
    };
    let positions = super::sets::some_positions(hash, wanted, &mut call.ctx.rng);
    let is_in_pairs = with_values && call.reply.protocol() == Protocol::Three;
    call.reply.array(if with_values && !is_in_pairs { positions.len() * 2 } else { positions.len() });
    for (field, value) in positions.into_iter().filter_map(|index| hash.at(index)) {
        if is_in_pairs {
            call.reply.array(2);
        }
        call.reply.bulk(field);
        if with_values {
            call.reply.bulk(value);
        }
    }
    Ok(())
}

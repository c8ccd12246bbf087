//! Sets: `SADD`, `SPOP` and related commands.

use super::ranges;
use crate::call::{Call, Stop};
use crate::context::Class;
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::limits::ELEMENTS_MAX;
use crate::table::Table;
use crate::value::Set;
use crate::weight::Weigh;
use fastrand::Rng;

pub(super) fn sadd(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let request = call.request;
    let added = call.db.edit::<Set, _>(call.ctx, key, MissingKeyPolicy::Create, |set, _| {
        request.from(2).filter(|member| set.insert(member, ()).is_none()).count()
    })?;
    let added = added.unwrap_or_default();
    if added > 0 {
        call.changed(key, Class::Set, "sadd");
    }
    call.reply.count(added);
    Ok(())
}

pub(super) fn srem(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let request = call.request;
    let removed = call.db.edit::<Set, _>(call.ctx, key, MissingKeyPolicy::Leave, |set, _| {
        let removed = request.from(2).filter(|member| set.remove(member).is_some()).count();
        set.pack();
        removed
    })?;
    let removed = removed.unwrap_or_default();
    if removed > 0 {
        call.changed(key, Class::Set, "srem");
        call.note_if_gone(key);
    }
    call.reply.count(removed);
    Ok(())
}

pub(super) fn scard(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let set = call.db.read::<Set>(call.ctx, call.request.arg(1))?;
    call.reply.count(set.map_or(0, Set::len));
    Ok(())
}

pub(super) fn sismember(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let set = call.db.read::<Set>(call.ctx, call.request.arg(1))?;
    call.reply.flag(set.is_some_and(|set| set.contains(call.request.arg(2))));
    Ok(())
}

pub(super) fn smismember(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let set = call.db.read::<Set>(call.ctx, call.request.arg(1))?;
    call.reply.array(call.request.len() - 2);
    for member in call.request.from(2) {
        call.reply.flag(set.is_some_and(|set| set.contains(member)));
    }
    Ok(())
}

pub(super) fn smembers(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let set = call.db.read::<Set>(call.ctx, call.request.arg(1))?;
    call.reply.set(set.map_or(0, Set::len));
    for member in set.into_iter().flat_map(Set::keys) {
        call.reply.bulk(member);
    }
    Ok(())
}

pub(super) fn smove(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let from = call.arg(1);
    let to = call.arg(2);
    let member = call.arg(3);
    let Some(set) = call.db.read::<Set>(call.ctx, from)? else {
        call.reply.flag(false);
        return Ok(());
    };
    let is_in = set.contains(member);
    let is_new = !call.db.read::<Set>(call.ctx, to)?.is_some_and(|set| set.contains(member));
    if is_in && from != to {
        call.db.edit::<Set, _>(call.ctx, from, MissingKeyPolicy::Leave, |set, _| set.remove(member))?;
        call.changed(from, Class::Set, "srem");
        call.note_if_gone(from);
    }
    if is_in && is_new {
        call.db.edit::<Set, _>(call.ctx, to, MissingKeyPolicy::Create, |set, _| set.insert(member, ()))?;
        call.changed(to, Class::Set, "sadd");
    }
    call.reply.flag(is_in);
    Ok(())
}

pub(super) fn spop(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    if call.request.len() > 3 {
        return Err(CommandError::Syntax.into());
    }
    let count = if call.request.len() == 3 {
        Some(ranges::positive(call.integer(2)?, "ERR value is out of range, must be positive")?)
    } else {
        None
    };
    let key = call.key();
    let popped = call.db.edit::<Set, _>(call.ctx, key, MissingKeyPolicy::Leave, |set, ctx| {
        let mut popped = Vec::new();
        while popped.len() < count.unwrap_or(1) {
            let Some((member, ())) = set.random(&mut ctx.rng).and_then(|index| set.remove_at(index)) else { break };
            popped.push(member);
            set.pack();
        }
        // Members return to their set when there is no memory to send them.
        if let Err(error) = ctx.borrow_memory(popped.iter().map(|member| member.len()).sum()) {
            for member in &popped {
                set.insert_new(member, ());
            }
            return Err(error);
        }
        Ok(popped)
    })?;
    let popped = popped.transpose()?.unwrap_or_default();
    match count {
        None => call.reply.bulk_or_null(popped.first().map(|member| &**member)),
        Some(_) => {
            call.reply.set(popped.len());
            for member in &popped {
                call.reply.bulk(member);
            }
        }
    }
    if !popped.is_empty() {
        call.changed(key, Class::Set, "spop");
        call.note_if_gone(key);
    }
    Ok(())
}

pub(super) fn srandmember(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    if call.request.len() > 3 {
        return Err(CommandError::Syntax.into());
    }
    let wanted = if call.request.len() == 3 { Some(call.integer(2)?) } else { None };
    if wanted.is_some_and(|count| count < -i64::try_from(ELEMENTS_MAX).unwrap_or(0)) {
        return Err(CommandError::other("ERR value is out of range").into());
    }
    borrow_for_picks(call, wanted, size_of::<u32>())?;
    let set = call.db.read::<Set>(call.ctx, call.request.arg(1))?;
    let Some(wanted) = wanted else {
        let index = set.and_then(|set| set.random(&mut call.ctx.rng));
        let entry = index.and_then(|index| set.and_then(|set| set.at(index)));
        call.reply.bulk_or_null(entry.map(|(member, ())| member));
        return Ok(());
    };
    let positions = set.map(|set| some_positions(set, wanted, &mut call.ctx.rng)).unwrap_or_default();
    call.reply.array(positions.len());
    let members = positions.into_iter().filter_map(|index| set.and_then(|set| set.at(index)));
    for (member, ()) in members {
        call.reply.bulk(member);
    }
    Ok(())
}

/// Reserves `bytes` for each random element that is wanted with repetitions. The value does not bound their number.
pub(super) fn borrow_for_picks(
    call: &mut Call<'_, '_, '_>,
    wanted: Option<i64>,
    bytes: usize,
) -> Result<(), CommandError> {
    let count = wanted.filter(|wanted| *wanted < 0).and_then(|wanted| usize::try_from(wanted.unsigned_abs()).ok());
    // A growing list takes up to twice its length.
    call.ctx.borrow_memory(count.unwrap_or(0).saturating_mul(bytes * 2))
}

/// Slots of random entries: `wanted` distinct ones or, if it is negative, that many with repetitions.
pub(super) fn some_positions<V: Weigh>(table: &Table<V>, wanted: i64, rng: &mut Rng) -> Vec<u32> {
    let count = usize::try_from(wanted.unsigned_abs()).unwrap_or(usize::MAX);
    if wanted < 0 {
        return (0..count).map_while(|_| table.random(rng)).collect();
    }
    let mut positions: Vec<u32> =
        (0..u32::try_from(table.positions()).unwrap_or(u32::MAX)).filter(|index| table.at(*index).is_some()).collect();
    if count < positions.len() {
        // The first `count` of a shuffle.
        for index in 0..count {
            let other = rng.usize(index..positions.len());
            positions.swap(index, other);
        }
        positions.truncate(count);
    }
    positions
}

//! Moving and blocking pops of list elements: `LMOVE`, `BLPOP` and their family.

use super::set_algebra::counted_keys;
use crate::call::{Call, Stop, wait_time};
use crate::context::Class;
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::value::{End, List};

pub(super) fn rpoplpush(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let is_moved = shift(call, End::Right, End::Left)?;
    reply_nothing(call, is_moved)
}

pub(super) fn lmove(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let from = end_at(call, 3)?;
    let to = end_at(call, 4)?;
    let is_moved = shift(call, from, to)?;
    reply_nothing(call, is_moved)
}

fn reply_nothing(call: &mut Call<'_, '_, '_>, has_reply: bool) -> Result<(), Stop> {
    if !has_reply {
        call.reply.null();
    }
    Ok(())
}

pub(super) fn brpoplpush(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let time = wait_time(call.arg(3))?;
    if shift(call, End::Right, End::Left)? { Ok(()) } else { Err(Stop::Wait(time)) }
}

pub(super) fn blmove(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let from = end_at(call, 3)?;
    let to = end_at(call, 4)?;
    let time = wait_time(call.arg(5))?;
    if shift(call, from, to)? { Ok(()) } else { Err(Stop::Wait(time)) }
}

fn end_at(call: &Call<'_, '_, '_>, index: usize) -> Result<End, CommandError> {
    if call.is_word(index, "left") {
        Ok(End::Left)
    } else if call.is_word(index, "right") {
        Ok(End::Right)
    } else {
        Err(CommandError::Syntax)
    }
}

/// Takes an element from the list of the first key, pushes it to that of the second, and returns it.
fn shift(call: &mut Call<'_, '_, '_>, from: End, to: End) -> Result<bool, CommandError> {
    let source = call.arg(1);
    let target = call.arg(2);
    if call.db.read::<List>(call.ctx, source)?.is_none() {
        return Ok(false);
    }
    call.db.read::<List>(call.ctx, target)?;
    let Some(element) = call.take_elements(source, from, 1)?.and_then(|mut popped| popped.pop()) else {
        return Ok(false);
    };
    call.db.edit::<List, _>(call.ctx, target, MissingKeyPolicy::Create, |list, _| list.push(to, &element))?;
    call.changed(target, Class::List, if to == End::Left { "lpush" } else { "rpush" });
    call.reply.bulk(&element);
    Ok(true)
}

pub(super) fn blpop(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    pop_first(call, End::Left)
}

pub(super) fn brpop(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    pop_first(call, End::Right)
}

/// Pops from the first list that exists.
fn pop_first(call: &mut Call<'_, '_, '_>, end: End) -> Result<(), Stop> {
    let last = call.request.len() - 1;
    let time = wait_time(call.arg(last))?;
    for key in call.request.from(1).take(last - 1) {
        let Some(element) = call.take_elements(key, end, 1)?.and_then(|mut popped| popped.pop()) else { continue };
        call.reply.array(2);
        call.reply.bulk(key);
        call.reply.bulk(&element);
        return Ok(());
    }
    Err(Stop::Wait(time))
}

pub(super) fn lmpop(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    if !pop_many(call, 1)? {
        call.reply.null_array();
    }
    Ok(())
}

pub(super) fn blmpop(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let time = wait_time(call.arg(1))?;
    if pop_many(call, 2)? { Ok(()) } else { Err(Stop::Wait(time)) }
}

/// `numkeys key ... LEFT|RIGHT [COUNT n]` from a place on.
fn pop_many(call: &mut Call<'_, '_, '_>, index: usize) -> Result<bool, CommandError> {
    let (keys, rest) = counted_keys(call, index).map_err(|error| match error {
        CommandError::NoKeys => error,
        _ => CommandError::Syntax,
    })?;
    let end = end_at(call, rest)?;
    let count = count_option(call, rest + 1)?;
    for key in keys {
        let popped = call.take_elements(key, end, count)?.filter(|popped| !popped.is_empty());
        let Some(popped) = popped else { continue };
        call.reply.array(2);
        call.reply.bulk(key);
        call.reply.array(popped.len());
        for element in &popped {
            call.reply.bulk(element);
        }
        return Ok(true);
    }
    Ok(false)
}

/// `[COUNT n]` at the end of a request; 1 without it.
pub(super) fn count_option(call: &Call<'_, '_, '_>, index: usize) -> Result<usize, CommandError> {
    match call.request.len() - index.min(call.request.len()) {
        0 => Ok(1),
        2 if call.is_word(index, "count") => {
            let count = resp::parse_integer(call.arg(index + 1)).and_then(|count| usize::try_from(count).ok());
            count.filter(|count| *count > 0).ok_or(CommandError::other("ERR count should be greater than 0"))
        }
        _ => Err(CommandError::Syntax),
    }
}

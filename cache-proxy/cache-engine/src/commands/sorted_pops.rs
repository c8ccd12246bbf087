//! Blocking and non-blocking pops of the lowest or highest scores: `ZPOPMIN`, `BZPOPMIN` and their family.

use super::list_moves::count_option;
use super::ranges;
use super::set_algebra::counted_keys;
use crate::call::{Call, Stop, wait_time};
use crate::context::Class;
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::sorted_set::SortedSet;
use resp::Protocol;

/// Which end is popped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Side {
    Lowest,
    Highest,
}

type PoppedMembers = Vec<(Box<[u8]>, f64)>;

fn take(call: &mut Call<'_, '_, '_>, key: &[u8], side: Side, count: usize) -> Result<PoppedMembers, CommandError> {
    let popped = call.db.edit::<SortedSet, _>(call.ctx, key, MissingKeyPolicy::Leave, |set, ctx| {
        let count = count.min(set.len());
        let begin = if side == Side::Lowest { 0 } else { set.len() - count };
        // Members stay in their set when there is no memory to send them.
        ctx.borrow_memory(set.range(begin, begin + count).map(|(member, _)| member.len()).sum())?;
        Ok::<_, CommandError>(set.remove_ranks(begin, begin + count))
    })?;
    let mut popped = popped.transpose()?.unwrap_or_default();
    if side == Side::Highest {
        popped.reverse();
    }
    if !popped.is_empty() {
        call.changed(key, Class::Sorted, if side == Side::Lowest { "zpopmin" } else { "zpopmax" });
        call.note_if_gone(key);
    }
    Ok(popped)
}

pub(super) fn zpopmin(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    pop(call, Side::Lowest)
}

pub(super) fn zpopmax(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    pop(call, Side::Highest)
}

fn pop(call: &mut Call<'_, '_, '_>, side: Side) -> Result<(), Stop> {
    let count = match call.request.len() {
        2 => None,
        3 => Some(ranges::positive(call.integer(2)?, "ERR value is out of range, must be positive")?),
        _ => return Err(CommandError::Syntax.into()),
    };
    let popped = take(call, call.key(), side, count.unwrap_or(1))?;
    // Without a count RESP3 has one flat pair, with one a list of pairs.
    let is_in_pairs = count.is_some() && call.reply.protocol() == Protocol::Three;
    call.reply.array(if is_in_pairs { popped.len() } else { popped.len() * 2 });
    for (member, score) in &popped {
        if is_in_pairs {
            call.reply.array(2);
        }
        call.reply.bulk(member);
        call.reply.double(*score);
    }
    Ok(())
}

pub(super) fn bzpopmin(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    pop_first(call, Side::Lowest)
}

pub(super) fn bzpopmax(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    pop_first(call, Side::Highest)
}

fn pop_first(call: &mut Call<'_, '_, '_>, side: Side) -> Result<(), Stop> {
    let last = call.request.len() - 1;
    let time = wait_time(call.arg(last))?;
    for key in call.request.from(1).take(last - 1) {
        let Some((member, score)) = take(call, key, side, 1)?.pop() else { continue };
        call.reply.array(3);
        call.reply.bulk(key);
        call.reply.bulk(&member);
        call.reply.double(score);
        return Ok(());
    }
    Err(Stop::Wait(time))
}

pub(super) fn zmpop(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    if !pop_many(call, 1)? {
        call.reply.null_array();
    }
    Ok(())
}

pub(super) fn bzmpop(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let time = wait_time(call.arg(1))?;
    if pop_many(call, 2)? { Ok(()) } else { Err(Stop::Wait(time)) }
}

/// `numkeys key ... MIN|MAX [COUNT n]` from a place on.
fn pop_many(call: &mut Call<'_, '_, '_>, index: usize) -> Result<bool, CommandError> {
    let (keys, rest) = counted_keys(call, index).map_err(|error| match error {
        CommandError::NoKeys => error,
        _ => CommandError::Syntax,
    })?;
    let side = match (call.is_word(rest, "min"), call.is_word(rest, "max")) {
        (true, _) => Side::Lowest,
        (_, true) => Side::Highest,
        _ => return Err(CommandError::Syntax),
    };
    let count = count_option(call, rest + 1)?;
    for key in keys {
        let popped = take(call, key, side, count)?;
        if popped.is_empty() {
            continue;
        }
        call.reply.array(2);
        call.reply.bulk(key);
        call.reply.array(popped.len());
        for (member, score) in &popped {
            call.reply.array(2);
            call.reply.bulk(member);
            call.reply.double(*score);
        }
        return Ok(true);
    }
    Ok(false)
}

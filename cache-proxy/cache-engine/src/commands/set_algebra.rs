//! Set operations: `SUNION`, `SINTER`, `SDIFF`, and their `STORE` forms.

use super::ranges;
use crate::call::{Call, Stop};
use crate::context::Class;
use crate::error::CommandError;
use crate::value::{Kind, Set};
use resp::parse_integer;

/// How sets are combined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SetOperation {
    Union,
    Intersection,
    Difference,
}

pub(super) fn sunion(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    respond(call, SetOperation::Union)
}

pub(super) fn sinter(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    respond(call, SetOperation::Intersection)
}

pub(super) fn sdiff(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    respond(call, SetOperation::Difference)
}

pub(super) fn sunionstore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    store(call, SetOperation::Union, "sunionstore")
}

pub(super) fn sinterstore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    store(call, SetOperation::Intersection, "sinterstore")
}

pub(super) fn sdiffstore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    store(call, SetOperation::Difference, "sdiffstore")
}

fn respond(call: &mut Call<'_, '_, '_>, way: SetOperation) -> Result<(), Stop> {
    let keys: Vec<&[u8]> = call.request.from(1).collect();
    let set = together(call, &keys, way)?;
    call.reply.set(set.len());
    for member in set.keys() {
        call.reply.bulk(member);
    }
    Ok(())
}

fn store(call: &mut Call<'_, '_, '_>, way: SetOperation, event: &'static str) -> Result<(), Stop> {
    let target = call.key();
    let keys: Vec<&[u8]> = call.request.from(2).collect();
    let set = together(call, &keys, way)?;
    let count = set.len();
    if count > 0 {
        call.db.put(call.ctx, target, set.wrap(), crate::limits::NEVER);
        call.changed(target, Class::Set, event);
    } else if call.db.remove(call.ctx, target) {
        call.changed(target, Class::Generic, "del");
    }
    call.reply.count(count);
    Ok(())
}

fn together(call: &mut Call<'_, '_, '_>, keys: &[&[u8]], way: SetOperation) -> Result<Set, CommandError> {
    let mut result = Set::new(call.db.seed());
    // All keys are checked before anything is written: a key of another type fails the command.
    for key in keys {
        let bytes = call.db.read::<Set>(call.ctx, key)?.map_or(0, Set::bytes);
        call.ctx.borrow_memory(bytes)?;
    }
    for (index, key) in keys.iter().enumerate() {
        let set = call.db.read::<Set>(call.ctx, key)?;
        match way {
            _ if index == 0 => {
                for member in set.into_iter().flat_map(Set::keys) {
                    result.insert(member, ());
                }
            }
            SetOperation::Union => {
                for member in set.into_iter().flat_map(Set::keys) {
                    result.insert(member, ());
                }
            }
            SetOperation::Difference => {
                for member in set.into_iter().flat_map(Set::keys) {
                    result.remove(member);
                }
            }
            SetOperation::Intersection => {
                let missing: Vec<Box<[u8]>> = result
                    .keys()
                    .filter(|member| !set.is_some_and(|set| set.contains(member)))
                    .map(Into::into)
                    .collect();
                for member in &missing {
                    result.remove(member);
                }
            }
        }
    }
    Ok(result)
}

pub(super) fn sintercard(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let (keys, rest) = counted_keys(call, 1)?;
    let limit = count_limit(call, rest)?;
    let count = together(call, &keys, SetOperation::Intersection)?.len();
    call.reply.count(count.min(limit));
    Ok(())
}

/// The optional `LIMIT` at `index` of a command that counts an intersection. 0 means none.
pub(super) fn count_limit(call: &Call<'_, '_, '_>, index: usize) -> Result<usize, CommandError> {
    match call.request.len() - index {
        0 => Ok(usize::MAX),
        2 if call.is_word(index, "limit") => {
            let limit = ranges::positive(call.integer(index + 1).unwrap_or(-1), "ERR LIMIT can't be negative")?;
            Ok(if limit == 0 { usize::MAX } else { limit })
        }
        _ => Err(CommandError::Syntax),
    }
}

/// The keys that follow their count at `index`, and the index after them.
pub(super) fn counted_keys<'r>(call: &Call<'_, 'r, '_>, index: usize) -> Result<(Vec<&'r [u8]>, usize), CommandError> {
    let count = parse_integer(call.arg(index)).and_then(|count| usize::try_from(count).ok()).filter(|count| *count > 0);
    let count = count.ok_or(CommandError::NoKeys)?;
    let first = index + 1;
    if count > call.request.len() - first {
        return Err(CommandError::other("ERR Number of keys can't be greater than number of args"));
    }
    Ok((call.request.from(first).take(count).collect(), first + count))
}

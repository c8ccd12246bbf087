//! Lists: `LPUSH`, `LRANGE` and related commands.

use super::ranges;
use crate::call::{Call, Stop};
use crate::context::Class;
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::value::{End, List};

pub(super) fn lpush(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    push(call, End::Left, MissingKeyPolicy::Create)
}

pub(super) fn rpush(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    push(call, End::Right, MissingKeyPolicy::Create)
}

pub(super) fn lpushx(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    push(call, End::Left, MissingKeyPolicy::Leave)
}

pub(super) fn rpushx(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    push(call, End::Right, MissingKeyPolicy::Leave)
}

fn push(call: &mut Call<'_, '_, '_>, end: End, missing: MissingKeyPolicy) -> Result<(), Stop> {
    let key = call.key();
    let request = call.request;
    let length = call.db.edit::<List, _>(call.ctx, key, missing, |list, _| {
        for element in request.from(2) {
            list.push(end, element);
        }
        list.len()
    })?;
    if length.is_some() {
        call.changed(key, Class::List, if end == End::Left { "lpush" } else { "rpush" });
    }
    call.reply.count(length.unwrap_or_default());
    Ok(())
}

pub(super) fn lpop(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    pop(call, End::Left)
}

pub(super) fn rpop(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    pop(call, End::Right)
}

fn pop(call: &mut Call<'_, '_, '_>, end: End) -> Result<(), Stop> {
    let refusal = "ERR value is out of range, must be positive";
    let count = match call.request.len() {
        2 => None,
        3 => {
            Some(call.integer(2).map_err(|_| CommandError::other(refusal)).and_then(|n| ranges::positive(n, refusal))?)
        }
        _ => {
            let name = if end == End::Left { "lpop" } else { "rpop" };
            return Err(CommandError::Arity(name.into()).into());
        }
    };
    let key = call.key();
    let popped = call.take_elements(key, end, count.unwrap_or(1))?;
    match (count, popped) {
        (None, popped) => {
            call.reply.bulk_or_null(popped.as_ref().and_then(|popped| popped.first()).map(|element| &**element))
        }
        (Some(_), None) => call.reply.null_array(),
        (Some(_), Some(popped)) => {
            call.reply.array(popped.len());
            for element in &popped {
                call.reply.bulk(element);
            }
        }
    }
    Ok(())
}

impl Call<'_, '_, '_> {
    /// Takes elements from an end of a list; `None` without the list.
    pub(super) fn take_elements(
        &mut self,
        key: &[u8],
        end: End,
        count: usize,
    ) -> Result<Option<Vec<Box<[u8]>>>, CommandError> {
        let popped = self
            .db
            .edit::<List, _>(self.ctx, key, MissingKeyPolicy::Leave, |list, ctx| {
                let count = count.min(list.len());
                let taken = if end == End::Left { 0..count } else { list.len() - count..list.len() };
                // An element stays in its list when there is no memory to send it.
                ctx.borrow_memory(list.elements().range(taken).map(|element| element.len()).sum())?;
                Ok((0..count).map_while(|_| list.pop(end)).collect::<Vec<_>>())
            })
            .and_then(Option::transpose)?;
        if popped.as_ref().is_some_and(|popped| !popped.is_empty()) {
            self.changed(key, Class::List, if end == End::Left { "lpop" } else { "rpop" });
            self.note_if_gone(key);
        }
        Ok(popped)
    }
}

pub(super) fn llen(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let list = call.db.read::<List>(call.ctx, call.request.arg(1))?;
    call.reply.count(list.map_or(0, List::len));
    Ok(())
}

pub(super) fn lrange(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let first = call.integer(2)?;
    let last = call.integer(3)?;
    let list = call.db.read::<List>(call.ctx, call.request.arg(1))?;
    let (begin, end) = ranges::positions(first, last, list.map_or(0, List::len));
    call.reply.array(end - begin);
    let elements = list.into_iter().flat_map(|list| list.elements().range(begin..end));
    for element in elements {
        call.reply.bulk(element);
    }
    Ok(())
}

/// An index from the start or, if negative, from the end.
fn position_in(list: &List, index: i64) -> Option<usize> {
    let length = i64::try_from(list.len()).ok()?;
    usize::try_from(if index < 0 { index.checked_add(length)? } else { index }).ok().filter(|index| *index < list.len())
}

pub(super) fn lindex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let index = call.integer(2)?;
    let list = call.db.read::<List>(call.ctx, call.request.arg(1))?;
    let element = list.and_then(|list| list.elements().get(position_in(list, index)?));
    call.reply.bulk_or_null(element.map(|element| &**element));
    Ok(())
}

pub(super) fn lset(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let element = call.arg(3);
    let list = call.db.read::<List>(call.ctx, key)?.ok_or(CommandError::NoSuchKey)?;
    let index = position_in(list, call.request.get(2).and_then(resp::parse_integer).ok_or(CommandError::NotInteger)?);
    let index = index.ok_or(CommandError::OutOfRange)?;
    call.db.edit::<List, _>(call.ctx, key, MissingKeyPolicy::Leave, |list, _| list.set(index, element))?;
    call.changed(key, Class::List, "lset");
    call.reply.ok();
    Ok(())
}

pub(super) fn linsert(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let is_after = call.is_word(2, "after");
    if !is_after && !call.is_word(2, "before") {
        return Err(CommandError::Syntax.into());
    }
    let key = call.arg(1);
    let pivot = call.arg(3);
    let element = call.arg(4);
    let length = call.db.edit::<List, _>(call.ctx, key, MissingKeyPolicy::Leave, |list, _| {
        let index = list.elements().iter().position(|element| **element == *pivot)?;
        list.insert(index + usize::from(is_after), element);
        Some(list.len())
    })?;
    match length {
        None => call.reply.integer(0),
        Some(None) => call.reply.integer(-1),
        Some(Some(length)) => {
            call.changed(key, Class::List, "linsert");
            call.reply.count(length);
        }
    }
    Ok(())
}

pub(super) fn lrem(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let wanted = call.arg(3);
    let count = call.integer(2)?;
    let (from, most) = match count {
        0 => (End::Left, usize::MAX),
        count => {
            let most = usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX);
            (if count < 0 { End::Right } else { End::Left }, most)
        }
    };
    let removed =
        call.db.edit::<List, _>(call.ctx, key, MissingKeyPolicy::Leave, |list, _| list.remove(wanted, from, most))?;
    let removed = removed.unwrap_or_default();
    if removed > 0 {
        call.changed(key, Class::List, "lrem");
        call.note_if_gone(key);
    }
    call.reply.count(removed);
    Ok(())
}

pub(super) fn ltrim(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let first = call.integer(2)?;
    let last = call.integer(3)?;
    let trimmed = call.db.edit::<List, _>(call.ctx, key, MissingKeyPolicy::Leave, |list, _| {
        let (begin, end) = ranges::positions(first, last, list.len());
        list.keep(begin, end);
    })?;
    if trimmed.is_some() {
        call.changed(key, Class::List, "ltrim");
        call.note_if_gone(key);
    }
    call.reply.ok();
    Ok(())
}

pub(super) fn lpos(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let mut rank = 1i64;
    let mut count = None;
    let mut longest = usize::MAX;
    for index in (3..call.request.len()).step_by(2) {
        if index + 1 >= call.request.len() {
            return Err(CommandError::Syntax.into());
        }
        let number = call.integer(index + 1)?;
        if call.is_word(index, "rank") {
            rank = number;
        } else if call.is_word(index, "count") {
            count = Some(ranges::positive(number, "ERR COUNT can't be negative")?);
        } else if call.is_word(index, "maxlen") {
            let number = ranges::positive(number, "ERR MAXLEN can't be negative")?;
            longest = if number == 0 { usize::MAX } else { number };
        } else {
            return Err(CommandError::Syntax.into());
        }
    }
    if rank == 0 {
        let text = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";
        return Err(CommandError::other(text).into());
    }
    if rank == i64::MIN {
        return Err(CommandError::other("ERR value is out of range, must be greater than -9223372036854775808").into());
    }
    let list = call.db.read::<List>(call.ctx, call.request.arg(1))?;
    let most = match count {
        None => 1,
        Some(0) => usize::MAX,
        Some(count) => count,
    };
    let found = list.map(|list| find_positions(list, call.request.arg(2), rank, longest, most)).unwrap_or_default();
    match (count, found.first()) {
        (None, Some(index)) => call.reply.count(*index),
        (None, None) => call.reply.null(),
        (Some(_), _) => {
            call.reply.array(found.len());
            for index in &found {
                call.reply.count(*index);
            }
        }
    }
    Ok(())
}

/// The indexes of an element, starting at the match with this rank; a negative rank searches from the end. At most
/// `longest` elements are compared.
fn find_positions(list: &List, wanted: &[u8], rank: i64, longest: usize, limit: usize) -> Vec<usize> {
    let passed = usize::try_from(rank.unsigned_abs() - 1).unwrap_or(usize::MAX);
    let is_it = |(_, element): &(usize, &[u8])| *element == wanted;
    let all = list.elements().iter().map(|element| &**element).enumerate();
    if rank > 0 {
        all.take(longest).filter(is_it).skip(passed).take(limit).map(|(index, _)| index).collect()
    } else {
        all.rev().take(longest).filter(is_it).skip(passed).take(limit).map(|(index, _)| index).collect()
    }
}

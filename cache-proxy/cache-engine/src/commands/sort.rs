//! `SORT`: sorts the elements of a list or set, optionally by the values of other keys.

use super::ranges;
use crate::call::{Call, Stop};
use crate::context::Class;
use crate::error::CommandError;
use crate::limits::NEVER;
use crate::value::{End, Kind, List, Value};
use crate::weight::Weigh;
use resp::{Command, parse_float};
use std::cmp::Ordering;

#[derive(Default)]
struct Query<'r> {
    by: Option<&'r [u8]>,
    get: Vec<&'r [u8]>,
    limit: Option<(usize, usize)>,
    is_reversed: bool,
    is_alphabetic: bool,
    store: Option<&'r [u8]>,
}

fn query<'r>(call: &Call<'_, 'r, '_>) -> Result<Query<'r>, CommandError> {
    let mut query = Query::default();
    let is_read_only = Command::find(call.arg(0)) == Some(Command::SortRo);
    let mut index = 2;
    while index < call.request.len() {
        let left = call.request.len() - index - 1;
        match call.arg(index).to_ascii_lowercase().as_slice() {
            b"asc" => query.is_reversed = false,
            b"desc" => query.is_reversed = true,
            b"alpha" => query.is_alphabetic = true,
            b"limit" if left >= 2 => {
                query.limit = Some(ranges::limit(call.integer(index + 1)?.max(0), call.integer(index + 2)?));
                index += 2;
            }
            b"by" if left >= 1 => {
                index += 1;
                query.by = Some(call.arg(index));
            }
            b"get" if left >= 1 => {
                index += 1;
                query.get.push(call.arg(index));
            }
            b"store" if left >= 1 && !is_read_only => {
                index += 1;
                query.store = Some(call.arg(index));
            }
            _ => return Err(CommandError::Syntax),
        }
        index += 1;
    }
    Ok(query)
}

/// What an element is sorted by.
enum Weight {
    Number(f64),
    Text(Option<Vec<u8>>),
}

pub(super) fn sort(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let query = query(call)?;
    // Elements are copied, and once more with what they are sorted by.
    let bytes = call.db.peek(call.ctx, call.request.arg(1)).map_or(0, |entry| entry.value.weight());
    call.ctx.borrow_memory(bytes.saturating_mul(3))?;
    let mut elements: Vec<Vec<u8>> = match call.db.value(call.ctx, call.request.arg(1)) {
        None => Vec::new(),
        Some(Value::List(list)) => list.elements().iter().map(|element| element.to_vec()).collect(),
        Some(Value::Set(set)) => {
            let mut members: Vec<Vec<u8>> = set.keys().map(<[u8]>::to_vec).collect();
            // A set has no order to stay in, and scripts and `STORE` need the same result each time.
            if query.by.is_some_and(|by| !by.contains(&b'*')) {
                members.sort_unstable();
            }
            members
        }
        Some(Value::Sorted(set)) => set.iter().map(|(member, _)| member.to_vec()).collect(),
        Some(Value::Text(_) | Value::Hash(_) | Value::Stream(_)) => return Err(CommandError::WrongType.into()),
    };
    // A pattern without a star is the same for all: they stay in the order they have.
    if query.by.is_none_or(|by| by.contains(&b'*')) {
        elements = in_order(call, &query, elements)?;
    } else if query.is_reversed {
        elements.reverse();
    }
    let (offset, most) = query.limit.unwrap_or((0, usize::MAX));
    let elements: Vec<Vec<u8>> = elements.into_iter().skip(offset).take(most).collect();
    let response = replies(call, &query, elements)?;
    match query.store {
        None => {
            call.reply.array(response.len());
            for value in &response {
                call.reply.bulk_or_null(value.as_deref());
            }
        }
        Some(target) => {
            let bytes = response.iter().map(|value| value.as_ref().map_or(0, Vec::len) + size_of::<Box<[u8]>>() * 2);
            call.ctx.borrow_memory(bytes.sum())?;
            store(call, target, &response);
        }
    }
    Ok(())
}

/// The reply for each element: itself, or what the patterns name for it.
fn replies(
    call: &mut Call<'_, '_, '_>,
    query: &Query<'_>,
    elements: Vec<Vec<u8>>,
) -> Result<Vec<Option<Vec<u8>>>, CommandError> {
    if query.get.is_empty() {
        return Ok(elements.into_iter().map(Some).collect());
    }
    let mut left = call.ctx.reply_bytes_max();
    let count = elements.len().saturating_mul(query.get.len());
    call.ctx.borrow_memory(count.saturating_mul(size_of::<Option<Vec<u8>>>()))?;
    let mut replies = Vec::with_capacity(count);
    for element in &elements {
        for pattern in &query.get {
            let found = look_up(call, pattern, element);
            left = less(call, left, found.as_deref())?;
            replies.push(found);
        }
    }
    Ok(replies)
}

/// What is left of the memory that a command may take while it runs. Many elements may name the same long text.
fn less(call: &mut Call<'_, '_, '_>, left: usize, text: Option<&[u8]>) -> Result<usize, CommandError> {
    let length = text.map_or(0, <[u8]>::len);
    // The allocator rounds small blocks up.
    call.ctx.borrow_memory(length.next_multiple_of(16))?;
    left.checked_sub(length).ok_or(CommandError::ReplyTooLong)
}

fn in_order(
    call: &mut Call<'_, '_, '_>,
    query: &Query<'_>,
    elements: Vec<Vec<u8>>,
) -> Result<Vec<Vec<u8>>, CommandError> {
    let mut left = call.ctx.reply_bytes_max();
    // The stable sort takes as much again at most.
    call.ctx.borrow_memory(elements.len() * 2 * size_of::<(Weight, Vec<u8>)>())?;
    let mut weighted = Vec::with_capacity(elements.len());
    for element in elements {
        let text = match query.by {
            None => Some(element.clone()),
            Some(pattern) => look_up(call, pattern, &element),
        };
        left = less(call, left, text.as_deref())?;
        let weight = match (query.is_alphabetic, text) {
            (true, text) => Weight::Text(text),
            (false, None) => Weight::Number(0.0),
            (false, Some(text)) if text.is_empty() => Weight::Number(0.0),
            (false, Some(text)) => {
                let refusal = "ERR One or more scores can't be converted into double";
                Weight::Number(parse_float(&text).ok_or(CommandError::other(refusal))?)
            }
        };
        weighted.push((weight, element));
    }
    weighted.sort_by(|(left, left_element), (right, right_element)| {
        let order = match (left, right) {
            (Weight::Number(left), Weight::Number(right)) => left.partial_cmp(right).unwrap_or(Ordering::Equal),
            (Weight::Text(left), Weight::Text(right)) => left.cmp(right),
            (Weight::Number(_), Weight::Text(_)) | (Weight::Text(_), Weight::Number(_)) => Ordering::Equal,
        };
        let order = order.then_with(|| left_element.cmp(right_element));
        if query.is_reversed { order.reverse() } else { order }
    });
    Ok(weighted.into_iter().map(|(_, element)| element).collect())
}

/// The string under the key that a pattern names for an element, or in the field after `->`; `#` is the element itself.
fn look_up(call: &mut Call<'_, '_, '_>, pattern: &[u8], element: &[u8]) -> Option<Vec<u8>> {
    if pattern == b"#" {
        return Some(element.to_vec());
    }
    let star = pattern.iter().position(|byte| *byte == b'*')?;
    let before = pattern.get(..star)?;
    let after = pattern.get(star + 1..)?;
    let arrow = after.windows(2).position(|pair| pair == b"->").filter(|at| at + 2 < after.len());
    let (after, field) = match arrow {
        Some(at) => (after.get(..at)?, after.get(at + 2..)),
        None => (after, None),
    };
    let key = [before, element, after].concat();
    match (field, call.db.value(call.ctx, &key)?) {
        (None, Value::Text(text)) => Some(text.clone()),
        (Some(field), Value::Hash(hash)) => hash.get(field).map(|value| value.to_vec()),
        _ => None,
    }
}

fn store(call: &mut Call<'_, '_, '_>, target: &[u8], values: &[Option<Vec<u8>>]) {
    let mut list = List::default();
    for value in values {
        list.push(End::Right, value.as_deref().unwrap_or_default());
    }
    if values.is_empty() {
        if call.db.remove(call.ctx, target) {
            call.changed(target, Class::Generic, "del");
        }
    } else {
        call.db.put(call.ctx, target, list.wrap(), NEVER);
        call.changed(target, Class::List, "sortstore");
    }
    call.reply.count(values.len());
}

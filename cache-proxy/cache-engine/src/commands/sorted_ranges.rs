//! Members between two ranks, two scores or two names: `ZRANGE` and its older forms.

use super::ranges;
use super::sorted_sets::{score_bound, write_members};
use crate::call::{Call, Stop};
use crate::context::Class;
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::limits::NEVER;
use crate::sorted_set::SortedSet;
use crate::value::Kind;
use crate::weight::Weigh;

/// Where a range begins and ends.
#[derive(Debug, Clone)]
enum Span<'a> {
    Ranks(i64, i64),
    /// Scores, each with whether it is exclusive.
    Scores((f64, bool), (f64, bool)),
    Names(NameBound<'a>, NameBound<'a>),
}

/// An end of a range of names.
#[derive(Debug, Clone, Copy)]
enum NameBound<'a> {
    Lowest,
    Highest,
    At { name: &'a [u8], is_open: bool },
}

/// The arguments of a range query.
#[derive(Debug, Clone)]
struct Query<'a> {
    span: Span<'a>,
    is_reversed: bool,
    /// How many to skip and to take.
    limit: (usize, usize),
    with_scores: bool,
}

impl<'a> Query<'a> {
    fn from_span(span: Span<'a>) -> Query<'a> {
        Query { span, is_reversed: false, limit: (0, usize::MAX), with_scores: false }
    }
}

fn name_bound(text: &[u8]) -> Result<NameBound<'_>, CommandError> {
    match text {
        b"-" => Ok(NameBound::Lowest),
        b"+" => Ok(NameBound::Highest),
        [b'[', name @ ..] => Ok(NameBound::At { name, is_open: false }),
        [b'(', name @ ..] => Ok(NameBound::At { name, is_open: true }),
        _ => Err(CommandError::other("ERR min or max not valid string range item")),
    }
}

fn scores<'a>(low: &[u8], high: &[u8]) -> Result<Span<'a>, CommandError> {
    Ok(Span::Scores(score_bound(low)?, score_bound(high)?))
}

fn names<'a>(low: &'a [u8], high: &'a [u8]) -> Result<Span<'a>, CommandError> {
    Ok(Span::Names(name_bound(low)?, name_bound(high)?))
}

/// The ranks of the members in a span, from the first to before the last.
fn ranks(set: &SortedSet, span: &Span<'_>, is_reversed: bool) -> (usize, usize) {
    let count = set.len();
    match span {
        Span::Ranks(first, last) => {
            let (begin, end) = ranges::positions(*first, *last, count);
            if is_reversed { (count - end, count - begin) } else { (begin, end) }
        }
        Span::Scores((low, low_open), (high, high_open)) => {
            let begin = set.count_before(|score, _| if *low_open { score <= *low } else { score < *low });
            let end = set.count_before(|score, _| if *high_open { score < *high } else { score <= *high });
            (begin, end.max(begin))
        }
        Span::Names(low, high) => {
            let begin = set.count_before(|_, member| match low {
                NameBound::Lowest => false,
                NameBound::Highest => true,
                NameBound::At { name, is_open } => {
                    if *is_open {
                        member <= *name
                    } else {
                        member < *name
                    }
                }
            });
            let end = set.count_before(|_, member| match high {
                NameBound::Lowest => false,
                NameBound::Highest => true,
                NameBound::At { name, is_open } => {
                    if *is_open {
                        member < *name
                    } else {
                        member <= *name
                    }
                }
            });
            (begin, end.max(begin))
        }
    }
}

/// The members that a query selects, in the requested order.
fn members<'s>(set: &'s SortedSet, query: &Query<'_>) -> Vec<(&'s [u8], f64)> {
    let (begin, end) = ranks(set, &query.span, query.is_reversed);
    let (offset, most) = query.limit;
    if query.is_reversed {
        let end = end.saturating_sub(offset).max(begin);
        let begin = begin.max(end.saturating_sub(most));
        let mut found: Vec<_> = set.range(begin, end).collect();
        found.reverse();
        return found;
    }
    let begin = begin.saturating_add(offset).min(end);
    set.range(begin, end.min(begin.saturating_add(most))).collect()
}

/// The options of a range from a place on.
fn options(call: &Call<'_, '_, '_>, index: usize, query: &mut Query<'_>) -> Result<(), CommandError> {
    let mut index = index;
    while index < call.request.len() {
        if call.is_word(index, "withscores") {
            query.with_scores = true;
        } else if call.is_word(index, "limit") && index + 2 < call.request.len() {
            query.limit = ranges::limit(call.integer(index + 1)?, call.integer(index + 2)?);
            index += 2;
        } else {
            return Err(CommandError::Syntax);
        }
        index += 1;
    }
    Ok(())
}

fn respond(call: &mut Call<'_, '_, '_>, query: &Query<'_>) -> Result<(), Stop> {
    let set = call.db.read::<SortedSet>(call.ctx, call.request.arg(1))?;
    let found = set.map(|set| members(set, query)).unwrap_or_default();
    write_members(call.reply, &found, query.with_scores);
    Ok(())
}

/// `ZRANGE` and `ZRANGESTORE`, whose range begins at `index`.
fn modern<'r>(call: &Call<'_, 'r, '_>, index: usize) -> Result<Query<'r>, CommandError> {
    let mut by_score = false;
    let mut by_name = false;
    let mut is_reversed = false;
    let mut with_scores = false;
    let mut limit = None;
    let mut at = index + 2;
    while at < call.request.len() {
        if call.is_word(at, "byscore") {
            by_score = true;
        } else if call.is_word(at, "bylex") {
            by_name = true;
        } else if call.is_word(at, "rev") {
            is_reversed = true;
        } else if call.is_word(at, "withscores") && index == 2 {
            with_scores = true;
        } else if call.is_word(at, "limit") && at + 2 < call.request.len() {
            limit = Some(ranges::limit(call.integer(at + 1)?, call.integer(at + 2)?));
            at += 2;
        } else {
            return Err(CommandError::Syntax);
        }
        at += 1;
    }
    if limit.is_some() && !by_score && !by_name {
        let text = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
        return Err(CommandError::other(text));
    }
    if with_scores && by_name {
        return Err(CommandError::other("ERR syntax error, WITHSCORES not supported in combination with BYLEX"));
    }
    if by_score && by_name {
        return Err(CommandError::Syntax);
    }
    let first = call.arg(index);
    let last = call.arg(index + 1);
    let (low, high) = if is_reversed { (last, first) } else { (first, last) };
    let span = match (by_score, by_name) {
        (true, _) => scores(low, high)?,
        (_, true) => names(low, high)?,
        _ => Span::Ranks(call.integer(index)?, call.integer(index + 1)?),
    };
    Ok(Query { span, is_reversed, limit: limit.unwrap_or((0, usize::MAX)), with_scores })
}

pub(super) fn zrange(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let query = modern(call, 2)?;
    respond(call, &query)
}

pub(super) fn zrangestore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let query = modern(call, 3)?;
    let target = call.arg(1);
    let source = call.arg(2);
    let seed = call.db.seed();
    let bytes = call.db.peek(call.ctx, source).map_or(0, |entry| entry.value.weight());
    call.ctx.borrow_memory(bytes)?;
    let mut copy = SortedSet::new(seed);
    if let Some(set) = call.db.read::<SortedSet>(call.ctx, source)? {
        for (member, score) in members(set, &query) {
            copy.insert(member, score);
        }
    }
    store(call, target, copy, "zrangestore");
    Ok(())
}

/// Puts a sorted set under a key and returns how many members it has; an empty one leaves no key.
pub(super) fn store(call: &mut Call<'_, '_, '_>, target: &[u8], set: SortedSet, event: &'static str) {
    let count = set.len();
    if count > 0 {
        call.db.put(call.ctx, target, set.wrap(), NEVER);
        call.changed(target, Class::Sorted, event);
    } else if call.db.remove(call.ctx, target) {
        call.changed(target, Class::Generic, "del");
    }
    call.reply.count(count);
}

pub(super) fn zrevrange(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let mut query = Query::from_span(Span::Ranks(call.integer(2)?, call.integer(3)?));
    query.is_reversed = true;
    match call.request.len() {
        4 => {}
        5 if call.is_word(4, "withscores") => query.with_scores = true,
        _ => return Err(CommandError::Syntax.into()),
    }
    respond(call, &query)
}

pub(super) fn zrangebyscore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let mut query = Query::from_span(scores(call.arg(2), call.arg(3))?);
    options(call, 4, &mut query)?;
    respond(call, &query)
}

pub(super) fn zrevrangebyscore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let mut query = Query::from_span(scores(call.arg(3), call.arg(2))?);
    query.is_reversed = true;
    options(call, 4, &mut query)?;
    respond(call, &query)
}

pub(super) fn zrangebylex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    by_names(call, false)
}

pub(super) fn zrevrangebylex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    by_names(call, true)
}

fn by_names(call: &mut Call<'_, '_, '_>, is_reversed: bool) -> Result<(), Stop> {
    let (low, high) = if is_reversed { (call.arg(3), call.arg(2)) } else { (call.arg(2), call.arg(3)) };
    let mut query = Query::from_span(names(low, high)?);
    query.is_reversed = is_reversed;
    options(call, 4, &mut query)?;
    if query.with_scores {
        return Err(CommandError::Syntax.into());
    }
    respond(call, &query)
}

pub(super) fn zcount(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let span = scores(call.arg(2), call.arg(3))?;
    count(call, &span)
}

pub(super) fn zlexcount(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let span = names(call.arg(2), call.arg(3))?;
    count(call, &span)
}

fn count(call: &mut Call<'_, '_, '_>, span: &Span<'_>) -> Result<(), Stop> {
    let set = call.db.read::<SortedSet>(call.ctx, call.request.arg(1))?;
    let (begin, end) = set.map_or((0, 0), |set| ranks(set, span, false));
    call.reply.count(end - begin);
    Ok(())
}

pub(super) fn zremrangebyrank(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let span = Span::Ranks(call.integer(2)?, call.integer(3)?);
    remove(call, &span, "zremrangebyrank")
}

pub(super) fn zremrangebyscore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let span = scores(call.arg(2), call.arg(3))?;
    remove(call, &span, "zremrangebyscore")
}

pub(super) fn zremrangebylex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let span = names(call.arg(2), call.arg(3))?;
    remove(call, &span, "zremrangebylex")
}

fn remove(call: &mut Call<'_, '_, '_>, span: &Span<'_>, event: &'static str) -> Result<(), Stop> {
    let key = call.key();
    let removed = call.db.edit::<SortedSet, _>(call.ctx, key, MissingKeyPolicy::Leave, |set, _| {
        let (begin, end) = ranks(set, span, false);
        set.remove_ranks(begin, end).len()
    })?;
    let removed = removed.unwrap_or_default();
    if removed > 0 {
        call.changed(key, Class::Sorted, event);
        call.note_if_gone(key);
    }
    call.reply.count(removed);
    Ok(())
}

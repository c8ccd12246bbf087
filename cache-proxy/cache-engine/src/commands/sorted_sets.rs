//! Sorted sets: `ZADD`, `ZSCORE` and related commands.

use crate::call::{Call, Stop};
use crate::context::Class;
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::limits::ELEMENTS_MAX;
use crate::sorted_set::SortedSet;
use resp::{Protocol, parse_float};

/// What `ZADD` may do.
#[derive(Debug, Clone, Copy, Default)]
struct AddOptions {
    only_new: bool,
    only_known: bool,
    only_higher: bool,
    only_lower: bool,
    counts_changes: bool,
    adds_up: bool,
}

impl AddOptions {
    fn check(self, pairs: usize) -> Result<(), CommandError> {
        if self.only_new && self.only_known {
            return Err(CommandError::other("ERR XX and NX options at the same time are not compatible"));
        }
        if (self.only_higher && self.only_lower) || (self.only_new && (self.only_higher || self.only_lower)) {
            return Err(CommandError::other("ERR GT, LT, and/or NX options at the same time are not compatible"));
        }
        if self.adds_up && pairs > 1 {
            return Err(CommandError::other("ERR INCR option supports a single increment-element pair"));
        }
        Ok(())
    }

    /// The score that a member gets; `None` leaves it as it is.
    fn score(self, old: Option<f64>, given: f64) -> Result<Option<f64>, CommandError> {
        let Some(old) = old else { return Ok((!self.only_known).then_some(given)) };
        if self.only_new {
            return Ok(None);
        }
        let score = if self.adds_up { old + given } else { given };
        if score.is_nan() {
            return Err(CommandError::other("ERR resulting score is not a number (NaN)"));
        }
        let is_refused = (self.only_higher && score <= old) || (self.only_lower && score >= old);
        Ok((!is_refused).then_some(score))
    }
}

pub(super) fn zadd(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let mut options = AddOptions::default();
    let mut index = 2;
    while let Some(word) = call.request.get(index) {
        match word.to_ascii_lowercase().as_slice() {
            b"nx" => options.only_new = true,
            b"xx" => options.only_known = true,
            b"gt" => options.only_higher = true,
            b"lt" => options.only_lower = true,
            b"ch" => options.counts_changes = true,
            b"incr" => options.adds_up = true,
            _ => break,
        }
        index += 1;
    }
    let left = call.request.len() - index;
    if left == 0 || !left.is_multiple_of(2) {
        return Err(CommandError::Syntax.into());
    }
    options.check(left / 2)?;
    let mut pairs = Vec::with_capacity(left / 2);
    for index in (index..call.request.len()).step_by(2) {
        pairs.push((call.float(index)?, call.arg(index + 1)));
    }
    let AddResult { added, changed, last } =
        add(call, options, &pairs, if options.adds_up { "zincr" } else { "zadd" })?;
    match (options.adds_up, last) {
        (true, Some(score)) => call.reply.double(score),
        (true, None) => call.reply.null(),
        (false, _) => call.reply.count(if options.counts_changes { added + changed } else { added }),
    }
    Ok(())
}

/// The result of adding members.
#[derive(Debug, Clone, Copy, Default)]
struct AddResult {
    added: usize,
    changed: usize,
    /// The score of the last member that got one.
    last: Option<f64>,
}

fn add(
    call: &mut Call<'_, '_, '_>,
    options: AddOptions,
    pairs: &[(f64, &[u8])],
    event: &'static str,
) -> Result<AddResult, CommandError> {
    let key = call.key();
    let outcome = call.db.edit::<SortedSet, _>(call.ctx, key, MissingKeyPolicy::Create, |set, _| {
        let mut outcome = AddResult::default();
        for (given, member) in pairs {
            let Some(score) = options.score(set.score(member), *given)? else { continue };
            match set.insert(member, score) {
                None => outcome.added += 1,
                Some(old) => outcome.changed += usize::from(old != score),
            }
            outcome.last = Some(score);
        }
        Ok::<_, CommandError>(outcome)
    })?;
    let outcome = outcome.unwrap_or(Ok(AddResult::default()))?;
    if outcome.added + outcome.changed > 0 {
        call.changed(key, Class::Sorted, event);
    }
    Ok(outcome)
}

pub(super) fn zincrby(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let pair = (call.float(2)?, call.arg(3));
    let options = AddOptions { adds_up: true, ..AddOptions::default() };
    let outcome = add(call, options, &[pair], "zincr")?;
    call.reply.double(outcome.last.unwrap_or_default());
    Ok(())
}

pub(super) fn zrem(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let request = call.request;
    let removed = call.db.edit::<SortedSet, _>(call.ctx, key, MissingKeyPolicy::Leave, |set, _| {
        request.from(2).filter(|member| set.remove(member).is_some()).count()
    })?;
    let removed = removed.unwrap_or_default();
    if removed > 0 {
        call.changed(key, Class::Sorted, "zrem");
        call.note_if_gone(key);
    }
    call.reply.count(removed);
    Ok(())
}

pub(super) fn zcard(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let set = call.db.read::<SortedSet>(call.ctx, call.request.arg(1))?;
    call.reply.count(set.map_or(0, SortedSet::len));
    Ok(())
}

pub(super) fn zscore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let set = call.db.read::<SortedSet>(call.ctx, call.request.arg(1))?;
    match set.and_then(|set| set.score(call.request.arg(2))) {
        Some(score) => call.reply.double(score),
        None => call.reply.null(),
    }
    Ok(())
}

pub(super) fn zmscore(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let set = call.db.read::<SortedSet>(call.ctx, call.request.arg(1))?;
    call.reply.array(call.request.len() - 2);
    for member in call.request.from(2) {
        match set.and_then(|set| set.score(member)) {
            Some(score) => call.reply.double(score),
            None => call.reply.null(),
        }
    }
    Ok(())
}

pub(super) fn zrank(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    rank(call, resp::Command::Zrank, |rank, _| rank)
}

pub(super) fn zrevrank(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    rank(call, resp::Command::Zrevrank, |rank, count| count - 1 - rank)
}

fn rank(call: &mut Call<'_, '_, '_>, command: resp::Command, say: impl Fn(usize, usize) -> usize) -> Result<(), Stop> {
    let with_score = match call.request.len() {
        3 => false,
        4 if call.is_word(3, "withscore") => true,
        4 => return Err(CommandError::Syntax.into()),
        _ => return Err(call.arity_error(command)),
    };
    let set = call.db.read::<SortedSet>(call.ctx, call.request.arg(1))?;
    match set.and_then(|set| Some((set.rank(call.request.arg(2))?, set.len()))) {
        Some((rank, count)) if with_score => {
            call.reply.array(2);
            call.reply.count(say(rank, count));
            call.reply.double(set.and_then(|set| set.score(call.request.arg(2))).unwrap_or_default());
        }
        Some((rank, count)) => call.reply.count(say(rank, count)),
        None if with_score => call.reply.null_array(),
        None => call.reply.null(),
    }
    Ok(())
}

pub(super) fn zrandmember(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let with_scores = call.is_word(3, "withscores");
    if call.request.len() > 4 || (call.request.len() == 4 && !with_scores) {
        return Err(CommandError::Syntax.into());
    }
    let wanted = if call.request.len() > 2 { Some(call.integer(2)?) } else { None };
    if wanted.is_some_and(|count| count < -i64::try_from(ELEMENTS_MAX / 2).unwrap_or(0)) {
        return Err(CommandError::other("ERR value is out of range").into());
    }
    super::sets::borrow_for_picks(call, wanted, size_of::<(u32, &[u8], f64)>())?;
    let set = call.db.read::<SortedSet>(call.ctx, call.request.arg(1))?.map(SortedSet::members);
    let Some(wanted) = wanted else {
        let index = set.and_then(|set| set.random(&mut call.ctx.rng));
        let entry = index.and_then(|index| set.and_then(|set| set.at(index)));
        call.reply.bulk_or_null(entry.map(|(member, _)| member));
        return Ok(());
    };
    let Some(set) = set else {
        call.reply.array(0);
        return Ok(());
    };
    let positions = super::sets::some_positions(set, wanted, &mut call.ctx.rng);
    let members: Vec<(&[u8], f64)> =
        positions.into_iter().filter_map(|index| set.at(index)).map(|(member, score)| (member, *score)).collect();
    write_members(call.reply, &members, with_scores);
    Ok(())
}

/// Members with or without their scores: in pairs for RESP3, one after the other for RESP2.
pub(super) fn write_members(reply: &mut resp::Reply<'_>, members: &[(&[u8], f64)], with_scores: bool) {
    let is_in_pairs = with_scores && reply.protocol() == Protocol::Three;
    reply.array(if with_scores && !is_in_pairs { members.len() * 2 } else { members.len() });
    for (member, score) in members {
        if is_in_pairs {
            reply.array(2);
        }
        reply.bulk(member);
        if with_scores {
            reply.double(*score);
        }
    }
}

/// Parses a score bound: a number, prefixed with `(` if it is exclusive.
pub(super) fn score_bound(text: &[u8]) -> Result<(f64, bool), CommandError> {
    let (text, is_open) = match text {
        [b'(', rest @ ..] => (rest, true),
        text => (text, false),
    };
    let score = parse_float(text).ok_or(CommandError::other("ERR min or max is not a float"))?;
    Ok((score, is_open))
}

//! Removing entries from a stream: `XTRIM`, `XDEL`, `XDELEX`, `XACKDEL`, and the trimming of `XADD`.

use super::{INVALID_ID, at_least_zero};
use crate::call::{Call, Stop};
use crate::context::Class;
use crate::error::CommandError;
use crate::limits::{STREAM_BLOCK_ENTRIES, STREAM_TRIMMED_ENTRIES};
use crate::stream::{Counters, Id, Name, Stream, StreamChange};
use resp::{Request, parse_integer};

/// What happens to an entry that a group has not acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum References {
    /// `KEEPREF`: it is removed, and stays pending.
    Keep,
    /// `DELREF`: it is removed, also from the groups.
    Delete,
    /// `ACKED`: it stays.
    Respect,
}

impl References {
    fn at(request: &Request<'_>, index: usize) -> Option<References> {
        let words = [("keepref", References::Keep), ("delref", References::Delete), ("acked", References::Respect)];
        words.into_iter().find(|(word, _)| is_word(request, index, word)).map(|(_, references)| references)
    }
}

#[derive(Debug, Clone, Copy)]
enum Threshold {
    Length(usize),
    Id(Id),
}

/// `[MAXLEN|MINID [=|~] threshold] [LIMIT count] [KEEPREF|DELREF|ACKED]`
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Trim {
    threshold: Option<Threshold>,
    is_approximate: bool,
    limit: Option<usize>,
    references: Option<References>,
}

impl Trim {
    /// The trimming that `XADD` or `XTRIM` requests, if its options are valid.
    pub(crate) fn from_request(request: &Request<'_>) -> Option<Trim> {
        let mut trim = Trim::default();
        let mut index = 2;
        while index < request.len() {
            match trim.take_option(request, index).ok()? {
                Some(next) => index = next,
                None if is_word(request, index, "nomkstream") => index += 1,
                None => break,
            }
        }
        Some(trim)
    }

    /// About the most entries that it removes, if `added` entries are added first.
    pub(crate) fn removed(&self, stream: &Stream, added: usize) -> usize {
        let blocks = stream.entries().blocks();
        let entries = match self.threshold {
            None => 0,
            Some(Threshold::Length(length)) => (stream.len() + added).saturating_sub(length),
            Some(Threshold::Id(first)) if first <= stream.first_id() => 0,
            Some(Threshold::Id(first)) => {
                stream.len().min((blocks.partition_point(|block| block.last < first) + 1) * STREAM_BLOCK_ENTRIES)
            }
        };
        entries.min(self.limit())
    }

    /// Whether it looks at the pending entries of groups.
    pub(crate) fn minds_groups(&self) -> bool {
        self.references.is_some_and(|references| references != References::Keep)
    }

    fn limit(&self) -> usize {
        match self.limit {
            None if self.is_approximate => STREAM_TRIMMED_ENTRIES,
            None | Some(0) => usize::MAX,
            Some(limit) => limit,
        }
    }

    /// Reads the option at an index and returns the index behind it; `None` if there is no such option.
    pub(super) fn take_option(&mut self, request: &Request<'_>, index: usize) -> Result<Option<usize>, CommandError> {
        if let (None, Some(references)) = (self.references, References::at(request, index)) {
            self.references = Some(references);
            return Ok(Some(index + 1));
        }
        let following = request.len() - index - 1;
        if following > 0 && is_word(request, index, "limit") {
            self.limit = Some(parse_count(request, index + 1, "ERR The LIMIT argument must be >= 0.")?);
            return Ok(Some(index + 2));
        }
        let is_length = is_word(request, index, "maxlen");
        if following == 0 || !(is_length || is_word(request, index, "minid")) {
            return Ok(None);
        }
        if self.threshold.is_some() {
            let text = "ERR syntax error, MAXLEN and MINID options at the same time are not compatible";
            return Err(CommandError::other(text));
        }
        let has_sign = following > 1 && matches!(request.arg(index + 1), b"~" | b"=");
        self.is_approximate = has_sign && request.arg(index + 1) == b"~";
        let index = index + 1 + usize::from(has_sign);
        self.threshold = Some(match is_length {
            true => Threshold::Length(parse_count(request, index, "ERR The MAXLEN argument must be >= 0.")?),
            false => Threshold::Id(Id::parse(request.arg(index), 0).ok_or(INVALID_ID)?),
        });
        Ok(Some(index + 1))
    }

    pub(super) fn check(&self) -> Result<(), CommandError> {
        let refusal = match self.limit {
            Some(1..) if self.threshold.is_none() => "without specifying a trimming strategy",
            Some(_) if !self.is_approximate => "without the special ~ option",
            _ => return Ok(()),
        };
        Err(CommandError::other(format!("ERR syntax error, LIMIT cannot be used {refusal}")))
    }

    /// Trims a stream, and returns how many entries it has lost.
    pub(super) fn run(&self, stream: &mut Stream) -> usize {
        let Some(threshold) = self.threshold else { return 0 };
        let before = stream.len();
        let most = match threshold {
            Threshold::Length(length) => before.saturating_sub(length),
            Threshold::Id(_) => before,
        };
        let is_old = |id: Id| if let Threshold::Id(first) = threshold { id < first } else { true };
        let limit = self.limit();
        let references = self.references.unwrap_or(References::Keep);
        if references == References::Respect {
            remove_acknowledged(stream, most, limit, &is_old);
            return before - stream.len();
        }
        let mut count = 0;
        let mut last = None;
        for block in stream.entries().blocks() {
            if count == most || count + block.len > limit {
                break;
            }
            if count + block.len <= most && is_old(block.last) {
                count += block.len;
                last = Some(block.last);
                continue;
            }
            if !self.is_approximate || references == References::Delete {
                last =
                    block.iter().map(|entry| entry.id).take_while(|id| is_old(*id)).take(most - count).last().or(last);
            }
            break;
        }
        let Some(last) = last else { return 0 };
        if references == References::Delete {
            let pending = stream.groups().iter().flat_map(|(name, group)| {
                let ids = group.pending.range(stream.first_id()..).map(|(id, _)| *id).take_while(|id| *id <= last);
                ids.filter(|id| stream.entries().get(*id).is_some()).map(move |id| (Name::clone(name), id))
            });
            for (group, id) in pending.collect::<Vec<_>>() {
                stream.change(StreamChange::Pending { group, id, delivery: None });
            }
        }
        stream.change(StreamChange::Trim(last));
        before - stream.len()
    }
}

/// Parses an argument as a count; `refusal` is the error for a negative one.
fn parse_count(request: &Request<'_>, index: usize, refusal: &'static str) -> Result<usize, CommandError> {
    usize::try_from(parse_integer(request.arg(index)).ok_or(CommandError::NotInteger)?)
        .map_err(|_| CommandError::other(refusal))
}

fn is_word(request: &Request<'_>, index: usize, word: &str) -> bool {
    request.arg(index).eq_ignore_ascii_case(word.as_bytes())
}

/// Removes up to `most` old entries that every group has read and acknowledged.
fn remove_acknowledged(stream: &mut Stream, most: usize, limit: usize, is_old: &dyn Fn(Id) -> bool) {
    let read = stream.groups().values().map(|group| group.position.last).min().unwrap_or(Id::MAX);
    let before = stream.len();
    let mut from = Id::MIN;
    // Block by block, so that no list of all IDs is needed.
    while let Some(block) = stream.entries().block_from(from) {
        let count = before - stream.len();
        if count == most || count + block.len > limit {
            return;
        }
        let ids = block.iter().map(|entry| entry.id).take_while(|id| is_old(*id) && *id <= read);
        let ids: Vec<Id> = ids.filter(|id| !is_pending(stream, *id)).take(most - count).collect();
        let next = block.last.next().filter(|next| is_old(*next) && *next <= read);
        for id in ids {
            stream.change(StreamChange::Remove(id));
        }
        let Some(next) = next else { return };
        from = next;
    }
}

fn is_pending(stream: &Stream, id: Id) -> bool {
    stream.groups().values().any(|group| group.pending.contains_key(&id))
}

pub(crate) fn xtrim(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let mut trim = Trim::default();
    let mut index = 2;
    while index < call.request.len() {
        index = trim.take_option(&call.request, index)?.ok_or(CommandError::Syntax)?;
    }
    if trim.threshold.is_none() && trim.limit.is_none_or(|limit| limit == 0) {
        return Err(CommandError::other("ERR syntax error, XTRIM must be called with a trimming strategy").into());
    }
    trim.check()?;
    let trimmed = call.edit_stream(key, |stream, _, _| trim.run(stream))?;
    if trimmed > 0 {
        call.changed(key, Class::Stream, "xtrim");
    }
    call.reply.count(trimmed);
    Ok(())
}

/// What `XDELEX` and `XACKDEL` reply for an ID.
const MISSING: i64 = -1;
const DELETED: i64 = 1;
const STILL_NEEDED: i64 = 2;

fn delete(stream: &mut Stream, id: Id, references: References) -> i64 {
    match references {
        References::Keep => {}
        References::Delete => {
            let holders = stream.groups().iter().filter(|(_, group)| group.pending.contains_key(&id));
            for group in holders.map(|(name, _)| Name::clone(name)).collect::<Vec<_>>() {
                stream.change(StreamChange::Pending { group, id, delivery: None });
            }
        }
        References::Respect => {
            if is_pending(stream, id) || stream.groups().values().any(|group| group.position.last < id) {
                return STILL_NEEDED;
            }
        }
    }
    if stream.entries().get(id).is_none() {
        return MISSING;
    }
    stream.change(StreamChange::Remove(id));
    let counters = stream.counters();
    stream.change(StreamChange::Counters(Counters { deleted_max: counters.deleted_max.max(id), ..counters }));
    DELETED
}

impl Call<'_, '_, '_> {
    /// The IDs at these indexes.
    pub(super) fn ids(&self, positions: std::ops::Range<usize>) -> Result<Vec<Id>, CommandError> {
        positions.map(|index| self.id(index)).collect()
    }

    /// Runs deletions on the stream of the key, and reports them.
    fn delete_entries(&mut self, work: impl FnOnce(&mut Stream, &mut resp::Reply<'_>)) -> Result<usize, CommandError> {
        let key = self.key();
        let deleted = self.edit_stream(key, |stream, reply, _| {
            let before = stream.len();
            work(stream, reply);
            before - stream.len()
        })?;
        if deleted > 0 {
            self.changed(key, Class::Stream, "xdel");
        }
        Ok(deleted)
    }
}

pub(crate) fn xdel(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let is_there = call.db.read::<Stream>(call.ctx, call.request.arg(1))?.is_some();
    let ids = if is_there { call.ids(2..call.request.len())? } else { Vec::new() };
    let deleted = call.delete_entries(|stream, _| {
        for id in ids {
            delete(stream, id, References::Keep);
        }
    })?;
    call.reply.count(deleted);
    Ok(())
}

/// `[KEEPREF|DELREF|ACKED] IDS count id ...` from an index on: the choice, and the indexes of the IDs.
fn deletion(call: &Call<'_, '_, '_>, mut index: usize) -> Result<(References, std::ops::Range<usize>), CommandError> {
    let mut references = None;
    let mut ids = None;
    while index < call.request.len() {
        if let (None, Some(found)) = (references, References::at(&call.request, index)) {
            references = Some(found);
            index += 1;
        } else if call.is_word(index, "ids") && index + 1 < call.request.len() {
            let count = parse_integer(call.arg(index + 1)).map(at_least_zero).filter(|count| *count > 0);
            let count = count.ok_or(CommandError::other("ERR Number of IDs must be a positive integer"))?;
            if count > call.request.len() - index - 2 {
                return Err(CommandError::other("ERR The `numids` parameter must match the number of arguments"));
            }
            ids = Some(index + 2..index + 2 + count);
            index = index + 2 + count;
        } else {
            return Err(CommandError::Syntax);
        }
    }
    Ok((references.unwrap_or(References::Keep), ids.ok_or(CommandError::other("ERR IDS option is required"))?))
}

fn write_all_missing(call: &mut Call<'_, '_, '_>, count: usize) -> Result<(), Stop> {
    call.reply.array(count);
    for _ in 0..count {
        call.reply.integer(MISSING);
    }
    Ok(())
}

pub(crate) fn xdelex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let is_there = call.db.read::<Stream>(call.ctx, call.request.arg(1))?.is_some();
    let (references, positions) = deletion(call, 2)?;
    if !is_there {
        return write_all_missing(call, positions.len());
    }
    let ids = call.ids(positions)?;
    call.reply.array(ids.len());
    call.delete_entries(|stream, reply| {
        for id in ids {
            reply.integer(delete(stream, id, references));
        }
    })?;
    Ok(())
}

pub(crate) fn xackdel(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let stream = call.db.read::<Stream>(call.ctx, call.request.arg(1))?;
    let group = super::find_group(stream, &call.request).ok().map(|(_, name, _)| Name::clone(name));
    let (references, positions) = deletion(call, 3)?;
    let Some(group) = group else { return write_all_missing(call, positions.len()) };
    let ids = call.ids(positions)?;
    call.reply.array(ids.len());
    call.delete_entries(|stream, reply| {
        for id in ids {
            let is_acknowledged = super::groups::acknowledge(stream, &group, id);
            // An entry that was deleted earlier counts as deleted.
            reply.integer(if is_acknowledged { delete(stream, id, references).max(DELETED) } else { MISSING });
        }
    })?;
    Ok(())
}

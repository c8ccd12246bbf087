//! Reading several streams, with or without blocking: `XREAD` and `XREADGROUP`.
//!
//! A blocked read is run again whenever one of its streams changes, so `$` is replaced by an ID when it blocks
//! ([`resolved`]).

use super::groups::{add_consumer, find_delivery, note_request};
use super::{INVALID_ID, at_least_zero, new_name, write_entries, write_entry, write_fields, write_id, write_number};
use crate::call::{Call, Stop, quoted};
use crate::context::EngineContext;
use crate::database::Database;
use crate::error::CommandError;
use crate::stream::{Delivery, Group, Id, Name, PENDING_BYTES, Stream, StreamChange};
use crate::value::Kind;
use resp::{Command, OwnedRequest, Protocol, Reply, Request, parse_integer};
use std::collections::BTreeMap;
use std::ops::Bound;
use std::time::Duration;

/// The options of a read.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Read<'r> {
    request: Request<'r>,
    is_grouped: bool,
    /// The most entries of each stream.
    count: usize,
    /// How long it blocks, if it does; `Some(None)` is forever.
    wait: Option<Option<Duration>>,
    group: &'r [u8],
    consumer: &'r [u8],
    needs_ack: bool,
    /// `CLAIM`: entries that have been pending for this long are delivered before new ones.
    pub(crate) claims_after_ms: Option<u64>,
    first_key: usize,
    key_count: usize,
}

/// What a read is going to take.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Cost {
    /// The entries and pending entries that it examines.
    pub(crate) elements: usize,
    pub(crate) reply_bytes: usize,
    /// The memory of the pending entries that it adds.
    pub(crate) growth_bytes: usize,
}

impl Cost {
    fn add(&mut self, other: Cost) {
        self.elements += other.elements;
        self.reply_bytes = self.reply_bytes.saturating_add(other.reply_bytes);
        self.growth_bytes += other.growth_bytes;
    }
}

impl<'r> Read<'r> {
    pub(crate) fn parse(command: Command, request: &Request<'r>) -> Result<Read<'r>, CommandError> {
        let is_grouped = command == Command::Xreadgroup;
        let mut count = usize::MAX;
        let mut wait = None;
        let mut names = None;
        let mut needs_ack = true;
        let mut claims_after_ms = None;
        let mut index = 1;
        loop {
            let word = request.get(index).ok_or(CommandError::Syntax)?;
            let following = request.len() - index - 1;
            let is = |name: &str, values: usize| following >= values && word.eq_ignore_ascii_case(name.as_bytes());
            let number = |refusal: CommandError| parse_integer(request.arg(index + 1)).ok_or(refusal);
            index += if is("streams", 1) {
                break;
            } else if is("count", 1) {
                count = Some(at_least_zero(number(CommandError::NotInteger)?))
                    .filter(|count| *count > 0)
                    .unwrap_or(usize::MAX);
                2
            } else if is("block", 1) {
                let ms = number(CommandError::other("ERR timeout is not an integer or out of range"))?;
                let ms = u64::try_from(ms).map_err(|_| CommandError::other("ERR timeout is negative"))?;
                wait = Some((ms > 0).then(|| Duration::from_millis(ms)));
                2
            } else if is("group", 2) {
                check_group_option(command, "GROUP")?;
                names = Some((request.arg(index + 1), request.arg(index + 2)));
                3
            } else if is("noack", 0) {
                check_group_option(command, "NOACK")?;
                needs_ack = false;
                1
            } else if is("claim", 1) {
                check_group_option(command, "CLAIM")?;
                let ms = number(CommandError::other("ERR min-idle-time is not an integer or out of range"))?;
                claims_after_ms = Some(
                    u64::try_from(ms)
                        .map_err(|_| CommandError::other("ERR min-idle-time must be a positive integer"))?,
                );
                2
            } else {
                return Err(CommandError::Syntax);
            };
        }
        let first_key = index + 1;
        if !(request.len() - first_key).is_multiple_of(2) {
            let name = command.name();
            let ids = if is_grouped { "ID or '>'" } else { "ID, '+', or '$'" };
            let text =
                format!("ERR Unbalanced '{name}' list of streams: for each stream key an {ids} must be specified.");
            return Err(CommandError::other(text));
        }
        if is_grouped && names.is_none() {
            return Err(CommandError::other("ERR Missing GROUP option for XREADGROUP"));
        }
        let (group, consumer) = names.unwrap_or_default();
        let key_count = (request.len() - first_key) / 2;
        Ok(Read {
            request: *request,
            is_grouped,
            count,
            wait,
            group,
            consumer,
            needs_ack,
            claims_after_ms,
            first_key,
            key_count,
        })
    }

    /// Each key with its ID as it was written.
    fn streams(&self) -> impl Iterator<Item = (&'r [u8], &'r [u8])> + use<'r> {
        self.request.from(self.first_key).zip(self.request.from(self.first_key + self.key_count))
    }

    /// Adds up what the read takes, until it has examined more than `limit` elements.
    pub(crate) fn cost(&self, database: &Database, now_ms: u64, limit: usize) -> Cost {
        let mut cost = Cost::default();
        // What the read delivers of each stream. That is in the consumer's history when the key is named again.
        let mut delivered: BTreeMap<&[u8], Cost> = BTreeMap::new();
        for (key, id) in self.streams() {
            let Some(stream) = stream_at(database, key) else { continue };
            let entry_cost = self.cost_of_one(stream, id, now_ms, limit - cost.elements);
            cost.add(entry_cost);
            if id != b">" {
                cost.add(Cost { growth_bytes: 0, ..delivered.get(key).copied().unwrap_or_default() });
            } else if self.key_count > 1 {
                delivered.entry(key).or_default().add(entry_cost);
            }
            if cost.elements > limit {
                break;
            }
        }
        cost
    }

    fn cost_of_one(&self, stream: &Stream, id: &[u8], now_ms: u64, limit: usize) -> Cost {
        let group = if self.is_grouped { stream.groups().get(self.group) } else { None };
        let entries = stream.entries();
        let mut cost = Cost::default();
        let mut left = self.count;
        let (pending, after): (&mut dyn Iterator<Item = Id>, Id) = match (group, Id::parse(id, 0)) {
            (Some(group), Some(after)) => (&mut self.history(group, after), Id::MAX),
            (Some(group), None) => (&mut self.idle(group, now_ms), group.position.last),
            (None, _) => (&mut std::iter::empty(), resolve_start(Some(stream), id).unwrap_or(Id::MAX)),
        };
        // The entry of a pending ID may be deleted. It is examined all the same.
        for id in pending.take(limit + 1) {
            let entry = entries.get(id);
            cost.elements += 1;
            cost.reply_bytes += entry.map_or(0, |entry| entry.reply_bytes());
            cost.reply_bytes += if entry.is_some() || after == Id::MAX { size_of::<Id>() * 4 } else { 0 };
            left -= usize::from(entry.is_some());
            if left == 0 {
                break;
            }
        }
        for entry in entries.after(after).take(left.min(limit + 1)) {
            cost.elements += 1;
            cost.reply_bytes += entry.reply_bytes();
            cost.growth_bytes += if group.is_some() && self.needs_ack { PENDING_BYTES } else { 0 };
        }
        cost
    }

    /// The whole cost. A read that repeats streams until its reply is longer than all keys is refused.
    pub(crate) fn checked_cost(&self, database: &Database, ctx: &EngineContext) -> Result<Cost, CommandError> {
        let most = ctx.reply_bytes_max() / 4;
        Some(self.cost(database, ctx.now_ms, most))
            .filter(|cost| cost.elements <= most)
            .ok_or(CommandError::ReplyTooLong)
    }

    /// The consumer's own pending entries above an ID.
    fn history<'g>(&self, group: &'g Group, after: Id) -> impl Iterator<Item = Id> + use<'g> {
        let pending = group.consumers.get(self.consumer).map(|consumer| &consumer.pending);
        let ids = pending.into_iter().flat_map(move |ids| ids.range((Bound::Excluded(after), Bound::Unbounded)));
        ids.copied().take(self.count)
    }

    /// The pending entries that have been idle for as long as `CLAIM` requires, the longest first.
    fn idle<'g>(&self, group: &'g Group, now_ms: u64) -> impl Iterator<Item = Id> + use<'g> {
        let least_ms = self.claims_after_ms;
        let is_idle = move |at_ms: u64| least_ms.is_some_and(|least_ms| now_ms.saturating_sub(at_ms) >= least_ms);
        group.by_time.iter().take_while(move |(at_ms, _)| is_idle(*at_ms)).map(|(_, id)| *id)
    }

    /// Those that it takes.
    fn claimable(&self, stream: &Stream, group: &Group, now_ms: u64) -> Vec<Id> {
        self.idle(group, now_ms).filter(|id| stream.entries().get(*id).is_some()).take(self.count).collect()
    }

    fn nothing_yet(&self, reply: &mut Reply<'_>) -> Result<(), Stop> {
        if let Some(time) = self.wait {
            return Err(Stop::Wait(time));
        }
        reply.null_array();
        Ok(())
    }
}

/// Refuses an option of `XREADGROUP` in any other command.
fn check_group_option(command: Command, name: &str) -> Result<(), CommandError> {
    if command == Command::Xreadgroup {
        return Ok(());
    }
    let text = format!("ERR The {name} option is only supported by XREADGROUP. You called XREAD instead.");
    Err(CommandError::other(text))
}

fn stream_at<'d>(database: &'d Database, key: &[u8]) -> Option<&'d Stream> {
    Stream::from_value(&database.keys().get(key)?.value)
}

/// The ID above which `XREAD` reads.
fn resolve_start(stream: Option<&Stream>, id: &[u8]) -> Result<Id, CommandError> {
    match id {
        b"$" => Ok(stream.map_or(Id::MIN, |stream| stream.counters().last)),
        b"+" => Ok(stream.and_then(|stream| stream.entries().last()?.id.previous()).unwrap_or(Id::MIN)),
        b">" => Err(CommandError::other(
            "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
        )),
        id => Id::parse(id, 0).ok_or(INVALID_ID),
    }
}

/// The request that a blocked `XREAD` repeats: each `$` is the last ID that its stream has now.
pub(crate) fn resolved(database: &Database, request: &Request<'_>) -> OwnedRequest {
    let Ok(read) = Read::parse(Command::Xread, request) else { return request.to_owned() };
    let mut resolved = OwnedRequest::from_arguments(request.from(0).take(read.first_key + read.key_count));
    for (key, id) in read.streams() {
        match resolve_start(stream_at(database, key), id) {
            Ok(last) if id == b"$" => resolved.push(last.to_string().as_bytes()),
            _ => resolved.push(id),
        }
    }
    resolved
}

/// Begins the reply: a map by key in RESP3, a list of pairs in RESP2.
fn begin_streams(reply: &mut Reply<'_>, count: usize) {
    if reply.protocol() == Protocol::Two { reply.array(count) } else { reply.map(count) }
}

fn begin_stream(reply: &mut Reply<'_>, key: &[u8]) {
    if reply.protocol() == Protocol::Two {
        reply.array(2);
    }
    reply.bulk(key);
}

/// `XREAD [COUNT count] [BLOCK ms] STREAMS key ... id ...`
pub(crate) fn xread(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let read = Read::parse(Command::Xread, &call.request)?;
    let mut served = Vec::new();
    for (key, id) in read.streams() {
        let stream = call.db.read::<Stream>(call.ctx, key)?;
        let after = resolve_start(stream, id)?;
        if stream.is_some_and(|stream| stream.entries().after(after).next().is_some()) {
            served.push((key, after));
        }
    }
    if served.is_empty() {
        return read.nothing_yet(call.reply);
    }
    begin_streams(call.reply, served.len());
    for (key, after) in served {
        begin_stream(call.reply, key);
        let entries = stream_at(call.db, key).into_iter().flat_map(|stream| stream.entries().after(after));
        write_entries(call.reply, entries.take(read.count));
    }
    Ok(())
}

/// `XREADGROUP GROUP group consumer [COUNT count] [BLOCK ms] [CLAIM ms] [NOACK] STREAMS key ... id ...`
pub(crate) fn xreadgroup(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let read = Read::parse(Command::Xreadgroup, &call.request)?;
    for (key, id) in read.streams() {
        if !call.db.read::<Stream>(call.ctx, key)?.is_some_and(|stream| stream.groups().contains_key(read.group)) {
            let key = quoted(key);
            let group = quoted(read.group);
            let text =
                format!("NOGROUP No such key '{key}' or consumer group '{group}' in XREADGROUP with GROUP option");
            return Err(CommandError::other(text).into());
        }
        if let [sign @ (b'$' | b'+')] = id {
            let sign = char::from(*sign);
            return Err(CommandError::other(format!(
                "ERR The {sign} ID is meaningless in the context of XREADGROUP: you want to read the history of this \
                 consumer by specifying a proper ID, or use the > ID to get new messages. The {sign} ID would just return \
                 an empty result set."
            ))
            .into());
        }
        if id != b">" && Id::parse(id, 0).is_none() {
            return Err(INVALID_ID.into());
        }
    }
    // The streams are written aside, because their number is known only afterwards: a key may be named twice.
    let cost = read.checked_cost(call.db, call.ctx)?;
    call.ctx.borrow_memory(cost.reply_bytes.saturating_mul(2))?;
    let mut bytes = Vec::new();
    let mut streams = Reply::new(&mut bytes, call.reply.protocol());
    let reader =
        GroupRead { read, group: read.group.into(), consumer: new_name(read.consumer)?, now_ms: call.ctx.now_ms };
    let mut served = 0;
    for (key, id) in read.streams() {
        let is_new = call.edit_stream(key, |stream, _, _| {
            let is_new = add_consumer(stream, &reader.group, &reader.consumer, reader.now_ms);
            let is_served = match Id::parse(id, 0) {
                Some(after) => reader.repeat(stream, key, after, &mut streams),
                None => reader.deliver(stream, key, &mut streams),
            };
            served += usize::from(is_served);
            // As in Redis, only a new pending entry makes a consumer active.
            let is_active = is_served && id == b">" && read.needs_ack;
            note_request(stream, &reader.group, &reader.consumer, reader.now_ms, is_active);
            is_new
        })?;
        if is_new {
            call.group_changed(key, "xgroup-createconsumer");
        }
    }
    if served == 0 {
        return read.nothing_yet(call.reply);
    }
    begin_streams(call.reply, served);
    call.reply.raw(&bytes);
    Ok(())
}

struct GroupRead<'r> {
    read: Read<'r>,
    group: Name,
    consumer: Name,
    now_ms: u64,
}

impl GroupRead<'_> {
    fn note_delivery(&self, stream: &mut Stream, id: Id, earlier: u64) {
        let consumer = Some(Name::clone(&self.consumer));
        let delivery = Some(Delivery { consumer, at_ms: self.now_ms, count: earlier.saturating_add(1) });
        stream.change(StreamChange::Pending { group: Name::clone(&self.group), id, delivery });
    }

    /// Delivers the consumer's pending entries again. The stream is in the reply even if there are none.
    fn repeat(&self, stream: &mut Stream, key: &[u8], after: Id, reply: &mut Reply<'_>) -> bool {
        let Some(group) = stream.groups().get(&self.group) else { return false };
        let ids: Vec<Id> = self.read.history(group, after).collect();
        begin_stream(reply, key);
        reply.array(ids.len());
        for id in ids {
            let Some(entry) = stream.entries().get(id) else {
                reply.array(2);
                write_id(reply, id);
                reply.null_array();
                continue;
            };
            write_entry(reply, entry);
            self.note_delivery(stream, id, find_delivery(stream, &self.group, id).map_or(0, |delivery| delivery.count));
        }
        true
    }

    /// Delivers claimed entries and new ones, and tells whether there were any.
    fn deliver(&self, stream: &mut Stream, key: &[u8], reply: &mut Reply<'_>) -> bool {
        let Some(group) = stream.groups().get(&self.group) else { return false };
        let claimed = self.read.claimable(stream, group, self.now_ms);
        let mut position = group.position;
        let new = stream.entries().after(position.last).take(self.read.count - claimed.len());
        let count = claimed.len() + new.clone().count();
        if count == 0 {
            return false;
        }
        begin_stream(reply, key);
        reply.array(count);
        let mut delivered = Vec::with_capacity(count);
        let claimed_entries = claimed.iter().filter_map(|id| stream.entries().get(*id));
        for (index, entry) in claimed_entries.chain(new).enumerate() {
            let earlier = if index < claimed.len() { group.pending.get(&entry.id) } else { None };
            if self.read.claims_after_ms.is_some() {
                reply.array(4);
                write_id(reply, entry.id);
                write_fields(reply, entry);
                write_number(reply, earlier.map_or(0, |earlier| self.now_ms.saturating_sub(earlier.at_ms)));
                write_number(reply, earlier.map_or(0, |earlier| earlier.count));
            } else {
                write_entry(reply, entry);
            }
            if earlier.is_none() {
                position = stream.advanced(position, entry.id);
            }
            if earlier.is_some() || self.read.needs_ack {
                delivered.push((entry.id, earlier.map_or(0, |earlier| earlier.count)));
            }
        }
        for (id, earlier) in delivered {
            self.note_delivery(stream, id, earlier);
        }
        stream.change(StreamChange::Position(Name::clone(&self.group), position));
        true
    }
}

//! Moving pending entries between consumers: `XCLAIM`, `XAUTOCLAIM` and `XNACK`.

use super::groups::{acknowledge, add_consumer, find_delivery, note_request};
use super::{at_least_zero, find_group, new_name, write_entries, write_id};
use crate::call::{Call, Stop, quoted};
use crate::error::CommandError;
use crate::limits::STREAM_CLAIM_ATTEMPTS;
use crate::stream::{Delivery, Id, Name, Position, Stream, StreamChange};
use resp::{Reply, parse_integer};

/// Who claims entries, and how.
struct Claim {
    group: Name,
    consumer: Name,
    now_ms: u64,
    idle_min_ms: u64,
    /// The time and the count of deliveries to record.
    at_ms: u64,
    count: Option<u64>,
    is_forced: bool,
    wants_only_ids: bool,
}

impl Claim {
    fn new(call: &Call<'_, '_, '_>, idle_min_ms: i64) -> Result<Claim, CommandError> {
        Ok(Claim {
            group: call.arg(2).into(),
            consumer: new_name(call.arg(3))?,
            now_ms: call.ctx.now_ms,
            idle_min_ms: u64::try_from(idle_min_ms).unwrap_or(0),
            at_ms: call.ctx.now_ms,
            count: None,
            is_forced: false,
            wants_only_ids: false,
        })
    }

    fn may_take(&self, delivery: &Delivery) -> bool {
        delivery.consumer.is_none() || self.now_ms.saturating_sub(delivery.at_ms) >= self.idle_min_ms
    }

    /// Gives an entry to the consumer, if it may have it. A pending entry that was deleted is forgotten.
    fn take(&self, stream: &mut Stream, id: Id) -> bool {
        if stream.entries().get(id).is_none() {
            acknowledge(stream, &self.group, id);
            return false;
        }
        let count = match find_delivery(stream, &self.group, id) {
            Some(delivery) if self.may_take(delivery) => delivery.count,
            None if self.is_forced => 1,
            _ => return false,
        };
        let count = self.count.unwrap_or(count.saturating_add(u64::from(!self.wants_only_ids)));
        let delivery = Delivery { consumer: Some(Name::clone(&self.consumer)), at_ms: self.at_ms, count };
        stream.change(StreamChange::Pending { group: Name::clone(&self.group), id, delivery: Some(delivery) });
        true
    }

    /// Claims entries and writes the list of those that the consumer got.
    fn run(&self, call: &mut Call<'_, '_, '_>, mut ids: Vec<Id>) -> Result<(), CommandError> {
        let key = call.key();
        let is_new = call.edit_stream(key, |stream, reply, ctx| {
            if !self.wants_only_ids {
                let entries = ids.iter().filter_map(|id| stream.entries().get(*id));
                if let Err(error) = ctx.borrow_memory(entries.map(|entry| entry.reply_bytes()).sum()) {
                    return Some(Err(error));
                }
            }
            let is_new = add_consumer(stream, &self.group, &self.consumer, self.now_ms);
            ids.retain(|id| self.take(stream, *id));
            note_request(stream, &self.group, &self.consumer, self.now_ms, !ids.is_empty());
            if self.wants_only_ids {
                write_ids(reply, &ids);
            } else {
                write_entries(reply, ids.iter().filter_map(|id| stream.entries().get(*id)));
            }
            Some(Ok(is_new))
        })?;
        if is_new.transpose()? == Some(true) {
            call.group_changed(key, "xgroup-createconsumer");
        }
        Ok(())
    }
}

fn write_ids(reply: &mut Reply<'_>, ids: &[Id]) {
    reply.array(ids.len());
    for id in ids {
        write_id(reply, *id);
    }
}

/// `XCLAIM key group consumer min-idle id ... [IDLE ms] [TIME ms] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]`
pub(crate) fn xclaim(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let request = call.request;
    let position = find_group(call.db.read::<Stream>(call.ctx, key)?, &request)?.2.position;
    let mut claim = Claim::new(call, call.integer_or(4, "ERR Invalid min-idle-time argument for XCLAIM")?)?;
    let ids: Vec<Id> = request.from(5).map_while(|word| Id::parse(word, 0)).collect();
    let mut index = 5 + ids.len();
    let mut last = Id::MIN;
    let now = claim.now_ms;
    while let Some(word) = request.get(index) {
        let has_value = index + 1 < request.len();
        let value = |refusal: &'static str| call.integer_or(index + 1, refusal).map(|value| u64::try_from(value).ok());
        index += if call.is_word(index, "force") {
            claim.is_forced = true;
            1
        } else if call.is_word(index, "justid") {
            claim.wants_only_ids = true;
            1
        } else if has_value && call.is_word(index, "idle") {
            let idle = value("ERR Invalid IDLE option argument for XCLAIM")?;
            claim.at_ms = idle.and_then(|idle| now.checked_sub(idle)).unwrap_or(now);
            2
        } else if has_value && call.is_word(index, "time") {
            claim.at_ms = value("ERR Invalid TIME option argument for XCLAIM")?.map_or(now, |time| time.min(now));
            2
        } else if has_value && call.is_word(index, "retrycount") {
            claim.count = value("ERR Invalid RETRYCOUNT option argument for XCLAIM")?;
            2
        } else if has_value && call.is_word(index, "lastid") {
            last = call.id(index + 1)?;
            2
        } else {
            return Err(CommandError::other(format!("ERR Unrecognized XCLAIM option '{}'", quoted(word))).into());
        };
    }
    claim.run(call, ids)?;
    if last > position.last {
        let change = StreamChange::Position(claim.group, Position { last, ..position });
        call.edit_stream(key, |stream, _, _| stream.change(change))?;
    }
    Ok(())
}

/// `XAUTOCLAIM key group consumer min-idle start [COUNT count] [JUSTID]`
pub(crate) fn xautoclaim(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let request = call.request;
    let mut claim = Claim::new(call, call.integer_or(4, "ERR Invalid min-idle-time argument for XAUTOCLAIM")?)?;
    let start = call.range_start(5)?;
    let mut count = 100;
    let mut index = 6;
    while index < request.len() {
        if call.is_word(index, "count") && index + 1 < request.len() {
            let wanted = parse_integer(call.arg(index + 1)).filter(|count| (1..=i64::MAX / 16).contains(count));
            count = at_least_zero(wanted.ok_or(CommandError::other("ERR COUNT must be > 0"))?);
            index += 2;
        } else if call.is_word(index, "justid") {
            claim.wants_only_ids = true;
            index += 1;
        } else {
            return Err(CommandError::Syntax.into());
        }
    }
    let (stream, _, group) = find_group(call.db.read::<Stream>(call.ctx, request.arg(1))?, &request)?;
    call.ctx.borrow_memory(count.min(group.pending.len()) * size_of::<Id>() * 4)?;
    let mut pending = group.pending.range(start..);
    let mut ids = Vec::new();
    let mut deleted = Vec::new();
    for (id, delivery) in pending.by_ref().take(count.saturating_mul(STREAM_CLAIM_ATTEMPTS)) {
        let is_deleted = stream.entries().get(*id).is_none();
        if is_deleted {
            deleted.push(*id);
        }
        if is_deleted || claim.may_take(delivery) {
            ids.push(*id);
        }
        if ids.len() == count {
            break;
        }
    }
    call.reply.array(3);
    write_id(call.reply, pending.next().map_or(Id::MIN, |(id, _)| *id));
    claim.run(call, ids)?;
    write_ids(call.reply, &deleted);
    Ok(())
}

/// `XNACK key group SILENT|FAIL|FATAL IDS count id ... [RETRYCOUNT count] [FORCE]`: returns entries to the group, where
/// any consumer may claim them at once.
pub(crate) fn xnack(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let request = call.request;
    let group = Name::clone(find_group(call.db.read::<Stream>(call.ctx, key)?, &request)?.1);
    let recount: fn(u64) -> u64 = match call.arg(3).to_ascii_lowercase().as_slice() {
        b"silent" => |count| count.saturating_sub(1),
        b"fail" => |count| count,
        b"fatal" => |_| i64::MAX.unsigned_abs(),
        _ => return Err(CommandError::other("ERR mode must be SILENT, FAIL, or FATAL").into()),
    };
    let mut positions = None;
    let mut count = None;
    let mut is_forced = false;
    let mut index = 4;
    while let Some(word) = request.get(index) {
        let has_value = index + 1 < request.len();
        if has_value && call.is_word(index, "ids") {
            let length = parse_integer(call.arg(index + 1)).map(at_least_zero).filter(|length| *length > 0);
            let length = length.ok_or(CommandError::other("ERR numids must be a positive integer"))?;
            if length > request.len() - index - 2 {
                return Err(CommandError::other("ERR number of IDs doesn't match numids").into());
            }
            positions = Some(index + 2..index + 2 + length);
            index = index + 2 + length;
        } else if has_value && call.is_word(index, "retrycount") {
            count = Some(
                u64::try_from(call.integer(index + 1)?)
                    .map_err(|_| CommandError::other("ERR Invalid RETRYCOUNT value, must be >= 0"))?,
            );
            index += 2;
        } else if call.is_word(index, "force") {
            is_forced = true;
            index += 1;
        } else {
            return Err(CommandError::other(format!("ERR Unrecognized XNACK option '{}'", quoted(word))).into());
        }
    }
    let ids = call.ids(positions.ok_or(CommandError::other("ERR syntax error, expected IDS keyword"))?)?;
    let released = call.edit_stream(key, |stream, _, _| {
        ids.into_iter()
            .filter(|id| {
                let former = match find_delivery(stream, &group, *id) {
                    Some(delivery) => delivery.count,
                    None if is_forced && stream.entries().get(*id).is_some() => 0,
                    None => return false,
                };
                let delivery = Some(Delivery { consumer: None, at_ms: 0, count: count.unwrap_or(recount(former)) });
                stream.change(StreamChange::Pending { group: Name::clone(&group), id: *id, delivery });
                true
            })
            .count()
    })?;
    call.ctx.waiting.note(call.db.id, key);
    call.reply.count(released);
    Ok(())
}

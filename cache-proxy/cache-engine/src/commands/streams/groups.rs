//! Consumer groups: `XGROUP`, `XACK` and `XPENDING`.

use super::{at_least_zero, bound, find_group, new_name, write_id, write_number};
use crate::call::{Call, Stop, quoted};
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::stream::{Activity, Delivery, Group, Id, Name, Position, Stream, StreamChange};
use resp::Reply;

impl Call<'_, '_, '_> {
    /// Finds the subcommand among names and arities, which are written as in the table of commands. The session handles
    /// a plain `HELP`.
    pub(super) fn subcommand(&self, known: &[(&'static str, isize)]) -> Result<&'static str, CommandError> {
        let command = quoted(self.arg(0));
        let Some(&(name, arity)) = known.iter().chain(&[("help", 2)]).find(|(name, _)| self.is_word(1, name)) else {
            let word = quoted(self.arg(1));
            let command = command.to_uppercase();
            return Err(CommandError::other(format!("ERR unknown subcommand '{word}'. Try {command} HELP.")));
        };
        let count = self.request.len();
        if count < arity.unsigned_abs() || (arity > 0 && count > arity.unsigned_abs()) {
            return Err(CommandError::Arity(format!("{}|{name}", command.to_lowercase()).into()));
        }
        if name == "help" { Err(self.subcommand_error()) } else { Ok(name) }
    }

    pub(super) fn subcommand_error(&self) -> CommandError {
        let word = quoted(self.arg(1));
        let command = quoted(self.arg(0)).to_uppercase();
        let text = format!("ERR unknown subcommand or wrong number of arguments for '{word}'. Try {command} HELP.");
        CommandError::other(text)
    }
}

pub(super) fn no_such_group(key: &[u8], group: &[u8]) -> CommandError {
    CommandError::other(format!("NOGROUP No such consumer group '{}' for key name '{}'", quoted(group), quoted(key)))
}

pub(crate) fn xgroup(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let known = [("create", -5), ("setid", -5), ("destroy", 4), ("createconsumer", 5), ("delconsumer", 5)];
    let subcommand = call.subcommand(&known)?;
    let key = call.arg(2);
    let group = new_name(call.arg(3))?;
    let (may_create, read) = group_options(call, subcommand)?;
    let stream = call.db.read::<Stream>(call.ctx, key)?;
    if stream.is_none() && !may_create {
        let text = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the \
                    MKSTREAM option to create an empty stream automatically.";
        return Err(CommandError::other(text).into());
    }
    let is_there = stream.is_some_and(|stream| stream.groups().contains_key(&group));
    let counters = stream.map(Stream::counters).unwrap_or_default();
    let read = read.map(|read| read.min(counters.added));
    let event = match subcommand {
        "create" => {
            let last = if call.arg(4) == b"$" { counters.last } else { call.id(4)? };
            if is_there {
                return Err(CommandError::other("BUSYGROUP Consumer Group name already exists").into());
            }
            let change = StreamChange::Group(group, Some(Box::new(Group::new(Position { last, read }))));
            call.db.edit::<Stream, _>(call.ctx, key, MissingKeyPolicy::Create, |stream, _| stream.change(change))?;
            call.reply.ok();
            // The key may be new.
            call.changed(key, crate::context::Class::Stream, "xgroup-create");
            None
        }
        "destroy" => {
            if is_there {
                call.edit_stream(key, |stream, _, _| stream.change(StreamChange::Group(group, None)))?;
            }
            call.reply.flag(is_there);
            is_there.then_some("xgroup-destroy")
        }
        _ if !is_there => return Err(no_such_group(key, &group).into()),
        "setid" => {
            let last = match call.arg(4) {
                b"$" => counters.last,
                [b'(', ..] => return Err(super::INVALID_ID.into()),
                id => bound(id, 0)?.0,
            };
            call.edit_stream(key, |stream, _, _| {
                stream.change(StreamChange::Position(group, Position { last, read }))
            })?;
            call.reply.ok();
            Some("xgroup-setid")
        }
        "createconsumer" => {
            let consumer = new_name(call.arg(4))?;
            let is_new = call.edit_stream(key, |stream, _, ctx| add_consumer(stream, &group, &consumer, ctx.now_ms))?;
            call.reply.flag(is_new);
            is_new.then_some("xgroup-createconsumer")
        }
        _ => {
            let consumer = Name::from(call.arg(4));
            let pending = call.edit_stream(key, |stream, _, _| remove_consumer(stream, group, consumer))?;
            call.reply.count(pending.unwrap_or(0));
            pending.map(|_| "xgroup-delconsumer")
        }
    };
    if let Some(event) = event {
        call.group_changed(key, event);
        // A blocked reader may have lost its group, or have entries to read again.
        call.ctx.waiting.note(call.db.id, key);
    }
    Ok(())
}

/// `[MKSTREAM] [ENTRIESREAD count]`
fn group_options(call: &Call<'_, '_, '_>, subcommand: &str) -> Result<(bool, Option<u64>), CommandError> {
    let mut may_create = false;
    let mut read = None;
    let mut index = 5;
    while index < call.request.len() {
        if subcommand == "create" && call.is_word(index, "mkstream") {
            may_create = true;
            index += 1;
        } else if call.is_word(index, "entriesread") && index + 1 < call.request.len() {
            let count = call.integer(index + 1)?;
            if count < -1 {
                return Err(CommandError::other("ERR value for ENTRIESREAD must be positive or -1"));
            }
            read = u64::try_from(count).ok();
            index += 2;
        } else {
            return Err(call.subcommand_error());
        }
    }
    Ok((may_create, read))
}

fn consumer_activity(stream: &Stream, group: &[u8], consumer: &[u8]) -> Option<Activity> {
    Some(stream.groups().get(group)?.consumers.get(consumer)?.activity)
}

/// Adds a consumer unless the group has it, and tells whether it is new.
pub(super) fn add_consumer(stream: &mut Stream, group: &Name, consumer: &Name, now_ms: u64) -> bool {
    let is_new = consumer_activity(stream, group, consumer).is_none();
    if is_new {
        let activity = Some(Activity { seen_ms: now_ms, active_ms: None });
        stream.change(StreamChange::Consumer { group: Name::clone(group), consumer: Name::clone(consumer), activity });
    }
    is_new
}

/// Notes that a consumer has requested entries, and whether it got any.
pub(super) fn note_request(stream: &mut Stream, group: &Name, consumer: &Name, now_ms: u64, is_served: bool) {
    let former = consumer_activity(stream, group, consumer).and_then(|activity| activity.active_ms);
    let activity = Some(Activity { seen_ms: now_ms, active_ms: if is_served { Some(now_ms) } else { former } });
    let change = StreamChange::Consumer { group: Name::clone(group), consumer: Name::clone(consumer), activity };
    if is_served {
        stream.change(change);
    } else {
        // Polling an idle durable stream must not write to the disk.
        stream.change_unlogged(change);
    }
}

/// Removes a consumer, and returns how many entries were pending for it.
fn remove_consumer(stream: &mut Stream, group: Name, consumer: Name) -> Option<usize> {
    let pending = stream.groups().get(&group)?.consumers.get(&consumer)?.pending.clone();
    for id in &pending {
        acknowledge(stream, &group, *id);
    }
    stream.change(StreamChange::Consumer { group, consumer, activity: None });
    Some(pending.len())
}

pub(super) fn find_delivery<'s>(stream: &'s Stream, group: &[u8], id: Id) -> Option<&'s Delivery> {
    stream.groups().get(group)?.pending.get(&id)
}

/// Removes a pending entry, and tells whether there was one.
pub(super) fn acknowledge(stream: &mut Stream, group: &Name, id: Id) -> bool {
    let is_pending = find_delivery(stream, group, id).is_some();
    if is_pending {
        stream.change(StreamChange::Pending { group: Name::clone(group), id, delivery: None });
    }
    is_pending
}

pub(crate) fn xack(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let stream = call.db.read::<Stream>(call.ctx, call.request.arg(1))?;
    let Ok(group) = find_group(stream, &call.request).map(|(_, name, _)| Name::clone(name)) else {
        call.reply.count(0);
        return Ok(());
    };
    let ids = call.ids(3..call.request.len())?;
    let count = call.edit_stream(call.key(), |stream, _, _| {
        ids.into_iter().filter(|id| acknowledge(stream, &group, *id)).count()
    })?;
    call.reply.count(count);
    Ok(())
}

/// `XPENDING key group [[IDLE ms] start end count [consumer]]`
pub(crate) fn xpending(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let request = call.request;
    if request.len() == 3 {
        let (_, _, group) = find_group(call.db.read::<Stream>(call.ctx, request.arg(1))?, &request)?;
        write_summary(call.reply, group);
        return Ok(());
    }
    if !(6..=9).contains(&request.len()) {
        return Err(CommandError::Syntax.into());
    }
    let (idle_min, index) = if call.is_word(3, "idle") { (call.integer(4)?, 5) } else { (0, 3) };
    if request.len() < index + 3 {
        return Err(CommandError::Syntax.into());
    }
    let count = at_least_zero(call.integer(index + 2)?);
    let start = call.range_start(index)?;
    let end = call.range_end(index + 1)?;
    let now = call.ctx.now_ms;
    let (_, _, group) = find_group(call.db.read::<Stream>(call.ctx, request.arg(1))?, &request)?;
    let idle_min = u64::try_from(idle_min).unwrap_or(0);
    let found = || {
        let all = pending_from(group, request.get(index + 3), start).take_while(|(id, _)| **id <= end);
        all.filter(move |(_, delivery)| now.saturating_sub(delivery.at_ms) >= idle_min).take(count)
    };
    call.reply.array(found().count());
    for (id, delivery) in found() {
        call.reply.array(4);
        write_id(call.reply, *id);
        call.reply.bulk(delivery.consumer.as_deref().unwrap_or_default());
        match delivery.consumer {
            Some(_) => write_number(call.reply, now.saturating_sub(delivery.at_ms)),
            None => call.reply.integer(-1),
        }
        write_number(call.reply, delivery.count);
    }
    Ok(())
}

/// Lists the pending entries from `start` on, of one consumer or of the whole group.
fn pending_from<'g>(
    group: &'g Group,
    consumer: Option<&[u8]>,
    start: Id,
) -> Box<dyn Iterator<Item = (&'g Id, &'g Delivery)> + 'g> {
    let Some(name) = consumer else { return Box::new(group.pending.range(start..)) };
    let ids = group.consumers.get(name).into_iter().flat_map(move |consumer| consumer.pending.range(start..));
    Box::new(ids.filter_map(move |id| group.pending.get_key_value(id)))
}

fn write_summary(reply: &mut Reply<'_>, group: &Group) {
    reply.array(4);
    reply.count(group.pending.len());
    let (Some((first, _)), Some((last, _))) = (group.pending.first_key_value(), group.pending.last_key_value()) else {
        reply.null();
        reply.null();
        return reply.null_array();
    };
    write_id(reply, *first);
    write_id(reply, *last);
    let busy = group.consumers.iter().filter(|(_, consumer)| !consumer.pending.is_empty());
    reply.array(busy.clone().count());
    for (name, consumer) in busy {
        reply.array(2);
        reply.bulk(name);
        reply.bulk(consumer.pending.len().to_string().as_bytes());
    }
}

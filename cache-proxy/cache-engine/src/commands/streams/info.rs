//! `XINFO`: the state of a stream, its groups and their consumers.

use super::groups::no_such_group;
use super::{write_entries, write_entry, write_id, write_number};
use crate::call::{Call, Stop};
use crate::error::CommandError;
use crate::stream::{Group, Id, Stream};
use resp::Reply;

/// Entries and pending entries that `FULL` lists unless `COUNT` says otherwise.
const LISTED: usize = 10;

pub(crate) fn xinfo(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let known = [("stream", -3), ("groups", 3), ("consumers", 4)];
    let subcommand = call.subcommand(&known)?;
    let request = call.request;
    let now = call.ctx.now_ms;
    let listed = listed(call);
    let stream = call.db.read::<Stream>(call.ctx, request.arg(2))?.ok_or(CommandError::NoSuchKey)?;
    let reply = &mut *call.reply;
    match subcommand {
        "stream" => write_stream(reply, stream, listed?),
        "groups" => {
            reply.array(stream.groups().len());
            for (name, group) in stream.groups() {
                reply.map(6);
                field(reply, "name").bulk(name);
                field(reply, "consumers").count(group.consumers.len());
                field(reply, "pending").count(group.pending.len());
                write_position(reply, stream, group);
            }
        }
        _ => {
            let group = stream.groups().get(request.arg(3));
            let group = group.ok_or_else(|| no_such_group(request.arg(2), request.arg(3)))?;
            reply.array(group.consumers.len());
            for (name, consumer) in &group.consumers {
                reply.map(4);
                field(reply, "name").bulk(name);
                field(reply, "pending").count(consumer.pending.len());
                write_number(field(reply, "idle"), now.saturating_sub(consumer.activity.seen_ms));
                write_time(field(reply, "inactive"), consumer.activity.active_ms.map(|at| now.saturating_sub(at)));
            }
        }
    }
    Ok(())
}

/// `[FULL [COUNT count]]`: how many entries to list; `None` without `FULL`.
fn listed(call: &Call<'_, '_, '_>) -> Result<Option<usize>, CommandError> {
    match call.request.len() {
        3 => Ok(None),
        4 if call.is_word(3, "full") => Ok(Some(LISTED)),
        6 if call.is_word(3, "full") && call.is_word(4, "count") => Ok(Some(match call.integer(5)? {
            0 => usize::MAX,
            count => usize::try_from(count).unwrap_or(LISTED),
        })),
        _ => Err(call.subcommand_error()),
    }
}

/// Writes the name of a map's field; its value follows.
fn field<'r, 'o>(reply: &'r mut Reply<'o>, name: &str) -> &'r mut Reply<'o> {
    reply.bulk(name.as_bytes());
    reply
}

fn write_time(reply: &mut Reply<'_>, ms: Option<u64>) {
    reply.integer(ms.map_or(-1, |ms| i64::try_from(ms).unwrap_or(i64::MAX)));
}

fn write_position(reply: &mut Reply<'_>, stream: &Stream, group: &Group) {
    write_id(field(reply, "last-delivered-id"), group.position.last);
    let read = group.position.read.and_then(|read| i64::try_from(read).ok());
    for (name, number) in [("entries-read", read), ("lag", stream.lag(group.position))] {
        match number {
            Some(number) => field(reply, name).integer(number),
            None => field(reply, name).null(),
        }
    }
}

fn write_stream(reply: &mut Reply<'_>, stream: &Stream, listed: Option<usize>) {
    let entries = stream.entries();
    let counters = stream.counters();
    reply.map(if listed.is_some() { 9 } else { 10 });
    field(reply, "length").count(stream.len());
    // There is no tree, but clients expect both fields.
    field(reply, "radix-tree-keys").count(entries.blocks().len());
    field(reply, "radix-tree-nodes").count(entries.blocks().len() + 1);
    write_id(field(reply, "last-generated-id"), counters.last);
    write_id(field(reply, "max-deleted-entry-id"), counters.deleted_max);
    write_number(field(reply, "entries-added"), counters.added);
    write_id(field(reply, "recorded-first-entry-id"), stream.first_id());
    let Some(listed) = listed else {
        field(reply, "groups").count(stream.groups().len());
        for (name, entry) in [("first-entry", entries.first()), ("last-entry", entries.last())] {
            match entry {
                Some(entry) => write_entry(field(reply, name), entry),
                None => field(reply, name).null(),
            }
        }
        return;
    };
    write_entries(field(reply, "entries"), entries.from(Id::MIN).take(listed));
    field(reply, "groups").array(stream.groups().len());
    for (name, group) in stream.groups() {
        reply.map(7);
        field(reply, "name").bulk(name);
        write_position(reply, stream, group);
        write_pending(reply, group, listed);
    }
}

fn write_pending(reply: &mut Reply<'_>, group: &Group, listed: usize) {
    field(reply, "pel-count").count(group.pending.len());
    field(reply, "pending").array(group.pending.len().min(listed));
    for (id, delivery) in group.pending.iter().take(listed) {
        reply.array(4);
        write_id(reply, *id);
        reply.bulk(delivery.consumer.as_deref().unwrap_or_default());
        write_number(reply, delivery.at_ms);
        write_number(reply, delivery.count);
    }
    field(reply, "consumers").array(group.consumers.len());
    for (name, consumer) in &group.consumers {
        reply.map(5);
        field(reply, "name").bulk(name);
        write_number(field(reply, "seen-time"), consumer.activity.seen_ms);
        write_time(field(reply, "active-time"), consumer.activity.active_ms);
        field(reply, "pel-count").count(consumer.pending.len());
        field(reply, "pending").array(consumer.pending.len().min(listed));
        for (id, delivery) in consumer.pending.iter().take(listed).filter_map(|id| group.pending.get_key_value(id)) {
            reply.array(3);
            write_id(reply, *id);
            write_number(reply, delivery.at_ms);
            write_number(reply, delivery.count);
        }
    }
}

//! Keys, whatever they hold: `DEL`, `EXISTS`, `RENAME`, `KEYS` and what is known of a key.

use crate::call::{Call, Stop};
use crate::context::Class;
use crate::dump::encode;
use crate::error::CommandError;
use crate::glob;
use crate::weight::{Weigh, allocated};

pub(super) fn del(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let mut removed = 0;
    for key in call.request.from(1) {
        if call.db.remove(call.ctx, key) {
            call.changed(key, Class::Generic, "del");
            removed += 1;
        }
        // The lease holder computes the missing value from data that this caller knows to be stale.
        call.ctx.leases.end(call.db.id, key);
    }
    call.reply.count(removed);
    Ok(())
}

/// Counts as a read, but not as a use of the key.
pub(super) fn exists(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let mut count = 0;
    for key in call.request.from(1) {
        let is_there = call.db.contains(call.ctx, key);
        call.ctx.note_read(key, is_there);
        count += usize::from(is_there);
    }
    call.reply.count(count);
    Ok(())
}

pub(super) fn touch(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let count = call.request.from(1).filter(|key| call.db.value(call.ctx, key).is_some()).count();
    call.reply.count(count);
    Ok(())
}

pub(super) fn kind(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let entry = call.db.peek(call.ctx, call.request.arg(1));
    call.reply.simple(entry.map_or("none", |entry| entry.value.kind()));
    Ok(())
}

pub(super) fn dump(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let bytes = call.db.peek(call.ctx, call.request.arg(1)).map_or(0, Weigh::weight);
    call.ctx.borrow_memory(bytes)?;
    let payload = call.db.value(call.ctx, call.request.arg(1)).map(encode);
    call.reply.bulk_or_null(payload.as_deref());
    Ok(())
}

pub(super) fn dbsize(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    call.reply.count(call.db.keys().len());
    Ok(())
}

pub(super) fn keys(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let pattern = call.key();
    let now = call.ctx.now_ms;
    glob::check_pattern(pattern)?;
    let live = call.db.keys().iter().filter(|(_, entry)| !entry.is_over(now));
    let found: Vec<&[u8]> = live.map(|(key, _)| key).filter(|key| glob::matches(pattern, key)).collect();
    call.reply.array(found.len());
    for key in found {
        call.reply.bulk(key);
    }
    Ok(())
}

pub(super) fn randomkey(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    loop {
        let index = call.db.keys().random(&mut call.ctx.rng);
        let Some((key, _)) = index.and_then(|index| call.db.keys().at(index)) else {
            call.reply.null();
            return Ok(());
        };
        let key: Box<[u8]> = key.into();
        // This lookup removes the key if it has expired.
        if call.db.contains(call.ctx, &key) {
            call.reply.bulk(&key);
            return Ok(());
        }
    }
}

pub(super) fn rename(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let from = call.arg(1);
    let to = call.arg(2);
    if !call.db.contains(call.ctx, from) {
        return Err(CommandError::NoSuchKey.into());
    }
    if from != to {
        move_value(call, from, to);
    }
    call.reply.ok();
    Ok(())
}

pub(super) fn renamenx(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let from = call.arg(1);
    let to = call.arg(2);
    if !call.db.contains(call.ctx, from) {
        return Err(CommandError::NoSuchKey.into());
    }
    let is_free = !call.db.contains(call.ctx, to);
    if is_free {
        move_value(call, from, to);
    }
    call.reply.flag(is_free);
    Ok(())
}

fn move_value(call: &mut Call<'_, '_, '_>, from: &[u8], to: &[u8]) {
    let Some(entry) = call.db.take(call.ctx, from) else { return };
    call.changed(from, Class::Generic, "rename_from");
    call.db.put_moved(call.ctx, (call.db.id, from), to, entry);
    call.changed(to, Class::Generic, "rename_to");
}

pub(super) fn object(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let word = call.arg(1).to_ascii_lowercase();
    if !matches!(word.as_slice(), b"encoding" | b"refcount" | b"idletime" | b"freq") {
        let word = String::from_utf8_lossy(call.arg(1)).into_owned();
        return Err(CommandError::other(format!("ERR unknown subcommand '{word}'. Try OBJECT HELP.")).into());
    }
    if call.request.len() != 3 {
        let word = String::from_utf8_lossy(&word).into_owned();
        return Err(CommandError::Arity(format!("object|{word}").into()).into());
    }
    let now_s = call.ctx.now_s;
    let Some(entry) = call.db.peek(call.ctx, call.request.arg(2)) else {
        call.reply.null();
        return Ok(());
    };
    match word.as_slice() {
        b"encoding" => call.reply.bulk(entry.value.encoding().as_bytes()),
        b"refcount" => call.reply.integer(1),
        b"idletime" => call.reply.integer(i64::from(now_s.saturating_sub(entry.seen_s))),
        _ => call.reply.integer(i64::from(entry.frequency(now_s))),
    }
    Ok(())
}

pub(super) fn memory(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    if !call.is_word(1, "usage") {
        let word = String::from_utf8_lossy(call.arg(1)).into_owned();
        return Err(CommandError::other(format!("ERR unknown subcommand '{word}'. Try MEMORY HELP.")).into());
    }
    let key = call.arg(2);
    match call.db.peek(call.ctx, key) {
        Some(entry) => call.reply.count(allocated(key.len()) + size_of_val(entry) + entry.weight()),
        None => call.reply.null(),
    }
    Ok(())
}

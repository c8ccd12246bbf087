//! Publish and subscribe: `PUBLISH`, `SUBSCRIBE` and their family.

use crate::call::{Call, Stop};
use crate::context::Channel;
use crate::error::CommandError;
use crate::glob;
use resp::limits::REPEATED_BYTES_MAX;

pub(super) fn publish(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let name = call.arg(1);
    let text = call.arg(2);
    let sent = call.ctx.hub.publish(name, text, &mut call.ctx.outbox);
    call.reply.count(sent);
    Ok(())
}

pub(super) fn spublish(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let name = call.arg(1);
    let text = call.arg(2);
    let sent = call.ctx.hub.publish_shard(name, text, &mut call.ctx.outbox);
    call.reply.count(sent);
    Ok(())
}

pub(super) fn subscribe(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    begin(call, Channel::Plain)
}

pub(super) fn psubscribe(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    begin(call, Channel::Pattern)
}

pub(super) fn ssubscribe(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    begin(call, Channel::Shard)
}

fn begin(call: &mut Call<'_, '_, '_>, channel: Channel) -> Result<(), Stop> {
    if channel == Channel::Pattern {
        call.request.from(1).try_for_each(glob::check_pattern)?;
    }
    let client = (call.caller.client, call.caller.protocol);
    for name in call.request.from(1) {
        call.ctx.hub.subscribe(client, channel, name);
        confirm(call, channel, channel.words().0, Some(name));
    }
    Ok(())
}

pub(super) fn unsubscribe(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    end(call, Channel::Plain)
}

pub(super) fn punsubscribe(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    end(call, Channel::Pattern)
}

pub(super) fn sunsubscribe(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    end(call, Channel::Shard)
}

fn end(call: &mut Call<'_, '_, '_>, channel: Channel) -> Result<(), Stop> {
    let named: Vec<Box<[u8]>> = match call.request.len() {
        1 => call.ctx.hub.names(call.caller.client, channel),
        _ => call.request.from(1).map(Into::into).collect(),
    };
    for name in &named {
        call.ctx.hub.unsubscribe(call.caller.client, channel, name);
        confirm(call, channel, channel.words().1, Some(name));
    }
    if named.is_empty() {
        confirm(call, channel, channel.words().1, None);
    }
    Ok(())
}

/// One message for each channel, with how many subscriptions there are now.
fn confirm(call: &mut Call<'_, '_, '_>, channel: Channel, word: &str, name: Option<&[u8]>) {
    let count = call.ctx.hub.count(call.caller.client);
    call.reply.push(3);
    call.reply.bulk(word.as_bytes());
    call.reply.bulk_or_null(name);
    call.reply.count(if channel == Channel::Shard { count.shard } else { count.plain });
}

pub(super) fn pubsub(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    match (call.arg(1).to_ascii_lowercase().as_slice(), call.request.len()) {
        (b"channels", 2 | 3) => active(call, Channel::Plain)?,
        (b"shardchannels", 2 | 3) => active(call, Channel::Shard)?,
        (b"numsub", _) => listeners(call, Channel::Plain),
        (b"shardnumsub", _) => listeners(call, Channel::Shard),
        (b"numpat", 2) => call.reply.count(call.ctx.hub.active(Channel::Pattern).count()),
        _ => {
            let word = String::from_utf8_lossy(call.arg(1).get(..REPEATED_BYTES_MAX).unwrap_or(call.arg(1)));
            let text = format!("ERR unknown subcommand or wrong number of arguments for '{word}'. Try PUBSUB HELP.");
            return Err(CommandError::other(text).into());
        }
    }
    Ok(())
}

fn active(call: &mut Call<'_, '_, '_>, channel: Channel) -> Result<(), CommandError> {
    let pattern = call.request.get(2);
    pattern.map_or(Ok(()), glob::check_pattern)?;
    let names = call.ctx.hub.active(channel);
    let names: Vec<&[u8]> = names.filter(|name| pattern.is_none_or(|pattern| glob::matches(pattern, name))).collect();
    call.reply.array(names.len());
    for name in names {
        call.reply.bulk(name);
    }
    Ok(())
}

fn listeners(call: &mut Call<'_, '_, '_>, channel: Channel) {
    call.reply.array((call.request.len() - 2) * 2);
    for name in call.request.from(2) {
        call.reply.bulk(name);
        call.reply.count(call.ctx.hub.listeners(channel, name));
    }
}

//! Estimates how long a command will take from the sizes of the data it touches, before it runs.
//!
//! The engine's owner runs short commands inline, and long ones on a thread where they block no other client.
//!
//! Start at [`Engine::effort`].

mod streams;

use super::Engine;
use crate::caller::{Caller, ClientId};
use crate::database::{Database, Entry};
use crate::limits::ARGUMENT_FRAME_BYTES;
use crate::list::SINGLY_REMOVED_MAX;
use crate::sorted_set::SortedSet;
use crate::value::{End, Hash, Kind, List, Value};
use crate::weight::Weigh;
use resp::{Command, Group, Request, parse_integer};

/// From this effort on a command takes a millisecond or more. One step is an element that is looked at, or some hundred bytes
/// that are copied.
pub const LONG_EFFORT: usize = 10_000;
/// Bytes that are copied in one step.
const BYTES_PER_STEP: usize = 512;
/// While no value is heavier than this, divided by the number of arguments, commands for single keys are short. An element takes
/// some 48 bytes at least.
const HEAVY_BYTES: usize = LONG_EFFORT * 48;
/// Like [`HEAVY_BYTES`], for strings, which are copied in one piece.
const HEAVY_TEXT_BYTES: usize = LONG_EFFORT * BYTES_PER_STEP;
/// Entries of a table that move in one step.
const MOVED_PER_STEP: usize = 8;
/// Pairs of bytes that `LCS` or a pattern compares in one step.
const PAIRS_PER_STEP: usize = 64;

/// Commands that may take long while all values are small.
fn is_always_weighed(command: Command) -> bool {
    match command.group() {
        Group::Strings => matches!(command, Command::Setrange | Command::Lcs),
        Group::PubSub | Group::Server | Group::Streams => true,
        _ => !is_short(command),
    }
}

impl Engine {
    /// Whether a command with `count` arguments may take long. This check is cheap, and the only one for most commands.
    pub fn may_be_long(&self, caller: &Caller, command: Command, count: usize) -> bool {
        let heavy = if command.group() == Group::Strings { HEAVY_TEXT_BYTES } else { HEAVY_BYTES };
        self.ctx.heaviest.saturating_mul(count) >= heavy
            || is_always_weighed(command)
            || self.change_effort(0) > 0
            || matches!(command, Command::Rename | Command::Renamenx | Command::Move)
            || (command.flags().writes() && self.moves(caller) > 0)
    }

    /// How many steps a command is going to take, about. More than [`LONG_EFFORT`] is long.
    pub fn effort(&self, caller: &Caller, command: Command, request: &Request<'_>) -> usize {
        let count = request.len();
        let Some(database) = self.database(caller.database) else { return count };
        if !self.may_be_long(caller, command, count) {
            return count;
        }
        let effort = count.saturating_add(self.weigh(database, command, request));
        let each_change = self.change_effort(0);
        if command.flags().writes() {
            let effort = effort.saturating_add(self.moves(caller));
            if each_change == 0 {
                return effort;
            }
            let keys = command.keys(request);
            let longest = keys.iter().map(|index| request.arg(*index).len()).max().unwrap_or(0);
            // New data may evict as many bytes of small keys.
            let added = request.payload_bytes().saturating_add(self.unsent_growth(caller, command, request));
            let changes = keys.len() + added / ARGUMENT_FRAME_BYTES;
            return effort.saturating_add(self.change_effort(longest).saturating_mul(changes));
        }
        if each_change == 0 || database.expiring == 0 {
            return effort;
        }
        // A read removes the expired keys that it meets.
        let entries = command.keys(request).into_iter().filter_map(|index| database.keys().get(request.arg(index)));
        let expired = entries.filter(|entry| entry.expires_at <= self.ctx.now_ms).count();
        effort.saturating_add(each_change.saturating_mul(expired))
    }

    /// The steps that the change of one key may cause: invalidations, keyspace notifications and woken clients. `key_bytes` is the
    /// length of a key that may be new.
    pub fn change_effort(&self, key_bytes: usize) -> usize {
        let key_bytes = key_bytes.max(self.ctx.longest_key);
        let notices = if self.ctx.notices.is_empty() { 0 } else { self.publish_effort(key_bytes, key_bytes) };
        let invalidations = self.ctx.tracking.fan_out().saturating_mul(1 + key_bytes / BYTES_PER_STEP);
        notices.saturating_add(invalidations).saturating_add(self.ctx.waiting.large_bytes() / ARGUMENT_FRAME_BYTES)
    }

    /// The steps of [`Engine::forget`].
    pub fn forget_effort(&self, client: ClientId) -> usize {
        let subscriptions = self.ctx.hub.count(client);
        let awaited = self.ctx.waiting.get(client).map_or(0, |waiter| waiter.keys.len());
        (subscriptions.plain + subscriptions.shard + self.ctx.watches.count(client) + awaited) * 4
    }

    fn publish_effort(&self, channel_bytes: usize, message_bytes: usize) -> usize {
        let copies = self.ctx.hub.len().saturating_mul(1 + message_bytes / BYTES_PER_STEP);
        copies.saturating_add(matching(self.ctx.hub.pattern_bytes(), channel_bytes))
    }

    /// The steps when the keys themselves move because there is one more or less.
    fn moves(&self, caller: &Caller) -> usize {
        self.database(caller.database).map_or(0, |database| database.keys().moves(1) / MOVED_PER_STEP)
    }

    fn weigh(&self, database: &Database, command: Command, request: &Request<'_>) -> usize {
        if command.group() == Group::Streams {
            return self.weigh_streams(database, command, request);
        }
        let value = |index: usize| database.keys().get(request.arg(index)).map(|entry| &entry.value);
        let number = |index: usize| request.get(index).and_then(parse_integer);
        let all = || -> usize { command.keys(request).into_iter().filter_map(value).map(whole).sum() };
        let others = match command {
            Command::Keys => database.keys().len().saturating_mul(self.key_match_effort(request.arg(1).len())),
            Command::Flushdb => database.keys().len() + self.noted(),
            Command::Flushall => self.key_count() + self.noted(),
            Command::Swapdb => self.key_count() + self.noted(),
            Command::Scan => scanned(request)
                .min(database.keys().len())
                .saturating_mul(self.key_match_effort(pattern_bytes(request))),
            Command::Randomkey => database.expiring.saturating_mul(self.key_match_effort(0)),
            Command::Publish | Command::Spublish => self.publish_effort(request.arg(1).len(), request.payload_bytes()),
            Command::Pubsub => matching(request.arg(2).len() + 1, self.ctx.hub.bytes()),
            Command::Unsubscribe | Command::Punsubscribe | Command::Sunsubscribe if request.len() == 1 => self.noted(),
            // Each of them writes or searches a whole table.
            Command::Command | Command::Config | Command::Info => LONG_EFFORT / 10 + request.payload_bytes(),
            Command::Setrange => number(2).map_or(0, |begin| count(begin) / BYTES_PER_STEP) + all(),
            // Well-compressed data is many times longer than its payload.
            Command::Restore => request.arg(3).len(),
            Command::Lcs => {
                let length = |index| if let Some(Value::Text(text)) = value(index) { text.len() } else { 0 };
                length(1).saturating_mul(length(2)) / PAIRS_PER_STEP
            }
            // Each element may be looked up by each pattern.
            Command::Sort | Command::SortRo => {
                let has_pattern = request.from(2).any(|word| word.contains(&b'*'));
                let found =
                    if has_pattern { (self.ctx.heaviest + request.payload_bytes()) / BYTES_PER_STEP } else { 0 };
                all().saturating_mul(4 + request.len()).saturating_mul(1 + found)
            }
            Command::Hrandfield | Command::Srandmember | Command::Zrandmember => match number(2) {
                None => 0,
                Some(wanted) if wanted < 0 => {
                    count(wanted.saturating_neg()).saturating_mul(value(1).map_or(1, |value| part(value, 1)))
                }
                Some(_) => all(),
            },
            Command::Hscan | Command::Sscan | Command::Zscan => {
                // One element may hold nearly all bytes of the value.
                let matched = value(1).map_or(0, |value| matching(pattern_bytes(request), value.weight()));
                matched.saturating_add(value(1).map_or(0, |value| part(value, scanned(request).max(128))))
            }
            Command::Lrange | Command::Zrange | Command::Zrevrange if !has_words(request) => {
                let length = value(1).map_or(0, Value::elements);
                let first = number(2).unwrap_or(0);
                let last = number(3).unwrap_or(0);
                let (begin, end) = crate::commands::positions(first, last, length);
                value(1).map_or(0, |value| part(value, end - begin))
            }
            Command::Zrange
            | Command::Zrangebyscore
            | Command::Zrevrangebyscore
            | Command::Zrangebylex
            | Command::Zrevrangebylex => value(1).map_or(0, |value| part(value, limit(request).unwrap_or(usize::MAX))),
            Command::Hget | Command::Hmget | Command::Hgetex | Command::Hgetdel => match value(1) {
                Some(Value::Hash(hash)) => {
                    request.from(2).filter_map(|field| hash.get(field)).map(|value| value.len() / BYTES_PER_STEP).sum()
                }
                _ => 0,
            },
            Command::Lindex => match value(1) {
                Some(Value::List(list)) => {
                    let index = number(2).and_then(|index| usize::try_from(index).ok());
                    index.and_then(|index| list.elements().get(index)).map_or(0, |text| text.len() / BYTES_PER_STEP)
                }
                _ => 0,
            },
            Command::Lpop
            | Command::Rpop
            | Command::Lmove
            | Command::Rpoplpush
            | Command::Blmove
            | Command::Brpoplpush => {
                let most = if matches!(command, Command::Lpop | Command::Rpop) { number(2) } else { None };
                value(1).map_or(0, |value| ends(value, most.map_or(1, count)))
            }
            Command::Lrem => value(1).map_or(0, |value| searched(value, number(2).unwrap_or(0), request.arg(3))),
            Command::Ltrim => value(1).map_or(0, |value| {
                let (begin, end) =
                    crate::commands::positions(number(2).unwrap_or(0), number(3).unwrap_or(0), value.elements());
                ends(value, value.elements() - (end - begin)) * 2
            }),
            // The string moves only when it outgrows its allocation.
            Command::Append => match value(1) {
                Some(Value::Text(text)) if text.len() + request.arg(2).len() <= text.capacity() => 0,
                _ => all(),
            },
            Command::Blpop | Command::Brpop => {
                command.keys(request).into_iter().filter_map(value).map(|value| ends(value, 1)).sum()
            }
            Command::Zpopmin | Command::Zpopmax | Command::Spop => {
                value(1).map_or(0, |value| part(value, number(2).map_or(1, count)))
            }
            Command::Set if is_digested(request) => all(),
            // They are counted, found or replaced without a look at what else there is.
            command if is_short(command) => command.keys(request).into_iter().filter_map(value).map(moves).sum(),
            _ => all().saturating_mul(2),
        };
        others
            .saturating_add(self.weigh_durable(database, command, request))
            .saturating_add(self.weigh_arrival(database, command, request))
            .saturating_add(self.expired_fields(database, command, request))
    }

    /// Estimates the effort of matching one key against a pattern.
    fn key_match_effort(&self, pattern_bytes: usize) -> usize {
        matching(pattern_bytes + 1, self.ctx.longest_key).saturating_add(self.change_effort(0))
    }

    /// The steps to remove the expired fields of a command's keys, which it does first.
    fn expired_fields(&self, database: &Database, command: Command, request: &Request<'_>) -> usize {
        if !database.may_have_field_times() {
            return 0;
        }
        let entries = command.keys(request).into_iter().filter_map(|index| database.keys().get(request.arg(index)));
        let times = entries
            .filter_map(|entry| Hash::from_value(&entry.value))
            .flat_map(|hash| hash.times().take_while(|(time, _)| *time <= self.ctx.now_ms));
        times.take(LONG_EFFORT).count() * 4
    }

    /// The whole value of a key is logged when it becomes durable by a new name or database.
    fn weigh_durable(&self, database: &Database, command: Command, request: &Request<'_>) -> usize {
        let from = request.arg(1);
        let to = request.arg(2);
        let may_become_durable = match command {
            Command::Rename | Command::Renamenx => self.ctx.is_durable(database.id, to),
            Command::Move => self.ctx.durable_databases.contains(&true),
            _ => false,
        };
        if !may_become_durable || self.ctx.is_durable(database.id, from) {
            return 0;
        }
        database.keys().get(from).map_or(0, |entry: &Entry| whole(&entry.value))
    }

    /// The state remembered on behalf of clients, as steps.
    fn noted(&self) -> usize {
        self.ctx.noted_bytes() / 128
    }
}

/// Commands whose time does not depend on the size of their keys' values.
fn is_short(command: Command) -> bool {
    match command {
        Command::Get | Command::Getdel | Command::Getex | Command::Getset | Command::Mget | Command::Append => false,
        Command::Digest | Command::Delex | Command::Delifeq | Command::Increx => false,
        // An older value may be returned.
        Command::Set | Command::Mset | Command::Setex | Command::Psetex => true,
        Command::Del | Command::Unlink | Command::Rename | Command::Renamenx | Command::Move => true,
        Command::Lset | Command::Type | Command::Object | Command::Memory => true,
        Command::Hstrlen | Command::Hexists | Command::Hlen => true,
        command => command.flags().is_fast(),
    }
}

fn count(number: i64) -> usize {
    usize::try_from(number).unwrap_or(0)
}

/// The steps to go through a whole value.
fn whole(value: &Value) -> usize {
    value.elements() + value.weight() / BYTES_PER_STEP
}

/// The steps to go through some of its elements, as if they were of equal length.
fn part(value: &Value, elements: usize) -> usize {
    let length = value.elements().max(1);
    let elements = elements.min(length);
    // A few long ones among many short ones count as long.
    elements + (value.weight() / length).saturating_mul(elements) / BYTES_PER_STEP
}

/// The steps to take elements from the ends of a list.
fn ends(value: &Value, count: usize) -> usize {
    let Value::List(list) = value else { return 0 };
    let length = |end: End| -> usize { from_end(list, end, count).map(|text| text.len() / BYTES_PER_STEP + 1).sum() };
    length(End::Left).max(length(End::Right))
}

/// The steps of `LREM`, whose search ends early when it finds enough elements near its end of the list.
fn searched(value: &Value, wanted: i64, element: &[u8]) -> usize {
    let Value::List(list) = value else { return 0 };
    let each = 1 + element.len() / BYTES_PER_STEP;
    let near = from_end(list, if wanted < 0 { End::Right } else { End::Left }, LONG_EFFORT / 10 / each);
    let mut found = near.enumerate().filter(|(_, candidate)| ***candidate == *element);
    let most = count(wanted.saturating_abs());
    let last = if (1..=SINGLY_REMOVED_MAX).contains(&most) { found.nth(most - 1) } else { None };
    last.map_or_else(|| whole(value) * 2, |(index, _)| (index + 1) * each)
}

fn from_end(list: &List, end: End, count: usize) -> Box<dyn Iterator<Item = &Box<[u8]>> + '_> {
    let count = count.min(LONG_EFFORT);
    match end {
        End::Left => Box::new(list.elements().iter().take(count)),
        End::Right => Box::new(list.elements().iter().rev().take(count)),
    }
}

/// The steps when a table grows or is packed.
fn moves(value: &Value) -> usize {
    let moves = match value {
        Value::Hash(hash) => hash.moves(1),
        Value::Set(set) => set.moves(1),
        Value::Sorted(sorted) => SortedSet::members(sorted).moves(1),
        Value::Text(_) | Value::List(_) | Value::Stream(_) => 0,
    };
    moves / MOVED_PER_STEP
}

fn is_digested(request: &Request<'_>) -> bool {
    options(request, "ifdeq").chain(options(request, "ifdne")).next().is_some()
}

fn has_words(request: &Request<'_>) -> bool {
    request.from(4).any(|word| word.eq_ignore_ascii_case(b"byscore") || word.eq_ignore_ascii_case(b"bylex"))
}

/// The steps to compare a text with a pattern, at worst.
fn matching(pattern_bytes: usize, text_bytes: usize) -> usize {
    pattern_bytes.saturating_mul(1 + text_bytes / PAIRS_PER_STEP)
}

/// The arguments after an option word, which may be repeated.
fn options<'r>(request: &Request<'r>, word: &'static str) -> impl Iterator<Item = &'r [u8]> {
    let pairs = request.from(2).zip(request.from(3));
    pairs.filter(move |(name, _)| name.eq_ignore_ascii_case(word.as_bytes())).map(|(_, value)| value)
}

/// How many entries one step of a scan visits.
fn scanned(request: &Request<'_>) -> usize {
    options(request, "count").filter_map(parse_integer).max().map_or(10, count)
}

fn pattern_bytes(request: &Request<'_>) -> usize {
    options(request, "match").map(<[u8]>::len).max().unwrap_or(0)
}

/// How many elements `LIMIT offset count` skips and takes.
fn limit(request: &Request<'_>) -> Option<usize> {
    let index = (4..request.len()).rfind(|index| request.arg(*index).eq_ignore_ascii_case(b"limit"))?;
    let taken = request.get(index + 2).and_then(parse_integer).filter(|count| *count >= 0)?;
    Some(count(taken).saturating_add(request.get(index + 1).and_then(parse_integer).map_or(0, count)))
}

#[cfg(test)]
mod tests;

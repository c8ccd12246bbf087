//! Streams: adding, deleting and reading entries by range, and what all commands of streams share.
//!
//! A command checks its arguments, its key and the memory for its reply before it changes anything. Changes of groups
//! alone break no `WATCH` and invalidate no tracked key, as in Redis.

pub(super) mod claims;
pub(super) mod groups;
pub(super) mod info;
pub(crate) mod reads;
pub(crate) mod removal;

use crate::call::{Call, Stop, quoted};
use crate::context::{Class, EngineContext};
use crate::database::MissingKeyPolicy;
use crate::error::CommandError;
use crate::limits::STREAM_NAME_BYTES_MAX;
use crate::stream::{Counters, Entry, Fields, Group, Id, Name, Stream, StreamChange};
use removal::Trim;
use resp::{Command, Reply, parse_integer};

const INVALID_ID: CommandError =
    CommandError::Other(std::borrow::Cow::Borrowed("ERR Invalid stream ID specified as stream command argument"));

impl Call<'_, '_, '_> {
    /// The ID at an index, written in numbers.
    fn id(&self, index: usize) -> Result<Id, CommandError> {
        Id::parse(self.arg(index), 0).ok_or(INVALID_ID)
    }

    /// An integer that has an error text of its own.
    fn integer_or(&self, index: usize, refusal: &'static str) -> Result<i64, CommandError> {
        parse_integer(self.arg(index)).ok_or(CommandError::other(refusal))
    }

    /// The lower end of a range: an ID, `-`, `+`, or `(` and an ID that is left out.
    fn range_start(&self, index: usize) -> Result<Id, CommandError> {
        let (id, is_excluded) = bound(self.arg(index), 0)?;
        if is_excluded { id.next().ok_or(CommandError::other("ERR invalid start ID for the interval")) } else { Ok(id) }
    }

    fn range_end(&self, index: usize) -> Result<Id, CommandError> {
        let (id, is_excluded) = bound(self.arg(index), u64::MAX)?;
        let refusal = CommandError::other("ERR invalid end ID for the interval");
        if is_excluded { id.previous().ok_or(refusal) } else { Ok(id) }
    }

    /// Changes a stream that the command has found.
    fn edit_stream<R: Default>(
        &mut self,
        key: &[u8],
        work: impl FnOnce(&mut Stream, &mut Reply<'_>, &mut EngineContext) -> R,
    ) -> Result<R, CommandError> {
        let reply = &mut *self.reply;
        let outcome =
            self.db.edit::<Stream, _>(self.ctx, key, MissingKeyPolicy::Leave, |stream, ctx| work(stream, reply, ctx));
        Ok(outcome?.unwrap_or_default())
    }

    /// Publishes a change of a stream's groups.
    fn group_changed(&mut self, key: &[u8], event: &'static str) {
        self.ctx.announce(self.db.id, key, Class::Stream, event);
    }
}

fn bound(text: &[u8], missing: u64) -> Result<(Id, bool), CommandError> {
    match text {
        b"-" => Ok((Id::MIN, false)),
        b"+" => Ok((Id::MAX, false)),
        [b'(', id @ ..] => Ok((Id::parse(id, missing).ok_or(INVALID_ID)?, true)),
        id => Ok((Id::parse(id, missing).ok_or(INVALID_ID)?, false)),
    }
}

/// The stream and the group that the first two arguments name.
fn find_group<'s>(
    stream: Option<&'s Stream>,
    request: &resp::Request<'_>,
) -> Result<(&'s Stream, &'s Name, &'s Group), CommandError> {
    let found = stream
        .and_then(|stream| stream.groups().get_key_value(request.arg(2)).map(|(name, group)| (stream, name, group)));
    found.ok_or_else(|| {
        let key = quoted(request.arg(1));
        let group = quoted(request.arg(2));
        CommandError::other(format!("NOGROUP No such key '{key}' or consumer group '{group}'"))
    })
}

/// The name of a group or a consumer that may be new.
fn new_name(name: &[u8]) -> Result<Name, CommandError> {
    if name.len() > STREAM_NAME_BYTES_MAX {
        let text = format!("ERR a group or consumer name must be at most {STREAM_NAME_BYTES_MAX} bytes");
        return Err(CommandError::other(text));
    }
    Ok(name.into())
}

/// A count of which 0 and less mean none.
fn at_least_zero(number: i64) -> usize {
    usize::try_from(number).unwrap_or(0)
}

fn write_id(reply: &mut Reply<'_>, id: Id) {
    reply.bulk(id.to_string().as_bytes());
}

fn write_number(reply: &mut Reply<'_>, number: u64) {
    reply.integer(i64::try_from(number).unwrap_or(i64::MAX));
}

fn write_fields(reply: &mut Reply<'_>, entry: Entry<'_>) {
    reply.array(entry.words().count());
    for word in entry.words() {
        reply.bulk(word);
    }
}

fn write_entry(reply: &mut Reply<'_>, entry: Entry<'_>) {
    reply.array(2);
    write_id(reply, entry.id);
    write_fields(reply, entry);
}

fn write_entries<'s>(reply: &mut Reply<'_>, entries: impl Iterator<Item = Entry<'s>> + Clone) {
    if reply.cut().is_some() {
        return;
    }
    reply.array(entries.clone().count());
    for entry in entries {
        if reply.cut().is_some() {
            return;
        }
        write_entry(reply, entry);
    }
}

/// The ID argument of `XADD`.
#[derive(Debug, Clone, Copy)]
enum NewId {
    Now,
    At(u64),
    Exactly(Id),
}

impl NewId {
    fn parse(text: &[u8]) -> Result<NewId, CommandError> {
        if text == b"*" {
            return Ok(NewId::Now);
        }
        match text.strip_suffix(b"-*") {
            Some(ms) if !ms.contains(&b'-') => Id::parse(ms, 0).map(|id| NewId::At(id.ms)),
            _ => Id::parse(text, 0).map(NewId::Exactly),
        }
        .ok_or(INVALID_ID)
    }

    fn after(self, last: Id, now_ms: u64) -> Result<Id, CommandError> {
        let exhausted = "ERR The stream has exhausted the last possible ID, unable to add more items";
        let next = last.next().ok_or(CommandError::other(exhausted))?;
        let id = match self {
            NewId::Now => next.max(Id { ms: now_ms, sequence: 0 }),
            NewId::At(ms) if ms == next.ms => next,
            NewId::At(ms) => Id { ms, sequence: 0 },
            NewId::Exactly(id) => id,
        };
        let too_low = "ERR The ID specified in XADD is equal or smaller than the target stream top item";
        if id > last { Ok(id) } else { Err(CommandError::other(too_low)) }
    }
}

/// `XADD key [NOMKSTREAM] [trimming] id field value ...`
pub(super) fn xadd(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let request = call.request;
    let mut trim = Trim::default();
    let mut may_create = true;
    let mut index = 2;
    while index < request.len() {
        if call.is_word(index, "nomkstream") {
            may_create = false;
            index += 1;
        } else if call.is_word(index, "idmp") || call.is_word(index, "idmpauto") {
            return Err(CommandError::Lacking("xadd idmp".into()).into());
        } else if let Some(next) = trim.take_option(&request, index)? {
            index = next;
        } else {
            break;
        }
    }
    let wanted = request.get(index).map(NewId::parse).transpose()?;
    trim.check()?;
    let words = request.from(index + 1);
    let has_pairs = words.len() > 0 && words.len().is_multiple_of(2);
    let wanted = match wanted {
        Some(wanted) if has_pairs => wanted,
        _ => return Err(call.arity_error(Command::Xadd)),
    };
    if matches!(wanted, NewId::Exactly(Id::MIN)) {
        return Err(CommandError::other("ERR The ID specified in XADD must be greater than 0-0").into());
    }
    // The entry is packed before it is stored.
    call.ctx.borrow_memory(request.payload_bytes())?;
    let missing = if may_create { MissingKeyPolicy::Create } else { MissingKeyPolicy::Leave };
    // Every ID that is left fits a new stream, so no refusal leaves an empty one behind.
    let added = call.db.edit::<Stream, _>(call.ctx, key, missing, |stream, ctx| {
        let counters = stream.counters();
        let id = wanted.after(counters.last, ctx.now_ms)?;
        stream.change(StreamChange::Insert(id, Fields::from_words(words)));
        stream.change(StreamChange::Counters(Counters {
            last: id,
            added: counters.added.saturating_add(1),
            ..counters
        }));
        Ok::<_, CommandError>((id, trim.run(stream)))
    })?;
    let Some((id, trimmed)) = added.transpose()? else {
        call.reply.null();
        return Ok(());
    };
    call.changed(key, Class::Stream, "xadd");
    if trimmed > 0 {
        call.changed(key, Class::Stream, "xtrim");
    }
    write_id(call.reply, id);
    Ok(())
}

pub(super) fn xlen(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let stream = call.db.read::<Stream>(call.ctx, call.request.arg(1))?;
    call.reply.count(stream.map_or(0, Stream::len));
    Ok(())
}

pub(super) fn xrange(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let start = call.range_start(2)?;
    let end = call.range_end(3)?;
    range(call, |reply, stream, count| {
        write_entries(reply, stream.entries().from(start).take_while(|entry| entry.id <= end).take(count));
    })
}

pub(super) fn xrevrange(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let start = call.range_start(3)?;
    let end = call.range_end(2)?;
    range(call, |reply, stream, count| {
        write_entries(reply, stream.entries().down_from(end).take_while(|entry| entry.id >= start).take(count));
    })
}

fn range(call: &mut Call<'_, '_, '_>, write: impl FnOnce(&mut Reply<'_>, &Stream, usize)) -> Result<(), Stop> {
    let mut count = usize::MAX;
    for index in (4..call.request.len()).step_by(2) {
        if !call.is_word(index, "count") || index + 1 == call.request.len() {
            return Err(CommandError::Syntax.into());
        }
        count = at_least_zero(call.integer(index + 1)?);
    }
    match call.db.read::<Stream>(call.ctx, call.request.arg(1))? {
        None => call.reply.array(0),
        Some(_) if count == 0 => call.reply.null_array(),
        Some(stream) => write(call.reply, stream, count),
    }
    Ok(())
}

/// `XSETID key id [ENTRIESADDED count] [MAXDELETEDID id]`
pub(super) fn xsetid(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let last = call.id(2)?;
    let mut added = None;
    let mut deleted_max = Id::MIN;
    for index in (3..call.request.len()).step_by(2) {
        let has_value = index + 1 < call.request.len();
        if has_value && call.is_word(index, "entriesadded") {
            let count = u64::try_from(call.integer(index + 1)?);
            added = Some(count.map_err(|_| CommandError::other("ERR entries_added must be positive"))?);
        } else if has_value && call.is_word(index, "maxdeletedid") {
            deleted_max = call.id(index + 1)?;
            if last < deleted_max {
                return refuse("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
            }
        } else {
            return Err(CommandError::Syntax.into());
        }
    }
    let stream = call.db.read::<Stream>(call.ctx, key)?.ok_or(CommandError::NoSuchKey)?;
    let former = stream.counters();
    if last < former.deleted_max {
        return refuse("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
    }
    if stream.entries().last().is_some_and(|entry| last < entry.id) {
        return refuse("ERR The ID specified in XSETID is smaller than the target stream top item");
    }
    if added.is_some_and(|added| added < stream.len() as u64) {
        return refuse("ERR The entries_added specified in XSETID is smaller than the target stream length");
    }
    let deleted_max = if deleted_max == Id::MIN { former.deleted_max } else { deleted_max };
    let counters = Counters { last, deleted_max, added: added.unwrap_or(former.added) };
    call.edit_stream(key, |stream, _, _| stream.change(StreamChange::Counters(counters)))?;
    call.group_changed(key, "xsetid");
    call.reply.ok();
    Ok(())
}

/// Ends a command with an error reply.
fn refuse(text: &'static str) -> Result<(), Stop> {
    Err(CommandError::other(text).into())
}

//! Strings: `SET`, `GET` and related commands.

use super::conditions::Condition;
use super::expiry::{MILLIS, SECONDS, Unit, parse_unit};
use crate::call::{Call, Stop};
use crate::context::Class;
use crate::error::CommandError;
use crate::limits::{NEVER, TEXT_BYTES_MAX};
use crate::value::Value;
use resp::Command;

pub(super) fn get(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let text = call.db.read::<Vec<u8>>(call.ctx, call.request.arg(1))?;
    call.reply.bulk_or_null(text.map(Vec::as_slice));
    Ok(())
}

pub(super) fn strlen(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let text = call.db.read::<Vec<u8>>(call.ctx, call.request.arg(1))?;
    call.reply.count(text.map_or(0, Vec::len));
    Ok(())
}

pub(super) fn mget(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    call.reply.array(call.request.len() - 1);
    for key in call.request.from(1) {
        // A value of another type counts as missing here.
        match call.db.value(call.ctx, key) {
            Some(Value::Text(text)) => call.reply.bulk(text),
            Some(_) | None => call.reply.null(),
        }
    }
    Ok(())
}

/// How a value is to be set.
#[derive(Debug, Clone, Copy, Default)]
struct SetOptions<'r> {
    condition: Option<Condition<'r>>,
    only_new: bool,
    only_known: bool,
    returns_old: bool,
    keeps_time: bool,
    expires_at: Option<u64>,
}

impl SetOptions<'_> {
    /// Whether `NX` and `XX` allow setting a key.
    fn allows(&self, is_there: bool) -> bool {
        if is_there { !self.only_new } else { !self.only_known }
    }

    fn store(&self, call: &mut Call<'_, '_, '_>, key: &[u8], text: &[u8]) {
        if !self.keeps_time {
            return store(call, key, text, self.expires_at.unwrap_or(NEVER));
        }
        call.db.replace_text(call.ctx, key, text);
        call.changed(key, Class::Text, "set");
    }
}

/// The options of `SET` or `MSETEX` from an index on.
fn set_options<'r>(
    call: &Call<'_, 'r, '_>,
    mut index: usize,
    command: Command,
) -> Result<SetOptions<'r>, CommandError> {
    let mut options = SetOptions::default();
    while let Some(word) = call.request.get(index) {
        if let Some(condition) = Condition::at(call, index)
            && command == Command::Set
        {
            if options.condition.replace(condition).is_some_and(|earlier| !earlier.is_like(&condition)) {
                return Err(CommandError::Syntax);
            }
            index += 2;
            continue;
        }
        let word = word.to_ascii_lowercase();
        match word.as_slice() {
            b"nx" if !options.only_known => options.only_new = true,
            b"xx" if !options.only_new => options.only_known = true,
            b"get" if command == Command::Set => options.returns_old = true,
            b"keepttl" if options.expires_at.is_none() => options.keeps_time = true,
            word => {
                let unit = if !options.keeps_time && options.expires_at.is_none() { parse_unit(word) } else { None };
                if index + 1 >= call.request.len() {
                    return Err(CommandError::Syntax);
                }
                let unit = unit.ok_or(CommandError::Syntax)?;
                index += 1;
                options.expires_at = Some(call.time_of_value(index, unit, command.name())?);
            }
        }
        index += 1;
    }
    if options.condition.is_some() && (options.only_new || options.only_known) {
        return Err(CommandError::Syntax);
    }
    Ok(options)
}

pub(super) fn set(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let text = call.arg(2);
    if call.request.len() == 3 {
        call.db.put_text(call.ctx, key, text, NEVER);
        call.changed(key, Class::Text, "set");
        call.reply.ok();
        return Ok(());
    }
    let options = set_options(call, 3, Command::Set)?;
    let is_there = call.db.contains(call.ctx, key);
    let is_met = match options.condition {
        Some(condition) => condition.holds(call.db.read::<Vec<u8>>(call.ctx, key)?.map(Vec::as_slice))?,
        None => options.allows(is_there),
    };
    if options.returns_old {
        let old = call.db.read::<Vec<u8>>(call.ctx, key)?;
        call.reply.bulk_or_null(old.map(Vec::as_slice));
    }
    if !is_met {
        if !options.returns_old {
            call.reply.null();
        }
        return Ok(());
    }
    options.store(call, key, text);
    if !options.returns_old {
        call.reply.ok();
    }
    Ok(())
}

/// Sets a string with an expiry time. A time in the past leaves no key.
fn store(call: &mut Call<'_, '_, '_>, key: &[u8], text: &[u8], expires_at: u64) {
    if expires_at <= call.ctx.now_ms {
        if call.db.remove(call.ctx, key) {
            call.changed(key, Class::Generic, "del");
        }
        return;
    }
    call.db.put_text(call.ctx, key, text, expires_at);
    call.changed(key, Class::Text, "set");
    if expires_at != NEVER {
        call.changed(key, Class::Generic, "expire");
    }
}

pub(super) fn setex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    set_with_time(call, SECONDS, "setex")
}

pub(super) fn psetex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    set_with_time(call, MILLIS, "psetex")
}

fn set_with_time(call: &mut Call<'_, '_, '_>, unit: Unit, command: &str) -> Result<(), Stop> {
    let expires_at = call.time_of_value(2, unit, command)?;
    store(call, call.arg(1), call.arg(3), expires_at);
    call.reply.ok();
    Ok(())
}

pub(super) fn setnx(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let text = call.arg(2);
    let is_new = !call.db.contains(call.ctx, key);
    if is_new {
        store(call, key, text, NEVER);
    }
    call.reply.flag(is_new);
    Ok(())
}

pub(super) fn getset(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let text = call.arg(2);
    let old = call.db.read::<Vec<u8>>(call.ctx, key)?;
    call.reply.bulk_or_null(old.map(Vec::as_slice));
    store(call, key, text, NEVER);
    Ok(())
}

pub(super) fn getdel(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let old = call.db.read::<Vec<u8>>(call.ctx, key)?;
    let is_there = old.is_some();
    call.ctx.borrow_memory(old.map_or(0, Vec::len))?;
    call.reply.bulk_or_null(old.map(Vec::as_slice));
    if is_there {
        call.db.remove(call.ctx, key);
        call.changed(key, Class::Generic, "del");
    }
    Ok(())
}

pub(super) fn getex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.key();
    let expires_at = match (call.request.len(), call.request.get(2).map(<[u8]>::to_ascii_lowercase).as_deref()) {
        (2, _) => None,
        (3, Some(b"persist")) => Some(NEVER),
        (4, Some(word)) => {
            let unit = parse_unit(word).ok_or(CommandError::Syntax)?;
            Some(call.time_of_value(3, unit, "getex")?)
        }
        _ => return Err(CommandError::Syntax.into()),
    };
    let text = call.db.read::<Vec<u8>>(call.ctx, key)?;
    let is_there = text.is_some();
    call.reply.bulk_or_null(text.map(Vec::as_slice));
    let Some(expires_at) = expires_at else { return Ok(()) };
    if !is_there {
        return Ok(());
    }
    let Some(index) = call.db.live(call.ctx, key) else { return Ok(()) };
    if expires_at <= call.ctx.now_ms {
        call.db.remove_at(call.ctx, index);
        call.changed(key, Class::Generic, "del");
    } else {
        let had_time = call.db.keys().at(index).is_some_and(|(_, entry)| entry.expires_at != NEVER);
        call.db.set_time(call.ctx, index, expires_at);
        if expires_at != NEVER {
            call.changed(key, Class::Generic, "expire");
        } else if had_time {
            call.changed(key, Class::Generic, "persist");
        }
    }
    Ok(())
}

pub(super) fn mset(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    if call.request.len().is_multiple_of(2) {
        return Err(call.arity_error(Command::Mset));
    }
    set_pairs(call);
    call.reply.ok();
    Ok(())
}

pub(super) fn msetnx(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    if call.request.len().is_multiple_of(2) {
        return Err(call.arity_error(Command::Msetnx));
    }
    let is_any_there = call.request.from(1).step_by(2).any(|key| call.db.contains(call.ctx, key));
    if !is_any_there {
        set_pairs(call);
    }
    call.reply.flag(!is_any_there);
    Ok(())
}

/// `MSETEX count key value ... [NX|XX] [EX|PX|EXAT|PXAT time|KEEPTTL]`
pub(super) fn msetex(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let count = resp::parse_integer(call.arg(1)).and_then(|count| usize::try_from(count).ok());
    let count = count.filter(|count| *count > 0).ok_or(CommandError::other("ERR invalid numkeys value"))?;
    if count > (call.request.len() - 2) / 2 {
        return Err(CommandError::other("ERR wrong number of key-value pairs").into());
    }
    let options = set_options(call, 2 + count * 2, Command::Msetex)?;
    let positions = (2..).step_by(2).take(count);
    let is_met = positions.clone().all(|index| options.allows(call.db.contains(call.ctx, call.request.arg(index))));
    if is_met {
        for index in positions {
            options.store(call, call.arg(index), call.arg(index + 1));
        }
    }
    call.reply.flag(is_met);
    Ok(())
}

fn set_pairs(call: &mut Call<'_, '_, '_>) {
    for index in (1..call.request.len()).step_by(2) {
        store(call, call.arg(index), call.arg(index + 1), NEVER);
    }
}

pub(super) fn append(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let more = call.arg(2);
    let length = call.db.read::<Vec<u8>>(call.ctx, key)?.map_or(0, Vec::len);
    refuse_too_long(length + more.len())?;
    let length = call.db.write_text(call.ctx, key, length, more);
    call.changed(key, Class::Text, "append");
    call.reply.count(length);
    Ok(())
}

fn refuse_too_long(length: usize) -> Result<(), CommandError> {
    if length <= TEXT_BYTES_MAX {
        return Ok(());
    }
    Err(CommandError::other("ERR string exceeds maximum allowed size (proto-max-bulk-len)"))
}

pub(super) fn setrange(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let key = call.arg(1);
    let part = call.arg(3);
    let begin = usize::try_from(call.integer(2)?).map_err(|_| CommandError::other("ERR offset is out of range"))?;
    let length = call.db.read::<Vec<u8>>(call.ctx, key)?.map_or(0, Vec::len);
    if part.is_empty() {
        call.reply.count(length);
        return Ok(());
    }
    let end = begin.saturating_add(part.len());
    refuse_too_long(end)?;
    let length = call.db.write_text(call.ctx, key, begin, part);
    call.changed(key, Class::Text, "setrange");
    call.reply.count(length);
    Ok(())
}

pub(super) fn getrange(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let first = call.integer(2)?;
    let last = call.integer(3)?;
    let text = call.db.read::<Vec<u8>>(call.ctx, call.request.arg(1))?.map(Vec::as_slice).unwrap_or_default();
    // Two negative indexes in the wrong order give an empty range, whatever they would be clamped to.
    let is_backwards = first < 0 && last < 0 && first > last;
    let (begin, end) = if is_backwards { (0, 0) } else { range_of_text(first, last, text.len()) };
    call.reply.bulk(text.get(begin..end).unwrap_or_default());
    Ok(())
}

/// Like list indexes, but an end before the start of the string means its first byte.
fn range_of_text(first: i64, last: i64, length: usize) -> (usize, usize) {
    let count = i64::try_from(length).unwrap_or(i64::MAX);
    let last = if last < 0 { last.saturating_add(count).max(0) } else { last };
    super::ranges::positions(first, last, length)
}

/// Largest product of the two lengths in `LCS`: its table takes four bytes for each pair of positions.
const LCS_PAIRS_MAX: usize = 64 * 1024 * 1024;

pub(super) fn lcs(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let mut options = LcsOptions::default();
    let mut index = 3;
    while index < call.request.len() {
        if call.is_word(index, "len") {
            options.only_length = true;
        } else if call.is_word(index, "idx") {
            options.with_positions = true;
        } else if call.is_word(index, "withmatchlen") {
            options.with_lengths = true;
        } else if call.is_word(index, "minmatchlen") && index + 1 < call.request.len() {
            index += 1;
            options.length_min = usize::try_from(call.integer(index)?).unwrap_or(0);
        } else {
            return Err(CommandError::Syntax.into());
        }
        index += 1;
    }
    if options.only_length && options.with_positions {
        let text = "ERR If you want both the length and indexes, please just use IDX.";
        return Err(CommandError::other(text).into());
    }
    let wrong = |_| CommandError::other("ERR The specified keys must contain string values");
    let [first, second] = [call.arg(1), call.arg(2)];
    let mut read_length =
        |key| call.db.read::<Vec<u8>>(call.ctx, key).map(|text| text.map_or(0, Vec::len)).map_err(wrong);
    let length = read_length(first)?;
    let other = read_length(second)?;
    let pairs = (length + 1).saturating_mul(other + 1);
    if pairs > LCS_PAIRS_MAX {
        return Err(CommandError::other(
            "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len",
        )
        .into());
    }
    call.ctx.borrow_memory(pairs * size_of::<u32>() + length + other)?;
    let first = call.db.read::<Vec<u8>>(call.ctx, first)?.cloned().unwrap_or_default();
    let second = call.db.read::<Vec<u8>>(call.ctx, second)?.cloned().unwrap_or_default();
    reply_lcs(call, &first, &second, options);
    Ok(())
}

#[derive(Debug, Clone, Copy, Default)]
struct LcsOptions {
    only_length: bool,
    with_positions: bool,
    with_lengths: bool,
    length_min: usize,
}

/// A piece that both texts have: where it ends in each, and its length.
#[derive(Debug, Clone, Copy)]
struct CommonPiece {
    first_end: usize,
    second_end: usize,
    length: usize,
}

fn reply_lcs(call: &mut Call<'_, '_, '_>, first: &[u8], second: &[u8], options: LcsOptions) {
    let (common, pieces) = longest_common(first, second);
    if options.only_length {
        return call.reply.count(common.len());
    }
    if !options.with_positions {
        return call.reply.bulk(&common);
    }
    let pieces: Vec<&CommonPiece> = pieces.iter().filter(|piece| piece.length >= options.length_min).collect();
    call.reply.map(2);
    call.reply.bulk(b"matches");
    call.reply.array(pieces.len());
    for piece in pieces {
        call.reply.array(2 + usize::from(options.with_lengths));
        for end in [piece.first_end, piece.second_end] {
            call.reply.array(2);
            call.reply.count(end - piece.length);
            call.reply.count(end - 1);
        }
        if options.with_lengths {
            call.reply.count(piece.length);
        }
    }
    call.reply.bulk(b"len");
    call.reply.count(common.len());
}

/// The longest common subsequence and its contiguous pieces, last first.
fn longest_common(first: &[u8], second: &[u8]) -> (Vec<u8>, Vec<CommonPiece>) {
    let width = second.len() + 1;
    let mut lengths = vec![0u32; (first.len() + 1) * width];
    let at = |lengths: &[u32], row: usize, column: usize| lengths.get(row * width + column).copied().unwrap_or(0);
    for (row, left) in first.iter().enumerate() {
        for (column, right) in second.iter().enumerate() {
            let length = if left == right {
                at(&lengths, row, column) + 1
            } else {
                at(&lengths, row, column + 1).max(at(&lengths, row + 1, column))
            };
            if let Some(slot) = lengths.get_mut((row + 1) * width + column + 1) {
                *slot = length;
            }
        }
    }
    let mut row = first.len();
    let mut column = second.len();
    let mut common = Vec::new();
    let mut pieces = Vec::<CommonPiece>::new();
    while row > 0 && column > 0 {
        let byte = first.get(row - 1).copied().unwrap_or_default();
        if second.get(column - 1) == Some(&byte) {
            common.push(byte);
            match pieces.last_mut() {
                Some(piece) if piece.first_end - piece.length == row && piece.second_end - piece.length == column => {
                    piece.length += 1;
                }
                _ => pieces.push(CommonPiece { first_end: row, second_end: column, length: 1 }),
            }
            row -= 1;
            column -= 1;
        } else if at(&lengths, row - 1, column) > at(&lengths, row, column - 1) {
            row -= 1;
        } else {
            column -= 1;
        }
    }
    common.reverse();
    (common, pieces)
}

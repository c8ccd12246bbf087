//! Incremental scans: `SCAN`, `HSCAN`, `SSCAN`, `ZSCAN`. Every entry that exists throughout a scan is returned.

use crate::call::{Call, Stop};
use crate::error::CommandError;
use crate::glob;
use crate::sorted_set::SortedSet;
use crate::table::Table;
use crate::value::{Hash, Set};
use crate::weight::Weigh;
use resp::{parse_integer, parse_unsigned};

/// Redis packs a collection of up to this many entries, and returns a packed one whole whatever `COUNT` says.
const PACKED_ENTRIES_MAX: usize = 128;
/// One longer name or value keeps a collection from being packed.
const PACKED_BYTES_MAX: usize = 64;
/// A set of integers is packed up to this size.
const PACKED_INTEGERS_MAX: usize = 512;

/// The options of one scan step.
struct ScanStep {
    cursor: u64,
    pattern: Option<Vec<u8>>,
    count: usize,
    kind: Option<Vec<u8>>,
    wants_only_names: bool,
}

/// The options behind the cursor at an index. `only_names` is the command's word for leaving values out, if it has one.
fn step(call: &Call<'_, '_, '_>, index: usize, only_names: Option<&str>) -> Result<ScanStep, CommandError> {
    let cursor = parse_unsigned(call.arg(index)).ok_or(CommandError::other("ERR invalid cursor"))?;
    let mut step = ScanStep { cursor, pattern: None, count: 10, kind: None, wants_only_names: false };
    let mut option = index + 1;
    while option < call.request.len() {
        if only_names.is_some_and(|word| call.is_word(option, word)) {
            step.wants_only_names = true;
            option += 1;
            continue;
        } else if call.is_word(option, "novalues") {
            return Err(CommandError::other("ERR NOVALUES option can only be used in HSCAN"));
        }
        let value = call.request.get(option + 1).ok_or(CommandError::Syntax)?;
        if call.is_word(option, "match") {
            glob::check_pattern(value)?;
            step.pattern = Some(value.to_vec());
        } else if call.is_word(option, "count") {
            let count = call.integer(option + 1)?;
            step.count = usize::try_from(count).ok().filter(|count| *count > 0).ok_or(CommandError::Syntax)?;
        } else if call.is_word(option, "type") && index == 1 {
            step.kind = Some(value.to_ascii_lowercase());
        } else {
            return Err(CommandError::Syntax);
        }
        option += 2;
    }
    Ok(step)
}

impl ScanStep {
    fn wants(&self, name: &[u8]) -> bool {
        self.pattern.as_ref().is_none_or(|pattern| glob::matches(pattern, name))
    }
}

pub(super) fn scan(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let step = step(call, 1, None)?;
    let now = call.ctx.now_ms;
    let mut found = Vec::new();
    let mut over = Vec::<Box<[u8]>>::new();
    let cursor = call.db.keys().scan(step.cursor, step.count, &mut |key, entry| {
        if entry.is_over(now) {
            over.push(key.into());
        } else if step.wants(key) && step.kind.as_deref().is_none_or(|kind| kind == entry.value.kind().as_bytes()) {
            found.push(key);
        }
    });
    call.reply.array(2);
    call.reply.bulk(cursor.to_string().as_bytes());
    call.reply.array(found.len());
    for key in &found {
        call.reply.bulk(key);
    }
    for key in &over {
        call.db.contains(call.ctx, key);
    }
    Ok(())
}

/// True when Redis would pack a collection. `value_bytes` measures a value.
fn is_packed<V: Weigh>(table: &Table<V>, value_bytes: impl Fn(&V) -> usize) -> bool {
    table.len() <= PACKED_ENTRIES_MAX
        && table.iter().all(|(name, value)| name.len().max(value_bytes(value)) <= PACKED_BYTES_MAX)
}

/// Scans one step of a collection, or all of a packed one; `write` writes each entry.
fn respond<V: Weigh>(
    table: Option<&Table<V>>,
    is_packed: impl Fn(&Table<V>) -> bool,
    step: &ScanStep,
    reply: &mut resp::Reply<'_>,
    parts: usize,
    write: impl Fn(&mut resp::Reply<'_>, &V),
) {
    let mut found: Vec<(&[u8], &V)> = Vec::new();
    let mut cursor = 0;
    if let Some(table) = table {
        let count = if is_packed(table) { usize::MAX } else { step.count };
        cursor = table.scan(step.cursor, count, &mut |name, value| {
            if step.wants(name) {
                found.push((name, value));
            }
        });
    }
    reply.array(2);
    reply.bulk(cursor.to_string().as_bytes());
    reply.array(found.len() * if step.wants_only_names { 1 } else { parts });
    for (name, value) in found {
        reply.bulk(name);
        if !step.wants_only_names {
            write(reply, value);
        }
    }
}

pub(super) fn hscan(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let step = step(call, 2, Some("novalues"))?;
    let hash = call.db.read::<Hash>(call.ctx, call.request.arg(1))?;
    respond(
        hash.map(|hash| &**hash),
        |hash| is_packed(hash, |value| value.len()),
        &step,
        call.reply,
        2,
        |reply, value| reply.bulk(value),
    );
    Ok(())
}

pub(super) fn sscan(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let step = step(call, 2, None)?;
    let set = call.db.read::<Set>(call.ctx, call.request.arg(1))?;
    respond(set, |set| is_packed(set, |()| 0) || is_small_integer_set(set), &step, call.reply, 1, |_, ()| {});
    Ok(())
}

/// Whether Redis would store the set as an intset.
fn is_small_integer_set(set: &Set) -> bool {
    set.len() <= PACKED_INTEGERS_MAX && set.keys().all(|member| parse_integer(member).is_some())
}

pub(super) fn zscan(call: &mut Call<'_, '_, '_>) -> Result<(), Stop> {
    let step = step(call, 2, Some("noscores"))?;
    let set = call.db.read::<SortedSet>(call.ctx, call.request.arg(1))?.map(SortedSet::members);
    // A score is text here in both protocols.
    respond(
        set,
        |set| is_packed(set, |_| 0),
        &step,
        call.reply,
        2,
        |reply, score| reply.bulk(resp::format_float(*score).as_bytes()),
    );
    Ok(())
}

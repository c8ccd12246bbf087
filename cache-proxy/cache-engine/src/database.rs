//! The keys of one database: their values, expiry times and use counts.
//!
//! Always true:
//! - an expired key or field appears in no reply: any access removes it;
//! - an empty collection does not exist;
//! - a key's size is charged to [`EngineContext::charge`] whenever it changes;
//! - every change of a key is recorded in the [`journal`](crate::journal), if it is durable or may be undone.
//!
//! Start at [`Database::read`] and [`Database::edit`].

mod rewrite;

pub(crate) use rewrite::CopiedKeys;

use crate::changes::write_text;
use crate::context::{Class, EngineContext};
use crate::database_id::DatabaseId;
use crate::defragment::{Defragmenter, RemainingIndexes};
use crate::error::CommandError;
use crate::journal::Undo;
use crate::journal::record::{Key, Record};
use crate::limits::{CLAIM_BYTES_MAX, NEVER, SWEPT_FIELDS};
use crate::recorder::{RecordedCollection, Recorder};
use crate::table::Table;
use crate::value::{Hash, Kind, Value};
use crate::weight::{Weigh, allocated};

/// The initial use count of a new key, so that it is not evicted first.
const HITS_AT_FIRST: u8 = 5;

/// A key's value and what is known of it.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) value: Value,
    /// Milliseconds since 1970, or [`NEVER`].
    pub(crate) expires_at: u64,
    /// When it was last used, in seconds of the engine.
    pub(crate) seen_s: u32,
    /// Its use count, on a logarithmic scale (see [`Entry::note_use`]).
    pub(crate) hits: u8,
    /// It may be a lock; see [`is_claim`].
    pub(crate) is_claim: bool,
}

impl Weigh for Entry {
    fn weight(&self) -> usize {
        self.value.weight()
    }
}

impl Entry {
    /// Whether it has expired, or all its fields have.
    pub(crate) fn is_over(&self, now_ms: u64) -> bool {
        self.expires_at <= now_ms || Hash::from_value(&self.value).is_some_and(|hash| hash.last_time() <= now_ms)
    }

    fn first_field_time(&self) -> u64 {
        Hash::from_value(&self.value).map_or(NEVER, Hash::first_time)
    }

    /// Its current use count, which decays by one for each idle minute.
    pub(crate) fn frequency(&self, now_s: u32) -> u8 {
        let idle_minutes = now_s.saturating_sub(self.seen_s) / 60;
        self.hits.saturating_sub(u8::try_from(idle_minutes).unwrap_or(u8::MAX))
    }

    /// Counts a use. The higher the count, the less likely it rises: 255 stands for about a million uses.
    fn note_use(&mut self, ctx: &mut EngineContext) {
        if self.seen_s != ctx.now_s {
            self.hits = self.frequency(ctx.now_s);
            self.seen_s = ctx.now_s;
        }
        let above_first = u64::from(self.hits.saturating_sub(HITS_AT_FIRST));
        if self.hits < u8::MAX && ctx.rng.u64(..=above_first * 10) == 0 {
            self.hits += 1;
        }
    }
}

/// What to do about a key that is not there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MissingKeyPolicy {
    Create,
    Leave,
}

#[derive(Debug)]
pub(crate) struct Database {
    pub(crate) id: DatabaseId,
    keys: Table<Entry>,
    /// How many keys have an expiry time.
    pub(crate) expiring: usize,
    /// A field has had an expiry time.
    has_field_times: bool,
    seed: u64,
    sweep_at: usize,
    /// How many texts may be evicted, and where the search for the next one begins.
    texts: usize,
    text_at: usize,
    rewrite: Option<rewrite::Rewrite>,
}

impl Database {
    pub(crate) fn new(id: DatabaseId, seed: u64) -> Database {
        Database {
            id,
            keys: Table::new(seed),
            expiring: 0,
            has_field_times: false,
            seed,
            sweep_at: 0,
            texts: 0,
            text_at: 0,
            rewrite: None,
        }
    }

    pub(crate) fn keys(&self) -> &Table<Entry> {
        &self.keys
    }

    pub(crate) fn seed(&self) -> u64 {
        self.seed
    }

    pub(crate) fn may_have_field_times(&self) -> bool {
        self.has_field_times
    }

    /// The slot of a key that exists and has not expired.
    pub(crate) fn live(&mut self, ctx: &mut EngineContext, key: &[u8]) -> Option<u32> {
        ctx.has_used_durable |= ctx.is_durable(self.id, key);
        let index = self.keys.find(key)?;
        let (_, entry) = self.keys.at(index)?;
        if entry.expires_at <= ctx.now_ms {
            self.expire(ctx, index);
            return None;
        }
        if self.has_field_times && entry.first_field_time() <= ctx.now_ms {
            self.expire_fields(ctx, index, key, usize::MAX);
            return self.keys.find(key);
        }
        Some(index)
    }

    /// Removes at most `limit` expired fields of the hash at a place, and returns how many.
    #[cold]
    fn expire_fields(&mut self, ctx: &mut EngineContext, index: u32, key: &[u8], limit: usize) -> usize {
        let expired = self.edit_at(ctx, index, key, |hash: &mut Hash, ctx| {
            let before = hash.len();
            hash.expire(ctx.now_ms, limit);
            before - hash.len()
        });
        ctx.changed(self.id, key, Class::Hash, "hexpired");
        if !self.keys.contains(key) {
            ctx.changed(self.id, key, Class::Generic, "del");
        }
        expired.ok().flatten().unwrap_or(0)
    }

    fn expire(&mut self, ctx: &mut EngineContext, index: u32) {
        if let Some(key) = self.remove_at(ctx, index) {
            ctx.counts.expired += 1;
            ctx.changed(self.id, &key, Class::Expired, "expired");
        }
    }

    /// What is known of a key, without counting a use.
    pub(crate) fn peek(&mut self, ctx: &mut EngineContext, key: &[u8]) -> Option<&Entry> {
        let index = self.live(ctx, key)?;
        self.keys.at(index).map(|(_, entry)| entry)
    }

    pub(crate) fn contains(&mut self, ctx: &mut EngineContext, key: &[u8]) -> bool {
        self.live(ctx, key).is_some()
    }

    /// The value of a key, as commands that read it see it.
    pub(crate) fn value(&mut self, ctx: &mut EngineContext, key: &[u8]) -> Option<&Value> {
        let Some(index) = self.live(ctx, key) else {
            ctx.note_read(key, false);
            return None;
        };
        ctx.note_read(key, true);
        let entry = self.keys.at_mut(index)?;
        entry.note_use(ctx);
        Some(&entry.value)
    }

    /// The value of a key when it is of this kind.
    pub(crate) fn read<K: Kind>(&mut self, ctx: &mut EngineContext, key: &[u8]) -> Result<Option<&K>, CommandError> {
        match self.value(ctx, key) {
            None => Ok(None),
            Some(value) => K::from_value(value).map(Some).ok_or(CommandError::WrongType),
        }
    }

    /// Changes the value of a key. A collection that is empty afterwards is gone.
    pub(crate) fn edit<K: Kind + RecordedCollection, R>(
        &mut self,
        ctx: &mut EngineContext,
        key: &[u8],
        missing: MissingKeyPolicy,
        work: impl FnOnce(&mut K, &mut EngineContext) -> R,
    ) -> Result<Option<R>, CommandError> {
        let Some(index) = self.live(ctx, key) else {
            if missing == MissingKeyPolicy::Leave {
                return Ok(None);
            }
            let mut fresh = K::fresh(self.seed);
            let outcome = work(&mut fresh, ctx);
            if !fresh.is_gone() {
                self.add(ctx, key, fresh.wrap(), NEVER);
            }
            return Ok(Some(outcome));
        };
        self.edit_at(ctx, index, key, work)
    }

    fn edit_at<K: Kind + RecordedCollection, R>(
        &mut self,
        ctx: &mut EngineContext,
        index: u32,
        key: &[u8],
        work: impl FnOnce(&mut K, &mut EngineContext) -> R,
    ) -> Result<Option<R>, CommandError> {
        let Some(entry) = self.keys.at_mut(index) else { return Ok(None) };
        let before = entry.value.weight();
        let logged = ctx.is_logged(self.id, key).then(|| entry.value.size());
        let typed = K::from_value_mut(&mut entry.value).ok_or(CommandError::WrongType)?;
        *typed.recorder() = ctx.journal.begin_edit(self.id, key, logged);
        let outcome = work(typed, ctx);
        ctx.journal.end_edit(self.id, key, std::mem::take(typed.recorder()));
        let is_gone = typed.is_gone();
        self.has_field_times |= entry.first_field_time() != NEVER;
        let after = entry.value.weight();
        entry.note_use(ctx);
        self.keys.reweigh(before, after);
        ctx.charge(key, before, after);
        if is_gone {
            self.remove_at(ctx, index);
        }
        Ok(Some(outcome))
    }

    /// Overwrites a string from `begin` on, padding it with zeros, and returns its length. The caller has checked its kind.
    pub(crate) fn write_text(&mut self, ctx: &mut EngineContext, key: &[u8], begin: usize, part: &[u8]) -> usize {
        let Some(size) = self.peek(ctx, key).map(|entry| entry.value.size()) else {
            let mut text = Vec::new();
            write_text(&mut text, &mut Recorder::default(), begin, part);
            self.add(ctx, key, Value::Text(text), NEVER);
            return begin + part.len();
        };
        let logged = ctx.is_logged(self.id, key).then_some(size);
        let mut recorder = ctx.journal.begin_edit(self.id, key, logged);
        self.change(ctx, key, |value| {
            Vec::from_value_mut(value).map(|text| write_text(text, &mut recorder, begin, part))
        });
        ctx.journal.end_edit(self.id, key, recorder);
        size.max(begin + part.len())
    }

    /// Changes a value, even one that has expired, without recording it.
    pub(crate) fn change<R>(
        &mut self,
        ctx: &mut EngineContext,
        key: &[u8],
        work: impl FnOnce(&mut Value) -> R,
    ) -> Option<R> {
        let entry = self.keys.find(key).and_then(|index| self.keys.at_mut(index))?;
        let before = entry.value.weight();
        let outcome = work(&mut entry.value);
        self.has_field_times |= entry.first_field_time() != NEVER;
        let after = entry.value.weight();
        self.keys.reweigh(before, after);
        ctx.charge(key, before, after);
        Some(outcome)
    }

    /// Sets the value and expiry time of a key, whatever it held.
    pub(crate) fn put(&mut self, ctx: &mut EngineContext, key: &[u8], value: Value, expires_at: u64) {
        let Some(index) = self.keys.find(key) else { return self.add(ctx, key, value, expires_at) };
        let after = value.weight();
        let Some(entry) = self.keys.at_mut(index) else { return };
        let before = entry.value.weight();
        if ctx.is_logged(self.id, key) {
            ctx.journal.log_put(self.id, key, &value, expires_at);
        }
        let new = Entry { is_claim: is_claim(ctx, &value, expires_at), value, expires_at, ..*entry };
        self.texts += usize::from(is_evictable_text(ctx, self.id, key, &new));
        self.texts -= usize::from(is_evictable_text(ctx, self.id, key, entry));
        self.has_field_times |= new.first_field_time() != NEVER;
        let old = std::mem::replace(entry, new);
        let had_time = old.expires_at != NEVER;
        retire(ctx, (self.id, key), old);
        entry.note_use(ctx);
        self.expiring = self.expiring + usize::from(expires_at != NEVER) - usize::from(had_time);
        self.keys.reweigh(before, after);
        ctx.charge(key, before, after);
    }

    /// Sets a string and its expiry time, reusing the allocation if it fits.
    pub(crate) fn put_text(&mut self, ctx: &mut EngineContext, key: &[u8], text: &[u8], expires_at: u64) {
        let entry = self.keys.find(key).and_then(|index| self.keys.at_mut(index));
        if let Some(entry) = entry
            && entry.expires_at == expires_at
            && !ctx.journal.is_undoable
            && let Value::Text(old) = &mut entry.value
            && (text.len()..=text.len() * 2).contains(&old.capacity())
        {
            old.clear();
            old.extend_from_slice(text);
            if ctx.is_logged(self.id, key) {
                ctx.journal.log_put(self.id, key, &entry.value, expires_at);
            }
            return entry.note_use(ctx);
        }
        self.put(ctx, key, Value::Text(text.to_vec()), expires_at);
    }

    /// Sets a string and keeps the key's expiry time.
    pub(crate) fn replace_text(&mut self, ctx: &mut EngineContext, key: &[u8], text: &[u8]) {
        let expires_at = self.peek(ctx, key).map_or(NEVER, |entry| entry.expires_at);
        self.put_text(ctx, key, text, expires_at);
    }

    fn add(&mut self, ctx: &mut EngineContext, key: &[u8], value: Value, expires_at: u64) {
        if ctx.is_logged(self.id, key) {
            ctx.journal.log_put(self.id, key, &value, expires_at);
        }
        if ctx.journal.is_undoable {
            ctx.journal.push(Undo::Replaced((self.id, key.into()), None));
        }
        ctx.note_new(self.id, key);
        let is_claim = is_claim(ctx, &value, expires_at);
        self.attach(ctx, key, Entry { value, expires_at, seen_s: ctx.now_s, hits: HITS_AT_FIRST, is_claim });
    }

    /// Adds a key that is not there, without recording it.
    pub(crate) fn attach(&mut self, ctx: &mut EngineContext, key: &[u8], entry: Entry) {
        ctx.charge(key, 0, frame_bytes(key) + entry.weight());
        self.expiring += usize::from(entry.expires_at != NEVER);
        self.texts += usize::from(is_evictable_text(ctx, self.id, key, &entry));
        ctx.longest_key = ctx.longest_key.max(key.len());
        self.has_field_times |= entry.first_field_time() != NEVER;
        self.keys.attach(key, entry);
    }

    /// Sets the expiry time of an existing key.
    pub(crate) fn set_time(&mut self, ctx: &mut EngineContext, index: u32, expires_at: u64) {
        let Some(entry) = self.keys.at_mut(index) else { return };
        let before = std::mem::replace(&mut entry.expires_at, expires_at);
        // Redisson's locks are hashes, which get their time after they were created.
        entry.is_claim |= matches!(entry.value, Value::Hash(_)) && is_claim(ctx, &entry.value, expires_at);
        self.expiring = self.expiring + usize::from(expires_at != NEVER) - usize::from(before != NEVER);
        let Some((key, entry)) = self.keys.at(index) else { return };
        if expires_at != NEVER && matches!(entry.value, Value::List(_)) {
            ctx.queues.note_expiring(self.id, key);
        }
        if ctx.is_logged(self.id, key) {
            ctx.journal.log(&Record::Expire { key: (self.id, key), expires_at });
        }
        if ctx.journal.is_undoable {
            ctx.journal.push(Undo::Timed((self.id, key.into()), before));
        }
    }

    /// Removes a key, and tells whether it was there.
    pub(crate) fn remove(&mut self, ctx: &mut EngineContext, key: &[u8]) -> bool {
        let index = self.live(ctx, key);
        index.is_some_and(|index| self.remove_at(ctx, index).is_some())
    }

    /// Removes a key, even one that has expired, and notifies no client.
    pub(crate) fn delete(&mut self, ctx: &mut EngineContext, key: &[u8]) {
        if let Some(index) = self.keys.find(key) {
            self.remove_at(ctx, index);
        }
    }

    /// Removes the key at a place, and returns its name.
    pub(crate) fn remove_at(&mut self, ctx: &mut EngineContext, index: u32) -> Option<Box<[u8]>> {
        let (key, entry) = self.detach(ctx, index)?;
        if ctx.is_logged(self.id, &key) {
            ctx.journal.log(&Record::Delete { key: (self.id, &key) });
        }
        retire(ctx, (self.id, &key), entry);
        Some(key)
    }

    /// Takes a key out, even one that has expired. [`Database::put_moved`] must follow, which records the move.
    pub(crate) fn take(&mut self, ctx: &mut EngineContext, key: &[u8]) -> Option<Entry> {
        let index = self.keys.find(key)?;
        self.detach(ctx, index).map(|(_, entry)| entry)
    }

    /// Sets a key to what was taken from another.
    pub(crate) fn put_moved(&mut self, ctx: &mut EngineContext, from: Key<'_>, key: &[u8], entry: Entry) {
        self.delete(ctx, key);
        match (ctx.is_logged(from.0, from.1), ctx.is_logged(self.id, key)) {
            (true, true) => ctx.journal.log(&Record::Move { from, to: (self.id, key) }),
            (true, false) => ctx.journal.log(&Record::Delete { key: from }),
            (false, true) => ctx.journal.log_put(self.id, key, &entry.value, entry.expires_at),
            (false, false) => {}
        }
        if ctx.journal.is_undoable {
            ctx.journal.push(Undo::Moved { from: (from.0, from.1.into()), to: (self.id, key.into()) });
        }
        ctx.note_new(self.id, key);
        self.attach(ctx, key, entry);
        self.copy_again(ctx, key);
    }

    fn detach(&mut self, ctx: &mut EngineContext, index: u32) -> Option<(Box<[u8]>, Entry)> {
        let (key, entry) = self.keys.detach(index)?;
        ctx.charge(&key, frame_bytes(&key) + entry.weight(), 0);
        self.expiring -= usize::from(entry.expires_at != NEVER);
        self.texts -= usize::from(is_evictable_text(ctx, self.id, &key, &entry));
        self.keys.pack();
        Some((key, entry))
    }

    /// Removes everything.
    pub(crate) fn clear(&mut self, ctx: &mut EngineContext) {
        for (key, entry) in self.keys.iter() {
            ctx.charge(key, frame_bytes(key) + entry.weight(), 0);
        }
        ctx.log_wide(&Record::Clear(self.id));
        let keys = std::mem::replace(&mut self.keys, Table::new(self.seed));
        if ctx.journal.is_undoable {
            ctx.journal.push(Undo::Cleared(self.id, Box::new(keys)));
        } else {
            ctx.discard_all(keys);
        }
        self.expiring = 0;
        self.texts = 0;
    }

    /// Undoes [`Database::clear`].
    pub(crate) fn put_back(&mut self, ctx: &mut EngineContext, keys: Table<Entry>) {
        for (key, entry) in keys.iter() {
            ctx.charge(key, 0, frame_bytes(key) + entry.weight());
            self.expiring += usize::from(entry.expires_at != NEVER);
            self.texts += usize::from(is_evictable_text(ctx, self.id, key, entry));
            ctx.longest_key = ctx.longest_key.max(key.len());
        }
        self.keys = keys;
    }

    /// Gives the database another number, under which other keys may be durable.
    pub(crate) fn renumber(&mut self, ctx: &EngineContext, id: DatabaseId) {
        if ctx.durable_databases[id.0] != ctx.durable_databases[self.id.0] {
            self.texts = self.keys.iter().filter(|(key, entry)| is_evictable_text(ctx, id, key, entry)).count();
        }
        self.id = id;
    }

    /// Finds a text that may be evicted, however few there are. The search goes on where the last one ended.
    pub(crate) fn next_text(&mut self, ctx: &EngineContext) -> Option<u32> {
        if self.texts == 0 {
            return None;
        }
        let mut positions =
            (self.text_at..self.keys.positions()).chain(0..self.text_at).filter_map(|at| u32::try_from(at).ok());
        let is_text = |(key, entry): (&[u8], &Entry)| is_evictable_text(ctx, self.id, key, entry);
        let index = positions.find(|index| self.keys.at(*index).is_some_and(is_text))?;
        self.text_at = usize::try_from(index).unwrap_or(0);
        Some(index)
    }

    /// Shows the allocations of its keys to the defragmenter, and returns whether all were shown.
    pub(crate) fn relocate(
        &mut self,
        keys: &mut RemainingIndexes,
        elements: &mut RemainingIndexes,
        defragmenter: &mut Defragmenter,
    ) -> bool {
        self.keys.relocate(keys, defragmenter, |defragmenter, _, entry| {
            // The key at which the last step ended may be gone, so its position is taken in any case.
            let mut remaining = elements.take();
            let is_done = entry.is_none_or(|entry| entry.value.relocate(&mut remaining, defragmenter));
            *elements = if is_done { None } else { remaining };
            is_done
        })
    }

    /// Removes expired keys and fields among the next keys, and tells whether there were enough to continue at once.
    pub(crate) fn sweep(&mut self, ctx: &mut EngineContext, count: usize) -> bool {
        if self.expiring == 0 && !self.has_field_times {
            return false;
        }
        let positions = self.keys.positions();
        let begin = if self.sweep_at < positions { self.sweep_at } else { 0 };
        let end = positions.min(begin + count);
        let range = u32::try_from(begin).unwrap_or(0)..u32::try_from(end).unwrap_or(0);
        let over: Vec<Box<[u8]>> = range
            .filter(|index| self.keys.at(*index).is_some_and(|(_, entry)| self.next_expiry(entry) <= ctx.now_ms))
            .filter_map(|index| self.keys.at(index))
            .map(|(key, _)| key.into())
            .collect();
        self.sweep_at = end;
        let mut fields_left = SWEPT_FIELDS;
        for key in &over {
            // By name, because removing one may move the others.
            let Some(index) = self.keys.find(key) else { continue };
            if self.keys.at(index).is_some_and(|(_, entry)| entry.expires_at <= ctx.now_ms) {
                self.expire(ctx, index);
            } else if fields_left > 0 {
                fields_left -= self.expire_fields(ctx, index, key, fields_left);
            }
        }
        if fields_left == 0 {
            self.sweep_at = begin;
        }
        fields_left == 0 || over.len() * 10 > count
    }

    /// Returns when the key or the first of its fields expires.
    fn next_expiry(&self, entry: &Entry) -> u64 {
        entry.expires_at.min(if self.has_field_times { entry.first_field_time() } else { NEVER })
    }
}

/// Whether a value is set as locks are: small, with an expiry time, and by `SET NX` or a script.
fn is_claim(ctx: &EngineContext, value: &Value, expires_at: u64) -> bool {
    ctx.is_claiming && expires_at != NEVER && value.weight() <= CLAIM_BYTES_MAX
}

/// Drops what a key held, or keeps it for undo.
fn retire(ctx: &mut EngineContext, key: Key<'_>, old: Entry) {
    let (id, key) = key;
    if ctx.journal.is_undoable {
        ctx.journal.push(Undo::Replaced((id, key.into()), Some(old)));
    } else {
        ctx.discard(old.value);
    }
}

fn is_evictable_text(ctx: &EngineContext, id: DatabaseId, key: &[u8], entry: &Entry) -> bool {
    matches!(entry.value, Value::Text(_)) && !entry.is_claim && !ctx.is_durable(id, key)
}

/// The memory of a key, excluding its value.
fn frame_bytes(key: &[u8]) -> usize {
    /// Its slots in the table and in the index, including the spare capacity of both.
    const POSITIONS: usize = size_of::<Entry>() + 16 + 24;
    allocated(key.len()) + POSITIONS
}

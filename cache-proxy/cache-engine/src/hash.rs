//! A hash: fields with their values, and the expiry times that some of them have.
//!
//! Always true:
//! - only fields that exist have expiry times;
//! - a hash without expiry times pays one empty pointer for them.
//!
//! [`Database`](crate::database::Database) removes expired fields before a command sees the hash.

use crate::changes::write_outcome;
use crate::defragment::{Defragmenter, RemainingIndexes};
use crate::encoding::{put_bytes, take_array, take_bytes};
use crate::limits::NEVER;
use crate::recorder::{RecordedCollection, Recorder};
use crate::table::Table;
use crate::weight::allocated;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The memory of an expiry time beside its field's name: its places in two trees whose nodes are half full.
pub(crate) const TIME_BYTES: usize = 136;
/// The first nodes of those trees.
const TIMES_BYTES: usize = 576;
/// The change that sets an expiry time. The changes of fields are those of [`Table`].
const TIME: u8 = 3;

#[derive(Debug)]
pub(crate) struct Hash {
    fields: Table<Box<[u8]>>,
    times: Option<Box<Times>>,
}

#[derive(Debug, Default)]
struct Times {
    by_field: BTreeMap<Arc<[u8]>, u64>,
    by_time: BTreeSet<(u64, Arc<[u8]>)>,
    bytes: usize,
}

impl std::ops::Deref for Hash {
    type Target = Table<Box<[u8]>>;

    fn deref(&self) -> &Table<Box<[u8]>> {
        &self.fields
    }
}

impl Hash {
    pub(crate) fn new(seed: u64) -> Hash {
        Hash { fields: Table::new(seed), times: None }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.fields.bytes() + self.times.as_ref().map_or(0, |times| TIMES_BYTES + times.bytes)
    }

    /// Sets a field, which then does not expire, and returns its former value.
    pub(crate) fn insert(&mut self, field: &[u8], value: Box<[u8]>) -> Option<Box<[u8]>> {
        self.set_time(field, NEVER);
        self.fields.insert(field, value)
    }

    /// Sets a field and keeps its expiry time.
    pub(crate) fn update(&mut self, field: &[u8], value: Box<[u8]>) {
        self.fields.insert(field, value);
    }

    pub(crate) fn remove(&mut self, field: &[u8]) -> Option<Box<[u8]>> {
        self.set_time(field, NEVER);
        self.fields.remove(field)
    }

    pub(crate) fn pack(&mut self) {
        self.fields.pack();
    }

    /// When a field expires, in milliseconds since 1970, or [`NEVER`].
    pub(crate) fn time(&self, field: &[u8]) -> u64 {
        self.times.as_ref().and_then(|times| times.by_field.get(field).copied()).unwrap_or(NEVER)
    }

    /// The fields that expire, earliest first.
    pub(crate) fn times(&self) -> impl Iterator<Item = (u64, &[u8])> {
        self.times.iter().flat_map(|times| &times.by_time).map(|(time, field)| (*time, &**field))
    }

    /// When the next field expires, or [`NEVER`].
    pub(crate) fn first_time(&self) -> u64 {
        self.times.as_ref().and_then(|times| times.by_time.first()).map_or(NEVER, |(time, _)| *time)
    }

    /// When all fields will have expired, or [`NEVER`].
    pub(crate) fn last_time(&self) -> u64 {
        let times = self.times.as_ref().filter(|times| times.by_time.len() == self.len());
        times.and_then(|times| times.by_time.last()).map_or(NEVER, |(time, _)| *time)
    }

    /// Sets when a field expires, if it exists.
    pub(crate) fn set_time(&mut self, field: &[u8], time: u64) {
        let former = self.time(field);
        if former == time || (time != NEVER && !self.contains(field)) {
            return;
        }
        self.fields.recorder.redo(|out| write_time(out, field, time));
        self.fields.recorder.undo(|out| write_time(out, field, former));
        let times = self.times.get_or_insert_default();
        let weight = TIME_BYTES + allocated(field.len());
        let name = times.by_field.remove_entry(field).map(|(name, _)| name);
        if let Some(name) = &name {
            times.by_time.remove(&(former, Arc::clone(name)));
            times.bytes -= weight;
        }
        if time != NEVER {
            let name = name.unwrap_or_else(|| field.into());
            times.by_time.insert((time, Arc::clone(&name)));
            times.by_field.insert(name, time);
            times.bytes += weight;
        } else if times.by_field.is_empty() {
            self.times = None;
        }
    }

    /// Removes at most `limit` expired fields.
    pub(crate) fn expire(&mut self, now_ms: u64, limit: usize) {
        for _ in 0..limit {
            let first = self.times.as_ref().and_then(|times| times.by_time.first());
            let Some((_, field)) = first.filter(|(time, _)| *time <= now_ms).cloned() else { break };
            self.remove(&field);
        }
        self.pack();
    }

    /// See [`Table::relocate`].
    pub(crate) fn relocate(&mut self, remaining: &mut RemainingIndexes, defragmenter: &mut Defragmenter) -> bool {
        self.fields.relocate(remaining, defragmenter, |defragmenter, _, value| {
            if let Some(value) = value {
                defragmenter.visit(value);
            }
            true
        })
    }

    /// A copy for another key.
    pub(crate) fn copy(&self, seed: u64) -> Hash {
        let mut copy = Hash::new(seed);
        for (field, value) in self.iter() {
            copy.update(field, value.clone());
        }
        for (time, field) in self.times() {
            copy.set_time(field, time);
        }
        copy
    }
}

fn write_time(out: &mut Vec<u8>, field: &[u8], time: u64) {
    out.push(TIME);
    put_bytes(out, field);
    out.extend_from_slice(&time.to_le_bytes());
}

impl RecordedCollection for Hash {
    fn recorder(&mut self) -> &mut Recorder {
        &mut self.fields.recorder
    }

    fn apply(&mut self, changes: &mut &[u8]) -> Option<()> {
        let (kind, mut rest) = changes.split_first()?;
        let field = take_bytes(&mut rest)?;
        if *kind == TIME {
            self.set_time(field, u64::from_le_bytes(take_array(&mut rest)?));
            *changes = rest;
            return Some(());
        }
        self.fields.apply_change(changes)?;
        // The change that cleared the time of a removed field may have been lost to damage.
        if self.times.is_some() && !self.contains(field) {
            self.set_time(field, NEVER);
        }
        Some(())
    }

    fn begin_copy(&mut self) -> Self {
        Hash::new(0)
    }

    fn copy_piece(&mut self, cursor: u128, bytes_max: usize, out: &mut Vec<u8>) -> Option<u128> {
        let end = out.len().saturating_add(bytes_max);
        let mut cursor = u64::try_from(cursor).ok()?;
        loop {
            cursor = self.scan(cursor, 1, &mut |field, value| {
                write_outcome(out, field, Some(value));
                if self.time(field) != NEVER {
                    write_time(out, field, self.time(field));
                }
            });
            if cursor == 0 || out.len() >= end {
                return (cursor != 0).then_some(cursor.into());
            }
        }
    }
}

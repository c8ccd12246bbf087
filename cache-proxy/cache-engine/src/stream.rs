//! A stream: entries in the order of their IDs, and the consumer groups that read them.
//!
//! Always true:
//! - every change goes through [`Stream::apply`], which returns the change that undoes it;
//! - a stream exists until its key is deleted, also without entries.
//!
//! Start at [`Stream::apply`]. `entries` packs the entries, `change` has the bytes of changes.

mod change;
mod entries;
mod group;
mod id;

use crate::defragment::{Defragmenter, RemainingIndexes};
use crate::recorder::Recorder;
pub(crate) use change::StreamChange;
pub(crate) use entries::{Entries, Entry, Fields};
pub(crate) use group::{Activity, CONSUMER_BYTES, Delivery, GROUP_BYTES, Group, Name, PENDING_BYTES, Position};
pub(crate) use id::Id;
use std::collections::BTreeMap;

/// What a stream remembers of entries that may be gone.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Counters {
    /// New entries have higher IDs than this.
    pub(crate) last: Id,
    /// The highest ID that was deleted other than by trimming.
    pub(crate) deleted_max: Id,
    /// How many entries were ever added.
    pub(crate) added: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Stream {
    entries: Entries,
    counters: Counters,
    groups: BTreeMap<Name, Group>,
    group_bytes: usize,
    recorder: Recorder,
}

impl Stream {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.entries.bytes() + self.group_bytes
    }

    pub(crate) fn entries(&self) -> &Entries {
        &self.entries
    }

    pub(crate) fn counters(&self) -> Counters {
        self.counters
    }

    pub(crate) fn groups(&self) -> &BTreeMap<Name, Group> {
        &self.groups
    }

    /// About how many pending entries, consumers and groups it has.
    pub(crate) fn group_elements(&self) -> usize {
        self.group_bytes / PENDING_BYTES
    }

    /// Shows the allocations of its entries to the defragmenter, and returns whether all were shown.
    pub(crate) fn relocate(&mut self, remaining: &mut RemainingIndexes, defragmenter: &mut Defragmenter) -> bool {
        self.entries.relocate(remaining, defragmenter)
    }

    /// A copy for another key.
    pub(crate) fn copy(&self) -> Stream {
        Stream { entries: self.entries.copy(), groups: self.groups.clone(), recorder: Recorder::default(), ..*self }
    }

    /// Makes a change, and records it for the log and for undo.
    pub(crate) fn change(&mut self, change: StreamChange) {
        self.recorder.redo(|out| change.encode(out));
        self.change_unlogged(change);
    }

    /// Makes a change that can be undone, and that a restart forgets.
    pub(crate) fn change_unlogged(&mut self, change: StreamChange) {
        let inverse = self.apply(change);
        debug_assert!(inverse.is_some(), "commands check what they change");
        self.recorder.undo(|out| {
            if let Some(inverse) = &inverse {
                inverse.encode(out);
            }
        });
    }

    /// Makes a change and returns its inverse. `None`, with nothing changed, if it names an entry, group or consumer that
    /// is missing, or adds an entry that is there.
    pub(crate) fn apply(&mut self, change: StreamChange) -> Option<StreamChange> {
        Some(match change {
            StreamChange::Insert(id, fields) => {
                self.entries.insert(id, &fields)?;
                StreamChange::Remove(id)
            }
            StreamChange::Remove(id) => StreamChange::Insert(id, self.entries.remove(id)?),
            StreamChange::Trim(last) => StreamChange::Prepend(self.entries.trim(last)),
            StreamChange::Prepend(blocks) => {
                let last = blocks.last().and_then(|block| block.iter().last()).map_or(Id::MIN, |entry| entry.id);
                for entry in blocks.iter().flat_map(|block| block.iter()) {
                    self.entries.insert(entry.id, &entry.fields());
                }
                StreamChange::Trim(last)
            }
            StreamChange::Counters(counters) => StreamChange::Counters(std::mem::replace(&mut self.counters, counters)),
            StreamChange::Group(name, group) => {
                self.group_bytes += group.as_ref().map_or(0, |group| group.weight(&name));
                let former = match group {
                    Some(group) => self.groups.insert(Name::clone(&name), *group),
                    None => self.groups.remove(&name),
                };
                self.group_bytes -= former.as_ref().map_or(0, |group| group.weight(&name));
                StreamChange::Group(name, former.map(Box::new))
            }
            StreamChange::Position(name, position) => {
                let former = std::mem::replace(&mut self.groups.get_mut(&name)?.position, position);
                StreamChange::Position(name, former)
            }
            StreamChange::Consumer { group, consumer, activity } => {
                let activity = self.edit_group(&group, |group| group.set_consumer(&consumer, activity))?;
                StreamChange::Consumer { group, consumer, activity }
            }
            StreamChange::Pending { group, id, delivery } => {
                let delivery = self.edit_group(&group, |group| group.set_pending(id, delivery))?;
                StreamChange::Pending { group, id, delivery }
            }
        })
    }

    fn edit_group<R>(&mut self, name: &[u8], work: impl FnOnce(&mut Group) -> Option<R>) -> Option<R> {
        let group = self.groups.get_mut(name)?;
        let before = group.weight(name);
        let outcome = work(group);
        self.group_bytes = self.group_bytes + group.weight(name) - before;
        outcome
    }

    /// The ID of the first entry; 0-0 without entries.
    pub(crate) fn first_id(&self) -> Id {
        self.entries.first().map_or(Id::MIN, |entry| entry.id)
    }

    /// How many entries a group has yet to read. `None` if deletions have made that unknown.
    pub(crate) fn lag(&self, position: Position) -> Option<i64> {
        let Counters { deleted_max, added, .. } = self.counters;
        if added == 0 || self.len() == 0 || position.last.max(deleted_max) < self.first_id() {
            return i64::try_from(self.len()).ok();
        }
        let read = if self.has_gap_from(position.last) { None } else { position.read };
        added.checked_signed_diff(read.or_else(|| self.number(position.last))?)
    }

    /// The position of a group that reads `id` next.
    pub(crate) fn advanced(&self, position: Position, id: Id) -> Position {
        let is_counting = position.last >= self.first_id() && !self.has_gap_from(position.last);
        let read = if is_counting { position.read.map(|read| read.saturating_add(1)) } else { None };
        Position { last: id, read: read.or_else(|| self.number(id)) }
    }

    fn has_gap_from(&self, id: Id) -> bool {
        self.counters.deleted_max != Id::MIN && id <= self.counters.deleted_max
    }

    /// How many entries were added up to an ID. That is known at the end of the stream, and at its beginning unless an
    /// entry was deleted behind it.
    pub(crate) fn number(&self, id: Id) -> Option<u64> {
        let Counters { last, deleted_max, added } = self.counters;
        if id != Id::MIN && id < deleted_max {
            return None;
        }
        let first = self.first_id();
        if id == last {
            return Some(added);
        }
        let trimmed = added.saturating_sub(self.len() as u64);
        (id <= first && deleted_max < first).then_some(trimmed + u64::from(id == first))
    }
}

#[cfg(test)]
mod tests;

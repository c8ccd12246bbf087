//! The changes of a stream, and their bytes in the log of durable keys. docs/formats/cache-stream.md draws them.
//!
//! A whole stream is written as the changes that build it.

use super::entries::{Block, put_number, put_word, take_number, take_word};
use super::{Activity, Counters, Delivery, Fields, Group, Id, Name, Position, Stream};
use crate::limits::STREAM_BLOCK_ENTRIES;
use crate::recorder::{RecordedCollection, Recorder};

/// One step from a state of a stream to the next. See [`Stream::apply`].
#[derive(Debug, Clone)]
pub(crate) enum StreamChange {
    Insert(Id, Fields),
    Remove(Id),
    /// Removes the entries up to and including this ID.
    Trim(Id),
    /// Undoes a trim.
    Prepend(Vec<Block>),
    Counters(Counters),
    /// Sets or removes a whole group.
    Group(Name, Option<Box<Group>>),
    Position(Name, Position),
    Consumer {
        group: Name,
        consumer: Name,
        activity: Option<Activity>,
    },
    Pending {
        group: Name,
        id: Id,
        delivery: Option<Delivery>,
    },
}

const INSERT: u8 = 1;
const REMOVE: u8 = 2;
const TRIM: u8 = 3;
const COUNTERS: u8 = 4;
const GROUP: u8 = 5;
const NO_GROUP: u8 = 6;
const POSITION: u8 = 7;
const CONSUMER: u8 = 8;
const NO_CONSUMER: u8 = 9;
const PENDING: u8 = 10;
const UNOWNED: u8 = 11;
const NO_PENDING: u8 = 12;

impl StreamChange {
    /// Appends its bytes. Blocks and groups are written as several changes, so readers decode until the bytes end.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        match self {
            StreamChange::Insert(id, fields) => put_entry(out, *id, fields),
            StreamChange::Remove(id) => put(out, REMOVE, &[], &[id.ms, id.sequence]),
            StreamChange::Trim(id) => put(out, TRIM, &[], &[id.ms, id.sequence]),
            StreamChange::Prepend(blocks) => {
                for entry in blocks.iter().flat_map(Block::iter) {
                    put_entry(out, entry.id, &entry.fields());
                }
            }
            StreamChange::Counters(Counters { last, deleted_max, added }) => {
                put(out, COUNTERS, &[], &[last.ms, last.sequence, deleted_max.ms, deleted_max.sequence, *added]);
            }
            StreamChange::Group(name, Some(group)) => put_group(out, name, group),
            StreamChange::Group(name, None) => put(out, NO_GROUP, &[name], &[]),
            StreamChange::Position(name, position) => put_position(out, POSITION, name, *position),
            StreamChange::Consumer { group, consumer, activity: Some(activity) } => {
                put_consumer(out, group, consumer, *activity);
            }
            StreamChange::Consumer { group, consumer, activity: None } => {
                put(out, NO_CONSUMER, &[group, consumer], &[]);
            }
            StreamChange::Pending { group, id, delivery: Some(delivery) } => put_pending(out, group, *id, delivery),
            StreamChange::Pending { group, id, delivery: None } => {
                put(out, NO_PENDING, &[group], &[id.ms, id.sequence]);
            }
        }
    }

    /// Reads the next change; `None` if the bytes are damaged.
    pub(crate) fn decode(rest: &mut &[u8]) -> Option<StreamChange> {
        let kind = *rest.split_off_first()?;
        Some(match kind {
            INSERT => {
                let fields = Fields::checked(take_word(rest)?)?;
                StreamChange::Insert(take_id(rest)?, fields)
            }
            REMOVE => StreamChange::Remove(take_id(rest)?),
            TRIM => StreamChange::Trim(take_id(rest)?),
            COUNTERS => StreamChange::Counters(Counters {
                last: take_id(rest)?,
                deleted_max: take_id(rest)?,
                added: take_number(rest)?,
            }),
            GROUP => StreamChange::Group(take_name(rest)?, Some(Box::new(Group::new(take_position(rest)?)))),
            NO_GROUP => StreamChange::Group(take_name(rest)?, None),
            POSITION => StreamChange::Position(take_name(rest)?, take_position(rest)?),
            CONSUMER => StreamChange::Consumer {
                group: take_name(rest)?,
                consumer: take_name(rest)?,
                activity: Some(Activity { seen_ms: take_number(rest)?, active_ms: take_optional(rest)? }),
            },
            NO_CONSUMER => {
                StreamChange::Consumer { group: take_name(rest)?, consumer: take_name(rest)?, activity: None }
            }
            PENDING | UNOWNED => {
                let group = take_name(rest)?;
                let consumer = if kind == PENDING { Some(take_name(rest)?) } else { None };
                let id = take_id(rest)?;
                let delivery = Delivery { consumer, at_ms: take_number(rest)?, count: take_number(rest)? };
                StreamChange::Pending { group, id, delivery: Some(delivery) }
            }
            NO_PENDING => StreamChange::Pending { group: take_name(rest)?, id: take_id(rest)?, delivery: None },
            _ => return None,
        })
    }
}

/// Reads a group's last delivered ID and its read count.
fn take_position(rest: &mut &[u8]) -> Option<Position> {
    Some(Position { last: take_id(rest)?, read: take_optional(rest)? })
}

/// Reads a number that is stored plus one, so that zero means none.
fn take_optional(rest: &mut &[u8]) -> Option<Option<u64>> {
    take_number(rest).map(|number| number.checked_sub(1))
}

/// Reads an entry ID, stored as two numbers.
fn take_id(rest: &mut &[u8]) -> Option<Id> {
    Some(Id { ms: take_number(rest)?, sequence: take_number(rest)? })
}

/// Reads the name of a group or consumer.
fn take_name(rest: &mut &[u8]) -> Option<Name> {
    take_word(rest).map(Name::from)
}

impl Stream {
    /// Appends the changes that build this stream from an empty one.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        for entry in self.entries().from(Id::MIN) {
            put_entry(out, entry.id, &entry.fields());
        }
        StreamChange::Counters(self.counters()).encode(out);
        for (name, group) in self.groups() {
            put_group(out, name, group);
        }
    }

    /// Reads what [`Stream::encode`] wrote; `None` for anything else.
    pub(crate) fn decode(mut changes: &[u8]) -> Option<Stream> {
        let mut stream = Stream::default();
        while !changes.is_empty() {
            stream.apply(StreamChange::decode(&mut changes)?)?;
        }
        Some(stream)
    }
}

impl RecordedCollection for Stream {
    fn recorder(&mut self) -> &mut Recorder {
        &mut self.recorder
    }

    fn apply(&mut self, changes: &mut &[u8]) -> Option<()> {
        // A change states its outcome, so one that does not fit an incomplete copy has nothing to do.
        Stream::apply(self, StreamChange::decode(changes)?);
        Some(())
    }

    /// The stream without its entries and pending entries.
    fn begin_copy(&mut self) -> Stream {
        let mut outline = Stream { counters: self.counters, ..Stream::default() };
        for (name, group) in &self.groups {
            let mut copy = Group::new(group.position);
            for (name, consumer) in &group.consumers {
                copy.set_consumer(name, Some(consumer.activity));
            }
            outline.change(StreamChange::Group(Name::clone(name), Some(Box::new(copy))));
        }
        outline
    }

    /// Writes entries and pending entries in the order of their IDs; the cursor is the next ID.
    fn copy_piece(&mut self, cursor: u128, bytes_max: usize, out: &mut Vec<u8>) -> Option<u128> {
        let end = out.len().saturating_add(bytes_max);
        let mut from = Id::from_bytes(cursor.to_be_bytes());
        loop {
            // One block at a time, and no more pending entries of each group than a block has entries.
            let block = self.entries.block_from(from);
            let ends = self.groups.values().filter_map(|group| group.pending.range(from..).nth(STREAM_BLOCK_ENTRIES));
            let last = ends.map(|(id, _)| *id).chain(block.map(|block| block.last)).min().unwrap_or(Id::MAX);
            let entries = block.into_iter().flat_map(Block::iter).filter(|entry| (from..=last).contains(&entry.id));
            for entry in entries {
                put_entry(out, entry.id, &entry.fields());
            }
            for (name, group) in &self.groups {
                for (id, delivery) in group.pending.range(from..=last) {
                    put_pending(out, name, *id, delivery);
                }
            }
            from = last.next()?;
            if out.len() >= end {
                return Some(u128::from_be_bytes(from.to_bytes()));
            }
        }
    }
}

fn put(out: &mut Vec<u8>, kind: u8, words: &[&[u8]], numbers: &[u64]) {
    out.push(kind);
    for word in words {
        put_word(out, word);
    }
    for number in numbers {
        put_number(out, *number);
    }
}

fn optional(number: Option<u64>) -> u64 {
    number.map_or(0, |number| number.saturating_add(1))
}

fn put_entry(out: &mut Vec<u8>, id: Id, fields: &Fields) {
    put(out, INSERT, &[fields.packed()], &[id.ms, id.sequence]);
}

fn put_position(out: &mut Vec<u8>, kind: u8, name: &[u8], Position { last, read }: Position) {
    put(out, kind, &[name], &[last.ms, last.sequence, optional(read)]);
}

fn put_consumer(out: &mut Vec<u8>, group: &[u8], consumer: &[u8], activity: Activity) {
    put(out, CONSUMER, &[group, consumer], &[activity.seen_ms, optional(activity.active_ms)]);
}

fn put_pending(out: &mut Vec<u8>, group: &[u8], id: Id, delivery: &Delivery) {
    let numbers = [id.ms, id.sequence, delivery.at_ms, delivery.count];
    match &delivery.consumer {
        Some(consumer) => put(out, PENDING, &[group, consumer], &numbers),
        None => put(out, UNOWNED, &[group], &numbers),
    }
}

fn put_group(out: &mut Vec<u8>, name: &[u8], group: &Group) {
    put_position(out, GROUP, name, group.position);
    for (consumer, state) in &group.consumers {
        put_consumer(out, name, consumer, state.activity);
    }
    for (id, delivery) in &group.pending {
        put_pending(out, name, *id, delivery);
    }
}

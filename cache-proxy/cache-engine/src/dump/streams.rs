//! A stream in the format of `DUMP`: nodes of entries as listpacks, then its counters, groups and consumers.
//!
//! It is written as Redis 7.0 does, which every later version and Valkey read. That format knows neither when a consumer
//! last got an entry, nor pending entries without a consumer: those of `XNACK` go to a consumer with an empty name.

use super::packed::{Listpack, ListpackWriter};
use super::{DumpReader, put, put_length, put_number};
use crate::limits::STREAM_NAME_BYTES_MAX;
use crate::stream::{
    Activity, CONSUMER_BYTES, Counters, Delivery, Fields, GROUP_BYTES, Group, Id, Name, PENDING_BYTES, Position,
    Stream, StreamChange,
};
use crate::weight::allocated;
use resp::parse_integer;

/// The types of Redis 5.0, 7.0 (counters), 7.2 (times of activity), 8.6 (`IDMP`) and 8.8 (`XNACK`).
pub(super) const KINDS: [u8; 5] = [15, WITH_COUNTERS, WITH_ACTIVITY, WITH_PRODUCERS, WITH_UNOWNED];
pub(super) const WITH_COUNTERS: u8 = 19;
const WITH_ACTIVITY: u8 = 21;
const WITH_PRODUCERS: u8 = 26;
const WITH_UNOWNED: u8 = 27;

/// The flags of an entry.
const DELETED: i64 = 1;
const SAME_NAMES: i64 = 2;

pub(super) fn write(out: &mut Vec<u8>, stream: &Stream) {
    put_length(out, stream.entries().blocks().len());
    for block in stream.entries().blocks() {
        let Some(first) = block.iter().next() else { continue };
        let mut node = ListpackWriter::default();
        let names = first.words().step_by(2);
        for count in [block.len, 0, names.clone().count()] {
            node.count(count);
        }
        for name in names.clone() {
            node.text(name);
        }
        node.count(0);
        for entry in block.iter() {
            let has_same_names = entry.words().step_by(2).eq(names.clone());
            let pairs = entry.words().count() / 2;
            node.number(if has_same_names { SAME_NAMES } else { 0 });
            node.number(entry.id.ms.wrapping_sub(first.id.ms).cast_signed());
            node.number(entry.id.sequence.wrapping_sub(first.id.sequence).cast_signed());
            // An entry ends with the number of its elements, for reading backwards.
            if has_same_names {
                for value in entry.words().skip(1).step_by(2) {
                    node.text(value);
                }
                node.count(pairs + 3);
            } else {
                node.count(pairs);
                for word in entry.words() {
                    node.text(word);
                }
                node.count(pairs * 2 + 4);
            }
        }
        put(out, &first.id.to_bytes());
        put(out, &node.finish());
    }
    let counters = stream.counters();
    put_length(out, stream.len());
    for id in [counters.last, stream.first_id(), counters.deleted_max] {
        put_id(out, id);
    }
    put_number(out, counters.added);
    put_length(out, stream.groups().len());
    for (name, group) in stream.groups() {
        put(out, name);
        put_id(out, group.position.last);
        put_number(out, group.position.read.unwrap_or(u64::MAX));
        write_pending(out, group);
    }
}

/// Writes an entry ID as two numbers.
fn put_id(out: &mut Vec<u8>, id: Id) {
    for half in [id.ms, id.sequence] {
        put_number(out, half);
    }
}

fn write_pending(out: &mut Vec<u8>, group: &Group) {
    put_length(out, group.pending.len());
    for (id, delivery) in &group.pending {
        out.extend_from_slice(&id.to_bytes());
        out.extend_from_slice(&delivery.at_ms.to_le_bytes());
        put_number(out, delivery.count);
    }
    let nameless = group.pending.iter().filter(|(_, delivery)| is_nameless(delivery)).map(|(id, _)| id);
    let empty = group.consumers.get(b"".as_slice());
    let has_nameless = empty.is_some() || nameless.clone().next().is_some();
    put_length(out, group.consumers.len() + usize::from(has_nameless && empty.is_none()));
    if has_nameless {
        let seen_ms = empty.map_or(0, |consumer| consumer.activity.seen_ms);
        put_consumer(out, b"", seen_ms, nameless.clone().count(), &mut nameless.clone());
    }
    for (name, consumer) in group.consumers.iter().filter(|(name, _)| !name.is_empty()) {
        put_consumer(out, name, consumer.activity.seen_ms, consumer.pending.len(), &mut consumer.pending.iter());
    }
}

/// Writes a consumer and the IDs of its `count` pending entries.
fn put_consumer(out: &mut Vec<u8>, name: &[u8], seen_ms: u64, count: usize, ids: &mut dyn Iterator<Item = &Id>) {
    put(out, name);
    out.extend_from_slice(&seen_ms.to_le_bytes());
    put_length(out, count);
    for id in ids {
        out.extend_from_slice(&id.to_bytes());
    }
}

/// Whether a delivery has no consumer, or one with an empty name.
fn is_nameless(delivery: &Delivery) -> bool {
    delivery.consumer.as_ref().is_none_or(|name| name.is_empty())
}

/// Reads a stream twice: to measure it, and then to build it.
pub(super) struct StreamReader<'r, 'a> {
    reader: &'r mut DumpReader<'a>,
    kind: u8,
    /// `None` while it is measured.
    stream: Option<&'r mut Stream>,
    bytes: usize,
    len: usize,
    last: Id,
}

impl<'r, 'a> StreamReader<'r, 'a> {
    /// Returns the most memory that the stream takes; `None` if it is damaged.
    pub(super) fn read(reader: &'r mut DumpReader<'a>, kind: u8, stream: Option<&'r mut Stream>) -> Option<usize> {
        let mut this = StreamReader { reader, kind, stream, bytes: 0, len: 0, last: Id::MIN };
        for _ in 0..this.reader.count()? {
            let base = Id::from_bytes(this.reader.text()?.as_ref().try_into().ok()?);
            let node = this.reader.text()?;
            this.node(base, Listpack::open(&node)?)?;
        }
        let len = this.reader.count()?;
        let last = this.id()?;
        (len == this.len && last >= this.last).then_some(())?;
        let mut counters = Counters { last, deleted_max: Id::MIN, added: len as u64 };
        if kind >= WITH_COUNTERS {
            this.id()?;
            counters.deleted_max = this.id()?;
            counters.added = this.reader.number()?;
        }
        this.apply(StreamChange::Counters(counters))?;
        for _ in 0..this.reader.count()? {
            this.group()?;
        }
        if kind >= WITH_PRODUCERS {
            this.skip_producers()?;
        }
        Some(this.bytes)
    }

    fn id(&mut self) -> Option<Id> {
        Some(Id { ms: self.reader.number()?, sequence: self.reader.number()? })
    }

    fn name(&mut self) -> Option<Name> {
        self.reader.text().filter(|name| name.len() <= STREAM_NAME_BYTES_MAX).map(Name::from)
    }

    fn time(&mut self) -> Option<Option<u64>> {
        self.reader.chunk().map(|bytes| u64::try_from(i64::from_le_bytes(bytes)).ok())
    }

    fn apply(&mut self, change: StreamChange) -> Option<()> {
        self.stream.as_mut().map_or(Some(()), |stream| stream.apply(change).map(drop))
    }

    fn node(&mut self, base: Id, mut node: Listpack<'_>) -> Option<()> {
        /// The ID and the lengths of an entry, and its share of a block.
        const ENTRY_BYTES: usize = 32;
        let entries = next_count(&mut node)?.checked_add(next_count(&mut node)?)?;
        let name_count = next_count(&mut node)?;
        let names = node;
        let name_bytes = measure_elements(&mut node, name_count)?;
        next_integer(&mut node)?;
        for _ in 0..entries {
            let flags = next_integer(&mut node)?;
            let ms = base.ms.wrapping_add_signed(next_integer(&mut node)?);
            let id = Id { ms, sequence: base.sequence.wrapping_add_signed(next_integer(&mut node)?) };
            let mut names = (flags & SAME_NAMES != 0).then_some(names);
            let pairs = if names.is_some() { name_count } else { next_count(&mut node)? };
            let mut words = node;
            let size = match names {
                Some(_) => measure_elements(&mut node, pairs)? + name_bytes,
                None => measure_elements(&mut node, pairs.checked_mul(2)?)?,
            };
            next_integer(&mut node)?;
            if flags & DELETED != 0 {
                continue;
            }
            (id > self.last && pairs > 0).then_some(())?;
            self.last = id;
            self.len += 1;
            self.bytes = self.bytes.saturating_add(allocated(size) + ENTRY_BYTES);
            if self.stream.is_some() {
                let mut fields = Fields::default();
                for _ in 0..pairs {
                    fields.push(&names.as_mut().unwrap_or(&mut words).next()??);
                    fields.push(&words.next()??);
                }
                self.apply(StreamChange::Insert(id, fields))?;
            }
        }
        node.next()?.is_none().then_some(())
    }

    fn group(&mut self) -> Option<()> {
        let group = self.name()?;
        let last = self.id()?;
        let read = if self.kind >= WITH_COUNTERS {
            Some(self.reader.number()?)
        } else {
            self.stream.as_ref().and_then(|stream| stream.number(last))
        };
        let position = Position { last, read: read.filter(|read| i64::try_from(*read).is_ok()) };
        self.apply(StreamChange::Group(Name::clone(&group), Some(Box::new(Group::new(position)))))?;
        self.bytes += GROUP_BYTES + allocated(group.len());
        for _ in 0..self.reader.count()? {
            let id = Id::from_bytes(self.reader.chunk()?);
            let delivery = Delivery { consumer: None, at_ms: self.time()?.unwrap_or(0), count: self.reader.number()? };
            self.apply(StreamChange::Pending { group: Name::clone(&group), id, delivery: Some(delivery) })?;
            self.bytes += PENDING_BYTES;
        }
        for _ in 0..self.reader.count()? {
            self.consumer(&group)?;
        }
        if self.kind >= WITH_UNOWNED {
            // These are the pending entries that no consumer has listed.
            let count = self.reader.count()?;
            self.reader.take(count.checked_mul(size_of::<Id>())?)?;
        }
        Some(())
    }

    fn consumer(&mut self, group: &Name) -> Option<()> {
        let consumer = self.name()?;
        let seen_ms = self.time()?.unwrap_or(0);
        let active_ms = if self.kind >= WITH_ACTIVITY { self.time()? } else { Some(seen_ms) };
        let activity = Some(Activity { seen_ms, active_ms });
        self.apply(StreamChange::Consumer { group: Name::clone(group), consumer: Name::clone(&consumer), activity })?;
        self.bytes += CONSUMER_BYTES + allocated(consumer.len());
        for _ in 0..self.reader.count()? {
            let id = Id::from_bytes(self.reader.chunk()?);
            let Some(stream) = &self.stream else { continue };
            let unowned = stream.groups().get(group)?.pending.get(&id)?;
            let delivery = Some(Delivery { consumer: Some(Name::clone(&consumer)), ..*unowned });
            self.apply(StreamChange::Pending { group: Name::clone(group), id, delivery })?;
        }
        Some(())
    }

    /// Skips what `XADD ... IDMP` remembers: two settings, each producer's IDs, and two counts.
    fn skip_producers(&mut self) -> Option<()> {
        self.id()?;
        for _ in 0..self.reader.count()? {
            self.reader.text()?;
            for _ in 0..self.reader.count()? {
                self.reader.text()?;
                self.id()?;
            }
        }
        self.id().map(drop)
    }
}

/// Consumes `count` elements and returns their size, plus one byte for each.
fn measure_elements(node: &mut Listpack<'_>, count: usize) -> Option<usize> {
    (0..count).map(|_| Some(node.next()??.len() + 1)).sum()
}

/// Consumes an integer that must not be negative.
fn next_count(node: &mut Listpack<'_>) -> Option<usize> {
    usize::try_from(next_integer(node)?).ok()
}

/// Consumes an element that must be an integer.
fn next_integer(node: &mut Listpack<'_>) -> Option<i64> {
    parse_integer(&node.next()??)
}

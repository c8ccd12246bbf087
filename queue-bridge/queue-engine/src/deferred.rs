//! Deferred messages: delayed or blocked ones that a cursor has passed, kept as one bit each instead of as open messages.
//!
//! Open messages are limited, so a subscription that opened every waiting message would stop at that limit. A bit says
//! only that the message is not settled; everything else is read from the message again when its turn comes.
//! [`crate::pull`] decides when that is.
//!
//! Always true:
//! - a deferred message has never been handed out, and is not open;
//! - no delayed message is due before the `due` of its [`Chunk`], unless that chunk's review has yet to reach it;
//! - every blocked message lies within the [`Backlog`] of its ordering key.

use crate::bytes_at::Reader;
use crate::clocks::{Moment, Now};
use crate::open_message::AT_ONCE;
use basics::Timestamp;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// Consecutive sequences in one chunk. All of its delayed messages are read when one of them is due.
const CHUNK_SEQUENCES: u64 = 512;

/// Why a message is deferred.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Its time has not come.
    Delayed,
    /// It comes after another message with its ordering key.
    Blocked,
}

/// The sequences between which an ordering key has blocked, deferred messages. Empty if `first` is beyond `last`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Backlog {
    pub(crate) first: u64,
    pub(crate) last: u64,
}

/// The earliest of some moments, on each clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Earliest {
    steady: Timestamp,
    wall: Timestamp,
}

/// The deferred messages among [`CHUNK_SEQUENCES`] consecutive sequences.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Chunk {
    /// A multiple of [`CHUNK_SEQUENCES`].
    pub(crate) first: u64,
    /// One for each sequence, from the lowest bit of the first byte on.
    bits: [u8; 64],
    pub(crate) due: Earliest,
    pub(crate) expires: Earliest,
    /// The sequence at which an interrupted review continues; 0 for none.
    pub(crate) review_from: u64,
}

/// A subscription's deferred messages of one cause.
#[derive(Debug, Default)]
pub(crate) struct DeferredMessages {
    /// By their first sequence; none is empty.
    chunks: BTreeMap<u64, Chunk>,
    due: Timers,
    expiring: Timers,
    message_count: u64,
}

/// Sequences, ordered by a moment.
pub(crate) type Timers = BTreeSet<(Moment, u64)>;

/// The timers whose moment has been reached, those of the steady clock first.
pub(crate) fn past(timers: &Timers, now: Now) -> impl Iterator<Item = (Moment, u64)> {
    let steady = timers.range(..=(Moment::Steady(now.steady), u64::MAX));
    let wall = timers.range((Moment::Wall(Timestamp::MIN), 0)..=(Moment::Wall(now.wall), u64::MAX));
    steady.chain(wall).copied()
}

/// The moment of the first timer on each clock.
pub(crate) fn firsts(timers: &Timers) -> impl Iterator<Item = Moment> {
    let wall = timers.range((Moment::Wall(Timestamp::MIN), 0)..).next();
    timers.first().into_iter().chain(wall).map(|(at, _)| *at)
}

impl Cause {
    pub(crate) const ALL: [Cause; 2] = [Cause::Delayed, Cause::Blocked];

    pub(crate) fn code(self) -> u8 {
        match self {
            Cause::Delayed => 1,
            Cause::Blocked => 2,
        }
    }
}

impl Backlog {
    pub(crate) const EMPTY: Backlog = Backlog { first: u64::MAX, last: 0 };

    pub(crate) fn is_empty(self) -> bool {
        self.first > self.last
    }
}

impl Earliest {
    pub(crate) const NEVER: Earliest = Earliest { steady: Timestamp::MAX, wall: Timestamp::MAX };

    pub(crate) fn include(&mut self, moment: Option<Moment>) {
        match moment {
            Some(Moment::Steady(at)) => self.steady = self.steady.min(at),
            Some(Moment::Wall(at)) => self.wall = self.wall.min(at),
            None => {}
        }
    }

    fn timers(self, sequence: u64) -> impl Iterator<Item = (Moment, u64)> {
        let steady = (self.steady < Timestamp::MAX).then_some(Moment::Steady(self.steady));
        let wall = (self.wall < Timestamp::MAX).then_some(Moment::Wall(self.wall));
        steady.into_iter().chain(wall).map(move |at| (at, sequence))
    }
}

impl Chunk {
    /// The index of the byte that holds a sequence, and its bit there.
    fn bit(sequence: u64) -> (usize, u8) {
        let offset = usize::try_from(sequence % CHUNK_SEQUENCES).expect("an offset in a chunk is small");
        (offset / 8, 1 << (offset % 8))
    }

    pub(crate) fn insert(&mut self, sequence: u64) {
        let (index, bit) = Chunk::bit(sequence);
        self.bits[index] |= bit;
    }

    pub(crate) fn remove(&mut self, sequence: u64) {
        let (index, bit) = Chunk::bit(sequence);
        self.bits[index] &= !bit;
    }

    /// Its messages from a sequence on.
    pub(crate) fn sequences_from(self, from: u64) -> impl Iterator<Item = u64> {
        (from.max(self.first)..self.first.saturating_add(CHUNK_SEQUENCES)).filter(move |sequence| {
            let (index, bit) = Chunk::bit(*sequence);
            self.bits[index] & bit != 0
        })
    }

    fn message_count(&self) -> u64 {
        self.bits.iter().map(|byte| u64::from(byte.count_ones())).sum()
    }

    fn due_timers(&self) -> impl Iterator<Item = (Moment, u64)> + use<> {
        let due = if self.review_from == 0 { self.due } else { Earliest { steady: AT_ONCE, ..Earliest::NEVER } };
        due.timers(self.first)
    }

    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.first.to_le_bytes());
        out.extend_from_slice(&self.bits);
        for at in [self.due.steady, self.due.wall, self.expires.steady, self.expires.wall] {
            out.extend_from_slice(&at.0.to_le_bytes());
        }
        out.extend_from_slice(&self.review_from.to_le_bytes());
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Option<Chunk> {
        let first = reader.u64().filter(|first| first.is_multiple_of(CHUNK_SEQUENCES))?;
        let bits = reader.array()?;
        let due = read_earliest(reader)?;
        let expires = read_earliest(reader)?;
        Some(Chunk { first, bits, due, expires, review_from: reader.u64()? })
    }
}

/// Reads a time on the steady clock, then one on the wall clock.
fn read_earliest(reader: &mut Reader<'_>) -> Option<Earliest> {
    Some(Earliest { steady: Timestamp(reader.i64()?), wall: Timestamp(reader.i64()?) })
}

impl DeferredMessages {
    pub(crate) fn message_count(&self) -> u64 {
        self.message_count
    }

    pub(crate) fn chunks(&self) -> impl ExactSizeIterator<Item = &Chunk> {
        self.chunks.values()
    }

    /// A copy of the chunk that a sequence belongs to; it may be empty.
    pub(crate) fn chunk(&self, sequence: u64) -> Chunk {
        let first = sequence - sequence % CHUNK_SEQUENCES;
        let never = Earliest::NEVER;
        let empty = Chunk { first, bits: [0; 64], due: never, expires: never, review_from: 0 };
        self.chunks.get(&first).copied().unwrap_or(empty)
    }

    /// Replaces a chunk.
    pub(crate) fn put(&mut self, chunk: Chunk) {
        let before = self.chunk(chunk.first);
        for timer in before.due_timers() {
            self.due.remove(&timer);
        }
        for timer in before.expires.timers(before.first) {
            self.expiring.remove(&timer);
        }
        self.message_count = self.message_count - before.message_count() + chunk.message_count();
        if chunk.message_count() == 0 {
            self.chunks.remove(&chunk.first);
        } else {
            self.due.extend(chunk.due_timers());
            self.expiring.extend(chunk.expires.timers(chunk.first));
            self.chunks.insert(chunk.first, chunk);
        }
    }

    /// The messages of a range, in order.
    pub(crate) fn within(&self, range: RangeInclusive<u64>) -> impl Iterator<Item = u64> {
        let (first, last) = range.into_inner();
        let chunks = self.chunks.range(first - first % CHUNK_SEQUENCES..);
        chunks.flat_map(move |(_, chunk)| chunk.sequences_from(first)).take_while(move |sequence| *sequence <= last)
    }

    /// The chunks that overlap a range, without the messages of that range.
    pub(crate) fn without(&self, range: RangeInclusive<u64>) -> impl Iterator<Item = Chunk> {
        let (first, last) = range.into_inner();
        self.chunks.range(first - first % CHUNK_SEQUENCES..=last).map(move |(_, before)| {
            let mut chunk = *before;
            for at in before.sequences_from(first).take_while(|at| *at <= last) {
                chunk.remove(at);
            }
            chunk
        })
    }

    /// The first sequences of the chunks, by when one of their messages may be due.
    pub(crate) fn due(&self) -> &Timers {
        &self.due
    }

    /// A chunk in which a message may have expired.
    pub(crate) fn first_expired(&self, now: Now) -> Option<Chunk> {
        past(&self.expiring, now).next().map(|(_, first)| self.chunk(first))
    }
}

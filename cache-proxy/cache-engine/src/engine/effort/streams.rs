//! The effort of commands on streams, with the blocked readers that they wake. An entry that is looked up by its ID costs a
//! search through its block.

use super::{BYTES_PER_STEP, Engine, LONG_EFFORT, count};
use crate::commands::streams::{reads::Read, removal::Trim};
use crate::context::Waiter;
use crate::database::Database;
use crate::database_id::DatabaseId;
use crate::engine::stream_read;
use crate::limits::{STREAM_BLOCK_ENTRIES, STREAM_CLAIM_ATTEMPTS};
use crate::stream::{Id, Stream};
use crate::value::Kind;
use resp::{Command, Request, parse_integer};

/// The steps to find, deliver or delete one entry.
const LOOKUP_STEPS: usize = 4;
/// The steps to serve one blocked reader.
const READER_STEPS: usize = 20;
/// Blocks that move in one step when one between them is removed.
const BLOCKS_PER_STEP: usize = 32;

impl Engine {
    pub(super) fn weigh_streams(&self, database: &Database, command: Command, request: &Request<'_>) -> usize {
        if let Some(read) = stream_read(command, request) {
            return self.read_effort(database, &read);
        }
        let key = request.arg(if matches!(command, Command::Xgroup | Command::Xinfo) { 2 } else { 1 });
        let readers = if command.flags().writes() { self.ctx.waiting.count(database.id, key) } else { 0 };
        let woken = readers.saturating_mul(READER_STEPS + request.payload_bytes() / BYTES_PER_STEP);
        let Some(stream) = database.keys().get(key).and_then(|entry| Stream::from_value(&entry.value)) else {
            return woken;
        };
        let each = entry_steps(stream);
        let command_effort = match command {
            Command::Xlen | Command::Xsetid => 0,
            Command::Xack => request.len() * LOOKUP_STEPS,
            Command::Xadd | Command::Xtrim => self.trimmed(stream, command, request),
            Command::Xrange | Command::Xrevrange => {
                count_option(request, 4).map_or(usize::MAX, count).min(ranged(stream, request)) * each
            }
            Command::Xautoclaim => {
                count_option(request, 6)
                    .map_or(100, count)
                    .saturating_mul(STREAM_CLAIM_ATTEMPTS)
                    .min(stream.group_elements())
                    * each
            }
            Command::Xinfo if request.len() > 4 => stream.group_elements() + stream.len() * each,
            Command::Xpending | Command::Xgroup | Command::Xinfo => stream.group_elements() + 10 * each,
            Command::Xdel | Command::Xdelex | Command::Xackdel => {
                (request.len() - 2) * (each + stream.entries().blocks().len() / BLOCKS_PER_STEP)
            }
            _ => request.len() * each,
        };
        let served = match command {
            _ if readers == 0 => 0,
            // A group may be set back to the first entry.
            Command::Xgroup => readers.saturating_mul(stream.len() * each),
            _ => self.claim_effort(self.ctx.waiting.for_key(database.id, key)),
        };
        command_effort.saturating_add(woken).saturating_add(served)
    }

    /// The steps of the blocked readers that get a whole stream, when a command brings it to their key or database.
    pub(super) fn weigh_arrival(&self, database: &Database, command: Command, request: &Request<'_>) -> usize {
        let waiting = &self.ctx.waiting;
        let from = request.arg(1);
        let readers = match command {
            Command::Rename | Command::Renamenx => waiting.count(database.id, request.arg(2)),
            Command::Move => parse_integer(request.arg(2)).map_or(0, |to| waiting.count(DatabaseId(count(to)), from)),
            Command::Copy => waiting.len(),
            Command::Swapdb => return waiting.len().saturating_mul(self.ctx.heaviest),
            _ => return 0,
        };
        let stream = database.keys().get(from).and_then(|entry| Stream::from_value(&entry.value));
        stream
            .map_or(0, |stream| readers.saturating_mul((stream.len() + stream.group_elements()) * entry_steps(stream)))
    }

    /// Whether the next sweep takes long, because blocked consumers have many pending entries to examine.
    pub fn has_much_to_claim(&self) -> bool {
        self.claim_effort(self.ctx.waiting.group_readers()) > LONG_EFFORT
    }

    /// The steps of those blocked clients that examine pending entries whenever they are woken.
    fn claim_effort<'w>(&self, waiters: impl Iterator<Item = &'w Waiter>) -> usize {
        let mut effort = 0_usize;
        for waiter in waiters.filter(|waiter| waiter.is_claiming) {
            let read = stream_read(waiter.command, &waiter.request.borrow());
            let Some((read, database)) = read.zip(self.database(waiter.caller.database)) else { continue };
            effort = effort.saturating_add(READER_STEPS + waiter.keys.len() + self.read_effort(database, &read));
            if effort > LONG_EFFORT {
                break;
            }
        }
        effort
    }

    fn read_effort(&self, database: &Database, read: &Read<'_>) -> usize {
        let cost = read.cost(database, self.ctx.now_ms, LONG_EFFORT / LOOKUP_STEPS);
        cost.elements * LOOKUP_STEPS + cost.reply_bytes / BYTES_PER_STEP
    }

    /// The steps of `MAXLEN` or `MINID`. Whole blocks are dropped at once, unless groups or undo need their entries.
    fn trimmed(&self, stream: &Stream, command: Command, request: &Request<'_>) -> usize {
        let Some(trim) = Trim::from_request(request) else { return 0 };
        let entries = trim.removed(stream, usize::from(command == Command::Xadd));
        let each_block = stream.len().div_ceil(stream.entries().blocks().len().max(1)).max(1);
        if entries == 0 {
            0
        } else if trim.minds_groups() {
            // It passes pending entries on its way to those that it removes.
            let passed = stream.group_elements().saturating_mul(1 + stream.groups().len());
            ((entries + each_block) * entry_steps(stream)).saturating_add(passed)
        } else if self.ctx.journal.is_undoable {
            entries + stream.entries().front_bytes(entries.min(LONG_EFFORT)) / BYTES_PER_STEP
        } else {
            entries / each_block
        }
    }
}

/// Reads the last `COUNT` option among the arguments from `first` on.
fn count_option(request: &Request<'_>, first: usize) -> Option<i64> {
    let mut pairs = request.from(first).zip(request.from(first + 1));
    pairs.rfind(|(word, _)| word.eq_ignore_ascii_case(b"count")).and_then(|(_, n)| parse_integer(n))
}

/// The steps to find and copy an entry, at worst: a request may name the longest one again and again.
fn entry_steps(stream: &Stream) -> usize {
    LOOKUP_STEPS + stream.groups().len() + stream.entries().longest() / BYTES_PER_STEP
}

/// The most entries between the two IDs of a range, whichever comes first.
fn ranged(stream: &Stream, request: &Request<'_>) -> usize {
    let [first, second] = find_blocks(stream, request.arg(2));
    let [third, fourth] = find_blocks(stream, request.arg(3));
    stream.len().min((second.max(fourth) - first.min(third) + 1) * STREAM_BLOCK_ENTRIES)
}

/// Finds the first and last block that may hold the millisecond of a range bound.
fn find_blocks(stream: &Stream, text: &[u8]) -> [usize; 2] {
    let id = Id::parse(text.strip_prefix(b"(").unwrap_or(text), 0);
    let ms = id.map_or(if text == b"-" { 0 } else { u64::MAX }, |id| id.ms);
    let blocks = stream.entries().blocks();
    [0, u64::MAX].map(|sequence| blocks.partition_point(|block| block.last < Id { ms, sequence }))
}

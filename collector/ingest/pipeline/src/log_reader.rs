//! Reads the acknowledged requests of one signal from the write-ahead log, for a destination that they are forwarded to.
//!
//! Always true: each entry of the signal is either returned, in order, or counted as skipped.
//!
//! Start at [`LogReader::read`].

use crate::entry::{IngestEntry, entry_kind};
use crate::entry_map::signal_index;
use crate::request::Format;
use crate::telemetry_log::TelemetryLog;
use basics::TenantId;
use bytes::Bytes;
use codecs::inflate::Coding;
use model::Telemetry;
use std::ops::Range;
use std::sync::Arc;
use wal::{Position, WalError};

/// A request as its sender sent it, or as it was masked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SentRequest {
    /// Its position in the log.
    pub position: u64,
    /// The tenant it belongs to.
    pub tenant: TenantId,
    /// The body's format.
    pub format: Format,
    /// The body's compression.
    pub coding: Coding,
    /// The body as received. Empty when the entry cannot be read.
    pub body: Bytes,
}

impl SentRequest {
    /// True when the entry could not be read, so that there is nothing to send.
    pub fn is_empty(&self) -> bool {
        self.body.is_empty()
    }

    /// Whether a header says how the body is compressed.
    pub fn is_compressed(&self) -> bool {
        self.coding != Coding::Identity
    }
}

/// What one call of [`LogReader::read`] found.
#[derive(Debug)]
pub struct ReadRequests<Request = SentRequest> {
    /// The next requests, oldest first.
    pub requests: Vec<Request>,
    /// Requests before them that were trimmed or are damaged. Where the signal of an entry is unknown, it is counted too.
    pub skipped: u64,
}

/// The position of one destination in the entries of one signal.
pub struct LogReader {
    log: Arc<TelemetryLog>,
    signal: Telemetry,
    /// Its place among the saved positions of all readers.
    slot: usize,
    position: u64,
    /// The number of the signal's entries before `position`. `None` until the replay has come that far.
    entries_before: Option<u64>,
}

impl TelemetryLog {
    /// The positions of the entries that the log holds.
    pub fn kept(&self) -> Range<u64> {
        let stats = self.wal.stats();
        stats.first.0..stats.next.0
    }
}

impl LogReader {
    /// A reader that begins at `position`. The log is kept from there until [`LogReader::release`].
    pub fn new(log: Arc<TelemetryLog>, signal: Telemetry, position: u64) -> LogReader {
        let mut positions = log.positions();
        let slot = positions.readers.len();
        positions.readers.push(position);
        drop(positions);
        LogReader { log, signal, slot, position, entries_before: None }
    }

    /// Every request before this position was handled or counted as skipped.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Requests that wait.
    pub fn lag(&self) -> u64 {
        let positions = self.log.positions();
        let entries = &positions.signals[signal_index(self.signal)].entries;
        entries.entries() - entries.entries_before(self.position)
    }

    /// Whether an entry is still in the log.
    pub fn is_kept(&self, position: u64) -> bool {
        position >= self.log.kept().start
    }

    /// Returns the next requests: at most `count_max`, and about `bytes_max` of the log. They are returned again until
    /// [`LogReader::advance`] is called for them.
    ///
    /// # Errors
    /// When the disk cannot be read.
    pub fn read(&mut self, count_max: usize, bytes_max: usize) -> Result<ReadRequests, WalError> {
        let ReadRequests { requests, skipped } = self.read_entries(count_max, bytes_max)?;
        Ok(ReadRequests {
            requests: requests.into_iter().map(|(position, entry)| read_request(position, entry)).collect(),
            skipped,
        })
    }

    /// Like [`LogReader::read`], with the position and the whole entry of each request.
    pub(crate) fn read_entries(
        &mut self,
        count_max: usize,
        bytes_max: usize,
    ) -> Result<ReadRequests<(u64, Bytes)>, WalError> {
        let mut read = ReadRequests { requests: Vec::new(), skipped: self.skip_trimmed() };
        let Some(Range { start, end }) = self.waiting() else { return Ok(read) };
        let mut reader = self.log.wal.reader(Position(start));
        if !self.is_kept(self.position) {
            // A trim came in between; the next call counts what it took.
            return Ok(read);
        }
        let mut next = start;
        let mut bytes = 0;
        while next < end && read.requests.len() < count_max && bytes < bytes_max {
            match reader.next() {
                Ok(Some(entry)) => {
                    next = entry.position.0 + 1;
                    bytes += entry.body.len();
                    if entry.kind == entry_kind(self.signal) {
                        read.requests.push((entry.position.0, entry.body.into()));
                        if !self.has_next_in_segment(next) {
                            break;
                        }
                    }
                }
                Ok(None) => break,
                // The next call begins at the damage, once the requests before it are handled.
                Err(WalError::Lost { .. }) if !read.requests.is_empty() => break,
                Err(WalError::Lost { first, last, .. }) => {
                    next = last.0 + 1;
                    read.skipped += self.entries_lost(first.0..next);
                    self.move_to(next);
                }
                Err(error) if read.skipped == 0 => return Err(error),
                // The count is handed over first; the next call meets the error again.
                Err(_) => break,
            }
        }
        if read.requests.is_empty() {
            self.move_to(next);
        }
        Ok(read)
    }

    /// Moves behind a request that [`LogReader::read`] returned.
    pub fn advance(&mut self, request: &SentRequest) {
        self.advance_past(request.position);
    }

    pub(crate) fn advance_past(&mut self, position: u64) {
        self.position = position + 1;
        self.entries_before = self.entries_before.map(|count| count + 1);
    }

    /// Says that the reader's position is saved, so that the log need not be kept before it.
    ///
    /// # Errors
    /// When the disk refuses the trim; a later one makes up for it.
    pub fn release(&self) -> Result<(), WalError> {
        let before = std::mem::replace(&mut self.log.positions().readers[self.slot], self.position);
        if self.log.wal.is_same_segment(Position(before), Position(self.position)) { Ok(()) } else { self.log.trim() }
    }

    /// Moves to the oldest entry that the log still has, and returns how many requests that passes over.
    pub fn skip_trimmed(&mut self) -> u64 {
        let first = self.log.kept().start;
        let from = self.position;
        let entries_before = self.entries_before;
        if from >= first {
            self.move_to(from);
            return 0;
        }
        self.move_to(first);
        // What was trimmed before this run is not in the map.
        let unknown = self.log.replay.start.saturating_sub(from);
        unknown + self.entries_before.unwrap_or(0).saturating_sub(entries_before.unwrap_or(0))
    }

    /// The positions that may hold requests to return. Entries of other signals before them are passed over unread.
    fn waiting(&mut self) -> Option<Range<u64>> {
        let positions = self.log.positions();
        let stored = positions.stored;
        let signal_positions = positions.signals[signal_index(self.signal)].entries.first_from(self.position);
        drop(positions);
        // Entries that a replay found damaged belong to no signal, so its stretch of the log is read whole.
        let start =
            if self.position < self.log.replay.end { self.position } else { signal_positions.unwrap_or(stored) };
        self.position = self.position.max(start);
        (self.position < stored).then_some(self.position..stored)
    }

    /// How many of the entries in a damaged range may have been requests of this signal.
    fn entries_lost(&self, lost: Range<u64>) -> u64 {
        let positions = self.log.positions();
        let others = Telemetry::ALL.into_iter().filter(|other| *other != self.signal).map(|other| {
            let entries = &positions.signals[signal_index(other)].entries;
            entries.entries_before(lost.end) - entries.entries_before(lost.start)
        });
        lost.end - lost.start - others.sum::<u64>()
    }

    /// Whether reading on from `position` reaches another request of the signal within the same segment.
    fn has_next_in_segment(&self, position: u64) -> bool {
        let first = self.log.positions().signals[signal_index(self.signal)].entries.first_from(position);
        first
            .is_some_and(|first| first == position || self.log.wal.is_same_segment(Position(position), Position(first)))
    }

    fn move_to(&mut self, position: u64) {
        let positions = self.log.positions();
        let entries = &positions.signals[signal_index(self.signal)].entries;
        self.position = position;
        self.entries_before = (position <= positions.stored).then(|| entries.entries_before(position));
    }
}

fn read_request(position: u64, entry: Bytes) -> SentRequest {
    match IngestEntry::decode(&entry) {
        Ok((IngestEntry { tenant, format, coding, .. }, request)) => {
            SentRequest { position, tenant, format, coding, body: entry.slice_ref(request) }
        }
        Err(_) => SentRequest {
            position,
            tenant: TenantId::DEFAULT,
            format: Format::Protobuf,
            coding: Coding::Identity,
            body: Bytes::new(),
        },
    }
}

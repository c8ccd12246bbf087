//! Reads the acknowledged records of one signal from the write-ahead log, for a store outside this process.
//!
//! Always true:
//! - it yields the records and sequences that the embedded store would hold;
//! - unlike a forwarding destination, it keeps all the log that it has not released, so a full log refuses senders.
//!
//! Start at [`RecordReader::read`].

use super::unpack::{decompress_request, pending_request, unpack_message};
use super::{new_records, take_new_records};
use crate::admission::Ingest;
use crate::decoding::DecodeError;
use crate::entry::IngestEntry;
use crate::error::IngestError;
use crate::limits::{RECORD_READER_STEP_BYTES, RECORD_READER_STEP_ENTRIES};
use crate::log_reader::LogReader;
use crate::record_copies::RecordCopies;
use crate::retries::RequestKey;
use basics::Reservation;
use bytes::Bytes;
use model::Signal;
use parking_lot::Mutex;
use record_store::NewRecords;
use std::borrow::Cow;
use std::collections::VecDeque;
use std::sync::Arc;
use wal::Position;

/// The position of an outside store in the entries of one signal.
pub struct RecordReader {
    ingest: Arc<Ingest>,
    signal: Signal,
    reader: LogReader,
    /// Entries that were read and are not decoded yet, each with its position.
    entries: VecDeque<(u64, Bytes)>,
    copies: Mutex<RecordCopies>,
    released: Option<u64>,
}

/// A request that was read.
#[derive(Debug)]
pub struct ReadRequest {
    /// Its records.
    pub records: NewRecords,
    /// A hash of its signal and its bytes, by which any collector knows a retry. `None` if a second copy would mean further records.
    pub hash: Option<u128>,
}

impl RecordReader {
    /// A reader that begins at `position`. `ingest` is the admission of `signal`.
    pub fn new(ingest: Arc<Ingest>, signal: Signal, position: u64) -> RecordReader {
        let mut copies = RecordCopies::new(ingest.budget().limit_bytes());
        // The store writer saves them, and removes those that are stale.
        if let Some(mut files) = ingest.log().copies_files(signal) {
            files.load(&mut copies, position, u64::MAX);
        }
        RecordReader {
            reader: LogReader::new(ingest.log().clone(), signal.into(), position),
            entries: VecDeque::new(),
            copies: Mutex::new(copies),
            released: None,
            signal,
            ingest,
        }
    }

    /// Every request before this position was returned, or has no records to store.
    pub fn position(&self) -> u64 {
        self.reader.position()
    }

    /// How many acknowledged requests it has not returned. During a replay there may be more.
    pub fn lag(&self) -> u64 {
        self.reader.lag()
    }

    /// The records of the next request; `None` when there is none yet.
    ///
    /// # Errors
    /// When the disk cannot be read, or the memory for ingestion is in use. The next call tries the same request again.
    pub fn read(&mut self) -> Result<Option<ReadRequest>, IngestError> {
        loop {
            if self.entries.is_empty() {
                // The log has counted and reported entries that it has lost.
                self.entries =
                    self.reader.read_entries(RECORD_READER_STEP_ENTRIES, RECORD_READER_STEP_BYTES)?.requests.into();
            }
            let Some((position, entry)) = self.entries.front().cloned() else { return Ok(None) };
            let records = self.decode(position, &entry)?;
            self.entries.pop_front();
            self.reader.advance_past(position);
            if records.is_some() {
                return Ok(records);
            }
        }
    }

    /// Whether [`RecordReader::release`] may free space in the log.
    pub fn is_release_due(&self) -> bool {
        let log = self.ingest.log();
        let position = Position(self.position());
        !log.is_replaying()
            && self.released.is_none_or(|released| !log.wal.is_same_segment(Position(released), position))
    }

    /// Says that all records before its position are durable elsewhere, and that this position is saved.
    ///
    /// # Errors
    /// When the disk refuses the trim; a later one makes up for it.
    pub fn release(&mut self) -> Result<(), IngestError> {
        self.reader.release()?;
        self.ingest.consumer().release(Position(self.position()))?;
        self.released = Some(self.position());
        Ok(())
    }

    /// `None` for a retry of an earlier request, and for an entry that the store writer has reported as unreadable.
    fn decode(&self, position: u64, entry: &Bytes) -> Result<Option<ReadRequest>, IngestError> {
        let Ok((header, request)) = IngestEntry::decode(entry) else { return Ok(None) };
        if header.may_be_duplicate && !self.ingest.log().retries.repeats_within(&(position..position + 1)).is_empty() {
            return Ok(None);
        }
        let budget = self.ingest.budget();
        let signal = self.ingest.signal();
        let refusal = || IngestError::Memory { limit_bytes: budget.limit_bytes() };
        let mut memory: Reservation = budget.try_reserve(0).ok_or_else(refusal)?;
        // The request has fitted once. It must not wait for ever if the budget is smaller now.
        let mut grow = |more: u64| {
            let bytes = memory.bytes().saturating_add(more).min(budget.limit_bytes() / 4);
            memory.try_grow_to(bytes).then_some(()).ok_or_else(refusal)
        };
        grow(header.head_bytes)?;
        let plain = decompress_request(&header, request, &mut grow)?;
        let hash = match plain.as_deref() {
            Ok(plain) if !header.has_untimed => Some(RequestKey::from_entry(&header, signal, plain).hash()),
            _ => None,
        };
        let message: Result<_, DecodeError> = match plain {
            Ok(plain) => unpack_message(&header, signal, plain, &mut grow)?,
            Err(error) => Err(error),
        };
        let message = match message {
            Ok(Cow::Borrowed(message)) => entry.slice_ref(message),
            Ok(Cow::Owned(message)) => message.into(),
            Err(_) => return Ok(None),
        };
        let mut pending = pending_request(&header, signal, position, message);
        pending.reservation = Some(memory);
        let batch = take_new_records(&self.ingest, self.signal, &mut pending, &self.copies);
        Ok(batch.ok().map(|batch| ReadRequest { records: new_records(pending, batch), hash }))
    }
}

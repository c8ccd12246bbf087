//! Reads entries back, in order, each at most once, with every checksum verified.
//!
//! A reader sees what was durable when it was created. Damage is reported once, as [`WalError::Lost`], and reading
//! continues after it. The segments that a reader holds are neither reused nor removed while it lives.

use crate::Position;
use crate::error::WalError;
use crate::format::{BATCH_HEADER_BYTES, BatchHeader, entry_at};
use crate::limits::PAGE_BYTES;
use crate::log::{Segment, SharedLog};
use crate::position_file::{Attempts, RememberedPositions};
use crate::protection::{Protection, is_off};
use crate::scan::{ScanItem, ScanStart, SegmentScan};
use basics::{OpenMode, ignore_error};
use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// One entry as it was appended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadEntry {
    /// Its place in the log.
    pub position: Position,
    /// The kind that it was appended with.
    pub kind: u8,
    /// Its bytes.
    pub body: Vec<u8>,
}

/// Reads the log from one position to what was durable when it was made.
pub struct WalReader {
    shared: Arc<SharedLog>,
    segments: VecDeque<Stretch>,
    /// Entries before this are passed over.
    from: u64,
    /// Sequence after the last entry that was returned or reported lost.
    expected: u64,
    /// Sequence after the last entry to read.
    end: u64,
    current: Option<Current>,
    /// For a replay: how the earlier ones went.
    guard: Option<RememberedPositions>,
    /// The segment that a panic of the replay counts against.
    attempted: Option<u64>,
}

/// A segment as far as it is to be read.
struct Stretch {
    segment: Arc<Segment>,
    durable_bytes: u64,
    /// Sequence where it ends.
    end: u64,
}

struct Current {
    stretch: Stretch,
    scan: SegmentScan,
    batch: Option<Batch>,
}

/// A batch whose entries are being handed out.
struct Batch {
    sequence: u64,
    end: u64,
    at: usize,
    is_single: bool,
}

impl WalReader {
    pub(crate) fn new(shared: Arc<SharedLog>, from: Position, is_guarded: bool) -> WalReader {
        let guard = is_guarded.then(|| shared.position.lock().remembered());
        let state = shared.lock();
        let expected = from.0.max(state.kept_from);
        let mut segments = VecDeque::new();
        let log_end = state.next;
        let mut end = log_end;
        for segment in state.segments.iter().rev() {
            let stretch_end = if is_off(Protection::EndMark) { u64::MAX } else { end };
            if segment.first < stretch_end && stretch_end > expected {
                let durable_bytes = segment.durable_bytes.load(Ordering::Acquire);
                segments.push_front(Stretch { segment: segment.clone(), durable_bytes, end: stretch_end });
            }
            end = end.min(segment.first);
        }
        drop(state);
        WalReader { shared, segments, from: expected, expected, end: log_end, current: None, guard, attempted: None }
    }

    /// True when an earlier replay panicked in a segment that this one has yet to begin. A caller that applies entries in batches
    /// must then apply each before it reads the next, so that another panic counts against the right segment.
    pub fn follows_panic(&self) -> bool {
        self.segments.iter().any(|stretch| self.attempts_at(&stretch.segment).is_some())
    }

    fn attempts_at(&self, segment: &Segment) -> Option<&Attempts> {
        self.guard.as_ref()?.attempts_at(segment.id)
    }

    /// The next entry, or `None` at the end.
    ///
    /// [`WalError::Lost`] names entries that cannot be read; the next call continues after them. Any other error means
    /// that the disk could not be read; the next call tries again.
    #[allow(clippy::should_implement_trait, reason = "an iterator of results would end at the first error")]
    pub fn next(&mut self) -> Result<Option<ReadEntry>, WalError> {
        loop {
            if let Some(current) = self.current.as_mut() {
                if let Some(entry) = current.next_entry() {
                    self.expected = self.expected.max(entry.position.0 + 1);
                    if entry.position.0 >= self.from {
                        return Ok(Some(entry));
                    }
                    continue;
                }
                let end = current.stretch.end;
                match current.scan.next_batch()? {
                    ScanItem::Batch(header) if header.first >= end => self.end_segment()?,
                    ScanItem::Batch(header) => current.batch = Some(Batch::new(&header, end)),
                    ScanItem::Damage { at, from, to } => self.lose(at, from, to.min(end))?,
                    ScanItem::End(_) => self.end_segment()?,
                }
                continue;
            }
            let Some(stretch) = self.segments.front() else { return self.end_of_log().map(|()| None) };
            // A gap: where the entries before this file ended is known, and what should follow is not there.
            if stretch.segment.first > self.expected {
                let from = self.expected;
                let to = stretch.segment.first;
                self.expected = to;
                self.shared.lock().lost.add(from, to);
                self.report(&stretch.segment.path, 0, from, to)?;
                continue;
            }
            self.begin_segment()?;
        }
    }

    /// What should have been read by now and was in no file is lost.
    fn end_of_log(&mut self) -> Result<(), WalError> {
        let from = self.expected;
        let to = self.end;
        if from >= to {
            return Ok(());
        }
        self.expected = to;
        self.shared.lock().lost.add(from, to);
        self.report(&self.shared.settings.dir, 0, from, to)
    }

    fn begin_segment(&mut self) -> Result<(), WalError> {
        let Some(stretch) = self.segments.front() else { return Ok(()) };
        let segment = stretch.segment.clone();
        let end = stretch.end;
        if self.attempts_at(&segment).is_some_and(Attempts::is_given_up) {
            return self.pass_over(&segment, end);
        }
        self.attempted = self.guard.map(|_| segment.id);
        let file = match self.shared.disk.open(&segment.path, OpenMode::Read) {
            Ok(file) => file,
            // The file was removed; retrying would not help.
            Err(error) if error.kind() == io::ErrorKind::NotFound => return self.pass_over(&segment, end),
            Err(error) => return Err(WalError::disk("open", &segment.path)(error)),
        };
        let file_bytes = file.len().map_err(WalError::disk("inspect", &segment.path))?;
        let Some(stretch) = self.segments.pop_front() else { return Ok(()) };
        let start = ScanStart {
            id: segment.id,
            salt: segment.salt,
            end: stretch.durable_bytes.min(file_bytes),
            expected: segment.first,
            chain: Some(segment.chain_seed),
        };
        self.current = Some(Current { scan: SegmentScan::new(file, &segment.path, start), stretch, batch: None });
        Ok(())
    }

    /// Leaves the segment; what should have been in it and was not is lost.
    fn end_segment(&mut self) -> Result<(), WalError> {
        let Some(current) = self.current.take() else { return Ok(()) };
        let end = current.stretch.end;
        if end == u64::MAX || self.expected >= end {
            return Ok(());
        }
        let from = self.expected;
        self.expected = end;
        let at = current.scan.at().min(current.stretch.durable_bytes).max(PAGE_BYTES);
        let segment = &current.stretch.segment;
        self.shared.note_damage(segment, from, end);
        self.report(&segment.path, at, from, end)
    }

    fn lose(&mut self, at: u64, from: u64, to: u64) -> Result<(), WalError> {
        let Some(current) = &self.current else { return Ok(()) };
        let segment = &current.stretch.segment;
        let from = from.max(self.expected);
        self.expected = self.expected.max(to);
        self.shared.note_damage(segment, from, to);
        self.report(&segment.path, at, from, to)
    }

    /// Skips a segment whose entries cannot be read.
    fn pass_over(&mut self, segment: &Segment, end: u64) -> Result<(), WalError> {
        self.segments.pop_front();
        let from = self.expected;
        self.expected = self.expected.max(end);
        self.shared.note_damage(segment, from, end);
        self.report(&segment.path, 0, from, end)
    }

    /// Reports `from..to` as lost, unless none of it was asked for.
    fn report(&self, path: &Path, offset: u64, from: u64, to: u64) -> Result<(), WalError> {
        let first = from.max(self.from);
        if first >= to {
            return Ok(());
        }
        Err(WalError::Lost { path: path.to_path_buf(), offset, first: Position(first), last: Position(to - 1) })
    }
}

impl Drop for WalReader {
    fn drop(&mut self) {
        if let Some(segment_id) = self.attempted
            && std::thread::panicking()
        {
            let noted = self.shared.remember(|remembered| remembered.panicked_in(segment_id));
            ignore_error(noted, "at worst this panic is not counted, and one more attempt is made");
        }
    }
}

impl Batch {
    fn new(header: &BatchHeader, end: u64) -> Batch {
        Batch {
            sequence: header.first,
            end: header.end().min(end),
            at: BATCH_HEADER_BYTES,
            is_single: header.count == 1,
        }
    }
}

impl Current {
    fn next_entry(&mut self) -> Option<ReadEntry> {
        let batch = self.batch.as_mut().filter(|batch| batch.sequence < batch.end)?;
        let index = entry_at(&self.scan.batch, batch.at)?;
        let body_end = index.body_at + index.body_bytes;
        let body = if batch.is_single {
            // The longest entries are alone in their batch; its memory becomes theirs instead of a second copy.
            let mut bytes = std::mem::take(&mut self.scan.batch);
            bytes.truncate(body_end);
            bytes.drain(..index.body_at);
            bytes
        } else {
            self.scan.batch.get(index.body_at..body_end)?.to_vec()
        };
        let entry = ReadEntry { position: Position(batch.sequence), kind: index.kind, body };
        batch.at = body_end;
        batch.sequence += 1;
        Some(entry)
    }
}

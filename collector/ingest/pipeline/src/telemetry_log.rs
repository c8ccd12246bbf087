//! The one write-ahead log of logs, spans and metrics, and the position of each of its consumers.
//!
//! There are two kinds of consumers. A store ([`LogConsumer`](crate::LogConsumer)) needs every entry that it has not sealed. A
//! forwarding destination ([`LogReader`](crate::LogReader)) needs every entry that it has not sent, but only up to a share of the log.
//!
//! Always true:
//! - no entry is trimmed before the store writer has handled it and its store has sealed it. Spans and log records are
//!   counted as series, so their entries also wait for the store of metrics;
//! - a store with nothing to seal holds no part of the log, however long ago its last seal was;
//! - with a bucket, no entry is trimmed before it is published ([`Outbox`](crate::Outbox));
//! - the files of retries and of copies are written before the entries that they describe are trimmed.
//!
//! docs/design/write-path.md#one-write-ahead-log has the alternatives. Start at [`TelemetryLog::trim`].

use crate::entry_map::{EntryMap, signal_index};
use crate::limits::{LAST_SHARE_OF_LOG, READERS_EIGHTHS_OF_LOG};
use crate::log_view::LogView;
use crate::outbox::OutboxState;
use crate::record_copies::{CopiesFiles, Deletes, RecordCopies};
use crate::retries::{Retries, RetriesFile};
use crate::store_queue::StoreQueue;
use basics::{Clock, Disk, error_chain};
use model::{Signal, Telemetry};
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use wal::limits::PAGE_BYTES;
use wal::{Position, Wal, WalError};

/// The write-ahead log of all telemetry, with the queue that leads from it to the stores.
pub struct TelemetryLog {
    pub(crate) wal: Wal,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) queue: StoreQueue,
    pub(crate) retries: Retries,
    /// The entries that the log held when it was opened.
    pub(crate) replay: Range<u64>,
    pub(crate) outbox: OnceLock<Arc<OutboxState>>,
    retries_file: Option<RetriesFile>,
    /// Where the files of copies are.
    data_dir: Option<(Arc<dyn Disk>, PathBuf)>,
    /// The tables of the store writer that are saved at each trim.
    saved_copies: Mutex<Vec<SavedCopies>>,
    deletes: Mutex<BTreeMap<Signal, Deletes>>,
    positions: Mutex<Positions>,
    /// The position that the retries file was last written for. Its lock also serialises trims.
    retries_saved: Mutex<u64>,
    is_stopping: AtomicBool,
}

struct SavedCopies {
    signal: Signal,
    table: Arc<Mutex<RecordCopies>>,
    files: CopiesFiles,
}

/// How far the replay after a start has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReplayProgress {
    /// True until the last entry is stored.
    pub is_replaying: bool,
    /// Entries read so far.
    pub replayed_entries: u64,
    /// Entries to read in all.
    pub entries: u64,
}

/// Where each consumer stands.
#[derive(Debug, Default)]
pub(crate) struct Positions {
    /// The store writer has handled every entry before this position.
    pub(crate) stored: u64,
    pub(crate) signals: [SignalPositions; Telemetry::ALL.len()],
    /// The position that each reader has saved.
    pub(crate) readers: Vec<u64>,
}

/// Where the store of one signal stands.
#[derive(Debug, Default)]
pub(crate) struct SignalPositions {
    pub(crate) entries: EntryMap,
    /// The records of every entry before this position are in parts.
    pub(crate) sealed: u64,
    /// The position behind the last entry that added something to the store.
    appended: u64,
    /// For metrics: from the oldest entry of another signal whose counts may be unsealed, to the position behind the last.
    counted: Range<u64>,
    /// Since when its few unsealed entries have kept many sealed ones of other signals on disk.
    pub(crate) pinning_since: Option<Duration>,
}

/// An entry that the store writer is done with.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HandledEntry {
    pub(crate) signal: Telemetry,
    pub(crate) position: u64,
    /// The length of its body.
    pub(crate) bytes: u64,
    /// False for an entry that was sealed already, repeats another one or cannot be read.
    pub(crate) is_appended: bool,
    /// Its spans or log records were counted as series.
    pub(crate) is_counted: bool,
}

impl SignalPositions {
    /// The oldest entry whose records exist only in the log and in memory.
    fn oldest_own(&self) -> Option<u64> {
        (self.appended > self.sealed).then(|| self.entries.first_from(self.sealed).unwrap_or(self.sealed))
    }

    /// The oldest entry whose counts do.
    pub(crate) fn oldest_counted(&self) -> Option<u64> {
        (self.counted.end > self.sealed).then(|| self.counted.start.max(self.sealed))
    }

    /// The older of the two.
    pub(crate) fn oldest_unsealed(&self) -> Option<u64> {
        self.oldest_own().into_iter().chain(self.oldest_counted()).min()
    }

    /// The disk space of the entries that are not sealed.
    pub(crate) fn unsealed_bytes(&self) -> u64 {
        self.oldest_own().map_or(0, |oldest| self.entries.bytes_from(oldest))
    }
}

impl Positions {
    /// The stores need nothing before this position.
    pub(crate) fn released(&self) -> u64 {
        // Only a seal frees entries, so one that this program cannot read stays until newer ones are in parts.
        let newest_seal = self.signals.iter().map(|signal| signal.sealed).max().unwrap_or(0);
        let unsealed = self.signals.iter().filter_map(SignalPositions::oldest_unsealed);
        unsealed.fold(self.stored.min(newest_seal), u64::min)
    }
}

impl TelemetryLog {
    /// Takes over a log that was just opened. Its entries wait for [`StoreWriter::replay`](crate::StoreWriter::replay).
    pub fn new(wal: Wal, clock: Arc<dyn Clock>) -> TelemetryLog {
        let stats = wal.stats();
        let replay = stats.first.0..stats.next.0;
        let retries = Retries::default();
        retries.set_replaying(!replay.is_empty());
        TelemetryLog {
            wal,
            clock,
            queue: StoreQueue::default(),
            retries,
            positions: Mutex::new(Positions { stored: replay.start, ..Positions::default() }),
            retries_saved: Mutex::new(replay.start),
            replay,
            outbox: OnceLock::new(),
            retries_file: None,
            data_dir: None,
            saved_copies: Mutex::default(),
            deletes: Mutex::default(),
            is_stopping: AtomicBool::new(false),
        }
    }

    /// Recognises retries and copies of records across a restart, by files in `dir`. An unreadable file is logged and replaced.
    pub fn remembering_retries(mut self, disk: Arc<dyn Disk>, dir: &Path) -> TelemetryLog {
        self.data_dir = Some((disk.clone(), dir.to_path_buf()));
        for signal in [Signal::Logs, Signal::Spans] {
            match Deletes::read(&*disk, dir, signal) {
                Ok(deletes) => drop(self.deletes.get_mut().insert(signal, deletes)),
                Err(error) => tracing::warn!(error = %error_chain(&error), "deleted records may count as copies"),
            }
        }
        let file = RetriesFile::in_dir(disk, dir);
        if let Err(error) = file.load(&self.retries) {
            tracing::warn!(error = %error_chain(&error), "retries of requests from before the restart may be stored twice");
        }
        self.retries_file = Some(file);
        self
    }

    /// Notes that records are about to be deleted, so that they are stored if they are sent again.
    pub fn note_delete(&self, signal: Signal) {
        // The store writer waits for the file, so it handles no later entry without knowing of the delete.
        let mut all = self.deletes.lock();
        let deletes = all.entry(signal).or_default();
        deletes.add(self.wal.stats().next.0);
        if let Some((disk, dir)) = &self.data_dir
            && let Err(error) = deletes.write(&**disk, dir, signal)
        {
            tracing::warn!(error = %error_chain(&error), "after a restart, deleted records may count as copies");
        }
    }

    /// See [`Deletes::last_before`].
    pub(crate) fn last_delete_before(&self, signal: Signal, position: u64) -> u64 {
        self.deletes.lock().get(&signal).map_or(0, |deletes| deletes.last_before(position))
    }

    /// The files of a signal's copies, if there is a data directory.
    pub(crate) fn copies_files(&self, signal: Signal) -> Option<CopiesFiles> {
        let (disk, dir) = self.data_dir.as_ref()?;
        Some(CopiesFiles::in_dir(disk.clone(), dir, signal))
    }

    /// Saves a table from now on. `files` must have been loaded into it.
    pub(crate) fn keep_saving(&self, signal: Signal, table: Arc<Mutex<RecordCopies>>, files: CopiesFiles) {
        self.saved_copies.lock().push(SavedCopies { signal, table, files });
    }

    /// Figures of the log.
    pub fn view(&self) -> LogView {
        LogView::from_stats(self.wal.stats())
    }

    /// True until the entries of the previous run are stored again.
    pub fn is_replaying(&self) -> bool {
        self.retries.is_replaying()
    }

    /// How far the replay has come.
    pub fn replay_progress(&self) -> ReplayProgress {
        let is_replaying = self.is_replaying();
        let Range { start, end } = self.replay.clone();
        ReplayProgress { is_replaying, replayed_entries: self.stored().min(end) - start, entries: end - start }
    }

    /// Acknowledged requests that wait for the store writer.
    pub fn queued_requests(&self) -> usize {
        self.queue.len()
    }

    /// Refuses further requests; those admitted already are finished.
    pub fn stop_admission(&self) {
        self.is_stopping.store(true, Ordering::Release);
    }

    /// Ends the log's threads once the entries that wait are written.
    pub fn close(&self) {
        self.stop_admission();
        self.wal.close();
    }

    /// Ends [`StoreWriter::run`](crate::StoreWriter::run) once everything acknowledged is stored. Call after the log's writer has ended.
    pub fn close_queue(&self) {
        self.queue.close();
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::Acquire)
    }

    /// The store writer has handled every entry before this position.
    pub fn stored(&self) -> u64 {
        self.positions().stored
    }

    /// Records that the store writer has handled these entries, which are in order, and everything else before `next`.
    pub(crate) fn note_stored(&self, entries: &[HandledEntry], next: u64) {
        let mut positions = self.positions();
        for entry in entries {
            let signal = &mut positions.signals[signal_index(entry.signal)];
            // An entry that is synced alone takes whole pages.
            signal.entries.add(entry.position, entry.bytes.next_multiple_of(PAGE_BYTES));
            if entry.is_appended {
                signal.appended = entry.position + 1;
            }
            if entry.is_counted {
                let SignalPositions { counted, sealed, .. } = &mut positions.signals[signal_index(Telemetry::Metrics)];
                *counted = if counted.end > *sealed { counted.start } else { entry.position }..entry.position + 1;
            }
        }
        positions.stored = positions.stored.max(next);
        drop(positions);
        if let Some(outbox) = self.outbox.get() {
            outbox.note_stored();
        }
    }

    /// Keeps the last part of a nearly full log for the other signals: refuses the signal whose store prevents the trim,
    /// and one whose unpublished entries take over half of the log. A seal does not free those.
    pub(crate) fn check_share(&self, signal: Telemetry) -> Result<(), WalError> {
        let wal::WalStats { used_bytes, limit_bytes, .. } = self.wal.stats();
        if used_bytes < limit_bytes - limit_bytes / LAST_SHARE_OF_LOG {
            return Ok(());
        }
        let published = self.outbox.get().map(|outbox| outbox.published());
        let positions = self.positions();
        let entries = &positions.signals[signal_index(signal)].entries;
        let has_filled_outbox = published.is_some_and(|published| entries.bytes_from(published) > limit_bytes / 2);
        let oldest = positions.signals.each_ref().map(SignalPositions::oldest_own);
        let is_oldest = oldest[signal_index(signal)]
            .is_some_and(|position| oldest.iter().flatten().all(|other| position <= *other));
        if is_oldest || has_filled_outbox { Err(WalError::Full { used_bytes, limit_bytes }) } else { Ok(()) }
    }

    /// Frees what no consumer needs. Readers that are too far behind lose their oldest entries.
    pub(crate) fn trim(&self) -> Result<(), WalError> {
        let mut retries_saved = self.retries_saved.lock();
        let (released, slowest_reader) = {
            let positions = self.positions();
            (positions.released(), positions.readers.iter().copied().min())
        };
        let released = self.outbox.get().map_or(released, |outbox| released.min(outbox.published()));
        if released > *retries_saved {
            *retries_saved = released;
            self.save_retries(released);
        }
        self.save_copies();
        let readers_bytes = self.wal.stats().limit_bytes / 8 * READERS_EIGHTHS_OF_LOG;
        let read = slowest_reader.map_or(u64::MAX, |slowest| slowest.max(self.wal.first_within(readers_bytes).0));
        let before = released.min(read);
        self.wal.trim(Position(before))?;
        for signal in &mut self.positions().signals {
            signal.entries.forget_before(before);
        }
        Ok(())
    }

    fn save_retries(&self, released: u64) {
        let Some(file) = &self.retries_file else { return };
        if let Err(error) = file.save(&self.retries, released, self.clock.now()) {
            // The log is trimmed anyway: a full log would refuse every sender.
            let error = error_chain(&error);
            tracing::warn!(error, "cannot save the recent requests; a retry after a restart may be stored twice");
        }
    }

    fn save_copies(&self) {
        for SavedCopies { signal, table, files } in self.saved_copies.lock().iter_mut() {
            let sealed = self.positions().signals[signal_index((*signal).into())].sealed;
            if let Err(error) = files.save(table, sealed) {
                let error = error_chain(&error);
                tracing::warn!(error, "cannot save the ids of recent records; a copy after a restart may be stored");
            }
        }
    }

    /// True if entries are forwarded, or published to a bucket.
    pub(crate) fn has_remote_readers(&self) -> bool {
        self.outbox.get().is_some() || !self.positions().readers.is_empty()
    }

    pub(crate) fn positions(&self) -> MutexGuard<'_, Positions> {
        self.positions.lock()
    }
}

#[cfg(test)]
mod tests;

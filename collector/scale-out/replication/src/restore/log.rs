//! Builds a write-ahead log from log objects. A position without an entry gets a blank one, because such a log has no gaps.

use super::Adoption;
use crate::format::{FormatError, LogObject};
use crate::limits::{BLANK_ENTRIES_MAX, LOG_OBJECTS_AT_ONCE};
use crate::published::{LogEnd, ReadError, read_log};
use crate::publisher::PublishError;
use futures_util::{Stream, StreamExt, stream};
use parking_lot::Mutex;
use pipeline::{WAL_DIR, blank_entry};
use std::sync::Arc;
use wal::{NewEntry, Position, Step, Wal, WalError, WalSettings, WalWriter};

/// A log that this thread alone writes.
struct NewLog {
    wal: Wal,
    writer: WalWriter,
    next: u64,
    failure: Arc<Mutex<Option<WalError>>>,
}

/// Returns the number of entries that were restored, and of log objects that could not be read.
pub(super) async fn restore(adoption: &Adoption<'_>, end: &LogEnd) -> Result<(u64, u64), PublishError> {
    let state = &end.state;
    let reached = state.stores.iter().map(|store| store.manifest.reached()).fold(end.last.positions.end, u64::max);
    let mut log = NewLog::begin(adoption, state.first_position.clamp(1, reached.max(1)))?;
    let blank = blank_entry(end.last.written_at);
    let mut blanks_left = BLANK_ENTRIES_MAX;
    let mut objects = objects(adoption, end);
    let mut restored = 0;
    let mut lost = 0;
    while let Some(object) = objects.next().await {
        let entries = match object {
            Err(ReadError::Format { .. } | ReadError::Missing { .. }) if adoption.is_forced => {
                lost += 1;
                continue;
            }
            object => object.map_err(|error| refusal(adoption, error))?.entries,
        };
        for entry in entries {
            if entry.position >= log.next {
                fill_gap(adoption, end, &blank, &mut blanks_left, &mut log, entry.position)?;
                log.append(NewEntry { kind: entry.kind, slices: vec![entry.body] })?;
                restored += 1;
            }
        }
        log.flush()?;
    }
    fill_gap(adoption, end, &blank, &mut blanks_left, &mut log, reached)?;
    log.wal.close();
    log.flush()?;
    Ok((restored, lost))
}

/// Appends blank entries up to `position`. A gap larger than `blanks_left` is reported as damage.
fn fill_gap(
    adoption: &Adoption<'_>,
    end: &LogEnd,
    blank: &NewEntry,
    blanks_left: &mut u64,
    log: &mut NewLog,
    position: u64,
) -> Result<(), PublishError> {
    *blanks_left = blanks_left.checked_sub(position.saturating_sub(log.next)).ok_or_else(|| {
        let source = FormatError::Damaged("its positions are far beyond those of the log objects".to_owned());
        ReadError::Format { key: adoption.folder.state(end.last.state), source }
    })?;
    (log.next..position).try_for_each(|_| log.append(blank.clone())).map_err(PublishError::from)
}

/// Reads all log objects that a restore needs, and keeps none.
pub(super) async fn check(adoption: &Adoption<'_>, end: &LogEnd) -> Result<(), PublishError> {
    let mut objects = objects(adoption, end);
    while let Some(object) = objects.next().await {
        object.map_err(|error| refusal(adoption, error))?;
    }
    Ok(())
}

/// The log objects that the state in force needs, without the last.
fn objects<'a>(adoption: &Adoption<'a>, end: &LogEnd) -> impl Stream<Item = Result<LogObject, ReadError>> + use<'a> {
    let bucket = adoption.bucket;
    let folder = adoption.folder;
    stream::iter(end.state.first_log..end.number)
        .map(move |number| async move {
            read_log(bucket, folder, number).await?.ok_or_else(|| ReadError::Missing { key: folder.log(number) })
        })
        .buffered(LOG_OBJECTS_AT_ONCE)
}

fn refusal(adoption: &Adoption<'_>, error: ReadError) -> PublishError {
    match error {
        ReadError::Format { .. } | ReadError::Missing { .. } => {
            PublishError::Unreadable { name: adoption.folder.name().to_string(), source: Box::new(error) }
        }
        other => other.into(),
    }
}

impl NewLog {
    fn begin(adoption: &Adoption<'_>, next: u64) -> Result<NewLog, WalError> {
        let dir = adoption.dir.join(WAL_DIR);
        wal::begin_at(adoption.disk, &dir, Position(next))?;
        // All of it was acknowledged, so no budget applies.
        let reserve_bytes = basics::DiskFloor::TELEMETRY_FILES.0;
        let settings = WalSettings { budget_bytes: u64::MAX / 2, reserve_bytes, ..WalSettings::new(dir) };
        let wal::OpenedLog { wal, writer, .. } =
            wal::open(adoption.disk.clone(), settings, service::clock::random_u64())?;
        Ok(NewLog { wal, writer, next, failure: Arc::default() })
    }

    fn append(&mut self, entry: NewEntry) -> Result<(), WalError> {
        let failure = self.failure.clone();
        let done = move |written: Result<Position, WalError>| {
            if let Err(error) = written {
                *failure.lock() = Some(error);
            }
        };
        match self.wal.append(entry.clone(), Box::new(done.clone())) {
            Err(WalError::Busy { .. }) => self.flush().and_then(|()| self.wal.append(entry, Box::new(done)))?,
            appended => appended?,
        }
        self.next += 1;
        Ok(())
    }

    /// Writes what waits. An entry that fails would shift all later ones, so it ends the restore.
    fn flush(&mut self) -> Result<(), WalError> {
        let step = std::iter::repeat_with(|| self.writer.step()).find(|step| *step != Step::Worked);
        match self.failure.lock().take() {
            Some(error) => Err(error),
            None if step == Some(Step::Failed) => Err(WalError::ReadOnly),
            None => Ok(()),
        }
    }
}

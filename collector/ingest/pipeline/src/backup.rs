//! Backs up the data directory of a running process, with everything that was acknowledged before the backup began.
//!
//! All acknowledged data is first sealed into parts, whose files never change. The backup therefore consists of hard
//! links to them, a manifest, the tenants, and an empty write-ahead log that begins where the parts end. No log entry
//! is copied: the log holds requests as they were received, before secrets are redacted.
//!
//! Always true:
//! - a backup gets its name only when it is complete and durable;
//! - the log of a backup begins after the position of every record in it, so that a later record is never mistaken for
//!   one that was already stored or deleted.
//!
//! Not done here: waiting, which needs a clock. The caller gets a [`DataBackup::target`], waits until
//! [`DataBackup::has_stored`], then calls [`DataBackup::write`].

use crate::collector_id::COLLECTOR_ID_FILE;
use crate::telemetry_log::TelemetryLog;
use basics::{Disk, ErrorClass, OpenMode, ignore_error};
use engine::SealReport;
use live_series::LiveSeries;
use metric_store::{MetricStore, MetricStoreError};
use parking_lot::Mutex;
use record_store::{RecordStore, StoreError};
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use wal::{Position, WalError};

/// Backups are made inside the data directory, because hard links need the same file system.
pub const BACKUPS_DIR: &str = "backups";
/// The directory of the write-ahead log, relative to the data directory.
pub const WAL_DIR: &str = "wal";
/// The file that says that the data directory has published to a bucket, which may hold evicted parts.
pub const PUBLISHED_FILE: &str = "published";
/// The file in which the data directory remembers its retention.
pub const RETENTION_FILE: &str = "retention";
/// The file with the time by which data expires.
const EXPIRY_CLOCK_FILE: &str = "expiry-clock";
const TENANTS_FILE: &str = "tenants";
/// What people have saved through the API, which owns these files.
const API_FILES: [&str; 9] = [
    "views",
    "dashboards",
    "silences",
    "saved-rules",
    "slos",
    "incidents",
    "incident-history",
    "exception-states",
    "ingestion-rules",
];
/// The name of a backup in progress.
const UNFINISHED: &str = "unfinished";

/// Makes backups of one data directory, one at a time.
pub struct DataBackup {
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    log: Arc<TelemetryLog>,
    signals: Vec<RecordBackupSource>,
    metrics: MetricBackupSource,
    turn: Mutex<()>,
}

/// The store of logs or spans, and its directory.
pub struct RecordBackupSource {
    /// The store.
    pub store: Arc<RecordStore>,
    /// Its directory, relative to the data directory.
    pub store_dir: &'static str,
}

/// The stores of metrics, and their directory.
pub struct MetricBackupSource {
    /// The newest values.
    pub fleet: Arc<LiveSeries>,
    /// The history, with a file of the newest values.
    pub history: Arc<MetricStore>,
    /// Its directory, relative to the data directory.
    pub store_dir: &'static str,
}

/// The log position after everything that had been acknowledged at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupTarget(u64);

/// What a backup holds, over all signals.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct BackedUp {
    /// Parts, those in quarantine included.
    pub parts: u64,
    /// Records in them.
    pub records: u64,
    /// Bytes of their files.
    pub file_bytes: u64,
}

/// Why a backup failed.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// Another backup is in progress.
    #[error("another backup is in progress; try again when it has finished")]
    Busy,
    /// The records from before a restart are not in the store yet.
    #[error("the write-ahead log is still being replayed after a restart; try again later")]
    Replaying,
    /// A backup with that name exists.
    #[error("a backup named {name} already exists")]
    NameTaken {
        /// The name.
        name: String,
    },
    /// Metrics could not be written.
    #[error("cannot write the metrics")]
    Metrics(#[from] MetricStoreError),
    /// The store could not be copied.
    #[error("cannot copy a store")]
    Store(#[from] StoreError),
    /// The log of the backup could not be created.
    #[error("cannot create the backup's write-ahead log")]
    Log(#[from] WalError),
    /// A disk operation failed.
    #[error("cannot {action} {}", path.display())]
    Disk {
        /// What was attempted.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
}

impl BackupError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            BackupError::Busy | BackupError::Replaying => ErrorClass::Overloaded,
            BackupError::NameTaken { .. } => ErrorClass::Invalid,
            BackupError::Metrics(error) => error.class(),
            BackupError::Store(error) => error.class(),
            BackupError::Log(error) => error.class(),
            BackupError::Disk { .. } => ErrorClass::Unavailable,
        }
    }

    fn disk(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> BackupError + use<> {
        let path = path.to_path_buf();
        move |source| BackupError::Disk { action, path, source }
    }
}

impl DataBackup {
    /// Prepares backups of this data directory.
    pub fn new(
        disk: Arc<dyn Disk>,
        data_dir: PathBuf,
        log: Arc<TelemetryLog>,
        signals: Vec<RecordBackupSource>,
        metrics: MetricBackupSource,
    ) -> DataBackup {
        DataBackup { disk, data_dir, log, signals, metrics, turn: Mutex::new(()) }
    }

    /// Everything that was acknowledged so far.
    pub fn target(&self) -> BackupTarget {
        BackupTarget(self.log.kept().end)
    }

    /// True when everything before a target is in the stores.
    pub fn has_stored(&self, target: &BackupTarget) -> bool {
        !self.log.is_replaying() && self.log.stored() >= target.0
    }

    /// Writes the backup `backups/NAME` in the data directory, with everything before `target`, which must be in the
    /// stores. Blocks while it seals and links the files. After an error there is no backup.
    pub fn write(&self, name: &str, target: &BackupTarget) -> Result<BackedUp, BackupError> {
        let _turn = self.turn.try_lock().ok_or(BackupError::Busy)?;
        if self.log.is_replaying() {
            return Err(BackupError::Replaying);
        }
        let DataBackup { disk, data_dir, .. } = self;
        let backups = data_dir.join(BACKUPS_DIR);
        disk.create_dir_all(&backups).map_err(BackupError::disk("create", &backups))?;
        disk.sync_dir(data_dir).map_err(BackupError::disk("sync", data_dir))?;
        let listing = disk.list(&backups).map_err(BackupError::disk("list", &backups))?;
        if listing.iter().any(|entry| entry.name == name) {
            return Err(BackupError::NameTaken { name: name.to_owned() });
        }
        let unfinished = backups.join(UNFINISHED);
        if listing.iter().any(|entry| entry.name == UNFINISHED) {
            disk.remove_dir_all(&unfinished).map_err(BackupError::disk("remove", &unfinished))?;
        }
        let made = self.write_into(&unfinished, target);
        let made = made.and_then(|made| {
            let whole = backups.join(name);
            disk.rename(&unfinished, &whole).map_err(BackupError::disk("rename", &unfinished))?;
            disk.sync_dir(&backups).map_err(BackupError::disk("sync", &backups))?;
            Ok(made)
        });
        if made.is_err() {
            ignore_error(disk.remove_dir_all(&unfinished), "the next backup removes it first");
        }
        made
    }

    fn write_into(&self, dir: &Path, target: &BackupTarget) -> Result<BackedUp, BackupError> {
        let DataBackup { disk, data_dir, signals, metrics, .. } = self;
        let mut copies = Vec::new();
        for RecordBackupSource { store, store_dir } in signals {
            store.seal_all()?;
            copies.push(store.backup(&dir.join(store_dir))?);
        }
        seal_metrics(&metrics.fleet, &metrics.history)?;
        copies.push(metrics.history.backup(&dir.join(metrics.store_dir))?);
        let reached = copies.iter().map(|copy| copy.reached).fold(target.0, u64::max);
        let wal_dir = dir.join(WAL_DIR);
        wal::begin_at(disk, &wal_dir, Position(reached))?;
        disk.sync_dir(&wal_dir).map_err(BackupError::disk("sync", &wal_dir))?;
        let all = BackedUp {
            parts: copies.iter().map(|copy| copy.parts).sum(),
            records: copies.iter().map(|copy| copy.records).sum(),
            file_bytes: copies.iter().map(|copy| copy.file_bytes).sum(),
        };
        // Copied after the parts, so that the tenants of all parts are included.
        let state_files = [TENANTS_FILE, PUBLISHED_FILE, COLLECTOR_ID_FILE, RETENTION_FILE, EXPIRY_CLOCK_FILE];
        for name in state_files.into_iter().chain(API_FILES) {
            copy_when_there(&**disk, &data_dir.join(name), &dir.join(name))?;
        }
        disk.sync_dir(dir).map_err(BackupError::disk("sync", dir))?;
        Ok(all)
    }
}

/// Seals all samples so far into parts, and the newest values into the file beside them. `None` when there was nothing
/// to seal.
///
/// # Errors
/// When the disk fails; nothing has changed then.
pub fn seal_metrics(fleet: &LiveSeries, history: &MetricStore) -> Result<Option<SealReport>, MetricStoreError> {
    // First finish a seal that failed earlier.
    let before = history.seal()?;
    fleet.freeze(|next, newest| history.freeze(next, newest));
    Ok(history.seal()?.or(before))
}

/// Copies a small state file.
fn copy_when_there(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), BackupError> {
    let source = match disk.open(from, OpenMode::Read) {
        Ok(source) => source,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(BackupError::disk("open", from)(error)),
    };
    let length = source.len().map_err(BackupError::disk("measure", from))?;
    let mut bytes = vec![0; usize::try_from(length).unwrap_or(usize::MAX)];
    source.read_exact_at(&mut bytes, 0).map_err(BackupError::disk("read", from))?;
    let copy = disk.open(to, OpenMode::CreateNew).map_err(BackupError::disk("create", to))?;
    copy.write_all_at(&mut [IoSlice::new(&bytes)], 0).map_err(BackupError::disk("write", to))?;
    copy.sync_all().map_err(BackupError::disk("sync", to))
}

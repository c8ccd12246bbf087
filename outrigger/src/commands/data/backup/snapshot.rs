//! The files of one service, which do not change while a backup reads them.
//!
//! A stopped service is locked, and its own files are read. The files of a running one are first copied within its directory,
//! where hard links make that quick: the collector does so itself on request, and a bridge pauses its maintenance for us.
//!
//! Start at [`Snapshot::for_collector`] and [`Snapshot::for_bridge`].

use super::BackupArgs;
use crate::client::api::{ApiClient, decode};
use crate::commands::data::files::{self, Entry};
use crate::failure::Failure;
use api_types::backup::Backup;
use basics::{Disk, OsDisk, error_chain};
use serde_json::json;
use service::{DataLock, DataLockError, MaintenanceLock};
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The write-ahead log of a bridge, and the file that each checkpoint of the queue replaces.
const WAL: &str = "wal";
const STATE: &str = "state";

/// The files of one service. Dropping it releases the service's lock, or removes the temporary copy.
pub(super) struct Snapshot {
    dir: PathBuf,
    /// The service's folder in a data directory; empty for the collector.
    folder: &'static str,
    is_temporary: bool,
    _lock: DataLock,
}

impl Snapshot {
    pub(super) async fn for_collector(data_dir: &Path, args: &BackupArgs) -> Result<Snapshot, Failure> {
        // Only an explicit `--url` rules out a stopped collector; the variable may be meant for other calls.
        if args.connection.url.is_none()
            && let Some(stopped) = Snapshot::for_stopped(data_dir.to_owned(), "")?
        {
            return Ok(stopped);
        }
        let snapshot = Snapshot::temporary(data_dir.join(files::BACKUPS).join("copying"), "")?;
        let connection = match args.data_dir {
            Some(_) if args.config.config.is_none() => args.connection.resolve(),
            _ => args.connection.resolve_for(&crate::config::load(&args.config)?.config),
        };
        let url = &connection.url;
        let backup: Backup =
            ApiClient::from_connection(&connection, "/api/v1/backup")?.post(&json!({}), "").await.and_then(decode)?;
        let made = Some(Path::new(&backup.directory)).filter(|path| files::is_inside(path)).ok_or_else(|| {
            Failure::unavailable(format!("{url} did not return the location of the backup; is it a collector?"))
        })?;
        let dir = data_dir.join(made);
        if !dir.is_dir() {
            return Err(Failure::usage(format!(
                "the process at {url} made a backup in its own data directory, which is not {}; pass the right \
                 directory with --data-dir or the right process with --url, and delete {} there",
                data_dir.display(),
                made.display()
            )));
        }
        move_contents(&dir, &snapshot.dir).map_err(|error| cannot_back_up(data_dir, &error))?;
        let copied = crate::server::data_version::copy(&OsDisk, data_dir, &snapshot.dir);
        basics::ignore_error(
            copied,
            "a backup without the file is complete, and each of its files has its own version",
        );
        Ok(snapshot)
    }

    pub(super) fn for_bridge(data_dir: &Path, folder: &'static str) -> Result<Snapshot, Failure> {
        let live = data_dir.join(folder);
        if let Some(stopped) = Snapshot::for_stopped(live.clone(), folder)? {
            return Ok(stopped);
        }
        let snapshot = Snapshot::temporary(live.join(files::BACKUPS), folder)?;
        let maintenance = MaintenanceLock::open(&live).map_err(|error| Failure::new(error.class(), &error))?;
        let _paused = maintenance.hold();
        copy_running(&live, folder, &snapshot.dir).map_err(|error| cannot_back_up(&live, &error))?;
        Ok(snapshot)
    }

    /// Locks the folder for a temporary copy, and removes what an interrupted backup has left there.
    fn temporary(dir: PathBuf, folder: &'static str) -> Result<Snapshot, Failure> {
        let lock = DataLock::take(&dir).map_err(|error| match error {
            DataLockError::InUse { owner, .. } => {
                Failure::unavailable(format!("{owner} is making a backup; try again when it is done"))
            }
            error => Failure::new(error.class(), &error),
        })?;
        files::remove_all_but_lock(&dir)
            .map_err(|error| Failure::unavailable(format!("cannot empty {}: {error}", dir.display())))?;
        Ok(Snapshot { dir, folder, is_temporary: true, _lock: lock })
    }

    /// `None` if the service is running.
    fn for_stopped(dir: PathBuf, folder: &'static str) -> Result<Option<Snapshot>, Failure> {
        match DataLock::take(&dir) {
            Ok(lock) => Ok(Some(Snapshot { dir, folder, is_temporary: false, _lock: lock })),
            Err(DataLockError::InUse { .. }) => Ok(None),
            Err(error) => Err(Failure::new(error.class(), &error)),
        }
    }

    pub(super) fn dir(&self) -> &Path {
        &self.dir
    }

    /// Its folders and files, named as in a data directory.
    pub(super) fn entries(&self) -> io::Result<Vec<Entry>> {
        let mut entries = files::list(&self.dir, Path::new(self.folder), &files::BRIDGE_FOLDERS)?;
        for entry in &mut entries {
            entry.may_link |= self.is_temporary;
        }
        Ok(entries)
    }
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        if self.is_temporary {
            basics::ignore_error(fs::remove_dir_all(&self.dir), "it only takes space, and no backup includes it");
        }
    }
}

fn cannot_back_up(dir: &Path, error: &io::Error) -> Failure {
    Failure::unavailable(format!("cannot back up {}: {error}", dir.display()))
}

fn move_contents(from: &Path, to: &Path) -> io::Result<()> {
    for name in &files::names(from)? {
        fs::rename(from.join(name), to.join(name))?;
    }
    fs::remove_dir(from)
}

/// Copies the files of a bridge whose maintenance is paused. The log comes last, because the other files may rely on its end.
fn copy_running(live: &Path, folder: &str, to: &Path) -> io::Result<()> {
    // While it is open, its inode is not reused.
    let state = File::open(live.join(STATE)).ok();
    files::copy_all(&files::list(live, Path::new(""), &[WAL])?, to)?;
    if live.join(WAL).is_dir() {
        let disk: Arc<dyn Disk> = Arc::new(OsDisk);
        let copy_wal = if folder == "queue" { queue_bridge::copy_wal } else { cache_proxy::copy_wal };
        copy_wal(&disk, &live.join(WAL), &to.join(WAL)).map_err(|error| io::Error::other(error_chain(&error)))?;
    }
    if state.and_then(|state| inode(state.metadata())) != inode(fs::metadata(live.join(STATE))) {
        return Err(io::Error::other("a checkpoint ran during the backup; try again"));
    }
    Ok(())
}

/// Returns the inode number, if the metadata could be read.
fn inode(metadata: io::Result<fs::Metadata>) -> Option<u64> {
    metadata.ok().map(|metadata| metadata.ino())
}

//! How far a followed file has been sent, kept in one small JSON file for each path and destination.

use crate::failure::Failure;
use serde::{Deserialize, Serialize};
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64;

/// A place in a file, which is recognised by its first bytes and by those before the place, also after it was renamed, copied or compressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Position {
    /// In the uncompressed text.
    pub(super) offset: u64,
    pub(super) head_bytes: usize,
    pub(super) head_xxh3: u64,
    /// 0 if the bytes before the offset are not known.
    pub(super) tail_bytes: usize,
    pub(super) tail_xxh3: u64,
    pub(super) inode: u64,
    /// When the file was last written, in nanoseconds since 1970.
    pub(super) modified: i64,
}

/// The saved position of one path. No other process follows that path for the same destination while it is open.
pub(super) struct PositionFile {
    path: PathBuf,
    saved: Option<Position>,
    _lock: File,
}

impl PositionFile {
    pub(super) fn open(folder: Option<&Path>, destination: &str, followed: &Path) -> Result<PositionFile, Failure> {
        let folder = folder.map(Path::to_owned).or_else(default_folder).ok_or_else(|| {
            Failure::usage("HOME is not set; name a directory for the positions with --state-dir".to_owned())
        })?;
        // The hash keeps paths and destinations apart. The file's name is included only for people who list the folder.
        let hash = xxh3_64(format!("{destination}\n{}", followed.display()).as_bytes());
        let name: String = followed.file_name().unwrap_or_default().to_string_lossy().chars().take(40).collect();
        let path = folder.join(format!("{name}-{hash:016x}.json"));
        // The lock has a file of its own, because each save replaces the position file.
        let lock = fs::create_dir_all(&folder)
            .and_then(|()| File::create(path.with_extension("lock")))
            .map_err(|error| unusable_file(&path, error))?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => {
                Failure::usage(format!("another `outrigger send` is following {}", followed.display()))
            }
            TryLockError::Error(error) => unusable_file(&path, error),
        })?;
        // Starting over would silently send the whole file again, so the user decides.
        let saved = match fs::read(&path) {
            Ok(text) => Some(serde_json::from_slice(&text).map_err(|_| {
                Failure::corrupt(format!("{} is damaged; delete it to send the file from its start", path.display()))
            })?),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(unusable_file(&path, error)),
        };
        Ok(PositionFile { path, saved, _lock: lock })
    }

    pub(super) fn saved(&self) -> Option<Position> {
        self.saved
    }

    /// Replaces the saved position, if it has changed.
    pub(super) fn save(&mut self, position: Option<Position>) -> Result<(), Failure> {
        let Some(position) = position.filter(|position| self.saved != Some(*position)) else { return Ok(()) };
        let new = self.path.with_extension("new");
        let text = serde_json::json!(position).to_string();
        // The new file is synced before the rename, so a crash leaves the old position or the new one. The old one only
        // causes lines to be sent again.
        let written =
            File::create(&new).and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_data()));
        let replaced = written.and_then(|()| fs::rename(&new, &self.path));
        self.saved = Some(position);
        replaced.map_err(|error| {
            Failure::unavailable(format!("cannot save the position in {}: {error}", self.path.display()))
        })
    }
}

/// Reports a position file that cannot be created, locked or read.
fn unusable_file(path: &Path, error: io::Error) -> Failure {
    Failure::usage(format!("cannot use {}: {error}; choose another --state-dir", path.display()))
}

fn default_folder() -> Option<PathBuf> {
    Some(
        path_from_env("XDG_STATE_HOME")
            .or_else(|| Some(path_from_env("HOME")?.join(".local/state")))?
            .join("outrigger/send"),
    )
}

/// Reads a path from an environment variable; an empty one counts as unset.
fn path_from_env(name: &str) -> Option<PathBuf> {
    std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from)
}

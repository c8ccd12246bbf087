//! How far a followed file has been sent, kept in one small JSON file for each path and destination.

use crate::failure::Failure;
use serde::{Deserialize, Serialize};
use std::ffi::OsString;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use xxhash_rust::xxh3::xxh3_64;

/// A file is padded to this length. It lies within one sector, so it is overwritten wholly or not at all.
const FILE_BYTES: usize = 256;
/// If a batch moves more positions than this, the kernel decides when they reach the disk. A sync of each would halt the sending.
const SYNCED_MAX: usize = 16;
/// A file with this extension, beside a position, holds the followed path.
const PATH_EXTENSION: &str = "path";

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

/// A position to save in a file; `None` deletes the file.
pub(super) type PositionChange = (PathBuf, Option<Position>);

/// The positions for one destination.
///
/// Only one process follows a path. It holds a lock on one file, and names that file beside each position. A lock for each path
/// would take a descriptor for each.
pub(super) struct PositionStore {
    folder: PathBuf,
    destination: String,
    owner_name: String,
    _owner_lock: File,
}

impl PositionStore {
    pub(super) fn open(folder: Option<&Path>, destination: &str) -> Result<PositionStore, Failure> {
        let folder = folder.map(Path::to_owned).or_else(default_folder).ok_or_else(|| {
            Failure::usage("HOME is not set; name a directory for the positions with --state-dir".to_owned())
        })?;
        let owner_name = format!("process-{:016x}.lock", fastrand::u64(..));
        let lock = fs::create_dir_all(&folder).and_then(|()| lock_file(&folder.join(&owner_name)));
        let lock = lock.map_err(|error| unusable_file(&folder, error))?;
        Ok(PositionStore { folder, destination: destination.to_owned(), owner_name, _owner_lock: lock })
    }

    /// Takes a path for this process. Returns the file of its position, and the position that is saved there.
    pub(super) fn claim(&self, followed: &Path) -> Result<(PathBuf, Option<Position>), Failure> {
        let path = self.file_for(followed);
        if !self.try_own(&path.with_extension("lock")).map_err(|error| unusable_file(&path, error))? {
            return Err(Failure::usage(format!("another `outrigger send` is following {}", followed.display())));
        }
        let written = fs::write(path.with_extension(PATH_EXTENSION), followed.as_os_str().as_bytes());
        written.map_err(|error| unusable_file(&path, error))?;
        // Starting over would silently send the whole file again, so the user decides.
        let saved = match fs::read(&path) {
            Ok(text) => Some(serde_json::from_slice(&text).map_err(|_| {
                Failure::corrupt(format!("{} is damaged; delete it to send the file from its start", path.display()))
            })?),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(unusable_file(&path, error)),
        };
        Ok((path, saved))
    }

    /// The position that is saved for a path, without a claim to that path.
    pub(super) fn saved(&self, followed: &Path) -> Option<Position> {
        read(&self.file_for(followed))
    }

    /// The paths that have a position for this destination.
    pub(super) fn earlier_paths(&self) -> Vec<PathBuf> {
        let mut paths = Vec::new();
        for entry in fs::read_dir(&self.folder).into_iter().flatten().flatten() {
            if entry.path().extension().is_none_or(|extension| extension != PATH_EXTENSION) {
                continue;
            }
            let followed = PathBuf::from(OsString::from_vec(fs::read(entry.path()).unwrap_or_default()));
            if self.file_for(&followed).with_extension(PATH_EXTENSION) == entry.path() {
                paths.push(followed);
            }
        }
        paths
    }

    /// Whether an earlier run has followed this path or pattern.
    pub(super) fn has_followed(&self, argument: &Path) -> bool {
        self.file_for(argument).with_extension("begun").exists()
    }

    /// See [`PositionStore::has_followed`].
    pub(super) fn note_followed(&self, argument: &Path) -> Result<(), Failure> {
        let path = self.file_for(argument).with_extension("begun");
        fs::write(&path, "").map_err(|error| unusable_file(&path, error))
    }

    fn file_for(&self, followed: &Path) -> PathBuf {
        // The hash keeps paths and destinations apart. The file's name is included only for people who list the folder.
        let hash = xxh3_64(format!("{}\n{}", self.destination, followed.display()).as_bytes());
        let name: String = followed.file_name().unwrap_or_default().to_string_lossy().chars().take(40).collect();
        self.folder.join(format!("{name}-{hash:016x}.json"))
    }

    /// Writes this process into a claim, unless that names another one that is running.
    fn try_own(&self, claim: &Path) -> io::Result<bool> {
        let _claims_lock = lock_file(&self.folder.join("claims.lock"))?;
        let owner = fs::read_to_string(claim).unwrap_or_default();
        let is_other = owner != self.owner_name && owner.starts_with("process-") && !owner.contains('/');
        if is_other && let Ok(lock) = File::open(self.folder.join(&owner)) {
            match lock.try_lock_shared() {
                Ok(()) => fs::remove_file(self.folder.join(&owner))?,
                Err(TryLockError::WouldBlock) => return Ok(false),
                Err(TryLockError::Error(error)) => return Err(error),
            }
        }
        fs::write(claim, &self.owner_name).map(|()| true)
    }
}

impl Drop for PositionStore {
    fn drop(&mut self) {
        basics::ignore_error(fs::remove_file(self.folder.join(&self.owner_name)), "an empty file stays behind");
    }
}

/// The file, beside that of a position, that says where the path's previous file has ended.
pub(super) fn end_file(position_file: &Path) -> PathBuf {
    position_file.with_extension("ended")
}

/// The position in a file, unless that is missing or damaged.
pub(super) fn read(file: &Path) -> Option<Position> {
    serde_json::from_slice(&fs::read(file).ok()?).ok()
}

/// Saves positions. A crash leaves the old position or the new one, and the old one only causes lines to be sent again.
pub(super) fn save(changes: &[PositionChange]) -> Result<(), Failure> {
    for (path, position) in changes {
        let Some(position) = position else {
            for file in [path, &path.with_extension("lock"), &path.with_extension(PATH_EXTENSION), &end_file(path)] {
                basics::ignore_error(fs::remove_file(file), "a small file stays behind");
            }
            continue;
        };
        let saved =
            write(path, position).and_then(|file| if changes.len() <= SYNCED_MAX { file.sync_data() } else { Ok(()) });
        saved.map_err(|error| {
            Failure::unavailable(format!("cannot save the position in {}: {error}", path.display()))
        })?;
    }
    Ok(())
}

fn write(path: &Path, position: &Position) -> io::Result<File> {
    let text = format!("{:<FILE_BYTES$}", serde_json::json!(position).to_string());
    if path.metadata().is_ok_and(|file| file.len() == FILE_BYTES as u64) {
        let mut file = File::options().write(true).open(path)?;
        return file.write_all(text.as_bytes()).map(|()| file);
    }
    let new = path.with_extension("new");
    let mut file = File::create(&new)?;
    file.write_all(text.as_bytes())?;
    file.sync_data()?;
    fs::rename(&new, path).map(|()| file)
}

fn lock_file(path: &Path) -> io::Result<File> {
    let file = File::create(path)?;
    file.lock().map(|()| file)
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

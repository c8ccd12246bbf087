//! One process per data directory.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};

use basics::ErrorClass;
use rustix::fs::{FlockOperation, flock};

use crate::machine::describe_process;

const FILE_NAME: &str = "lock";
/// A process id and a newline; anything longer was not written by us.
const OWNER_BYTES_MAX: u64 = 32;

/// The lock on a data directory. The kernel releases it when the process ends, however it ends.
#[derive(Debug)]
pub struct DataLock {
    file: File,
}

/// Why a data directory cannot be locked.
#[derive(Debug, thiserror::Error)]
pub enum DataLockError {
    /// Another process has it.
    #[error("the data directory {} is in use by {owner}; stop it, or set another data_dir", dir.display())]
    InUse {
        /// The directory.
        dir: PathBuf,
        /// The process that holds the lock.
        owner: String,
    },
    /// The process may not use it.
    #[error("cannot use the data directory {}: it is not writable by this user", dir.display())]
    NotAllowed {
        /// The directory.
        dir: PathBuf,
    },
    /// It cannot be created or locked.
    #[error("cannot use the data directory {}", dir.display())]
    Disk {
        /// The directory.
        dir: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
}

impl DataLockError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            DataLockError::InUse { .. } | DataLockError::Disk { .. } => ErrorClass::Unavailable,
            DataLockError::NotAllowed { .. } => ErrorClass::Forbidden,
        }
    }
}

impl DataLock {
    /// Locks the directory, and creates it (mode 0700) if it is missing.
    ///
    /// # Errors
    /// [`DataLockError`], which names the other process if one holds the lock.
    pub fn take(dir: &Path) -> Result<DataLock, DataLockError> {
        make_private_dir(dir).map_err(|source| lock_error(dir, source))?;
        let mut file = open(&dir.join(FILE_NAME)).map_err(|source| lock_error(dir, source))?;
        if let Err(error) = flock(&file, FlockOperation::NonBlockingLockExclusive) {
            if error != rustix::io::Errno::WOULDBLOCK {
                return Err(lock_error(dir, error.into()));
            }
            return Err(DataLockError::InUse { dir: dir.to_owned(), owner: read_owner(&mut file) });
        }
        write_owner(&mut file).map_err(|source| lock_error(dir, source))?;
        Ok(DataLock { file })
    }
}

/// Distinguishes a missing permission from other disk errors.
fn lock_error(dir: &Path, source: io::Error) -> DataLockError {
    match source.kind() {
        io::ErrorKind::PermissionDenied => DataLockError::NotAllowed { dir: dir.to_owned() },
        _ => DataLockError::Disk { dir: dir.to_owned(), source },
    }
}

impl Drop for DataLock {
    fn drop(&mut self) {
        // The process id in the file would be stale from here on; closing the descriptor releases the lock itself.
        basics::ignore_error(self.file.set_len(0), "the lock decides, not the name in the file");
    }
}

fn make_private_dir(dir: &Path) -> io::Result<()> {
    use std::os::unix::fs::DirBuilderExt;
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

fn open(path: &Path) -> io::Result<File> {
    use std::os::unix::fs::OpenOptionsExt;
    OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o600).open(path)
}

fn write_owner(file: &mut File) -> io::Result<()> {
    file.set_len(0)?;
    file.rewind()?;
    writeln!(file, "{}", std::process::id())
}

fn read_owner(file: &mut File) -> String {
    let mut text = String::new();
    let read = file.take(OWNER_BYTES_MAX).read_to_string(&mut text);
    match (read, text.trim().parse::<u32>()) {
        (Ok(_), Ok(pid)) => describe_process(pid),
        (Ok(_) | Err(_), _) => "another process".to_owned(),
    }
}

#[cfg(test)]
mod tests;

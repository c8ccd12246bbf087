//! Lets a backup in another process pause the maintenance of a running service.
//!
//! A service holds the lock of its directory while it replaces or removes files. A backup holds it while it copies them. The
//! service continues to append to its write-ahead log meanwhile, and the kernel releases the lock if the backup is killed.
//!
//! A file system that cannot lock a directory grants every request, so a backup must also check that no file was replaced.

use std::fs::{File, TryLockError};
use std::path::Path;

use crate::DataLockError;

/// The maintenance lock of a directory. It is not held until it is asked for.
#[derive(Debug)]
pub struct MaintenanceLock(File);

/// Holds a [`MaintenanceLock`] until it is dropped.
#[derive(Debug)]
pub struct MaintenanceGuard<'l>(&'l File);

impl MaintenanceLock {
    /// Opens the lock of an existing directory.
    ///
    /// # Errors
    /// When the directory cannot be opened.
    pub fn open(dir: &Path) -> Result<MaintenanceLock, DataLockError> {
        File::open(dir).map(MaintenanceLock).map_err(|source| DataLockError::Disk { dir: dir.to_owned(), source })
    }

    /// Blocks until the lock is free, and takes it.
    pub fn hold(&self) -> MaintenanceGuard<'_> {
        basics::ignore_error(self.0.lock(), "a backup notices files that were replaced");
        MaintenanceGuard(&self.0)
    }

    /// Takes the lock, unless another holds it.
    pub fn try_hold(&self) -> Option<MaintenanceGuard<'_>> {
        match self.0.try_lock() {
            Err(TryLockError::WouldBlock) => None,
            Ok(()) | Err(TryLockError::Error(_)) => Some(MaintenanceGuard(&self.0)),
        }
    }
}

impl Drop for MaintenanceGuard<'_> {
    fn drop(&mut self) {
        basics::ignore_error(self.0.unlock(), "it fails only where locking has failed too");
    }
}

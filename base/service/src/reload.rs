//! Decides when to re-read files that the operator may replace while the process runs.
//!
//! Always true:
//! - a version counts as read only if reading succeeded, so a transient error is retried at the next check;
//! - a persistent error is reported once per version of the files.
//!
//! Start at [`Reload::check`].

use parking_lot::Mutex;
use std::fmt;
use std::path::Path;
use std::time::SystemTime;

/// Identifies the version of each file; `None` for a file whose metadata cannot be read.
type Stamps = Vec<Option<Stamp>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Stamp {
    modified: Option<SystemTime>,
    bytes: u64,
    /// Detects a replaced file that has the same time and length.
    inode: u64,
    mode: u32,
    /// The status change time, which cannot be set back.
    changed: (i64, i64),
}

/// Remembers which version of some files is in use.
#[derive(Debug)]
pub(crate) struct Reload {
    state: Mutex<ReloadState>,
}

#[derive(Debug)]
struct ReloadState {
    in_use: Stamps,
    /// The last version that could not be read, and the error that was reported.
    reported: Option<(Stamps, String)>,
}

impl Reload {
    /// Reads the files for the first time.
    pub(crate) fn first<T, E>(paths: &[&Path], read: impl FnOnce() -> Result<T, E>) -> Result<(T, Reload), E> {
        // Stamped before reading: what changes meanwhile is read again.
        let in_use = stamps(paths);
        let found = read()?;
        Ok((found, Reload { state: Mutex::new(ReloadState { in_use, reported: None }) }))
    }

    /// Reads the files again when they are not the version in use; `None` when there is nothing new.
    pub(crate) fn check<T, E: fmt::Display>(
        &self,
        paths: &[&Path],
        read: impl FnOnce() -> Result<T, E>,
    ) -> Result<Option<T>, E> {
        let found = stamps(paths);
        if self.state.lock().in_use == found {
            return Ok(None);
        }
        match read() {
            Ok(fresh) => {
                *self.state.lock() = ReloadState { in_use: found, reported: None };
                Ok(Some(fresh))
            }
            Err(error) => {
                let reported = Some((found, error.to_string()));
                let mut state = self.state.lock();
                if state.reported == reported {
                    return Ok(None);
                }
                state.reported = reported;
                Err(error)
            }
        }
    }
}

fn stamps(paths: &[&Path]) -> Stamps {
    paths.iter().map(|path| stamp(path)).collect()
}

fn stamp(path: &Path) -> Option<Stamp> {
    use std::os::unix::fs::MetadataExt;
    let metadata = std::fs::metadata(path).ok()?;
    Some(Stamp {
        modified: metadata.modified().ok(),
        bytes: metadata.len(),
        inode: metadata.ino(),
        mode: metadata.mode(),
        changed: (metadata.ctime(), metadata.ctime_nsec()),
    })
}

#[cfg(test)]
mod tests;

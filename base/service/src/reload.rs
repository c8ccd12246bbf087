//! Decides when to re-read files that the operator may replace while the process runs. Every such file is watched here.
//!
//! Always true:
//! - the first read does not wait; a later version is read only when it is complete, as `reload/file.rs` decides;
//! - a version that changes while it is read is discarded;
//! - a version counts as read only if reading succeeded, so a transient error is retried at the next check;
//! - a persistent error is reported once per version of the files.
//!
//! Start at [`Reload::check`] for files that are read together, and at [`FileSet::changes`] for independent ones.

mod file;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::limits::{
    CREDENTIALS_OPEN_WAIT_MAX, CREDENTIALS_SETTLING_TIME, FILE_OPEN_WAIT_MAX, FILE_SETTLING_TIME, RELOAD_INTERVAL,
};
use crate::{Shutdown, platform, timers};
use file::{Progress, WatchedFile};

/// How long a file that is written in place must stay unchanged before it is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settling {
    /// For a file that no writer is known to have open.
    closed: Duration,
    /// For a file that its writer has not closed.
    open: Duration,
}

/// Remembers which version is in use of files that are read together, such as a certificate and its key.
#[derive(Debug, Default)]
pub struct Reload {
    /// `None` until the first read.
    files: Mutex<Option<BTreeMap<PathBuf, WatchedFile>>>,
}

/// Remembers which version is in use of each of several text files, which come and go independently.
#[derive(Debug)]
pub struct FileSet {
    /// Where new files are expected.
    folders: Vec<PathBuf>,
    /// `None` until the first read.
    files: Option<BTreeMap<PathBuf, WatchedFile>>,
}

/// What has become of a file of a [`FileSet`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FileChange {
    /// The text of the new version, or why it cannot be read.
    Read(Result<String, String>),
    /// The file is not listed any more.
    Removed,
}

impl Settling {
    /// For rules, dashboards and scrape targets.
    pub const CONFIGURATION: Settling = Settling { closed: FILE_SETTLING_TIME, open: FILE_OPEN_WAIT_MAX };
    /// For tokens and certificates, where waiting keeps revoked ones valid.
    pub const CREDENTIALS: Settling = Settling { closed: CREDENTIALS_SETTLING_TIME, open: CREDENTIALS_OPEN_WAIT_MAX };
    /// For a caller that knows that no file is being written.
    pub const NONE: Settling = Settling { closed: Duration::ZERO, open: Duration::ZERO };
}

/// Calls `check` on a blocking thread at every [`RELOAD_INTERVAL`], the first time at once, until the stop.
pub async fn poll(mut check: impl FnMut() + Send + 'static, stop: Shutdown) {
    loop {
        // The files may be on a slow disk, and the event loop must not block.
        let checking = tokio::task::spawn_blocking(move || {
            check();
            check
        });
        let Ok(returned) = checking.await else { return };
        check = returned;
        tokio::select! {
            () = tokio::time::sleep(timers::scaled(RELOAD_INTERVAL)) => {}
            () = stop.requested() => return,
        }
    }
}

impl Reload {
    /// Takes the files as they are for the version in use. Call it before they are read: what changes meanwhile is read again.
    pub fn in_use(paths: &[&Path]) -> Reload {
        let mut files = watch_all(paths.iter().copied(), Instant::now());
        for file in files.values_mut() {
            file.mark_read();
        }
        Reload { files: Mutex::new(Some(files)) }
    }

    /// Reads the files again when some have a new version and none is being written; `None` when there is nothing new.
    /// Blocks for the disk.
    ///
    /// # Errors
    /// The error of `read`, unless it was returned for these versions already.
    pub fn check<T, E: fmt::Display>(
        &self,
        paths: &[&Path],
        settling: Settling,
        read: impl FnOnce() -> Result<T, E>,
    ) -> Result<Option<T>, E> {
        self.check_at(Instant::now(), paths, settling, read)
    }

    fn check_at<T, E: fmt::Display>(
        &self,
        now: Instant,
        paths: &[&Path],
        settling: Settling,
        read: impl FnOnce() -> Result<T, E>,
    ) -> Result<Option<T>, E> {
        // The files are taken out, so that the lock is not held while the disk is read. One caller checks at a time.
        let known = self.files.lock().take();
        let mut files = known.unwrap_or_else(|| watch_all(paths.iter().copied(), now));
        for path in paths {
            files.entry(path.to_path_buf()).or_insert_with(|| WatchedFile::absent(now));
        }
        let result = read_together(&mut files, now, settling, read);
        if matches!(result, Ok(Some(_))) {
            files.retain(|path, _| paths.contains(&path.as_path()));
        }
        *self.files.lock() = Some(files);
        result
    }
}

impl FileSet {
    /// Describes a set of files. Nothing is read yet. A writer of a new file is noticed in `folders`, and beside known files.
    pub fn new(folders: Vec<PathBuf>) -> FileSet {
        FileSet { folders, files: None }
    }

    /// Reads those of the `listed` files that have a new and complete version, and names the files that are gone. Blocks for the disk.
    pub fn changes(
        &mut self,
        listed: &[PathBuf],
        settling: Settling,
        read: &dyn Fn(&Path) -> Result<String, String>,
    ) -> Vec<(PathBuf, FileChange)> {
        self.changes_at(Instant::now(), listed, settling, read)
    }

    fn changes_at(
        &mut self,
        now: Instant,
        listed: &[PathBuf],
        settling: Settling,
        read: &dyn Fn(&Path) -> Result<String, String>,
    ) -> Vec<(PathBuf, FileChange)> {
        // A folder may be created or replaced at any time.
        for folder in &self.folders {
            platform::watch_writes(&Path::new(".").join(folder));
        }
        let files = self.files.get_or_insert_with(|| watch_all(listed.iter().map(PathBuf::as_path), now));
        for path in listed {
            files.entry(path.clone()).or_insert_with(|| WatchedFile::absent(now));
        }
        let listed: BTreeSet<&PathBuf> = listed.iter().collect();
        let mut changes = Vec::new();
        files.retain(|path, file| {
            let progress = file.progress(path, now, settling);
            if progress == Progress::Changing {
                return true;
            }
            if !listed.contains(path) {
                changes.push((path.clone(), FileChange::Removed));
                return false;
            }
            if progress == Progress::Complete
                && let Some(text) = read_alone(path, file, read)
            {
                changes.push((path.clone(), FileChange::Read(text)));
            }
            true
        });
        changes
    }
}

fn watch_all<'a>(paths: impl Iterator<Item = &'a Path>, now: Instant) -> BTreeMap<PathBuf, WatchedFile> {
    paths.map(|path| (path.to_owned(), WatchedFile::at_start(path, now))).collect()
}

fn read_together<T, E: fmt::Display>(
    files: &mut BTreeMap<PathBuf, WatchedFile>,
    now: Instant,
    settling: Settling,
    read: impl FnOnce() -> Result<T, E>,
) -> Result<Option<T>, E> {
    let progress: Vec<Progress> = files.iter_mut().map(|(path, file)| file.progress(path, now, settling)).collect();
    if progress.contains(&Progress::Changing) || !progress.contains(&Progress::Complete) {
        return Ok(None);
    }
    let result = read();
    if files.iter().any(|(path, file)| file.has_moved_on(path)) {
        return Ok(None);
    }
    match result {
        Ok(fresh) => {
            for file in files.values_mut() {
                file.mark_read();
            }
            Ok(Some(fresh))
        }
        Err(error) => {
            let text = error.to_string();
            let mut is_new = false;
            for file in files.values_mut() {
                is_new |= file.note_error(&text);
            }
            if is_new { Err(error) } else { Ok(None) }
        }
    }
}

/// Returns `None` if the file changed meanwhile, or if its error was returned already.
fn read_alone(
    path: &Path,
    file: &mut WatchedFile,
    read: &dyn Fn(&Path) -> Result<String, String>,
) -> Option<Result<String, String>> {
    let text = read(path);
    if file.has_moved_on(path) {
        return None;
    }
    match &text {
        Ok(_) => file.mark_read(),
        Err(error) if file.note_error(error) => {}
        Err(_) => return None,
    }
    Some(text)
}

#[cfg(test)]
mod tests;

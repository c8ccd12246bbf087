//! Decides whether the version of a file on disk is complete. The first half of a file may be valid, so its text cannot tell.
//!
//! A version is complete if one of these holds:
//! - it arrived in one step, by a rename or by a link that points elsewhere, as in a Kubernetes volume;
//! - it has not changed for the settling time, which is far longer while its writer has it open;
//! - the file is rewritten too often to settle, and this version is as long as the longest one seen: see [`Rewrites`].
//!
//! Only Linux reports renames and open writers, and only those of the same machine.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use super::Settling;
use crate::platform::{self, LastWrite};
use crate::timers;

/// Rewrites are observed for this many settling times before one is read, so that a whole version has been seen.
const REWRITES_OBSERVED_FOR: u32 = 2;
/// After this many settling times the observation starts again, because the whole file may have become shorter.
const REWRITES_FORGOTTEN_AFTER: u32 = 4;

/// One file: the version in use, and the latest one seen.
#[derive(Debug)]
pub(super) struct WatchedFile {
    /// `None` for a file whose metadata cannot be read.
    seen: Option<Stamp>,
    seen_since: Instant,
    /// The path without links.
    target: Option<PathBuf>,
    arrival: Arrival,
    progress: Progress,
    rewrites: Option<Rewrites>,
    /// The error that was reported for this version.
    reported: Option<String>,
}

/// How far the latest version of a file is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    /// The version is in use.
    Read,
    /// The version may be half-written.
    Changing,
    /// The version may be read.
    Complete,
}

/// Identifies the version of a file.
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

/// How a version relates to the one seen before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Arrival {
    SameFile,
    /// Another file has the name: it was renamed, or is being written under this name.
    OtherFile,
    /// A link on the path points to another file.
    OtherTarget,
}

/// The versions seen since a file was last complete.
///
/// A script that rewrites a file every three seconds never lets it settle, yet its changes must take effect.
#[derive(Debug)]
struct Rewrites {
    since: Instant,
    longest_bytes: u64,
    /// A version was no longer than the one before it. A file that only grows may still be in its first write.
    has_restarted: bool,
}

impl WatchedFile {
    /// A file that is read as it is, because there is no older version to keep.
    pub(super) fn at_start(path: &Path, now: Instant) -> WatchedFile {
        let target = watch_writes(path);
        WatchedFile { seen: stamp(path), target, progress: Progress::Complete, ..WatchedFile::absent(now) }
    }

    /// A file that did not exist at the last check.
    pub(super) fn absent(now: Instant) -> WatchedFile {
        WatchedFile {
            seen: None,
            seen_since: now,
            target: None,
            arrival: Arrival::OtherFile,
            progress: Progress::Changing,
            rewrites: None,
            reported: None,
        }
    }

    /// Checks the file on disk.
    pub(super) fn progress(&mut self, path: &Path, now: Instant, settling: Settling) -> Progress {
        let found = stamp(path);
        if found != self.seen {
            self.note_version(path, found, now);
        }
        if self.progress == Progress::Changing && self.is_complete(path, now, settling) {
            self.progress = Progress::Complete;
            self.rewrites = None;
        }
        self.progress
    }

    /// Whether the file has changed since [`WatchedFile::progress`].
    pub(super) fn has_moved_on(&self, path: &Path) -> bool {
        stamp(path) != self.seen
    }

    pub(super) fn mark_read(&mut self) {
        self.progress = Progress::Read;
        self.reported = None;
    }

    /// Remembers an error, and returns whether it is new for this version.
    pub(super) fn note_error(&mut self, error: &str) -> bool {
        self.reported.replace(error.to_owned()).as_deref() != Some(error)
    }

    fn note_version(&mut self, path: &Path, found: Option<Stamp>, now: Instant) {
        let target = watch_writes(path);
        self.arrival = if target.is_some() && self.target.is_some() && target != self.target {
            Arrival::OtherTarget
        } else if found.map(|stamp| stamp.inode) == self.seen.map(|stamp| stamp.inode) {
            Arrival::SameFile
        } else {
            Arrival::OtherFile
        };
        let earlier_bytes = self.bytes();
        self.seen = found;
        self.seen_since = now;
        self.target = target;
        self.progress = Progress::Changing;
        self.reported = None;

        let bytes = self.bytes();
        if let Some(rewrites) = &mut self.rewrites {
            rewrites.longest_bytes = rewrites.longest_bytes.max(bytes);
            rewrites.has_restarted |= bytes <= earlier_bytes;
        } else {
            self.rewrites = Some(Rewrites { since: now, longest_bytes: bytes, has_restarted: false });
        }
    }

    fn is_complete(&mut self, path: &Path, now: Instant, settling: Settling) -> bool {
        let unchanged_for = now.saturating_duration_since(self.seen_since);
        let last_write = self.target.as_deref().map_or(LastWrite::Unknown, platform::last_write);
        // A new link is created too, and never closed, but it is not empty.
        let is_open = last_write == LastWrite::Unclosed || (last_write == LastWrite::Created && self.bytes() == 0);
        if is_open {
            let is_overdue = unchanged_for >= settling.open;
            if is_overdue {
                tracing::warn!(file = %path.display(), "a changed file is read although its writer has not closed it");
            }
            return is_overdue;
        }
        let is_atomic = match self.arrival {
            Arrival::SameFile => false,
            Arrival::OtherFile => last_write == LastWrite::Renamed,
            Arrival::OtherTarget => true,
        };
        let settling_time = timers::scaled(settling.closed);
        is_atomic || unchanged_for >= settling_time || self.is_whole_rewrite(now, settling_time)
    }

    fn is_whole_rewrite(&mut self, now: Instant, settling_time: Duration) -> bool {
        let bytes = self.bytes();
        let Some(rewrites) = &self.rewrites else { return false };
        let observed_for = now.saturating_duration_since(rewrites.since);
        if observed_for < settling_time * REWRITES_OBSERVED_FOR {
            return false;
        }
        if rewrites.has_restarted && bytes > 0 && bytes == rewrites.longest_bytes {
            return true;
        }
        if observed_for >= settling_time * REWRITES_FORGOTTEN_AFTER {
            self.rewrites = None;
        }
        false
    }

    fn bytes(&self) -> u64 {
        self.seen.map_or(0, |stamp| stamp.bytes)
    }
}

/// Asks for the writes of a file, and returns its path without links if it exists.
///
/// The folder reports a file that replaces this one. The file itself reports when it is mounted alone into a container.
fn watch_writes(path: &Path) -> Option<PathBuf> {
    let target = std::fs::canonicalize(path).ok();
    if let Some(folder) = target.as_deref().unwrap_or(path).parent() {
        platform::watch_writes(&Path::new(".").join(folder));
    }
    platform::watch_writes(path);
    target
}

fn stamp(path: &Path) -> Option<Stamp> {
    let metadata = std::fs::metadata(path).ok()?;
    Some(Stamp {
        modified: metadata.modified().ok(),
        bytes: metadata.len(),
        inode: metadata.ino(),
        mode: metadata.mode(),
        changed: (metadata.ctime(), metadata.ctime_nsec()),
    })
}

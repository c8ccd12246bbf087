//! Copies a log while another process appends to it.
//!
//! The copy is the log as a power cut could have left it, so it opens like any other: it has every entry that was durable when
//! the copy began, perhaps later ones, and at most a torn end.
//!
//! Start at [`copy`].

use super::segment_files::{self, Kind};
use crate::error::WalError;
use crate::format::{PAGE, SegmentHeader};
use crate::position_file::{self, PositionFile};
use basics::{Disk, OpenMode};
use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::Arc;

/// Bytes that are written at a time.
const CHUNK_BYTES: u64 = 256 * PAGE as u64;

/// Copies the log in `from` into the new directory `to`, durably. The owner of the log must not trim it meanwhile.
///
/// # Errors
/// When the disk fails, or the log was trimmed. The caller removes `to`.
pub fn copy(disk: &Arc<dyn Disk>, from: &Path, to: &Path) -> Result<(), WalError> {
    let position = || {
        position_file::read(&**disk, from)?.ok_or_else(|| copy_error(from, "its position file is missing or damaged"))
    };
    let remembered = position()?;
    // One listing could miss a segment and see its successor. All up to the newest of the first listing exist during the second.
    let newest = segments(&**disk, from, remembered.kept_from)?.last().map_or(0, |(_, header)| header.id);
    let all = segments(&**disk, from, remembered.kept_from)?;
    disk.create_dir_all(to).map_err(WalError::disk("create", to))?;
    for (name, header) in all.iter().rev().filter(|(_, header)| header.id <= newest) {
        let source = from.join(name);
        copy_backwards(&**disk, &source, &to.join(name)).map_err(WalError::disk("copy", &source))?;
        if header.first <= remembered.kept_from {
            // Earlier segments are trimmed, and their files may be reused at any time.
            break;
        }
    }
    if position()?.kept_from != remembered.kept_from {
        return Err(copy_error(from, "it was trimmed during the copy"));
    }
    PositionFile::open(Arc::clone(disk), to)?.0.write(remembered)?;
    disk.sync_dir(to).map_err(WalError::disk("sync", to))
}

/// Reports why the wal in `from` cannot be copied.
fn copy_error(from: &Path, reason: &str) -> WalError {
    WalError::disk("copy", from)(io::Error::other(reason.to_owned()))
}

/// The file names and headers of all segments, in the order of their ids.
fn segments(disk: &dyn Disk, dir: &Path, kept_from: u64) -> Result<Vec<(String, SegmentHeader)>, WalError> {
    let mut segments = Vec::new();
    for entry in disk.list(dir).map_err(WalError::disk("list", dir))? {
        if !entry.name.ends_with(".wal") {
            continue;
        }
        match segment_files::classify_file(disk, &dir.join(&entry.name), entry.bytes, kept_from) {
            Ok(Kind::Segment(header) | Kind::Damaged(header)) => segments.push((entry.name, header)),
            Ok(Kind::Spare | Kind::Nothing | Kind::Unknown) => {}
            // An unneeded spare was removed.
            Err(WalError::Disk { source, .. }) if source.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    segments.sort_by_key(|(_, header)| header.id);
    Ok(segments)
}

/// Reads the last page first. A batch is begun only when the one before it is complete, so the copy has no hole before a batch.
fn copy_backwards(disk: &dyn Disk, from: &Path, to: &Path) -> io::Result<()> {
    let source = disk.open(from, OpenMode::Read)?;
    let target = disk.open(to, OpenMode::CreateNew)?;
    let length = source.len()?;
    for begin in (0..length.div_ceil(CHUNK_BYTES)).rev().map(|chunk| chunk * CHUNK_BYTES) {
        let mut chunk = vec![0; usize::try_from((length - begin).min(CHUNK_BYTES)).unwrap_or(0)];
        for (index, page) in chunk.chunks_mut(PAGE).enumerate().rev() {
            match source.read_exact_at(page, begin + (index * PAGE) as u64) {
                // The writer has cut off the unused end of the file.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
                read => read?,
            }
        }
        target.write_all_at(&mut [IoSlice::new(&chunk)], begin)?;
    }
    target.sync_all()
}

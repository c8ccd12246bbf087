//! The position of a destination in the log, saved in its own file ([format](../../../../docs/formats/state-file.md)).
//!
//! Always true: if the position is unreadable or impossible, the destination restarts at the oldest request in the log.
//! That sends some requests twice and loses none. Only a destination without a file is new, and starts at the end of
//! the log.

use basics::{Disk, StateFile, StateFormat, StateLayout, error_chain, sync_ancestors};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const FORMAT: StateFormat =
    StateFormat { magic: *b"ORFWDPOS", version: 1, bytes_max: 8, layout: StateLayout::Mirrored { spare_bytes: 0 } };

/// The file of a position in the write-ahead log.
pub(crate) struct PositionFile {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    file: StateFile,
    saved: Option<u64>,
}

impl PositionFile {
    /// Reads the file, and returns the position to continue from. `log` is the range of entries that the log holds.
    pub(crate) fn open(disk: Arc<dyn Disk>, path: &Path, log: Range<u64>) -> (PositionFile, u64) {
        let mut file = StateFile::new(disk.clone(), path.to_owned(), FORMAT);
        let position = match file.read() {
            Ok(None) => log.end,
            Ok(Some(state)) => match state.try_into().map(u64::from_le_bytes) {
                Ok(position) if position <= log.end => position,
                // The data directory, or the log alone, was restored to an earlier state.
                Ok(_) => start_over(path, &log, "it is beyond the end of the log"),
                Err(_) => start_over(path, &log, "the file contains no position"),
            },
            Err(error) => start_over(path, &log, &error_chain(&error)),
        };
        let dir = path.parent().unwrap_or(Path::new(".")).to_owned();
        (PositionFile { disk, dir, file, saved: None }, position)
    }

    /// Writes the file, when the position has changed.
    pub(crate) fn save(&mut self, position: u64) -> io::Result<()> {
        if self.saved == Some(position) {
            return Ok(());
        }
        if self.saved.is_none() {
            self.disk.create_dir_all(&self.dir)?;
            sync_ancestors(&*self.disk, &self.dir).map_err(io::Error::other)?;
        }
        self.file.write(&position.to_le_bytes()).map_err(io::Error::other)?;
        self.saved = Some(position);
        Ok(())
    }
}

/// Logs that a position was lost, and returns the position to resend from.
fn start_over(path: &Path, log: &Range<u64>, reason: &str) -> u64 {
    tracing::error!(
        file = %path.display(),
        reason,
        "the position of a destination was lost; resending all requests that are still in the write-ahead log"
    );
    log.start
}

#[cfg(test)]
mod tests;

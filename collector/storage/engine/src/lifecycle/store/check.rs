//! Checks a store that is not in use: the manifest, every byte of every part, the side files and orphans. Changes nothing.

use super::{LivePart, PartKind, PartStats, StoreDir, StoreError};
use crate::formats::manifest::{Manifest, PartId};
use crate::formats::part::PartError;
use basics::{Disk, ErrorClass, error_chain};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What a check of a store found. In a store of series, records are samples.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StoreCheck {
    /// Parts that the manifest names.
    pub parts: u64,
    /// Records in them.
    pub records: u64,
    /// Bytes of their files.
    pub file_bytes: u64,
    /// Parts whose bytes differ from those that were written, and how.
    pub damaged: Vec<(PartId, String)>,
    /// Parts that the disk failed to read, and why.
    pub unread: Vec<(PartId, String)>,
    /// Parts that were quarantined earlier, and why.
    pub quarantined: Vec<(PartId, String)>,
    /// Why tombstones or the file of newest values cannot be used. The collector does not start.
    pub damaged_side_files: Vec<String>,
    /// Directories and files that the manifest does not name. The next start deletes them.
    pub orphans: Vec<PathBuf>,
}

impl StoreCheck {
    /// Reads the whole store in `path`; `None` when there is none. `kind` should cache nothing: a store may exceed the memory.
    ///
    /// # Errors
    /// When the manifest cannot be read, because then the expected parts are unknown.
    pub fn from_kind<K: PartKind>(
        kind: &K,
        disk: &Arc<dyn Disk>,
        path: &Path,
    ) -> Result<Option<StoreCheck>, StoreError> {
        let Some(state) = Manifest::read(&**disk, path)? else { return Ok(None) };
        let dir = StoreDir::new(disk.clone(), path);
        let PartStats { parts, records, file_bytes, .. } = PartStats::from_state(&state);
        let orphans = dir.orphans(&state)?;
        let mut check = StoreCheck { parts, records, file_bytes, orphans, ..StoreCheck::default() };
        K::check_side_files(&**disk, path, &state, &mut check)?;
        for entry in state.parts() {
            match state.quarantine_for(entry.id) {
                Some(reason) => check.quarantined.push((entry.id, reason.to_owned())),
                None => check.add(entry.id, K::verify(&LivePart::open(kind, &dir, entry.clone()))),
            }
        }
        Ok(Some(check))
    }

    /// True when every part is intact and in use. Orphans do no harm.
    pub fn is_sound(&self) -> bool {
        self.damaged_side_files.is_empty()
            && self.damaged.is_empty()
            && self.unread.is_empty()
            && self.quarantined.is_empty()
    }

    fn add(&mut self, part: PartId, verified: Result<Option<String>, PartError>) {
        match verified {
            Ok(difference) => self.damaged.extend(difference.map(|what| (part, what))),
            Err(error) if error.class() == ErrorClass::Corrupt || is_missing(&error) => {
                self.damaged.push((part, error_chain(&error)));
            }
            Err(error) => self.unread.push((part, error_chain(&error))),
        }
    }
}

fn is_missing(error: &PartError) -> bool {
    matches!(error, PartError::Disk { source, .. } if source.kind() == io::ErrorKind::NotFound)
}

#[cfg(test)]
mod tests;

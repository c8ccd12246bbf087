//! Records which parts exist: one file, `manifest`, in a store's directory.
//!
//! A commit is a list of edits that take effect together. It makes a new [`ManifestState`] with the next number, and
//! writes that state whole to a mirrored [`StateFile`]. A state never changes, so readers keep it as long as they like.
//!
//! Always true:
//! - an acknowledged commit survives any crash; a refused one does not, unless it was refused as
//!   [`ManifestError::InDoubt`];
//! - damage is an error that names the file, never an older state.
//!
//! A failed write may have reached the disk anyway, so the previous state is written again before the failure is
//! reported. If that fails too, the commit is in doubt until [`Manifest::settle`] or a later commit succeeds. Meanwhile
//! the caller keeps what either outcome needs: the parts that it wanted to add, and those that it wanted to remove.
//!
//! Not done here: files of parts, deciding what expires or is merged, allocating ids. The format is drawn in
//! docs/formats/manifest.md.
//!
//! Start at [`Manifest::open`] and [`Manifest::commit`].

mod edit;
mod error;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod layout;
pub mod limits;
mod state;

pub use edit::{Edit, PartEntry, PartFile, PartId, Tombstone, TombstoneId};
pub use error::{DecodeError, ManifestError};
pub use state::{BrokenRule, ManifestState};

use basics::{Disk, StateError, StateFile, StateFormat, StateLayout, error_chain, sync_ancestors};
use limits::{SPARE_BYTES, STATE_BYTES_MAX};
use std::path::Path;
use std::sync::Arc;

const NAME: &str = "manifest";
const FORMAT: StateFormat = StateFormat {
    magic: *b"ORMANIFS",
    version: 3,
    bytes_max: STATE_BYTES_MAX,
    layout: StateLayout::Mirrored { spare_bytes: SPARE_BYTES },
};

/// The manifest of one store. One owner commits; others are handed its states.
pub struct Manifest {
    file: StateFile,
    state: Arc<ManifestState>,
    repair: Option<String>,
}

impl Manifest {
    /// Opens the manifest of `dir`, and creates both when there is nothing yet.
    ///
    /// The manifest is the first file of its directory: when it is missing beside others, that is an error. The state is
    /// durable when this returns, even if the previous process crashed before its sync.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path) -> Result<(Manifest, Arc<ManifestState>), ManifestError> {
        let mut file = StateFile::new(disk.clone(), dir.join(NAME), FORMAT);
        let mut state = match file.read()? {
            Some(bytes) => decode(&bytes, dir)?,
            None => prepare_dir(&*disk, dir).map(|()| ManifestState::default())?,
        };
        state.close_open_ids();
        file.write(&layout::encode(&state))?;
        let state = Arc::new(state);
        let repair = file.damaged_copy().map(|error| error_chain(error));
        Ok((Manifest { file, state: state.clone(), repair }, state))
    }

    /// Reads the manifest of `dir` and changes nothing; `None` when there is none.
    pub fn read(disk: &dyn Disk, dir: &Path) -> Result<Option<ManifestState>, ManifestError> {
        let found = FORMAT.read(disk, &dir.join(NAME))?;
        found.map(|bytes| decode(&bytes, dir)).transpose()
    }

    /// Writes `state` as the manifest of a directory that has none, and makes it durable.
    pub fn write_copy(disk: &dyn Disk, dir: &Path, state: &ManifestState) -> Result<(), ManifestError> {
        Ok(FORMAT.write(disk, &dir.join(NAME), &[&layout::encode(state)])?)
    }

    /// The current state.
    pub fn state(&self) -> &Arc<ManifestState> {
        &self.state
    }

    /// What was wrong with one of the file's two copies when it was opened. [`Manifest::open`] has rewritten both.
    pub fn repair(&self) -> Option<&str> {
        self.repair.as_deref()
    }

    /// True when a failed commit may be in effect after a restart.
    pub fn is_in_doubt(&self) -> bool {
        self.file.is_in_doubt()
    }

    /// Applies all of `edits` durably, or none.
    ///
    /// Blocks for two syncs, and takes time in proportion to the number of parts. After an error the edits are not in
    /// effect. After [`ManifestError::InDoubt`] a restart may find them, until [`Manifest::settle`] succeeds.
    pub fn commit(&mut self, edits: &[Edit]) -> Result<(), ManifestError> {
        if edits.is_empty() {
            return Ok(());
        }
        let next = self.state.with(edits).map_err(|(edit, broken)| refusal(edit, broken))?;
        self.settle()?;
        let bytes = layout::encode(&next);
        let adds = edits.iter().any(Edit::adds);
        let written = if adds { self.file.write_keeping_spare(&bytes) } else { self.file.write(&bytes) };
        if let Err(error) = written.map_err(ManifestError::from) {
            return Err(if self.settle().is_ok() { error } else { error.in_doubt() });
        }
        self.state = Arc::new(next);
        Ok(())
    }

    /// Undoes a commit that is in doubt, by writing the current state again.
    ///
    /// Each commit begins with this. Call it from time to time as well, while [`Manifest::is_in_doubt`].
    pub fn settle(&mut self) -> Result<(), ManifestError> {
        if self.is_in_doubt() {
            self.file.write(&layout::encode(&self.state))?;
        }
        Ok(())
    }
}

impl ManifestState {
    /// The state as the manifest's file holds it, without the frame and the checksum of that file.
    pub fn encode(&self) -> Vec<u8> {
        layout::encode(self)
    }

    /// Reads what [`ManifestState::encode`] wrote. The error says which rule the bytes break.
    pub fn decode(bytes: &[u8]) -> Result<ManifestState, DecodeError> {
        layout::decode(bytes)
    }
}

fn decode(bytes: &[u8], dir: &Path) -> Result<ManifestState, ManifestError> {
    Ok(layout::decode(bytes).map_err(|error| StateError::damaged(&dir.join(NAME), error.to_string()))?)
}

/// Creates the directory of a new store durably. It may hold a first manifest that was never finished, and nothing else.
fn prepare_dir(disk: &dyn Disk, dir: &Path) -> Result<(), ManifestError> {
    disk.create_dir_all(dir).map_err(ManifestError::disk("create", dir))?;
    let listing = disk.list(dir).map_err(ManifestError::disk("list", dir))?;
    if let Some(other) = listing.into_iter().find(|entry| entry.name != "manifest.new") {
        return Err(ManifestError::Missing { dir: dir.to_path_buf(), beside: other.name });
    }
    Ok(sync_ancestors(disk, dir)?)
}

fn refusal(edit: usize, broken: BrokenRule) -> ManifestError {
    match broken {
        BrokenRule::TooMany { what, limit } => ManifestError::Full { what, limit },
        broken => ManifestError::Contradiction { edit, broken },
    }
}

#[cfg(test)]
mod tests;

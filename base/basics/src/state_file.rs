//! The one way to keep a state that is written whole: a position, a list of tenants, a manifest.
//!
//! [`StateFormat::write`] replaces a file. [`StateFile`] overwrites a mirrored file in place, which needs no free space: on a
//! full disk, data can only be deleted after a state says so.
//!
//! Always true:
//! - after a write returned `Ok`, a crash or power cut leaves that state or a later one;
//! - both slots of a mirrored file hold that state, so damage to one slot never brings an older state back;
//! - a file is not written to again after a failed write or sync;
//! - a damaged file is an error, never an absent one.
//!
//! docs/formats/state-file.md draws the bytes and names the proofs. Start at [`StateFormat`].

mod slot;

use crate::disk::{Disk, DiskFile, OpenMode};
use crate::error_class::{ErrorClass, ignore_error};
use slot::{FoundSlot, NewSlot};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The two slots share no page, so a torn write cannot reach both.
const PAGE_BYTES: u64 = 4096;

/// One kind of state file.
#[derive(Debug, Clone, Copy)]
pub struct StateFormat {
    /// Tells this kind from others.
    pub magic: [u8; 8],
    /// The version of the state's layout. Files of other versions are refused.
    pub version: u32,
    /// The longest state. A longer one is neither written nor read.
    pub bytes_max: u64,
    /// How often the file holds the state.
    pub layout: StateLayout,
}

/// How often a file holds its state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StateLayout {
    /// Once. The file never changes after it got its name, so a backup may link to it.
    Single,
    /// Twice, in two slots of one size.
    Mirrored {
        /// Room for the state to grow on a full disk; see [`StateFile::write_keeping_spare`].
        spare_bytes: u64,
    },
}

/// Why a state cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum StateError {
    /// The disk failed.
    #[error("cannot {action} {}", path.display())]
    Disk {
        /// What was attempted.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// What the system said.
        source: io::Error,
    },
    /// The file holds no intact copy of the state.
    #[error("{} is damaged: {reason}", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What was found, and where.
        reason: String,
    },
    /// The file is intact, and another version of the program wrote it.
    #[error("{} has format {version} but this version reads format {supported}; use the version that wrote it", path.display())]
    OtherVersion {
        /// The file.
        path: PathBuf,
        /// Its version.
        version: u32,
        /// The version that this program reads.
        supported: u32,
    },
}

impl StateError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            StateError::Disk { .. } | StateError::OtherVersion { .. } => ErrorClass::Unavailable,
            StateError::Damaged { .. } => ErrorClass::Corrupt,
        }
    }

    /// Reports a state that its owner cannot decode.
    pub fn damaged(path: &Path, reason: impl Into<String>) -> StateError {
        StateError::Damaged { path: path.to_owned(), reason: reason.into() }
    }

    fn disk(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> StateError {
        move |source| StateError::Disk { action, path: path.to_owned(), source }
    }

    fn is_disk_full(&self) -> bool {
        use io::ErrorKind::{QuotaExceeded, StorageFull};
        matches!(self, StateError::Disk { source, .. } if matches!(source.kind(), StorageFull | QuotaExceeded))
    }
}

impl StateFormat {
    /// Reads the state at `path` and changes nothing; `None` when there is no file.
    pub fn read(&self, disk: &dyn Disk, path: &Path) -> Result<Option<Vec<u8>>, StateError> {
        let Some(file) = open_existing(disk, path, OpenMode::Read)? else { return Ok(None) };
        slot::read_newest(self, &*file, path).map(|found| Some(found.state))
    }

    /// Replaces the file at `path` with one whose state is `pieces`, joined. Its directory must exist.
    ///
    /// After an error a restart finds the old state or the new one.
    pub fn write(&self, disk: &dyn Disk, path: &Path, pieces: &[&[u8]]) -> Result<(), StateError> {
        let slot = NewSlot::new(self, 1, pieces).map_err(StateError::disk("write", path))?;
        self.write_temporary(disk, path, &slot)?;
        rename_into_place(disk, path)
    }

    /// Writes and syncs the file that will replace `path`.
    fn write_temporary(&self, disk: &dyn Disk, path: &Path, slot: &NewSlot<'_>) -> Result<OpenFile, StateError> {
        let path = temporary_path(path);
        ignore_error(disk.remove_file(&path), "usually there is none; if one stays, creating it fails below");
        let file = disk.open(&path, OpenMode::CreateNew).map_err(StateError::disk("create", &path))?;
        let (slot_count, slot_bytes) = match self.layout {
            StateLayout::Single => (1, slot.bytes()),
            StateLayout::Mirrored { spare_bytes } => (2, (slot.bytes() + 2 * spare_bytes).next_multiple_of(PAGE_BYTES)),
        };
        let written = (0..slot_count)
            .try_for_each(|number| slot.write(&*file, number * slot_bytes, slot_bytes))
            .map_err(StateError::disk("write", &path))
            .and_then(|()| file.sync_all().map_err(StateError::disk("sync", &path)));
        if written.is_err() {
            ignore_error(disk.remove_file(&path), "the next write removes it");
        }
        written.map(|()| OpenFile { file, slot_bytes, intact_slot: 1, is_inherited: false })
    }
}

/// A mirrored file that is kept open and overwritten in place.
pub struct StateFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    format: StateFormat,
    spare_bytes: u64,
    generation: u64,
    open: Option<OpenFile>,
    is_in_doubt: bool,
    damaged_copy: Option<StateError>,
}

struct OpenFile {
    file: Box<dyn DiskFile>,
    slot_bytes: u64,
    /// A slot that holds the current state. It is overwritten last.
    intact_slot: u64,
    /// An earlier process wrote the file, and one of its syncs may have failed. It is used only while the disk is full.
    is_inherited: bool,
}

impl StateFile {
    /// Names the file without touching the disk. The format must be mirrored, and the directory must exist before a write.
    pub fn new(disk: Arc<dyn Disk>, path: PathBuf, format: StateFormat) -> StateFile {
        let StateLayout::Mirrored { spare_bytes } = format.layout else {
            panic!("only a mirrored file is overwritten")
        };
        StateFile { disk, path, format, spare_bytes, generation: 0, open: None, is_in_doubt: false, damaged_copy: None }
    }

    /// Reads the state at a start; `None` when there is no file. After an error the file can still be written.
    ///
    /// The state may be in the page cache only. Write it again before deleting anything because of it.
    pub fn read(&mut self) -> Result<Option<Vec<u8>>, StateError> {
        let Some(file) = open_existing(&*self.disk, &self.path, OpenMode::ReadWrite)? else { return Ok(None) };
        let FoundSlot { number, slot_bytes, generation, state, other_damage } =
            slot::read_newest(&self.format, &*file, &self.path)?;
        self.generation = generation;
        self.damaged_copy = other_damage;
        self.open = Some(OpenFile { file, slot_bytes, intact_slot: number, is_inherited: true });
        Ok(Some(state))
    }

    /// Why [`StateFile::read`] could use only one of the two copies: a crash tore the other, or the disk damaged it. The next write
    /// repairs it.
    pub fn damaged_copy(&self) -> Option<&StateError> {
        self.damaged_copy.as_ref()
    }

    /// Makes `state` durable. Needs no free space while it fits its slot. After an error, see [`StateFile::is_in_doubt`].
    pub fn write(&mut self, state: &[u8]) -> Result<(), StateError> {
        self.write_with_capacity(state, 0)
    }

    /// Like [`StateFile::write`], but fails on a full disk rather than use the spare bytes of the slot.
    pub fn write_keeping_spare(&mut self, state: &[u8]) -> Result<(), StateError> {
        self.write_with_capacity(state, self.spare_bytes)
    }

    /// Tells whether a restart may find the state of a write that failed. The next successful write ends the doubt.
    pub fn is_in_doubt(&self) -> bool {
        self.is_in_doubt
    }

    fn write_with_capacity(&mut self, state: &[u8], available_bytes: u64) -> Result<(), StateError> {
        self.generation = self.generation.wrapping_add(1);
        let pieces = [state];
        let slot =
            NewSlot::new(&self.format, self.generation, &pieces).map_err(StateError::disk("write", &self.path))?;
        let fits = |open: &OpenFile| slot.bytes() + available_bytes <= open.slot_bytes;
        let open = match self.open.take_if(|open| fits(open) && !open.is_inherited) {
            Some(open) => self.overwrite(open, &slot)?,
            None => match self.format.write_temporary(&*self.disk, &self.path, &slot) {
                Ok(new) => {
                    self.open = None;
                    self.is_in_doubt = true;
                    rename_into_place(&*self.disk, &self.path)?;
                    new
                }
                Err(error) => {
                    let open = self.open.take_if(|open| fits(open) && error.is_disk_full()).ok_or(error)?;
                    // The intact slot and the file's name have to be on the disk before the other slot is touched.
                    open.file.sync_all().map_err(StateError::disk("sync", &self.path))?;
                    sync_parent(&*self.disk, &self.path)?;
                    self.overwrite(open, &slot)?
                }
            },
        };
        self.open = Some(open);
        self.is_in_doubt = false;
        Ok(())
    }

    fn overwrite(&mut self, open: OpenFile, slot: &NewSlot<'_>) -> Result<OpenFile, StateError> {
        self.is_in_doubt = true;
        for number in [1 - open.intact_slot, open.intact_slot] {
            slot.write(&*open.file, number * open.slot_bytes, slot.bytes())
                .map_err(StateError::disk("write", &self.path))?;
            open.file.sync_data().map_err(StateError::disk("sync", &self.path))?;
        }
        Ok(open)
    }
}

/// Makes the name of `dir` durable, and those of the directories above it: an earlier start may have created them and crashed.
pub fn sync_ancestors(disk: &dyn Disk, dir: &Path) -> Result<(), StateError> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem, Unsupported};
    for path in dir.ancestors().filter(|path| path.parent().is_some()) {
        match sync_parent(disk, path) {
            // This program did not create that directory: it belongs to another user, or to another kind of file system.
            Err(StateError::Disk { source, .. })
                if matches!(source.kind(), PermissionDenied | InvalidInput | Unsupported | ReadOnlyFilesystem) =>
            {
                break;
            }
            synced => synced?,
        }
    }
    Ok(())
}

fn open_existing(disk: &dyn Disk, path: &Path, mode: OpenMode) -> Result<Option<Box<dyn DiskFile>>, StateError> {
    match disk.open(path, mode) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        opened => opened.map(Some).map_err(StateError::disk("open", path)),
    }
}

fn temporary_path(path: &Path) -> PathBuf {
    path.with_added_extension("new")
}

fn rename_into_place(disk: &dyn Disk, path: &Path) -> Result<(), StateError> {
    disk.rename(&temporary_path(path), path).map_err(StateError::disk("replace", path))?;
    sync_parent(disk, path)
}

fn sync_parent(disk: &dyn Disk, path: &Path) -> Result<(), StateError> {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    disk.sync_dir(dir).map_err(StateError::disk("sync", dir))
}

//! A small state that is kept whole: a position, a list of names, a few settings.
//!
//! The file has two slots of one size. A write goes to the slot that is older and is synced, so the last state that was
//! reported durable is never touched. Slots are overwritten where they lie: a full disk keeps nobody from writing that
//! something may go. A state that outgrows its slot, and the first write after a start, get a new file that takes the place of
//! the old one: nobody knows whether a sync of the old one has failed in an earlier process.
//!
//! Always true:
//! - after [`StateFile::write`] returned `Ok`, a crash or power cut leaves that state or a later one;
//! - damage is told apart from absence: [`Found::Damaged`] is never read as "nothing was kept yet".
//!
//! docs/formats/state-file.md draws the slots. Start at [`StateFile::open`].

use crate::disk::{Disk, DiskFile, OpenMode};
use crate::error_class::carry_on;
use crc32c::crc32c;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Slots begin at multiples of what disks write at once.
const SLOT_STEP_BYTES: usize = 4096;
/// Magic, generation, length, checksum.
const HEADER_BYTES: usize = 24;
/// Largest state. It is written whole each time, so what grows belongs elsewhere.
const STATE_BYTES_MAX: usize = 16 * 1024 * 1024;

/// A small state on disk.
pub struct StateFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    /// Tells one kind of state from another.
    magic: [u8; 8],
    generation: u64,
    slots: Option<Slots>,
    /// The names of the directories on the way to it are durable.
    has_durable_dirs: bool,
}

/// The file that the next write goes to.
struct Slots {
    file: Box<dyn DiskFile>,
    bytes: usize,
    /// Written and synced by this process, without a failure since.
    is_trusted: bool,
}

/// What a start finds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Found {
    /// There is no file: nothing was ever kept.
    Nothing,
    /// There is a file, and neither of its slots can be believed.
    Damaged,
    /// The last state. It may lie in the system's memory only: write it again before something is given up on its word.
    State(Vec<u8>),
}

impl StateFile {
    /// Reads the state at `path`.
    ///
    /// # Errors
    /// When the file is there and cannot be opened.
    pub fn open(disk: Arc<dyn Disk>, path: &Path, magic: [u8; 8]) -> io::Result<(StateFile, Found)> {
        let path = path.to_owned();
        let mut state = StateFile { disk, path, magic, generation: 0, slots: None, has_durable_dirs: false };
        let file = match state.disk.open(&state.path, OpenMode::ReadWrite) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok((state, Found::Nothing)),
            Err(error) => return Err(error),
        };
        let bytes = usize::try_from(file.len()? / 2).unwrap_or(usize::MAX);
        if !(HEADER_BYTES..=STATE_BYTES_MAX + SLOT_STEP_BYTES).contains(&bytes) {
            return Ok((state, Found::Damaged));
        }
        let read = |slot: usize| {
            // A second read tells a bad bit on the way from a bad bit on the disk.
            (0..2).find_map(|_| state.read_slot(&*file, slot, bytes))
        };
        let newest = [read(0), read(1)].into_iter().flatten().max_by_key(|(generation, _)| *generation);
        let Some((generation, found)) = newest else { return Ok((state, Found::Damaged)) };
        state.generation = generation;
        state.slots = Some(Slots { file, bytes, is_trusted: false });
        Ok((state, Found::State(found)))
    }

    /// Makes `state` durable. After an error a start finds this one or the one before.
    ///
    /// # Errors
    /// When the disk refuses, or the state is beyond 16 MiB.
    pub fn write(&mut self, state: &[u8]) -> io::Result<()> {
        if state.len() > STATE_BYTES_MAX {
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, "a small state has at most 16 MiB"));
        }
        self.generation += 1;
        let slot = self.encode(state);
        let slots = self.slots.take().filter(|slots| slot.len() <= slots.bytes);
        let written = match slots {
            Some(slots) if slots.is_trusted => self.overwrite(slots, &slot),
            // The old file has its blocks. On a full disk, and only there, it has to do.
            Some(slots) => match self.replace(&slot) {
                Err(error) if error.kind() == io::ErrorKind::StorageFull => self.overwrite(slots, &slot),
                replaced => replaced,
            },
            None => self.replace(&slot),
        };
        self.slots = Some(written?);
        self.has_durable_dirs = true;
        Ok(())
    }

    fn overwrite(&self, slots: Slots, slot: &[u8]) -> io::Result<Slots> {
        let at = if self.generation.is_multiple_of(2) { 0 } else { slots.bytes as u64 };
        slots.file.write_all_at(&mut [IoSlice::new(slot)], at)?;
        slots.file.sync_data()?;
        Ok(slots)
    }

    /// Writes a new file with the state in both slots, and gives it the name.
    fn replace(&self, slot: &[u8]) -> io::Result<Slots> {
        let dir = self.path.parent().unwrap_or(Path::new("."));
        self.disk.create_dir_all(dir)?;
        let new_path = self.path.with_added_extension("new");
        carry_on(self.disk.remove_file(&new_path), "usually there is none; one that stays cannot be created below");
        let file = self.disk.open(&new_path, OpenMode::CreateNew)?;
        let bytes = slot.len().next_multiple_of(SLOT_STEP_BYTES);
        let filler = vec![0; bytes - slot.len()];
        let mut both = [IoSlice::new(slot), IoSlice::new(&filler), IoSlice::new(slot), IoSlice::new(&filler)];
        file.write_all_at(&mut both, 0)?;
        file.sync_all()?;
        self.disk.rename(&new_path, &self.path)?;
        self.disk.sync_dir(dir)?;
        if !self.has_durable_dirs {
            self.sync_above(dir)?;
        }
        Ok(Slots { file, bytes, is_trusted: true })
    }

    /// Makes the names of directories durable that this or an earlier process may have created.
    fn sync_above(&self, dir: &Path) -> io::Result<()> {
        for above in dir.ancestors().skip(1) {
            let above = if above.as_os_str().is_empty() { Path::new(".") } else { above };
            match self.disk.sync_dir(above) {
                // It belongs to others, or to a file system without such a call, and was there before us.
                Err(error) if is_of_others(&error) => break,
                synced => synced?,
            }
        }
        Ok(())
    }

    fn encode(&self, state: &[u8]) -> Vec<u8> {
        let length = u32::try_from(state.len()).expect("a state has at most 16 MiB");
        let mut slot = Vec::with_capacity(HEADER_BYTES + state.len());
        slot.extend_from_slice(&self.magic);
        slot.extend_from_slice(&self.generation.to_le_bytes());
        slot.extend_from_slice(&length.to_le_bytes());
        let checksum = crc32c::crc32c_append(crc32c(&slot), state);
        slot.extend_from_slice(&checksum.to_le_bytes());
        slot.extend_from_slice(state);
        slot
    }

    /// The generation and state of a slot; `None` when it is torn, damaged or of another kind.
    fn read_slot(&self, file: &dyn DiskFile, slot: usize, slot_bytes: usize) -> Option<(u64, Vec<u8>)> {
        let at = (slot * slot_bytes) as u64;
        let mut header = [0; HEADER_BYTES];
        file.read_exact_at(&mut header, at).ok()?;
        let (magic, rest) = header.split_first_chunk::<8>()?;
        let (generation, rest) = rest.split_first_chunk::<8>()?;
        let (length, rest) = rest.split_first_chunk::<4>()?;
        let checksum = u32::from_le_bytes(*rest.first_chunk::<4>()?);
        let length = usize::try_from(u32::from_le_bytes(*length)).ok()?;
        if *magic != self.magic || length > slot_bytes - HEADER_BYTES {
            return None;
        }
        let mut state = vec![0; length];
        file.read_exact_at(&mut state, at + HEADER_BYTES as u64).ok()?;
        let covered = crc32c(header.get(..HEADER_BYTES - 4)?);
        (crc32c::crc32c_append(covered, &state) == checksum).then(|| (u64::from_le_bytes(*generation), state))
    }
}

fn is_of_others(error: &io::Error) -> bool {
    use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem, Unsupported};
    matches!(error.kind(), PermissionDenied | InvalidInput | Unsupported | ReadOnlyFilesystem)
}

//! Saves the slots of a table for the next start. Drawn in docs/formats/copies.md.
//!
//! The files form a ring, and each has the slots of a range of positions. Only the newest is rewritten, so a seal writes little more
//! than its own records' slots. Losing a file loses no data: a later copy of its records is stored again.

use super::{RecordCopies, Slot, position_of};
use crate::limits::COPIES_BYTES_MAX;
use basics::{ByteReader, Disk, StateError, StateFormat, StateLayout, error_chain};
use model::Signal;
use parking_lot::Mutex;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The next file is begun when one has this fraction of the table's slots.
const FILES_PER_TABLE: usize = 8;
/// The newest file may be nearly empty.
const FILE_COUNT: usize = FILES_PER_TABLE + 1;
const HEADER_BYTES: u64 = 16;
const FORMAT: StateFormat = StateFormat {
    magic: *b"OTRCOPYS",
    version: 1,
    bytes_max: HEADER_BYTES + COPIES_BYTES_MAX,
    layout: StateLayout::Single,
};

/// The files of one signal.
pub(crate) struct CopiesFiles {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    signal: Signal,
    newest: FileFacts,
}

#[derive(Debug, Clone, Default)]
struct FileFacts {
    number: usize,
    positions: Range<u64>,
    slot_count: usize,
}

impl CopiesFiles {
    pub(crate) fn in_dir(disk: Arc<dyn Disk>, data_dir: &Path, signal: Signal) -> CopiesFiles {
        CopiesFiles { disk, dir: data_dir.join(super::DIR), signal, newest: FileFacts::default() }
    }

    /// Adds the slots of the entries before `read_from` to a table. The store has all entries before `sealed`.
    ///
    /// A file that cannot be read is logged and left out. One that the store is behind, as after a restore, is removed.
    pub(crate) fn load(&mut self, copies: &mut RecordCopies, read_from: u64, sealed: u64) {
        let mut files = Vec::new();
        for number in 0..FILE_COUNT {
            match self.read(number) {
                Ok(Some((facts, _))) if facts.positions.end > sealed => {
                    basics::ignore_error(self.disk.remove_file(&self.path(number)), "the next start tries again");
                }
                Ok(file) => files.extend(file),
                Err(error) => {
                    tracing::warn!(error = %error_chain(&error), "copies of records from before the restart may be stored");
                }
            }
        }
        files.sort_by_key(|(facts, _)| facts.positions.start);
        for (facts, bytes) in files {
            for slot in bytes.as_chunks().0.iter().copied().map(Slot::from_le_bytes) {
                let position = position_of(slot, facts.positions.end);
                if position < read_from {
                    copies.insert(slot, position);
                }
            }
            self.newest = facts;
        }
    }

    /// Saves the slots of the entries before `sealed`, unless there are no new ones.
    pub(crate) fn save(&mut self, copies: &Mutex<RecordCopies>, sealed: u64) -> Result<(), StateError> {
        let copies = copies.lock();
        let FileFacts { mut number, positions: Range { mut start, end: saved_end }, slot_count } = self.newest;
        if sealed.min(copies.end) <= saved_end {
            return Ok(());
        }
        if slot_count >= copies.slot_count().div_ceil(FILES_PER_TABLE) {
            number = (number + 1) % FILE_COUNT;
            start = saved_end;
        }
        let slots: Vec<[u8; size_of::<Slot>()]> = copies.slots_within(start..sealed).map(Slot::to_le_bytes).collect();
        drop(copies);
        basics::ignore_error(self.disk.create_dir_all(&self.dir), "writing the file fails too");
        let header = [start, sealed].map(u64::to_le_bytes);
        FORMAT.write(&*self.disk, &self.path(number), &[header.as_flattened(), slots.as_flattened()])?;
        self.newest = FileFacts { number, positions: start..sealed, slot_count: slots.len() };
        Ok(())
    }

    /// The facts of a file, and the bytes of its slots.
    fn read(&self, number: usize) -> Result<Option<(FileFacts, Vec<u8>)>, StateError> {
        let path = self.path(number);
        let Some(mut bytes) = FORMAT.read(&*self.disk, &path)? else { return Ok(None) };
        let mut input = ByteReader(&bytes);
        let (start, end) = input.u64().zip(input.u64()).ok_or_else(|| StateError::damaged(&path, "it is truncated"))?;
        let header_bytes = bytes.len() - input.0.len();
        bytes.drain(..header_bytes);
        Ok(Some((FileFacts { number, positions: start..end, slot_count: bytes.len() / size_of::<Slot>() }, bytes)))
    }

    fn path(&self, number: usize) -> PathBuf {
        self.dir.join(format!("{}-{number}", self.signal.name()))
    }
}

//! The index file: numbered sections, each with its own checksum, and a directory of them at the end.
//!
//! Drawn in docs/formats/part.md. The contents of a section are opaque here.

use crate::formats::part::bytes_read;
use crate::formats::part::error::PartError;
use crate::formats::part::records_file::FileFacts;
use basics::{Disk, DiskFile, OpenMode};
use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const MAGIC: &[u8; 8] = b"OTRINDEX";
const VERSION: u32 = 2;
const HEADER_BYTES: u64 = 16;
const ENTRY_BYTES: usize = 28;
const TRAILER_BYTES: usize = 16;

/// What a section is. Its number in the file is that of its variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Section {
    /// The summary of each row group.
    Groups = 1,
    /// The distinct streams.
    Streams,
    /// The distinct shapes.
    Shapes,
    /// Letters of a row group's variables.
    Letters = 7,
    /// Letters of a row group's attributes.
    ValueLetters,
    /// What the variables of the shapes have in common.
    VariableForms,
    /// Which characters the strings of a row group's attributes hold, column by column.
    Characters,
    /// The distinct names and values of labels, of a part with series.
    LabelTexts,
    /// The summaries of the row groups of such a part.
    SeriesGroups,
    /// The rows of one of them, and their pages.
    SeriesRows,
    /// Precomputed counts of records: number 0 by stream, number n by typed column n - 1.
    Rollup,
    /// The keys of attributes that have no column.
    OtherKeys,
    /// Words of a row group's messages that are in no shape.
    MessageWordSet,
    /// Words of a row group's attributes and ids.
    ValueWordSet,
    /// The row groups of each summarized piece, and the lengths of its tables.
    SummaryPieces,
    /// One table of the summary of a piece.
    SummaryTable,
    /// Which columns of a row group's shredded lines have escapes or references.
    Spellings,
    /// The streams of a row group, and the names of its rare attributes and fields.
    Inventory,
    /// Which records of a row group have each rare field.
    FieldDirectory,
    /// Which records of a row group have each attribute without a column.
    AttributeDirectory,
}

impl Section {
    fn number(self) -> u32 {
        self as u32
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Section::Groups => "list of row groups",
            Section::Streams => "list of streams",
            Section::Shapes => "list of shapes",
            Section::MessageWordSet => "words of messages",
            Section::ValueWordSet => "words of values",
            Section::Letters => "letters of variables",
            Section::ValueLetters => "letters of values",
            Section::VariableForms => "forms of variables",
            Section::Characters => "characters of columns",
            Section::LabelTexts => "texts of labels",
            Section::SeriesGroups => "list of row groups",
            Section::SeriesRows => "list of rows",
            Section::Rollup => "counts of records",
            Section::OtherKeys => "keys without a column",
            Section::SummaryPieces => "list of summaries",
            Section::SummaryTable => "table of a summary",
            Section::Spellings => "spellings of fields",
            Section::Inventory => "inventory of a row group",
            Section::FieldDirectory => "directory of fields",
            Section::AttributeDirectory => "directory of attributes",
        }
    }
}

#[derive(Debug, Clone, Copy)]
struct SectionLocation {
    section: u32,
    group: u32,
    offset: u64,
    bytes: u64,
    crc32c: u32,
}

/// An index file that is being written.
pub(crate) struct IndexWriter {
    path: PathBuf,
    file: Box<dyn DiskFile>,
    locations: Vec<SectionLocation>,
    written: u64,
}

impl IndexWriter {
    pub(crate) fn create(disk: &dyn Disk, path: &Path) -> Result<IndexWriter, PartError> {
        let file = disk.open(path, OpenMode::CreateTelemetry).map_err(PartError::disk("create", path))?;
        let mut writer = IndexWriter { path: path.to_path_buf(), file, locations: Vec::new(), written: 0 };
        let mut header = MAGIC.to_vec();
        header.extend(VERSION.to_le_bytes());
        header.extend(0u32.to_le_bytes());
        writer.append(&header)?;
        Ok(writer)
    }

    /// Adds a section; `group` is 0 for those of the whole part.
    pub(crate) fn add(&mut self, section: Section, group: u32, bytes: &[u8]) -> Result<(), PartError> {
        let location = SectionLocation {
            section: section.number(),
            group,
            offset: self.written,
            bytes: bytes.len() as u64,
            crc32c: crc32c::crc32c(bytes),
        };
        self.append(bytes)?;
        self.locations.push(location);
        Ok(())
    }

    /// Writes the directory and makes the file durable.
    pub(crate) fn finish(mut self) -> Result<FileFacts, PartError> {
        let mut tail = Vec::with_capacity(self.locations.len() * ENTRY_BYTES + TRAILER_BYTES);
        for location in &self.locations {
            tail.extend(location.section.to_le_bytes());
            tail.extend(location.group.to_le_bytes());
            tail.extend(location.offset.to_le_bytes());
            tail.extend(location.bytes.to_le_bytes());
            tail.extend(location.crc32c.to_le_bytes());
        }
        let sum = crc32c::crc32c(&tail);
        let count = u32::try_from(self.locations.len()).unwrap_or(u32::MAX);
        tail.extend(count.to_le_bytes());
        tail.extend(sum.to_le_bytes());
        tail.extend(MAGIC);
        self.append(&tail)?;
        self.file.sync_all().map_err(PartError::disk("sync", &self.path))?;
        Ok(FileFacts { bytes: self.written, tail_crc32c: crc32c::crc32c(&tail) })
    }

    fn append(&mut self, bytes: &[u8]) -> Result<(), PartError> {
        let written = self.file.write_all_at(&mut [IoSlice::new(bytes)], self.written);
        written.map_err(PartError::disk("write", &self.path))?;
        self.written += bytes.len() as u64;
        Ok(())
    }
}

/// An index file whose directory was read and checked. The file is open only during a read: a store has more parts than
/// a process may have files open.
pub(crate) struct IndexReader {
    path: PathBuf,
    disk: Arc<dyn Disk>,
    /// By section, then by row group.
    locations: Vec<SectionLocation>,
}

impl std::fmt::Debug for IndexReader {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("IndexReader").field("path", &self.path).field("sections", &self.locations.len()).finish()
    }
}

impl IndexReader {
    pub(crate) fn open(disk: &Arc<dyn Disk>, path: &Path, facts: FileFacts) -> Result<IndexReader, PartError> {
        let file = disk.open(path, OpenMode::Read).map_err(PartError::disk("open", path))?;
        let length = file.len().map_err(PartError::disk("measure", path))?;
        if length != facts.bytes {
            return Err(PartError::malformed(path, format!("it has {length} bytes, expected {}", facts.bytes)));
        }
        let too_short = || PartError::malformed(path, "it is shorter than an empty index");
        if length < HEADER_BYTES {
            return Err(too_short());
        }
        let header = read_at(&*file, path, 0, usize::try_from(HEADER_BYTES).unwrap_or(0))?;
        if header.first_chunk::<8>() != Some(MAGIC) {
            return Err(PartError::malformed(path, "it does not begin with the magic bytes of an index"));
        }
        let version = number(&header, 8);
        if version != VERSION {
            return Err(PartError::Version { path: path.to_path_buf(), found: version, known: VERSION });
        }
        if number(&header, 12) != 0 {
            return Err(PartError::malformed(path, "its header is invalid"));
        }
        let trailer_at = length.checked_sub(TRAILER_BYTES as u64).filter(|at| *at >= HEADER_BYTES);
        let trailer_at = trailer_at.ok_or_else(too_short)?;
        let trailer = read_at(&*file, path, trailer_at, TRAILER_BYTES)?;
        if trailer.last_chunk::<8>() != Some(MAGIC) {
            return Err(PartError::malformed(path, "it does not end with the magic bytes of an index"));
        }
        let count = number(&trailer, 0);
        let expected = number(&trailer, 4);
        let bytes = u64::from(count) * ENTRY_BYTES as u64;
        let offset = trailer_at.checked_sub(bytes).filter(|at| *at >= HEADER_BYTES);
        let offset = offset.ok_or_else(|| PartError::malformed(path, "its directory is longer than the file"))?;
        let directory = read_at(&*file, path, offset, usize::try_from(bytes).unwrap_or(usize::MAX))?;
        check(path, "directory", offset, &directory, expected)?;
        // The directory of another index would pass its own checksum too.
        check(path, "directory", offset, &[&directory[..], &trailer[..]].concat(), facts.tail_crc32c)?;
        let mut locations: Vec<SectionLocation> = directory
            .as_chunks::<ENTRY_BYTES>()
            .0
            .iter()
            .map(|entry| SectionLocation {
                section: number(entry, 0),
                group: number(entry, 4),
                offset: wide(entry, 8),
                bytes: wide(entry, 16),
                crc32c: number(entry, 24),
            })
            .collect();
        if !locations
            .iter()
            .all(|location| location.offset.checked_add(location.bytes).is_some_and(|end| end <= offset))
        {
            return Err(PartError::malformed(path, "a section extends beyond the file"));
        }
        locations.sort_by_key(|location| (location.section, location.group));
        Ok(IndexReader { path: path.to_path_buf(), disk: disk.clone(), locations })
    }

    /// The bytes of a section, checked; `None` when there is none.
    pub(crate) fn section(&self, section: Section, group: u32) -> Result<Option<Vec<u8>>, PartError> {
        let wanted = (section.number(), group);
        let Ok(index) = self.locations.binary_search_by_key(&wanted, |location| (location.section, location.group))
        else {
            return Ok(None);
        };
        let location = self.locations[index];
        let length = usize::try_from(location.bytes).map_err(|_| PartError::malformed(&self.path, section.name()))?;
        let bytes = open_and_read_at(&*self.disk, &self.path, location.offset, length)?;
        check(&self.path, section.name(), location.offset, &bytes, location.crc32c)?;
        Ok(Some(bytes))
    }

    /// Like `section`, for a section that every index has.
    pub(crate) fn required(&self, section: Section, group: u32) -> Result<Vec<u8>, PartError> {
        self.section(section, group)?
            .ok_or_else(|| PartError::malformed(&self.path, format!("it has no {}", section.name())))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        size_of_val(self.locations.as_slice())
    }

    /// Reads every section and compares its checksum.
    pub(crate) fn verify(&self) -> Result<(), PartError> {
        for index in &self.locations {
            let length = usize::try_from(index.bytes).map_err(|_| PartError::malformed(&self.path, "a section"))?;
            let bytes = open_and_read_at(&*self.disk, &self.path, index.offset, length)?;
            check(&self.path, "section", index.offset, &bytes, index.crc32c)?;
        }
        Ok(())
    }
}

/// Reads some bytes of a file that is not open.
pub(crate) fn open_and_read_at(disk: &dyn Disk, path: &Path, offset: u64, bytes: usize) -> Result<Vec<u8>, PartError> {
    let file = disk.open(path, OpenMode::Read).map_err(PartError::disk("open", path))?;
    read_at(&*file, path, offset, bytes)
}

pub(crate) fn read_at(file: &dyn DiskFile, path: &Path, offset: u64, bytes: usize) -> Result<Vec<u8>, PartError> {
    let mut buffer = vec![0; bytes];
    file.read_exact_at(&mut buffer, offset).map_err(PartError::disk("read", path))?;
    bytes_read::note(path, bytes as u64);
    Ok(buffer)
}

/// For fuzzing: makes the checksums of arbitrary bytes valid, for the directory and for each section within bounds.
pub(crate) fn repair_index_checksums(bytes: &mut [u8]) {
    let Some(trailer_at) = bytes.len().checked_sub(TRAILER_BYTES) else { return };
    let count = number(bytes, trailer_at) as usize;
    let Some(directory_at) = count.checked_mul(ENTRY_BYTES).and_then(|bytes| trailer_at.checked_sub(bytes)) else {
        return;
    };
    for at in (directory_at..trailer_at).step_by(ENTRY_BYTES) {
        let offset = usize::try_from(wide(bytes, at + 8)).unwrap_or(usize::MAX);
        let length = usize::try_from(wide(bytes, at + 16)).unwrap_or(usize::MAX);
        let section = bytes.get(offset..).and_then(|rest| rest.get(..length));
        if let Some(sum) = section.map(crc32c::crc32c) {
            bytes[at + 24..at + 28].copy_from_slice(&sum.to_le_bytes());
        }
    }
    let sum = crc32c::crc32c(&bytes[directory_at..trailer_at]);
    bytes[trailer_at + 4..trailer_at + 8].copy_from_slice(&sum.to_le_bytes());
}

pub(crate) fn check(
    path: &Path,
    what: &'static str,
    offset: u64,
    bytes: &[u8],
    expected: u32,
) -> Result<(), PartError> {
    let found = crc32c::crc32c(bytes);
    if found == expected {
        Ok(())
    } else {
        Err(PartError::Checksum { what, path: path.to_path_buf(), offset, expected, found })
    }
}

/// The little-endian number at `at`, which must be within bounds.
pub(crate) fn number(bytes: &[u8], at: usize) -> u32 {
    let number = bytes.get(at..).and_then(|rest| rest.first_chunk::<4>());
    number.map_or(0, |number| u32::from_le_bytes(*number))
}

pub(crate) fn wide(bytes: &[u8], at: usize) -> u64 {
    let number = bytes.get(at..).and_then(|rest| rest.first_chunk::<8>());
    number.map_or(0, |number| u64::from_le_bytes(*number))
}

//! The bytes of one slot: a header with a checksum, then the state.

use super::{StateError, StateFormat, StateLayout};
use crate::byte_reader::ByteReader;
use crate::disk::DiskFile;
use crc32c::{crc32c, crc32c_append};
use std::io::{self, IoSlice};
use std::path::Path;

/// Magic, version, generation, length and checksum.
const HEADER_BYTES: usize = 32;
const CHECKSUM_AT: usize = 28;
/// Bytes that are read back at once.
const CHUNK_BYTES: usize = 256 * 1024;

/// A state that is ready to be written.
pub(super) struct NewSlot<'s> {
    header: Vec<u8>,
    pieces: &'s [&'s [u8]],
    state_bytes: u64,
}

/// An intact slot of a file.
pub(super) struct FoundSlot {
    pub(super) number: u64,
    pub(super) slot_bytes: u64,
    pub(super) generation: u64,
    pub(super) state: Vec<u8>,
    /// Why the other slot of a mirrored file could not be used.
    pub(super) other_damage: Option<StateError>,
}

impl<'s> NewSlot<'s> {
    pub(super) fn new(format: &StateFormat, generation: u64, pieces: &'s [&'s [u8]]) -> io::Result<NewSlot<'s>> {
        let state_bytes: u64 = pieces.iter().map(|piece| piece.len() as u64).sum();
        if state_bytes > format.bytes_max {
            let message = format!("{state_bytes} bytes exceed the limit of {}", format.bytes_max);
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
        }
        let mut header = format.magic.to_vec();
        header.extend(format.version.to_le_bytes());
        header.extend(generation.to_le_bytes());
        header.extend(state_bytes.to_le_bytes());
        let checksum = pieces.iter().fold(crc32c(&header), |checksum, piece| crc32c_append(checksum, piece));
        header.extend(checksum.to_le_bytes());
        Ok(NewSlot { header, pieces, state_bytes })
    }

    /// The length of header and state.
    pub(super) fn bytes(&self) -> u64 {
        HEADER_BYTES as u64 + self.state_bytes
    }

    /// Writes the slot at `offset`, with zeroes up to `padded_bytes`, and reads it back. Does not sync.
    pub(super) fn write(&self, file: &dyn DiskFile, mut offset: u64, padded_bytes: u64) -> io::Result<()> {
        let pieces = || [self.header.as_slice()].into_iter().chain(self.pieces.iter().copied());
        let zeroes = vec![0; usize::try_from(padded_bytes - self.bytes()).map_err(io::Error::other)?];
        let mut slices: Vec<IoSlice<'_>> = pieces().chain([zeroes.as_slice()]).map(IoSlice::new).collect();
        file.write_all_at(&mut slices, offset)?;
        let mut found = Vec::new();
        for chunk in pieces().flat_map(|piece| piece.chunks(CHUNK_BYTES)) {
            found.resize(chunk.len(), 0);
            retry_once(|| {
                file.read_exact_at(&mut found, offset)?;
                if found == chunk {
                    Ok(())
                } else {
                    Err(io::Error::other("the bytes read back differ from those written"))
                }
            })?;
            offset += chunk.len() as u64;
        }
        Ok(())
    }
}

/// Reads the intact slot with the highest generation.
pub(super) fn read_newest(format: &StateFormat, file: &dyn DiskFile, path: &Path) -> Result<FoundSlot, StateError> {
    let file_bytes = file.len().map_err(StateError::disk("measure", path))?;
    let read = |number, slot_bytes| retry_once(|| read_slot(format, file, path, number, slot_bytes));
    if format.layout == StateLayout::Single {
        return read(0, file_bytes);
    }
    // The same flip in both headers is no accident, so this holds even for a format with another checksum.
    let [version, other] = [0, file_bytes / 2].map(|offset| version_at(format, file, offset));
    if let Some(version) = version.filter(|version| other == Some(*version) && *version != format.version) {
        return Err(StateError::OtherVersion { path: path.to_owned(), version, supported: format.version });
    }
    match [0, 1].map(|number| read(number, file_bytes / 2)) {
        [Err(other @ StateError::OtherVersion { .. }), _] | [_, Err(other @ StateError::OtherVersion { .. })] => {
            Err(other)
        }
        [Ok(first), Ok(second)] if first.generation == second.generation && first.state != second.state => {
            Err(StateError::damaged(path, format!("the copies at byte 0 and at byte {} differ", second.slot_bytes)))
        }
        [Ok(first), Ok(second)] => Ok(if first.generation > second.generation { first } else { second }),
        [Ok(found), Err(error)] | [Err(error), Ok(found)] => Ok(FoundSlot { other_damage: Some(error), ..found }),
        // A slot that could not be read may be intact.
        [Err(_), Err(error @ StateError::Disk { .. })] | [Err(error), Err(_)] => Err(error),
    }
}

fn version_at(format: &StateFormat, file: &dyn DiskFile, offset: u64) -> Option<u32> {
    let mut start = [0; 12];
    file.read_exact_at(&mut start, offset).ok()?;
    ByteReader(start.strip_prefix(&format.magic)?).u32()
}

fn read_slot(
    format: &StateFormat,
    file: &dyn DiskFile,
    path: &Path,
    number: u64,
    slot_bytes: u64,
) -> Result<FoundSlot, StateError> {
    let offset = number * slot_bytes;
    let damaged = |reason: &str| StateError::damaged(path, format!("at byte {offset}, {reason}"));
    let available = slot_bytes.checked_sub(HEADER_BYTES as u64).ok_or_else(|| damaged("the header is truncated"))?;
    let mut header = [0; HEADER_BYTES];
    file.read_exact_at(&mut header, offset).map_err(StateError::disk("read", path))?;
    let mut input = ByteReader(&header);
    let (magic, version, generation, length, expected) =
        read_header_fields(&mut input).expect("the fields fill the header");
    if magic != format.magic {
        return Err(damaged(&format!("the header does not start with {}", format.magic.escape_ascii())));
    }
    // Until the checksum fits, another version may just as well be a flipped bit.
    let unknown_format = "the header has an unknown format; a different version of this program may have written it";
    let misfit = |reason: &str| damaged(if version == format.version { reason } else { unknown_format });
    let length = if length <= available.min(format.bytes_max) { usize::try_from(length).ok() } else { None };
    let mut state = vec![0; length.ok_or_else(|| misfit("the length in the header exceeds the size of the file"))?];
    file.read_exact_at(&mut state, offset + HEADER_BYTES as u64).map_err(StateError::disk("read", path))?;
    let found = crc32c_append(crc32c(&header[..CHECKSUM_AT]), &state);
    if found != expected {
        return Err(misfit(&format!("the checksum is {found:08x}, expected {expected:08x}")));
    }
    if version != format.version {
        return Err(StateError::OtherVersion { path: path.to_owned(), version, supported: format.version });
    }
    Ok(FoundSlot { number, slot_bytes, generation, state, other_damage: None })
}

/// Reads the magic, version, generation, length and checksum.
fn read_header_fields(input: &mut ByteReader<'_>) -> Option<([u8; 8], u32, u64, u64, u32)> {
    Some((input.array::<8>()?, input.u32()?, input.u64()?, input.u64()?, input.u32()?))
}

/// A second read tells a bit that flipped on its way from a bit that flipped on the disk.
fn retry_once<T, E>(mut read: impl FnMut() -> Result<T, E>) -> Result<T, E> {
    read().or_else(|_| read())
}

//! The layout of the stored shapes.

use super::front_coding;
use super::list::END;
use crate::error::{StoredError, check_sum, length_at, number_at};
use crate::limits::{
    FRONT_CODED_SHAPES_PER_BLOCK, MERGED_SHAPES, SHAPE_BYTES_MAX, SHAPES_PER_BLOCK, WORD_BLOCK_BYTES_MAX,
    WORD_BLOCKS_MAX,
};
use crate::splitter::SPLITTER_VERSION;
use zstd::bulk::{Compressor, Decompressor};

const WHAT: &str = "shape index";
const MAGIC: &[u8; 8] = b"OTRSHAPE";
/// Blocks hold whole shapes.
const PLAIN_VERSION: u32 = 3;
const FRONT_CODED_VERSION: u32 = 4;
/// Front-coded blocks are small, so a higher level of zstd costs little. It saves a seventh.
const FRONT_CODED_ZSTD_LEVEL: i32 = 6;
const HEADER_BYTES: usize = 24;
const ENTRY_BYTES: usize = 12;

#[derive(Debug)]
pub(super) struct Layout {
    pub(super) count: u32,
    pub(super) shapes_per_block: usize,
    pub(super) blocks: Vec<PackedRange>,
    /// The blocks of the index of words; none when there is no such index.
    pub(super) words: Vec<PackedRange>,
}

/// Packed bytes within the stored form.
#[derive(Debug, Clone)]
pub(super) struct PackedRange {
    pub(super) offset: usize,
    packed_bytes: usize,
    pub(super) plain_bytes: usize,
    sum: u32,
    is_front_coded: bool,
    /// Shapes in a block; 0 for a block of words.
    pub(super) entries: usize,
}

/// Unpacks blocks of one stored form, and reuses its memory.
pub(super) struct Unpacker<'a> {
    bytes: &'a [u8],
    zstd: Decompressor<'static>,
}

impl<'a> Unpacker<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Unpacker<'a> {
        Unpacker { bytes, zstd: Decompressor::default() }
    }

    /// The unpacked bytes of a block, if it is as it was written.
    pub(super) fn unpack(&mut self, what: &'static str, block: &PackedRange) -> Result<Vec<u8>, StoredError> {
        let damaged = || StoredError::Damaged { what, offset: block.offset };
        let packed = self.bytes.get(block.offset..).and_then(|rest| rest.get(..block.packed_bytes));
        let packed = packed.ok_or_else(damaged)?;
        check_sum(what, block.offset, packed, block.sum)?;
        if block.is_front_coded {
            let bytes_max = block.plain_bytes + block.entries * front_coding::DIGITS_MAX;
            let coded = self.zstd.decompress(packed, bytes_max).map_err(|_| damaged())?;
            return front_coding::decode(&coded, block.plain_bytes).ok_or_else(damaged);
        }
        self.zstd.decompress(packed, block.plain_bytes).map_err(|_| damaged())
    }
}

/// The lengths and the checksum of a piece, from the head.
fn read_entry(bytes: &[u8], at: usize, offset: usize) -> Result<PackedRange, StoredError> {
    Ok(PackedRange {
        offset,
        packed_bytes: length_at(WHAT, bytes, at)?,
        plain_bytes: length_at(WHAT, bytes, at + 4)?,
        sum: number_at(WHAT, bytes, at + 8)?,
        is_front_coded: false,
        entries: 0,
    })
}

fn entry(packed: &[u8], plain_bytes: usize) -> [u8; ENTRY_BYTES] {
    let mut entry = [0; ENTRY_BYTES];
    entry[..4].copy_from_slice(&encode_length(packed.len()));
    entry[4..8].copy_from_slice(&encode_length(plain_bytes));
    entry[8..].copy_from_slice(&crc32c::crc32c(packed).to_le_bytes());
    entry
}

/// Encodes a length as four little-endian bytes.
fn encode_length(bytes: usize) -> [u8; 4] {
    u32::try_from(bytes).expect("shapes and their words are bounded").to_le_bytes()
}

pub(super) fn encode(texts: &[&str], words: Vec<Vec<u8>>, zstd_level: i32) -> Vec<u8> {
    let count = u32::try_from(texts.len()).ok().filter(|count| *count <= MERGED_SHAPES.count_max);
    let count = count.expect("no more shapes than a table takes");
    let mut out = MAGIC.to_vec();
    let is_front_coded = front_coding::pays_off(texts);
    let version = if is_front_coded { FRONT_CODED_VERSION } else { PLAIN_VERSION };
    let zstd_level = if is_front_coded { zstd_level.max(FRONT_CODED_ZSTD_LEVEL) } else { zstd_level };
    for number in [version, SPLITTER_VERSION, count, u32::try_from(words.len()).expect("blocks of words are few")] {
        out.extend_from_slice(&number.to_le_bytes());
    }
    let mut zstd = Compressor::new(zstd_level).expect("zstd accepts any level");
    let mut blocks = Vec::new();
    let shapes = texts.chunks(shapes_per_block(version)).map(|texts| {
        let plain_bytes = texts.iter().map(|text| text.len() + 1).sum();
        (plain_bytes, if is_front_coded { front_coding::encode(texts) } else { plain_block(texts) })
    });
    for (plain_bytes, block) in shapes.chain(words.into_iter().map(|block| (block.len(), block))) {
        let packed = zstd.compress(&block).expect("memory takes what is written to it");
        out.extend_from_slice(&entry(&packed, plain_bytes));
        blocks.extend_from_slice(&packed);
    }
    out.extend_from_slice(&crc32c::crc32c(&out).to_le_bytes());
    out.extend_from_slice(&blocks);
    out
}

fn shapes_per_block(version: u32) -> usize {
    if version == FRONT_CODED_VERSION { FRONT_CODED_SHAPES_PER_BLOCK } else { SHAPES_PER_BLOCK }
}

fn plain_block(texts: &[&str]) -> Vec<u8> {
    let mut plain = Vec::new();
    for text in texts {
        assert!(!text.as_bytes().contains(&END), "a shape holds no digit");
        plain.extend_from_slice(text.as_bytes());
        plain.push(END);
    }
    plain
}

impl Layout {
    /// Reads the head and checks that it describes the whole of `bytes`.
    pub(super) fn read(bytes: &[u8]) -> Result<Layout, StoredError> {
        if bytes.get(..8) != Some(MAGIC) {
            return Err(damaged_at(0));
        }
        let version = number_at(WHAT, bytes, 8)?;
        let splitter = number_at(WHAT, bytes, 12)?;
        if !matches!(version, PLAIN_VERSION | FRONT_CODED_VERSION) {
            return Err(StoredError::Version { what: WHAT, found: version, known: FRONT_CODED_VERSION });
        }
        if splitter != SPLITTER_VERSION {
            return Err(StoredError::Version { what: WHAT, found: splitter, known: SPLITTER_VERSION });
        }
        let count = number_at(WHAT, bytes, 16)?;
        if count > MERGED_SHAPES.count_max {
            return Err(damaged_at(16));
        }
        let entries = usize::try_from(count).map_err(|_| damaged_at(16))?;
        let words =
            Some(length_at(WHAT, bytes, 20)?).filter(|words| *words <= WORD_BLOCKS_MAX).ok_or(damaged_at(20))?;
        let shapes_per_block = shapes_per_block(version);
        let head_bytes = HEADER_BYTES + (entries.div_ceil(shapes_per_block) + words) * ENTRY_BYTES;
        let sum = number_at(WHAT, bytes, head_bytes)?;
        check_sum(WHAT, 0, &bytes[..head_bytes], sum)?;
        let mut layout = Layout { count, shapes_per_block, blocks: Vec::new(), words: Vec::new() };
        let mut offset = head_bytes + 4;
        for (at, first) in (HEADER_BYTES..head_bytes).step_by(ENTRY_BYTES).zip((0..).step_by(shapes_per_block)) {
            let mut index = read_entry(bytes, at, offset)?;
            index.entries = shapes_per_block.min(entries.saturating_sub(first));
            index.is_front_coded = version == FRONT_CODED_VERSION && index.entries > 0;
            let (blocks, bytes_max) = match index.entries {
                0 => (&mut layout.words, WORD_BLOCK_BYTES_MAX),
                entries => (&mut layout.blocks, entries * (SHAPE_BYTES_MAX + 1)),
            };
            if index.plain_bytes > bytes_max {
                return Err(damaged_at(at));
            }
            offset = offset.checked_add(index.packed_bytes).ok_or(damaged_at(at))?;
            blocks.push(index);
        }
        if offset != bytes.len() {
            return Err(damaged_at(bytes.len()));
        }
        Ok(layout)
    }
}

/// Builds the error for damage at an offset of the stored index.
fn damaged_at(offset: usize) -> StoredError {
    StoredError::Damaged { what: WHAT, offset }
}

/// For fuzzing: makes all checksums valid that the head locates.
#[cfg(any(test, feature = "fuzz"))]
pub(super) fn repair_checksums(bytes: &mut [u8]) {
    let count = length_at(WHAT, bytes, 16).unwrap_or(usize::MAX);
    let words = length_at(WHAT, bytes, 20).unwrap_or(usize::MAX);
    let shapes_per_block = shapes_per_block(number_at(WHAT, bytes, 8).unwrap_or(PLAIN_VERSION));
    if count > bytes.len() * shapes_per_block || words > WORD_BLOCKS_MAX {
        return;
    }
    let head_bytes = HEADER_BYTES + (count.div_ceil(shapes_per_block) + words) * ENTRY_BYTES;
    let mut offset = head_bytes + 4;
    for at in (HEADER_BYTES..head_bytes).step_by(ENTRY_BYTES) {
        let Ok(length) = length_at(WHAT, bytes, at) else { return };
        let sum = range_checksum(bytes, offset, length);
        put_checksum(bytes, at + 8, sum);
        offset = offset.saturating_add(length);
    }
    let sum = range_checksum(bytes, 0, head_bytes);
    put_checksum(bytes, head_bytes, sum);
}

/// Writes a checksum, if there is one and it fits.
#[cfg(any(test, feature = "fuzz"))]
fn put_checksum(bytes: &mut [u8], at: usize, sum: Option<u32>) {
    if let Some(sum) = sum
        && let Some(index) = bytes.get_mut(at..).and_then(|rest| rest.get_mut(..4))
    {
        index.copy_from_slice(&sum.to_le_bytes());
    }
}

/// Computes the checksum of a range, if it is within bounds.
#[cfg(any(test, feature = "fuzz"))]
fn range_checksum(bytes: &[u8], offset: usize, length: usize) -> Option<u32> {
    bytes.get(offset..).and_then(|rest| rest.get(..length)).map(crc32c::crc32c)
}

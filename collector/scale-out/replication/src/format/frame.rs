//! The frame around every log object and state: magic, version, length, checksum and compression.

use super::{FormatError, damaged};
use crate::limits::{OBJECT_BYTES_MAX, ZSTD_FRAME_BYTES, ZSTD_LEVEL};
use basics::ByteReader;
use bytes::Bytes;
use std::io::Cursor;

const VERSION: u16 = 1;
const HEADER_BYTES: usize = 14;
const CHECKSUM_BYTES: usize = 4;

/// Compresses `plain` and frames it.
pub(crate) fn wrap(magic: [u8; 8], plain: &[u8]) -> Bytes {
    wrap_pieces(magic, &[plain])
}

/// Like [`wrap`], for the concatenation of `pieces`. They pass through a small buffer, because the page faults of a whole copy
/// cost more than the copying.
pub(crate) fn wrap_pieces(magic: [u8; 8], pieces: &[&[u8]]) -> Bytes {
    let length: usize = pieces.iter().map(|piece| piece.len()).sum();
    let mut out = Vec::with_capacity(HEADER_BYTES + zstd::compress_bound(length) + CHECKSUM_BYTES);
    out.extend(magic);
    out.extend(VERSION.to_le_bytes());
    out.extend(u32::try_from(length).expect("objects are far smaller than 4 GiB").to_le_bytes());
    let mut compressor = zstd::bulk::Compressor::new(ZSTD_LEVEL).expect("the level exists");
    let mut gathered = Vec::with_capacity(length.min(ZSTD_FRAME_BYTES));
    for piece in pieces.iter().flat_map(|piece| piece.chunks(ZSTD_FRAME_BYTES)) {
        if gathered.len() + piece.len() > ZSTD_FRAME_BYTES {
            append_compressed(&mut compressor, &mut out, &gathered);
            gathered.clear();
        }
        gathered.extend_from_slice(piece);
    }
    append_compressed(&mut compressor, &mut out, &gathered);
    out.extend(crc32c::crc32c(&out).to_le_bytes());
    out.into()
}

/// Compresses bytes into one zstd frame at the end of `out`.
fn append_compressed(compressor: &mut zstd::bulk::Compressor<'_>, out: &mut Vec<u8>, plain: &[u8]) {
    out.reserve(zstd::compress_bound(plain.len()));
    let written = out.len() as u64;
    let mut end = Cursor::new(out);
    end.set_position(written);
    compressor.compress_to_buffer(plain, &mut end).expect("there is room for the worst case");
}

/// Verifies a frame and decompresses its content.
pub(crate) fn open(magic: [u8; 8], object: &[u8]) -> Result<Bytes, FormatError> {
    let (covered, checksum) = object.split_last_chunk::<CHECKSUM_BYTES>().ok_or_else(|| damaged("it is truncated"))?;
    let mut input = ByteReader(covered);
    if input.array() != Some(magic) {
        return Err(damaged("it has the wrong magic bytes"));
    }
    let found = crc32c::crc32c(covered);
    let expected = u32::from_le_bytes(*checksum);
    if found != expected {
        return Err(damaged(format!("it has checksum {found:08x}, expected {expected:08x}")));
    }
    let (version, length) = input.u16().zip(input.u32()).ok_or_else(|| damaged("it is truncated"))?;
    if version != VERSION {
        return Err(FormatError::OtherVersion(version));
    }
    if u64::from(length) > OBJECT_BYTES_MAX {
        return Err(damaged(format!("its declared length of {length} bytes exceeds the limit of {OBJECT_BYTES_MAX}")));
    }
    let plain = zstd::bulk::decompress(input.rest(), length as usize).ok();
    let plain = plain.filter(|plain| plain.len() == length as usize);
    plain.map(Bytes::from).ok_or_else(|| damaged("it does not decompress to its declared length"))
}

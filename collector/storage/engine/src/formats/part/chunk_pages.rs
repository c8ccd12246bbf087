//! The pages of a column chunk in the forms that this program writes.
//!
//! The Parquet library reads any file; that generality costs it tens of microseconds for each chunk, and a query reads
//! thousands of chunks. So the few forms that occur here are parsed by hand: a header in Thrift's compact protocol,
//! then a zstd frame. Anything else is [`Unfamiliar`], and left to the library.
//!
//! Source: parquet-format, `parquet.thrift` (PageHeader); Thrift compact protocol.

use crate::formats::part::thrift::{DEPTH_MAX, Thrift, Unfamiliar, Wire};
use crate::limits::PAGE_BYTES_MAX;
use parquet::basic::{Compression, Type};
use parquet::schema::types::ColumnDescriptor;
use std::cell::RefCell;
use std::ops::Range;
use zstd::bulk::Decompressor;

/// How the bytes of a chunk's pages are packed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PagePacking {
    Plain,
    Zstd,
}

/// What a reader must know of a chunk before it reads its pages.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ChunkFormat {
    pub(crate) physical: Type,
    /// The highest repetition level and the highest definition level.
    pub(crate) levels: (i16, i16),
    /// `None` for a compression that only the library reads.
    packing: Option<PagePacking>,
    unpacked_bytes: usize,
}

impl PagePacking {
    pub(crate) fn from_compression(compression: Compression) -> Option<PagePacking> {
        match compression {
            Compression::ZSTD(_) => Some(PagePacking::Zstd),
            Compression::UNCOMPRESSED => Some(PagePacking::Plain),
            _ => None,
        }
    }
}

impl ChunkFormat {
    pub(crate) fn new(column: &ColumnDescriptor, packing: Option<PagePacking>, unpacked_bytes: usize) -> ChunkFormat {
        let levels = (column.max_rep_level(), column.max_def_level());
        ChunkFormat { physical: column.physical_type(), levels, packing, unpacked_bytes }
    }

    /// The pages of a chunk of this format.
    pub(crate) fn pages<'a>(&self, chunk: &'a [u8]) -> Result<ChunkPages<'a>, Unfamiliar> {
        Ok(ChunkPages::new(chunk, self.packing.ok_or(Unfamiliar)?, self.unpacked_bytes))
    }
}

/// What a page holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PageKind {
    Dictionary,
    Data,
}

/// How the values of a page are laid out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    Plain,
    /// Indexes into the dictionary.
    Numbers,
    Delta,
    /// The first bytes of all values, then their second bytes, and so on.
    Split,
    /// Texts that share a prefix: its length for each, the lengths of their suffixes, then the suffixes.
    Prefixed,
}

/// A page as it is stored in its chunk.
#[derive(Debug, Clone)]
pub(crate) struct PackedPage {
    pub(crate) kind: PageKind,
    pub(crate) layout: Layout,
    /// The number of values, including nulls.
    pub(crate) values: usize,
    unpacked_bytes: usize,
    packing: PagePacking,
    /// Its bytes in the chunk.
    range: Range<usize>,
}

/// Iterates over the pages of a chunk.
#[derive(Debug, Clone)]
pub(crate) struct ChunkPages<'a> {
    chunk: &'a [u8],
    at: usize,
    packing: PagePacking,
    unpacked_max: usize,
}

impl<'a> ChunkPages<'a> {
    /// `unpacked_max` is the longest that a page can be if the chunk's metadata is right.
    pub(crate) fn new(chunk: &'a [u8], packing: PagePacking, unpacked_max: usize) -> ChunkPages<'a> {
        ChunkPages { chunk, at: 0, packing, unpacked_max }
    }

    /// The next page; `None` at the end of the chunk.
    pub(crate) fn next(&mut self) -> Result<Option<PackedPage>, Unfamiliar> {
        let rest = self.chunk.get(self.at..).filter(|rest| !rest.is_empty());
        let Some(rest) = rest else { return Ok(None) };
        let mut thrift = Thrift::new(rest);
        let header = Header::read(&mut thrift)?;
        if header.packed_bytes > thrift.rest().len() || header.unpacked_bytes > self.unpacked_max.min(PAGE_BYTES_MAX) {
            return Err(Unfamiliar);
        }
        let start = self.chunk.len() - thrift.rest().len();
        self.at = start + header.packed_bytes;
        Ok(Some(PackedPage {
            kind: header.kind,
            layout: header.layout,
            values: header.values,
            unpacked_bytes: header.unpacked_bytes,
            packing: self.packing,
            range: start..self.at,
        }))
    }
}

thread_local! {
    /// Each thread creates one zstd context: creating it takes longer than unpacking a small page.
    static UNPACKER: RefCell<Option<Decompressor<'static>>> = const { RefCell::new(None) };
}

impl PackedPage {
    /// True when the page has no bytes.
    pub(crate) fn is_empty(&self) -> bool {
        self.values == 0 && self.unpacked_bytes == 0
    }

    pub(crate) fn unpacked_bytes(&self) -> usize {
        self.unpacked_bytes
    }

    /// Unpacks the page. `chunk` is the chunk that it was found in.
    pub(crate) fn unpack(&self, chunk: &[u8]) -> Result<Vec<u8>, Unfamiliar> {
        let packed = chunk.get(self.range.clone()).ok_or(Unfamiliar)?;
        if self.packing == PagePacking::Plain || self.unpacked_bytes == 0 {
            return self.for_right_length(packed.to_vec());
        }
        UNPACKER.with_borrow_mut(|unpacker| {
            let unpacker = match unpacker {
                Some(unpacker) => unpacker,
                None => unpacker.insert(Decompressor::new().map_err(|_| Unfamiliar)?),
            };
            let mut unpacked = Vec::with_capacity(self.unpacked_bytes);
            unpacker.decompress_to_buffer(packed, &mut unpacked).map_err(|_| Unfamiliar)?;
            self.for_right_length(unpacked)
        })
    }

    fn for_right_length(&self, bytes: Vec<u8>) -> Result<Vec<u8>, Unfamiliar> {
        if bytes.len() == self.unpacked_bytes { Ok(bytes) } else { Err(Unfamiliar) }
    }
}

/// True when the page headers chain up to the end of the chunk, whatever the pages hold. The library trusts the lengths
/// in a header, and a false one would keep it busy for hours.
pub(crate) fn has_whole_headers(chunk: &[u8]) -> bool {
    let mut rest = chunk;
    while !rest.is_empty() {
        let mut thrift = Thrift::new(rest);
        let mut packed = None;
        let mut kind = None;
        let mut fields = 0u32;
        let walked = thrift.each_field(&mut |thrift, field, wire| {
            fields |= u32::try_from(field).ok().and_then(|field| 1u32.checked_shl(field)).unwrap_or_default();
            match (field, wire) {
                (1, Wire::Int) => kind = Some(thrift.int()?),
                (3, Wire::Int) => packed = Some(thrift.int()?),
                _ => thrift.skip(wire, DEPTH_MAX)?,
            }
            Ok(())
        });
        let packed = packed.and_then(|packed| usize::try_from(packed).ok());
        let behind = packed.and_then(|packed| thrift.rest().get(packed..));
        // The header of each type of page is a field of its own.
        let page_header = match kind {
            Some(DATA_PAGE) => 1 << 5,
            Some(DICTIONARY_PAGE) => 1 << 7,
            Some(DATA_PAGE_V2) => 1 << 8,
            _ => return false,
        };
        match behind {
            Some(behind) if walked.is_ok() && fields & page_header != 0 => rest = behind,
            _ => return false,
        }
    }
    true
}

struct Header {
    kind: PageKind,
    layout: Layout,
    values: usize,
    packed_bytes: usize,
    unpacked_bytes: usize,
}

/// Values of `PageType` in parquet.thrift.
const DATA_PAGE: i64 = 0;
const DICTIONARY_PAGE: i64 = 2;
const DATA_PAGE_V2: i64 = 3;

impl Header {
    fn read(thrift: &mut Thrift<'_>) -> Result<Header, Unfamiliar> {
        let mut kind = None;
        let mut unpacked = None;
        let mut packed = None;
        let mut values = None;
        let mut layout = None;
        thrift.each_field(&mut |thrift, field, wire| {
            match (field, wire) {
                (1, Wire::Int) => kind = Some(thrift.int()?),
                (2, Wire::Int) => unpacked = Some(thrift.int()?),
                (3, Wire::Int) => packed = Some(thrift.int()?),
                // `DataPageHeader` and `DictionaryPageHeader` begin alike.
                (5 | 7, Wire::Struct) => thrift.each_field(&mut |thrift, field, wire| {
                    match (field, wire) {
                        (1, Wire::Int) => values = Some(thrift.int()?),
                        (2, Wire::Int) => layout = Some(thrift.int()?),
                        _ => thrift.skip(wire, DEPTH_MAX)?,
                    }
                    Ok(())
                })?,
                _ => thrift.skip(wire, DEPTH_MAX)?,
            }
            Ok(())
        })?;
        Ok(Header {
            kind: match kind {
                Some(DATA_PAGE) => PageKind::Data,
                Some(DICTIONARY_PAGE) => PageKind::Dictionary,
                _ => return Err(Unfamiliar),
            },
            // Values of `Encoding`; dictionary indexes have an older and a newer one.
            layout: match layout {
                Some(0) => Layout::Plain,
                Some(2 | 8) => Layout::Numbers,
                Some(5) => Layout::Delta,
                Some(7) => Layout::Prefixed,
                Some(9) => Layout::Split,
                _ => return Err(Unfamiliar),
            },
            values: checked_count(values)?,
            packed_bytes: checked_count(packed)?,
            unpacked_bytes: checked_count(unpacked)?,
        })
    }
}

/// Checks that a header field is present, fits 32 bits and is not negative.
///
/// All of them have 32 bits in Parquet.
fn checked_count(number: Option<i64>) -> Result<usize, Unfamiliar> {
    let number = number.and_then(|number| i32::try_from(number).ok()).ok_or(Unfamiliar)?;
    usize::try_from(number).map_err(|_| Unfamiliar)
}

#[cfg(test)]
mod tests;

//! Builds a column chunk: a sequence of pages, each a header in Thrift's compact protocol and a zstd frame.

use bytes::Bytes;
use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::{ColumnChunkMetaData, ColumnChunkMetaDataBuilder};
use parquet::schema::types::ColumnDescPtr;
use std::ops::Range;
use zstd::bulk::Compressor;
use zstd::zstd_safe::zstd_sys::ZSTD_EndDirective;
use zstd::zstd_safe::{InBuffer, OutBuffer, ResetDirective, compress_bound, get_error_name};

/// Pages so far.
pub(crate) struct Chunk<'c> {
    compressor: &'c mut Compressor<'static>,
    bytes: Vec<u8>,
    /// A page once it is packed.
    packed: Vec<u8>,
    /// The unpacked length of the chunk.
    unpacked_bytes: usize,
    /// Where the pages with values begin.
    data_start: usize,
    /// Those of the data pages.
    encodings: Vec<Encoding>,
}

/// A chunk and its metadata.
pub(crate) struct PackedBytes {
    pub(crate) bytes: Bytes,
    pub(crate) builder: ColumnChunkMetaDataBuilder,
}

/// Values of `PageType` in parquet.thrift.
const DATA_PAGE: i32 = 0;
const DICTIONARY_PAGE: i32 = 2;
/// A field header: the difference from the previous field's number, and the type.
const NEXT_INT: u8 = 1 << 4 | TYPE_I32;
const TYPE_I32: u8 = 5;
const TYPE_STRUCT: u8 = 12;
const STOP: u8 = 0;

impl<'c> Chunk<'c> {
    pub(crate) fn new(compressor: &'c mut Compressor<'static>) -> Chunk<'c> {
        Chunk {
            compressor,
            bytes: Vec::new(),
            packed: Vec::new(),
            unpacked_bytes: 0,
            data_start: 0,
            encodings: Vec::new(),
        }
    }

    /// The bytes so far.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Adds the dictionary page, which comes before all others.
    pub(crate) fn put_dictionary(&mut self, count: usize, plain: &[u8]) -> Result<()> {
        self.put(DICTIONARY_PAGE, plain, usize::MAX, |header| {
            // `dictionary_page_header` is field 7, four after the packed length.
            header.push(4 << 4 | TYPE_STRUCT);
            put_int(header, narrow(count)?);
            put_int(header, encoding_number(Encoding::PLAIN));
            Ok(())
        })?;
        self.data_start = self.bytes.len();
        Ok(())
    }

    /// Adds a data page with this many records.
    pub(crate) fn put_data(&mut self, records: usize, encoding: Encoding, plain: &[u8]) -> Result<()> {
        self.put_data_in_pieces(records, encoding, plain, usize::MAX)
    }

    /// Like [`Chunk::put_data`], where the frequencies of bytes change along the page. Counted from its end, each piece of
    /// `piece_bytes` gets zstd's codes of its own.
    pub(crate) fn put_data_in_pieces(
        &mut self,
        records: usize,
        encoding: Encoding,
        plain: &[u8],
        piece_bytes: usize,
    ) -> Result<()> {
        if !self.encodings.contains(&encoding) {
            self.encodings.push(encoding);
        }
        self.put(DATA_PAGE, plain, piece_bytes, |header| {
            // `data_page_header` is field 5, two after the packed length.
            header.push(2 << 4 | TYPE_STRUCT);
            put_int(header, narrow(records)?);
            put_int(header, encoding_number(encoding));
            // How levels are laid out: of definition, of repetition.
            put_int(header, encoding_number(Encoding::RLE));
            put_int(header, encoding_number(Encoding::RLE));
            Ok(())
        })
    }

    /// Repeats an earlier page, header included, so that it is not packed twice.
    pub(crate) fn put_again(&mut self, page: Range<usize>, unpacked_bytes: usize) {
        self.bytes.extend_from_within(page);
        self.unpacked_bytes += unpacked_bytes;
    }

    /// The unpacked length of all pages, headers included.
    pub(crate) fn unpacked_bytes(&self) -> usize {
        self.unpacked_bytes
    }

    fn put(
        &mut self,
        kind: i32,
        plain: &[u8],
        piece_bytes: usize,
        describe: impl FnOnce(&mut Vec<u8>) -> Result<()>,
    ) -> Result<()> {
        self.packed.clear();
        if plain.len() <= piece_bytes {
            self.packed.reserve(compress_bound(plain.len()));
            self.compressor.compress_to_buffer(plain, &mut self.packed)?;
        } else {
            self.compress_pieces(plain, piece_bytes)
                .map_err(|code| ParquetError::General(get_error_name(code).to_owned()))?;
        }
        let start = self.bytes.len();
        put_int(&mut self.bytes, kind);
        put_int(&mut self.bytes, narrow(plain.len())?);
        put_int(&mut self.bytes, narrow(self.packed.len())?);
        describe(&mut self.bytes)?;
        self.bytes.extend([STOP, STOP]);
        self.unpacked_bytes += self.bytes.len() - start + plain.len();
        self.bytes.extend_from_slice(&self.packed);
        Ok(())
    }

    /// Writes one frame, with a block for each piece. The error is zstd's code.
    fn compress_pieces(&mut self, plain: &[u8], piece_bytes: usize) -> std::result::Result<(), usize> {
        self.packed.reserve(plain.rchunks(piece_bytes).map(|piece| compress_bound(piece.len())).sum());
        let context = self.compressor.context_mut();
        let mut out = OutBuffer::around(&mut self.packed);
        context.reset(ResetDirective::SessionOnly)?;
        context.set_pledged_src_size(Some(plain.len() as u64))?;
        for (behind, piece) in plain.rchunks(piece_bytes).enumerate().rev() {
            let ending = if behind == 0 { ZSTD_EndDirective::ZSTD_e_end } else { ZSTD_EndDirective::ZSTD_e_flush };
            let unwritten = context.compress_stream2(&mut out, &mut InBuffer::around(piece), ending)?;
            assert!(unwritten == 0, "the buffer has room for the worst case");
        }
        Ok(())
    }

    /// Returns the chunk, with metadata as if it began at offset 0 of a file.
    pub(crate) fn end(self, described: ColumnDescPtr, records: u64) -> Result<PackedBytes> {
        let has_dictionary = self.data_start > 0;
        // RLE is the encoding of levels.
        let mut encodings = self.encodings;
        encodings.push(Encoding::RLE);
        if has_dictionary {
            encodings.push(Encoding::PLAIN);
        }
        let builder = ColumnChunkMetaData::builder(described)
            .set_compression(Compression::ZSTD(ZstdLevel::default()))
            .set_encodings(encodings)
            .set_num_values(i64::try_from(records).map_err(|_| too_long())?)
            .set_total_compressed_size(signed_length(self.bytes.len())?)
            .set_total_uncompressed_size(signed_length(self.unpacked_bytes)?)
            .set_data_page_offset(signed_length(self.data_start)?)
            .set_dictionary_page_offset(has_dictionary.then_some(0));
        Ok(PackedBytes { bytes: self.bytes.into(), builder })
    }
}

/// Converts a length to the signed type of Parquet's metadata.
fn signed_length(length: usize) -> Result<i64> {
    i64::try_from(length).map_err(|_| too_long())
}

/// Writes the next field, an integer of 32 bits.
fn put_int(header: &mut Vec<u8>, number: i32) {
    header.push(NEXT_INT);
    let zigzag = (number << 1) ^ (number >> 31);
    super::numbers::put_varint(header, u64::from(zigzag.cast_unsigned()));
}

fn encoding_number(encoding: Encoding) -> i32 {
    match encoding {
        Encoding::PLAIN => 0,
        Encoding::RLE => 3,
        Encoding::DELTA_BINARY_PACKED => 5,
        Encoding::DELTA_BYTE_ARRAY => 7,
        Encoding::RLE_DICTIONARY => 8,
        Encoding::BYTE_STREAM_SPLIT => 9,
        _ => unreachable!("pages are laid out in no other way here"),
    }
}

fn narrow(length: usize) -> Result<i32> {
    i32::try_from(length).map_err(|_| too_long())
}

fn too_long() -> ParquetError {
    ParquetError::General("a page is longer than 2 GiB".to_owned())
}

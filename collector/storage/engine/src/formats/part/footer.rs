//! Reads the footer of a records file, and keeps what queries need of it.
//!
//! The Parquet library takes about 400 bytes for each column chunk, and a month of logs has a million chunks. So a reader
//! keeps only the [`FileSchema`] of a part, and caches a [`ChunkTable`] with 32 bytes a chunk. The library's own form is
//! read only for merges, and for chunks that our decoders do not know.
//!
//! Start at [`Footer::read`].

use crate::formats::layout::Layout;
use crate::formats::part::checksums::{ChunkChecksums, has_possible_positions};
use crate::formats::part::chunk_pages::{ChunkFormat, PagePacking};
use crate::formats::part::column_types;
use crate::formats::part::error::PartError;
use crate::formats::part::group_facts::GroupFacts;
use crate::formats::part::index_file::{check, number, read_at};
use crate::formats::part::records_file::FileFacts;
use crate::formats::part::schema::{FileLayout, reading_schema};
use crate::formats::part::thrift::is_whole_struct;
use arrow_schema::SchemaRef;
use basics::{Disk, OpenMode};
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData, ParquetMetaDataReader};
use parquet::schema::types::{SchemaDescPtr, SchemaDescriptor};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

/// A footer's length and Parquet's magic bytes.
const FOOTER_END_BYTES: usize = 8;
/// Both descriptions of a column take about this much memory.
const COLUMN_BYTES: usize = 512;

/// The Thrift structure of a footer, whose checksum is right.
pub(crate) struct Footer<'a> {
    path: &'a Path,
    bytes: Vec<u8>,
}

/// The columns of a records file.
#[derive(Debug)]
pub(crate) struct FileSchema {
    /// The types that the columns are read as.
    pub(crate) arrow: SchemaRef,
    pub(crate) parquet: SchemaDescPtr,
    /// For each column its leaves.
    pub(crate) leaves: Vec<Range<usize>>,
}

/// The column chunks of all row groups of a file.
#[derive(Debug)]
pub(crate) struct ChunkTable {
    /// By row group, then by leaf.
    entries: Vec<ChunkEntry>,
    leaf_count: usize,
}

/// One column chunk. It lies within its file.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ChunkEntry {
    pub(crate) start: u64,
    pub(crate) bytes: u32,
    pub(crate) crc32c: u32,
    unpacked_bytes: u32,
    /// `None` if the footer does not say.
    pub(crate) null_count: Option<u32>,
    packing: Option<PagePacking>,
    pub(crate) has_dictionary: bool,
}

impl<'a> Footer<'a> {
    /// Reads the footer of a file, and compares it and the file's length with the manifest.
    pub(crate) fn read(disk: &dyn Disk, path: &'a Path, facts: FileFacts) -> Result<Footer<'a>, PartError> {
        let file = disk.open(path, OpenMode::Read).map_err(PartError::disk("open", path))?;
        let length = file.len().map_err(PartError::disk("measure", path))?;
        if length != facts.bytes {
            return Err(PartError::malformed(path, format!("it has {length} bytes, expected {}", facts.bytes)));
        }
        let too_long = || PartError::malformed(path, "its footer is longer than the file");
        let end_at = length.checked_sub(FOOTER_END_BYTES as u64).ok_or_else(too_long)?;
        let footer_bytes = number(&read_at(&*file, path, end_at, FOOTER_END_BYTES)?, 0);
        let start = end_at.checked_sub(footer_bytes.into()).ok_or_else(too_long)?;
        let mut bytes = read_at(&*file, path, start, footer_bytes as usize + FOOTER_END_BYTES)?;
        check(path, "footer", start, &bytes, facts.tail_crc32c)?;
        let has_magic = bytes.ends_with(b"PAR1");
        bytes.truncate(footer_bytes as usize);
        if !has_magic || !is_whole_struct(&bytes) {
            return Err(PartError::malformed(path, "its footer is not a valid Parquet structure"));
        }
        Ok(Footer { path, bytes })
    }

    /// Decodes only the columns.
    pub(crate) fn schema(&self, layout: &Layout) -> Result<FileSchema, PartError> {
        let parquet = self.decode(|| ParquetMetaDataReader::decode_schema(&self.bytes))?;
        let stored = self.decode(|| column_types::from_parquet(&parquet))?;
        let arrow = Arc::new(reading_schema(&stored, FileLayout::new(layout).first_typed()));
        Ok(FileSchema { arrow, leaves: leaves(&parquet), parquet })
    }

    /// Decodes all of it, as the library does.
    pub(crate) fn metadata(&self) -> Result<ParquetMetaData, PartError> {
        let metadata = self.decode(|| ParquetMetaDataReader::decode_metadata(&self.bytes))?;
        if !metadata.row_groups().iter().all(has_possible_positions) {
            return Err(PartError::malformed(self.path, "a column chunk has a negative offset or length"));
        }
        Ok(metadata)
    }

    /// Lists the chunks of a file of `file_bytes`. Fails unless it has these columns and row groups.
    pub(crate) fn chunk_table(
        &self,
        schema: &FileSchema,
        groups: &[GroupFacts],
        file_bytes: u64,
    ) -> Result<ChunkTable, PartError> {
        let metadata = self.metadata()?;
        let leaf_count = schema.parquet.num_columns();
        let stored = metadata.row_groups().iter().map(|group| (group.num_rows(), group.num_columns()));
        if !stored.eq(groups.iter().map(|facts| (i64::from(facts.records), leaf_count))) {
            return Err(PartError::malformed(self.path, "its row groups do not match the index"));
        }
        let pairs = metadata.file_metadata().key_value_metadata().map(Vec::as_slice).unwrap_or_default();
        let checksums = ChunkChecksums::read(pairs, groups.len(), leaf_count, self.path)?;
        let beyond = || PartError::malformed(self.path, "a column chunk extends beyond the file");
        let mut entries = Vec::with_capacity(groups.len() * leaf_count);
        for (number, group) in metadata.row_groups().iter().enumerate() {
            for (leaf, column) in group.columns().iter().enumerate() {
                entries.push(ChunkEntry::new(column, checksums.get(number, leaf), file_bytes).ok_or_else(beyond)?);
            }
        }
        Ok(ChunkTable { entries, leaf_count })
    }

    fn decode<T>(&self, decode: impl FnOnce() -> parquet::errors::Result<T>) -> Result<T, PartError> {
        PartError::guard_parquet("read the footer of", self.path, decode)
    }
}

impl FileSchema {
    /// How the pages of a chunk of this leaf are stored.
    pub(crate) fn chunk_format(&self, leaf: usize, entry: &ChunkEntry) -> ChunkFormat {
        ChunkFormat::new(&self.parquet.columns()[leaf], entry.packing, entry.unpacked_bytes as usize)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.parquet.num_columns() * COLUMN_BYTES
    }
}

impl ChunkTable {
    /// The chunks of a row group, by leaf.
    pub(crate) fn group(&self, number: usize) -> &[ChunkEntry] {
        &self.entries[number * self.leaf_count..][..self.leaf_count]
    }

    pub(crate) fn entries(&self) -> &[ChunkEntry] {
        &self.entries
    }

    pub(crate) fn memory_bytes(&self) -> u64 {
        size_of_val(self.entries.as_slice()) as u64
    }
}

impl ChunkEntry {
    /// `None` unless the chunk lies within the file.
    fn new(column: &ColumnChunkMetaData, crc32c: u32, file_bytes: u64) -> Option<ChunkEntry> {
        let (start, length) = column.byte_range();
        if start.checked_add(length)? > file_bytes {
            return None;
        }
        let null_count = column.statistics().and_then(|statistics| statistics.null_count_opt());
        Some(ChunkEntry {
            start,
            bytes: u32::try_from(length).ok()?,
            crc32c,
            unpacked_bytes: u32::try_from(column.uncompressed_size().max(0)).unwrap_or(u32::MAX),
            null_count: null_count.and_then(|count| u32::try_from(count).ok()),
            packing: PagePacking::from_compression(column.compression()),
            has_dictionary: column.dictionary_page_offset().is_some(),
        })
    }
}

/// For each column of a schema its leaves.
pub(crate) fn leaves(schema: &SchemaDescriptor) -> Vec<Range<usize>> {
    let mut leaves: Vec<Range<usize>> = Vec::new();
    for leaf in 0..schema.num_columns() {
        let root = schema.get_column_root_idx(leaf);
        match leaves.get_mut(root) {
            Some(range) => range.end = leaf + 1,
            None => leaves.push(leaf..leaf + 1),
        }
    }
    leaves
}

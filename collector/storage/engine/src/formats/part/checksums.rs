//! One checksum for each column chunk, in the footer of the records file.
//!
//! Parquet as it is written here has no checksum of its own, and zstd frames carry none either: more than half of all
//! single bit flips would return wrong data without any error.

use crate::formats::part::error::PartError;
use crate::formats::part::thrift::is_whole_struct;
use bytes::Bytes;
use parquet::file::metadata::{KeyValue, ParquetMetaDataReader, RowGroupMetaData};
use std::path::Path;

/// The key of the footer's entry: CRC32C of each chunk, eight hexadecimal digits each, row group by row group.
const KEY: &str = "outrigger.crc32c";
const DIGITS: usize = 8;

/// The checksums of all chunks of a file.
#[derive(Debug)]
pub(crate) struct ChunkChecksums {
    sums: Vec<u32>,
    columns: usize,
}

impl ChunkChecksums {
    pub(crate) fn new(columns: usize) -> ChunkChecksums {
        ChunkChecksums { sums: Vec::new(), columns }
    }

    /// Adds the checksums of a row group whose `bytes` start at offset `first` of the file.
    pub(crate) fn add(&mut self, group: &RowGroupMetaData, bytes: &[u8], first: u64) -> Option<()> {
        for column in group.columns() {
            let (start, length) = column.byte_range();
            let start = usize::try_from(start.checked_sub(first)?).ok()?;
            let chunk = bytes.get(start..start.checked_add(usize::try_from(length).ok()?)?)?;
            self.sums.push(crc32c::crc32c(chunk));
        }
        Some(())
    }

    /// The checksum of a chunk.
    pub(crate) fn get(&self, group: usize, column: usize) -> u32 {
        self.sums[group * self.columns + column]
    }

    pub(crate) fn entry(&self) -> KeyValue {
        let mut text = String::with_capacity(self.sums.len() * DIGITS);
        for sum in &self.sums {
            text.push_str(&format!("{sum:08x}"));
        }
        KeyValue { key: KEY.to_owned(), value: Some(text) }
    }

    /// Reads the checksums. There must be one for each chunk of the file.
    pub(crate) fn read(
        entries: &[KeyValue],
        groups: usize,
        columns: usize,
        path: &Path,
    ) -> Result<ChunkChecksums, PartError> {
        let text = entries.iter().find(|entry| entry.key == KEY).and_then(|entry| entry.value.as_deref());
        let text = text.ok_or_else(|| PartError::malformed(path, "the footer has no checksums"))?;
        let sums: Option<Vec<u32>> = text
            .as_bytes()
            .chunks(DIGITS)
            .map(|digits| u32::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok())
            .collect();
        match sums.filter(|sums| sums.len() == groups * columns) {
            Some(sums) => Ok(ChunkChecksums { sums, columns }),
            None => Err(PartError::malformed(path, "the footer does not have one checksum per column chunk")),
        }
    }
}

/// False when a chunk's offset or length is negative, which the library cannot handle.
pub(crate) fn has_possible_positions(group: &RowGroupMetaData) -> bool {
    group.columns().iter().all(|column| {
        let start = column.dictionary_page_offset().unwrap_or_else(|| column.data_page_offset());
        start >= 0 && column.data_page_offset() >= 0 && column.compressed_size() >= 0
    })
}

/// For fuzzing: makes the chunk checksums of any records file valid, as far as its footer locates the chunks.
pub(crate) fn repair_chunk_checksums(records: &mut [u8]) {
    if !encode_footer(records).is_some_and(is_whole_struct) {
        return;
    }
    let bytes = Bytes::copy_from_slice(records);
    let Ok(metadata) = ParquetMetaDataReader::new().parse_and_finish(&bytes) else { return };
    if !metadata.row_groups().iter().all(has_possible_positions) {
        return;
    }
    let entries = metadata.file_metadata().key_value_metadata();
    let old = entries.and_then(|entries| entries.iter().find(|entry| entry.key == KEY)?.value.as_deref());
    let Some(old) = old else { return };
    let sums = metadata.row_groups().iter().flat_map(RowGroupMetaData::columns).map(|column| {
        let (start, length) = column.byte_range();
        let chunk = bytes.get(saturating_index(start)..).and_then(|rest| rest.get(..saturating_index(length)));
        format!("{:08x}", chunk.map_or(0, crc32c::crc32c))
    });
    let new: String = sums.collect();
    let at = bytes.windows(old.len().max(1)).rposition(|window| window == old.as_bytes());
    if let Some(at) = at
        && new.len() == old.len()
    {
        records[at..at + new.len()].copy_from_slice(new.as_bytes());
    }
}

/// Converts an offset; one that is too large stays out of bounds.
fn saturating_index(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

/// The bytes that the end of a file designates as its footer.
fn encode_footer(records: &[u8]) -> Option<&[u8]> {
    let (rest, end) = records.split_last_chunk::<8>()?;
    let length = u32::from_le_bytes(*end.first_chunk()?);
    rest.get(rest.len().checked_sub(usize::try_from(length).ok()?)?..)
}

#[cfg(test)]
mod tests;

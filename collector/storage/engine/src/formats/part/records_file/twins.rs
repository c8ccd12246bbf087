//! Twins: identical columns of a row group, of which only one is stored.
//!
//! Only delta-encoded columns of numbers are compared: times are the largest columns that may have a twin. The library
//! that writes the file does not support this, so it gets an empty chunk, and the offsets are patched afterwards.

use super::{Column, PackedChunk};
use crate::formats::part::open::Ranges;
use arrow_array::cast::AsArray;
use arrow_array::types::{Int64Type, TimestampNanosecondType};
use arrow_array::{Array, ArrayRef};
use arrow_schema::{DataType, TimeUnit};
use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::errors::Result;
use parquet::file::metadata::{ColumnChunkMetaData, RowGroupMetaData};
use parquet::file::properties::WriterProperties;
use parquet::schema::types::ColumnDescPtr;

/// The columns of a row group so far.
#[derive(Default)]
pub(super) struct Twins<'a> {
    /// The columns that may have a twin, each with its number among the leaves.
    stored: Vec<(usize, &'a Column)>,
    found: Vec<Twin>,
}

/// A leaf that equals another one.
struct Twin {
    leaf: usize,
    like: usize,
}

impl<'a> Twins<'a> {
    /// Compares a column, whose first leaf has this number, with the earlier ones.
    pub(super) fn note(
        &mut self,
        column: &'a Column,
        leaf: usize,
        described: &ColumnDescPtr,
        properties: &WriterProperties,
    ) {
        if properties.encoding(described.path()) != Some(Encoding::DELTA_BINARY_PACKED) {
            return;
        }
        let like = self.stored.iter().find(|(_, stored)| are_same(stored, column)).map(|(like, _)| *like);
        match like {
            Some(like) => self.found.push(Twin { leaf, like }),
            None => self.stored.push((leaf, column)),
        }
    }

    /// True when this leaf equals an earlier one.
    pub(super) fn has(&self, leaf: usize) -> bool {
        self.found.iter().any(|twin| twin.leaf == leaf)
    }

    /// The metadata of the row group, with the offsets of all twins.
    pub(super) fn placed(&self, group: &RowGroupMetaData) -> Result<RowGroupMetaData> {
        let mut columns = group.columns().to_vec();
        for Twin { leaf, like } in &self.found {
            let stored = &columns[*like];
            let mut twin = ColumnChunkMetaData::builder(columns[*leaf].column_descr_ptr())
                .set_compression_codec(stored.compression_codec())
                .set_encodings_mask(*stored.encodings_mask())
                .set_num_values(stored.num_values())
                .set_total_compressed_size(stored.compressed_size())
                .set_total_uncompressed_size(stored.uncompressed_size())
                .set_data_page_offset(stored.data_page_offset())
                .set_dictionary_page_offset(stored.dictionary_page_offset());
            if let Some(statistics) = stored.statistics() {
                twin = twin.set_statistics(statistics.clone());
            }
            columns[*leaf] = twin.build()?;
        }
        let unpacked_bytes = columns.iter().map(ColumnChunkMetaData::uncompressed_size).sum();
        group.clone().into_builder().set_total_byte_size(unpacked_bytes).set_column_metadata(columns).build()
    }
}

fn are_same(column: &Column, other: &Column) -> bool {
    match (column, other) {
        (Column::New(left), Column::New(right)) => {
            numbers(left).is_some_and(|numbers_of_one| numbers(right) == Some(numbers_of_one))
        }
        (Column::Packed(left), Column::Packed(right)) => match (left.as_slice(), right.as_slice()) {
            ([left], [right]) => {
                left.bytes.ranges.iter().map(|(_, bytes)| bytes).eq(right.bytes.ranges.iter().map(|(_, bytes)| bytes))
            }
            _ => false,
        },
        (Column::New(_) | Column::Sparse(..) | Column::Packed(_), _) => false,
    }
}

/// The signed numbers of a column that has one for each record.
fn numbers(column: &ArrayRef) -> Option<&[i64]> {
    if column.null_count() > 0 {
        return None;
    }
    match column.data_type() {
        DataType::Int64 => Some(column.as_primitive::<Int64Type>().values()),
        DataType::Timestamp(TimeUnit::Nanosecond, _) => Some(column.as_primitive::<TimestampNanosecondType>().values()),
        _ => None,
    }
}

/// A chunk without bytes, for a column that is not stored.
pub(super) fn placeholder(described: &ColumnDescPtr, records: u64) -> Result<PackedChunk> {
    let metadata = ColumnChunkMetaData::builder(described.clone())
        .set_compression(Compression::ZSTD(ZstdLevel::default()))
        .set_num_values(i64::try_from(records).unwrap_or(i64::MAX))
        .build()?;
    Ok(PackedChunk { bytes: Ranges { file_bytes: 0, ranges: Vec::new() }, metadata, records })
}

#[cfg(test)]
mod tests;

//! Writes the file of records, row group by row group. It is synced when it is complete, and not read before.
//!
//! Identical columns are stored once: the footer gives the offset of the first for both. The observed time usually
//! equals the time of the record, and its nanoseconds compress just as badly. Parquet readers look up each column's
//! offset, so they find it there.
//!
//! Start at [`RecordsWriter::write_group`].

mod twins;

use crate::formats::part::checksums::ChunkChecksums;
use crate::formats::part::column_types;
use crate::formats::part::error::PartError;
use crate::formats::part::open::Ranges;
use crate::formats::part::pack::form::Choice;
use crate::formats::part::pack::{ColumnPacker, is_attribute_list};
use crate::formats::part::thrift::list_in_struct;
use crate::formats::select::spread;
use arrow_array::ArrayRef;
use arrow_buffer::NullBuffer;
use arrow_schema::SchemaRef;
use basics::{Disk, DiskFile, OpenMode};
use bytes::Bytes;
use parquet::column::writer::ColumnCloseResult;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaDataWriter, RowGroupMetaData};
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::ColumnDescPtr;
use std::io::IoSlice;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use twins::{Twins, placeholder};

/// What the manifest keeps of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FileFacts {
    /// Length of the file.
    pub bytes: u64,
    /// CRC32C of its tail: the footer of a records file or the directory of an index, each with its length field.
    pub tail_crc32c: u32,
}

/// A column of a row group that is to be written.
pub(crate) enum Column {
    /// To be packed.
    New(ArrayRef),
    /// Values, and the records that have one. Nulls take memory only while it is packed.
    Sparse(ArrayRef, NullBuffer),
    /// For each of its leaves the chunk as another file stores it.
    Packed(Vec<PackedChunk>),
}

impl Column {
    fn records(&self) -> u64 {
        match self {
            Column::New(column) => column.len() as u64,
            Column::Sparse(_, present) => present.len() as u64,
            Column::Packed(chunks) => chunks.first().map_or(0, |chunk| chunk.records),
        }
    }
}

/// A column chunk of another file.
pub(crate) struct PackedChunk {
    pub(crate) bytes: Ranges,
    pub(crate) metadata: ColumnChunkMetaData,
    pub(crate) records: u64,
}

impl PackedChunk {
    /// The metadata that the library would have if it had packed the chunk.
    fn closed(&self) -> ColumnCloseResult {
        ColumnCloseResult {
            bytes_written: self.metadata.compressed_size().unsigned_abs(),
            rows_written: self.records,
            metadata: self.metadata.clone(),
            bloom_filter: None,
            column_index: None,
            offset_index: None,
        }
    }
}

/// The location and checksum of a column chunk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ChunkLocation {
    pub(crate) start: u64,
    pub(crate) bytes: u64,
    pub(crate) crc32c: u32,
}

/// A records file that is being written.
pub(crate) struct RecordsWriter {
    path: PathBuf,
    file: Box<dyn DiskFile>,
    schema: SchemaRef,
    writer: SerializedFileWriter<Vec<u8>>,
    properties: WriterProperties,
    packer: ColumnPacker,
    /// The columns of the file, those within lists among them.
    leaves: Vec<ColumnDescPtr>,
    /// For each leaf whose form follows its values, the form that was chosen.
    choices: Vec<Option<Choice>>,
    /// The footer entries of the row groups so far.
    groups: Vec<RowGroupMetaData>,
    checksums: ChunkChecksums,
    written: u64,
}

impl RecordsWriter {
    /// Columns are packed as the properties say; those among `adaptive` in the form that suits their values.
    pub(crate) fn create(
        disk: &dyn Disk,
        path: &Path,
        schema: SchemaRef,
        properties: WriterProperties,
        adaptive: Range<usize>,
    ) -> Result<RecordsWriter, PartError> {
        let file = disk.open(path, OpenMode::CreateTelemetry).map_err(PartError::disk("create", path))?;
        let root = column_types::to_parquet(&schema).map_err(PartError::parquet("begin", path))?;
        let writer = SerializedFileWriter::new(Vec::new(), root, Arc::new(properties.clone()));
        let writer = writer.map_err(PartError::parquet("begin", path))?;
        let leaves = writer.schema_descr().columns().to_vec();
        let roots = (0..leaves.len()).map(|leaf| writer.schema_descr().get_column_root_idx(leaf));
        let choices = roots.map(|root| adaptive.contains(&root).then(Choice::default)).collect();
        Ok(RecordsWriter {
            path: path.to_path_buf(),
            file,
            schema,
            writer,
            properties,
            packer: ColumnPacker::default(),
            choices,
            groups: Vec::new(),
            checksums: ChunkChecksums::new(leaves.len()),
            leaves,
            written: 0,
        })
    }

    /// Sets how the form of a column follows its values.
    pub(crate) fn choose_forms(&mut self, column: usize, choice: Choice) {
        for (leaf, chosen) in self.choices.iter_mut().enumerate() {
            if self.writer.schema_descr().get_column_root_idx(leaf) == column {
                *chosen = Some(choice);
            }
        }
    }

    /// Writes a row group: one array for each field of the schema, all of one length.
    pub(crate) fn write_group(&mut self, columns: &[ArrayRef]) -> Result<(), PartError> {
        self.write_columns(&columns.iter().cloned().map(Column::New).collect::<Vec<Column>>())
    }

    /// Like `write_group`, when some columns are packed already.
    pub(crate) fn write_columns(&mut self, columns: &[Column]) -> Result<(), PartError> {
        let first = self.written;
        let group = self.pack_group(columns).map_err(PartError::parquet("encode records for", &self.path))?;
        let bytes = self.take_bytes()?;
        let summed = self.checksums.add(&group, &bytes, first);
        summed.ok_or_else(|| PartError::malformed(&self.path, "a row group lies outside the bytes written for it"))?;
        self.groups.push(group);
        self.append(&bytes)
    }

    fn pack_group(&mut self, columns: &[Column]) -> parquet::errors::Result<RowGroupMetaData> {
        let mut leaf = 0;
        let mut twins = Twins::default();
        let mut group = self.writer.next_row_group()?;
        for (field, column) in self.schema.fields().iter().zip(columns) {
            if twins.is_one(column, leaf, &self.leaves[leaf], &self.properties) {
                group.append_column(&Bytes::new(), placeholder(&self.leaves[leaf], column.records())?.closed())?;
                leaf += 1;
                continue;
            }
            match column {
                Column::New(column) if is_attribute_list(field.data_type()) => {
                    let choices = &mut self.choices[leaf..];
                    for chunk in self.packer.pack_list(column, &self.leaves[leaf..], &self.properties, choices)? {
                        group.append_column(&chunk.bytes, chunk.closed())?;
                        leaf += 1;
                    }
                }
                Column::New(column) => {
                    let choice = self.choices[leaf].as_mut();
                    let chunk = self.packer.pack(column, &self.leaves[leaf], &self.properties, choice)?;
                    group.append_column(&chunk.bytes, chunk.closed())?;
                    leaf += 1;
                }
                Column::Sparse(values, present) => {
                    let column = spread(values, present);
                    let choice = self.choices[leaf].as_mut();
                    let chunk = self.packer.pack(&column, &self.leaves[leaf], &self.properties, choice)?;
                    group.append_column(&chunk.bytes, chunk.closed())?;
                    leaf += 1;
                }
                Column::Packed(chunks) => {
                    for chunk in chunks {
                        group.append_column(&chunk.bytes, chunk.closed())?;
                        leaf += 1;
                    }
                }
            }
        }
        let closed = group.close()?;
        twins.placed(&closed)
    }

    /// The locations of the chunks of a written row group.
    pub(crate) fn chunks(&self, group: usize) -> Vec<ChunkLocation> {
        let columns = self.groups.get(group).map(|group| group.columns()).unwrap_or_default();
        let chunks = columns.iter().enumerate().map(|(number, column)| {
            let (start, bytes) = column.byte_range();
            ChunkLocation { start, bytes, crc32c: self.checksums.get(group, number) }
        });
        chunks.collect()
    }

    /// The columns of the file, those within lists among them.
    pub(crate) fn leaves(&self) -> &[ColumnDescPtr] {
        &self.leaves
    }

    /// Writes what is left and makes the file durable.
    pub(crate) fn finish(mut self) -> Result<FileFacts, PartError> {
        self.writer.append_key_value_metadata(self.checksums.entry());
        let metadata = self.writer.finish().map_err(PartError::parquet("end", &self.path))?;
        // The library has written the footer without the offsets of twins.
        drop(self.take_bytes()?);
        let metadata = metadata.into_builder().set_row_groups(std::mem::take(&mut self.groups)).build();
        let mut tail = Vec::new();
        let written = ParquetMetaDataWriter::new(&mut tail, &metadata).finish();
        written.map_err(PartError::parquet("end", &self.path))?;
        if !has_orders_by_type(&mut tail) {
            return Err(PartError::malformed(&self.path, "its footer is not laid out as the Parquet library wrote it"));
        }
        self.append(&tail)?;
        self.file.sync_all().map_err(PartError::disk("sync", &self.path))?;
        Ok(FileFacts { bytes: self.written, tail_crc32c: crc32c::crc32c(&tail) })
    }

    fn take_bytes(&mut self) -> Result<Vec<u8>, PartError> {
        // Into memory, so that the checksums cover the intended bytes, not those read back from the disk.
        self.writer.flush().map_err(PartError::disk("pack", &self.path))?;
        Ok(std::mem::take(self.writer.inner_mut()))
    }

    fn append(&mut self, bytes: &[u8]) -> Result<(), PartError> {
        let written = self.file.write_all_at(&mut [IoSlice::new(bytes)], self.written);
        written.map_err(PartError::disk("write", &self.path))?;
        self.written += bytes.len() as u64;
        Ok(())
    }
}

/// Patches the footer to declare the type-defined order for doubles, and returns whether that succeeded.
///
/// The library declares the total order of IEEE 754, for which some readers refuse whole files (polars before 1.43,
/// DataFusion before 51). It has no use here, since doubles have no bounds. Both declarations have the same length.
fn has_orders_by_type(tail: &mut [u8]) -> bool {
    let Some((footer, _)) = tail.split_last_chunk_mut::<FOOTER_END_BYTES>() else { return false };
    let Ok(orders) = list_in_struct(footer, COLUMN_ORDERS) else { return false };
    let (orders, []) = footer[orders].as_chunks_mut::<3>() else { return false };
    for order in &mut *orders {
        if *order == TOTAL_ORDER {
            *order = ORDER_BY_TYPE;
        }
    }
    !orders.is_empty() && orders.iter().all(|order| *order == ORDER_BY_TYPE)
}

/// A footer's length and Parquet's magic bytes.
const FOOTER_END_BYTES: usize = 8;
/// The field of `FileMetaData` in parquet.thrift.
const COLUMN_ORDERS: i64 = 7;
/// A union of one field, whose structure is empty: the first field of `ColumnOrder`, and the second.
const ORDER_BY_TYPE: [u8; 3] = [0x1c, 0, 0];
const TOTAL_ORDER: [u8; 3] = [0x2c, 0, 0];

#[cfg(test)]
mod tests;

//! Writes the file of records, row group by row group. It is synced when it is complete, and not read before.
//!
//! Identical columns are stored once: the footer gives the offset of the first for both. The observed time usually
//! equals the time of the record, and its nanoseconds compress just as badly. Parquet readers look up each column's
//! offset, so they find it there.
//!
//! Start at [`RecordsWriter::write_groups`].

mod twins;

use crate::formats::part::checksums::ChunkChecksums;
use crate::formats::part::column_types;
use crate::formats::part::error::PartError;
use crate::formats::part::open::Ranges;
use crate::formats::part::pack::form::Choice;
use crate::formats::part::pack::{ColumnPacker, is_attribute_list};
use crate::formats::part::thrift::list_in_struct;
use crate::formats::select::spread;
use crate::formats::workers::{Spares, Workers};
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
    packers: Spares<ColumnPacker>,
    /// The columns of the file, those within lists among them.
    leaves: Vec<ColumnDescPtr>,
    /// For each field of the schema, its leaves.
    field_leaves: Vec<Range<usize>>,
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
        let roots: Vec<usize> = (0..leaves.len()).map(|leaf| writer.schema_descr().get_column_root_idx(leaf)).collect();
        let choices = roots.iter().map(|root| adaptive.contains(root).then(Choice::default)).collect();
        let first_leaf = |field: usize| roots.partition_point(|root| *root < field);
        let field_leaves = (0..schema.fields().len()).map(|field| first_leaf(field)..first_leaf(field + 1)).collect();
        Ok(RecordsWriter {
            path: path.to_path_buf(),
            file,
            schema,
            writer,
            properties,
            packers: Spares::default(),
            field_leaves,
            choices,
            groups: Vec::new(),
            checksums: ChunkChecksums::new(leaves.len()),
            leaves,
            written: 0,
        })
    }

    /// Sets how the form of a column follows its values.
    pub(crate) fn choose_forms(&mut self, column: usize, choice: Choice) {
        self.choices[self.field_leaves[column].clone()].fill(Some(choice));
    }

    /// Writes a row group of new columns.
    #[cfg(test)]
    pub(crate) fn write_group(&mut self, columns: &[ArrayRef]) -> Result<(), PartError> {
        self.write_columns(&columns.iter().cloned().map(Column::New).collect::<Vec<Column>>())
    }

    /// Writes a row group: one column for each field of the schema, all of one length.
    pub(crate) fn write_columns(&mut self, columns: &[Column]) -> Result<(), PartError> {
        self.write_groups(&[columns], Workers::ALONE)
    }

    /// Like [`RecordsWriter::write_columns`], for consecutive row groups.
    pub(crate) fn write_groups(&mut self, groups: &[&[Column]], workers: Workers) -> Result<(), PartError> {
        let twins: Vec<Twins<'_>> = groups.iter().map(|columns| self.find_twins(columns)).collect();
        let fields = self.pack_fields(groups, &twins, workers);
        let mut fields = fields.map_err(PartError::parquet("encode records for", &self.path))?;
        for (number, (columns, twins)) in groups.iter().zip(&twins).enumerate() {
            let packed = fields.iter_mut().map(|chunks| std::mem::take(&mut chunks[number]));
            let first = self.written;
            let group = self.join_chunks(columns, packed, twins);
            let group = group.map_err(PartError::parquet("encode records for", &self.path))?;
            let bytes = self.take_bytes()?;
            let summed = self.checksums.add(&group, &bytes, first);
            summed
                .ok_or_else(|| PartError::malformed(&self.path, "a row group lies outside the bytes written for it"))?;
            self.groups.push(group);
            self.append(&bytes)?;
        }
        Ok(())
    }

    fn find_twins<'c>(&self, columns: &'c [Column]) -> Twins<'c> {
        let mut twins = Twins::default();
        for (column, leaves) in columns.iter().zip(&self.field_leaves) {
            twins.note(column, leaves.start, &self.leaves[leaves.start], &self.properties);
        }
        twins
    }

    /// The new chunks by field, then by row group. A field is one piece of work, since its form follows from its earlier chunks.
    fn pack_fields(
        &mut self,
        groups: &[&[Column]],
        twins: &[Twins<'_>],
        workers: Workers,
    ) -> parquet::errors::Result<Vec<Vec<Vec<PackedChunk>>>> {
        let RecordsWriter { schema, properties, packers, leaves, field_leaves, choices, .. } = self;
        let mut fields = Vec::with_capacity(field_leaves.len());
        let mut later_choices = &mut choices[..];
        for (field, range) in field_leaves.iter().enumerate() {
            let choices = later_choices.split_off_mut(..range.len()).expect("each leaf has a choice");
            fields.push((field, range.clone(), choices));
        }
        let packed = workers.map(fields, |(field, range, choices)| {
            let described = &leaves[range.clone()];
            packers.lend(|packer| {
                let mut by_group = Vec::with_capacity(groups.len());
                for (columns, twins) in groups.iter().zip(twins) {
                    by_group.push(match &columns[field] {
                        column if twins.has(range.start) => vec![placeholder(&described[0], column.records())?],
                        Column::New(column) if is_attribute_list(schema.field(field).data_type()) => {
                            packer.pack_list(column, described, properties, choices)?
                        }
                        Column::New(column) => {
                            vec![packer.pack(column, &described[0], properties, choices[0].as_mut())?]
                        }
                        Column::Sparse(values, present) => {
                            let column = spread(values, present);
                            vec![packer.pack(&column, &described[0], properties, choices[0].as_mut())?]
                        }
                        Column::Packed(_) => Vec::new(),
                    });
                }
                Ok(by_group)
            })
        });
        packed.into_iter().collect()
    }

    /// Appends a row group in memory. `packed` has the new chunks of each column.
    fn join_chunks(
        &mut self,
        columns: &[Column],
        packed: impl Iterator<Item = Vec<PackedChunk>>,
        twins: &Twins<'_>,
    ) -> parquet::errors::Result<RowGroupMetaData> {
        let mut group = self.writer.next_row_group()?;
        for (column, new_chunks) in columns.iter().zip(packed) {
            let chunks = match column {
                Column::Packed(copied) if new_chunks.is_empty() => copied,
                Column::Packed(_) | Column::New(_) | Column::Sparse(..) => &new_chunks,
            };
            for chunk in chunks {
                if chunk.bytes.ranges.is_empty() {
                    group.append_column(&Bytes::new(), chunk.closed())?;
                } else {
                    group.append_column(&chunk.bytes, chunk.closed())?;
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

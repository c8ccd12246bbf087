//! Whole files as the Parquet library writes and reads them, for the tests of our own encoder and decoders.

use super::*;
use crate::formats::part::column_types::{from_parquet, to_parquet};
use crate::formats::part::footer::leaves;
use crate::formats::part::open::Ranges;
use arrow_array::cast::AsArray;
use arrow_array::types::{Float64Type, Int64Type as ArrowInt64Type};
use arrow_array::{Array, RecordBatch};
use arrow_schema::Schema;
use bytes::Bytes;
use parquet::file::metadata::{ColumnChunkMetaData, ParquetMetaData, ParquetMetaDataReader};
use parquet::file::properties::WriterProperties;
use parquet::file::writer::{SerializedColumnWriter, SerializedFileWriter};

/// A Parquet file, with its footer as the library reads it.
#[derive(Clone)]
pub(crate) struct LibraryFile {
    pub(crate) bytes: Bytes,
    pub(crate) footer: ParquetMetaData,
    pub(crate) schema: Schema,
}

impl LibraryFile {
    pub(crate) fn new(bytes: impl Into<Bytes>) -> LibraryFile {
        let bytes = bytes.into();
        let footer = ParquetMetaDataReader::new().parse_and_finish(&bytes).unwrap();
        let schema = from_parquet(footer.file_metadata().schema_descr()).unwrap();
        LibraryFile { bytes, footer, schema }
    }

    /// Has the library encode one row group.
    pub(crate) fn write(batch: &RecordBatch, properties: WriterProperties) -> LibraryFile {
        let root = to_parquet(&batch.schema()).unwrap();
        let mut writer = SerializedFileWriter::new(Vec::new(), root, Arc::new(properties)).unwrap();
        let mut group = writer.next_row_group().unwrap();
        for column in batch.columns() {
            let (values, levels) = leaves_and_levels(column);
            for values in values {
                let mut leaf = group.next_column().unwrap().unwrap();
                write_leaf(&mut leaf, &values, &levels);
                leaf.close().unwrap();
            }
        }
        group.close().unwrap();
        LibraryFile::new(writer.into_inner().unwrap())
    }

    /// The footer's entries for the leaves of a column in a row group.
    pub(crate) fn leaves(&self, group: usize, root: usize) -> &[ColumnChunkMetaData] {
        &self.footer.row_group(group).columns()[leaves(self.footer.file_metadata().schema_descr())[root].clone()]
    }

    pub(crate) fn chunk(&self, leaf: &ColumnChunkMetaData) -> &[u8] {
        let (start, length) = leaf.byte_range();
        &self.bytes[usize::try_from(start).unwrap()..][..usize::try_from(length).unwrap()]
    }

    /// Has the library decode a column of a row group.
    pub(crate) fn read(&self, group: usize, root: usize, only: Option<&[usize]>) -> ArrayRef {
        let records = self.footer.row_group(group).num_rows().unsigned_abs();
        let chunks = self.leaves(group, root).iter().map(|leaf| {
            let bytes = Ranges { file_bytes: self.bytes.len() as u64, ranges: vec![(0, self.bytes.clone())] };
            PackedChunk { bytes, metadata: leaf.clone(), records }
        });
        let data_type = self.schema.field(root).data_type();
        LibraryColumn { data_type, records: usize::try_from(records).unwrap(), only }.read(chunks.collect()).unwrap()
    }
}

#[derive(Default)]
struct Levels {
    definitions: Vec<i16>,
    repetitions: Vec<i16>,
}

fn leaves_and_levels(column: &ArrayRef) -> (Vec<ArrayRef>, Levels) {
    let mut levels = Levels::default();
    let Some(lists) = column.as_list_opt::<i32>() else {
        levels.definitions = (0..column.len()).map(|row| i16::from(column.is_valid(row))).collect();
        return (vec![column.clone()], levels);
    };
    for length in lists.offsets().lengths() {
        for entry in 0..length.max(1) {
            levels.definitions.push(i16::from(length > 0));
            levels.repetitions.push(i16::from(entry > 0));
        }
    }
    (lists.values().as_struct().columns().to_vec(), levels)
}

fn write_leaf(leaf: &mut SerializedColumnWriter<'_>, column: &ArrayRef, levels: &Levels) {
    match column.data_type() {
        DataType::Boolean => write_values::<BoolType>(leaf, column.as_boolean().iter().flatten(), levels),
        DataType::Float64 => write_values::<DoubleType>(leaf, numbers::<Float64Type>(column), levels),
        DataType::UInt8 => write_values::<Int32Type>(leaf, numbers::<UInt8Type>(column).map(i32::from), levels),
        DataType::UInt32 => {
            write_values::<Int32Type>(leaf, numbers::<UInt32Type>(column).map(u32::cast_signed), levels);
        }
        DataType::UInt64 => {
            write_values::<Int64Type>(leaf, numbers::<UInt64Type>(column).map(u64::cast_signed), levels);
        }
        DataType::Int64 => write_values::<Int64Type>(leaf, numbers::<ArrowInt64Type>(column), levels),
        DataType::Timestamp(..) => write_values::<Int64Type>(leaf, numbers::<TimestampNanosecondType>(column), levels),
        DataType::Binary => {
            write_values::<ByteArrayType>(leaf, column.as_binary::<i32>().iter().flatten().map(Into::into), levels);
        }
        DataType::FixedSizeBinary(_) => {
            let ids = column.as_fixed_size_binary().iter().flatten().map(|id| id.to_vec().into());
            write_values::<FixedLenByteArrayType>(leaf, ids, levels);
        }
        _ => {
            let strings = crate::Strings::from_column(&**column);
            let rows = (0..column.len()).filter(|row| strings.is_valid(*row));
            write_values::<ByteArrayType>(leaf, rows.map(|row| strings.value(row).into()), levels);
        }
    }
}

fn numbers<T: ArrowPrimitiveType>(column: &ArrayRef) -> impl Iterator<Item = T::Native> {
    column.as_primitive::<T>().iter().flatten()
}

fn write_values<T: StoredType>(
    leaf: &mut SerializedColumnWriter<'_>,
    values: impl Iterator<Item = T::T>,
    levels: &Levels,
) {
    let values: Vec<T::T> = values.collect();
    let writer = leaf.typed::<T>();
    let definitions = (writer.get_descriptor().max_def_level() > 0).then_some(&levels.definitions[..]);
    let repetitions = (writer.get_descriptor().max_rep_level() > 0).then_some(&levels.repetitions[..]);
    writer.write_batch(&values, definitions, repetitions).unwrap();
}

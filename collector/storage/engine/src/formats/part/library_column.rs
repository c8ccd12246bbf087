//! Decodes a column with the Parquet library, which reads every encoding.
//!
//! Parts of version 2 were written by the library, and have two forms that our decoders do not know: a dictionary that
//! was given up in the middle of a chunk, and a list whose leaves are cut into pages at different records. The library
//! also reads lists that are longer than our decoder takes, and says what is wrong with a damaged chunk.
//!
//! Start at [`LibraryColumn::read`].

use crate::formats::part::records_file::PackedChunk;
use crate::limits::CHUNK_VALUES_MAX;
use arrow_array::types::{ArrowPrimitiveType, TimestampNanosecondType, UInt8Type, UInt32Type, UInt64Type};
use arrow_array::{
    ArrayRef, BinaryArray, BooleanArray, FixedSizeBinaryArray, Float64Array, Int64Array, ListArray, PrimitiveArray,
    StringArray, StructArray,
};
use arrow_buffer::OffsetBuffer;
use arrow_schema::{ArrowError, DataType, FieldRef, TimeUnit};
use parquet::column::page::PageReader;
use parquet::column::reader::ColumnReaderImpl;
use parquet::data_type::{
    BoolType, ByteArray, ByteArrayType, DataType as StoredType, DoubleType, FixedLenByteArrayType, Int32Type, Int64Type,
};
use parquet::errors::{ParquetError, Result};
use parquet::file::serialized_reader::SerializedPageReader;
use std::sync::Arc;

/// The records that are decoded at once.
const STEP_RECORDS: usize = 256;

/// A column of a row group, and what is wanted of it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LibraryColumn<'a> {
    pub(crate) data_type: &'a DataType,
    /// The number of records in the row group.
    pub(crate) records: usize,
    /// The wanted records, ascending; `None` for all.
    pub(crate) only: Option<&'a [usize]>,
}

/// The values of the wanted records in one leaf.
struct LeafValues<T> {
    /// A value or a null for each record, or for each entry of a list.
    values: Vec<Option<T>>,
    /// The number of values of each record.
    lengths: Vec<usize>,
}

impl LibraryColumn<'_> {
    /// Decodes the wanted records from the chunks of the column's leaves. Strings are returned without a dictionary.
    pub(crate) fn read(&self, leaves: Vec<PackedChunk>) -> Result<ArrayRef> {
        if let DataType::List(entry) = self.data_type {
            return self.read_list(entry, leaves);
        }
        let Ok([leaf]) = <[PackedChunk; 1]>::try_from(leaves) else { return Err(unknown_type(self.data_type)) };
        let (values, _) = self.read_leaf(self.data_type, leaf)?;
        Ok(values)
    }

    fn read_list(&self, entry: &FieldRef, leaves: Vec<PackedChunk>) -> Result<ArrayRef> {
        let DataType::Struct(fields) = entry.data_type() else { return Err(unknown_type(self.data_type)) };
        let mut columns: Vec<ArrayRef> = Vec::new();
        let mut lengths: Vec<usize> = Vec::new();
        for (field, leaf) in fields.iter().zip(leaves) {
            let (column, leaf_lengths) = self.read_leaf(field.data_type(), leaf)?;
            if !columns.is_empty() && leaf_lengths != lengths {
                return Err(ParquetError::General("the leaves of a list differ in their lengths".to_owned()));
            }
            columns.push(column);
            lengths = leaf_lengths;
        }
        let entries = StructArray::try_new(fields.clone(), columns, None).map_err(invalid_array)?;
        let lists = ListArray::try_new(entry.clone(), OffsetBuffer::from_lengths(lengths), Arc::new(entries), None);
        Ok(Arc::new(lists.map_err(invalid_array)?))
    }

    /// Returns the values of a leaf, and how many of them each wanted record has.
    fn read_leaf(&self, data_type: &DataType, leaf: PackedChunk) -> Result<(ArrayRef, Vec<usize>)> {
        match data_type {
            DataType::Boolean => {
                let LeafValues { values, lengths } = self.decode::<BoolType>(leaf)?;
                Ok((Arc::new(BooleanArray::from(values)), lengths))
            }
            DataType::Float64 => {
                let LeafValues { values, lengths } = self.decode::<DoubleType>(leaf)?;
                Ok((Arc::new(Float64Array::from(values)), lengths))
            }
            DataType::UInt8 | DataType::UInt32 => {
                let LeafValues { values, lengths } = self.decode::<Int32Type>(leaf)?;
                Ok((short_numbers(data_type, &values), lengths))
            }
            DataType::Int64 | DataType::UInt64 | DataType::Timestamp(TimeUnit::Nanosecond, _) => {
                let LeafValues { values, lengths } = self.decode::<Int64Type>(leaf)?;
                Ok((long_numbers(data_type, values), lengths))
            }
            DataType::Binary | DataType::Utf8 | DataType::Dictionary(..) => {
                let LeafValues { values, lengths } = self.decode::<ByteArrayType>(leaf)?;
                Ok((texts(data_type, &values)?, lengths))
            }
            DataType::FixedSizeBinary(width) => {
                let LeafValues { values, lengths } = self.decode::<FixedLenByteArrayType>(leaf)?;
                let ids = values.iter().map(|id| id.as_ref().map(|id| id.data()));
                let ids = FixedSizeBinaryArray::try_from_sparse_iter_with_size(ids, *width);
                Ok((Arc::new(ids.map_err(invalid_array)?), lengths))
            }
            _ => Err(unknown_type(data_type)),
        }
    }

    /// Decodes a few records at a time, because the library takes 32 bytes for each text.
    fn decode<T: StoredType>(&self, leaf: PackedChunk) -> Result<LeafValues<T::T>> {
        let described = leaf.metadata.column_descr_ptr();
        let bytes = Arc::new(leaf.bytes);
        let pages = || SerializedPageReader::new(bytes.clone(), &leaf.metadata, self.records, None);
        check_levels(&mut pages()?)?;
        let mut reader = ColumnReaderImpl::<T>::new(described.clone(), Box::new(pages()?));
        let is_list = described.max_rep_level() > 0;
        let mut wanted = LeafValues { values: Vec::new(), lengths: Vec::new() };
        for start in (0..self.records).step_by(STEP_RECORDS) {
            let mut definitions: Vec<i16> = Vec::new();
            let mut repetitions: Vec<i16> = Vec::new();
            let mut stored: Vec<T::T> = Vec::new();
            let step = STEP_RECORDS.min(self.records - start);
            let (records, _, level_count) =
                reader.read_records(step, Some(&mut definitions), Some(&mut repetitions), &mut stored)?;
            if records != step {
                let found = start + records;
                return Err(ParquetError::General(format!("a column has {found} records, expected {}", self.records)));
            }
            // A column stores no levels that are always zero.
            definitions.resize(level_count, 0);
            repetitions.resize(level_count, 0);

            let mut stored = stored.into_iter();
            let mut definitions = definitions.into_iter();
            // A record begins at each repetition level of zero.
            for (record, levels) in (start..).zip(repetitions.chunk_by(|_, next| *next > 0)) {
                let is_wanted = self.only.is_none_or(|only| only.binary_search(&record).is_ok());
                let first = wanted.values.len();
                for definition in definitions.by_ref().take(levels.len()) {
                    let value = if definition == described.max_def_level() { stored.next() } else { None };
                    // In a list, a level without a value is an empty list.
                    if is_wanted && (value.is_some() || !is_list) {
                        wanted.values.push(value);
                    }
                }
                if is_wanted {
                    wanted.lengths.push(wanted.values.len() - first);
                }
            }
        }
        Ok(wanted)
    }
}

/// Refuses a chunk whose pages claim more values than a row group has. A few bytes can encode billions of them.
fn check_levels(pages: &mut dyn PageReader) -> Result<()> {
    let mut level_count = 0_usize;
    while let Some(page) = pages.peek_next_page()? {
        level_count = level_count.saturating_add(page.num_levels.unwrap_or(0));
        pages.skip_next_page()?;
    }
    if level_count > CHUNK_VALUES_MAX {
        return Err(ParquetError::General(format!("a column has {level_count} values")));
    }
    Ok(())
}

fn short_numbers(data_type: &DataType, values: &[Option<i32>]) -> ArrayRef {
    match data_type {
        DataType::UInt8 => converted::<UInt8Type, i32>(values, |value| value.to_le_bytes()[0]),
        _ => converted::<UInt32Type, i32>(values, i32::cast_unsigned),
    }
}

fn long_numbers(data_type: &DataType, values: Vec<Option<i64>>) -> ArrayRef {
    match data_type {
        DataType::Int64 => Arc::new(Int64Array::from(values)),
        DataType::UInt64 => converted::<UInt64Type, i64>(&values, i64::cast_unsigned),
        _ => Arc::new(PrimitiveArray::<TimestampNanosecondType>::from(values).with_data_type(data_type.clone())),
    }
}

fn converted<T: ArrowPrimitiveType, V: Copy>(values: &[Option<V>], convert: fn(V) -> T::Native) -> ArrayRef {
    Arc::new(values.iter().map(|value| value.map(convert)).collect::<PrimitiveArray<T>>())
}

fn texts(data_type: &DataType, values: &[Option<ByteArray>]) -> Result<ArrayRef> {
    // A damaged chunk can repeat a long text of its dictionary more often than memory holds.
    let total_bytes: usize = values.iter().flatten().map(ByteArray::len).sum();
    if i32::try_from(total_bytes).is_err() {
        return Err(ParquetError::General(format!("a column has {total_bytes} bytes of text")));
    }
    let bytes: BinaryArray = values.iter().map(|value| value.as_ref().map(ByteArray::data)).collect();
    if *data_type == DataType::Binary {
        return Ok(Arc::new(bytes));
    }
    Ok(Arc::new(StringArray::try_from_binary(bytes).map_err(invalid_array)?))
}

fn unknown_type(data_type: &DataType) -> ParquetError {
    ParquetError::General(format!("parts have no column of type {data_type}"))
}

fn invalid_array(error: ArrowError) -> ParquetError {
    ParquetError::External(Box::new(error))
}

#[cfg(test)]
pub(crate) mod tests;

//! Builds a column from rows of other columns.
//!
//! `arrow-select` does this for every type of Arrow, and takes half as long to compile as this whole crate. Batches
//! have few types.
//!
//! Always true: the buffers of a result have no spare capacity, because the memory budget counts capacity.
//!
//! Start at [`interleave`].

use crate::formats::attributes::entry_index;
use arrow_array::builder::{GenericByteBuilder, StringBuilder};
use arrow_array::cast::AsArray;
use arrow_array::types::{
    ArrowPrimitiveType, BinaryType, ByteArrayType, Float64Type, Int64Type, UInt8Type, UInt32Type, UInt64Type, Utf8Type,
};
use arrow_array::{
    Array, ArrayRef, BooleanArray, FixedSizeBinaryArray, GenericByteArray, ListArray, PrimitiveArray, StringArray,
    StructArray, new_null_array,
};
use arrow_buffer::{BooleanBuffer, NullBuffer, OffsetBuffer};
use arrow_schema::{DataType, FieldRef, Fields};
use std::sync::Arc;

/// The number of a column, and a row in it.
pub(crate) type Position = (usize, usize);

/// Returns the values at these positions. The columns have one type, and there is at least one.
pub(crate) fn interleave(columns: &[&dyn Array], positions: &[Position]) -> ArrayRef {
    match columns[0].data_type() {
        DataType::UInt8 => interleave_numbers::<UInt8Type>(columns, positions),
        DataType::UInt32 => interleave_numbers::<UInt32Type>(columns, positions),
        DataType::UInt64 => interleave_numbers::<UInt64Type>(columns, positions),
        DataType::Int64 => interleave_numbers::<Int64Type>(columns, positions),
        DataType::Float64 => interleave_numbers::<Float64Type>(columns, positions),
        DataType::Boolean => interleave_flags(columns, positions),
        DataType::Utf8 => interleave_texts::<Utf8Type>(columns, positions),
        DataType::Binary => interleave_texts::<BinaryType>(columns, positions),
        DataType::FixedSizeBinary(width) => interleave_ids(columns, positions, *width),
        DataType::List(entry) => interleave_lists(columns, positions, entry),
        DataType::Struct(fields) => interleave_structs(columns, positions, fields),
        other => unreachable!("no batch has a column of type {other}"),
    }
}

/// Returns the column that has `values` in the rows that are `present`, and nulls between them.
pub(crate) fn spread(values: &ArrayRef, present: &NullBuffer) -> ArrayRef {
    assert_eq!(values.len() + present.null_count(), present.len(), "a record has one value at most");
    if values.is_empty() {
        return new_null_array(values.data_type(), present.len());
    }
    if present.null_count() == 0 {
        return values.clone();
    }
    match values.data_type() {
        DataType::Int64 => spread_numbers::<Int64Type>(values.as_primitive(), present),
        DataType::Float64 => spread_numbers::<Float64Type>(values.as_primitive(), present),
        DataType::Boolean => spread_flags(values.as_boolean(), present),
        DataType::Utf8 => spread_texts(values.as_string(), present),
        other => unreachable!("no field of a line has a column of type {other}"),
    }
}

fn interleave_nulls(columns: &[&dyn Array], positions: &[Position]) -> Option<NullBuffer> {
    if columns.iter().all(|column| column.null_count() == 0) {
        return None;
    }
    let nulls: Vec<Option<&NullBuffer>> = columns.iter().map(|column| column.nulls()).collect();
    let valid = BooleanBuffer::collect_bool(positions.len(), |index| {
        let (column, row) = positions[index];
        nulls[column].is_none_or(|nulls| nulls.is_valid(row))
    });
    Some(NullBuffer::new(valid))
}

fn interleave_numbers<T: ArrowPrimitiveType>(columns: &[&dyn Array], positions: &[Position]) -> ArrayRef {
    let nulls = interleave_nulls(columns, positions);
    let columns: Vec<&[T::Native]> = columns.iter().map(|column| &**column.as_primitive::<T>().values()).collect();
    let numbers: Vec<T::Native> = positions.iter().map(|(column, row)| columns[*column][*row]).collect();
    Arc::new(PrimitiveArray::<T>::new(numbers.into(), nulls))
}

fn interleave_flags(columns: &[&dyn Array], positions: &[Position]) -> ArrayRef {
    let nulls = interleave_nulls(columns, positions);
    let columns: Vec<&BooleanBuffer> = columns.iter().map(|column| column.as_boolean().values()).collect();
    let flags = BooleanBuffer::collect_bool(positions.len(), |index| {
        let (column, row) = positions[index];
        columns[column].value(row)
    });
    Arc::new(BooleanArray::new(flags, nulls))
}

fn interleave_texts<T: ByteArrayType<Offset = i32>>(columns: &[&dyn Array], positions: &[Position]) -> ArrayRef {
    let columns: Vec<&GenericByteArray<T>> = columns.iter().map(|column| column.as_bytes::<T>()).collect();
    let lengths = positions.iter().map(|(column, row)| entry_index(columns[*column].value_length(*row)));
    // A builder takes texts that are known to be UTF-8. An array made from buffers would check them again.
    let mut texts = GenericByteBuilder::<T>::with_capacity(positions.len(), lengths.sum());
    for (column, row) in positions {
        let column = columns[*column];
        texts.append_option(column.is_valid(*row).then(|| column.value(*row)));
    }
    Arc::new(texts.finish())
}

fn interleave_ids(columns: &[&dyn Array], positions: &[Position], width: i32) -> ArrayRef {
    let nulls = interleave_nulls(columns, positions);
    let id_bytes = entry_index(width);
    let columns: Vec<&[u8]> = columns.iter().map(|column| column.as_fixed_size_binary().value_data()).collect();
    let mut bytes: Vec<u8> = Vec::with_capacity(positions.len() * id_bytes);
    for run in positions.chunk_by(are_adjacent) {
        let (column, row) = run[0];
        bytes.extend_from_slice(&columns[column][row * id_bytes..][..run.len() * id_bytes]);
    }
    Arc::new(FixedSizeBinaryArray::new(width, bytes.into(), nulls))
}

fn interleave_lists(columns: &[&dyn Array], positions: &[Position], entry: &FieldRef) -> ArrayRef {
    let nulls = interleave_nulls(columns, positions);
    let columns: Vec<&ListArray> = columns.iter().map(|column| column.as_list()).collect();
    let lengths = positions.iter().map(|(column, row)| entry_index(columns[*column].value_length(*row)));
    let offsets = OffsetBuffer::<i32>::from_lengths(lengths);
    let mut entry_positions: Vec<Position> = Vec::with_capacity(entry_index(offsets.last()));
    for (column, row) in positions {
        let starts = columns[*column].value_offsets();
        let entries = entry_index(starts[*row])..entry_index(starts[row + 1]);
        entry_positions.extend(entries.map(|entry| (*column, entry)));
    }
    let entries: Vec<&dyn Array> = columns.iter().map(|column| &**column.values()).collect();
    Arc::new(ListArray::new(entry.clone(), offsets, interleave(&entries, &entry_positions), nulls))
}

fn interleave_structs(columns: &[&dyn Array], positions: &[Position], fields: &Fields) -> ArrayRef {
    let nulls = interleave_nulls(columns, positions);
    let mut children: Vec<ArrayRef> = Vec::with_capacity(fields.len());
    for field in 0..fields.len() {
        let sources: Vec<&dyn Array> = columns.iter().map(|column| &**column.as_struct().column(field)).collect();
        children.push(interleave(&sources, positions));
    }
    Arc::new(StructArray::new(fields.clone(), children, nulls))
}

fn are_adjacent(first: &Position, second: &Position) -> bool {
    first.0 == second.0 && first.1 + 1 == second.1
}

fn spread_numbers<T: ArrowPrimitiveType>(values: &PrimitiveArray<T>, present: &NullBuffer) -> ArrayRef {
    let mut numbers: Vec<T::Native> = vec![T::Native::default(); present.len()];
    for (row, value) in present.valid_indices().zip(values.values()) {
        numbers[row] = *value;
    }
    Arc::new(PrimitiveArray::<T>::new(numbers.into(), Some(present.clone())))
}

fn spread_flags(values: &BooleanArray, present: &NullBuffer) -> ArrayRef {
    let mut values = values.values().iter();
    let flags = BooleanBuffer::collect_bool(present.len(), |row| present.is_valid(row) && values.next() == Some(true));
    Arc::new(BooleanArray::new(flags, Some(present.clone())))
}

fn spread_texts(values: &StringArray, present: &NullBuffer) -> ArrayRef {
    let mut texts = StringBuilder::with_capacity(present.len(), values.value_data().len());
    let mut next_row = 0;
    for (index, row) in present.valid_indices().enumerate() {
        texts.append_nulls(row - next_row);
        texts.append_value(values.value(index));
        next_row = row + 1;
    }
    texts.append_nulls(present.len() - next_row);
    Arc::new(texts.finish())
}

#[cfg(test)]
mod tests;

//! Builds Arrow columns from all or some rows of decoded records.

use arrow_array::types::ArrowPrimitiveType;
use arrow_array::{ArrayRef, FixedSizeBinaryArray, PrimitiveArray, StringArray, UInt8Array, builder::StringBuilder};
use arrow_buffer::{ArrowNativeType, Buffer, OffsetBuffer, ScalarBuffer};
use model::TextColumn;
use std::sync::Arc;

/// Which records a column is made of.
#[derive(Clone, Copy)]
pub(crate) enum Rows<'a> {
    /// All of them, whose texts and numbers are taken over without a copy.
    All,
    /// These, in their order.
    Picked(&'a [usize]),
}

impl Rows<'_> {
    /// A column of numbers.
    pub(crate) fn numbers<N: Number>(self, column: &mut Vec<N>) -> ArrayRef {
        let values = match self {
            Rows::All => std::mem::take(column),
            Rows::Picked(rows) => pick(column, rows),
        };
        Arc::new(PrimitiveArray::<N::Type>::new(ScalarBuffer::from(values), None))
    }

    /// A column of bytes that are computed from other values.
    pub(crate) fn bytes<T>(self, column: &[T], byte: impl Fn(&T) -> u8) -> ArrayRef {
        Arc::new(match self {
            Rows::All => UInt8Array::from_iter_values(column.iter().map(byte)),
            Rows::Picked(rows) => UInt8Array::from_iter_values(rows.iter().map(|row| byte(&column[*row]))),
        })
    }

    /// A column of ids.
    pub(crate) fn ids<const WIDTH: usize>(self, column: &[[u8; WIDTH]]) -> ArrayRef {
        let bytes = match self {
            Rows::All => Buffer::from_slice_ref(column.as_flattened()),
            Rows::Picked(rows) => Buffer::from_slice_ref(pick(column, rows).as_flattened()),
        };
        let width = i32::try_from(WIDTH).expect("ids are short");
        Arc::new(FixedSizeBinaryArray::new(width, bytes, None))
    }

    /// A column of texts. A whole column is moved without a copy, unless its buffer has much unused capacity.
    pub(crate) fn texts(self, column: &mut TextColumn) -> ArrayRef {
        match self {
            Rows::All => {
                let (mut text, ends) = std::mem::take(column).into_parts();
                text.shrink_to_fit();
                let mut offsets = Vec::with_capacity(ends.len() + 1);
                offsets.push(0i32);
                offsets.extend(ends.iter().map(|end| i32::try_from(*end).expect("a batch's text stays below 2 GiB")));
                let offsets = OffsetBuffer::new(ScalarBuffer::from(offsets));
                Arc::new(StringArray::new(offsets, Buffer::from_vec(text.into_bytes()), None))
            }
            Rows::Picked(rows) => {
                let bytes = rows.iter().map(|row| column.get(*row).len()).sum();
                let mut builder = StringBuilder::with_capacity(rows.len(), bytes);
                for row in rows {
                    builder.append_value(column.get(*row));
                }
                Arc::new(builder.finish())
            }
        }
    }
}

/// A number that has a type of column.
pub(crate) trait Number: ArrowNativeType {
    type Type: ArrowPrimitiveType<Native = Self>;
}

impl Number for i64 {
    type Type = arrow_array::types::Int64Type;
}

impl Number for u8 {
    type Type = arrow_array::types::UInt8Type;
}

impl Number for u32 {
    type Type = arrow_array::types::UInt32Type;
}

pub(crate) fn pick<T: Copy>(column: &[T], rows: &[usize]) -> Vec<T> {
    rows.iter().map(|row| column[*row]).collect()
}

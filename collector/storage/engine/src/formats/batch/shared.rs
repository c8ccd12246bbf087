//! Lets the columns of a batch share memory.
//!
//! Most senders leave several fields empty, and give one time for two. Such columns would take 20 to 50 bytes a record.

use arrow_array::cast::AsArray;
use arrow_array::types::{Int64Type, UInt32Type};
use arrow_array::{Array, ArrayRef, FixedSizeBinaryArray, ListArray, StringArray, UInt32Array};
use arrow_buffer::{Buffer, OffsetBuffer, ScalarBuffer};
use arrow_schema::DataType;
use std::sync::Arc;

/// Smaller batches have little to gain, and are merged soon.
const RECORDS_MIN: usize = 128;

#[repr(align(16))]
struct Zeros([u8; 16 * crate::limits::BATCH_RECORDS_MAX]);

static ZEROS: Zeros = Zeros([0; _]);

/// An equal column that has no memory of its own, if `column` is all zero or empty, or repeats `times`.
pub(super) fn shared(column: &ArrayRef, times: &ArrayRef) -> Option<ArrayRef> {
    let records = column.len();
    if records < RECORDS_MIN || column.null_count() > 0 {
        return None;
    }
    Some(match column.data_type() {
        DataType::Int64
            if column.as_primitive::<Int64Type>().values() == times.as_primitive::<Int64Type>().values() =>
        {
            times.clone()
        }
        DataType::UInt32 => {
            let values = share_if_zero(column.as_primitive::<UInt32Type>().values().inner().as_slice())?;
            Arc::new(UInt32Array::new(values.into(), None))
        }
        DataType::FixedSizeBinary(width) => Arc::new(FixedSizeBinaryArray::new(
            *width,
            share_if_zero(column.as_fixed_size_binary().value_data())?,
            None,
        )),
        DataType::Utf8 if column.as_string::<i32>().value_data().is_empty() => {
            Arc::new(StringArray::new(empty_offsets(records)?, shared_zeros(0)?, None))
        }
        DataType::List(entry) if column.as_list::<i32>().values().is_empty() => Arc::new(ListArray::new(
            entry.clone(),
            empty_offsets(records)?,
            column.as_list::<i32>().values().clone(),
            None,
        )),
        _ => return None,
    })
}

/// Returns static offsets for a column whose values are all empty.
fn empty_offsets(records: usize) -> Option<OffsetBuffer<i32>> {
    Some(OffsetBuffer::new(ScalarBuffer::<i32>::from(shared_zeros((records + 1) * size_of::<i32>())?)))
}

/// Returns a static buffer that can replace these bytes, if all are zero.
fn share_if_zero(bytes: &[u8]) -> Option<Buffer> {
    shared_zeros(bytes.len()).filter(|zeros| zeros.as_slice() == bytes)
}

/// Returns a buffer of static zeros, if there are that many.
fn shared_zeros(bytes: usize) -> Option<Buffer> {
    Some(Buffer::from(bytes::Bytes::from_static(ZEROS.0.get(..bytes)?)))
}

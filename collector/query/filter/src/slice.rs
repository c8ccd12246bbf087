//! A run of consecutive records of one batch.

use super::bitmap::RowBitmap;
use crate::limits::SLICE_RECORDS;
use arrow_buffer::{BooleanBuffer, NullBuffer};
use record_store::RecordColumns;
use std::ops::Range;

/// At least one and at most [`SLICE_RECORDS`] consecutive records of one batch.
#[derive(Debug, Clone, Copy)]
pub struct Slice<'a> {
    columns: RecordColumns<'a>,
    start: usize,
    end: usize,
}

impl<'a> Slice<'a> {
    /// Panics unless `rows` has between one and [`SLICE_RECORDS`] records.
    #[inline]
    pub fn new(columns: RecordColumns<'a>, rows: Range<usize>) -> Slice<'a> {
        assert!(!rows.is_empty() && rows.len() <= SLICE_RECORDS, "a mask has that many bits");
        Slice { columns, start: rows.start, end: rows.end }
    }

    /// The columns of the whole batch.
    #[inline]
    pub fn columns(&self) -> RecordColumns<'a> {
        self.columns
    }

    /// Its records, counted in the batch.
    #[inline]
    pub fn rows(&self) -> Range<usize> {
        self.start..self.end
    }

    pub(crate) fn len(&self) -> usize {
        self.end - self.start
    }

    /// The records that a column has a value for.
    pub(crate) fn valid(&self, nulls: Option<&NullBuffer>) -> RowBitmap {
        nulls.map_or_else(|| RowBitmap::first(self.len()), |nulls| self.mask(nulls.inner()))
    }

    /// Its share of a bit for each record of the batch.
    pub fn mask(&self, bits: &BooleanBuffer) -> RowBitmap {
        RowBitmap::from_words(bits.slice(self.start, self.len()).bit_chunks().iter_padded())
    }
}

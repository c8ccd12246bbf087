//! The part of a scan that each query writes for itself: which columns it needs, and what it keeps of the matches.

use super::{Held, Sources};
use crate::newest::FoundRecord;
use filter::{QueryGuard, RowBitmap, Slice, Stop};
use model::RecordPosition;
use record_store::RecordColumns;

/// Collects the matches of a scan.
pub trait Accumulator {
    /// Reads the columns that `add` uses, so that the scan finds damage first.
    fn touch(&self, columns: RecordColumns<'_>);

    /// Adds the matches of a slice; there is at least one. Memory is charged before it is allocated.
    ///
    /// A column that few matches need may be read here instead of in `touch`. Nothing from it may be kept unless
    /// [`Matches::is_damaged`] is false afterwards.
    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop>;

    /// Records that are not newer than this need not be read.
    fn floor(&self) -> Option<RecordPosition> {
        None
    }

    /// Called after each slice, when every record newer than `frontier` has been read. False ends this worker's scan.
    fn wants_more(&mut self, _frontier: Option<RecordPosition>, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(true)
    }

    /// Called once at the end, even when the guard has ended the scan.
    fn flush(&mut self, _held: &mut Held<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
        Ok(())
    }
}

/// An accumulator that takes matches in any order, so that each worker can have one.
pub trait ParallelAccumulator: Accumulator {
    /// The worker's result, which the query merges with those of the others.
    type Output: Send;

    /// Drops the state that cannot leave the worker's thread.
    fn finish(self) -> Self::Output;
}

/// The records of one slice that match the filter.
#[derive(Debug)]
pub struct Matches<'a> {
    pub(crate) slice: Slice<'a>,
    /// Counted from the start of the slice.
    pub(crate) mask: RowBitmap,
    pub(crate) source: usize,
    pub(super) sources: &'a Sources,
}

impl<'a> Matches<'a> {
    /// The columns of the whole batch.
    #[inline]
    pub fn columns(&self) -> RecordColumns<'a> {
        self.slice.columns()
    }

    /// How many matches there are.
    #[inline]
    pub fn count(&self) -> usize {
        self.mask.count()
    }

    /// Their rows in the batch, ascending.
    #[inline]
    pub fn rows(&self) -> impl Iterator<Item = usize> {
        let first = self.slice.rows().start;
        self.mask.rows().map(move |row| first + row)
    }

    /// Their rows in the batch, descending: newest first if the batch is sorted.
    #[inline]
    pub fn rows_backwards(&self) -> impl Iterator<Item = usize> {
        let first = self.slice.rows().start;
        self.mask.rows_backwards().map(move |row| first + row)
    }

    /// [`Matches::rows_backwards`] as a list.
    pub(crate) fn list_backwards(&self) -> Vec<usize> {
        let all = self.slice.rows();
        if self.count() == all.len() { all.rev().collect() } else { self.rows_backwards().collect() }
    }

    /// Where to find a row again. Reads the times and sequences.
    pub(crate) fn found(&self, row: usize) -> FoundRecord {
        FoundRecord { position: self.columns().batch().position(row), source: self.source, row }
    }

    /// True when a column read so far is damaged. The damage is then reported.
    #[inline]
    pub fn is_damaged(&self) -> bool {
        self.sources.is_damaged(self.source, self.columns().batch())
    }
}

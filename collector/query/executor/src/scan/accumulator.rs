//! The part of a scan that each query writes for itself: what it keeps of the matches.

use super::HeldMemory;
use basics::Timestamp;
use engine::StoredGroup;
use filter::{QueryGuard, RowBitmap, Slice, Stop};
use model::{CollectorId, RecordPosition};
use record_store::{CheckedColumns, UnreadableColumn};

/// Collects the matches of a scan.
pub trait Accumulator {
    /// Adds the matches of a slice; there is at least one. Memory is charged before it is allocated.
    ///
    /// An [`UnreadableColumn`] is passed on with `?`. The scan then marks its result as incomplete, and continues with the next
    /// row group.
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop>;

    /// The only rows of a row group that it has a use for, ascending; `None` for all, and after an error. If they are few, the
    /// scan decodes only these.
    fn wanted_rows(&self, _group: &StoredGroup) -> Option<Vec<usize>> {
        None
    }

    /// Records that are not newer than this need not be read.
    fn floor(&self) -> Option<RecordPosition> {
        None
    }

    /// Called after each slice, when every record newer than `frontier` has been read. False ends this worker's scan.
    fn wants_more(&mut self, _frontier: Option<RecordPosition>, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(true)
    }

    /// Called once at the end, even when the guard has ended the scan.
    fn flush(&mut self, _held: &mut HeldMemory<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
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
}

impl<'a> Matches<'a> {
    /// The columns of the whole batch.
    #[inline]
    pub fn columns(&self) -> CheckedColumns<'a> {
        self.slice.columns().checked()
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

    /// The number in its source of a row of the batch, which may hold only some records of a row group.
    pub(crate) fn source_row(&self, row: usize) -> usize {
        self.picked_rows().map_or(row, |rows| rows[row])
    }

    fn picked_rows(&self) -> Option<&'a [usize]> {
        self.slice.columns().batch().group()?.picked_rows()
    }

    /// Reads the times and sequences.
    #[inline]
    pub(crate) fn positions(&self) -> Result<Positions<'a>, UnreadableColumn> {
        let columns = self.columns();
        Ok(Positions {
            times: columns.times()?,
            sequences: columns.sequences()?,
            collector: columns.collector(),
            source: self.source,
            picked_rows: self.picked_rows(),
        })
    }
}

/// A record that was found, and where it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FoundRecord {
    pub(crate) position: RecordPosition,
    /// The number of its source.
    pub(crate) source: usize,
    pub(crate) row: usize,
}

/// The positions of the records of one source.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Positions<'a> {
    times: &'a [i64],
    sequences: &'a [u64],
    collector: CollectorId,
    source: usize,
    picked_rows: Option<&'a [usize]>,
}

impl Positions<'_> {
    /// The position of a row in the order of results.
    #[inline]
    pub(crate) fn at(&self, row: usize) -> RecordPosition {
        RecordPosition { time: Timestamp(self.times[row]), sequence: self.sequences[row], collector: self.collector }
    }

    /// Where to find a row again.
    #[inline]
    pub(crate) fn found(&self, row: usize) -> FoundRecord {
        let source_row = self.picked_rows.map_or(row, |rows| rows[row]);
        FoundRecord { position: self.at(row), source: self.source, row: source_row }
    }
}

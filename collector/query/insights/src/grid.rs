//! Divides a time range into cells of equal width, which are the same in every query.

use basics::Timestamp;
use model::TimeRange;

/// Most cells of the time that is looked at.
pub const CELLS: usize = 120;
const SECOND: i128 = 1_000_000_000;
/// The allowed cell widths in seconds; longer times use whole days. Those below a minute are for data that is younger
/// than two hours.
const WIDTHS: [i128; 18] =
    [5, 10, 15, 20, 30, 60, 120, 180, 300, 600, 900, 1_200, 1_800, 3_600, 7_200, 10_800, 21_600, 43_200];
/// The weight of a whole cell, when cells are weighted by their time.
const WHOLE: i128 = 1_000;

/// Time in cells of equal width.
///
/// Cells begin at whole seconds, minutes, hours or days, wherever the examined time begins. So a cell has the same
/// contents in every query, and findings are repeatable. Only the last cell grows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Grid {
    /// In nanoseconds, as the width and the end; a range may be longer than 64 bits of them.
    start: i128,
    width: i128,
    end: i128,
}

impl Grid {
    /// The whole cells of a range, and the partial last one.
    pub fn over(range: TimeRange) -> Grid {
        Grid::for_least_width(range, 0)
    }

    /// Like [`Grid::over`], with cells that hold whole slots of summaries, so that few records need to be read.
    pub fn over_summaries(range: TimeRange) -> Grid {
        let is_long = i128::from(range.end.0) - i128::from(range.start.0) >= 10 * 60 * SECOND;
        Grid::for_least_width(range, if is_long { 60 * SECOND } else { 30 * SECOND })
    }

    fn for_least_width(range: TimeRange, least: i128) -> Grid {
        let start = i128::from(range.start.0);
        let end = i128::from(range.end.0);
        // A range that ends just after now does not get wider cells for that.
        let least = least.max((end - start) / CELLS as i128);
        let width = WIDTHS.into_iter().map(|seconds| seconds * SECOND).find(|width| *width >= least);
        let day = 24 * 3_600 * SECOND;
        let width = width.unwrap_or_else(|| (least + day - 1) / day * day);
        // The start is rounded up to a multiple of the width, so the first cell is never a partial one.
        Grid { start: (start + width - 1).div_euclid(width) * width, width, end }
    }

    /// The cell in which the examined time ends.
    #[inline]
    pub fn last_cell(&self) -> usize {
        usize::try_from((self.end - 1 - self.start).div_euclid(self.width)).unwrap_or(0).min(CELLS - 1)
    }

    /// The end of the examined time.
    #[inline]
    pub fn end(&self) -> Timestamp {
        i64::try_from(self.end).map_or(Timestamp::MAX, Timestamp)
    }

    /// The width of a cell in nanoseconds.
    #[inline]
    pub fn width(&self) -> i64 {
        i64::try_from(self.width).unwrap_or(i64::MAX)
    }

    /// The cell that contains a time, unless the time is outside the grid.
    #[inline]
    pub fn cell(&self, time: i64) -> Option<usize> {
        let cell = usize::try_from((i128::from(time) - self.start).div_euclid(self.width)).ok()?;
        // That moment belongs to the last cell.
        (cell <= CELLS).then_some(cell.min(CELLS - 1))
    }

    /// The cells, for a database that counts.
    pub fn slots(&self) -> record_store::TimeSlots {
        record_store::TimeSlots::Even { origin: self.time(0).0, width: self.width() }
    }

    /// The start of a cell.
    #[inline]
    pub fn time(&self, cell: usize) -> Timestamp {
        i64::try_from(self.start + cell as i128 * self.width).map_or(Timestamp::MAX, Timestamp)
    }

    /// The time that a cell covers, as a fraction of a whole cell.
    #[inline]
    pub fn weight(&self, cell: usize) -> u64 {
        let passed = (self.end - self.start - cell as i128 * self.width).clamp(0, self.width);
        u64::try_from((passed * WHOLE / self.width).max(1)).unwrap_or(1)
    }
}

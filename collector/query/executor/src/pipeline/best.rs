//! Keeps the first rows of a table in some order, without sorting the others.

use super::cell::{Cell, report_comparison};
use filter::{QueryGuard, Stop};
use std::cmp::Ordering;

/// At least this many rows are added between two cuts.
const UNCUT_MIN: usize = 64;

/// The first rows so far: sorted up to the last cut, followed by those added since.
pub(super) struct Best<F> {
    count: usize,
    order: F,
    rows: Vec<Vec<Cell>>,
    is_cut: bool,
}

impl<F: Fn(&[Cell], &[Cell]) -> Ordering> Best<F> {
    pub(super) fn new(count: usize, order: F) -> Best<F> {
        Best { count, order, rows: Vec::new(), is_cut: false }
    }

    /// A row that sorts after this one is ruled out.
    pub(super) fn last(&self) -> Option<&[Cell]> {
        if !self.is_cut {
            return None;
        }
        self.rows.get(self.count.checked_sub(1)?).map(Vec::as_slice)
    }

    /// Empties `row`, and keeps its cells unless it is ruled out. Returns whether they were kept.
    pub(super) fn offer(&mut self, row: &mut Vec<Cell>, guard: &QueryGuard) -> Result<bool, Stop> {
        if let Some(last) = self.last() {
            report_comparison(row, last, guard)?;
            if (self.order)(row, last).is_gt() {
                row.clear();
                return Ok(false);
            }
        }
        self.rows.push(std::mem::replace(row, Vec::with_capacity(row.len())));
        if self.rows.len() >= self.count.saturating_add(self.count.max(UNCUT_MIN)) {
            self.cut(guard)?;
        }
        Ok(true)
    }

    pub(super) fn into_sorted(mut self, guard: &QueryGuard) -> Result<Vec<Vec<Cell>>, Stop> {
        self.cut(guard)?;
        Ok(self.rows)
    }

    fn cut(&mut self, guard: &QueryGuard) -> Result<(), Stop> {
        // The stable sort takes advantage of the rows that are already in order.
        basics::try_sort_by(&mut self.rows, |left, right| {
            report_comparison(left, right, guard).map(|()| (self.order)(left, right))
        })?;
        self.rows.truncate(self.count);
        self.is_cut = true;
        Ok(())
    }
}

//! Sums of histograms over ranges that only advance.
//!
//! The method is that of [`super::sliding`]. A sum of histograms is large, though, so the earlier half keeps one for
//! each place where a range begins, not one for each sample.

use crate::PromqlError;
use crate::histograms::total::Total;
use crate::meter::{Meter, Tally};
use model::NativeHistogram;
use std::ops::Range;

pub(super) struct SlidingTotals<'m> {
    /// Of each step.
    ranges: Vec<Range<usize>>,
    /// From the start of a range to the end of the earlier half, the latest start first.
    earlier: Vec<(usize, Total)>,
    /// Where the later half ends, and its sum.
    later_end: usize,
    later: Total,
    tally: Tally<'m>,
}

impl<'m> SlidingTotals<'m> {
    pub(super) fn new(ranges: Vec<Range<usize>>, meter: &'m Meter<'m>) -> SlidingTotals<'m> {
        SlidingTotals { ranges, earlier: Vec::new(), later_end: 0, later: Total::default(), tally: meter.tally() }
    }

    /// The sum over the range of a step. Steps may be skipped, but must ascend.
    pub(super) fn at<'h>(
        &mut self,
        step: usize,
        histogram_at: impl Fn(usize) -> &'h NativeHistogram,
    ) -> Result<Total, PromqlError> {
        let range = self.ranges[step].clone();
        let mut total = Total::default();
        if range.is_empty() {
            return Ok(total);
        }
        while let Some((_, passed)) = self.earlier.pop_if(|(start, _)| *start < range.start) {
            self.tally.resize(size_of::<Total>() + passed.bytes(), 0)?;
        }
        if self.earlier.is_empty() {
            self.begin_anew(step, &histogram_at)?;
        }
        for index in self.later_end..range.end {
            self.later.add(histogram_at(index), &mut self.tally)?;
        }
        self.later_end = range.end;
        for half in self.earlier.last().map(|(_, earlier)| earlier).into_iter().chain([&self.later]) {
            total.join(half, &mut self.tally)?;
        }
        self.tally.resize(total.bytes(), 0)?;
        Ok(total)
    }

    fn begin_anew<'h>(
        &mut self,
        step: usize,
        histogram_at: &impl Fn(usize) -> &'h NativeHistogram,
    ) -> Result<(), PromqlError> {
        let end = self.ranges[step].end;
        self.tally.resize(std::mem::take(&mut self.later).bytes(), 0)?;
        self.later_end = end;
        let ranges = &self.ranges[step..];
        let mut total = Total::default();
        let mut reached = end;
        for range in ranges[..ranges.partition_point(|range| range.start < end)].iter().rev() {
            if range.start == reached {
                continue;
            }
            for index in (range.start..reached).rev() {
                total.add(histogram_at(index), &mut self.tally)?;
            }
            reached = range.start;
            let copy = total.clone();
            self.tally.resize(0, size_of::<Total>() + copy.bytes())?;
            self.earlier.push((reached, copy));
        }
        self.tally.resize(total.bytes(), 0)
    }
}

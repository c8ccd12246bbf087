//! Summarizes a sliding window of samples, both ends of which only advance.
//!
//! Nothing is ever subtracted from a summary, which would leave rounding errors in sums. Instead the window has two
//! halves: the earlier one has a summary from each of its samples to its end, and the later one has a single summary
//! that grows. When the start passes the earlier half, the later one takes its place. So each sample is read twice,
//! however long the window is.

/// A summary of consecutive samples.
pub(super) trait Summary: Copy {
    /// Merges with the summary of the `later` samples that follow.
    fn join(self, later: Self) -> Self;
}

pub(super) struct SlidingWindow<S> {
    /// From each sample of the earlier half to its end, the last sample first.
    earlier: Vec<S>,
    /// Where the later half begins.
    middle: usize,
    later: Option<S>,
    /// Where it ends.
    high: usize,
}

impl<S: Summary> SlidingWindow<S> {
    pub(super) fn new() -> SlidingWindow<S> {
        SlidingWindow { earlier: Vec::new(), middle: 0, later: None, high: 0 }
    }

    /// Summarizes the samples `low..high`. Neither bound may be less than in the previous call.
    pub(super) fn over(&mut self, low: usize, high: usize, value_at: impl Fn(usize) -> S) -> Option<S> {
        if low >= high {
            return None;
        }
        if low >= self.middle {
            self.begin_anew(low, high, value_at);
            return self.earlier.last().copied();
        }
        for index in self.high..high {
            let next = value_at(index);
            self.later = Some(self.later.map_or(next, |later| later.join(next)));
        }
        self.high = high;
        let earlier = self.earlier[self.middle - 1 - low];
        Some(self.later.map_or(earlier, |later| earlier.join(later)))
    }

    fn begin_anew(&mut self, low: usize, high: usize, value_at: impl Fn(usize) -> S) {
        self.earlier.clear();
        let mut whole = value_at(high - 1);
        self.earlier.push(whole);
        for index in (low..high - 1).rev() {
            whole = value_at(index).join(whole);
            self.earlier.push(whole);
        }
        self.middle = high;
        self.high = high;
        self.later = None;
    }
}

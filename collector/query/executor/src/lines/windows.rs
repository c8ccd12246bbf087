//! The windows of a range aggregation, which may overlap or leave gaps.
//!
//! The starts and ends of all windows divide time into cells: the records of a cell are in the same windows. A record is
//! counted once, in its cell, and each window then adds up its cells. Only a [`Statistic`] keeps the value of each record.

use crate::compensated_sum::CompensatedSum;
use basics::Timestamp;
use logql::{RangeFunction, Statistic};
use model::TimeRange;
use std::time::Duration;

/// Windows of equal length, a step apart. A window excludes its start and includes its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Windows {
    /// The end of the first.
    pub first_end: Timestamp,
    /// From the end of one to the end of the next.
    pub step: Duration,
    /// How many there are.
    pub count: u32,
    /// The length of each.
    pub length: Duration,
}

/// The first and the last window that hold a time.
pub(super) type Cell = (u32, u32);

impl Windows {
    /// One window that holds exactly a range.
    pub fn from_range(range: TimeRange) -> Windows {
        let length = range.end.since(range.start);
        Windows { first_end: Timestamp(range.end.0.saturating_sub(1)), step: length, count: 1, length }
    }

    /// From the first moment of the first window to the last moment of the last.
    pub fn range(&self) -> TimeRange {
        let after_first = self.first_end.saturating_add(Duration::from_nanos(1));
        let end = after_first.saturating_add(self.step.saturating_mul(self.count.saturating_sub(1)));
        TimeRange { start: after_first.saturating_sub(self.length), end }
    }

    /// The first window that holds a time.
    pub(crate) fn holding(&self, time: Timestamp) -> Option<u32> {
        self.cell(time.0).map(|(first, _)| first)
    }

    /// The start and the end of one window.
    pub(super) fn bounds(&self, window: u32) -> TimeRange {
        let end = self.first_end.saturating_add(self.step.saturating_mul(window));
        TimeRange { start: end.saturating_sub(self.length), end }
    }

    /// The cell of each record of a batch. Its times are read only if they are not all in one cell.
    pub(super) fn cells(self, batch: &engine::Batch) -> impl Fn(usize) -> Option<Cell> {
        let only = self.only_cell(batch.time_range());
        let times = if only.is_some() { &[] } else { batch.times() };
        move |row| only.or_else(|| self.cell(times[row]))
    }

    /// The cell that holds all of these times.
    pub(super) fn only_cell(&self, times: TimeRange) -> Option<Cell> {
        self.cell(times.start.0).filter(|cell| Some(*cell) == self.cell(times.end.0.saturating_sub(1)))
    }

    /// `None` for a time that is in no window.
    pub(super) fn cell(&self, time: i64) -> Option<Cell> {
        let step = saturating_nanos(self.step).max(1);
        let length = saturating_nanos(self.length);
        let distance = time.abs_diff(self.first_end.0);
        let (first, reach) = if time > self.first_end.0 {
            (distance.div_ceil(step), distance.saturating_add(length))
        } else {
            (0, length.saturating_sub(distance))
        };
        let last = u32::try_from(reach.checked_sub(1)? / step).unwrap_or(u32::MAX).min(self.count.checked_sub(1)?);
        Some((u32::try_from(first).ok().filter(|first| *first <= last)?, last))
    }
}

/// Converts to nanoseconds, up to `u64::MAX`.
fn saturating_nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

/// What is known of some values.
#[derive(Debug, Clone, Copy)]
pub(super) struct WindowStats {
    count: f64,
    sum: CompensatedSum,
    min: f64,
    max: f64,
}

impl WindowStats {
    pub(super) const EMPTY: WindowStats =
        WindowStats { count: 0.0, sum: CompensatedSum::new(0.0), min: f64::NAN, max: f64::NAN };

    pub(super) fn from_value(value: f64) -> WindowStats {
        WindowStats { count: 1.0, sum: CompensatedSum::new(value), min: value, max: value }
    }

    pub(super) fn from_repeated(value: f64, count: u64) -> WindowStats {
        let count = count as f64;
        WindowStats { count, sum: CompensatedSum::new(value * count), min: value, max: value }
    }

    #[inline]
    pub(super) fn add(&mut self, value: f64) {
        self.count += 1.0;
        self.sum = self.sum.plus(CompensatedSum::new(value));
        if !(self.min..=self.max).contains(&value) {
            self.min = self.min.min(value);
            self.max = self.max.max(value);
        }
    }

    pub(super) fn and(self, other: WindowStats) -> WindowStats {
        let count = self.count + other.count;
        let sum = self.sum.plus(other.sum);
        WindowStats { count, sum, min: self.min.min(other.min), max: self.max.max(other.max) }
    }

    /// The values are numbers of lines, bytes or unwrapped values, as the function needs them; or the one result of a
    /// [`WindowStats`].
    pub(super) fn value(self, function: RangeFunction, length: Duration) -> f64 {
        let sum = self.sum.total();
        match function {
            RangeFunction::Count | RangeFunction::Bytes | RangeFunction::Sum | RangeFunction::OfEach(_) => sum,
            RangeFunction::Rate | RangeFunction::BytesRate | RangeFunction::SumRate => sum / length.as_secs_f64(),
            RangeFunction::Average => sum / self.count,
            RangeFunction::Min => self.min,
            RangeFunction::Max => self.max,
        }
    }
}

/// Passes each window that holds a cell to `each`, in order, with the figure of all its cells.
///
/// The cells of the current window are a queue of two stacks, so the work is linear however much windows overlap.
pub(super) fn slide<E>(
    cells: &mut [(Cell, WindowStats)],
    mut each: impl FnMut(u32, WindowStats) -> Result<(), E>,
) -> Result<(), E> {
    cells.sort_unstable_by_key(|(cell, _)| *cell);
    // Each cell of `front..middle` holds the figure of itself and the rest of that range; `newer` is that of `middle..back`.
    let mut front = 0;
    let mut middle = 0;
    let mut back = 0;
    let mut newer = WindowStats::EMPTY;
    let mut window = 0;
    while let Some((oldest_cell, _)) = cells.get(front) {
        let (earliest_window, _) = *oldest_cell;
        window = window.max(earliest_window);
        while let Some((cell, statistic)) = cells.get(back) {
            let (first_window, _) = *cell;
            if first_window > window {
                break;
            }
            newer = newer.and(*statistic);
            back += 1;
        }
        if front >= middle {
            for index in (front + 1..back).rev() {
                cells[index - 1].1 = cells[index - 1].1.and(cells[index].1);
            }
            middle = back;
            newer = WindowStats::EMPTY;
        }
        each(window, cells[front].1.and(newer))?;
        // Cells that are in no later window leave the queue.
        for (cell, _) in &cells[front..back] {
            let (_, last_window) = *cell;
            if last_window > window {
                break;
            }
            front += 1;
        }
        window += 1;
    }
    Ok(())
}

/// The position of a record that is in some window, and its unwrapped value.
pub(super) type Sample = (model::RecordPosition, f64);

/// Passes each window that holds a sample to `each`, in order, with its samples from the oldest on.
pub(super) fn slide_samples<E>(
    samples: &mut [Sample],
    windows: Windows,
    mut each: impl FnMut(u32, &[Sample]) -> Result<(), E>,
) -> Result<(), E> {
    samples.sort_unstable_by_key(|(order, _)| *order);
    let cell = |(position, _): &Sample| windows.cell(position.time.0).expect("a sample is in some window");
    let mut rest = &*samples;
    let mut window = 0;
    while let Some(oldest) = rest.first() {
        window = window.max(cell(oldest).0);
        each(window, &rest[..rest.partition_point(|sample| cell(sample).0 <= window)])?;
        rest = &rest[rest.partition_point(|sample| cell(sample).1 <= window)..];
        window += 1;
    }
    Ok(())
}

/// Computes a statistic of the one or more samples of a window.
#[expect(clippy::cast_precision_loss, reason = "a count of samples")]
pub(super) fn compute_statistic(statistic: Statistic, samples: &[Sample], window: TimeRange) -> f64 {
    let values = samples.iter().map(|(_, value)| *value);
    let count = samples.len() as f64;
    match statistic {
        Statistic::First => samples[0].1,
        Statistic::Last => samples[samples.len() - 1].1,
        Statistic::Variance => {
            let mean = values.clone().sum::<f64>() / count;
            values.map(|value| (value - mean).powi(2)).sum::<f64>() / count
        }
        Statistic::Deviation => compute_statistic(Statistic::Variance, samples, window).sqrt(),
        Statistic::CounterRate => counter_rate(samples, window),
        Statistic::Quantile(share) => exact_quantile(values.collect(), share),
    }
}

/// Interpolates between the two nearest of one or more values.
#[expect(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "ranks")]
pub(super) fn exact_quantile(mut values: Vec<f64>, share: f64) -> f64 {
    let rank = share * (values.len() - 1) as f64;
    let (_, lower, above) = values.select_nth_unstable_by(rank as usize, f64::total_cmp);
    let upper = if rank.fract() > 0.0 { above.iter().copied().min_by(f64::total_cmp) } else { None };
    upper.map_or(*lower, |upper| *lower * (1.0 - rank.fract()) + upper * rank.fract())
}

/// The increase is extended to an end of the window if a sample is near it, and by half an interval otherwise. It is not
/// extended to before the counter was 0.
#[expect(clippy::cast_precision_loss, reason = "a count of samples")]
fn counter_rate(samples: &[Sample], window: TimeRange) -> f64 {
    let [(first, first_value), .., (last, _)] = *samples else { return 0.0 };
    let increase = samples
        .windows(2)
        .map(|pair| if pair[1].1 < pair[0].1 { pair[1].1 } else { pair[1].1 - pair[0].1 })
        .sum::<f64>();
    let sampled = last.time.since(first.time).as_secs_f64();
    if sampled == 0.0 || increase == 0.0 {
        return increase / window.end.since(window.start).as_secs_f64();
    }
    let interval = sampled / (samples.len() - 1) as f64;
    let [before, after] = [first.time.since(window.start), window.end.since(last.time)]
        .map(|gap| Some(gap.as_secs_f64()).filter(|gap| *gap < 1.1 * interval).unwrap_or(interval / 2.0));
    let before = if first_value >= 0.0 { before.min(sampled * first_value / increase) } else { before };
    increase * (before + sampled + after) / sampled / window.end.since(window.start).as_secs_f64()
}

//! Summarises the unwrapped values of one cell for a query whose samples do not all fit, or that a database has rounded.
//!
//! Always true: first and last values are exact, variances are exact but for rounding, and quantiles are within 1 %.
//! A window whose cells have few values each has exact quantiles too.
//!
//! Start at [`slide_summaries`].

use super::windows::{Cell, Sample, Windows, exact_quantile};
use crate::quantile_sketch::QuantileSketch;
use crate::scan::HeldMemory;
use filter::{Number, QueryGuard, Stop};
use logql::Statistic;
use std::collections::BTreeMap;

/// Up to this many values take less memory than a sketch of them.
const LISTED_VALUES_MAX: usize = 256;
/// The cost of adding a cell to a window, besides its listed values. A sketch has about this many bins.
const WORK_PER_CELL: usize = 1_024;

/// The samples of one series in one cell. There is at least one.
#[derive(Debug)]
pub(super) struct CellSamples {
    first: Sample,
    last: Sample,
    moments: Moments,
    /// The values that are not in the sketch, if the query is for a quantile.
    listed: Vec<f64>,
    sketch: Option<Box<QuantileSketch>>,
    /// A sketch cannot hold these. They rank above all numbers.
    nan_count: usize,
}

/// Source: Chan, Golub and LeVeque, "Updating formulae and a pairwise algorithm for computing sample variances", 1979.
#[derive(Debug, Clone, Copy, Default)]
struct Moments {
    count: f64,
    mean: f64,
    /// The sum of the squared distances from the mean.
    squares: f64,
}

/// The statistic of one window.
pub(super) struct WindowValue {
    pub(super) value: f64,
    pub(super) is_approximate: bool,
}

impl Moments {
    fn and(self, other: Moments) -> Moments {
        let count = self.count + other.count;
        let distance = other.mean - self.mean;
        let share = other.count / count;
        let squares = self.squares + other.squares + self.count * share * distance * distance;
        Moments { count, mean: self.mean + distance * share, squares }
    }
}

impl CellSamples {
    /// The summary of a cell that `sample` is about to be added to.
    pub(super) fn new(sample: Sample) -> CellSamples {
        let moments = Moments::default();
        CellSamples { first: sample, last: sample, moments, listed: Vec::new(), sketch: None, nan_count: 0 }
    }

    pub(super) fn add(&mut self, sample: Sample, statistic: Statistic, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let (position, value) = sample;
        if position < self.first.0 {
            self.first = sample;
        }
        if position > self.last.0 {
            self.last = sample;
        }
        self.moments = self.moments.and(Moments { count: 1.0, mean: value, squares: 0.0 });
        if !matches!(statistic, Statistic::Quantile(_)) {
            return Ok(());
        }
        if value.is_nan() {
            self.nan_count += 1;
            return Ok(());
        }
        if self.listed.len() < LISTED_VALUES_MAX {
            // The list grows by doubling.
            held.take(2 * size_of::<f64>() as u64)?;
            self.listed.push(value);
            return Ok(());
        }
        self.sketch.get_or_insert_with(|| Box::new(QuantileSketch::new())).add(Number::Double(value), held)
    }

    /// Adds a value that a database has rounded, for a quantile.
    pub(super) fn add_rounded(&mut self, value: f64, count: u64, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let sketch = self.sketch.get_or_insert_with(|| Box::new(QuantileSketch::new()));
        sketch.add_repeated(Number::Double(value), count, held)
    }
}

/// The summary for a quantile of each cell that has some of these samples. It lists them all, in the memory that was charged for them.
pub(super) fn list_samples(samples: Vec<Sample>, windows: Windows) -> BTreeMap<Cell, CellSamples> {
    let mut cells = BTreeMap::new();
    for sample in samples {
        let (position, value) = sample;
        let cell = windows.cell(position.time.0).expect("a sample is in some window");
        let summary = cells.entry(cell).or_insert_with(|| CellSamples::new(sample));
        if value.is_nan() {
            summary.nan_count += 1;
        } else {
            summary.listed.push(value);
        }
    }
    cells
}

/// True unless the statistic depends on the order of all samples.
pub(super) fn can_be_summarized(statistic: Statistic) -> bool {
    !matches!(statistic, Statistic::CounterRate)
}

/// Passes each window that holds a cell to `each`, in order, with its statistic. A cell may come several times.
pub(super) fn slide_summaries(
    cells: &mut [(Cell, CellSamples)],
    statistic: Statistic,
    guard: &QueryGuard,
    mut each: impl FnMut(u32, WindowValue) -> Result<(), Stop>,
) -> Result<(), Stop> {
    cells.sort_unstable_by_key(|(cell, _)| *cell);
    let mut rest = &*cells;
    let mut window = 0;
    while let Some(((earliest_window, _), _)) = rest.first() {
        window = window.max(*earliest_window);
        let inside = &rest[..rest.partition_point(|((first_window, _), _)| *first_window <= window)];
        guard.spend(inside.iter().map(|(_, samples)| WORK_PER_CELL + samples.listed.len()).sum())?;
        each(window, compute(inside, statistic, guard)?)?;
        rest = &rest[rest.partition_point(|((_, last_window), _)| *last_window <= window)..];
        window += 1;
    }
    Ok(())
}

fn compute(cells: &[(Cell, CellSamples)], statistic: Statistic, guard: &QueryGuard) -> Result<WindowValue, Stop> {
    let all = || cells.iter().map(|(_, samples)| samples);
    let moments = all().fold(Moments::default(), |sum, samples| sum.and(samples.moments));
    let value = match statistic {
        Statistic::First => all().min_by_key(|samples| samples.first.0).map_or(f64::NAN, |samples| samples.first.1),
        Statistic::Last => all().max_by_key(|samples| samples.last.0).map_or(f64::NAN, |samples| samples.last.1),
        Statistic::Variance => moments.squares / moments.count,
        Statistic::Deviation => (moments.squares / moments.count).sqrt(),
        Statistic::Quantile(share) => return quantile(cells, share, guard),
        Statistic::CounterRate => unreachable!("it is never summarized"),
    };
    Ok(WindowValue { value, is_approximate: false })
}

#[expect(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "ranks")]
fn quantile(cells: &[(Cell, CellSamples)], share: f64, guard: &QueryGuard) -> Result<WindowValue, Stop> {
    let all = || cells.iter().map(|(_, samples)| samples);
    let listed = || all().flat_map(|samples| &samples.listed).copied();
    let nan_count: usize = all().map(|samples| samples.nan_count).sum();
    if all().all(|samples| samples.sketch.is_none())
        && let Ok(_memory) = guard.reserve((2 * (listed().count() + nan_count) * size_of::<f64>()) as u64)
    {
        let values = listed().chain(std::iter::repeat_n(f64::NAN, nan_count)).collect();
        return Ok(WindowValue { value: exact_quantile(values, share), is_approximate: false });
    }
    // One sketch at a time is small enough to go uncharged.
    let mut sketch = QuantileSketch::new();
    for other in all().filter_map(|samples| samples.sketch.as_deref()) {
        sketch.merge(other);
    }
    for value in listed() {
        sketch.insert(Number::Double(value));
    }
    let nth = |index: usize| match sketch.nth(index) {
        Some(Number::Double(value)) if index < sketch.count() => value,
        Some(Number::Int(value)) => value as f64,
        Some(Number::Double(_)) | None => f64::NAN,
    };
    let rank = share * (sketch.count() + nan_count - 1) as f64;
    let mut value = nth(rank as usize);
    if rank.fract() > 0.0 {
        value = value * (1.0 - rank.fract()) + nth(rank as usize + 1) * rank.fract();
    }
    Ok(WindowValue { value, is_approximate: true })
}

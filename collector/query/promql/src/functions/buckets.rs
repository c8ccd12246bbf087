//! `histogram_quantile` and `histogram_fraction`, over native histograms and over classic ones: series that count how
//! many observations were at most `le`.
//!
//! A native histogram is answered as soon as its series is read, so its buckets are not held. Classic buckets are
//! gathered first.

mod shares;

use crate::PromqlError;
use crate::aggregate::warn_of_shares;
use crate::evaluate::Evaluator;
use crate::evaluate::flow::Flow;
use crate::functions::labels::label_name;
use crate::histograms::{shares as native, work};
use crate::meter::{BorrowedMemory, Size};
use crate::notes::RepairedBuckets;
use crate::notes::remarks::Remarks;
use crate::number;
use crate::plan::{Node, ValueKind};
use crate::rows::{GAP, Grid, Numbers, Row, is_gap, keep, size_of_labels, with_label, without_name};
use model::{LabelSet, NAME_LABEL, NativeHistogram};
use shares::Bucket;
use std::collections::HashMap;
use std::sync::Arc;

/// The label that holds the upper bound of a bucket.
const BOUND_LABEL: &str = "le";

/// One result that is wanted of each histogram.
enum Statistic {
    /// The share, and the label that names it in the result.
    Quantile(Numbers, Option<Arc<str>>),
    Fraction(Numbers, Numbers),
}

/// A series of the argument.
struct Input {
    /// Its floats.
    row: Row,
    /// For each requested statistic, the result at each step with a native histogram. Empty if it has none.
    native_results: Vec<Vec<f64>>,
}

/// The series of one histogram.
#[derive(Default)]
struct Histogram {
    /// Without the bound of a classic bucket.
    labels: LabelSet,
    /// Indexes of its classic series, ascending by bound.
    buckets: Vec<(f64, usize)>,
    /// The index of its native series.
    native: Option<usize>,
}

/// `histogram_quantile(0.9, x)`.
pub(crate) fn quantile(evaluator: &Evaluator<'_>, arguments: &[Node], grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let share = evaluator.numbers(&arguments[0], grid)?;
    warn_of_shares(evaluator, &share, grid, arguments[0].position);
    Call { evaluator, argument: &arguments[1], grid, statistics: &[Statistic::Quantile(share, None)] }.rows()
}

/// `histogram_quantiles(x, "quantile", 0.5, 0.9)`: each with a label that names it.
pub(crate) fn several_quantiles(
    evaluator: &Evaluator<'_>,
    arguments: &[Node],
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let label: Arc<str> = label_name(arguments, 1, "quantile", "histogram_quantiles")?.into();
    let mut statistics = Vec::new();
    for argument in arguments.iter().filter(|argument| argument.value_kind() == ValueKind::Scalar) {
        let share = evaluator.numbers(argument, grid)?;
        warn_of_shares(evaluator, &share, grid, argument.position);
        statistics.push(Statistic::Quantile(share, Some(label.clone())));
    }
    Call { evaluator, argument: &arguments[0], grid, statistics: &statistics }.rows()
}

/// `histogram_fraction(0, 0.2, x)`.
pub(crate) fn fraction(evaluator: &Evaluator<'_>, arguments: &[Node], grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let statistic =
        Statistic::Fraction(evaluator.numbers(&arguments[0], grid)?, evaluator.numbers(&arguments[1], grid)?);
    Call { evaluator, argument: &arguments[2], grid, statistics: &[statistic] }.rows()
}

impl Statistic {
    fn for_native(&self, step: usize, histogram: &NativeHistogram, remarks: &mut Remarks<'_>) -> f64 {
        match self {
            Statistic::Quantile(share, _) => native::quantile(share.at(step), histogram, remarks),
            Statistic::Fraction(lower, upper) => native::fraction(lower.at(step), upper.at(step), histogram, remarks),
        }
    }

    fn for_classic(&self, step: usize, buckets: &mut Vec<Bucket>) -> f64 {
        match self {
            Statistic::Quantile(share, _) => shares::quantile(share.at(step), buckets),
            Statistic::Fraction(lower, upper) => shares::fraction(lower.at(step), upper.at(step), buckets),
        }
    }

    /// The label and number that tell its result from the others of the same histogram.
    fn label(&self, step: usize) -> Option<(&Arc<str>, f64)> {
        match self {
            Statistic::Quantile(share, label) => label.as_ref().map(|label| (label, share.at(step))),
            Statistic::Fraction(_, _) => None,
        }
    }
}

impl Input {
    fn size(&self) -> Size {
        self.row.size() + Size { samples: self.native_results.len() * self.row.values.len(), bytes: 0 }
    }
}

struct Call<'c> {
    evaluator: &'c Evaluator<'c>,
    argument: &'c Node,
    grid: Grid,
    statistics: &'c [Statistic],
}

impl Call<'_> {
    fn rows(&self) -> Result<Vec<Row>, PromqlError> {
        let evaluator = self.evaluator;
        let inputs = Flow::new(evaluator, self.argument, self.grid)?.each_unique_row(
            evaluator,
            &Vec::new,
            &|inputs: &mut Vec<Input>, row: &mut Row| self.input(row).map(|input| inputs.push(input)),
        )?;
        let mut held = evaluator.meter.borrow(Size::default())?;
        let mut results = Vec::new();
        for histogram in self.histograms(&mut held, &inputs)? {
            self.add_rows(&histogram, &inputs, &mut results)?;
        }
        evaluator.meter.release_size(inputs.iter().map(Input::size).sum())?;
        if self.is_late() { Ok(results) } else { evaluator.unique(results) }
    }

    fn is_late(&self) -> bool {
        self.evaluator.engine.settings.are_names_dropped_late
    }

    /// Answers the native histograms of a row, and keeps its floats.
    fn input(&self, row: &mut Row) -> Result<Input, PromqlError> {
        let meter = &self.evaluator.meter;
        let statistics = if row.has_histograms() { self.statistics } else { &[] };
        let histograms = row.take_histograms();
        meter.hold_size(row.size() + Size { samples: statistics.len() * row.values.len(), bytes: 0 })?;
        let mut remarks = self.evaluator.notes.remarks(self.argument.position, self.is_late().then_some(&row.labels));
        let mut tally = meter.tally();
        let mut native_results = Vec::with_capacity(statistics.len());
        for statistic in statistics {
            let values = histograms.iter().enumerate().map(|(step, histogram)| match histogram {
                Some(histogram) => {
                    tally.worked(work(histogram)).map(|()| statistic.for_native(step, histogram, &mut remarks))
                }
                None => Ok(GAP),
            });
            native_results.push(values.collect::<Result<_, _>>()?);
        }
        Ok(Input { row: row.take(), native_results })
    }

    fn histograms(&self, held: &mut BorrowedMemory<'_>, inputs: &[Input]) -> Result<Vec<Histogram>, PromqlError> {
        let mut positions = HashMap::new();
        let mut histograms: Vec<Histogram> = Vec::new();
        for (index, Input { row, native_results }) in inputs.iter().enumerate() {
            if !native_results.is_empty() {
                let position = self.find_or_add(held, &mut positions, row.labels.clone(), &mut histograms)?;
                // Two rows have the same labels if only one of them loses its name at the end.
                if let Some(other) = histograms[position].native.replace(index) {
                    histograms.push(Histogram { labels: row.labels.clone(), buckets: Vec::new(), native: Some(other) });
                }
            }
            if row.is_empty() {
                continue;
            }
            let bound = row.labels.get(BOUND_LABEL);
            let Ok(number) = bound.parse::<f64>() else {
                let name = self.for_name(&row.labels);
                let text = format!("bucket label \"le\" is missing or has a malformed value of {bound:?}{name}");
                self.evaluator.notes.warn(self.argument.position, text);
                continue;
            };
            let position =
                self.find_or_add(held, &mut positions, keep(&row.labels, |name| name != BOUND_LABEL), &mut histograms)?;
            histograms[position].buckets.push((number, index));
        }
        for histogram in &mut histograms {
            histogram.buckets.sort_by(|left, right| left.0.total_cmp(&right.0));
        }
        Ok(histograms)
    }

    /// Returns the index of the histogram with these labels, which is added if new.
    fn find_or_add(
        &self,
        held: &mut BorrowedMemory<'_>,
        positions: &mut HashMap<LabelSet, usize>,
        labels: LabelSet,
        histograms: &mut Vec<Histogram>,
    ) -> Result<usize, PromqlError> {
        let size = size_of_labels(&labels);
        self.evaluator.meter.worked(size / 8)?;
        held.grow(Size::from_bytes(size))?;
        Ok(*positions.entry(labels.clone()).or_insert_with(|| {
            histograms.push(Histogram { labels, ..Histogram::default() });
            histograms.len() - 1
        }))
    }

    /// Adds the rows of one histogram to `results`.
    fn add_rows(&self, histogram: &Histogram, inputs: &[Input], results: &mut Vec<Row>) -> Result<(), PromqlError> {
        let meter = &self.evaluator.meter;
        let steps = self.grid.count;
        let late = self.is_late();
        let labels = if late { histogram.labels.clone() } else { without_name(&histogram.labels) };
        // Quantiles may differ from step to step, and so may their labels.
        let mut positions: Vec<(Option<u64>, usize)> = Vec::new();
        let mut buckets = Vec::with_capacity(histogram.buckets.len());
        let mut is_mixed = false;
        for step in 0..steps {
            meter.worked(1 + histogram.buckets.len() + positions.len())?;
            buckets.clear();
            let there = histogram.buckets.iter();
            let there = there.map(|&(bound, index)| Bucket { bound, count: inputs[index].row.values[step] });
            buckets.extend(there.filter(|bucket| !is_gap(bucket.count)));
            let native = histogram.native.map(|index| &inputs[index].native_results);
            let native = native.filter(|native_results| !is_gap(native_results[0][step]));
            if native.is_some() != buckets.is_empty() {
                is_mixed |= native.is_some();
                continue;
            }
            if native.is_none() && matches!(self.statistics.first(), Some(Statistic::Quantile(_, _))) {
                self.repair(&histogram.labels, step, &mut buckets);
            }
            for (index, statistic) in self.statistics.iter().enumerate() {
                let label = statistic.label(step);
                let key = label.map(|(_, number)| number.to_bits());
                let known = positions.iter().find(|(known, _)| *known == key).map(|(_, index)| *index);
                let position = known.unwrap_or(results.len());
                if known.is_none() {
                    positions.push((key, position));
                    let labels = match label {
                        Some((label, number)) => with_label(&labels, label, &number::open_metrics(number)),
                        None => labels.clone(),
                    };
                    meter.hold_size(Size { samples: steps, bytes: size_of_labels(&labels) })?;
                    results.push(Row::new(labels, late, vec![GAP; steps]));
                }
                results[position].values[step] = native.map_or_else(
                    || statistic.for_classic(step, &mut buckets),
                    |native_results| native_results[index][step],
                );
            }
        }
        if is_mixed {
            let name = self.for_name(&histogram.labels);
            let text = format!("vector contains a mix of classic and native histograms{name}");
            self.evaluator.notes.warn(self.argument.position, text);
        }
        Ok(())
    }

    /// Makes the counts of classic buckets ascend, with an info if they did not.
    fn repair(&self, labels: &LabelSet, step: usize, buckets: &mut Vec<Bucket>) {
        let Some(shares::Repair { bounds, difference_max }) = shares::make_whole(buckets) else { return };
        let page = "https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile";
        let name = self.for_name(labels);
        let time = self.grid.time(step);
        let text = format!("input to histogram_quantile needed to be fixed for monotonicity (see {page}){name}");
        let repaired = RepairedBuckets { bounds, difference_max, times_ms: (time, time), count: 1 };
        self.evaluator.notes.repaired(self.argument.position, text, repaired);
    }

    /// Prometheus names the metric in its notes only where names are dropped late.
    fn for_name(&self, labels: &LabelSet) -> String {
        match labels.get(NAME_LABEL) {
            name if !name.is_empty() && self.is_late() => format!(" for metric name {name:?}"),
            _ => String::new(),
        }
    }
}

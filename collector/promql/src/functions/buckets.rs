//! `histogram_quantile` and `histogram_fraction` over classic histograms: series that count how many observations were at most `le`.

mod shares;

use crate::PromqlError;
use crate::aggregate::warn_of_shares;
use crate::evaluate::Evaluator;
use crate::evaluate::meter::{Borrowed, Size};
use crate::functions::labels::label_name;
use crate::notes::Mended;
use crate::number;
use crate::plan::{Node, ValueKind};
use crate::rows::{GAP, Grid, Numbers, Row, is_gap, keep, size_of_labels, with_label, without_name};
use model::{LabelSet, NAME_LABEL};
use shares::Bucket;
use std::collections::HashMap;
use std::sync::Arc;

/// The label that holds the upper bound of a bucket.
const BOUND_LABEL: &str = "le";

/// The series of one histogram.
struct Histogram {
    /// Without the bound.
    labels: LabelSet,
    /// Indexes of its series, ascending by bound.
    buckets: Vec<(f64, usize)>,
}

/// `histogram_quantile(0.9, x)`.
pub(crate) fn quantile(evaluator: &Evaluator<'_>, arguments: &[Node], grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let share = evaluator.numbers(&arguments[0], grid)?;
    warn_of_shares(evaluator, &share, grid, arguments[0].place);
    quantiles(evaluator, &arguments[1], grid, &[(share, None)])
}

/// `histogram_quantiles(x, "quantile", 0.5, 0.9)`: each with a label that names it.
pub(crate) fn several_quantiles(
    evaluator: &Evaluator<'_>,
    arguments: &[Node],
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let label: Arc<str> = label_name(arguments, 1, "quantile", "histogram_quantiles")?.into();
    let mut shares = Vec::new();
    for argument in arguments.iter().filter(|argument| argument.value_kind() == ValueKind::Scalar) {
        let share = evaluator.numbers(argument, grid)?;
        warn_of_shares(evaluator, &share, grid, argument.place);
        shares.push((share, Some(label.clone())));
    }
    quantiles(evaluator, &arguments[0], grid, &shares)
}

fn quantiles(
    evaluator: &Evaluator<'_>,
    argument: &Node,
    grid: Grid,
    shares: &[(Numbers, Option<Arc<str>>)],
) -> Result<Vec<Row>, PromqlError> {
    let mended_text = |labels: &LabelSet| {
        let page = "https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile";
        let name = for_name(evaluator, labels);
        format!("input to histogram_quantile needed to be fixed for monotonicity (see {page}){name}")
    };
    over_histograms(evaluator, argument, grid, &|histogram, step, buckets, results| {
        let mended = shares::make_whole(buckets);
        if let Some(shares::Repair { bounds, difference_max }) = mended {
            let time = grid.time(step);
            let mended = Mended { bounds, difference_max, times_ms: (time, time), count: 1 };
            evaluator.notes.mended(argument.place, mended_text(&histogram.labels), mended);
        }
        for (share, label) in shares {
            let share = share.at(step);
            results.push((label.as_ref().map(|label| (label, share)), shares::quantile(share, buckets)));
        }
    })
}

/// `histogram_fraction(0, 0.2, x)`.
pub(crate) fn fraction(evaluator: &Evaluator<'_>, arguments: &[Node], grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let lower = evaluator.numbers(&arguments[0], grid)?;
    let upper = evaluator.numbers(&arguments[1], grid)?;
    over_histograms(evaluator, &arguments[2], grid, &|_, step, buckets, results| {
        results.push((None, shares::fraction(lower.at(step), upper.at(step), buckets)));
    })
}

/// A result, and the label and number that tell it from others of the same histogram.
type Results<'l> = Vec<(Option<(&'l Arc<str>, f64)>, f64)>;

/// What is asked of the buckets of a histogram at one step.
type OfBuckets<'e, 'l> = &'e dyn Fn(&Histogram, usize, &mut Vec<Bucket>, &mut Results<'l>);

fn over_histograms(
    evaluator: &Evaluator<'_>,
    argument: &Node,
    grid: Grid,
    wanted: OfBuckets<'_, '_>,
) -> Result<Vec<Row>, PromqlError> {
    let rows = evaluator.rows(argument, grid)?;
    let late = evaluator.engine.settings.are_names_dropped_late;
    let mut results: Vec<Row> = Vec::new();
    let (mut buckets, mut answers) = (Vec::new(), Vec::new());
    let mut held = evaluator.meter.borrow(Size::default())?;
    for histogram in histograms(evaluator, &mut held, &rows, argument.place)? {
        let labels = if late { histogram.labels.clone() } else { without_name(&histogram.labels) };
        // Quantiles may differ from step to step, and so may their labels.
        let mut places: Vec<(Option<u64>, usize)> = Vec::new();
        for step in 0..grid.count {
            evaluator.meter.worked(histogram.buckets.len() + places.len())?;
            buckets.clear();
            let there =
                histogram.buckets.iter().map(|&(bound, index)| Bucket { bound, count: rows[index].values[step] });
            buckets.extend(there.filter(|bucket| !is_gap(bucket.count)));
            if buckets.is_empty() {
                continue;
            }
            answers.clear();
            wanted(&histogram, step, &mut buckets, &mut answers);
            for &(label, value) in &answers {
                let key = label.map(|(_, number)| number.to_bits());
                let known = places.iter().find(|(known, _)| *known == key).map(|(_, place)| *place);
                let place = known.unwrap_or(results.len());
                if known.is_none() {
                    places.push((key, place));
                    let labels = match label {
                        Some((label, number)) => with_label(&labels, label, &number::open_metrics(number)),
                        None => labels.clone(),
                    };
                    evaluator.meter.hold_size(Size { samples: grid.count, bytes: size_of_labels(&labels) })?;
                    results.push(Row { labels, loses_name: late, values: vec![GAP; grid.count] });
                }
                results[place].values[step] = value;
            }
        }
    }
    evaluator.meter.release_size(Row::size_of_all(&rows))?;
    if late { Ok(results) } else { evaluator.unique(results) }
}

fn histograms(
    evaluator: &Evaluator<'_>,
    held: &mut Borrowed<'_>,
    rows: &[Row],
    place: usize,
) -> Result<Vec<Histogram>, PromqlError> {
    let mut places = HashMap::new();
    let mut histograms: Vec<Histogram> = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        let bound = row.labels.get(BOUND_LABEL);
        let Ok(number) = bound.parse::<f64>() else {
            let name = for_name(evaluator, &row.labels);
            let text = format!("bucket label \"le\" is missing or has a malformed value of {bound:?}{name}");
            evaluator.notes.warn(place, text);
            continue;
        };
        let labels = keep(&row.labels, |name| name != BOUND_LABEL);
        let size = size_of_labels(&labels);
        evaluator.meter.worked(size / 8)?;
        held.grow(Size::of_bytes(size))?;
        let histogram = *places.entry(labels.clone()).or_insert_with(|| {
            histograms.push(Histogram { labels, buckets: Vec::new() });
            histograms.len() - 1
        });
        histograms[histogram].buckets.push((number, index));
    }
    for histogram in &mut histograms {
        histogram.buckets.sort_by(|one, other| one.0.total_cmp(&other.0));
    }
    Ok(histograms)
}

/// Prometheus names the metric in its notes only where names are dropped late.
fn for_name(evaluator: &Evaluator<'_>, labels: &LabelSet) -> String {
    match labels.get(NAME_LABEL) {
        name if !name.is_empty() && evaluator.engine.settings.are_names_dropped_late => {
            format!(" for metric name {name:?}")
        }
        _ => String::new(),
    }
}

//! A range aggregation in which each sampled line counts as the number of lines that it stands for.
//!
//! The lines of each sampling rate are aggregated apart, in the usual ways, and the results are added up by weight.
//!
//! Start at [`count_weighted_range`].

use super::count::{CountResult, RangeRequest, count_range_among};
use crate::limits::SAMPLING_RATES_MAX;
use crate::pipeline::{Cell, PipelineRequest, PipelineRows, pipeline};
use crate::sampling_probe::rate_field;
use filter::{CutShort, QueryError, QueryGuard};
use logql::RangeFunction;
use model::{Comparison, Filter, GroupColumn, LabelSet, Literal, Pipe, SAMPLING_WEIGHT_MAX};
use model::{StatColumn, StatFunction, StatGroup, TimeRange, Value};
use record_store::Snapshot;
use std::collections::BTreeMap;

/// The lines whose rate is at least `lowest`, and below that of the next class.
struct RateClass {
    lowest: f64,
    weight: f64,
}

/// Like [`count_range`](super::count_range). Counts, sums and rates are weighted; other figures are those of the kept lines.
pub fn count_weighted_range(
    snapshot: &Snapshot,
    request: RangeRequest<'_>,
    guard: &QueryGuard,
) -> Result<CountResult, QueryError> {
    if !request.function.is_additive() {
        return count_range_among(snapshot, request, None, guard);
    }
    let classes = match rate_classes(snapshot, request.windows.range(), guard)? {
        Ok(classes) => classes,
        Err(reason) => return Ok(CountResult { cut_short: Some(reason), ..CountResult::default() }),
    };
    let Some(first) = classes.first() else { return count_range_among(snapshot, request, None, guard) };
    let mut total = count_range_among(snapshot, request, Some(below(first)), guard)?;
    let mut sums: BTreeMap<LabelSet, BTreeMap<u32, f64>> = BTreeMap::new();
    add_series(&mut sums, &mut total, 1.0);
    for (index, class) in classes.iter().enumerate() {
        let bounds = [at_least(class)].into_iter().chain(classes.get(index + 1).map(below));
        let mut counted = count_range_among(snapshot, request, Some(Filter::And(bounds.collect())), guard)?;
        add_series(&mut sums, &mut counted, class.weight);
        total.scanned += counted.scanned;
        total.cut_short = total.cut_short.or(counted.cut_short);
        total.work = total.work.and(counted.work);
        total.memory.append(&mut counted.memory);
    }
    for (labels, mut values) in sums {
        if request.function == RangeFunction::Count {
            for count in values.values_mut() {
                *count = count.round();
            }
        }
        total.series.push((labels, values.into_iter().collect()));
    }
    Ok(total)
}

/// The rates above 1 in a range, ascending. The inner error says why not all are known.
fn rate_classes(
    snapshot: &Snapshot,
    range: TimeRange,
    guard: &QueryGuard,
) -> Result<Result<Vec<RateClass>, CutShort>, QueryError> {
    let stats = Pipe::Stats {
        columns: vec![StatColumn { function: StatFunction::Count(None), name: None }],
        groups: vec![GroupColumn { by: StatGroup::Field(rate_field()), name: None }],
    };
    let filter = Filter::Exists(rate_field());
    let request = PipelineRequest { filter, pipes: vec![stats], range, rows_max: usize::MAX, now: range.end };
    let result = pipeline(snapshot, &request, guard)?;
    if let Some(reason) = result.cut_short {
        return Ok(Err(reason));
    }
    let PipelineRows::Table { rows, .. } = &result.rows else { unreachable!("`stats` makes a table") };
    let mut rates: Vec<(f64, f64)> = rows.iter().filter_map(|row| number(&row[0]).zip(number(&row[1]))).collect();
    rates.retain(|(rate, _)| *rate > 1.0);
    rates.sort_by(|left, right| left.0.total_cmp(&right.0));

    let mut classes = Vec::new();
    let mut previous = 1.0;
    for neighbours in rates.chunks(rates.len().div_ceil(SAMPLING_RATES_MAX).max(1)) {
        let lines: f64 = neighbours.iter().map(|(_, lines)| lines).sum();
        let weights: f64 = neighbours.iter().map(|(rate, lines)| rate.min(SAMPLING_WEIGHT_MAX) * lines).sum();
        // The border lies between two rates, so that it does not depend on how a database rounds them.
        classes.push(RateClass { lowest: f64::midpoint(previous, neighbours[0].0), weight: weights / lines });
        previous = neighbours[neighbours.len() - 1].0;
    }
    Ok(Ok(classes))
}

fn number(cell: &Cell) -> Option<f64> {
    match cell {
        Cell::Value(Value::Double(number)) => Some(*number).filter(|number| number.is_finite()),
        Cell::Value(Value::Int(number)) => Some(*number as f64),
        Cell::Value(_) | Cell::Missing | Cell::Time(_) | Cell::Duration(_) => None,
    }
}

fn at_least(class: &RateClass) -> Filter {
    let literal = Literal::Number(class.lowest);
    Filter::Compare { field: rate_field(), comparison: Comparison::GreaterOrEqual, literal }
}

fn below(class: &RateClass) -> Filter {
    Filter::Not(Box::new(at_least(class)))
}

/// Moves the series of a result into the sums.
fn add_series(sums: &mut BTreeMap<LabelSet, BTreeMap<u32, f64>>, counted: &mut CountResult, weight: f64) {
    for (labels, values) in std::mem::take(&mut counted.series) {
        let sum = sums.entry(labels).or_default();
        for (window, value) in values {
            *sum.entry(window).or_default() += value * weight;
        }
    }
}

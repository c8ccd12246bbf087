//! `topk` and `bottomk`: of each group the series with the largest or smallest values, at each step anew.

use super::{counts, grouped, whole};
use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::notes::remarks::Remark;
use crate::plan::{Aggregate, AggregateOperator};
use crate::rows::{GAP, Grid, Row, is_gap};
use std::cmp::Ordering;

pub(super) fn rows(
    evaluator: &Evaluator<'_>,
    aggregate: &Aggregate,
    position: usize,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let Some(counts) = counts(evaluator, aggregate, grid)? else { return Ok(Vec::new()) };
    let is_top = aggregate.operator == AggregateOperator::Topk;
    let (mut rows, had_histograms) = evaluator.float_rows(&aggregate.argument, grid)?;
    if had_histograms {
        evaluator.notes.remarks(position, None).add(Remark::IgnoredInGroup(if is_top { "topk" } else { "bottomk" }));
    }
    let mut results = Vec::new();
    for (_, mut members) in grouped(&evaluator.meter, &rows, &aggregate.grouping)?.groups {
        for step in 0..grid.count {
            evaluator.meter.worked(members.len())?;
            leave_best(&mut rows, &members, step, whole(counts.at(step), members.len()), is_top);
        }
        members.retain(|&index| !rows[index].is_empty());
        if grid.count == 1 {
            members.sort_by(|&left, &right| rank(rows[left].values[0], rows[right].values[0], is_top));
        }
        results.extend(members);
    }
    let before = Row::size_of_all(&rows);
    let mut rows: Vec<Option<Row>> = rows.into_iter().map(Some).collect();
    let results: Vec<Row> = results.into_iter().filter_map(|index| rows[index].take()).collect();
    drop(rows);
    evaluator.meter.release_size(before)?;
    evaluator.meter.hold_size(Row::size_of_all(&results))?;
    Ok(results)
}

/// The best first; NaN is worst in both directions.
fn rank(left: f64, right: f64, is_top: bool) -> Ordering {
    match (left.is_nan(), right.is_nan()) {
        (false, false) if is_top => right.partial_cmp(&left).unwrap_or(Ordering::Equal),
        (false, false) => left.partial_cmp(&right).unwrap_or(Ordering::Equal),
        (left, right) => left.cmp(&right),
    }
}

/// Removes all but `count` members at a step. Ties are broken by labels, so that a later query keeps the same ones.
fn leave_best(rows: &mut [Row], members: &[usize], step: usize, count: usize, is_top: bool) {
    let there = members.iter().map(|&index| (rows[index].values[step], index)).filter(|(value, _)| !is_gap(*value));
    let mut there: Vec<(f64, usize)> = there.collect();
    if there.len() <= count {
        return;
    }
    if count > 0 {
        there.select_nth_unstable_by(count - 1, |left: &(f64, usize), right: &(f64, usize)| {
            rank(left.0, right.0, is_top).then_with(|| rows[left.1].labels.cmp(&rows[right.1].labels))
        });
    }
    for (_, index) in &there[count..] {
        rows[*index].values[step] = GAP;
    }
}

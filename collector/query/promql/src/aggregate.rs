//! Aggregations: many series to one for each group of labels, or to some of them.
//!
//! `sum`, `avg` and their like take series in one by one, as they are read. `topk`, `quantile` and the others look at all of them at once.

mod average;
mod choice;
mod count_values;
mod fold;
mod quantile;
mod ranking;
mod simple;

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::meter::{BorrowedMemory, Meter, Size};
use crate::plan::{Aggregate, AggregateOperator, LabelChoice, Node};
use crate::rows::{Grid, Numbers, Row, chosen, size_of_labels};
use model::LabelSet;
use std::collections::HashMap;

pub(crate) use quantile::warn_of_shares;

/// What an aggregation makes of the series of its argument.
pub(crate) fn rows(
    evaluator: &Evaluator<'_>,
    aggregate: &Aggregate,
    position: usize,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    match aggregate.operator {
        AggregateOperator::Sum => fold::rows::<simple::Total>(evaluator, aggregate, grid),
        AggregateOperator::Avg => fold::rows::<average::Average>(evaluator, aggregate, grid),
        AggregateOperator::Min => fold::rows::<simple::Minimum>(evaluator, aggregate, grid),
        AggregateOperator::Max => fold::rows::<simple::Maximum>(evaluator, aggregate, grid),
        AggregateOperator::Count => fold::rows::<simple::Count>(evaluator, aggregate, grid),
        AggregateOperator::Group => fold::rows::<simple::Presence>(evaluator, aggregate, grid),
        AggregateOperator::Stddev => fold::rows::<simple::Deviation>(evaluator, aggregate, grid),
        AggregateOperator::Stdvar => fold::rows::<simple::Variance>(evaluator, aggregate, grid),
        AggregateOperator::Quantile => quantile::rows(evaluator, aggregate, grid),
        AggregateOperator::Topk | AggregateOperator::Bottomk => ranking::rows(evaluator, aggregate, position, grid),
        AggregateOperator::Limitk => choice::first_rows(evaluator, aggregate, grid),
        AggregateOperator::LimitRatio => choice::share_of_rows(evaluator, aggregate, grid),
        AggregateOperator::CountValues => count_values::rows(evaluator, aggregate, position, grid),
    }
}

/// Indexes of rows by the labels of their group, in order of first appearance.
struct GroupedRows<'m> {
    groups: Vec<(LabelSet, Vec<usize>)>,
    /// Holds their memory.
    _held: BorrowedMemory<'m>,
}

/// The memory of a row in its group.
const MEMBER_BYTES: usize = 16;

fn grouped<'m>(meter: &'m Meter<'m>, rows: &[Row], grouping: &LabelChoice) -> Result<GroupedRows<'m>, PromqlError> {
    let mut held = meter.borrow(Size::from_bytes(rows.len() * MEMBER_BYTES))?;
    let mut positions: HashMap<LabelSet, usize> = HashMap::new();
    let mut groups: Vec<(LabelSet, Vec<usize>)> = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        let labels = chosen(&row.labels, grouping);
        let size = size_of_labels(&labels);
        meter.worked(size / 8)?;
        let position = match positions.get(&labels) {
            Some(&index) => index,
            None => {
                held.grow(Size::from_bytes(size))?;
                positions.insert(labels.clone(), groups.len());
                groups.push((labels, Vec::new()));
                groups.len() - 1
            }
        };
        groups[position].1.push(index);
    }
    Ok(GroupedRows { groups, _held: held })
}

/// The parser guarantees that there is one.
fn parameter(aggregate: &Aggregate) -> Result<&Node, PromqlError> {
    aggregate.parameter.as_ref().ok_or_else(|| PromqlError::Evaluation("missing aggregation parameter".to_owned()))
}

/// How many series are wanted at each step; nothing when no step wants any.
fn counts(evaluator: &Evaluator<'_>, aggregate: &Aggregate, grid: Grid) -> Result<Option<Numbers>, PromqlError> {
    let counts = evaluator.numbers(parameter(aggregate)?, grid)?;
    let mut most = f64::NEG_INFINITY;
    for count in (0..grid.count).map(|step| counts.at(step)) {
        if count.is_nan() {
            return Err(PromqlError::Evaluation("Parameter value is NaN".to_owned()));
        }
        most = most.max(count);
    }
    if most >= 9.2e18 {
        return Err(PromqlError::Evaluation(format!("Scalar value {most} overflows int64")));
    }
    Ok((most >= 1.0).then_some(counts))
}

/// A number of series, of at most `all`.
fn whole(count: f64, all: usize) -> usize {
    #[expect(clippy::cast_precision_loss, reason = "there are never 2^53 series")]
    let count = count.clamp(0.0, all as f64);
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it lies between 0 and a usize")]
    let whole = count as usize;
    whole
}

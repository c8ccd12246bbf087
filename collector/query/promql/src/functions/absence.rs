//! `absent` and `absent_over_time`: 1 where no series has a value.

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::evaluate::flow::Flow;
use crate::evaluate::select::Piece;
use crate::limits::PIECES_MAX;
use crate::meter::Size;
use crate::plan::{Kind, Node};
use crate::rows::{GAP, Grid, Row, is_gap};
use model::{LabelMatcher, LabelSet, LabelTest, NAME_LABEL};
use std::sync::Arc;

/// For each step, whether any series has a value.
struct FilledSteps(Vec<bool>);

impl Piece for FilledSteps {
    fn join(&mut self, later: FilledSteps) -> Result<(), PromqlError> {
        for (filled, later) in self.0.iter_mut().zip(later.0) {
            *filled |= later;
        }
        Ok(())
    }
}

/// `flow` has the series whose absence matters, `argument` is what was asked for.
pub(crate) fn rows(
    evaluator: &Evaluator<'_>,
    flow: Flow<'_>,
    argument: &Node,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let _held = evaluator.meter.borrow(Size::from_bytes(grid.count * (PIECES_MAX + 8)))?;
    let filled =
        flow.each_row(evaluator, &|| FilledSteps(vec![false; grid.count]), &|filled: &mut FilledSteps, row| {
            for (filled, value) in filled.0.iter_mut().zip(&row.values) {
                *filled |= !is_gap(*value);
            }
            Ok(())
        })?;
    let values: Vec<f64> = filled.0.iter().map(|&is_filled| if is_filled { GAP } else { 1.0 }).collect();
    let row = Row::new(argument_labels(argument), false, values);
    if row.is_empty() {
        return Ok(Vec::new());
    }
    evaluator.meter.hold_size(row.size())?;
    Ok(vec![row])
}

/// The labels that the missing series would have: those that are asked for by `=`, and by nothing else.
fn argument_labels(argument: &Node) -> LabelSet {
    let matchers: &[LabelMatcher] = match &argument.kind {
        Kind::Selector(selector) => &selector.matchers,
        Kind::Range(range) => &range.selector.matchers,
        _ => &[],
    };
    let mut labels: Vec<(Arc<str>, Arc<str>)> = Vec::new();
    for matcher in matchers.iter().filter(|matcher| &*matcher.name != NAME_LABEL) {
        let is_alone = matchers.iter().filter(|other| other.name == matcher.name).count() == 1;
        if let LabelTest::Equal(value) = &matcher.test
            && !matcher.is_negated
            && is_alone
        {
            labels.push(((&*matcher.name).into(), (&**value).into()));
        }
    }
    LabelSet::new(labels)
}

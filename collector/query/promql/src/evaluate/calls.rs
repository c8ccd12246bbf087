//! Functions that need more than one series at a time, or none at all.

use crate::evaluate::Evaluator;
use crate::evaluate::flow::Flow;
use crate::functions::{absence, buckets, info, labels, order};
use crate::meter::Size;
use crate::plan::Node;
use crate::plan::function::{Function, OverRange};
use crate::rows::{Grid, Numbers, Row, is_gap, size_of_labels};
use crate::{PromqlError, dates};
use model::LabelSet;

/// The values of a function that gives no labels.
pub(crate) fn numbers(
    evaluator: &Evaluator<'_>,
    function: Function,
    arguments: &[Node],
    grid: Grid,
) -> Result<Numbers, PromqlError> {
    let whole = evaluator.whole;
    match function {
        Function::Pi => Ok(Numbers::Same(std::f64::consts::PI)),
        Function::Time => {
            evaluator.meter.hold(grid.count)?;
            Ok(Numbers::Each((0..grid.count).map(|step| seconds(grid.time(step))).collect()))
        }
        Function::QueryStart => Ok(Numbers::Same(seconds(whole.first_ms))),
        Function::QueryEnd => Ok(Numbers::Same(seconds(evaluator.end_ms))),
        Function::QueryRange => Ok(Numbers::Same(seconds(evaluator.end_ms - whole.first_ms))),
        Function::QueryStep if evaluator.end_ms == whole.first_ms => Ok(Numbers::Same(0.0)),
        Function::QueryStep => Ok(Numbers::Same(seconds(whole.step_ms))),
        Function::MinOf | Function::MaxOf => {
            let left = evaluator.numbers(&arguments[0], grid)?;
            let right = evaluator.numbers(&arguments[1], grid)?;
            Ok(left.combine(right, |left, right| {
                let wins = if function == Function::MinOf { left < right } else { left > right };
                if left.is_nan() || wins { left } else { right }
            }))
        }
        Function::Scalar => only_value(evaluator, &arguments[0], grid),
        _ => Err(PromqlError::Evaluation("expected a scalar".to_owned())),
    }
}

/// The series of a function that is not a [`Flow`].
pub(crate) fn rows(
    evaluator: &Evaluator<'_>,
    function: Function,
    arguments: &[Node],
    position: usize,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    match function {
        Function::Vector => without_labels(evaluator, &evaluator.numbers(&arguments[0], grid)?, grid),
        Function::Date(part) => {
            let times = numbers(evaluator, Function::Time, &[], grid)?;
            without_labels(evaluator, &times.combine(Numbers::Same(0.0), |time, _| dates::part(part, time)), grid)
        }
        Function::Absent => absence::rows(evaluator, Flow::new(evaluator, &arguments[0], grid)?, &arguments[0], grid),
        Function::AbsentOverTime => {
            let present = Flow::over_range(evaluator, OverRange::Present, arguments, Vec::new(), grid)?;
            absence::rows(evaluator, present, &arguments[0], grid)
        }
        Function::LabelReplace => labels::replace(evaluator, arguments, grid),
        Function::LabelJoin => labels::join(evaluator, arguments, grid),
        Function::Info => info::rows(evaluator, arguments, grid),
        Function::Sort => order::by_value(evaluator, arguments, position, grid, false),
        Function::SortDesc => order::by_value(evaluator, arguments, position, grid, true),
        Function::SortByLabel => order::by_label(evaluator, arguments, position, grid, false),
        Function::SortByLabelDesc => order::by_label(evaluator, arguments, position, grid, true),
        Function::HistogramQuantile => buckets::quantile(evaluator, arguments, grid),
        Function::HistogramQuantiles => buckets::several_quantiles(evaluator, arguments, grid),
        Function::HistogramFraction => buckets::fraction(evaluator, arguments, grid),
        _ => Err(PromqlError::Evaluation("expected an instant vector".to_owned())),
    }
}

#[expect(clippy::cast_precision_loss, reason = "times are far below 2^53 milliseconds")]
fn seconds(milliseconds: i64) -> f64 {
    milliseconds as f64 / 1e3
}

fn without_labels(evaluator: &Evaluator<'_>, numbers: &Numbers, grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let labels = LabelSet::default();
    evaluator.meter.hold_size(Size { samples: grid.count, bytes: size_of_labels(&labels) })?;
    let values: Vec<f64> = (0..grid.count).map(|step| numbers.at(step)).collect();
    Ok(vec![Row::new(labels, false, values)])
}

/// The value of the only float; NaN at steps with none or several.
fn only_value(evaluator: &Evaluator<'_>, argument: &Node, grid: Grid) -> Result<Numbers, PromqlError> {
    let (rows, _) = evaluator.float_rows(argument, grid)?;
    evaluator.meter.hold(grid.count)?;
    let mut values = Vec::with_capacity(grid.count);
    for step in 0..grid.count {
        evaluator.meter.worked(rows.len())?;
        let mut there = rows.iter().map(|row| row.values[step]).filter(|value| !is_gap(*value));
        values.push(match (there.next(), there.next()) {
            (Some(value), None) => value,
            _ => f64::NAN,
        });
    }
    evaluator.meter.release_size(Row::size_of_all(&rows))?;
    Ok(Numbers::Each(values))
}

//! Operators that have a vector on at least one side.

use crate::PromqlError;
use crate::evaluate::change::{Change, each_with};
use crate::evaluate::meter::Size;
use crate::evaluate::operators::{calculate, holds};
use crate::evaluate::{Evaluator, matching, sets};
use crate::plan::{Binary, BinaryOperator, ValueKind};
use crate::rows::{GAP, Grid, Numbers, Row};

pub(crate) fn is_between_vectors(binary: &Binary) -> bool {
    binary.left.value_kind() == ValueKind::Vector && binary.right.value_kind() == ValueKind::Vector
}

/// The change to each value of a vector when the other side is a scalar, and whether it keeps its name.
pub(crate) fn with_numbers<'e>(binary: &Binary, numbers: Numbers, is_vector_left: bool) -> (Change<'e>, bool) {
    let ordered = move |value: f64, number: f64| if is_vector_left { (value, number) } else { (number, value) };
    match binary.operator {
        BinaryOperator::Arithmetic(operator) => {
            let change = move |value, number| {
                let (left, right) = ordered(value, number);
                calculate(operator, left, right)
            };
            (each_with(numbers, change), true)
        }
        BinaryOperator::Comparison(operator) => {
            let is_bool = binary.is_bool;
            let change = move |value, number| {
                let (left, right) = ordered(value, number);
                match (holds(operator, left, right), is_bool) {
                    (holds, true) => f64::from(u8::from(holds)),
                    (true, false) => value,
                    (false, false) => GAP,
                }
            };
            (each_with(numbers, change), is_bool)
        }
        // The parser refuses them beside a scalar.
        BinaryOperator::And | BinaryOperator::Or | BinaryOperator::Unless => {
            (each_with(numbers, |value, _| value), false)
        }
    }
}

pub(crate) fn rows(evaluator: &Evaluator<'_>, binary: &Binary, grid: Grid) -> Result<Vec<Row>, PromqlError> {
    let left = evaluator.rows(&binary.left, grid)?;
    let right = evaluator.rows(&binary.right, grid)?;
    let held = Row::size_of_all(&left) + Row::size_of_all(&right);
    evaluator.meter.worked(held.samples)?;
    let labels = &binary.matching.labels;
    let joined = match binary.operator {
        BinaryOperator::And => return of_set(evaluator, sets::common(evaluator, left, &right, labels, grid)?, held),
        BinaryOperator::Unless => {
            return of_set(evaluator, sets::difference(evaluator, left, &right, labels, grid)?, held);
        }
        BinaryOperator::Or => return of_set(evaluator, sets::union(evaluator, left, right, labels, grid)?, held),
        BinaryOperator::Arithmetic(operator) => {
            matching::join(evaluator, binary, left, right, grid, &|left, right| calculate(operator, left, right))?
        }
        BinaryOperator::Comparison(operator) => {
            let is_bool = binary.is_bool;
            matching::join(evaluator, binary, left, right, grid, &|left, right| match holds(operator, left, right) {
                holds if is_bool => f64::from(u8::from(holds)),
                true => left,
                false => GAP,
            })?
        }
    };
    evaluator.meter.release_size(held)?;
    evaluator.unique(joined)
}

/// The rows of a set operator are some of those that were held before.
fn of_set(evaluator: &Evaluator<'_>, mut rows: Vec<Row>, held: Size) -> Result<Vec<Row>, PromqlError> {
    rows.retain(|row| !row.is_empty());
    evaluator.meter.release_size(held)?;
    evaluator.meter.hold_size(Row::size_of_all(&rows))?;
    evaluator.unique(rows)
}

//! Operators that have a vector on at least one side.

use crate::PromqlError;
use crate::evaluate::change::{Change, each_with};
use crate::evaluate::{Evaluator, matching, sets};
use crate::meter::Size;
use crate::operators::{apply_to_any, calculate, holds, value_work};
use crate::plan::{Binary, BinaryOperator, ValueKind};
use crate::rows::{Element, GAP, Grid, Numbers, Row, Values, is_gap};
use model::SampleValue;

pub(crate) fn is_between_vectors(binary: &Binary) -> bool {
    binary.left.value_kind() == ValueKind::Vector && binary.right.value_kind() == ValueKind::Vector
}

/// The change to each value of a vector when the other side is a scalar, and whether it loses its name.
pub(crate) fn with_numbers<'e>(
    evaluator: &'e Evaluator<'_>,
    binary: &'e Binary,
    position: usize,
    numbers: Numbers,
) -> (Change<'e>, bool) {
    let is_vector_left = binary.left.value_kind() == ValueKind::Vector;
    let of_floats = for_floats(binary, numbers.clone(), is_vector_left);
    let change: Change<'e> = Box::new(move |row| {
        if let Some(of_floats) = &of_floats
            && row.histograms.is_empty()
        {
            return of_floats(row);
        }
        let mut remarks = evaluator.notes.remarks(position, None);
        let values = Values::collect(&evaluator.meter, row.values.len(), |step, tally| {
            let value = row.at(step);
            let number = SampleValue::Float(numbers.at(step));
            let (left, right) = if is_vector_left { (value, number) } else { (number, value) };
            tally.worked(value_work(value))?;
            let is_filter = matches!(binary.operator, BinaryOperator::Comparison(_)) && !binary.is_bool;
            Ok(match (!is_gap(row.values[step])).then(|| apply_to_any(binary, left, right, &mut remarks)) {
                // A comparison keeps the value of the vector, whichever side that is.
                Some(Element::Float(result)) if is_filter && !is_gap(result) => value.into(),
                result => result.unwrap_or(Element::Float(GAP)),
            })
        })?;
        row.set_values(values);
        Ok(())
    });
    (change, binary.is_bool || matches!(binary.operator, BinaryOperator::Arithmetic(_)))
}

/// The faster change for a row without histograms; `None` if the operator does not take floats.
fn for_floats<'e>(binary: &Binary, numbers: Numbers, is_vector_left: bool) -> Option<Change<'e>> {
    let ordered = move |value: f64, number: f64| if is_vector_left { (value, number) } else { (number, value) };
    match binary.operator {
        BinaryOperator::Arithmetic(operator) => Some(each_with(numbers, move |value, number| {
            let (left, right) = ordered(value, number);
            calculate(operator, left, right)
        })),
        BinaryOperator::Comparison(operator) => {
            let is_bool = binary.is_bool;
            Some(each_with(numbers, move |value, number| {
                let (left, right) = ordered(value, number);
                match (holds(operator, left, right), is_bool) {
                    (holds, true) => f64::from(u8::from(holds)),
                    (true, false) => value,
                    (false, false) => GAP,
                }
            }))
        }
        BinaryOperator::Trim(_) | BinaryOperator::And | BinaryOperator::Or | BinaryOperator::Unless => None,
    }
}

pub(crate) fn rows(
    evaluator: &Evaluator<'_>,
    binary: &Binary,
    position: usize,
    grid: Grid,
) -> Result<Vec<Row>, PromqlError> {
    let left = evaluator.rows(&binary.left, grid)?;
    let right = evaluator.rows(&binary.right, grid)?;
    let held = Row::size_of_all(&left) + Row::size_of_all(&right);
    evaluator.meter.worked(held.samples)?;
    let labels = &binary.matching.labels;
    let joined = match binary.operator {
        BinaryOperator::And => {
            return set_result(evaluator, sets::common(evaluator, left, &right, labels, grid)?, held);
        }
        BinaryOperator::Unless => {
            return set_result(evaluator, sets::difference(evaluator, left, &right, labels, grid)?, held);
        }
        BinaryOperator::Or => return set_result(evaluator, sets::union(evaluator, left, right, labels, grid)?, held),
        BinaryOperator::Arithmetic(_) | BinaryOperator::Comparison(_) | BinaryOperator::Trim(_) => {
            matching::join(evaluator, binary, position, left, right, grid)?
        }
    };
    evaluator.meter.release_size(held)?;
    evaluator.unique(joined)
}

/// The rows of a set operator are some of those that were held before.
fn set_result(evaluator: &Evaluator<'_>, mut rows: Vec<Row>, held: Size) -> Result<Vec<Row>, PromqlError> {
    rows.retain(|row| !row.is_empty());
    evaluator.meter.release_size(held)?;
    evaluator.meter.hold_size(Row::size_of_all(&rows))?;
    evaluator.unique(rows)
}

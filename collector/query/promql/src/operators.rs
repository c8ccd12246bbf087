//! Operators between two values: numbers, histograms, or one of each.

use crate::histograms::trim::trimmed;
use crate::histograms::{divided, is_same, joined_hint, times, work};
use crate::notes::remarks::{Operation, Remark, Remarks};
use crate::plan::{Arithmetic, Binary, BinaryOperator, Comparison, Trim};
use crate::rows::{Element, GAP};
use model::{BoundsMatch, MixedLayouts, NativeHistogram, ResetHint, SampleValue};

pub(crate) fn calculate(operator: Arithmetic, left: f64, right: f64) -> f64 {
    match operator {
        Arithmetic::Add => left + right,
        Arithmetic::Subtract => left - right,
        Arithmetic::Multiply => left * right,
        Arithmetic::Divide => left / right,
        Arithmetic::Modulo => left % right,
        Arithmetic::Power => left.powf(right),
        Arithmetic::Atan2 => left.atan2(right),
    }
}

pub(crate) fn holds(operator: Comparison, left: f64, right: f64) -> bool {
    match operator {
        Comparison::Equal => left == right,
        Comparison::NotEqual => left != right,
        Comparison::Less => left < right,
        Comparison::LessOrEqual => left <= right,
        Comparison::Greater => left > right,
        Comparison::GreaterOrEqual => left >= right,
    }
}

/// Between scalars a comparison is 0 or 1.
pub(crate) fn apply_to_scalars(operator: BinaryOperator, left: f64, right: f64) -> f64 {
    match operator {
        BinaryOperator::Arithmetic(operator) => calculate(operator, left, right),
        BinaryOperator::Comparison(operator) => f64::from(u8::from(holds(operator, left, right))),
        // The parser refuses them between scalars.
        BinaryOperator::Trim(_) | BinaryOperator::And | BinaryOperator::Or | BinaryOperator::Unless => f64::NAN,
    }
}

/// The result for two floats; a gap where a comparison leaves the element out.
pub(crate) fn apply_to_floats(binary: &Binary, left: f64, right: f64) -> f64 {
    match binary.operator {
        BinaryOperator::Comparison(operator) if !binary.is_bool => {
            if holds(operator, left, right) {
                left
            } else {
                GAP
            }
        }
        operator => apply_to_scalars(operator, left, right),
    }
}

/// The cost of [`apply_to_any`] for one side, in samples.
pub(crate) fn value_work(value: SampleValue<'_>) -> usize {
    match value {
        SampleValue::Float(_) => 0,
        SampleValue::Histogram(histogram) => work(histogram),
    }
}

/// The result for values of any kinds. Where the operator does not take them, it is a gap with an info.
pub(crate) fn apply_to_any(
    binary: &Binary,
    left: SampleValue<'_>,
    right: SampleValue<'_>,
    remarks: &mut Remarks<'_>,
) -> Element {
    use Arithmetic::{Add, Divide, Multiply, Subtract};
    use BinaryOperator as Operator;
    use SampleValue::{Float, Histogram};
    match (left, binary.operator, right) {
        (Float(left), Operator::Arithmetic(_) | Operator::Comparison(_), Float(right)) => {
            Element::Float(apply_to_floats(binary, left, right))
        }
        (Histogram(histogram), Operator::Arithmetic(Multiply), Float(factor))
        | (Float(factor), Operator::Arithmetic(Multiply), Histogram(histogram)) => {
            times((**histogram).clone(), factor).into()
        }
        (Histogram(histogram), Operator::Arithmetic(Divide), Float(divisor)) => {
            divided((**histogram).clone(), divisor).into()
        }
        (Histogram(histogram), Operator::Trim(trim), Float(limit)) => trimmed(histogram, trim, limit).into(),
        (Histogram(left), Operator::Arithmetic(operator @ (Add | Subtract)), Histogram(right)) => {
            combined(operator, left, right, remarks).into()
        }
        (
            Histogram(histogram),
            Operator::Comparison(test @ (Comparison::Equal | Comparison::NotEqual)),
            Histogram(other),
        ) => match is_same(histogram, other) == (test == Comparison::Equal) {
            holds if binary.is_bool => Element::Float(f64::from(u8::from(holds))),
            true => left.into(),
            false => Element::Float(GAP),
        },
        _ => {
            remarks.add(Remark::Incompatible(type_name(left), symbol(binary.operator), type_name(right)));
            Element::Float(GAP)
        }
    }
}

/// Names the type of a sample for an annotation.
fn type_name(value: SampleValue<'_>) -> &'static str {
    if matches!(value, SampleValue::Float(_)) { "float" } else { "histogram" }
}

/// The sum or the difference of two histograms.
fn combined(
    operator: Arithmetic,
    left: &NativeHistogram,
    right: &NativeHistogram,
    remarks: &mut Remarks<'_>,
) -> Option<NativeHistogram> {
    let mut result = left.clone();
    let (outcome, operation, reset_hint) = match operator {
        Arithmetic::Add => (result.add(right), Operation::Addition, joined_hint(left.reset_hint, right.reset_hint)),
        _ => (result.subtract(right), Operation::Subtraction, ResetHint::Gauge),
    };
    match outcome {
        Ok(BoundsMatch::Kept) => {}
        Ok(BoundsMatch::Intersected) => remarks.add(Remark::BoundsReconciled(operation)),
        Err(MixedLayouts) => {
            remarks.add(Remark::MixedLayoutsAround(symbol(BinaryOperator::Arithmetic(operator))));
            return None;
        }
    }
    let hints = [left.reset_hint, right.reset_hint];
    if hints.contains(&ResetHint::Reset) && hints.contains(&ResetHint::NotReset) {
        remarks.add(Remark::ResetsConflict(operation));
    }
    Some(NativeHistogram { reset_hint, ..result })
}

fn symbol(operator: BinaryOperator) -> &'static str {
    match operator {
        BinaryOperator::Arithmetic(Arithmetic::Add) => "+",
        BinaryOperator::Arithmetic(Arithmetic::Subtract) => "-",
        BinaryOperator::Arithmetic(Arithmetic::Multiply) => "*",
        BinaryOperator::Arithmetic(Arithmetic::Divide) => "/",
        BinaryOperator::Arithmetic(Arithmetic::Modulo) => "%",
        BinaryOperator::Arithmetic(Arithmetic::Power) => "^",
        BinaryOperator::Arithmetic(Arithmetic::Atan2) => "atan2",
        BinaryOperator::Comparison(Comparison::Equal) => "==",
        BinaryOperator::Comparison(Comparison::NotEqual) => "!=",
        BinaryOperator::Comparison(Comparison::Less) => "<",
        BinaryOperator::Comparison(Comparison::LessOrEqual) => "<=",
        BinaryOperator::Comparison(Comparison::Greater) => ">",
        BinaryOperator::Comparison(Comparison::GreaterOrEqual) => ">=",
        BinaryOperator::Trim(Trim::Upper) => "</",
        BinaryOperator::Trim(Trim::Lower) => ">/",
        BinaryOperator::And => "and",
        BinaryOperator::Or => "or",
        BinaryOperator::Unless => "unless",
    }
}

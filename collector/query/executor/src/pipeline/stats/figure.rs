//! One figure over the numbers of one group. All are exact; what is remembered for them is charged.

use super::exact_sum::ExactSum;
use crate::scan::Held;
use filter::{Number, Stop};
use std::cmp::Ordering;

/// A figure so far.
#[derive(Debug, Clone)]
pub(super) enum Figure {
    Sum(ExactSum),
    Average(ExactSum),
    Min(Option<Number>),
    Max(Option<Number>),
    Quantile { share: f64, numbers: Vec<Number> },
}

impl Figure {
    #[inline(always)]
    pub(super) fn add(&mut self, number: Number, held: &mut Held<'_>) -> Result<(), Stop> {
        match self {
            Figure::Sum(sum) | Figure::Average(sum) => sum.add(number, held)?,
            Figure::Min(least) => {
                if least.is_none_or(|least| order(number, least).is_lt()) {
                    *least = Some(number);
                }
            }
            Figure::Max(greatest) => {
                if greatest.is_none_or(|greatest| order(number, greatest).is_gt()) {
                    *greatest = Some(number);
                }
            }
            Figure::Quantile { numbers, .. } => {
                held.reserve(numbers, 1)?;
                numbers.push(number);
            }
        }
        Ok(())
    }

    /// Adds another figure of the same function.
    pub(super) fn absorb(&mut self, other: &Figure, held: &mut Held<'_>) -> Result<(), Stop> {
        match (self, other) {
            (Figure::Sum(sum), Figure::Sum(more)) | (Figure::Average(sum), Figure::Average(more)) => {
                sum.absorb(more, held)
            }
            (own, Figure::Min(number) | Figure::Max(number)) => number.map_or(Ok(()), |number| own.add(number, held)),
            (Figure::Quantile { numbers, .. }, Figure::Quantile { numbers: more, .. }) => {
                held.reserve(numbers, more.len()).map(|()| numbers.extend(more))
            }
            (_, Figure::Sum(_) | Figure::Average(_) | Figure::Quantile { .. }) => {
                unreachable!("both are of one function")
            }
        }
    }

    /// `None` without numbers.
    pub(super) fn finish(&mut self) -> Option<Number> {
        match self {
            Figure::Sum(sum) => sum.total(),
            Figure::Average(sum) => sum.average().map(Number::Double),
            Figure::Min(number) | Figure::Max(number) => *number,
            Figure::Quantile { share, numbers } => quantile(numbers, *share),
        }
    }
}

/// The smallest number that at least this share of the numbers does not exceed.
fn quantile(numbers: &mut [Number], share: f64) -> Option<Number> {
    let last = numbers.len().checked_sub(1)?;
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a share from 0 to 1 of a count that fits memory"
    )]
    let rank = (share * numbers.len() as f64).ceil() as usize;
    let place = rank.saturating_sub(1).min(last);
    let (_, found, _) = numbers.select_nth_unstable_by(place, |left, right| order(*left, *right));
    Some(*found)
}

/// By value; among equal ones the integer first, then minus zero. The order is total, since NaN never occurs.
#[inline]
fn order(left: Number, right: Number) -> Ordering {
    let by_value = || left.compare(right).unwrap_or(Ordering::Equal);
    match (left, right) {
        (Number::Int(left), Number::Int(right)) => left.cmp(&right),
        (Number::Double(left), Number::Double(right)) => left.total_cmp(&right),
        (Number::Int(_), Number::Double(_)) => by_value().then(Ordering::Less),
        (Number::Double(_), Number::Int(_)) => by_value().then(Ordering::Greater),
    }
}

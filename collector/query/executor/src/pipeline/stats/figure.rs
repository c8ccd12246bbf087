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
    /// The integers, and the [`sortable`] bits of the doubles.
    Quantile {
        share: f64,
        numbers: [Vec<i64>; 2],
    },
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
            Figure::Quantile { numbers: [ints, doubles], .. } => {
                let (numbers, number) = match number {
                    Number::Int(number) => (ints, number),
                    Number::Double(number) => (doubles, sortable(number.to_bits().cast_signed())),
                };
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
            (Figure::Quantile { numbers, .. }, Figure::Quantile { numbers: more, .. }) => numbers
                .iter_mut()
                .zip(more)
                .try_for_each(|(own, more)| held.reserve(own, more.len()).map(|()| own.extend(more))),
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
fn quantile([ints, doubles]: &mut [Vec<i64>; 2], share: f64) -> Option<Number> {
    let count = ints.len() + doubles.len();
    let last = count.checked_sub(1)?;
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a share from 0 to 1 of a count that fits memory"
    )]
    let rank = (share * count as f64).ceil() as usize;
    let place = rank.saturating_sub(1).min(last);
    let double = |bits: i64| Number::Double(f64::from_bits(sortable(bits).cast_unsigned()));
    if doubles.is_empty() {
        return Some(Number::Int(*ints.select_nth_unstable(place).1));
    }
    if ints.is_empty() {
        return Some(double(*doubles.select_nth_unstable(place).1));
    }
    // The result is among the greatest of each list, which are few for the usual shares.
    let above = last - place;
    let mut ints = descending(ints, above).map(Number::Int).peekable();
    let mut doubles = descending(doubles, above).map(double).peekable();
    let next = || {
        ints.next_if(|int| doubles.peek().is_none_or(|double| order(*int, *double).is_gt())).or_else(|| doubles.next())
    };
    std::iter::from_fn(next).nth(above)
}

/// The greatest of at least one number, and the `more` next ones.
fn descending(numbers: &mut [i64], more: usize) -> impl Iterator<Item = i64> {
    let (_, least, greater) = numbers.select_nth_unstable((numbers.len() - 1).saturating_sub(more));
    greater.sort_unstable();
    greater.iter().rev().copied().chain([*least])
}

/// Turns the bits of a double into an integer of the same order, and back.
#[inline]
fn sortable(bits: i64) -> i64 {
    if bits < 0 { bits ^ i64::MAX } else { bits }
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

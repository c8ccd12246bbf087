//! One figure over the numbers of one group. All but a sketch are exact; what is remembered for them is charged.

use super::super::weights::WEIGHT_UNIT;
use super::exact_sum::ExactSum;
use crate::limits::EXACT_NUMBERS_MAX;
use crate::quantile_sketch::QuantileSketch;
use crate::scan::HeldMemory;
use filter::{Number, Stop};
use record_store::{NumberKind, Numbers};
use std::cmp::Ordering;

/// A figure so far.
#[derive(Debug, Clone)]
pub(super) enum Statistic {
    Sum(ExactSum),
    Average(ExactSum),
    Min(Option<Number>),
    Max(Option<Number>),
    /// The integers, and the [`sortable`] bits of the doubles.
    Quantile {
        share: f64,
        numbers: [Vec<i64>; 2],
    },
    Sketch {
        share: f64,
        sketch: Box<QuantileSketch>,
    },
}

impl Statistic {
    #[inline(always)]
    pub(super) fn add(&mut self, number: Number, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        match self {
            Statistic::Sum(sum) | Statistic::Average(sum) => sum.add(number, held)?,
            Statistic::Min(least) => {
                if least.is_none_or(|least| order(number, least).is_lt()) {
                    *least = Some(number);
                }
            }
            Statistic::Max(greatest) => {
                if greatest.is_none_or(|greatest| order(number, greatest).is_gt()) {
                    *greatest = Some(number);
                }
            }
            Statistic::Quantile { numbers: [ints, doubles], .. } => {
                let (numbers, number) = match number {
                    Number::Int(number) => (ints, number),
                    Number::Double(number) => (doubles, sortable(number.to_bits().cast_signed())),
                };
                held.reserve(numbers, 1)?;
                numbers.push(number);
            }
            Statistic::Sketch { sketch, .. } => sketch.add(number, held)?,
        }
        Ok(())
    }

    /// Adds what a database has computed of `count` numbers, as numbers of this kind.
    pub(super) fn add_numbers(
        &mut self,
        numbers: &Numbers,
        kind: NumberKind,
        count: u64,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        if let Statistic::Sum(sum) | Statistic::Average(sum) = self {
            return sum.add_pieces(numbers.sum, kind, count, held);
        }
        if numbers.is_rounded {
            self.become_sketch(held)?;
        }
        for ((double, repeats), (integer, _)) in numbers.values.iter().zip(numbers.integers()) {
            let number = if kind == NumberKind::Int { Number::Int(integer) } else { Number::Double(*double) };
            if let Statistic::Sketch { sketch, .. } = self {
                sketch.add_repeated(number, *repeats, held)?;
            } else {
                self.add(number, held)?;
            }
        }
        Ok(())
    }

    /// Adds another figure of the same function.
    pub(super) fn absorb(&mut self, other: &Statistic, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if other.is_sketch() {
            self.become_sketch(held)?;
        }
        match (self, other) {
            (Statistic::Sum(sum), Statistic::Sum(more)) | (Statistic::Average(sum), Statistic::Average(more)) => {
                sum.absorb(more, held)
            }
            (total, Statistic::Min(number) | Statistic::Max(number)) => {
                number.map_or(Ok(()), |number| total.add(number, held))
            }
            (Statistic::Quantile { numbers, .. }, Statistic::Quantile { numbers: more, .. }) => {
                for (total, more) in numbers.iter_mut().zip(more) {
                    held.reserve(total, more.len()).map(|()| total.extend(more))?;
                }
                Ok(())
            }
            (Statistic::Sketch { sketch, .. }, Statistic::Quantile { numbers, .. }) => add_all(sketch, numbers, held),
            (Statistic::Sketch { sketch, .. }, Statistic::Sketch { sketch: more, .. }) => sketch.absorb(more, held),
            (_, Statistic::Sum(_) | Statistic::Average(_) | Statistic::Quantile { .. } | Statistic::Sketch { .. }) => {
                unreachable!("both are of one function")
            }
        }
    }

    /// Gives the numbers of a sum or an average a weight, in parts of [`WEIGHT_UNIT`].
    pub(super) fn weigh(&mut self, weight: u64, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        match self {
            Statistic::Sum(sum) if weight != WEIGHT_UNIT => sum.multiply(weight as f64 / WEIGHT_UNIT as f64, 1, held),
            Statistic::Average(sum) => sum.multiply(weight as f64, weight, held),
            Statistic::Sum(_)
            | Statistic::Min(_)
            | Statistic::Max(_)
            | Statistic::Quantile { .. }
            | Statistic::Sketch { .. } => Ok(()),
        }
    }

    /// `None` without numbers.
    pub(super) fn finish(&mut self) -> Option<Number> {
        match self {
            Statistic::Sum(sum) => sum.total(),
            Statistic::Average(sum) => sum.average().map(Number::Double),
            Statistic::Min(number) | Statistic::Max(number) => *number,
            Statistic::Quantile { share, numbers } => quantile(numbers, *share),
            Statistic::Sketch { share, sketch } => sketch.nth(quantile_index(sketch.count(), *share)?),
        }
    }

    /// Replaces the numbers of a quantile by a sketch if they are many.
    pub(super) fn bound(&mut self, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if let Statistic::Quantile { numbers: [ints, doubles], .. } = self
            && ints.len() + doubles.len() > EXACT_NUMBERS_MAX
        {
            self.become_sketch(held)?;
        }
        Ok(())
    }

    pub(super) fn is_sketch(&self) -> bool {
        matches!(self, Statistic::Sketch { .. })
    }

    fn become_sketch(&mut self, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let Statistic::Quantile { share, numbers } = self else { return Ok(()) };
        held.take(size_of::<QuantileSketch>() as u64)?;
        let mut sketch = Box::new(QuantileSketch::new());
        add_all(&mut sketch, numbers, held)?;
        held.give_back(numbers.iter().map(|list| (list.capacity() * size_of::<i64>()) as u64).sum());
        *self = Statistic::Sketch { share: *share, sketch };
        Ok(())
    }
}

fn add_all(sketch: &mut QuantileSketch, numbers: &[Vec<i64>; 2], held: &mut HeldMemory<'_>) -> Result<(), Stop> {
    let [ints, doubles] = numbers;
    for number in ints.iter().copied().map(Number::Int).chain(doubles.iter().copied().map(decode_double)) {
        sketch.add(number, held)?;
    }
    Ok(())
}

/// The index of a quantile among `count` ascending numbers; `None` without numbers.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a share from 0 to 1 of a count")]
fn quantile_index(count: usize, share: f64) -> Option<usize> {
    let rank = (share * count as f64).ceil() as usize;
    Some(rank.saturating_sub(1).min(count.checked_sub(1)?))
}

/// The smallest number that at least this share of the numbers does not exceed.
fn quantile([ints, doubles]: &mut [Vec<i64>; 2], share: f64) -> Option<Number> {
    let count = ints.len() + doubles.len();
    let index = quantile_index(count, share)?;
    if doubles.is_empty() {
        return Some(Number::Int(*ints.select_nth_unstable(index).1));
    }
    if ints.is_empty() {
        return Some(decode_double(*doubles.select_nth_unstable(index).1));
    }
    // The result is among the greatest of each list, which are few for the usual shares.
    let above = count - 1 - index;
    let mut ints = descending(ints, above).map(Number::Int).peekable();
    let mut doubles = descending(doubles, above).map(decode_double).peekable();
    std::iter::from_fn(|| {
        ints.next_if(|int| doubles.peek().is_none_or(|double| order(*int, *double).is_gt())).or_else(|| doubles.next())
    })
    .nth(above)
}

/// Restores a double from its sortable bits.
fn decode_double(bits: i64) -> Number {
    Number::Double(f64::from_bits(sortable(bits).cast_unsigned()))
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
    match (left, right) {
        (Number::Int(left), Number::Int(right)) => left.cmp(&right),
        (Number::Double(left), Number::Double(right)) => left.total_cmp(&right),
        (Number::Int(_), Number::Double(_)) => left.compare(right).unwrap_or(Ordering::Equal).then(Ordering::Less),
        (Number::Double(_), Number::Int(_)) => left.compare(right).unwrap_or(Ordering::Equal).then(Ordering::Greater),
    }
}

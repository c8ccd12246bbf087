//! One figure of one group. All are exact; what is remembered for them is charged.

use super::super::cell::Cell;
use super::exact_sum::ExactSum;
use crate::limits::ENTRY_BYTES;
use crate::scan::Held;
use filter::{Number, Stop};
use model::{StatFunction, Value};
use std::cmp::Ordering;
use std::collections::HashSet;

/// A figure so far.
#[derive(Debug, Clone)]
pub(super) enum Figure {
    Count(u64),
    Rate(u64),
    Distinct(HashSet<Box<str>>),
    Sum(ExactSum),
    Average(ExactSum),
    Min(Option<Number>),
    Max(Option<Number>),
    Quantile { share: f64, numbers: Vec<Number> },
}

impl Figure {
    pub(super) fn new(function: &StatFunction) -> Figure {
        match function {
            StatFunction::Count(_) => Figure::Count(0),
            StatFunction::Rate => Figure::Rate(0),
            StatFunction::CountDistinct(_) => Figure::Distinct(HashSet::new()),
            StatFunction::Sum(_) => Figure::Sum(ExactSum::default()),
            StatFunction::Average(_) => Figure::Average(ExactSum::default()),
            StatFunction::Min(_) => Figure::Min(None),
            StatFunction::Max(_) => Figure::Max(None),
            StatFunction::Quantile { share, .. } => Figure::Quantile { share: *share, numbers: Vec::new() },
        }
    }

    /// Counts `rows` rows.
    pub(super) fn count(&mut self, rows: u64) {
        if let Figure::Count(count) | Figure::Rate(count) = self {
            *count += rows;
        }
    }

    /// Adds the value of `rows` rows, which exceeds one only for figures that count rows.
    pub(super) fn add(&mut self, cell: &Cell, rows: u64, held: &mut Held<'_>) -> Result<(), Stop> {
        if *cell == Cell::Missing {
            return Ok(());
        }
        match self {
            Figure::Count(count) | Figure::Rate(count) => *count += rows,
            Figure::Distinct(known) => {
                let mut key = String::new();
                cell.write_key(&mut key);
                if !known.contains(&*key) {
                    held.take(ENTRY_BYTES + key.len() as u64)?;
                    known.insert(key.into());
                }
            }
            Figure::Sum(_) | Figure::Average(_) | Figure::Min(_) | Figure::Max(_) | Figure::Quantile { .. } => {
                if let Some(number) = cell.number() {
                    self.add_number(number, held)?;
                }
            }
        }
        Ok(())
    }

    /// Takes a number, where the figure is one of numbers.
    pub(super) fn add_number(&mut self, number: Number, held: &mut Held<'_>) -> Result<(), Stop> {
        match self {
            Figure::Count(_) | Figure::Rate(_) | Figure::Distinct(_) => {}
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
                if numbers.len() == numbers.capacity() {
                    let more = numbers.capacity().max(4);
                    // While it grows, the old list is there beside the new one.
                    held.take((more * size_of::<Number>() * 2) as u64)?;
                    numbers.reserve_exact(more);
                }
                numbers.push(number);
            }
        }
        Ok(())
    }

    /// Adds what another worker counted for the same figure.
    pub(super) fn absorb(&mut self, other: Figure, held: &mut Held<'_>) -> Result<(), Stop> {
        match (self, other) {
            (Figure::Count(count), Figure::Count(more)) | (Figure::Rate(count), Figure::Rate(more)) => *count += more,
            (Figure::Distinct(known), Figure::Distinct(more)) => {
                for key in more {
                    if !known.contains(&*key) {
                        held.take(ENTRY_BYTES + key.len() as u64)?;
                        known.insert(key);
                    }
                }
            }
            (Figure::Sum(sum), Figure::Sum(more)) | (Figure::Average(sum), Figure::Average(more)) => {
                sum.absorb(more, held)?;
            }
            (Figure::Min(least), Figure::Min(Some(number))) => {
                if least.is_none_or(|least| order(number, least).is_lt()) {
                    *least = Some(number);
                }
            }
            (Figure::Max(greatest), Figure::Max(Some(number))) => {
                if greatest.is_none_or(|greatest| order(number, greatest).is_gt()) {
                    *greatest = Some(number);
                }
            }
            (Figure::Quantile { numbers, .. }, Figure::Quantile { numbers: more, .. }) => {
                held.take((more.len() * size_of::<Number>() * 2) as u64)?;
                numbers.extend(more);
            }
            // Nothing was seen, or, which does not happen, the figures are of two functions.
            (
                Figure::Count(_)
                | Figure::Rate(_)
                | Figure::Distinct(_)
                | Figure::Sum(_)
                | Figure::Average(_)
                | Figure::Min(_)
                | Figure::Max(_)
                | Figure::Quantile { .. },
                _,
            ) => {}
        }
        Ok(())
    }

    pub(super) fn finish(self, seconds: Option<f64>) -> Cell {
        match self {
            Figure::Count(count) => whole(count),
            // Beyond 2^53 records a rate is rounded.
            Figure::Rate(count) => seconds.map_or(Cell::Missing, |seconds| double(count as f64 / seconds)),
            Figure::Distinct(known) => whole(known.len() as u64),
            Figure::Sum(sum) => sum.total().map_or(Cell::Missing, value),
            Figure::Average(sum) => sum.average().map_or(Cell::Missing, double),
            Figure::Min(number) | Figure::Max(number) => number.map_or(Cell::Missing, value),
            Figure::Quantile { share, numbers } => quantile(numbers, share).map_or(Cell::Missing, value),
        }
    }
}

/// The smallest number that at least this share of the numbers does not exceed.
fn quantile(mut numbers: Vec<Number>, share: f64) -> Option<Number> {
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
fn order(left: Number, right: Number) -> Ordering {
    let by_value = left.compare(right).unwrap_or(Ordering::Equal);
    by_value.then_with(|| match (left, right) {
        (Number::Int(_), Number::Double(_)) => Ordering::Less,
        (Number::Double(_), Number::Int(_)) => Ordering::Greater,
        (Number::Double(left), Number::Double(right)) => left.total_cmp(&right),
        (Number::Int(_), Number::Int(_)) => Ordering::Equal,
    })
}

fn whole(count: u64) -> Cell {
    Cell::Value(Value::Int(i64::try_from(count).unwrap_or(i64::MAX)))
}

fn double(number: f64) -> Cell {
    Cell::Value(Value::Double(number))
}

fn value(number: Number) -> Cell {
    Cell::Value(match number {
        Number::Int(number) => Value::Int(number),
        Number::Double(number) => Value::Double(number),
    })
}

//! A figure over values that may be numbers, durations or sizes: `max(took)` of `12.5s` and `900ms` is `12.5s`.
//!
//! The three kinds are never mixed: each has its own figure, and the kind with the most values is the result. Ties go
//! to numbers, then to durations. Figures that count take every value. Times have a minimum, a maximum and quantiles.

use super::super::cell::Cell;
use super::figure::Figure;
use crate::scan::Held;
use basics::Timestamp;
use filter::{Number, Stop};
use model::{Amount, AmountKind, StatFunction, Value};

/// A figure so far.
#[derive(Debug, Clone)]
pub(super) struct Measured {
    /// Of numbers, and of everything that is counted.
    plain: Figure,
    numbers: u64,
    /// The numbers are times. A field that holds a time holds nothing else.
    is_of_times: bool,
    /// Of durations and sizes, once there are some.
    amounts: Option<Box<[OfKind; 2]>>,
}

/// The figure of one kind of amounts.
#[derive(Debug, Clone)]
struct OfKind {
    kind: AmountKind,
    figure: Figure,
    count: u64,
}

impl Measured {
    pub(super) fn new(function: &StatFunction) -> Measured {
        Measured { plain: Figure::new(function), numbers: 0, is_of_times: false, amounts: None }
    }

    /// Counts `rows` rows.
    pub(super) fn count(&mut self, rows: u64) {
        self.plain.count(rows);
    }

    /// Adds the value of `rows` rows, which exceeds one only for figures that count rows.
    pub(super) fn add(
        &mut self,
        cell: &Cell,
        rows: u64,
        function: &StatFunction,
        held: &mut Held<'_>,
    ) -> Result<(), Stop> {
        if let (Cell::Time(time), StatFunction::Min(_) | StatFunction::Max(_) | StatFunction::Quantile { .. }) =
            (cell, function)
        {
            self.is_of_times = true;
            return self.plain.add_number(Number::Int(time.0), held);
        }
        let amount = if is_of_numbers(function) { cell.amount() } else { None };
        let Some(amount) = amount else {
            self.numbers += u64::from(cell.number().is_some());
            return self.plain.add(cell, rows, held);
        };
        if self.amounts.is_none() {
            held.take(size_of::<[OfKind; 2]>() as u64)?;
        }
        let of_kinds = self.amounts.get_or_insert_with(|| {
            Box::new([AmountKind::Duration, AmountKind::Size].map(|kind| OfKind {
                kind,
                figure: Figure::new(function),
                count: 0,
            }))
        });
        for of_kind in of_kinds.iter_mut().filter(|of_kind| of_kind.kind == amount.kind) {
            of_kind.count += 1;
            of_kind.figure.add_number(Number::Double(amount.quantity), held)?;
        }
        Ok(())
    }

    /// Adds what another worker counted for the same figure.
    pub(super) fn absorb(&mut self, other: Measured, held: &mut Held<'_>) -> Result<(), Stop> {
        self.plain.absorb(other.plain, held)?;
        self.numbers += other.numbers;
        self.is_of_times |= other.is_of_times;
        match (&mut self.amounts, other.amounts) {
            (_, None) => {}
            (own @ None, others) => *own = others,
            (Some(own), Some(others)) => {
                for (own, other) in own.iter_mut().zip(*others) {
                    own.count += other.count;
                    own.figure.absorb(other.figure, held)?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn finish(self, seconds: Option<f64>) -> Cell {
        let most = self.amounts.into_iter().flat_map(|amounts| *amounts).rev().max_by_key(|of_kind| of_kind.count);
        match most.filter(|of_kind| of_kind.count > self.numbers) {
            None => match self.plain.finish(seconds) {
                Cell::Value(Value::Int(nanos)) if self.is_of_times => Cell::Time(Timestamp(nanos)),
                other => other,
            },
            Some(OfKind { kind, figure, .. }) => match figure.finish(seconds) {
                Cell::Value(Value::Double(quantity)) => {
                    Cell::Value(Value::Str(Amount { kind, quantity }.to_string().into()))
                }
                other => other,
            },
        }
    }
}

fn is_of_numbers(function: &StatFunction) -> bool {
    match function {
        StatFunction::Count(_) | StatFunction::CountDistinct(_) | StatFunction::Rate => false,
        StatFunction::Sum(_)
        | StatFunction::Average(_)
        | StatFunction::Min(_)
        | StatFunction::Max(_)
        | StatFunction::Quantile { .. } => true,
    }
}

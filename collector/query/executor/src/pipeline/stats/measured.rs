//! A figure over values that may be numbers, durations or sizes: `max(took)` of `12.5s` and `900ms` is `12.5s`.
//!
//! The three kinds are never mixed: each has its own figure, and the kind with the most values is the result. Ties go
//! to numbers, then to durations. Times have a minimum, a maximum and quantiles.

use super::super::cell::{Cell, CellRef};
use super::super::column::Column;
use super::statistic::Statistic;
use crate::scan::HeldMemory;
use basics::Timestamp;
use filter::{Number, Stop};
use model::{Amount, AmountKind, Field, RecordField, TimeRange, Value};
use record_store::{GroupSummary, NumberKind};

/// What a value contributes to a figure.
#[derive(Debug, Clone, Copy)]
enum Measure {
    Nothing,
    Number(Number),
    Amount(Amount),
    Time(i64),
}

/// A figure so far.
#[derive(Debug)]
pub(super) struct RunningStat {
    /// Of numbers or times.
    plain: Statistic,
    numbers: u64,
    /// The numbers are times. A field that holds a time holds nothing else.
    is_of_times: bool,
    /// Of durations and sizes, once there are some.
    amounts: Option<Box<[OfKind; 2]>>,
}

/// The figure of one kind of amounts.
#[derive(Debug)]
struct OfKind {
    kind: AmountKind,
    statistic: Statistic,
    count: u64,
}

/// Adds the first rows of a column to the figures of their groups. `empty` is the function's figure without numbers.
#[inline(never)]
pub(super) fn add_column(
    stats: &mut [RunningStat],
    column: &Column<'_>,
    groups: &[usize],
    empty: &Statistic,
    held: &mut HeldMemory<'_>,
) -> Result<(), Stop> {
    let mut parsed = vec![None; column.values.len()];
    for (group, index) in groups.iter().zip(&column.indexes) {
        let statistic = &mut stats[*group];
        // With a call in each arm, each type gets its own code.
        match *column.value(*index) {
            CellRef::Int(number) => statistic.add(Measure::Number(Number::Int(number)), empty, held)?,
            CellRef::Double(number) if !number.is_nan() => {
                statistic.add(Measure::Number(Number::Double(number)), empty, held)?
            }
            CellRef::Duration(nanos) => statistic.add(Measure::Amount(Amount::from_nanos(nanos)), empty, held)?,
            ref other => statistic.add(*parsed[*index].get_or_insert_with(|| parse(other)), empty, held)?,
        }
    }
    Ok(())
}

/// The measure of a value that is not stored as a number or a duration.
fn parse(cell: &CellRef<'_>) -> Measure {
    match *cell {
        CellRef::Str(text) => match Number::parse(text) {
            Some(number) => Measure::Number(number),
            None => Amount::parse(text).map_or(Measure::Nothing, Measure::Amount),
        },
        CellRef::Time(nanos) => Measure::Time(nanos),
        // The text of an id may read as a number.
        CellRef::TraceId(_) | CellRef::SpanId(_) => parse(&cell.to_cell().borrowed()),
        _ => Measure::Nothing,
    }
}

impl RunningStat {
    pub(super) fn new(empty: &Statistic) -> RunningStat {
        RunningStat { plain: empty.clone(), numbers: 0, is_of_times: false, amounts: None }
    }

    #[inline(always)]
    fn add(&mut self, measure: Measure, empty: &Statistic, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let (statistic, number) = match measure {
            Measure::Number(number) => {
                self.numbers += 1;
                (&mut self.plain, number)
            }
            Measure::Amount(Amount { kind, quantity }) => {
                let of_kind = self.for_kind(kind, empty, held)?;
                of_kind.count += 1;
                (&mut of_kind.statistic, Number::Double(quantity))
            }
            Measure::Time(nanos) if !matches!(empty, Statistic::Sum(_) | Statistic::Average(_)) => {
                self.is_of_times = true;
                (&mut self.plain, Number::Int(nanos))
            }
            Measure::Time(_) | Measure::Nothing => return Ok(()),
        };
        statistic.add(number, held)
    }

    /// Adds the measure at `index` of a group that a database has aggregated.
    pub(super) fn add_summary(
        &mut self,
        summary: &GroupSummary,
        index: usize,
        field: &Field,
        empty: &Statistic,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let numbers = &summary.numbers[index];
        let kind = match numbers.kind {
            NumberKind::Missing => return Ok(()),
            NumberKind::Duration => AmountKind::Duration,
            NumberKind::Size => AmountKind::Size,
            NumberKind::Int | NumberKind::Double if *field == Field::Record(RecordField::Duration) => {
                AmountKind::Duration
            }
            NumberKind::Int | NumberKind::Double => {
                self.numbers += summary.records;
                return self.plain.add_numbers(numbers, numbers.kind, summary.records, held);
            }
        };
        let of_kind = self.for_kind(kind, empty, held)?;
        of_kind.count += summary.records;
        of_kind.statistic.add_numbers(numbers, NumberKind::Double, summary.records, held)
    }

    /// Adds the first and the last time of some records.
    pub(super) fn add_ends(
        &mut self,
        times: TimeRange,
        empty: &Statistic,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        self.add(Measure::Time(times.start.0), empty, held)?;
        self.add(Measure::Time(times.end.0 - 1), empty, held)
    }

    /// Adds another figure of the same function.
    pub(super) fn absorb(
        &mut self,
        other: &RunningStat,
        empty: &Statistic,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        self.plain.absorb(&other.plain, held)?;
        self.numbers += other.numbers;
        self.is_of_times |= other.is_of_times;
        for other in other.amounts.iter().flat_map(|amounts| &**amounts) {
            let total = self.for_kind(other.kind, empty, held)?;
            total.count += other.count;
            total.statistic.absorb(&other.statistic, held)?;
        }
        Ok(())
    }

    /// See [`Statistic::weigh`].
    pub(super) fn weigh(&mut self, weight: u64, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        self.plain.weigh(weight, held)?;
        for of_kind in self.amounts.iter_mut().flat_map(|amounts| &mut **amounts) {
            of_kind.statistic.weigh(weight, held)?;
        }
        Ok(())
    }

    /// Replaces the numbers of quantiles by sketches if they are many. Times stay exact, because 1 % of a time is months.
    pub(super) fn bound(&mut self, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if !self.is_of_times {
            self.plain.bound(held)?;
        }
        for of_kind in self.amounts.iter_mut().flat_map(|amounts| &mut **amounts) {
            of_kind.statistic.bound(held)?;
        }
        Ok(())
    }

    pub(super) fn has_sketch(&self) -> bool {
        let mut amounts = self.amounts.iter().flat_map(|amounts| &**amounts);
        self.plain.is_sketch() || amounts.any(|of_kind| of_kind.statistic.is_sketch())
    }

    pub(super) fn finish(&mut self) -> Cell {
        let amounts = self.amounts.iter_mut().flat_map(|amounts| &mut **amounts);
        let most = amounts.rev().max_by_key(|of_kind| of_kind.count).filter(|of_kind| of_kind.count > self.numbers);
        let (statistic, kind) = most.map_or((&mut self.plain, None), |most| (&mut most.statistic, Some(most.kind)));
        match (statistic.finish(), kind) {
            (None, _) => Cell::Missing,
            (Some(Number::Int(nanos)), _) if self.is_of_times => Cell::Time(Timestamp(nanos)),
            (Some(Number::Int(number)), _) => Cell::Value(Value::Int(number)),
            (Some(Number::Double(number)), None) => Cell::Value(Value::Double(number)),
            (Some(Number::Double(quantity)), Some(kind)) => {
                Cell::Value(Value::Str(Amount { kind, quantity }.to_string().into()))
            }
        }
    }

    #[inline]
    fn for_kind(
        &mut self,
        kind: AmountKind,
        empty: &Statistic,
        held: &mut HeldMemory<'_>,
    ) -> Result<&mut OfKind, Stop> {
        if self.amounts.is_none() {
            held.take(size_of::<[OfKind; 2]>() as u64)?;
        }
        let amounts = self.amounts.get_or_insert_with(|| {
            Box::new([AmountKind::Duration, AmountKind::Size].map(|kind| OfKind {
                kind,
                statistic: empty.clone(),
                count: 0,
            }))
        });
        Ok(&mut amounts[usize::from(kind == AmountKind::Size)])
    }
}

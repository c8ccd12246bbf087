//! `| sort by count desc, user`: the order of rows.
//!
//! Bools, then numbers (including numeric strings), times, strings by code point; levels by their severity. Missing
//! values come last in either direction. Equal rows keep their order; records come newest first.

use super::cell::{Cell, CellRef, report_comparison};
use super::view::{Row, View};
use crate::scan::HeldMemory;
use basics::try_sort_by;
use filter::{QueryGuard, Stop};
use model::{Field, Level, Pipe, SortKey};
use std::cmp::{Ordering, Reverse};

/// All records that match, being sorted. Where only some are wanted, see [`super::first`].
#[derive(Debug)]
pub(crate) struct Sorter {
    keys: Vec<SortKey>,
    rows: Vec<(Vec<Cell>, Row)>,
}

/// The rows that later pipes need: the first ones in some order.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct WantedRows<'a> {
    /// Empty for the order that the rows have.
    pub(super) order: &'a [SortKey],
    /// `None` for all rows.
    pub(super) count: Option<usize>,
}

impl WantedRows<'_> {
    /// What these pipes need of their input, if at most `rows_max` rows of their output are used.
    pub(super) fn by(pipes: &[Pipe], rows_max: usize) -> WantedRows<'_> {
        let (order, behind) = match pipes {
            [Pipe::Sort(keys), behind @ ..] => (&keys[..], behind),
            _ => (&[][..], pipes),
        };
        match behind.iter().find(|pipe| !matches!(pipe, Pipe::Parse { .. } | Pipe::Fields(_))) {
            None => WantedRows { order, count: Some(rows_max) },
            Some(Pipe::Limit(count)) => WantedRows { order, count: usize::try_from(*count).ok() },
            Some(_) => WantedRows::default(),
        }
    }
}

impl Sorter {
    pub(crate) fn new(keys: &[SortKey]) -> Sorter {
        Sorter { keys: keys.to_vec(), rows: Vec::new() }
    }

    pub(crate) fn fields(&self) -> Vec<Field> {
        self.keys.iter().map(|key| key.field.clone()).collect()
    }

    pub(crate) fn add(&mut self, view: View<'_>, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let mut cells = Vec::with_capacity(self.keys.len());
        for key in &self.keys {
            cells.push(view.value(&key.field, guard)?);
        }
        held.take(cell_bytes::<Row>(&cells))?;
        self.rows.push((cells, view.keep(held)?));
        Ok(())
    }

    /// Takes back the row that came last.
    pub(crate) fn take_back(&mut self) {
        self.rows.pop();
    }

    /// Adds the rows of another worker.
    pub(crate) fn absorb(&mut self, other: Sorter) {
        self.rows.extend(other.rows);
    }

    /// Records arrive in no order; equal ones sort newest first.
    pub(crate) fn finish(mut self, guard: &QueryGuard) -> Result<Vec<Row>, Stop> {
        let keys = &self.keys;
        try_sort_by(&mut self.rows, |(left, left_row), (right, right_row)| -> Result<_, Stop> {
            report_comparison(left, right, guard)?;
            Ok(by_keys(keys, left, right).then_with(|| Reverse(left_row.position).cmp(&Reverse(right_row.position))))
        })?;
        Ok(self.rows.into_iter().map(|(_, row)| row).collect())
    }
}

/// Sorts rows that already have an order.
pub(crate) fn sort(
    rows: Vec<Row>,
    keys: &[SortKey],
    guard: &QueryGuard,
    held: &mut HeldMemory<'_>,
) -> Result<Vec<Row>, Stop> {
    let mut ranked_rows = Vec::with_capacity(rows.len());
    for mut row in rows {
        let view = row.view();
        let mut cells = Vec::with_capacity(keys.len());
        for key in keys {
            cells.push(view.value(&key.field, guard)?);
        }
        let made = view.made;
        row.made = made;
        held.take(cell_bytes::<Row>(&cells))?;
        ranked_rows.push((cells, row));
    }
    try_sort_by(&mut ranked_rows, |(left, _), (right, _)| {
        report_comparison(left, right, guard).map(|()| by_keys(keys, left, right))
    })?;
    Ok(ranked_rows.into_iter().map(|(_, row)| row).collect())
}

pub(crate) fn by_keys(keys: &[SortKey], left: &[Cell], right: &[Cell]) -> Ordering {
    for (key, (left, right)) in keys.iter().zip(left.iter().zip(right)) {
        let ordering = by_key(key, &left.borrowed(), &right.borrowed());
        if ordering.is_ne() {
            return ordering;
        }
    }
    Ordering::Equal
}

#[inline(always)]
pub(super) fn by_key(key: &SortKey, left: &CellRef<'_>, right: &CellRef<'_>) -> Ordering {
    let (left, right) =
        if matches!(key.field, Field::Level) { (&severity(*left), &severity(*right)) } else { (left, right) };
    match (left.is_nothing(), right.is_nothing()) {
        (true, true) => Ordering::Equal,
        (false, false) if key.is_descending => right.compare(left),
        (false, false) => left.compare(right),
        (is_last, _) => is_last.cmp(&!is_last),
    }
}

/// A level sorts by its severity.
fn severity(level: CellRef<'_>) -> CellRef<'_> {
    let CellRef::Str(name) = level else { return level };
    Level::parse(name).map_or(level, |level| CellRef::Int(level.lowest().0.into()))
}

/// The memory of a row's cells, plus that of a `T`.
pub(crate) fn cell_bytes<T>(cells: &[Cell]) -> u64 {
    (size_of::<(Vec<Cell>, T)>() + size_of_val(cells)) as u64 + cells.iter().map(Cell::bytes).sum::<u64>()
}

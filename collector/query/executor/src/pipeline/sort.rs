//! `| sort by count desc, user`: the order of rows.
//!
//! Bools, then numbers (including numeric strings), times, strings by code point; levels by their severity. Missing
//! values come last in either direction. Equal rows keep their order; records come newest first.

use super::cell::{Cell, report_comparison};
use super::view::{Row, View};
use crate::scan::Held;
use basics::try_sort_by;
use filter::{QueryGuard, Stop};
use model::{Field, Level, SortKey, Value};
use std::cmp::{Ordering, Reverse};

/// All records that match, being sorted. Where only some are wanted, see [`super::first`].
#[derive(Debug)]
pub(crate) struct Sorter {
    keys: Vec<SortKey>,
    rows: Vec<(Vec<Cell>, Row)>,
}

impl Sorter {
    pub(crate) fn new(keys: &[SortKey]) -> Sorter {
        Sorter { keys: keys.to_vec(), rows: Vec::new() }
    }

    pub(crate) fn fields(&self) -> Vec<Field> {
        self.keys.iter().map(|key| key.field.clone()).collect()
    }

    pub(crate) fn add(&mut self, view: View<'_>, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        let mut cells = Vec::with_capacity(self.keys.len());
        for key in &self.keys {
            cells.push(ranked(&key.field, view.value(&key.field, guard)?));
        }
        held.take(bytes_of::<Row>(&cells))?;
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
        try_sort_by(&mut self.rows, |(left, left_row), (right, right_row)| {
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
    held: &mut Held<'_>,
) -> Result<Vec<Row>, Stop> {
    let mut ranked_rows = Vec::with_capacity(rows.len());
    for mut row in rows {
        let view = row.view();
        let mut cells = Vec::with_capacity(keys.len());
        for key in keys {
            cells.push(ranked(&key.field, view.value(&key.field, guard)?));
        }
        let made = view.made;
        row.made = made;
        held.take(bytes_of::<Row>(&cells))?;
        ranked_rows.push((cells, row));
    }
    try_sort_by(&mut ranked_rows, |(left, _), (right, _)| {
        report_comparison(left, right, guard).map(|()| by_keys(keys, left, right))
    })?;
    Ok(ranked_rows.into_iter().map(|(_, row)| row).collect())
}

pub(crate) fn by_keys(keys: &[SortKey], left: &[Cell], right: &[Cell]) -> Ordering {
    let each = keys.iter().zip(left.iter().zip(right)).map(|(key, (left, right))| by_key(key, left, right));
    each.into_iter().find(|ordering| ordering.is_ne()).unwrap_or(Ordering::Equal)
}

pub(crate) fn by_key(key: &SortKey, left: &Cell, right: &Cell) -> Ordering {
    match (left.is_nothing(), right.is_nothing()) {
        (true, true) => Ordering::Equal,
        (false, false) if key.is_descending => right.compare(left),
        (false, false) => left.compare(right),
        (is_last, _) => is_last.cmp(&!is_last),
    }
}

/// A level sorts by its severity.
pub(crate) fn ranked(field: &Field, cell: Cell) -> Cell {
    match (field, &cell) {
        (Field::Level, Cell::Value(Value::Str(name))) => match Level::parse(name) {
            Some(level) => Cell::Value(Value::Int(i64::from(level.lowest().0))),
            None => cell,
        },
        _ => cell,
    }
}

/// The memory of a row's cells, plus that of a `T`.
pub(crate) fn bytes_of<T>(cells: &[Cell]) -> u64 {
    (size_of::<(Vec<Cell>, T)>() + size_of_val(cells)) as u64 + cells.iter().map(Cell::bytes).sum::<u64>()
}

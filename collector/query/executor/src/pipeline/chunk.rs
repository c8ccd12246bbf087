//! The input of `stats`, `top` and `sort | limit`: some rows, with a [`Column`] for each field that the pipe reads.
//!
//! Columns borrow from the batch where they can, also after `fields`, or after a `parse` and its `where`. All other rows are read through a
//! [`View`] and collected in a [`RowBuffer`], so each operator has one implementation.
//!
//! Start at [`ChunkReader::read`].

use super::cell::{Cell, CellRef};
use super::column::{Classes, Column, pick};
use super::parse::Parse;
use super::step::{RowStep, run_all};
use super::view::{View, WORK_PER_VALUE, provides};
use crate::limits::ROW_BUFFER_BYTES;
use basics::Timestamp;
use filter::limits::SLICE_RECORDS;
use filter::{QueryGuard, RowFilter, Stop};
use model::Field;
use record_store::RecordColumns;
use std::sync::Arc;

/// At most [`SLICE_RECORDS`] rows in columns.
#[derive(Debug)]
pub(super) struct Chunk<'a> {
    /// The number of each row in its batch or table.
    pub(super) rows: Vec<usize>,
    /// How many records each row stands for. More than one only for rollups and summaries.
    pub(super) weights: Vec<u64>,
    columns: Vec<(&'a Field, Column<'a>)>,
}

/// Receives chunks.
pub(super) type Sink<'s> = &'s mut dyn FnMut(Chunk<'_>) -> Result<(), Stop>;

/// Passes stored records through steps, and reads fields of those that remain.
#[derive(Debug)]
pub(super) struct ChunkReader<'a> {
    pub(super) steps: &'a [RowStep],
    pub(super) fields: &'a [Field],
}

/// Turns single rows into chunks.
#[derive(Debug)]
pub(super) struct RowBuffer<'a> {
    fields: &'a [Field],
    rows: Vec<usize>,
    /// Row after row.
    cells: Vec<Cell>,
    bytes: u64,
}

impl<'a> Chunk<'a> {
    /// Rows without columns.
    pub(super) fn new(rows: Vec<usize>) -> Chunk<'a> {
        Chunk { weights: vec![1; rows.len()], rows, columns: Vec::new() }
    }

    /// Gives all rows one time, unless their own times were read.
    pub(super) fn at(mut self, time: Timestamp) -> Chunk<'a> {
        self.columns.push((&Field::Time, Column::constant(Some(CellRef::Time(time.0)), self.rows.len())));
        self
    }

    /// Panics unless the field was read.
    pub(super) fn column(&self, field: &Field) -> &Column<'a> {
        &self
            .columns
            .iter()
            .find(|(candidate, _)| *candidate == field)
            .expect("a pipe lists the fields that it reads")
            .1
    }

    /// The rows that pass a filter on its columns, which is evaluated once for each class of them.
    fn rows_passing(&self, filter: &RowFilter, guard: &QueryGuard) -> Result<Vec<usize>, Stop> {
        let classes = Classes::from_columns(self.columns.iter().map(|(_, column)| column), self.rows.len());
        let mut view = View::nothing();
        let mut passes = Vec::with_capacity(classes.firsts.len());
        view.made.extend(self.columns.iter().map(|(field, _)| (Arc::new((*field).clone()), Cell::Missing)));
        for (_, row) in classes.firsts {
            for ((_, cell), (_, column)) in view.made.iter_mut().zip(&self.columns) {
                *cell = column.cell(row).to_cell();
            }
            passes.push(filter.matches(&view, guard)?);
        }
        Ok(self.rows.iter().zip(classes.numbers).filter(|(_, class)| passes[*class]).map(|(row, _)| *row).collect())
    }

    /// Removes the rows that have an unread value, and returns them.
    fn take_unread(&mut self) -> Vec<usize> {
        let columns = self.columns.iter().map(|(_, column)| column);
        let partial: Vec<_> = columns.filter(|column| column.values.iter().any(Option::is_none)).collect();
        if partial.is_empty() {
            return Vec::new();
        }
        let (read, unread): (Vec<usize>, Vec<usize>) = (0..self.rows.len())
            .partition(|row| partial.iter().all(|column| column.values[column.indexes[*row]].is_some()));
        let unread = pick(&self.rows, &unread);
        self.rows = pick(&self.rows, &read);
        self.weights.truncate(read.len());
        for (_, column) in &mut self.columns {
            column.indexes = pick(&column.indexes, &read);
        }
        unread
    }
}

impl<'a> ChunkReader<'a> {
    /// Passes at most [`SLICE_RECORDS`] rows of a batch to `sink`. Fails at the first chunk that has met an unreadable column.
    pub(super) fn read(
        &self,
        columns: RecordColumns<'a>,
        mut rows: Vec<usize>,
        guard: &QueryGuard,
        sink: Sink<'_>,
    ) -> Result<(), Stop> {
        let sink: Sink<'_> = &mut |chunk| {
            columns.check()?;
            if chunk.rows.is_empty() { Ok(()) } else { sink(chunk) }
        };
        let mut unread = Vec::new();
        if let Some(mut chunk) = self.borrow(columns, rows.clone(), &mut unread, guard)? {
            rows = [unread, chunk.take_unread()].concat();
            sink(chunk)?;
        }
        let mut buffer = RowBuffer::new(self.fields);
        for row in rows {
            let mut view = View::stored(columns, row);
            if run_all(self.steps, &mut view, guard)? {
                buffer.push(row, &view, guard, sink)?;
            }
        }
        buffer.flush(sink)
    }

    /// `None` if a step needs single rows. Rows that a filter cannot decide go to `unread`.
    fn borrow(
        &self,
        columns: RecordColumns<'a>,
        mut rows: Vec<usize>,
        unread: &mut Vec<usize>,
        guard: &QueryGuard,
    ) -> Result<Option<Chunk<'a>>, Stop> {
        let parsed = match self.steps {
            [] => Vec::new(),
            [RowStep::Fields(choice)] if self.fields.iter().all(|field| choice.passes_on(field)) => Vec::new(),
            [RowStep::Parse(parse), filters @ ..] => {
                for step in filters {
                    let RowStep::Where(filter, reads) = step else { return Ok(None) };
                    let Some(fields) = reads.only_attributes() else { return Ok(None) };
                    let Some(mut chunk) = parsed_attributes(parse, fields, columns, rows, guard)? else {
                        return Ok(None);
                    };
                    unread.extend(chunk.take_unread());
                    rows = chunk.rows_passing(filter, guard)?;
                    if rows.is_empty() {
                        return Ok(Some(Chunk::new(rows)));
                    }
                }
                let Some(parsed) = parse.run_on_columns(columns, &rows, self.fields, guard)? else { return Ok(None) };
                parsed
            }
            _ => return Ok(None),
        };
        let mut chunk = Chunk::new(rows);
        let rows = &chunk.rows;
        for field in self.fields {
            if let Field::BodyPath(path) = field {
                guard.spend(columns.batch().body_field_work(path.as_str()))?;
            }
            let column = match parsed.iter().find(|(made, _)| provides(made, field)) {
                Some((_, column)) => column.clone().or(rows, |rows| Column::stored(columns, field, rows)),
                None => Column::stored(columns, field, rows),
            };
            guard.spend(rows.len() * WORK_PER_VALUE + column.cells().map(CellRef::bytes).sum::<usize>())?;
            chunk.columns.push((field, column));
        }
        Ok(Some(chunk))
    }
}

/// Columns of parsed attributes for a filter. A stored attribute is left unread, since a filter tests all of its values.
fn parsed_attributes<'a>(
    parse: &'a Parse,
    fields: &'a [Field],
    columns: RecordColumns<'a>,
    rows: Vec<usize>,
    guard: &QueryGuard,
) -> Result<Option<Chunk<'a>>, Stop> {
    let Some(parsed) = parse.run_on_columns(columns, &rows, fields, guard)? else { return Ok(None) };
    let mut chunk = Chunk::new(rows);
    for field in fields {
        let Some((_, made)) = parsed.iter().find(|(made, _)| *made == field) else { return Ok(None) };
        let column = made.clone().or(&chunk.rows, |rows| {
            let mut stored = Column::stored(columns, field, rows);
            for value in &mut stored.values {
                *value = value.filter(|cell| matches!(cell, CellRef::Missing));
            }
            stored
        });
        chunk.columns.push((field, column));
    }
    Ok(Some(chunk))
}

impl<'a> RowBuffer<'a> {
    pub(super) fn new(fields: &'a [Field]) -> RowBuffer<'a> {
        RowBuffer { fields, rows: Vec::new(), cells: Vec::new(), bytes: 0 }
    }

    /// Copies the fields of a row, and flushes the buffer when it is full.
    pub(super) fn push(&mut self, row: usize, view: &View<'_>, guard: &QueryGuard, sink: Sink<'_>) -> Result<(), Stop> {
        for field in self.fields {
            let cell = view.value(field, guard)?;
            self.bytes += cell.bytes();
            self.cells.push(cell);
        }
        self.rows.push(row);
        if self.rows.len() < SLICE_RECORDS && self.bytes < ROW_BUFFER_BYTES { Ok(()) } else { self.flush(sink) }
    }

    /// Passes the buffered rows to `sink`, if there are any.
    pub(super) fn flush(&mut self, sink: Sink<'_>) -> Result<(), Stop> {
        let RowBuffer { fields, rows, cells, .. } = std::mem::replace(self, RowBuffer::new(self.fields));
        if rows.is_empty() {
            return Ok(());
        }
        let mut chunk = Chunk::new(rows);
        for (number, field) in fields.iter().enumerate() {
            let values = cells.chunks(fields.len()).map(|row| Some(row[number].borrowed().in_form_of(field)));
            chunk.columns.push((field, Column::plain(values)));
        }
        sink(chunk)
    }
}

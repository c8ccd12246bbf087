//! `| top 10 by user`: the most frequent values of a field, with their counts. Exact; ties are broken by the order of
//! values.
//!
//! Most values are strings, which all workers count together ([`Tally`]).

use super::best::Best;
use super::cell::{Cell, CellRef};
use super::chunk::Chunk;
use super::keys::{KeyMap, decode, in_batches, prefetch};
use super::tally::{Tables, Tally, TextBuffer};
use super::view::{DerivedField as MadeField, Row};
use crate::scan::HeldMemory;
use filter::{QueryError, QueryGuard, Stop};
use model::{Field, Value};
use std::sync::Arc;

/// Values and how often they were seen.
#[derive(Debug)]
pub(crate) struct Top {
    field: Field,
    count: usize,
    columns: Vec<Arc<Field>>,
    strings: Tally,
    /// Values other than strings.
    others: KeyMap<u64>,
}

/// The memory of a candidate for the result, without its text.
const CANDIDATE_BYTES: u64 = size_of::<(Vec<Cell>, [Cell; 2])>() as u64;

impl Top {
    pub(crate) fn new(field: &Field, count: usize) -> Result<Top, QueryError> {
        let columns = vec![Arc::new(field.clone()), Arc::new(Field::Attribute("count".into()))];
        super::check_columns(columns.iter().map(|field| &**field))?;
        let field = field.clone();
        Ok(Top { field, count, columns, strings: Tally::default(), others: KeyMap::default() })
    }

    /// Counts strings in tables that all workers share.
    pub(crate) fn counting_in(self, tables: Tables) -> Top {
        Top { strings: Tally::in_tables(tables), ..self }
    }

    pub(crate) fn fields(&self) -> Vec<Field> {
        vec![self.field.clone()]
    }

    pub(crate) fn columns(&self) -> &[Arc<Field>] {
        &self.columns
    }

    pub(super) fn add(&mut self, chunk: &Chunk<'_>, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let column = chunk.column(&self.field);
        let mut counts = vec![0; column.values.len()];
        let mut others = Vec::new();
        for (index, weight) in column.indexes.iter().zip(&chunk.weights) {
            counts[*index] += weight;
        }
        for (index, (cell, &count)) in column.cells().zip(&counts).enumerate() {
            match cell {
                _ if count == 0 => {}
                CellRef::Missing => {}
                CellRef::Str(text) => self.strings.add(text, count, guard, held)?,
                _ => others.push(index),
            }
        }
        in_batches(
            others.into_iter(),
            |index| [column.value(index)],
            |keys| {
                prefetch(keys.iter().map(|(_, key)| (&self.others, *key)));
                keys.iter().try_for_each(|(index, key)| self.add_other(key, counts[*index], held))
            },
        )
    }

    fn add_other(&mut self, key: &[u8], count: u64, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if let Some(known) = self.others.get_mut(key) {
            *known += count;
            return Ok(());
        }
        held.take(CANDIDATE_BYTES)?;
        self.others.insert_new(key, count, held)
    }

    /// Counts the pending values.
    pub(crate) fn settle(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        self.strings.settle(guard, held)
    }

    /// Adds what another worker counted, and settled.
    pub(crate) fn absorb(&mut self, other: Top, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        self.strings.absorb(other.strings, guard, held)?;
        for (key, &count) in other.others.iter() {
            guard.spend(key.len())?;
            self.add_other(key, count, held)?;
        }
        Ok(())
    }

    pub(crate) fn finish(mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<super::PipeOutput, Stop> {
        self.settle(guard, held)?;
        // This was set aside, so that there is a result even if the values took all other memory.
        held.give_back(self.others.len() as u64 * CANDIDATE_BYTES);
        let mut best =
            Best::new(self.count, |left, right| right[1].compare(&left[1]).then_with(|| left[0].compare(&right[0])));
        let mut row = Vec::with_capacity(2);
        let mut least = 0;
        for (key, &count) in self.others.iter() {
            if count >= least {
                least = offer_value(
                    &mut best,
                    &mut row,
                    guard,
                    held,
                    decode(key).next().expect("the key has one value"),
                    count,
                )?;
            }
        }
        self.strings.show_all(|stored, count| {
            if count >= least {
                least = offer_value(
                    &mut best,
                    &mut row,
                    guard,
                    held,
                    CellRef::Str(stored.text(&mut TextBuffer::default())).to_cell(),
                    count,
                )?;
            }
            Ok(least)
        })?;
        let rows = best.into_sorted(guard)?;
        held.take((rows.len() * (size_of::<Row>() + 2 * size_of::<MadeField>())) as u64)?;
        Ok(super::PipeOutput { rows, columns: self.columns })
    }
}

/// Offers a value to `best`, and returns the count below which no value can enter.
fn offer_value(
    best: &mut Best<impl Fn(&[Cell], &[Cell]) -> std::cmp::Ordering>,
    row: &mut Vec<Cell>,
    guard: &QueryGuard,
    held: &mut HeldMemory<'_>,
    value: Cell,
    count: u64,
) -> Result<u64, Stop> {
    let bytes = CANDIDATE_BYTES + value.bytes();
    row.extend([value, Cell::from_count(count)]);
    if best.offer(row, guard)? {
        held.take(bytes)?;
    }
    Ok(if let Some([_, Cell::Value(Value::Int(least))]) = best.last() { least.cast_unsigned() } else { 0 })
}

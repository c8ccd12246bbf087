//! `| top 10 by user`: the most frequent values of a field, with their counts. Ties are broken by the order of values.
//!
//! Most values are strings, which all workers count together ([`Tally`]).
//!
//! If the values do not fit the memory, a second scan finds candidates by the method of Misra and Gries: whenever the
//! table is full, the same amount is subtracted from every count, and values at zero are dropped. A third scan counts the
//! candidates exactly. The sketches of libraries limit the number of values, not their bytes, so they are not used here.

use super::best::Best;
use super::cell::{Cell, CellRef};
use super::chunk::Chunk;
use super::keys::{KeyMap, decode, in_batches, prefetch};
use super::precision::{Candidates, Precision};
use super::tally::{Tables, Tally, TextBuffer};
use super::view::{ComputedField as MadeField, Row};
use crate::limits::{ENTRY_BYTES, FREQUENT_SHARE_OF_MEMORY, FREQUENT_VALUES_MAX, SPARE_CANDIDATES};
use crate::scan::HeldMemory;
use filter::{QueryError, QueryGuard, Stop};
use model::{Field, Value};
use std::cmp::Reverse;
use std::sync::Arc;

/// Values and how often they were seen.
#[derive(Debug)]
pub(crate) struct Top {
    field: Field,
    count: usize,
    columns: Vec<Arc<Field>>,
    strings: Tally,
    /// Values other than strings. Unless the precision is exact, strings are here too.
    others: KeyMap<u64>,
    /// Roughly the memory of `others`.
    other_bytes: u64,
    pub(super) precision: Precision,
    /// How much was subtracted from the counts. Each is too low by this much at most.
    subtracted: u64,
}

/// The memory of a candidate for the result, without its text.
const CANDIDATE_BYTES: u64 = size_of::<(Vec<Cell>, [Cell; 2])>() as u64;

impl Top {
    pub(crate) fn new(field: &Field, count: usize) -> Result<Top, QueryError> {
        let columns = vec![Arc::new(field.clone()), Arc::new(Field::Attribute("count".into()))];
        super::check_columns(columns.iter().map(|field| &**field))?;
        let field = field.clone();
        Ok(Top {
            field,
            count,
            columns,
            strings: Tally::default(),
            others: KeyMap::default(),
            other_bytes: 0,
            precision: Precision::Exact,
            subtracted: 0,
        })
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
        self.prepare(guard, held)?;
        let is_exact = matches!(self.precision, Precision::Exact);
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
                CellRef::Str(text) if is_exact => self.strings.add(text, count, guard, held)?,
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
        if matches!(self.precision, Precision::Recount(_)) {
            return Ok(());
        }
        self.insert_other(key, count, held)
    }

    fn insert_other(&mut self, key: &[u8], count: u64, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        self.other_bytes += CANDIDATE_BYTES + ENTRY_BYTES + key.len() as u64;
        held.take(CANDIDATE_BYTES)?;
        self.others.insert_new(key, count, held)
    }

    /// Makes the table ready for more values: it gets the candidates of a recount, or loses its rare values when it is full.
    fn prepare(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        match &self.precision {
            Precision::Recount(candidates) if self.others.len() == 0 => {
                for key in &Arc::clone(candidates).keys {
                    self.insert_other(key, 0, held)?;
                }
            }
            Precision::Bounded if self.others.len() / 2 > self.count => {
                if self.others.len() > FREQUENT_VALUES_MAX
                    || self.other_bytes > guard.free_bytes() / FREQUENT_SHARE_OF_MEMORY
                {
                    self.drop_rare(held)?;
                }
            }
            Precision::Exact | Precision::Bounded | Precision::Recount(_) => {}
        }
        Ok(())
    }

    /// Subtracts the median from all counts, which drops at least half of the values. Enough of them stay to fill a result.
    fn drop_rare(&mut self, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let mut full = std::mem::take(&mut self.others);
        held.give_back(full.len() as u64 * CANDIDATE_BYTES);
        self.other_bytes = 0;
        let mut counts: Vec<u64> = full.iter().map(|(_, count)| *count).collect();
        let median = *counts.select_nth_unstable(full.len() / 2).1;
        self.subtracted += median;
        for (key, &count) in full.iter() {
            if count > median || count == median && self.others.len() < self.count {
                self.insert_other(key, count - median, held)?;
            }
        }
        full.release(held);
        Ok(())
    }

    /// The values to count again; `None` if the counts are exact.
    pub(super) fn candidates(&self) -> Option<Candidates> {
        if self.subtracted == 0 {
            return None;
        }
        let mut values: Vec<_> = self.others.iter().collect();
        values.sort_unstable_by_key(|(_, count)| Reverse(**count));
        let (chosen, others) = values.split_at(values.len().min(self.count.saturating_add(SPARE_CANDIDATES)));
        let other_count_max = self.subtracted + others.first().map_or(0, |(_, count)| **count);
        Some(Candidates { keys: chosen.iter().map(|(key, _)| (*key).into()).collect(), other_count_max })
    }

    /// Counts the pending values.
    pub(crate) fn settle(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        self.strings.settle(guard, held)
    }

    /// Adds what another worker counted, and settled.
    pub(crate) fn absorb(&mut self, other: Top, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        self.prepare(guard, held)?;
        self.subtracted += other.subtracted;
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
        let is_approximate = match &self.precision {
            Precision::Exact | Precision::Bounded => self.subtracted > 0,
            Precision::Recount(candidates) => {
                self.others.iter().filter(|(_, count)| **count > candidates.other_count_max).count() < self.count
            }
        };
        Ok(super::PipeOutput { rows, columns: self.columns, is_approximate })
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
    // Subtracting may have left nothing of the count of a value that was seen.
    row.extend([value, Cell::from_count(count.max(1))]);
    if best.offer(row, guard)? {
        held.take(bytes)?;
    }
    Ok(if let Some([_, Cell::Value(Value::Int(least))]) = best.last() { least.cast_unsigned() } else { 0 })
}

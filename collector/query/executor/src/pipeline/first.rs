//! `| sort by duration desc | limit 20`: the first rows of an order, without keeping the others.
//!
//! Only a record's sort keys are read; its other fields are read once it is known to be among the first. Workers pool
//! their candidates after each slice, so that each rules out as many records as a single worker would.

use super::cell::{Cell, CellRef, report_comparison};
use super::chunk::Chunk;
use super::column::Column;
use super::sort::{by_key, by_keys, cell_bytes};
use crate::scan::{FoundRecord, HeldMemory, Matches};
use basics::{Reservation, try_sort_unstable_by};
use filter::{Number, QueryGuard, Stop};
use model::{Field, SortKey};
use parking_lot::Mutex;
use std::cmp::{Ordering, Reverse};
use std::sync::Arc;

/// The first records so far, and some that have since been overtaken.
#[derive(Debug)]
pub(crate) struct First {
    keys: Vec<SortKey>,
    wanted: usize,
    found: Vec<RankedRecord>,
    /// The last wanted record, once there are enough; a record that does not sort before it is ruled out.
    last: Option<RankedRecord>,
    pool: Arc<Mutex<CandidatePool>>,
}

/// The candidates of all workers.
#[derive(Debug, Default)]
pub(crate) struct CandidatePool {
    found: Vec<RankedRecord>,
    /// The strictest [`First::last`] so far.
    last: Option<RankedRecord>,
    memory: Option<Reservation>,
}

type RankedRecord = (Vec<Cell>, FoundRecord);

/// Overtaken records are discarded once they exceed half the wanted number plus this many: the sooner, the fewer are
/// read in vain.
const SLACK: usize = 8;

impl First {
    pub(crate) fn new(keys: &[SortKey], wanted: usize, pool: Arc<Mutex<CandidatePool>>) -> First {
        First { keys: keys.to_vec(), wanted, found: Vec::new(), last: None, pool }
    }

    pub(crate) fn fields(&self) -> Vec<Field> {
        self.keys.iter().map(|key| key.field.clone()).collect()
    }

    /// How many spans are wanted, if the longest come first.
    pub(super) fn longest(&self) -> Option<record_store::Longest> {
        self.keys
            .first()
            .is_some_and(|key| key.is_descending && key.field == Field::Record(model::RecordField::Duration))
            .then_some(record_store::Longest::Spans(self.wanted))
    }

    /// Notes the records of a chunk, except those that enough others sort before.
    pub(super) fn add(
        &mut self,
        chunk: &Chunk<'_>,
        matches: &Matches<'_>,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let columns: Vec<_> = self.keys.iter().map(|key| chunk.column(&key.field)).collect();
        let Some(leading) = columns.first() else { return Ok(()) };
        // Most records are ruled out by their first key.
        let may_lead = match &self.last {
            Some((last, _)) => not_after(&self.keys[0], leading, &last[0].borrowed()),
            None => vec![true; leading.values.len()],
        };
        if !may_lead.contains(&true) {
            return Ok(());
        }
        for row in (0..chunk.rows.len()).filter(|row| may_lead[leading.indexes[*row]]) {
            // Positions are read only for records that may be among the first.
            let found = matches.positions()?.found(chunk.rows[row]);
            let cells = columns.iter().map(|column| column.cell(row));
            if let Some((last, last_found)) = &self.last {
                let pairs = self.keys.iter().zip(cells.clone().zip(last));
                let mut orders = pairs.map(|(key, (cell, last))| by_key(key, cell, &last.borrowed()));
                if orders.find(|order| order.is_ne()).map_or(found.position < last_found.position, Ordering::is_gt) {
                    continue;
                }
            }
            let cells: Vec<Cell> = cells.map(|cell| cell.to_cell()).collect();
            held.take(cell_bytes::<FoundRecord>(&cells))?;
            self.found.push((cells, found));
            if self.found.len() >= self.found_max() {
                self.settle(guard, held)?;
            }
        }
        Ok(())
    }

    /// Discards the overtaken candidates of all workers when there are many, and then hands its own over.
    pub(crate) fn exchange(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let pooled_count = self.pool.lock().found.len();
        if pooled_count + self.found.len() >= self.found_max() {
            self.take_pooled(held);
            self.settle(guard, held)?;
        }
        self.hand_over(held);
        Ok(())
    }

    /// Moves this worker's candidates to the pool, and learns from it which records are ruled out.
    pub(crate) fn hand_over(&mut self, held: &mut HeldMemory<'_>) {
        let pool = self.pool.clone();
        let mut pool = pool.lock();
        self.last =
            self.last.take().into_iter().chain(pool.last.take()).min_by(|left, right| compare(&self.keys, left, right));
        pool.last.clone_from(&self.last);
        if self.found.is_empty() {
            return;
        }
        let mut memory = held.split(self.found.iter().map(|(cells, _)| cell_bytes::<FoundRecord>(cells)).sum());
        if let Some(pooled) = pool.memory.take() {
            memory.absorb(pooled);
        }
        pool.memory = Some(memory);
        pool.found.append(&mut self.found);
    }

    fn found_max(&self) -> usize {
        self.wanted.saturating_add(self.wanted / 2).saturating_add(SLACK)
    }

    /// Takes the candidates out of the pool. They are sorted without its lock, because a sort can pause for other queries.
    fn take_pooled(&mut self, held: &mut HeldMemory<'_>) {
        let mut pool = self.pool.lock();
        self.found.append(&mut pool.found);
        if let Some(memory) = pool.memory.take() {
            held.absorb(memory);
        }
    }

    fn settle(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        try_sort_unstable_by(&mut self.found, |left, right| {
            report_comparison(&left.0, &right.0, guard).map(|()| compare(&self.keys, left, right))
        })?;
        let behind = self.found.drain(self.wanted.min(self.found.len())..);
        held.give_back(behind.map(|(cells, _)| cell_bytes::<FoundRecord>(&cells)).sum());
        self.last = if self.found.len() == self.wanted { self.found.last().cloned() } else { None };
        Ok(())
    }

    /// The first records of all workers, in their order.
    pub(crate) fn into_sorted(
        mut self,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<Vec<FoundRecord>, Stop> {
        self.take_pooled(held);
        self.settle(guard, held)?;
        Ok(self.found.into_iter().map(|(_, found)| found).collect())
    }
}

/// For each value of a column, whether it sorts before `bound` or with it.
fn not_after(key: &SortKey, column: &Column<'_>, bound: &CellRef<'_>) -> Vec<bool> {
    let after = if key.is_descending { Ordering::Less } else { Ordering::Greater };
    let cells = column.cells();
    let by_rank = |cell| by_key(key, cell, bound).is_le();
    // Columns of these types have an entry for each row, so each type gets its own loop.
    match *bound {
        CellRef::Time(bound) => cells
            .map(|cell| if let CellRef::Time(value) = cell { value.cmp(&bound) != after } else { by_rank(cell) })
            .collect(),
        CellRef::Duration(bound) => cells
            .map(|cell| if let CellRef::Duration(value) = cell { value.cmp(&bound) != after } else { by_rank(cell) })
            .collect(),
        _ => {
            let bound = if key.field == Field::Level { None } else { cell_number(bound) };
            let order = |cell| bound?.compare(cell_number(cell)?).map(Ordering::reverse);
            cells.map(|cell| order(cell) != Some(after) && by_rank(cell)).collect()
        }
    }
}

#[inline(always)]
fn cell_number(cell: &CellRef<'_>) -> Option<Number> {
    match *cell {
        CellRef::Int(number) => Some(Number::Int(number)),
        CellRef::Double(number) => Some(Number::Double(number)),
        CellRef::Str(text) => Number::parse(text),
        _ => None,
    }
}

/// Equal records sort newest first.
fn compare(keys: &[SortKey], left: &RankedRecord, right: &RankedRecord) -> Ordering {
    let (left, left_found) = left;
    let (right, right_found) = right;
    by_keys(keys, left, right).then_with(|| Reverse(left_found.position).cmp(&Reverse(right_found.position)))
}

//! `| sort by duration desc | limit 20`: the first rows of an order, without keeping the others.
//!
//! Only a record's sort keys are read; its other fields are read once it is known to be among the first. Workers pool
//! their candidates after each slice, so that each rules out as many records as a single worker would.

use super::cell::{Cell, report_comparison};
use super::sort::{by_key, by_keys, bytes_of, ranked};
use super::view::View;
use crate::newest::FoundRecord;
use crate::scan::Held;
use basics::{Reservation, try_sort_unstable_by};
use filter::{QueryGuard, RowBitmap, Stop};
use model::{Field, RecordField, SortKey};
use parking_lot::Mutex;
use record_store::RecordColumns;
use std::cmp::{Ordering, Reverse};
use std::sync::Arc;

/// The first records so far, and some that have since been overtaken.
#[derive(Debug)]
pub(crate) struct First {
    keys: Vec<SortKey>,
    wanted: usize,
    found: Vec<Ranked>,
    /// The last wanted record, once there are enough; a record that does not sort before it is ruled out.
    last: Option<Ranked>,
    pool: Arc<Mutex<CandidatePool>>,
}

/// The candidates of all workers.
#[derive(Debug, Default)]
pub(crate) struct CandidatePool {
    found: Vec<Ranked>,
    /// The strictest [`First::last`] so far.
    last: Option<Ranked>,
    memory: Option<Reservation>,
}

type Ranked = (Vec<Cell>, FoundRecord);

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

    /// The records that may be among the first; a numeric column rules out the others.
    pub(crate) fn sift(&self, columns: RecordColumns<'_>, first_row: usize, records: RowBitmap) -> RowBitmap {
        let (Some(key), Some((last, _))) = (self.keys.first(), &self.last) else { return records };
        let (numbers, last) = match (&key.field, last.first()) {
            (Field::Time, Some(Cell::Time(last))) => (Some(columns.batch().times()), last.0),
            (Field::Record(RecordField::Duration), Some(Cell::Duration(last))) => {
                (columns.spans().map(|spans| spans.durations()), *last)
            }
            _ => return records,
        };
        let Some(numbers) = numbers.and_then(|numbers| numbers.get(first_row..)) else { return records };
        match key.is_descending {
            true => records.retain(|row| numbers[row] >= last),
            false => records.retain(|row| numbers[row] <= last),
        }
    }

    /// Notes a record, unless enough others sort before it. Returns whether it was noted.
    pub(crate) fn offer(
        &mut self,
        view: &View<'_>,
        found: impl FnOnce() -> FoundRecord,
        guard: &QueryGuard,
        held: &mut Held<'_>,
    ) -> Result<bool, Stop> {
        if self.found.len() >= self.found_max() {
            self.settle(guard, held)?;
        }
        let Some((key, others)) = self.keys.split_first() else { return Ok(false) };
        let cell = ranked(&key.field, view.value(&key.field, guard)?);
        // Most records are ruled out by their first key.
        if self.last.as_ref().is_some_and(|(last, _)| by_key(key, &cell, &last[0]).is_gt()) {
            return Ok(false);
        }
        let mut cells = Vec::with_capacity(self.keys.len());
        cells.push(cell);
        for key in others {
            cells.push(ranked(&key.field, view.value(&key.field, guard)?));
        }
        let ranked = (cells, found());
        if self.last.as_ref().is_some_and(|last| compare(&self.keys, &ranked, last).is_gt()) {
            return Ok(false);
        }
        held.take(bytes_of::<FoundRecord>(&ranked.0))?;
        self.found.push(ranked);
        Ok(true)
    }

    /// Takes back the record that was noted last.
    pub(crate) fn take_back(&mut self) {
        self.found.pop();
    }

    /// Discards the overtaken candidates of all workers when there are many, and then hands its own over.
    pub(crate) fn exchange(&mut self, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        let pooled_count = self.pool.lock().found.len();
        if pooled_count + self.found.len() >= self.found_max() {
            self.take_pooled(held);
            self.settle(guard, held)?;
        }
        self.hand_over(held);
        Ok(())
    }

    /// Moves this worker's candidates to the pool, and learns from it which records are ruled out.
    pub(crate) fn hand_over(&mut self, held: &mut Held<'_>) {
        let pool = self.pool.clone();
        let mut pool = pool.lock();
        self.last =
            self.last.take().into_iter().chain(pool.last.take()).min_by(|left, right| compare(&self.keys, left, right));
        pool.last.clone_from(&self.last);
        if self.found.is_empty() {
            return;
        }
        let mut memory = held.split(self.found.iter().map(|(cells, _)| bytes_of::<FoundRecord>(cells)).sum());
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
    fn take_pooled(&mut self, held: &mut Held<'_>) {
        let mut pool = self.pool.lock();
        self.found.append(&mut pool.found);
        if let Some(memory) = pool.memory.take() {
            held.absorb(memory);
        }
    }

    fn settle(&mut self, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        try_sort_unstable_by(&mut self.found, |left, right| {
            report_comparison(&left.0, &right.0, guard).map(|()| compare(&self.keys, left, right))
        })?;
        let behind = self.found.drain(self.wanted.min(self.found.len())..);
        held.give_back(behind.map(|(cells, _)| bytes_of::<FoundRecord>(&cells)).sum());
        self.last = self.found.last().filter(|_| self.found.len() == self.wanted).cloned();
        Ok(())
    }

    /// The first records of all workers, in their order.
    pub(crate) fn into_sorted(mut self, guard: &QueryGuard, held: &mut Held<'_>) -> Result<Vec<FoundRecord>, Stop> {
        self.take_pooled(held);
        self.settle(guard, held)?;
        Ok(self.found.into_iter().map(|(_, found)| found).collect())
    }
}

/// Equal records sort newest first.
fn compare(keys: &[SortKey], (left, left_found): &Ranked, (right, right_found): &Ranked) -> Ordering {
    by_keys(keys, left, right).then_with(|| Reverse(left_found.position).cmp(&Reverse(right_found.position)))
}

//! How many spans each class has, and how long they took.

use super::ClassifiedRow;
use super::class::{Classes, SpanClass};
use super::classifier::ClassColumns;
use super::durations::Durations;
use engine::{TableReader, TableWriter};

/// The spans of one class.
#[derive(Debug, Clone, Default)]
pub struct Total {
    /// How many there are.
    pub spans: u64,
    /// When the last one began, in nanoseconds.
    pub last: i64,
    /// Their durations; empty in a table that has no use for them.
    pub durations: Durations,
}

/// A [`Total`] for each class.
#[derive(Debug, Default)]
pub struct Totals {
    by_class: Vec<Total>,
    bytes: u64,
}

impl Totals {
    /// Counts spans.
    pub fn add(&mut self, columns: &ClassColumns<'_>, rows: &[ClassifiedRow]) {
        let ClassColumns { times, durations, .. } = *columns;
        for (row, class) in rows {
            let total = self.count(*class, 1, times[*row]);
            self.bytes += total.durations.add(durations[*row]);
        }
    }

    /// Adds spans of one class that a database has counted.
    pub fn add_counted(&mut self, class: u32, counted: &crate::SlotCounts) {
        let total = self.count(class, counted.records, counted.times.end.0 - 1);
        self.bytes +=
            counted.durations.iter().map(|(nanos, spans)| total.durations.add_many(*nanos, *spans)).sum::<u64>();
    }

    /// Adds the counts of another worker, whose classes have these numbers here.
    pub fn absorb(&mut self, other: &Totals, numbers: &[u32]) {
        for (class, total) in other.iter() {
            self.absorb_one(numbers[class as usize], total);
        }
    }

    /// Adds a stored table; `None` for invalid bytes.
    pub fn absorb_table(&mut self, table: &[u8], classes: &mut Classes) -> Option<()> {
        let table = &mut TableReader(table);
        while !table.0.is_empty() {
            let total = self.count(classes.read(table)?, table.narrow()?.into(), table.number()?.cast_signed());
            self.bytes += total.durations.absorb_encoded(table)?;
        }
        Some(())
    }

    /// Forgets the spans of other classes.
    pub fn retain(&mut self, is_kept: impl Fn(u32) -> bool) {
        for (_, total) in (0..).zip(&mut self.by_class).filter(|(class, _)| !is_kept(*class)) {
            *total = Total::default();
        }
    }

    /// The classes that have spans, by number.
    pub fn iter(&self) -> impl Iterator<Item = (u32, &Total)> {
        (0..).zip(&self.by_class).filter(|(_, total)| total.spans > 0)
    }

    /// The memory that it holds.
    pub fn memory_bytes(&self) -> u64 {
        self.bytes + (self.by_class.capacity() * size_of::<Total>()) as u64
    }

    /// Adds the spans of one class.
    pub fn absorb_one(&mut self, class: u32, other: &Total) {
        self.bytes += self.count(class, other.spans, other.last).durations.absorb(&other.durations);
    }

    /// Like [`Totals::iter`], giving them up.
    pub fn into_totals(self) -> impl Iterator<Item = (u32, Total)> {
        (0..).zip(self.by_class).filter(|(_, total)| total.spans > 0)
    }

    pub(super) fn encode(&self, classes: &Classes, is_wanted: impl Fn(&SpanClass) -> bool) -> Vec<u8> {
        let mut table = TableWriter::default();
        for (class, total) in self.iter().filter(|(class, _)| is_wanted(&classes[*class])) {
            classes.write(class, &mut table);
            table.number(total.spans);
            table.number(total.last.cast_unsigned());
            total.durations.encode(&mut table);
        }
        table.0
    }

    #[inline]
    pub(super) fn count(&mut self, class: u32, spans: u64, last: i64) -> &mut Total {
        if class as usize >= self.by_class.len() {
            self.by_class.resize_with(class as usize + 1, Total::default);
        }
        let total = &mut self.by_class[class as usize];
        total.last = if total.spans == 0 { last } else { total.last.max(last) };
        total.spans += spans;
        total
    }
}

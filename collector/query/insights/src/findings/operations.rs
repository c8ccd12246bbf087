//! The course of each operation over time: its count, failures and durations, and example traces.
//!
//! An operation is a service, a kind of span and a name.

use super::episodes::{CELLS, Cell, Grid};
use crate::traffic::Counts;
use model::{ProxyRole, ServiceNames, SpanKind};
use record_store::traffic::{Slot, nanos_of_step, step_of};
use std::collections::{BTreeMap, HashMap};

/// An operation.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Operation {
    pub(super) service: Box<str>,
    /// The role of the proxy that reports it.
    pub(super) proxy: Option<ProxyRole>,
    pub(super) kind: SpanKind,
    /// Empty for all rare names of a service that has countless ones; the work is then attributed to the service.
    pub(super) name: Box<str>,
}

/// A span is slow if it takes this many times as long as nearly all spans do in calm times,
const TIMES_SLOWER: i64 = 3;
/// and this much longer: a delay that users cannot feel is not a fault.
const SLOWER_NANOS: i64 = 50_000_000;
/// A cell with fewer spans has no usable quantile.
const SPANS_FOR_QUANTILE: u64 = 3;

/// The course of an operation.
#[derive(Debug, Default)]
pub(super) struct Course {
    cells: BTreeMap<usize, Spans>,
}

/// A span that shows what happened in a cell.
#[derive(Debug, Clone, Copy)]
pub(super) struct Example {
    pub(super) cell: usize,
    /// Its duration.
    pub(super) nanos: i64,
    pub(super) trace: [u8; 16],
}

/// The spans of one cell.
#[derive(Debug, Clone, Default)]
struct Spans {
    all: Slot,
    failed: u64,
    /// The duration and the trace of a span that failed.
    failed_in: Option<(i64, [u8; 16])>,
}

/// The course of each operation.
pub(super) fn courses(counts: &mut Counts, grid: Grid, names: &ServiceNames) -> HashMap<Operation, Course> {
    let mut all: HashMap<Operation, usize> = HashMap::new();
    let mut courses: Vec<Course> = Vec::new();
    let mut places: Vec<Option<usize>> = vec![None; counts.classes().len()];
    for (number, start, slot) in counts.courses.drain() {
        let Some(cell) = grid.cell_of(start) else { continue };
        let class = &counts.classes()[number];
        let place = *places[number as usize].get_or_insert_with(|| {
            let (service, name) = (names.label(&class.service), class.name.clone().unwrap_or_default());
            *all.entry(Operation { service, proxy: class.proxy, kind: class.kind, name }).or_insert_with(|| {
                courses.push(Course::default());
                courses.len() - 1
            })
        });
        let spans = courses[place].cells.entry(cell).or_default();
        if class.is_error {
            spans.failed += slot.spans;
            spans.failed_in = spans.failed_in.max(slot.example);
        }
        if spans.all.spans == 0 {
            spans.all = slot;
        } else {
            spans.all.absorb(&slot);
        }
    }
    all.into_iter().map(|(operation, place)| (operation, std::mem::take(&mut courses[place]))).collect()
}

impl Course {
    /// How many failed.
    pub(super) fn failures(&self) -> Vec<Cell> {
        self.series(|spans| spans.failed)
    }

    /// How many were slower than `nanos`.
    pub(super) fn slower_than(&self, nanos: i64) -> Vec<Cell> {
        let first = step_of(nanos);
        self.series(|spans| spans.all.steps.iter().filter(|(step, _)| *step >= first).map(|(_, count)| count).sum())
    }

    fn series(&self, bad: impl Fn(&Spans) -> u64) -> Vec<Cell> {
        let mut cells = vec![Cell::default(); CELLS];
        for (cell, spans) in &self.cells {
            cells[*cell] = Cell { all: spans.all.spans, bad: bad(spans) };
        }
        cells
    }

    /// The duration from which a span is slow. It is based on the calmest quarter of the time, so that an episode does
    /// not count itself as usual. What was usual once stays so, or a lasting episode would become the norm. `None` if
    /// there is too little data.
    pub(super) fn slow_nanos(&self) -> Option<i64> {
        let mut so_far: Vec<u8> = Vec::new();
        let calmest = |step: u8| {
            so_far.insert(so_far.partition_point(|other| *other < step), step);
            so_far[so_far.len() / 4]
        };
        let usual = nanos_of_step(self.cells.values().filter_map(Spans::nearly_all).map(calmest).min()?);
        let slow = usual.saturating_mul(TIMES_SLOWER).max(usual.saturating_add(SLOWER_NANOS));
        Some(rounded_up(slow))
    }

    /// Spans that took `slow_nanos` or more, or else failed ones, spread over some cells.
    pub(super) fn examples(&self, cells: std::ops::Range<usize>, slow_nanos: Option<i64>, most: usize) -> Vec<Example> {
        let of_cell = |(cell, spans): (&usize, &Spans)| {
            let (nanos, trace) = match slow_nanos {
                Some(slow) => spans.all.example.filter(|(nanos, _)| step_of(*nanos) >= step_of(slow))?,
                None => spans.failed_in?,
            };
            Some(Example { cell: *cell, nanos, trace })
        };
        let all: Vec<Example> = self.cells.range(cells).filter_map(of_cell).collect();
        let step = all.len().div_ceil(most).max(1);
        all.into_iter().step_by(step).collect()
    }
}

impl Spans {
    /// The step of the 95th percentile.
    fn nearly_all(&self) -> Option<u8> {
        let wanted = (self.all.spans * 95).div_ceil(100);
        let mut seen = 0;
        let reached = self.all.steps.iter().find(|(_, count)| {
            seen += *count;
            seen >= wanted
        });
        reached.map(|(step, _)| *step).filter(|_| self.all.spans >= SPANS_FOR_QUANTILE)
    }
}

/// Rounds up to two significant digits, as a person would write it.
pub(super) fn rounded_up(nanos: i64) -> i64 {
    let figures = nanos.checked_ilog10().unwrap_or(0).saturating_sub(1);
    let step = 10i64.pow(figures);
    nanos.saturating_add(step - 1) / step * step
}

#[cfg(test)]
mod tests;

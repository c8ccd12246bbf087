//! One figure of all groups. It takes a column, and the number of each row's group.

use super::super::cell::{Cell, CellRef};
use super::super::chunk::Chunk;
use super::super::column::Column;
use super::super::keys::{in_batches, prefetch};
use super::super::weights::whole_count;
use super::distinct::DistinctValues;
use super::measured::{RunningStat, add_column};
use super::statistic::Statistic;
use crate::scan::HeldMemory;
use filter::Stop;
use model::{Field, StatFunction, Value};

/// The state of one figure, by the number of the group.
#[derive(Debug)]
pub(super) enum Aggregate {
    Count(Vec<u64>),
    Rate(Vec<u64>),
    Distinct(Vec<DistinctValues>),
    Numeric { empty: Statistic, stats: Vec<RunningStat> },
}

impl Aggregate {
    pub(super) fn new(function: &StatFunction) -> Aggregate {
        let empty = match function {
            StatFunction::Count(_) => return Aggregate::Count(Vec::new()),
            StatFunction::Rate => return Aggregate::Rate(Vec::new()),
            StatFunction::CountDistinct(_) => return Aggregate::Distinct(Vec::new()),
            StatFunction::Sum(_) => Statistic::Sum(Default::default()),
            StatFunction::Average(_) => Statistic::Average(Default::default()),
            StatFunction::Min(_) => Statistic::Min(None),
            StatFunction::Max(_) => Statistic::Max(None),
            StatFunction::Quantile { share, .. } => Statistic::Quantile { share: *share, numbers: Default::default() },
        };
        Aggregate::Numeric { empty, stats: Vec::new() }
    }

    /// The memory of a group without values.
    pub(super) fn group_bytes(&self) -> usize {
        match self {
            Aggregate::Count(_) | Aggregate::Rate(_) => size_of::<u64>(),
            Aggregate::Distinct(_) => size_of::<DistinctValues>(),
            Aggregate::Numeric { .. } => size_of::<RunningStat>(),
        }
    }

    /// Adds groups without values. The caller has charged them.
    pub(super) fn resize(&mut self, group_count: usize) {
        match self {
            Aggregate::Count(counts) | Aggregate::Rate(counts) => counts.resize(group_count, 0),
            Aggregate::Distinct(sets) => sets.resize_with(group_count, DistinctValues::default),
            Aggregate::Numeric { empty, stats } => stats.resize_with(group_count, || RunningStat::new(empty)),
        }
    }

    /// Adds the first rows of a chunk, one for each entry of `groups`.
    pub(super) fn add(
        &mut self,
        chunk: &Chunk<'_>,
        field: Option<&Field>,
        groups: &[usize],
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        match (self, field.map(|field| chunk.column(field))) {
            (Aggregate::Count(counts) | Aggregate::Rate(counts), column) => {
                for (row, (group, weight)) in groups.iter().zip(&chunk.weights).enumerate() {
                    let is_missing = column.is_some_and(|column| matches!(column.cell(row), CellRef::Missing));
                    counts[*group] += if is_missing { 0 } else { *weight };
                }
            }
            (Aggregate::Distinct(sets), Some(column)) => {
                in_batches(
                    unrepeated(column, groups).into_iter(),
                    |row| [column.cell(row)],
                    |keys| {
                        prefetch(keys.iter().map(|(row, key)| (&sets[groups[*row]].exact, *key)));
                        keys.iter().try_for_each(|(row, key)| sets[groups[*row]].insert(key, held))
                    },
                )?;
            }
            (Aggregate::Numeric { empty, stats }, Some(column)) => add_column(stats, column, groups, empty, held)?,
            (Aggregate::Distinct(_) | Aggregate::Numeric { .. }, None) => unreachable!("these functions have a field"),
        }
        Ok(())
    }

    /// Adds a group of another aggregate of the same function to `group`.
    pub(super) fn absorb(
        &mut self,
        group: usize,
        other: &Aggregate,
        from: usize,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        match (self, other) {
            (Aggregate::Count(counts), Aggregate::Count(more)) | (Aggregate::Rate(counts), Aggregate::Rate(more)) => {
                counts[group] = counts[group].saturating_add(more[from]);
                Ok(())
            }
            (Aggregate::Distinct(sets), Aggregate::Distinct(more)) => sets[group].absorb(&more[from], held),
            (Aggregate::Numeric { empty, stats }, Aggregate::Numeric { stats: more, .. }) => {
                stats[group].absorb(&more[from], empty, held)
            }
            (Aggregate::Count(_) | Aggregate::Rate(_) | Aggregate::Distinct(_) | Aggregate::Numeric { .. }, _) => {
                unreachable!("both are of one function")
            }
        }
    }

    /// Lets each record of a group count `weight` times. Counts are in the parts of that weight afterwards.
    pub(super) fn weigh(&mut self, group: usize, weight: u64, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        match self {
            Aggregate::Count(counts) | Aggregate::Rate(counts) => counts[group] = counts[group].saturating_mul(weight),
            Aggregate::Distinct(_) => {}
            Aggregate::Numeric { stats, .. } => stats[group].weigh(weight, held)?,
        }
        Ok(())
    }

    /// Replaces the values of a group by a sketch if they are many.
    pub(super) fn bound(&mut self, group: usize, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        match self {
            Aggregate::Count(_) | Aggregate::Rate(_) => Ok(()),
            Aggregate::Distinct(sets) => sets[group].bound(held),
            Aggregate::Numeric { stats, .. } => stats[group].bound(held),
        }
    }

    pub(super) fn has_sketch(&self) -> bool {
        match self {
            Aggregate::Count(_) | Aggregate::Rate(_) => false,
            Aggregate::Distinct(sets) => sets.iter().any(DistinctValues::has_sketch),
            Aggregate::Numeric { stats, .. } => stats.iter().any(RunningStat::has_sketch),
        }
    }

    /// The figure of a group, which covers this many seconds. Counts are in parts of `count_unit`.
    pub(super) fn finish(&mut self, group: usize, seconds: Option<f64>, count_unit: u64) -> Cell {
        match self {
            Aggregate::Count(counts) => Cell::from_count(whole_count(counts[group], count_unit)),
            // Beyond 2^53 records a rate is rounded.
            Aggregate::Rate(counts) => {
                let count = counts[group] as f64 / count_unit as f64;
                seconds.map_or(Cell::Missing, |seconds| Cell::Value(Value::Double(count / seconds)))
            }
            Aggregate::Distinct(sets) => Cell::from_count(sets[group].count()),
            Aggregate::Numeric { stats, .. } => stats[group].finish(),
        }
    }
}

/// The rows that have a value, without most of those that repeat a value within its group.
fn unrepeated(column: &Column<'_>, groups: &[usize]) -> Vec<usize> {
    let mut last_groups = vec![usize::MAX; column.values.len()];
    let mut rows = vec![0; groups.len()];
    let mut count = 0;
    // Without branches, because neither condition is predictable.
    for (row, (group, index)) in groups.iter().zip(&column.indexes).enumerate() {
        let last_group = &mut last_groups[*index];
        let is_new = *last_group != *group;
        *last_group = *group;
        rows[count] = row;
        count += usize::from(is_new & !matches!(column.value(*index), CellRef::Missing));
    }
    rows.truncate(count);
    rows
}

//! Groups whose values are texts, as the labels of an alert are.

use super::super::cell::Cell;
use super::super::keys::{decode, in_batches};
use super::super::rule::GroupTexts;
use super::{Aggregate, Stats, by_number};
use crate::limits::ENTRY_BYTES;
use crate::scan::HeldMemory;
use filter::{QueryGuard, Stop};
use model::{Amount, Value};

impl Stats {
    /// Replaces the values of all groups by their texts, and merges the groups that become equal. Times stay.
    pub(crate) fn merge_by_text(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if self.keys.iter().all(|(key, _)| decode(key).all(|cell| as_text(&cell).is_none())) {
            return Ok(());
        }
        let keys = std::mem::take(&mut self.keys);
        let aggregates = std::mem::replace(&mut self.aggregates, self.functions.iter().map(Aggregate::new).collect());
        for (from, key) in by_number(&keys) {
            let cells: Vec<Cell> = decode(key).map(|cell| as_text(&cell).unwrap_or(cell)).collect();
            let group = self.group_with(&cells, guard, held)?;
            for (aggregate, old) in self.aggregates.iter_mut().zip(&aggregates) {
                aggregate.absorb(group, old, from, held)?;
            }
        }
        Ok(())
    }

    /// The first groups, after [`Stats::merge_by_text`].
    pub(crate) fn group_texts(&self, count: usize, held: &mut HeldMemory<'_>) -> Result<Vec<GroupTexts>, Stop> {
        if count == 0 {
            Ok(Vec::new())
        } else {
            by_number(&self.keys)
                .take(count)
                .map(|(_, key)| {
                    held.take(ENTRY_BYTES + key.len() as u64).map(|()| decode(key).map(into_text).collect())
                })
                .collect()
        }
    }

    /// Adds these groups without rows, until there are `groups_max` in all.
    pub(crate) fn add_empty_groups(
        &mut self,
        groups: &[GroupTexts],
        groups_max: usize,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        for texts in groups {
            if self.keys.len() < groups_max && texts.len() == self.groups.len() {
                self.group_with(&texts.iter().map(|text| cell_from_text(text)).collect::<Vec<_>>(), guard, held)?;
            }
        }
        Ok(())
    }

    pub(super) fn group_with(
        &mut self,
        cells: &[Cell],
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<usize, Stop> {
        let borrowed: Vec<_> = cells.iter().map(Cell::borrowed).collect();
        let mut group = 0;
        in_batches(0..1, |_| &borrowed, |keys| self.group(keys[0].1, guard, held).map(|found| group = found))?;
        Ok(group)
    }
}

/// Takes the string out of a cell; any other cell gives an empty one.
fn into_text(cell: Cell) -> Box<str> {
    if let Cell::Value(Value::Str(text)) = cell { text } else { Box::default() }
}

fn cell_from_text(text: &str) -> Cell {
    if text.is_empty() { Cell::Missing } else { Cell::Value(Value::Str(text.into())) }
}

/// `None` for a cell that stays as it is.
fn as_text(cell: &Cell) -> Option<Cell> {
    let mut text = String::new();
    match cell {
        Cell::Missing | Cell::Time(_) => return None,
        Cell::Value(Value::Str(text)) if !text.is_empty() => return None,
        Cell::Duration(nanos) => text = Amount::from_nanos(*nanos).to_string(),
        // Rust prints 500.0 as 500.
        Cell::Value(Value::Double(number)) if number.fract() == 0.0 && number.abs() < 1e15 => text = number.to_string(),
        Cell::Value(value) => value.plain_text(&mut text),
    }
    Some(cell_from_text(&text))
}

//! Groups whose records were sampled at different rates.

use super::super::cell::Cell;
use super::super::keys::decode;
use super::super::weights::{WEIGHT_UNIT, weight_of};
use super::{Aggregate, Stats, by_number};
use crate::scan::HeldMemory;
use filter::{QueryGuard, Stop};

impl Stats {
    /// Removes the first `group_count` values of each group, which give its weight, and merges the groups that become equal.
    ///
    /// Counts, rates, sums and averages are weighted. Extremes, quantiles and distinct counts are those of the kept records.
    pub(crate) fn apply_weights(
        &mut self,
        group_count: usize,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        if group_count == 0 {
            return Ok(());
        }
        self.groups.drain(..group_count);
        self.columns.drain(..group_count);
        self.count_unit = WEIGHT_UNIT;
        let keys = std::mem::take(&mut self.keys);
        let fresh = self.functions.iter().map(Aggregate::new).collect();
        let mut aggregates = std::mem::replace(&mut self.aggregates, fresh);
        for (from, key) in by_number(&keys) {
            let cells: Vec<Cell> = decode(key).collect();
            let (of_weight, cells) = cells.split_at(group_count);
            let weight = weight_of(of_weight);
            let group = self.group_with(cells, guard, held)?;
            for (aggregate, old) in self.aggregates.iter_mut().zip(&mut aggregates) {
                old.weigh(from, weight, held)?;
                aggregate.absorb(group, old, from, held)?;
            }
        }
        Ok(())
    }
}

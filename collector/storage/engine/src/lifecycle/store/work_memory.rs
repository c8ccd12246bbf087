//! Charges the buffers of a seal or merge to the memory budget.
//!
//! The reservation is an estimate, taken before the work starts and held until it ends. It reduces what requests can reserve,
//! so senders are held back while the process does not grow. Taking it never blocks: the memory that is missing may belong to
//! the very head that is being sealed.

use crate::formats::workers::Workers;
use crate::limits::{WORK_SHARE_OF_BUDGET, WORKERS_SHARE_OF_BUDGET};
use basics::{MemoryBudget, Reservation};

/// The memory reserved for one seal or merge.
pub(super) struct WorkMemory {
    /// `None` for a store without a budget.
    held: Option<(MemoryBudget, Reservation)>,
    wanted_bytes: u64,
}

impl WorkMemory {
    /// The most that one seal or merge may reserve.
    pub(super) fn bytes_max(budget: Option<&MemoryBudget>) -> u64 {
        budget.map_or(u64::MAX, |budget| budget.limit_bytes() / WORK_SHARE_OF_BUDGET)
    }

    /// Reserves as much of `estimate_bytes` as is free. Leaves the last part of the budget to small requests.
    pub(super) fn reserve(budget: Option<&MemoryBudget>, estimate_bytes: u64) -> WorkMemory {
        let share = budget.map(MemoryBudget::fair_share);
        let held = share.and_then(|share| Some((share.clone(), share.try_reserve(0)?)));
        let wanted_bytes = estimate_bytes.min(WorkMemory::bytes_max(budget));
        let mut memory = WorkMemory { held, wanted_bytes };
        memory.top_up();
        memory
    }

    /// Reserves what has become free since, up to the estimate.
    pub(super) fn top_up(&mut self) {
        if let Some((share, reservation)) = &mut self.held {
            reservation.grow_if_free_to(self.wanted_bytes.min(reservation.bytes() + share.free_bytes()));
        }
    }

    /// True when the budget granted the whole reservation.
    pub(super) fn is_complete(&self) -> bool {
        self.held.as_ref().is_none_or(|(_, reservation)| reservation.bytes() >= self.wanted_bytes)
    }
}

/// As many of `wanted` as the budget has plenty of memory for, and that memory. The first worker is part of [`WorkMemory`].
pub(super) fn affordable_workers(
    budget: Option<&MemoryBudget>,
    wanted: Workers,
    worker_bytes: u64,
) -> (Workers, Option<Reservation>) {
    let Some(budget) = budget else { return (wanted, None) };
    let Some(mut memory) = budget.try_reserve(0) else { return (Workers::ALONE, None) };
    let mut count = 1;
    while count < wanted.count() {
        let bytes = memory.bytes() + worker_bytes;
        if bytes > budget.limit_bytes() / WORKERS_SHARE_OF_BUDGET || !memory.grow_if_plenty_to(bytes) {
            break;
        }
        count += 1;
    }
    (wanted.at_most(count), Some(memory))
}

#[cfg(test)]
mod tests;

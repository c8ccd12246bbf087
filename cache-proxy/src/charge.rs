//! Charges a buffer to the memory budget while it is large.

use crate::limits::UNCHARGED_BYTES;
use basics::{MemoryBudget, Reservation};

/// The reservation of one buffer. Up to [`UNCHARGED_BYTES`] there is none, so short commands never touch the budget.
#[derive(Debug, Default)]
pub(crate) struct Charge(Option<Reservation>);

impl Charge {
    /// Grows or shrinks the charge to `bytes`. Returns `false`, and changes nothing, if the budget refuses.
    #[must_use]
    pub(crate) fn set(&mut self, bytes: usize, budget: &MemoryBudget) -> bool {
        match &mut self.0 {
            Some(_) if bytes <= UNCHARGED_BYTES => self.0 = None,
            Some(reservation) => reservation.shrink_to(bytes as u64),
            None => {}
        }
        self.grow_to(bytes, budget)
    }

    /// True while it takes memory from the budget.
    pub(crate) fn is_held(&self) -> bool {
        self.0.is_some()
    }

    /// Like [`Charge::set`], but never shrinks.
    #[must_use]
    pub(crate) fn grow_to(&mut self, bytes: usize, budget: &MemoryBudget) -> bool {
        match &mut self.0 {
            _ if bytes <= UNCHARGED_BYTES => true,
            Some(reservation) => reservation.try_grow_to(bytes as u64),
            None => {
                self.0 = budget.try_reserve(bytes as u64);
                self.0.is_some()
            }
        }
    }
}

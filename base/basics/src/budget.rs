//! One memory budget per process, divided by reservation.
//!
//! Every large holder (a request body, the head, a query) reserves its bytes before it allocates them and
//! holds the [`Reservation`] as long as the memory lives. What cannot be reserved is not allocated: the
//! holder waits or refuses.
//!
//! Always true: the sum of all reservations never exceeds the limit.

use crate::size::{KIB, MIB};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The part of a budget that large holders leave to small ones.
const SPARED_SHARE: u64 = 8;
/// The headroom of a budget is this fraction of it, up to [`HEADROOM_BYTES_MAX`].
const HEADROOM_SHARE: u64 = 64;
const HEADROOM_BYTES_MAX: u64 = 16 * MIB;

/// The rule of [`MemoryBudget::fair_share`] for memory that is counted and not reserved by each holder.
#[derive(Debug, Clone, Copy)]
pub struct SharedBytes {
    /// The limit of all holders together.
    pub limit: u64,
    /// What they hold.
    pub used: u64,
}

impl SharedBytes {
    /// How much more the holder of `held` bytes may take.
    pub fn available_for(self, held: u64) -> u64 {
        let free = self.limit.saturating_sub(self.used);
        free.saturating_sub(self.limit / SPARED_SHARE).max(free.saturating_sub(held) / 2)
    }
}

/// A limit in bytes that reservations are taken from. Clones share the same limit.
#[derive(Clone)]
pub struct MemoryBudget {
    shared: Arc<BudgetState>,
}

struct BudgetState {
    limit_bytes: u64,
    used_bytes: AtomicU64,
    refused_bytes: AtomicU64,
    parent: Option<MemoryBudget>,
    /// This much of every parent budget is left to holders that have less.
    leaves_bytes: u64,
    /// The last bytes of the limit, which only small reservations may take.
    headroom_bytes: u64,
    on_release: Box<dyn Fn() + Send + Sync>,
}

impl BudgetState {
    fn new(limit_bytes: u64, parent: Option<MemoryBudget>) -> BudgetState {
        BudgetState {
            limit_bytes,
            used_bytes: AtomicU64::new(0),
            refused_bytes: AtomicU64::new(0),
            parent,
            leaves_bytes: 0,
            headroom_bytes: 0,
            on_release: Box::new(|| ()),
        }
    }
}

/// A request for `bytes`, on its way up through the parents of a budget.
#[derive(Clone, Copy)]
struct Claim {
    bytes: u64,
    /// The size of the reservation afterwards.
    to_bytes: u64,
    /// What the fair share that asks holds afterwards.
    held: u64,
    /// What that share leaves to shares that hold less.
    leaves: u64,
}

/// Reserved bytes; released on drop.
#[must_use = "a reservation that is dropped at once reserves nothing"]
pub struct Reservation {
    budget: MemoryBudget,
    bytes: u64,
}

impl MemoryBudget {
    /// A budget of `limit_bytes`.
    pub fn new(limit_bytes: u64) -> MemoryBudget {
        MemoryBudget::with_release_hook(limit_bytes, || ())
    }

    /// A budget that calls `on_release` after bytes came back, so that waiters can be woken.
    pub fn with_release_hook(limit_bytes: u64, on_release: impl Fn() + Send + Sync + 'static) -> MemoryBudget {
        let shared = BudgetState { on_release: Box::new(on_release), ..BudgetState::new(limit_bytes, None) };
        MemoryBudget { shared: Arc::new(shared) }
    }

    /// A share of this budget with a limit of its own: a reservation counts against both.
    pub fn share(&self, limit_bytes: u64) -> MemoryBudget {
        let shared = BudgetState::new(limit_bytes.min(self.limit_bytes()), Some(self.clone()));
        MemoryBudget { shared: Arc::new(shared) }
    }

    /// A share for one of many users of this budget: of its last eighth each may take only as much as it leaves. So a
    /// holder that has nothing can always get a small amount, here and in the parent budgets.
    pub fn fair_share(&self) -> MemoryBudget {
        let leaves_bytes = self.limit_bytes() / SPARED_SHARE;
        let shared = BudgetState { leaves_bytes, ..BudgetState::new(self.limit_bytes(), Some(self.clone())) };
        MemoryBudget { shared: Arc::new(shared) }
    }

    /// Keeps the last 64th of a new budget, at most 16 MiB, for reservations of up to [`Reservation::SMALL_BYTES`]. Caches and
    /// stores grow until they are refused, and would otherwise leave nothing for a small request.
    ///
    /// # Panics
    ///
    /// When the budget has been cloned or used.
    #[must_use]
    pub fn with_headroom(mut self) -> MemoryBudget {
        let state = Arc::get_mut(&mut self.shared).expect("headroom is set before the budget is shared");
        state.headroom_bytes = (state.limit_bytes / HEADROOM_SHARE).min(HEADROOM_BYTES_MAX);
        self
    }

    /// Reserves `bytes`, or nothing when they do not fit.
    pub fn try_reserve(&self, bytes: u64) -> Option<Reservation> {
        self.take(0, bytes).then(|| Reservation { budget: self.clone(), bytes })
    }

    /// The limit in bytes.
    pub fn limit_bytes(&self) -> u64 {
        self.shared.limit_bytes
    }

    /// Bytes reserved at the moment.
    pub fn used_bytes(&self) -> u64 {
        self.shared.used_bytes.load(Ordering::Acquire)
    }

    /// Bytes that can be reserved at the moment without touching the part that is left to small holders.
    pub fn free_bytes(&self) -> u64 {
        let above = self.shared.parent.as_ref().map_or(u64::MAX, MemoryBudget::free_bytes);
        let available = (self.limit_bytes() - self.shared.headroom_bytes).saturating_sub(self.used_bytes());
        available.min(above.saturating_sub(self.shared.leaves_bytes))
    }

    /// The most that this budget would have held had a refused reservation been granted; 0 when none was refused.
    pub fn refused_bytes(&self) -> u64 {
        self.shared.refused_bytes.load(Ordering::Relaxed)
    }

    /// Takes what a reservation needs to grow from one size to another.
    fn take(&self, from_bytes: u64, to_bytes: u64) -> bool {
        let bytes = to_bytes - from_bytes;
        let is_taken = bytes == 0 || self.take_for(Claim { bytes, to_bytes, held: 0, leaves: 0 });
        if !is_taken {
            self.shared.refused_bytes.fetch_max(self.used_bytes().saturating_add(bytes), Ordering::Relaxed);
        }
        is_taken
    }

    fn take_for(&self, claim: Claim) -> bool {
        let Claim { bytes, to_bytes, held, leaves } = claim;
        let headroom = if to_bytes > Reservation::SMALL_BYTES { self.shared.headroom_bytes } else { 0 };
        let limit = self.shared.limit_bytes;
        let taken = self.shared.used_bytes.try_update(Ordering::AcqRel, Ordering::Acquire, |used| {
            let sum = used.checked_add(bytes).filter(|sum| *sum <= limit)?;
            (limit - sum >= leaves.min(held).max(headroom)).then_some(sum)
        });
        let Ok(before) = taken else { return false };
        let claim = match self.shared.leaves_bytes {
            0 => claim,
            leaves => Claim { held: before + bytes, leaves, ..claim },
        };
        let fits_above = self.shared.parent.as_ref().is_none_or(|parent| parent.take_for(claim));
        if !fits_above {
            self.shared.used_bytes.fetch_sub(bytes, Ordering::AcqRel);
        }
        fits_above
    }

    fn give_back(&self, bytes: u64) {
        if bytes == 0 {
            return;
        }
        let before = self.shared.used_bytes.fetch_sub(bytes, Ordering::AcqRel);
        debug_assert!(before >= bytes, "gave back more than was taken");
        if let Some(parent) = &self.shared.parent {
            parent.give_back(bytes);
        }
        (self.shared.on_release)();
    }
}

impl fmt::Debug for MemoryBudget {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "MemoryBudget({} of {} bytes)", self.used_bytes(), self.limit_bytes())
    }
}

impl Reservation {
    /// A reservation of up to this size may use the [headroom](MemoryBudget::with_headroom) of a budget.
    pub const SMALL_BYTES: u64 = 256 * KIB;

    /// Bytes held.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Grows to `bytes` in total; on `false` nothing has changed. Never shrinks.
    #[must_use]
    pub fn try_grow_to(&mut self, bytes: u64) -> bool {
        if bytes <= self.bytes {
            return true;
        }
        let is_taken = self.budget.take(self.bytes, bytes);
        if is_taken {
            self.bytes = bytes;
        }
        is_taken
    }

    /// Gives back all beyond `bytes`.
    pub fn shrink_to(&mut self, bytes: u64) {
        if bytes < self.bytes {
            let surplus = self.bytes - bytes;
            self.bytes = bytes;
            self.budget.give_back(surplus);
        }
    }

    /// Moves `bytes` of it, or all there is when that is less, into a reservation of their own.
    pub fn split_off(&mut self, bytes: u64) -> Reservation {
        let moved = bytes.min(self.bytes);
        self.bytes -= moved;
        Reservation { budget: self.budget.clone(), bytes: moved }
    }

    /// Like [`Reservation::try_grow_to`], for memory that the holder can do without: a lack of it counts as no refusal.
    pub fn grow_if_free_to(&mut self, bytes: u64) -> bool {
        bytes.saturating_sub(self.bytes) <= self.budget.free_bytes() && self.try_grow_to(bytes)
    }

    /// Like [`Reservation::grow_if_free_to`], for memory that is held for long: it leaves a third of the budget to others.
    pub fn grow_if_plenty_to(&mut self, bytes: u64) -> bool {
        let spare_bytes = self.budget.free_bytes().saturating_sub(self.budget.limit_bytes() / 3);
        bytes.saturating_sub(self.bytes) <= spare_bytes && self.try_grow_to(bytes)
    }

    /// Moves the bytes out of their share: from here on they count only against the budget that it is a share of.
    pub fn out_of_share(mut self) -> Reservation {
        if let Some(parent) = self.budget.shared.parent.clone() {
            self.budget.shared.used_bytes.fetch_sub(self.bytes, Ordering::AcqRel);
            self.budget = parent;
        }
        self
    }

    /// Takes over what `other` holds. Both must come from the same budget.
    pub fn absorb(&mut self, mut other: Reservation) {
        assert!(Arc::ptr_eq(&self.budget.shared, &other.budget.shared), "reservations of two budgets do not merge");
        self.bytes += std::mem::take(&mut other.bytes);
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.give_back(self.bytes);
    }
}

impl fmt::Debug for Reservation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Reservation({} bytes)", self.bytes)
    }
}

#[cfg(test)]
mod tests;

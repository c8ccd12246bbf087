//! The memory that the engines of all tenants share.
//!
//! While memory is free, an engine takes what it needs. Once it is exhausted, each is entitled to an equal share, and
//! one that holds more evicts its own keys. When one that holds less needs memory, the engine furthest above its share
//! incurs a debt, which it pays at its next turn ([`Engine::pay_debt`](crate::Engine::pay_debt)). Until then the
//! requester uses an overdraft, so that no engine ever waits for another's lock.
//!
//! Always true: together they hold at most [`SharedMemory::bytes_max`] plus the overdraft.

use basics::{MemoryBudget, Reservation};
use parking_lot::{Mutex, MutexGuard};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

/// The part of the limit that may be held beyond it while others pay their debts.
const OVERDRAFT: u64 = 8;

/// What the keys of all engines may take together.
#[derive(Debug, Clone)]
pub struct SharedMemory {
    in_flight: MemoryBudget,
    keys: MemoryBudget,
    bytes_max: u64,
    evicts: bool,
    members: Arc<Members>,
}

#[derive(Debug, Default)]
struct Members {
    accounts: Mutex<Vec<Weak<Account>>>,
    /// Those that hold anything.
    holders: AtomicUsize,
}

#[derive(Debug, Default)]
struct Account {
    held: AtomicU64,
    debt: AtomicU64,
}

/// What one engine holds of it.
#[derive(Debug)]
pub(crate) struct Share {
    shared: SharedMemory,
    account: Arc<Account>,
    reservation: Reservation,
}

impl SharedMemory {
    /// Allows `bytes_max` of keys, out of the process's memory. With `evicts`, rarely used keys are evicted when it is
    /// full; otherwise new ones are refused.
    pub fn new(process: MemoryBudget, bytes_max: u64, evicts: bool) -> SharedMemory {
        let keys = process.share(bytes_max.saturating_add(bytes_max / OVERDRAFT));
        let in_flight = process.share(process.limit_bytes().saturating_sub(bytes_max) / 2);
        SharedMemory { in_flight, keys, bytes_max, evicts, members: Arc::default() }
    }

    /// What keys may take.
    pub fn bytes_max(&self) -> u64 {
        self.bytes_max
    }

    /// What the engines have reserved for keys.
    pub fn used_bytes(&self) -> u64 {
        self.keys.used_bytes()
    }

    /// Whether rarely used keys are evicted when memory is full.
    pub fn evicts(&self) -> bool {
        self.evicts
    }

    /// The memory for requests, replies and running commands of all tenants: half of what keys leave of the process's budget.
    /// The other half stays free for other services.
    pub fn in_flight(&self) -> &MemoryBudget {
        &self.in_flight
    }

    pub(crate) fn join(&self) -> Share {
        let account = Arc::<Account>::default();
        let mut accounts = self.accounts();
        accounts.retain(|account| account.strong_count() > 0);
        accounts.push(Arc::downgrade(&account));
        drop(accounts);
        let reservation = self.keys.try_reserve(0).expect("an empty reservation always succeeds");
        Share { shared: self.clone(), account, reservation }
    }

    fn accounts(&self) -> MutexGuard<'_, Vec<Weak<Account>>> {
        self.members.accounts.lock()
    }

    /// What each holder is entitled to when all is taken.
    fn part(&self, is_new: bool) -> u64 {
        let holders = self.members.holders.load(Ordering::Relaxed) + usize::from(is_new);
        self.bytes_max / u64::try_from(holders.max(1)).unwrap_or(u64::MAX)
    }

    /// Puts the one that is furthest beyond its part in debt for `bytes`; `false` when there is none.
    fn claim(&self, bytes: u64, part: u64) -> bool {
        let accounts = self.accounts();
        let furthest = accounts
            .iter()
            .filter_map(Weak::upgrade)
            .max_by_key(|account| excess_bytes(part, account))
            .filter(|candidate| excess_bytes(part, candidate) > 0);
        let Some(account) = furthest else { return false };
        account.debt.fetch_add(bytes, Ordering::Relaxed);
        true
    }
}

/// Returns what an account holds beyond its share and its debt.
fn excess_bytes(part: u64, account: &Account) -> u64 {
    let owed = account.debt.load(Ordering::Relaxed).saturating_add(part);
    account.held.load(Ordering::Relaxed).saturating_sub(owed)
}

impl Share {
    pub(crate) fn bytes(&self) -> u64 {
        self.reservation.bytes()
    }

    /// What this engine is to give back for others.
    pub(crate) fn debt(&self) -> u64 {
        self.account.debt.load(Ordering::Relaxed)
    }

    /// Grows to `bytes` in total; on `false` this engine must evict its own keys.
    #[must_use]
    pub(crate) fn try_grow_to(&mut self, bytes: u64) -> bool {
        let held = self.reservation.bytes();
        if bytes <= held {
            return true;
        }
        let more = bytes - held;
        // Two engines may claim the same free memory; the overdraft covers that.
        let has_space = self.shared.keys.used_bytes().saturating_add(more) <= self.shared.bytes_max;
        if !has_space {
            let part = self.shared.part(held == 0);
            if !self.shared.evicts || bytes > part || self.debt() > 0 || !self.shared.claim(more, part) {
                return false;
            }
        }
        let is_grown = self.reservation.try_grow_to(bytes);
        self.note();
        is_grown
    }

    /// Gives back all beyond `bytes`, and counts it against the debt.
    pub(crate) fn shrink_to(&mut self, bytes: u64) {
        let surplus = self.reservation.bytes().saturating_sub(bytes);
        if surplus > 0 {
            self.reservation.shrink_to(bytes);
            self.pay(surplus);
        }
    }

    /// Hands over `bytes` for values that are gone from the engine and not yet from memory.
    pub(crate) fn split_off(&mut self, bytes: u64) -> Reservation {
        let part = self.reservation.split_off(bytes);
        self.pay(part.bytes());
        part
    }

    /// Cancels the debt, because nothing more can be evicted.
    pub(crate) fn forgive(&mut self) {
        self.account.debt.store(0, Ordering::Relaxed);
    }

    fn pay(&mut self, bytes: u64) {
        if self.debt() > 0 {
            let paid = self
                .account
                .debt
                .try_update(Ordering::Relaxed, Ordering::Relaxed, |debt: u64| Some(debt.saturating_sub(bytes)));
            debug_assert!(paid.is_ok(), "the update has no condition");
        }
        self.note();
    }

    fn note(&self) {
        let held = self.reservation.bytes();
        let before = self.account.held.swap(held, Ordering::Relaxed);
        if before == 0 && held > 0 {
            self.shared.members.holders.fetch_add(1, Ordering::Relaxed);
        } else if before > 0 && held == 0 {
            self.shared.members.holders.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.reservation.shrink_to(0);
        self.note();
    }
}

#[cfg(test)]
mod tests;

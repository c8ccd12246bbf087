//! The index of names of each tenant that has asked for one.

use super::bridge_listings::{Background, BridgeListings};
use basics::{MemoryBudget, TenantName};
use lru::LruCache;
use names::TenantNames;
use parking_lot::Mutex;
use scheduler::Shares;
use service::{Shutdown, Tasks};
use std::sync::Arc;
use std::time::Duration;

/// All indexes together may take one part in this many of the memory budget.
const BUDGET_SHARE: u64 = 16;
/// Beyond this many indexes the least recently used one is dropped.
const INDEXES_MAX: usize = 256;
/// When half of their memory is in use, indexes that were not searched for this long are dropped.
const IDLE_MAX: Duration = Duration::from_secs(300);

/// The indexes of names of all tenants, within one memory limit.
pub struct NameIndexes {
    /// Each with the time of its last search.
    tenants: Mutex<LruCache<TenantName, (Arc<TenantEntry>, Duration)>>,
    memory: Shares,
    pub(super) background: Background,
}

#[derive(Default)]
pub(super) struct TenantEntry {
    /// `None` before the first search.
    pub(super) index: Arc<tokio::sync::Mutex<Option<TenantNames>>>,
    pub(super) listings: BridgeListings,
}

impl NameIndexes {
    /// Requests to bridges end when `stop` is requested.
    pub fn new(budget: &MemoryBudget, stop: Shutdown) -> NameIndexes {
        NameIndexes {
            tenants: Mutex::new(LruCache::unbounded()),
            memory: Shares::new(budget.share(budget.limit_bytes() / BUDGET_SHARE)),
            background: Background { tasks: Tasks::new(), stop },
        }
    }

    pub(super) fn memory(&self, tenant: &TenantName) -> MemoryBudget {
        self.memory.for_tenant(tenant)
    }

    /// Drops a tenant's index, so that the next search has no deleted name.
    pub(crate) fn forget(&self, tenant: &TenantName) {
        let entry = self.tenants.lock().pop(tenant);
        drop(tokio::task::spawn_blocking(move || drop(entry)));
    }

    /// Returns a tenant's entry, and evicts those of others as needed.
    pub(super) fn for_tenant(&self, tenant: &TenantName, now: Duration) -> Arc<TenantEntry> {
        let mut tenants = self.tenants.lock();
        let (entry, used) = tenants.get_or_insert_mut(tenant.clone(), Default::default);
        *used = now;
        let entry = entry.clone();
        let is_memory_short = self.memory.whole.used_bytes() > self.memory.whole.limit_bytes() / 2;
        let is_evicted = |used: Duration| tenants.len() > INDEXES_MAX || (is_memory_short && now > used + IDLE_MAX);
        let least_recent = tenants.peek_lru().map(|(_, cached)| cached);
        if least_recent.is_some_and(|(_, used)| is_evicted(*used)) {
            let evicted = tenants.pop_lru();
            // Freeing a large index takes milliseconds, which the event loop does not have.
            drop(tokio::task::spawn_blocking(move || drop(evicted)));
        }
        entry
    }
}

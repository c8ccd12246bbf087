//! Limits on what one tenant's requests and pushes hold at once: memory, page reads, and webhook connections.
//!
//! Always true:
//! - incoming and outgoing messages leave half of the memory budget to the rest of the process;
//! - no tenant can take all of any resource, and its unread responses leave memory for its own publishes.

use crate::limits::{PAGES_AT_ONCE, PAGES_PER_TENANT};
use basics::{MemoryBudget, TenantName};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use tokio::sync::{Semaphore, SemaphorePermit};

/// Number of tenant shares above which idle ones are removed.
const IDLE_SHARES_MAX: usize = 1_000;

/// The shares of all tenants.
pub(crate) struct TenantShares {
    memory: MemoryBudget,
    pushes: MemoryBudget,
    pages: Arc<Semaphore>,
    by_tenant: Mutex<HashMap<TenantName, Arc<TenantShare>>>,
}

/// The share of one tenant.
pub(crate) struct TenantShare {
    /// For request bodies and responses together.
    pub(crate) memory: MemoryBudget,
    /// The part of it for data that callers and webhooks have not read yet.
    pub(crate) responses: MemoryBudget,
    /// Counts requests to webhooks in place of bytes. Each takes a file descriptor.
    pub(crate) pushes: MemoryBudget,
    own_pages: Semaphore,
    all_pages: Arc<Semaphore>,
}

impl TenantShares {
    pub(crate) fn new(budget: &MemoryBudget, pushes_max: usize) -> TenantShares {
        TenantShares {
            memory: budget.share(budget.limit_bytes() / 2),
            pushes: MemoryBudget::new(pushes_max.max(2) as u64),
            pages: Arc::new(Semaphore::new(PAGES_AT_ONCE)),
            by_tenant: Mutex::default(),
        }
    }

    pub(crate) fn for_tenant(&self, tenant: &TenantName) -> Arc<TenantShare> {
        let mut shares = self.by_tenant.lock();
        if let Some(share) = shares.get(tenant) {
            return share.clone();
        }
        if shares.len() >= IDLE_SHARES_MAX {
            shares.retain(|_, share| Arc::strong_count(share) > 1 || share.memory.used_bytes() > 0);
        }
        let memory = tenant_budget(&self.memory);
        let share = Arc::new(TenantShare {
            responses: memory.fair_share(),
            memory,
            pushes: tenant_budget(&self.pushes),
            own_pages: Semaphore::new(PAGES_PER_TENANT),
            all_pages: self.pages.clone(),
        });
        shares.insert(tenant.clone(), share.clone());
        share
    }
}

/// Gives a tenant a fair share of a budget, and at most three quarters of it.
fn tenant_budget(all: &MemoryBudget) -> MemoryBudget {
    all.fair_share().share(all.limit_bytes() * 3 / 4)
}

impl TenantShare {
    /// Waits for a turn at reading a page or a list, whose size is not known before.
    pub(crate) async fn page_turn(&self) -> Option<[SemaphorePermit<'_>; 2]> {
        Some([self.own_pages.acquire().await.ok()?, self.all_pages.acquire().await.ok()?])
    }
}

//! Memory that tenants share: the largest holders leave room for the others.

use basics::{MemoryBudget, TenantName};
use parking_lot::Mutex;
use std::collections::HashMap;

/// A memory budget with a fair share for each tenant.
pub struct Shares {
    /// The budget that all tenants share.
    pub whole: MemoryBudget,
    of_tenants: Mutex<HashMap<TenantName, MemoryBudget>>,
}

/// Beyond this many shares the unused ones are forgotten. A tenant whose query still has a forgotten one has two for a while.
const SHARES_KEPT: usize = 1_000;

impl Shares {
    /// Divides a budget among tenants.
    pub fn new(whole: MemoryBudget) -> Shares {
        Shares { whole, of_tenants: Mutex::default() }
    }

    /// Returns the share of a tenant.
    pub fn for_tenant(&self, tenant: &TenantName) -> MemoryBudget {
        let mut of_tenants = self.of_tenants.lock();
        if let Some(share) = of_tenants.get(tenant) {
            return share.clone();
        }
        if of_tenants.len() >= SHARES_KEPT {
            of_tenants.retain(|_, share| share.used_bytes() > 0);
        }
        of_tenants.entry(tenant.clone()).or_insert_with(|| self.whole.fair_share()).clone()
    }
}

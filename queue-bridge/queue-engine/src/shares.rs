//! Limits that tenants share, so that one tenant at a limit does not stop the others.
//!
//! Always true: a tenant may use an equal share of a limit, whatever the others hold. Nothing is taken away from those that came
//! first, so the total can exceed the limit: by half with two tenants, and it stays below three times with ten.

use basics::TenantName;
use std::collections::HashMap;

/// How much of one resource each tenant holds.
#[derive(Debug, Default)]
pub(crate) struct Shares {
    total: u64,
    /// Without tenants that hold nothing.
    by_tenant: HashMap<TenantName, u64>,
}

impl Shares {
    /// Tells whether a tenant may take `more`.
    pub(crate) fn admits(&self, tenant: &TenantName, more: u64, limit: u64) -> bool {
        if more == 0 || self.total + more <= limit {
            return true;
        }
        let held = self.by_tenant.get(tenant).copied();
        let tenant_count = self.by_tenant.len() as u64 + u64::from(held.is_none());
        held.unwrap_or(0) + more <= limit / tenant_count
    }

    /// Notes that something of a tenant has changed its size.
    pub(crate) fn resize(&mut self, tenant: &TenantName, before: u64, after: u64) {
        if before == after {
            return;
        }
        self.total = self.total + after - before;
        match self.by_tenant.get_mut(tenant) {
            Some(held) if *held + after > before => *held = *held + after - before,
            Some(_) => {
                self.by_tenant.remove(tenant);
            }
            None => {
                self.by_tenant.insert(tenant.clone(), after);
            }
        }
    }
}

/// The size to which the largest are cut, so that all fit into `limit` together.
pub(crate) fn fair_cut(mut sizes: Vec<usize>, limit: usize) -> usize {
    sizes.sort_unstable();
    let mut left = limit;
    for (index, size) in sizes.iter().enumerate() {
        let equal_share = left / (sizes.len() - index);
        if *size > equal_share {
            return equal_share;
        }
        left -= size;
    }
    limit
}

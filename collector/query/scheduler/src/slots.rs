//! Limits the requests that wait for a reader, a disk or another process, in total and per tenant.

use basics::TenantName;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;

/// A limit on concurrent requests, in total and for each tenant.
#[derive(Debug)]
pub struct Slots {
    taken: Mutex<HashMap<TenantName, usize>>,
    all_max: usize,
    per_tenant_max: usize,
}

/// The slot of one request; released on drop.
#[derive(Debug)]
pub struct Slot {
    slots: Arc<Slots>,
    /// The tenant that holds the slot.
    pub tenant: TenantName,
}

impl Slots {
    /// Creates `all_max` slots, of which one tenant may hold `per_tenant_max`.
    pub fn new(all_max: usize, per_tenant_max: usize) -> Slots {
        Slots { taken: Mutex::default(), all_max, per_tenant_max }
    }

    /// `None` when the tenant has its share, or all are taken.
    pub fn take(self: &Arc<Slots>, tenant: &TenantName) -> Option<Slot> {
        let mut taken = self.taken.lock();
        let count = taken.get(tenant).copied().unwrap_or(0);
        if taken.values().sum::<usize>() >= self.all_max || count >= self.per_tenant_max {
            return None;
        }
        taken.insert(tenant.clone(), count + 1);
        Some(Slot { slots: self.clone(), tenant: tenant.clone() })
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut taken = self.slots.taken.lock();
        if let Some(count) = taken.get_mut(&self.tenant) {
            *count -= 1;
            if *count == 0 {
                taken.remove(&self.tenant);
            }
        }
    }
}

#[cfg(test)]
mod tests;

//! Places for requests that wait for a reader, a disk or another process: their number is limited, and no tenant has them all.

use basics::TenantName;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

/// See the module.
#[derive(Debug)]
pub(crate) struct Places {
    taken: Mutex<HashMap<TenantName, usize>>,
    all_max: usize,
    per_tenant_max: usize,
}

/// The place of one request; given back when it is gone.
#[derive(Debug)]
pub(crate) struct Place {
    places: Arc<Places>,
    pub(crate) tenant: TenantName,
}

impl Places {
    pub(crate) fn new(all_max: usize, per_tenant_max: usize) -> Places {
        Places { taken: Mutex::default(), all_max, per_tenant_max }
    }

    /// `None` when the tenant has its share, or all are taken.
    pub(crate) fn take(self: &Arc<Places>, tenant: &TenantName) -> Option<Place> {
        let mut taken = self.taken.lock().unwrap_or_else(PoisonError::into_inner);
        let own = taken.get(tenant).copied().unwrap_or(0);
        if taken.values().sum::<usize>() >= self.all_max || own >= self.per_tenant_max {
            return None;
        }
        taken.insert(tenant.clone(), own + 1);
        Some(Place { places: self.clone(), tenant: tenant.clone() })
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut taken = self.places.taken.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(own) = taken.get_mut(&self.tenant) {
            *own -= 1;
            if *own == 0 {
                taken.remove(&self.tenant);
            }
        }
    }
}

#[cfg(test)]
mod tests;

//! The state of rules and alerts: written by their evaluator, read by the API.

use basics::TenantName;
use rules::GroupView;
use std::sync::{Arc, Mutex, PoisonError};

/// The rules of all groups as they were after the last evaluation.
#[derive(Debug)]
pub struct RuleBook {
    /// The tenant whose metrics they cover: alerts reveal its labels and values.
    tenant: TenantName,
    groups: Mutex<Arc<Vec<GroupView>>>,
}

impl RuleBook {
    /// Creates an empty set of rules for a tenant's metrics.
    pub fn new(tenant: TenantName) -> RuleBook {
        RuleBook { tenant, groups: Mutex::default() }
    }

    /// Replaces the state with the latest evaluation.
    pub fn set(&self, groups: Vec<GroupView>) {
        *self.groups.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(groups);
    }

    /// The groups that a tenant may see: all, or none if they belong to another tenant.
    pub(crate) fn groups(&self, asker: &TenantName) -> Arc<Vec<GroupView>> {
        if *asker != self.tenant {
            return Arc::default();
        }
        self.groups.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

#[cfg(test)]
mod tests;

//! The state of rules and alerts: written by their evaluator, read by the API.

use basics::TenantName;
use rules::GroupView;
use std::sync::{Arc, Mutex, PoisonError};

/// The rules of all groups as they were after the last evaluation.
#[derive(Debug)]
pub struct RuleBook {
    /// Whose metrics they are about: alerts name labels and values of them.
    tenant: TenantName,
    groups: Mutex<Arc<Vec<GroupView>>>,
}

impl RuleBook {
    /// Without any, about the metrics of a tenant.
    pub fn new(tenant: TenantName) -> RuleBook {
        RuleBook { tenant, groups: Mutex::default() }
    }

    /// Shows what there is now.
    pub fn set(&self, groups: Vec<GroupView>) {
        *self.groups.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(groups);
    }

    /// What a tenant may see: all, or nothing when they are about another one.
    pub(crate) fn groups(&self, asker: &TenantName) -> Arc<Vec<GroupView>> {
        if *asker != self.tenant {
            return Arc::default();
        }
        self.groups.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

#[cfg(test)]
mod tests;

//! The databases and tenants that are configured as durable. The module `durable` logs their changes.

use crate::config::CacheProxyConfig;
use basics::TenantName;
use cache_engine::limits::DATABASES;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Which keys are durable beside those of namespaces, and whether they may be changed at the moment.
#[derive(Debug, Default)]
pub(crate) struct DurableKeys {
    pub(crate) databases: Vec<u8>,
    pub(crate) tenants: Vec<String>,
    pub(crate) is_stalled: Arc<AtomicBool>,
}

impl DurableKeys {
    /// `None` if no key is durable.
    pub(crate) fn from_config(config: &CacheProxyConfig) -> Option<DurableKeys> {
        let databases = config.durable_databases.clone().unwrap_or_default();
        let tenants = config.durable_tenants.clone().unwrap_or_default();
        let is_any = config.namespaces.iter().any(|namespace| namespace.durable) || databases.len() + tenants.len() > 0;
        is_any.then(|| DurableKeys { databases, tenants, is_stalled: Arc::default() })
    }

    /// The databases of a tenant whose keys are all durable.
    pub(crate) fn databases(&self, tenant: &TenantName) -> Vec<usize> {
        let is_listed = self.tenants.iter().any(|name| name == tenant.as_str());
        if is_listed { (0..DATABASES).collect() } else { self.databases.iter().copied().map(usize::from).collect() }
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.is_stalled.load(Ordering::Relaxed)
    }
}

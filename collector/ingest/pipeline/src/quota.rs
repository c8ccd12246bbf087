//! How much a tenant may send: one token bucket for bytes and one for records.
//!
//! A quota protects tenants from each other; the process is protected by the memory budget and the budget of the log.
//! So only incoming requests are charged, never a replay, and never tenant `_self`: a collector that refuses all
//! senders must still be able to report that.
//!
//! Always true:
//! - a request takes from both buckets or from neither;
//! - time is passed in, and refills are computed without rounding;
//! - buckets live in memory and start full, so a restart cancels a tenant's debt.
//!
//! Start at [`Quotas::take`].

use crate::tenant_directory::TenantDirectory;
use basics::{Allowance, TenantId, TenantName, TokenBucket};
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// What one tenant may send; a missing allowance means no limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Quota {
    /// Bytes of request bodies after decompression.
    pub bytes: Option<Allowance>,
    /// Records, those that are rejected included.
    pub records: Option<Allowance>,
}

/// The quotas of all tenants. `Default` sets no limits.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct QuotaSettings {
    /// The quota of each tenant that is not named below; they do not share it.
    pub each_tenant: Quota,
    /// For these tenants, in place of the one above.
    pub tenants: BTreeMap<TenantName, Quota>,
}

/// Which of its allowances a tenant has used up, and for how long.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the tenant's quota of {per_second} {unit} per second is exceeded; try again after the retry delay")]
pub struct OverQuota {
    unit: &'static str,
    per_second: u64,
    wait: Duration,
}

impl OverQuota {
    /// The time until the same request would be accepted, if the tenant sends nothing else.
    pub fn wait(&self) -> Duration {
        self.wait
    }
}

impl QuotaSettings {
    /// The quota of a tenant; a tenant without a name gets `each_tenant`.
    fn for_tenant(&self, name: Option<&TenantName>) -> Quota {
        name.and_then(|name| self.tenants.get(name)).copied().unwrap_or(self.each_tenant)
    }

    fn is_unlimited(&self) -> bool {
        self.each_tenant == Quota::default() && self.tenants.values().all(|quota| *quota == Quota::default())
    }
}

/// What a request is charged for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Cost {
    pub(crate) bytes: u64,
    pub(crate) records: u64,
}

/// The buckets of all tenants that have sent something; at most as many as the directory has names.
pub(crate) struct Quotas {
    settings: QuotaSettings,
    is_unlimited: bool,
    tenants: Arc<TenantDirectory>,
    buckets: Mutex<BTreeMap<TenantId, Buckets>>,
}

impl Quotas {
    pub(crate) fn new(settings: QuotaSettings, tenants: Arc<TenantDirectory>) -> Quotas {
        let is_unlimited = settings.is_unlimited();
        Quotas { settings, is_unlimited, tenants, buckets: Mutex::default() }
    }

    /// Takes the cost of a request from its tenant's buckets, or takes nothing and says when to retry. `now` is
    /// monotonic time.
    pub(crate) fn take(&self, tenant: TenantId, cost: Cost, now: Duration) -> Result<(), OverQuota> {
        if self.is_unlimited || tenant == TenantId::SELF {
            return Ok(());
        }
        if let Some(buckets) = self.lock().get_mut(&tenant) {
            return buckets.take(cost, now);
        }
        // Done outside the lock, so that two locks are never held at once.
        let name = self.tenants.name_for(tenant);
        let full = Buckets::full(self.settings.for_tenant(name.as_ref()), now);
        self.lock().entry(tenant).or_insert(full).take(cost, now)
    }

    /// Refunds the cost of a request that could not be stored after all.
    pub(crate) fn give_back(&self, tenant: TenantId, cost: Cost) {
        if let Some(buckets) = self.lock().get_mut(&tenant) {
            buckets.give_back(cost);
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<TenantId, Buckets>> {
        self.buckets.lock()
    }
}

/// The buckets of one tenant.
struct Buckets {
    bytes: Option<TokenBucket>,
    records: Option<TokenBucket>,
}

impl Buckets {
    fn full(quota: Quota, now: Duration) -> Buckets {
        Buckets {
            bytes: quota.bytes.map(|allowance: Allowance| TokenBucket::full(allowance, now)),
            records: quota.records.map(|allowance: Allowance| TokenBucket::full(allowance, now)),
        }
    }

    fn take(&mut self, cost: Cost, now: Duration) -> Result<(), OverQuota> {
        let mut over: Option<OverQuota> = None;
        for (bucket, unit, cost) in self.charged(cost) {
            bucket.refill(now);
            let wait = bucket.wait_for(cost);
            // The sender must wait for the slower of the two buckets.
            if wait > over.as_ref().map_or(Duration::ZERO, OverQuota::wait) {
                over = Some(OverQuota { unit, per_second: bucket.per_second(), wait });
            }
        }
        if let Some(over) = over {
            return Err(over);
        }
        for (bucket, _, cost) in self.charged(cost) {
            bucket.take(cost);
        }
        Ok(())
    }

    fn give_back(&mut self, cost: Cost) {
        for (bucket, _, cost) in self.charged(cost) {
            bucket.give_back(cost);
        }
    }

    /// Each configured bucket, with its unit and the cost of the request in that unit.
    fn charged(&mut self, cost: Cost) -> impl Iterator<Item = (&mut TokenBucket, &'static str, u64)> {
        let bytes = self.bytes.as_mut().map(|bucket| (bucket, "bytes", cost.bytes));
        let records = self.records.as_mut().map(|bucket| (bucket, "records", cost.records));
        bytes.into_iter().chain(records)
    }
}

#[cfg(test)]
mod tests;

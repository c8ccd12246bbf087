//! Assigns ids to tenants that send for the first time.
//!
//! An id is durable before it is used, so assigning one waits for the disk. One request at a time does so, on a thread
//! that may block. The others wait their turn with a deadline, while requests of known tenants proceed. Ids are never
//! reused, and a credential that may act for any tenant could use them all up, so each credential has an hourly limit.

use crate::error::ReceiveError;
use crate::limits::{NEW_TENANT_WAIT, NEW_TENANTS_PER_HOUR_MAX};
use basics::{TenantId, error_chain};
use parking_lot::Mutex;
use pipeline::TenantDirectory;
use service::Caller;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

const HOUR: Duration = Duration::from_secs(3_600);

/// Assigns the ids.
pub(crate) struct NewTenants {
    turn: Semaphore,
    assigned: Mutex<AssignedIds>,
}

impl NewTenants {
    pub(crate) fn new() -> NewTenants {
        NewTenants { turn: Semaphore::new(1), assigned: Mutex::default() }
    }

    /// Returns the id of the caller's tenant, which had none a moment ago.
    pub(crate) async fn number(&self, tenants: &TenantDirectory, caller: &Caller) -> Result<TenantId, ReceiveError> {
        let Ok(Ok(turn)) = timeout(NEW_TENANT_WAIT, self.turn.acquire()).await else {
            return Err(ReceiveError::NewTenantsWait);
        };
        if let Some(tenant) = tenants.find(&caller.tenant) {
            return Ok(tenant);
        }
        let now = Instant::now();
        if let Err(wait) = self.with_assigned(|assigned| assigned.check(&caller.name, now)) {
            return Err(ReceiveError::TooManyNewTenants { wait });
        }
        let tenant = tokio::task::block_in_place(|| tenants.ensure(&caller.tenant)).map_err(|error| {
            tracing::error!(tenant = %caller.tenant, error = error_chain(&error), "cannot assign an id to a new tenant");
            ReceiveError::Tenant(error)
        })?;
        self.with_assigned(|assigned| assigned.note(&caller.name, now));
        drop(turn);
        Ok(tenant)
    }

    /// The counters stay valid even if another thread panicked while it held the lock.
    fn with_assigned<T>(&self, work: impl FnOnce(&mut AssignedIds) -> T) -> T {
        work(&mut self.assigned.lock())
    }
}

/// How many ids each credential got in its current hour. There are never more entries than assigned ids.
#[derive(Default)]
struct AssignedIds {
    hours: BTreeMap<Arc<str>, Hour>,
}

/// An hour that began with the first new tenant.
struct Hour {
    began: Instant,
    numbers: u32,
}

impl AssignedIds {
    /// Succeeds if the credential may get another id; otherwise returns how long it must wait.
    fn check(&self, credential: &str, now: Instant) -> Result<(), Duration> {
        let Some(hour) = self.hours.get(credential) else { return Ok(()) };
        let passed = now.saturating_duration_since(hour.began);
        if hour.numbers < NEW_TENANTS_PER_HOUR_MAX || passed >= HOUR { Ok(()) } else { Err(HOUR - passed) }
    }

    fn note(&mut self, credential: &Arc<str>, now: Instant) {
        self.hours.retain(|_, hour| now.saturating_duration_since(hour.began) < HOUR);
        self.hours.entry(credential.clone()).or_insert(Hour { began: now, numbers: 0 }).numbers += 1;
    }
}

#[cfg(test)]
impl NewTenants {
    /// Marks the credential as having reached its limit.
    pub(crate) fn use_up(&self, credential: &Arc<str>) {
        let now = Instant::now();
        self.with_assigned(|assigned| {
            for _ in 0..NEW_TENANTS_PER_HOUR_MAX {
                assigned.note(credential, now);
            }
        });
    }
}

#[cfg(test)]
mod tests;

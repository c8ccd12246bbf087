//! Tells the queues that Spring creates by itself from those that a program creates on purpose.
//!
//! Spring Cloud AWS creates every queue whose look-up fails, also one that it only sends to. If that created a subscription, a topic whose
//! consumers have named queues would also fill one that is never read.

use crate::limits::{SQS_MISS_AGE_MAX, SQS_MISSES_MAX};
use basics::TenantName;
use parking_lot::Mutex;
use queue_engine::Name;
use std::collections::VecDeque;
use std::time::Duration;

/// The topics that Spring has recently failed to find, each with the time on the monotonic clock.
#[derive(Default)]
pub(crate) struct Misses(Mutex<VecDeque<(TenantName, Name, Duration)>>);

impl Misses {
    pub(super) fn note(&self, tenant: &TenantName, topic: &Name, now: Duration) {
        let mut misses = self.0.lock();
        if misses.len() == SQS_MISSES_MAX {
            misses.pop_front();
        }
        misses.push_back((tenant.clone(), topic.clone(), now));
    }

    /// Removes one recent miss of a topic, and tells whether there was one.
    pub(super) fn take(&self, tenant: &TenantName, topic: &Name, now: Duration) -> bool {
        let mut misses = self.0.lock();
        misses.retain(|(_, _, at)| now < *at + SQS_MISS_AGE_MAX);
        let index = misses.iter().position(|(of_tenant, name, _)| of_tenant == tenant && name == topic);
        index.and_then(|index| misses.remove(index)).is_some()
    }
}

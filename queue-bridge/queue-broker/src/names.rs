//! The names of topics and subscriptions at the broker.
//!
//! Always true: no tenant can name another tenant's topic, or one of ours. Tenants and topics begin with a letter or a digit,
//! and a tenant has no dot.

use basics::TenantName;
use queue_engine::{Name, SubscriptionRef};

/// What all names begin with that the queue-bridge uses for itself.
pub const INTERNAL_PREFIX: &str = "__outrigger.";
/// The most that [`internal`] adds to a name.
pub(crate) const INTERNAL_BYTES_MAX: usize = INTERNAL_PREFIX.len() + "unrouted.".len();

/// `TOPIC` for the default tenant, whose topics native clients share, and `_TENANT.TOPIC` for others.
pub(crate) fn topic(tenant: &TenantName, topic: &Name) -> String {
    if tenant.as_str() == "default" { topic.to_string() } else { format!("_{tenant}.{topic}") }
}

/// `TOPIC.SUBSCRIPTION`.
pub(crate) fn queue(subscription: SubscriptionRef<'_>) -> String {
    format!("{}.{}", topic(subscription.tenant, subscription.topic), subscription.subscription)
}

/// The name of what the queue-bridge keeps for a topic or a queue, such as its `dead` letters.
pub fn internal(purpose: &str, name: &str) -> String {
    format!("{INTERNAL_PREFIX}{purpose}.{name}")
}

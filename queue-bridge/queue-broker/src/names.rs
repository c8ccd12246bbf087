//! The names of topics and subscriptions at the broker.
//!
//! Always true: no tenant can name another tenant's topic, or one of ours. Tenants and topics begin with a letter or a digit,
//! and a tenant has no dot.

use crate::limits::INSTALLATION_BYTES_MAX;
use crate::queue::Queue;
use basics::TenantName;
use queue_engine::{Name, QueueError, SubscriptionRef};
use std::str::FromStr;

/// What the internal names of all installations begin with.
pub const INTERNAL_STEM: &str = "__outrigger";
/// The prefix of the default installation. The catalogue of every installation uses it for the delay steps.
pub(crate) const DEFAULT_PREFIX: &str = "__outrigger.";

/// The replicas that share a catalogue. No installation's prefix begins with that of another, so permissions on a prefix
/// separate them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Installation {
    prefix: String,
}

impl Default for Installation {
    fn default() -> Installation {
        Installation { prefix: DEFAULT_PREFIX.to_owned() }
    }
}

impl FromStr for Installation {
    type Err = QueueError;

    fn from_str(name: &str) -> Result<Installation, QueueError> {
        let has_valid_bytes = name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
        if !has_valid_bytes || !(1..=INSTALLATION_BYTES_MAX).contains(&name.len()) {
            return Err(QueueError::Invalid(format!(
                "the name of an installation has 1 to {INSTALLATION_BYTES_MAX} lower-case letters, digits and hyphens"
            )));
        }
        if name == "default" {
            return Ok(Installation::default());
        }
        Ok(Installation { prefix: format!("{INTERNAL_STEM}-{name}.") })
    }
}

impl Installation {
    /// What all its internal names begin with: `__outrigger-NAME.`, or `__outrigger.` for the name `default`.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// The name of something that it has only one of, such as its `catalogue`.
    pub fn singleton(&self, purpose: &str) -> String {
        format!("{}{purpose}", self.prefix)
    }

    /// The name of what it keeps for a topic or a queue, such as the `dead` letters.
    pub fn internal(&self, purpose: &str, name: &str) -> String {
        format!("{}{purpose}.{name}", self.prefix)
    }

    /// The name at the broker of a delay step; `None` if `queue` is the name of a subscription.
    pub fn delay_step(&self, queue: &str) -> Option<String> {
        queue.strip_prefix(DEFAULT_PREFIX).map(|step| self.singleton(step))
    }

    /// The name of the RabbitMQ queue or the Kafka group.
    pub fn source(&self, queue: &Queue) -> String {
        if let Some(name) = queue.source.clone().or_else(|| self.delay_step(&queue.name)) {
            return name;
        }
        if self.prefix == DEFAULT_PREFIX { queue.name.clone() } else { self.internal("sub", &queue.name) }
    }

    /// The most that [`Installation::internal`] adds to a name.
    pub(crate) fn added_bytes_max(&self) -> usize {
        self.prefix.len() + "unrouted.".len()
    }
}

/// `TOPIC` for the default tenant, whose topics native clients share, and `_TENANT.TOPIC` for others.
pub(crate) fn topic(tenant: &TenantName, topic: &Name) -> String {
    if tenant.as_str() == "default" { topic.to_string() } else { format!("_{tenant}.{topic}") }
}

/// `TOPIC.SUBSCRIPTION`.
pub(crate) fn queue(subscription: SubscriptionRef<'_>) -> String {
    format!("{}.{}", topic(subscription.tenant, subscription.topic), subscription.subscription)
}

/// Fails unless a tenant may name this group or queue. Naming a queue gives access to its messages.
pub(crate) fn check_source(tenant: &TenantName, source: &str) -> Result<(), QueueError> {
    if tenant.as_str() != "default" {
        if source.starts_with(&format!("_{tenant}.")) {
            return Ok(());
        }
        return Err(QueueError::Invalid(format!("this tenant's groups and queues must begin with `_{tenant}.`")));
    }
    if source.starts_with('_') {
        return Err(QueueError::Invalid("groups and queues that begin with `_` are reserved".to_owned()));
    }
    Ok(())
}

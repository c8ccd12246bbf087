//! Refuses what the backend lacks, and what a broker of `queue.portable_to` lacks.
//!
//! Start at [`Portability::require`].

use crate::api_error::ApiError;
use crate::config::{BrokerName, QueueBridgeConfig};
use basics::ErrorClass;
use queue_backend::{BackendKind, Capability};
use queue_engine::{SubscriptionRef, TopicPosition};

/// What a tenant, a topic and a subscription may have together on any broker, with the longest name of an installation.
const NAME_BYTES_MAX: usize = 180;

/// The backends that a request must work on.
pub(crate) struct Portability {
    backend: BackendKind,
    brokers: Vec<BackendKind>,
}

impl Portability {
    pub(crate) fn new(config: &QueueBridgeConfig) -> Portability {
        let kind = |name: &BrokerName| match name {
            BrokerName::RabbitMq => BackendKind::RabbitMq,
            BrokerName::Kafka => BackendKind::Kafka,
        };
        Portability { backend: config.backend.kind(), brokers: config.portable_to.iter().map(kind).collect() }
    }

    /// Fails unless all of them have a capability.
    pub(crate) fn require(&self, capability: Capability) -> Result<(), ApiError> {
        if !self.backend.supports(capability) {
            return Err(self.backend.unsupported(capability).into());
        }
        match self.brokers.iter().find(|broker| !broker.supports(capability)) {
            Some(broker) => Err(not_portable(&broker.unsupported(capability).to_string())),
            None => Ok(()),
        }
    }

    /// Fails unless all of them can move a subscription there.
    pub(crate) fn require_position(&self, position: TopicPosition) -> Result<(), ApiError> {
        self.require(Capability::Seeking)?;
        match position {
            TopicPosition::Sequence(_) => self.require(Capability::SequencePositions),
            TopicPosition::Earliest | TopicPosition::Latest | TopicPosition::Time(_) => Ok(()),
        }
    }

    /// Fails if a broker of `queue.portable_to` would refuse the names of a new subscription.
    pub(crate) fn require_names(&self, of: SubscriptionRef<'_>) -> Result<(), ApiError> {
        let names = [of.tenant.as_str(), of.topic.as_str(), of.subscription.as_str()];
        if !self.brokers.is_empty() && names.concat().len() > NAME_BYTES_MAX {
            return Err(not_portable(&format!(
                "tenant, topic and subscription may have {NAME_BYTES_MAX} characters together"
            )));
        }
        if self.brokers.contains(&BackendKind::RabbitMq) && of.topic.as_str().split('.').next() == Some("amq") {
            return Err(not_portable("RabbitMQ reserves the names that begin with amq"));
        }
        Ok(())
    }

    /// Tells whether the backend would give a further subscription earlier messages, which another one of them would not.
    pub(crate) fn withholds_earlier_messages(&self) -> bool {
        self.backend.supports(Capability::EarlierMessages) && self.require(Capability::EarlierMessages).is_err()
    }
}

fn not_portable(reason: &str) -> ApiError {
    ApiError::new(ErrorClass::Invalid, "not_supported", format!("{reason} (refused because of queue.portable_to)"))
}

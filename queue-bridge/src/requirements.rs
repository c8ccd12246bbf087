//! Lists and verifies what the queue-bridge needs at a broker, for the command line. No queue-bridge has to run.
//!
//! Start at [`Requirements::new`].

pub use queue_broker::{Check, Severity, Workload};

use crate::config::{BrokerAddress, QueueBridgeConfig};
use crate::error::QueueBridgeError;
use basics::TenantName;
use queue_broker::{BrokerContext, read_workload};
use queue_engine::{QueueError, SubscriptionRef};
use service::SystemClock;
use std::sync::Arc;

/// The configured broker and installation.
pub struct Requirements {
    address: BrokerAddress,
    context: BrokerContext,
}

impl Requirements {
    /// Returns `None` for the embedded queue.
    ///
    /// # Errors
    /// When `queue.backend` is invalid.
    pub fn new(config: &QueueBridgeConfig) -> Result<Option<Requirements>, QueueBridgeError> {
        let address = config.backend.broker().map_err(QueueBridgeError::Backend)?;
        let context = config.backend.context(Arc::new(SystemClock::new())).map_err(QueueBridgeError::Backend)?;
        Ok(address.map(|address| Requirements { address, context }))
    }

    /// Writes the shell commands with which the broker's administrators prepare it for a workload.
    pub fn commands(&self, workload: &Workload) -> String {
        match &self.address {
            BrokerAddress::RabbitMq(endpoints) => queue_rabbitmq::setup_commands(endpoints, &self.context, workload),
            BrokerAddress::Kafka(settings) => queue_kafka::setup_commands(settings, &self.context, workload),
        }
    }

    /// Verifies a planned workload, or else the topics and subscriptions that the installation has.
    ///
    /// # Errors
    /// When the broker's client cannot be created. A broker that is unreachable or refuses gives a failed check.
    pub async fn verify(self, planned: Option<Workload>) -> Result<Vec<Check>, QueueBridgeError> {
        let broker = self.address.connect(self.context).map_err(QueueBridgeError::Backend)?;
        let checks = match read_workload(broker.as_ref()).await {
            Ok(current) => broker.verify(&planned.unwrap_or(current)).await,
            Err(error) => vec![Check::new("reading the catalogue".to_owned(), Severity::Failure, Err(error))],
        };
        broker.close().await;
        Ok(checks)
    }
}

/// Parses the names of topics, and of subscriptions in the form `TOPIC/SUBSCRIPTION` or `TOPIC/SUBSCRIPTION=SOURCE`. A topic
/// of another tenant than the default one is `TENANT:TOPIC`.
///
/// # Errors
/// Naming the first that is malformed.
pub fn parse_workload(published: &[String], subscribed: &[String]) -> Result<Workload, QueueError> {
    let mut workload = Workload::default();
    for text in published {
        let (tenant, topic) = split_tenant(text)?;
        workload.add_publisher(&tenant, &topic.parse()?);
    }
    for text in subscribed {
        let Some((topic, rest)) = text.split_once('/') else {
            return Err(QueueError::Invalid(format!("{text:?} is not TOPIC/SUBSCRIPTION, such as orders/billing")));
        };
        let (tenant, topic) = split_tenant(topic)?;
        let (name, source) = rest.split_once('=').map_or((rest, None), |(name, source)| (name, Some(source)));
        let subscription = SubscriptionRef { tenant: &tenant, topic: &topic.parse()?, subscription: &name.parse()? };
        workload.add_subscription(subscription, source)?;
    }
    Ok(workload)
}

pub(crate) fn split_tenant(text: &str) -> Result<(TenantName, &str), QueueError> {
    let Some((tenant, topic)) = text.split_once(':') else { return Ok((TenantName::default_tenant(), text)) };
    let tenant = tenant.parse::<TenantName>().map_err(|error| QueueError::Invalid(error.to_string()))?;
    Ok((tenant, topic))
}

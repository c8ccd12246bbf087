//! The section `queue.rabbitmq` of the configuration file.

use super::loops;
use crate::connection::Endpoints;
use basics::TenantName;
use queue_engine::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::Check;

/// Longest name of a queue that is read: AMQP allows 255 bytes, and the name of its `.refused` queue takes eight more.
const QUEUE_NAME_MAX: usize = 247;

/// Imports from RabbitMQ into the embedded queue, and exports from it to RabbitMQ.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoutesConfig {
    /// The broker's URL, such as amqp://user:${env:PASSWORD}@rabbitmq.example:5672/%2f or amqps://... Needed for routes.
    pub url: String,
    /// RabbitMQ queues to move into topics. Missing queues are created.
    pub import: Vec<ImportConfig>,
    /// Topics to forward to RabbitMQ. While the broker is unreachable, messages wait in the topic.
    pub export: Vec<ExportConfig>,
}

/// A RabbitMQ queue that is moved into a topic.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportConfig {
    /// The queue to consume. Messages that can never be accepted are parked in the queue NAME.refused.
    #[schemars(length(min = 1, max = 247))]
    pub queue: String,
    /// The topic to publish the messages to.
    #[schemars(length(min = 1))]
    pub topic: String,
    /// The tenant of the topic.
    #[serde(default = "default_tenant")]
    pub tenant: String,
}

/// A topic that is forwarded to RabbitMQ.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExportConfig {
    /// The topic to forward.
    #[schemars(length(min = 1))]
    pub topic: String,
    /// The tenant of the topic.
    #[serde(default = "default_tenant")]
    pub tenant: String,
    /// The exchange to publish to. Leave it empty for the default exchange, which routes to the queue named by the
    /// routing key.
    #[serde(default)]
    pub exchange: String,
    /// The routing key of forwarded messages. Leave it empty to use the routing key of each message, or else the topic's
    /// name.
    #[schemars(length(max = 255))]
    #[serde(default)]
    pub routing_key: String,
    /// The subscription that tracks what was forwarded.
    #[serde(default = "default_subscription")]
    pub subscription: String,
}

fn default_tenant() -> String {
    "default".to_owned()
}

fn default_subscription() -> String {
    "rabbitmq".to_owned()
}

impl RoutesConfig {
    /// Reports values that conflict.
    pub fn check(&self, check: &mut Check<'_>) {
        let is_unused = self.url.is_empty() && self.import.is_empty() && self.export.is_empty();
        if let (false, Err(error)) = (is_unused, Endpoints::parse(&self.url, None)) {
            let allowed = "amqp://USER:PASSWORD@HOST:5672/%2f or amqps://...";
            check.refuse(&["queue.rabbitmq.url"], format!("RabbitMQ routes require a broker URL: {error}"), allowed);
        }
        if self.export.iter().any(|route| route.exchange.is_empty() && route.routing_key.is_empty()) {
            let allowed = "a routing_key that names a queue, or an exchange";
            check.refuse(&["queue.rabbitmq.export"], "an export has neither an exchange nor a routing key", allowed);
        }
        if self.import.iter().any(|route| !(1..=QUEUE_NAME_MAX).contains(&route.queue.len())) {
            let allowed = "names of 1 to 247 bytes, so that .refused can be appended";
            check.refuse(&["queue.rabbitmq.import"], "the name of a queue is empty or too long", allowed);
        }
        if let Some(ExportConfig { topic, routing_key, .. }) = loops::first_looping(self) {
            let message = format!(
                "these routes form a loop: the topic {topic:?} is forwarded to the queue {routing_key:?}, from which \
                 queue.rabbitmq.import leads back into it"
            );
            check.refuse(&["queue.rabbitmq.export"], message, "one topic to export, and another to import into");
        }
        let import = self.import.iter().map(|route| ("import", &route.topic, &route.tenant, None));
        let export = self.export.iter().map(|route| ("export", &route.topic, &route.tenant, Some(&route.subscription)));
        for (way, topic, tenant, subscription) in import.chain(export) {
            let key = format!("queue.rabbitmq.{way}");
            for name in std::iter::once(topic).chain(subscription) {
                if let Err(error) = name.parse::<Name>() {
                    check.refuse(&[&key], error.to_string(), "names such as orders or shop.orders");
                }
            }
            if let Err(error) = tenant.parse::<TenantName>() {
                check.refuse(&[&key], error.to_string(), "a tenant such as default");
            }
        }
    }
}

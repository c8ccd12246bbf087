//! The section `queue` of the configuration file.

use crate::rabbitmq::loops;
use basics::{GIB, MIB, TenantName};
use queue_engine::{EngineSettings, Name};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigSize, ListenAddress};
use std::path::Path;

pub(crate) const HTTP_KEY: &str = "queue.http.listen";

/// The queue-bridge: a durable message queue with an HTTP API, optionally connected to RabbitMQ.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct QueueBridgeConfig {
    /// The HTTP listener, which serves the API, health checks and metrics.
    pub http: HttpConfig,
    /// Disk space limit for the messages of all topics. At the limit, settled messages kept for replay are deleted
    /// first; then publishes are refused.
    #[schemars(extend("x-least" = "64MiB"))]
    pub storage: ConfigSize,
    /// Memory limit for recent messages that have not yet moved from the write-ahead log to parts. Capped at a quarter
    /// of memory.budget.
    #[schemars(extend("x-least" = "16MiB"))]
    pub memory: ConfigSize,
    /// The write-ahead log, which makes each message durable before it is acknowledged.
    pub wal: WalConfig,
    /// Webhook delivery for push subscriptions.
    pub webhooks: WebhooksConfig,
    /// Routes between topics and RabbitMQ queues or exchanges.
    pub rabbitmq: RabbitMqConfig,
}

/// Routes between topics and RabbitMQ queues or exchanges.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RabbitMqConfig {
    /// The broker's URL, such as amqp://user:${env:PASSWORD}@rabbitmq.example:5672/%2f or amqps://... Needed for routes.
    pub url: String,
    /// RabbitMQ queues to consume into topics. Missing queues are created.
    pub consume: Vec<ConsumeConfig>,
    /// Topics to forward to RabbitMQ. While the broker is unreachable, messages wait in the topic.
    pub publish: Vec<PublishConfig>,
}

/// A RabbitMQ queue that is consumed into a topic.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConsumeConfig {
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
pub struct PublishConfig {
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
    /// The routing key of forwarded messages.
    #[schemars(length(min = 1, max = 255))]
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

/// Webhook delivery for push subscriptions.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WebhooksConfig {
    /// Allow webhooks to private networks and localhost. Any client that can configure a subscription can then reach
    /// every address that this process can.
    pub allow_private: bool,
}

/// The HTTP listener.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HttpConfig {
    /// Address and port to listen on. Port 0 picks a free port.
    pub listen: ListenAddress,
}

/// The write-ahead log of the queue.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WalConfig {
    /// Disk space limit. Publishes are refused with a retry hint when three quarters are used; the rest is reserved for
    /// settling.
    #[schemars(extend("x-least" = "256MiB"))]
    pub budget: ConfigSize,
}

/// Longest name of a queue that is read: AMQP allows 255 bytes, and the name of its `.refused` queue takes eight more.
const QUEUE_NAME_MAX: usize = 247;

/// Length of a log segment. Two are preallocated, so short segments keep start-up cheap.
const SEGMENT_BYTES: u64 = 8 * MIB;

impl Default for QueueBridgeConfig {
    fn default() -> Self {
        QueueBridgeConfig {
            http: HttpConfig::default(),
            storage: ConfigSize(16 * GIB),
            memory: ConfigSize(256 * MIB),
            wal: WalConfig::default(),
            webhooks: WebhooksConfig::default(),
            rabbitmq: RabbitMqConfig::default(),
        }
    }
}

impl Default for HttpConfig {
    fn default() -> Self {
        HttpConfig { listen: ListenAddress::new("127.0.0.1", 7072) }
    }
}

impl Default for WalConfig {
    fn default() -> Self {
        WalConfig { budget: ConfigSize(2 * GIB) }
    }
}

impl QueueBridgeConfig {
    /// Reports values that conflict.
    pub fn check(&self, check: &mut Check<'_>) {
        let routes = &self.rabbitmq;
        let is_amqp = ["amqp://", "amqps://"].iter().any(|scheme| routes.url.starts_with(scheme));
        let is_unused = routes.url.is_empty() && routes.consume.is_empty() && routes.publish.is_empty();
        if !is_amqp && !is_unused {
            let allowed = "amqp://USER:PASSWORD@HOST:5672/%2f or amqps://...";
            check.refuse(&["queue.rabbitmq.url"], "RabbitMQ routes require a broker URL", allowed);
        }
        if routes.consume.iter().any(|route| !(1..=QUEUE_NAME_MAX).contains(&route.queue.len())) {
            let allowed = "names of 1 to 247 bytes, so that .refused can be appended";
            check.refuse(&["queue.rabbitmq.consume"], "the name of a queue is empty or too long", allowed);
        }
        if let Some(PublishConfig { topic, routing_key, .. }) = loops::first_looping(routes) {
            let message = format!(
                "these routes form a loop: the topic {topic:?} is forwarded to the queue {routing_key:?}, from which \
                 queue.rabbitmq.consume leads back into it"
            );
            check.refuse(&["queue.rabbitmq.publish"], message, "one topic to publish to, and another to consume from");
        }
        let consume = routes.consume.iter().map(|route| ("consume", &route.topic, &route.tenant, None));
        let publish =
            routes.publish.iter().map(|route| ("publish", &route.topic, &route.tenant, Some(&route.subscription)));
        for (way, topic, tenant, subscription) in consume.chain(publish) {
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

    /// The listen addresses, each with its configuration key.
    pub fn listeners(&self) -> Vec<(&'static str, &ListenAddress)> {
        vec![(HTTP_KEY, &self.http.listen)]
    }

    /// The engine's settings, in a directory and within a memory budget.
    pub(crate) fn engine(&self, dir: &Path, budget_bytes: u64) -> EngineSettings {
        let mut settings = EngineSettings::new(dir);
        settings.storage_bytes_max = self.storage.0;
        settings.recent_bytes_max = self.memory.0.min(budget_bytes / 4);
        settings.table_bytes_max = settings.table_bytes_max.min(budget_bytes / 8);
        settings.wal.segment_bytes = SEGMENT_BYTES;
        settings.wal.budget_bytes = self.wal.budget.0;
        settings
    }
}

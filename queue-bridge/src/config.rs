//! The section `queue` of the configuration file.

mod backend;
mod services;

pub(crate) use backend::{BackendConfig, BrokerAddress, REPLICAS_KEY};
pub(crate) use services::ServiceConfig;

use basics::{GIB, MIB};
use queue_engine::EngineSettings;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigSize, ListenAddress};
use std::path::{Path, PathBuf};

pub(crate) const HTTP_KEY: &str = "queue.http.listen";

/// The queue-bridge: a message queue with an HTTP API, either embedded or on RabbitMQ or Kafka.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct QueueBridgeConfig {
    /// A RabbitMQ or Kafka cluster that holds the messages, instead of the embedded queue.
    pub backend: BackendConfig,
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
    /// Brokers that your services must also work on. Whatever one of them lacks is refused with every backend.
    pub portable_to: Vec<BrokerName>,
    /// The topics that each service may publish to, consume from and administer. Services that are not listed are unrestricted,
    /// unless an entry has the name `*`.
    #[schemars(length(max = 1_024))]
    pub services: Vec<ServiceConfig>,
    /// A YAML file with topics and subscriptions. Each start creates them, and applies their settings.
    pub topics_file: Option<PathBuf>,
    /// The write-ahead log, which makes each message durable before it is acknowledged.
    pub wal: WalConfig,
    /// Webhook delivery for push subscriptions.
    pub webhooks: WebhooksConfig,
}

/// A broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum BrokerName {
    /// RabbitMQ.
    RabbitMq,
    /// Kafka.
    Kafka,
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

/// Length of a log segment. Two are preallocated, so short segments keep start-up cheap.
const SEGMENT_BYTES: u64 = 8 * MIB;

impl Default for QueueBridgeConfig {
    fn default() -> Self {
        QueueBridgeConfig {
            backend: BackendConfig::default(),
            http: HttpConfig::default(),
            storage: ConfigSize(16 * GIB),
            memory: ConfigSize(256 * MIB),
            portable_to: Vec::new(),
            services: Vec::new(),
            topics_file: None,
            wal: WalConfig::default(),
            webhooks: WebhooksConfig::default(),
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
        self.backend.check(check);
        services::check(&self.services, check);
    }

    /// The listen addresses, each with its configuration key.
    pub fn listeners(&self) -> Vec<(&'static str, &ListenAddress)> {
        let replicas = if self.backend.url.is_some() { self.backend.replicas.listen.as_ref() } else { None };
        [(HTTP_KEY, &self.http.listen)].into_iter().chain(replicas.map(|address| (REPLICAS_KEY, address))).collect()
    }

    /// The host and port of each node of the broker in `queue.backend.url`.
    pub fn broker_nodes(&self) -> Vec<(String, u16)> {
        self.backend.broker().ok().flatten().map(|broker| broker.nodes()).unwrap_or_default()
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

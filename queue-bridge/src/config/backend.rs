//! The section `queue.backend` of the configuration file.

use basics::Clock;
use queue_backend::BackendKind;
use queue_broker::{Broker, BrokerContext, Installation, Losses};
use queue_kafka::KafkaSettings;
use queue_rabbitmq::{Endpoints, RabbitMq};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ListenAddress};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

const URL_KEY: &str = "queue.backend.url";
pub(crate) const REPLICAS_KEY: &str = "queue.backend.replicas.listen";

/// A RabbitMQ or Kafka cluster that holds the messages.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BackendConfig {
    /// The broker: amqp://[user:password@]host[:port][/vhost], amqps:// for TLS, or kafka://[user:password@]host[:port].
    /// Separate the hosts of a cluster with commas.
    pub url: Option<String>,
    /// PEM file with CA certificates to trust. With Kafka, it turns TLS on.
    pub ca_file: Option<PathBuf>,
    /// A name that separates these replicas from other installations on the same broker: lower-case letters, digits and
    /// hyphens. Subscriptions, dead letters and delayed messages belong to the name, so choose it before the first start.
    pub installation: Option<String>,
    /// Create a missing topic or subscription at its first publish or pull. If false, those get 404, and only queue.topics_file
    /// and PUT create them.
    pub auto_create: bool,
    /// How many unsettled messages of one subscription are fetched from the broker, unless its max_in_flight is higher.
    /// Use the same value on all replicas.
    #[schemars(range(min = 1, max = 20_000))]
    pub prefetch: u16,
    /// Store publishes on the local disk first, and answer 202. They then succeed while the broker is down, but the
    /// queue-bridge needs a volume.
    pub spool: bool,
    /// Settings for Kafka.
    pub kafka: KafkaConfig,
    /// How the replicas of the queue-bridge reach each other.
    pub replicas: ReplicasConfig,
}

/// Settings for Kafka.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct KafkaConfig {
    /// Partitions of a topic that the queue-bridge creates. Defaults to the broker's num.partitions.
    #[schemars(range(min = 1, max = 1_000))]
    pub partitions: Option<u16>,
    /// Replicas of a topic that the queue-bridge creates. Defaults to three, or fewer in a smaller cluster.
    #[schemars(range(min = 1, max = 100))]
    pub replication_factor: Option<u16>,
    /// Properties of librdkafka, such as `{ security.protocol: sasl_ssl, sasl.mechanism: PLAIN }`.
    pub properties: BTreeMap<String, String>,
}

/// How the replicas of the queue-bridge reach each other. They find each other through the broker.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ReplicasConfig {
    /// Address and port to listen on. Defaults to a free port at the address of queue.http.listen.
    pub listen: Option<ListenAddress>,
    /// The host name or IP address at which other replicas reach this one. Defaults to the address of the listener, or to the
    /// one that leads to the broker.
    #[schemars(length(min = 1))]
    pub advertise: Option<String>,
}

/// The checked address of a broker.
pub(crate) enum BrokerAddress {
    RabbitMq(Endpoints),
    Kafka(KafkaSettings),
}

impl BrokerAddress {
    /// The user at the broker; empty without one.
    pub(crate) fn user(&self) -> &str {
        match self {
            BrokerAddress::RabbitMq(endpoints) => endpoints.user(),
            BrokerAddress::Kafka(settings) => settings.user().unwrap_or_default(),
        }
    }

    /// Creates the client, which connects in the background or at its first call.
    pub(crate) fn connect(self, context: BrokerContext) -> Result<Arc<dyn Broker>, String> {
        match self {
            BrokerAddress::RabbitMq(endpoints) => Ok(Arc::new(RabbitMq::new(endpoints, context))),
            BrokerAddress::Kafka(settings) => settings.connect(context).map_err(|error| error.to_string()),
        }
    }

    /// The host and port of each node.
    pub(crate) fn nodes(&self) -> Vec<(String, u16)> {
        match self {
            BrokerAddress::RabbitMq(endpoints) => endpoints.addresses(),
            BrokerAddress::Kafka(settings) => settings.addresses(),
        }
    }
}

impl Default for BackendConfig {
    fn default() -> Self {
        let (kafka, replicas) = Default::default();
        BackendConfig {
            url: None,
            ca_file: None,
            installation: None,
            auto_create: true,
            prefetch: 1_000,
            spool: false,
            kafka,
            replicas,
        }
    }
}

impl BackendConfig {
    /// The broker; `None` for the embedded queue.
    pub(crate) fn broker(&self) -> Result<Option<BrokerAddress>, String> {
        let Some(url) = &self.url else { return Ok(None) };
        match url.split_once("://").map(|(scheme, _)| scheme) {
            Some("amqp") if self.ca_file.is_some() => Err("a ca_file needs an amqps:// URL".to_owned()),
            Some("amqp" | "amqps") => {
                let authorities = self.ca_file.as_ref().map(std::fs::read_to_string).transpose();
                let authorities = authorities.map_err(|error| format!("cannot read the ca_file: {error}"))?;
                let endpoints = Endpoints::parse(url, authorities).map_err(|error| error.to_string())?;
                Ok(Some(BrokerAddress::RabbitMq(endpoints)))
            }
            Some("kafka") => {
                let mut settings = KafkaSettings::parse(url, self.ca_file.as_deref(), &self.kafka.properties)
                    .map_err(|error| error.to_string())?;
                settings.partitions = self.kafka.partitions;
                settings.replication_factor = self.kafka.replication_factor;
                settings.check().map_err(|error| error.to_string())?;
                Ok(Some(BrokerAddress::Kafka(settings)))
            }
            _ => Err("the URL names no broker that the queue-bridge supports".to_owned()),
        }
    }

    /// The backend that the URL names.
    pub(crate) fn kind(&self) -> BackendKind {
        match &self.url {
            None => BackendKind::Embedded,
            Some(url) if url.starts_with("kafka:") => BackendKind::Kafka,
            Some(_) => BackendKind::RabbitMq,
        }
    }

    pub(crate) fn context(&self, clock: Arc<dyn Clock>) -> Result<BrokerContext, String> {
        Ok(BrokerContext {
            installation: self.installation()?,
            creates_on_use: self.auto_create,
            losses: Losses::new(clock),
        })
    }

    fn installation(&self) -> Result<Installation, String> {
        let name = self.installation.as_deref().unwrap_or("default");
        name.parse::<Installation>().map_err(|error| error.to_string())
    }

    pub(super) fn check(&self, check: &mut Check<'_>) {
        if let Err(error) = self.installation() {
            check.refuse(&["queue.backend.installation"], error, "a name such as shop-prod");
        }
        if let Some(file) = &self.ca_file {
            check.require_readable("queue.backend.ca_file", file);
        }
        match self.broker() {
            Err(_) if check.is_invalid("queue.backend.ca_file") => {}
            Err(error) => {
                check.refuse(&[URL_KEY], error, "amqp://USER:PASSWORD@HOST:5672, amqps://... or kafka://HOST:9092")
            }
            Ok(None) if self.spool => {
                check.refuse(&["queue.backend.spool"], "a spool needs a broker", "a queue.backend.url beside it")
            }
            Ok(Some(BrokerAddress::RabbitMq(_))) if self.kafka != KafkaConfig::default() => {
                check.refuse(
                    &["queue.backend.kafka"],
                    "these settings do not apply to RabbitMQ",
                    "a kafka:// URL beside them",
                );
            }
            Ok(_) => {}
        }
    }
}

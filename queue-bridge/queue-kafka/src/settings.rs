//! How to reach a cluster: its URL, and properties of librdkafka.

use percent_encoding::percent_decode_str;
use queue_broker::{Broker, BrokerContext};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

const DEFAULT_PORT: u16 = 9092;
/// Properties on which the guarantees rest, so they cannot be set.
const FIXED_PROPERTIES: [&str; 12] = [
    "acks",
    "allow.auto.create.topics",
    "auto.offset.reset",
    "bootstrap.servers",
    "enable.auto.commit",
    "enable.auto.offset.store",
    "enable.idempotence",
    "enable.partition.eof",
    "group.id",
    "partition.assignment.strategy",
    "request.required.acks",
    "transactional.id",
];

/// The checked settings for a cluster.
#[derive(Clone)]
pub struct KafkaSettings {
    brokers: Vec<(String, u16)>,
    pub(crate) properties: BTreeMap<String, String>,
    /// Of the topics that the queue-bridge creates for publishers; `None` for the broker's `num.partitions`.
    pub partitions: Option<u16>,
    /// Of all topics that it creates; `None` for three, or as many as the cluster has brokers.
    pub replication_factor: Option<u16>,
}

/// Why the settings cannot be used. No message quotes a password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SettingsError {
    /// The URL has another scheme.
    #[error("the URL does not begin with kafka://")]
    Scheme,
    /// The address of a broker is malformed.
    #[error("the URL must list brokers as HOST:PORT, without a path or a query")]
    Brokers,
    /// SASL needs both.
    #[error("the URL has a user without a password")]
    NoPassword,
    /// The operator may not change this property.
    #[error("the property {0} is set by the queue-bridge")]
    FixedProperty(&'static str),
    /// librdkafka refuses the properties, for this reason.
    #[error("{0}")]
    Client(String),
    /// The feature `client` is off.
    #[error(
        "this build has no Kafka client; use a release or the image, or build with `cargo build --release --features kafka`"
    )]
    NoClient,
}

impl KafkaSettings {
    /// Reads `kafka://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]…]`. A `ca_file` implies TLS, and a user implies SASL with
    /// SCRAM-SHA-512, unless `properties` say otherwise.
    ///
    /// # Errors
    /// What is wrong with the URL or a property, without a password.
    pub fn parse(
        url: &str,
        ca_file: Option<&Path>,
        properties: &BTreeMap<String, String>,
    ) -> Result<KafkaSettings, SettingsError> {
        let authority = url.strip_prefix("kafka://").ok_or(SettingsError::Scheme)?.trim_end_matches('/');
        let (user, hosts) = authority.rsplit_once('@').map_or((None, authority), |(user, hosts)| (Some(user), hosts));
        let brokers = hosts.split(',').map(broker).collect::<Option<Vec<_>>>();
        let brokers = brokers.ok_or(SettingsError::Brokers)?;
        if let Some(name) = FIXED_PROPERTIES.into_iter().find(|name| properties.contains_key(*name)) {
            return Err(SettingsError::FixedProperty(name));
        }
        let protocol = match (user.is_some(), ca_file.is_some()) {
            (false, false) => "plaintext",
            (false, true) => "ssl",
            (true, false) => "sasl_plaintext",
            (true, true) => "sasl_ssl",
        };
        let servers = Vec::from_iter(brokers.iter().map(|(host, port)| format!("{host}:{port}"))).join(",");
        let mut all = vec![("bootstrap.servers", servers), ("security.protocol", protocol.to_owned())];
        all.extend(ca_file.map(|path| ("ssl.ca.location", path.display().to_string())));
        if let Some(user) = user {
            let (name, password) = user.split_once(':').ok_or(SettingsError::NoPassword)?;
            all.extend([("sasl.username", decode_credential(name)), ("sasl.password", decode_credential(password))]);
            // librdkafka has two names for this property.
            if !properties.contains_key("sasl.mechanisms") {
                all.push(("sasl.mechanism", "SCRAM-SHA-512".to_owned()));
            }
        }
        let properties =
            all.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(properties.clone()).collect();
        Ok(KafkaSettings { brokers, properties, partitions: None, replication_factor: None })
    }

    /// The host and port of each broker of the URL.
    pub fn addresses(&self) -> Vec<(String, u16)> {
        self.brokers.iter().map(|(host, port)| (host.trim_matches(['[', ']']).to_owned(), *port)).collect()
    }

    /// The user that signs in with SASL.
    pub fn user(&self) -> Option<&str> {
        self.properties.get("sasl.username").map(String::as_str)
    }

    /// Creates the clients, which connect in the background.
    ///
    /// # Errors
    /// When the properties do not go together, or a file that they name cannot be read.
    #[cfg_attr(not(feature = "client"), expect(unused_variables, reason = "only the client needs the context"))]
    pub fn connect(self, context: BrokerContext) -> Result<Arc<dyn Broker>, SettingsError> {
        #[cfg(feature = "client")]
        return Ok(Arc::new(crate::client::Kafka::new(self, context).map_err(SettingsError::Client)?));
        #[cfg(not(feature = "client"))]
        Err(SettingsError::NoClient)
    }

    /// Validates the properties, and that this build has the client.
    ///
    /// # Errors
    /// Naming the first property that librdkafka does not know or accept.
    pub fn check(&self) -> Result<(), SettingsError> {
        #[cfg(feature = "client")]
        return crate::client::check_properties(&self.properties).map_err(SettingsError::Client);
        #[cfg(not(feature = "client"))]
        Err(SettingsError::NoClient)
    }
}

/// Decodes the user name or password of a URL.
fn decode_credential(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

fn broker(address: &str) -> Option<(String, u16)> {
    let (host, port) = match address.rsplit_once(':').filter(|(_, port)| !port.ends_with(']')) {
        Some((host, port)) => (host, port.parse().ok()?),
        None => (address, DEFAULT_PORT),
    };
    (!host.is_empty() && host.chars().all(is_host_char)).then(|| (host.to_owned(), port))
}

/// Accepts the characters of host names and bracketed IPv6 addresses.
fn is_host_char(sign: char) -> bool {
    sign.is_ascii_alphanumeric() || "-._[]:".contains(sign)
}

#[cfg(test)]
mod tests;

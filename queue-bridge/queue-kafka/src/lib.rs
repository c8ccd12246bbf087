//! Kafka as the queue-bridge's backend, by rdkafka: a topic is a topic, and a subscription is an ordinary consumer group.
//!
//! The client is behind the feature `client`, because it compiles librdkafka. Without it the crate only reads settings.
//!
//! Always true: a group's committed offset never passes a message that is not settled.
//!
//! Start at [`KafkaSettings::connect`].

#[cfg(feature = "client")]
mod client;
mod layout;
#[cfg(any(feature = "client", test))]
mod progress;
mod settings;
mod setup;
#[cfg(any(feature = "client", test))]
mod shares;

pub use settings::{KafkaSettings, SettingsError};
pub use setup::setup_commands;
// rdkafka turns on this crate's default features. With them in every build, the feature `kafka` changes only the queue-bridge,
// and switching it does not recompile the collector.
use zstd_sys as _;

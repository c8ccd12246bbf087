//! The queue's API on top of a message broker, for everything that RabbitMQ and Kafka do alike.
//!
//! The broker holds all state: messages, dead letters, delayed messages ([`delays`]), the definitions of topics and
//! subscriptions ([`catalogue`]), and the list of replicas ([`replicas`]). One replica at a time owns a subscription. It
//! consumes from the broker in a [`Session`], and keeps leases and ordering keys in memory.
//!
//! Always true:
//! - a message is acknowledged at the broker only after it was settled, filtered out or expired, or after the broker has
//!   confirmed its copy as a retry or a dead letter;
//! - ownership only routes requests. If two replicas both believe that they own a subscription, the broker still gives
//!   each message to one of them.
//!
//! docs/formats/queue-broker.md lists the names, headers and records. Start at [`BrokerBackend::start`]; a broker implements
//! [`Broker`].

mod backend;
mod broker;
mod catalogue;
mod delays;
mod envelope;
mod leases;
pub mod limits;
mod losses;
pub mod names;
mod queue;
mod replicas;
mod requirements;
mod session;
mod spool;
mod topic_ids;
mod window;

pub use backend::{BrokerBackend, BrokerSettings, read_workload};
pub use broker::{Broker, BrokerContext, DeadLetterScan, Log, LogReader, LogRecord, OutgoingMessage, QueueCounts};
pub use delays::delay_queues;
pub use envelope::{Envelope, Provenance};
pub use losses::{Loss, LossReason, Losses};
pub use names::Installation;
pub use queue::{Destination, Queue, ReceivedMessage};
pub use requirements::{Check, Severity, Workload, shell_quoted};
pub use session::Session;
pub use spool::{SPOOL, Spool};
pub use topic_ids::TopicIds;

#[cfg(test)]
mod tests;

//! The queue-bridge: one address for the messages of every service.
//!
//! A `queue_backend::QueueBackend` holds the messages. Here are the HTTP API, SQS's protocol, webhooks, the calls between replicas, and what
//! operators see.
//!
//! Start at [`QueueBridge::prepare`] for start-up, at `routes` for the API.

mod access;
mod api_error;
mod api_state;
pub mod api_types;
mod app;
mod backend_metrics;
mod backends;
mod backlog;
mod body;
mod bounded_json;
mod cloud_events;
mod config;
mod consumer_list;
mod consumers;
mod dead_letters;
mod declarations;
mod error;
mod filter_json;
mod left_behind;
mod lifecycle;
mod limits;
mod message_json;
mod metrics;
mod operations;
mod outage;
mod portability;
mod preflight;
mod publish;
mod pull;
mod push;
mod replica_listener;
mod replicas;
pub mod requirements;
mod responses;
mod routes;
mod settle;
mod sqs;
mod subscribing;
mod subscription_json;
mod subscriptions;
mod target;
mod tenant_shares;
mod topics;
mod waiters;
mod webhook;
mod webhook_address;
mod webhook_clients;

pub use config::QueueBridgeConfig;
pub use error::QueueBridgeError;
pub use lifecycle::{Addresses, PreparedBridge, QueueBridge};
pub use metrics::Metric;
pub use preflight::preflight;
pub use routes::openapi_document;
#[cfg(any(test, feature = "fuzz"))]
pub use sqs::fuzz;
/// Copies the write-ahead log of this service while it runs, for a backup.
pub use wal::copy as copy_wal;

#[cfg(test)]
mod tests;

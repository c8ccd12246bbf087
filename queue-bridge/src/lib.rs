//! The queue-bridge: one address for the messages of every service.
//!
//! A `queue_backend::QueueBackend` holds the messages. Here are the HTTP API, webhooks, the calls between replicas, and what
//! operators see.
//!
//! Start at [`QueueBridge::prepare`] for start-up, at `routes` for the API.

mod api_error;
pub mod api_types;
mod app;
mod backends;
mod backlog;
mod body;
mod bounded_json;
mod cloud_events;
mod config;
mod consumers;
mod dead_letters;
mod error;
mod lifecycle;
mod limits;
mod message_json;
mod metrics;
mod outage;
mod publish;
mod pull;
mod push;
mod replicas;
mod responses;
mod routes;
mod settle;
mod subscriptions;
mod tenant_shares;
mod topics;
mod webhook;
mod webhook_address;
mod webhook_clients;

pub use config::QueueBridgeConfig;
pub use error::QueueBridgeError;
pub use lifecycle::{Addresses, Prepared, QueueBridge};
pub use metrics::Metric;
pub use routes::openapi_document;
/// Copies the write-ahead log of this service while it runs, for a backup.
pub use wal::copy as copy_wal;

#[cfg(test)]
mod tests;

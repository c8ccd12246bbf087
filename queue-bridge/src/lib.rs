//! The queue-bridge: one address for the messages of every service.
//!
//! The queue itself is `queue-engine`. Here are its HTTP API, the threads it needs, and what operators see of it.
//!
//! Start at [`QueueBridge::prepare`] for start-up, at `routes` for the API.

mod api_error;
pub mod api_types;
mod app;
mod body;
mod bounded_json;
mod broker_routes;
pub mod capabilities;
mod cloud_events;
mod config;
mod dead_letters;
mod durable;
mod error;
mod lifecycle;
mod limits;
mod message_json;
mod metrics;
mod outage;
mod publish;
mod pull;
mod push;
mod rabbitmq;
mod responses;
mod routes;
mod settle;
mod subscriptions;
mod tenant_shares;
mod threads;
mod topics;
mod trace_headers;
mod traces;
mod waiters;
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

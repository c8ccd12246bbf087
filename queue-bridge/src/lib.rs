//! The front door of the queue house: one address for the messages of every service.
//!
//! The queue itself is `queue-engine`. Here are its HTTP API, the threads it needs, and what operators see of it.
//!
//! Start at [`QueueBridge::prepare`] for the house, at `routes` for the API.

mod answers;
mod api_error;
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
mod front_door;
mod limits;
mod message_json;
mod metrics;
mod openapi;
mod publish;
mod pull;
mod push;
mod rabbitmq;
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
pub use front_door::{Addresses, Prepared, QueueBridge};
pub use metrics::Metric;

#[cfg(test)]
mod tests;

//! The cache service: one address for the cache of every service.
//!
//! A request of a Redis client passes these modules:
//! 1. `listener` accepts the connection.
//! 2. `dispatch` assigns it to a worker thread, and there to `embedded` or, if a backend is configured, to `relay`. Both parse
//!    requests with `request_reader`, check the client's `credentials`, and apply the `rules` of its service.
//! 3. `embedded` runs the command on its tenant's engine (`tenants`), and `durable` logs changes to durable keys.
//! 4. Or `relay` routes the command, and `backend` sends it to Redis or Valkey and collects the reply.
//!
//! `http_api` serves the same keys over HTTP. `cache` holds the state that all connections share.
//!
//! Start at [`CacheProxy::prepare`].

pub mod api_types;
mod backend;
mod cache;
mod charge;
mod command;
mod config;
mod credentials;
mod dispatch;
mod durable;
mod embedded;
mod error;
mod http_api;
mod lifecycle;
mod limits;
mod listener;
mod maintenance;
mod metrics;
mod preflight;
mod relay;
mod request_reader;
mod rules;
mod saved_keys;
mod stream;
mod telemetry;
mod tenants;

pub use config::{CacheProxyConfig, WhenFull};
pub use error::CacheProxyError;
pub use http_api::document as openapi_document;
pub use lifecycle::{Addresses, CacheProxy, PreparedProxy};
pub use metrics::Metric;
pub use preflight::preflight;
pub use saved_keys::SAVED_KEYS_FILE;
/// Copies the write-ahead log of this service while it runs, for a backup.
pub use wal::copy as copy_wal;

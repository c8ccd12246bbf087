//! The cache service: one address for the cache of every service.
//!
//! Redis clients are accepted by `resp_listener` and served by `workers`. Their requests are parsed by `request_reader`, and
//! admitted and prefixed by their `credentials`. For the embedded cache, a `connection` has them answered by a `responder` with
//! its `session`, in turns at the engine of the tenant (`tenants`). For a backend, a `relay` sends them over the connections of
//! `upstream`. `http_api` serves both over HTTP.
//!
//! Start at [`CacheProxy::prepare`].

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
mod relay;
mod request_reader;
mod rules;
mod stream;
mod telemetry;
mod tenants;

pub use config::{CacheProxyConfig, WhenFull};
pub use error::CacheProxyError;
pub use http_api::document as openapi_document;
pub use lifecycle::{Addresses, CacheProxy, Prepared};
pub use metrics::Metric;
/// Copies the write-ahead log of this service while it runs, for a backup.
pub use wal::copy as copy_wal;

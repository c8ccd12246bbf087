//! The cache service: one address for the cache of every service.
//!
//! Redis clients are accepted by `resp_listener` and served by `workers`. Their requests are parsed by `request_reader`, and
//! admitted and prefixed by their `credentials`. For the embedded cache, a `connection` has them answered by a `responder` with
//! its `session`, in turns at the engine of the tenant (`tenants`). For a backend, a `relay` sends them over the connections of
//! `upstream`. `http_api` serves both over HTTP.
//!
//! Start at [`CacheProxy::prepare`].

mod app;
mod backend;
mod cache;
mod charge;
mod clients;
mod config;
mod connection;
mod credentials;
mod defragmentation;
mod durable;
mod error;
mod freed;
mod http_api;
mod lifecycle;
mod limits;
mod maintenance;
mod metrics;
mod near;
mod observed;
mod output;
mod prefix;
mod relay;
mod request_reader;
mod resp_listener;
mod responder;
mod services;
mod session;
mod tenants;
mod upstream;
mod wire;
mod workers;

pub use config::{CacheProxyConfig, WhenFull};
pub use error::CacheProxyError;
pub use http_api::document as openapi_document;
pub use lifecycle::{Addresses, CacheProxy, Prepared};
pub use metrics::Metric;
/// Copies the write-ahead log of this service while it runs, for a backup.
pub use wal::copy as copy_wal;

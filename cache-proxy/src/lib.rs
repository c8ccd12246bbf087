//! The front door of the cache house: one address for the cache of every service.
//!
//! Clients of Redis come in by `resp_listener`, are served by `workers`, one `connection` each, and answered by a
//! `responder` with their `session`, in turns at the engine of their tenant (`tenants`). Before a real server a `relay` takes the place of a connection.
//!
//! Start at [`CacheProxy::prepare`].

mod app;
mod backend;
mod cache;
mod caretaker;
mod clients;
mod config;
mod connection;
mod credentials;
mod durable;
mod error;
mod front_door;
mod http_api;
mod lanes;
mod limits;
mod metrics;
mod near;
mod observed;
mod output;
mod prefix;
mod relay;
mod resp_listener;
mod responder;
mod services;
mod session;
mod tenants;
mod wire;
mod workers;

pub use config::{CacheProxyConfig, WhenFull};
pub use error::CacheProxyError;
pub use front_door::{Addresses, CacheProxy, Prepared};
pub use http_api::document as openapi_document;
pub use metrics::Metric;

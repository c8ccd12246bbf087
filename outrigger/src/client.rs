//! How commands reach a running service: its address, the credentials, and the requests.
//!
//! Start at [`api::ApiClient`]. [`endpoint`] sends the requests of all clients.

pub(crate) mod api;
pub(crate) mod connection;
pub(crate) mod endpoint;
pub(crate) mod otlp;
pub(crate) mod queries;
pub(crate) mod times;

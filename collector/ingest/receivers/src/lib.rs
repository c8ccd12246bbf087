//! The protocols in which services, gateways and sidecars send telemetry.
//!
//! A receiver reads a body under the memory budget, passes it to `pipeline`, waits for the log, and responds as its
//! protocol requires. It decides nothing about records and never touches a store.
//!
//! Always true:
//! - memory is reserved before bytes are kept, compressed and decompressed alike;
//! - a success is sent only after `pipeline` has reported the request durable;
//! - every refusal carries the status and the retry hint its protocol defines, from one table per protocol.
//!
//! OTLP and remote write are stored as they come. Loki, Elasticsearch, Zipkin and syslog are `translated` into OTLP first.
//!
//! Start at [`Receiver::handle`], or at [`SyslogListener`].

mod body;
mod elasticsearch;
mod error;
mod headers;
mod health;
mod limits;
mod loki_push;
mod marks;
mod new_tenants;
mod otlp_grpc;
mod otlp_http;
mod receiver;
mod refused_requests;
mod remote_write;
mod reply;
mod retry_hint;
mod scrape;
mod state;
mod syslog;
mod translated;
mod zipkin;

pub use marks::mark_operation;
pub use receiver::{Receiver, is_sending_path, refuse};
pub use reply::ReplyBody;
pub use scrape::SubmitError;
pub use syslog::{SyslogListener, SyslogSettings, SyslogTransport};

#[cfg(test)]
mod tests;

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
//! Start at [`OtlpReceiver::handle`].

mod body;
mod health;
mod limits;
mod marks;
mod new_tenants;
mod otlp_grpc;
mod otlp_http;
mod otlp_receiver;
mod refused_requests;
mod remote_write;
mod retry_hint;

pub use marks::PATH as MARKS_PATH;
pub use otlp_receiver::{OtlpReceiver, ReplyBody, refuse};
pub use remote_write::PATH as REMOTE_WRITE_PATH;

#[cfg(test)]
mod tests;

//! Decodes requests into the records of `model`, and encodes the responses.
//!
//! Always true:
//! - pure: no socket, no clock, no thread; what depends on the time of day gets it as an argument;
//! - bad input never panics, never recurses deeper than a stated limit and never allocates more than its decoder has
//!   announced, which [`fuzz::DECODERS`] proves; slices are never indexed here;
//! - what validation accepts, the decoder of the same format decodes, with the same count of records.
//!
//! What is not here: reading bodies, charging the memory budget, choosing status codes, writing to any store.
//!
//! Start at [`otlp::records::validate`], or at [`remote_write::validate`] for what Prometheus sends; [`inflate::Inflater`]
//! comes before it and [`otlp::response`] after it. [`normalize`] gives log records one form, the crate `mask`
//! rewrites a request without its secrets, and [`log_parser`] completes decoded log records.
//!
//! [`loki`], [`elasticsearch`], [`zipkin`], [`syslog`] and [`log_file`] are translations into OTLP, which all use
//! [`translation::RequestBuilder`]. [`exposition`] reads the pages of Prometheus exporters.
#![deny(clippy::indexing_slicing)]

pub mod limits;

pub mod deflate;
pub mod elasticsearch;
mod error;
pub mod exposition;
pub mod gateways;
mod histogram;
pub mod inflate;
pub mod log_file;
pub mod loki;
mod new_attributes;
pub mod normalize;
pub mod otlp;
pub mod otlp_json;
mod protobuf;
mod proxies;
pub mod remote_write;
mod renamed_keys;
mod service_name;
pub mod span_marks;
pub mod syslog;
pub mod translation;
pub mod zipkin;

#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;

pub use error::CodecError;
pub use protobuf::{Field, Fields, Malformation, MessageWriter, OpenMessage};

#[cfg(test)]
mod tests;

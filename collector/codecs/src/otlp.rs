//! OpenTelemetry's protocol, version 1.11: requests in protobuf, and the responses to them.
//!
//! Requests are walked twice. [`records::validate`] validates, counts and estimates memory without allocating for a
//! record; only when that memory is reserved does [`records::decode`] build columns. The second walk costs less than
//! keeping the first one's findings would.

pub mod edit;
pub mod records;
pub mod response;
pub mod schema;
pub(crate) mod severity;
pub(crate) mod value;

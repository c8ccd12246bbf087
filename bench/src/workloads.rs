//! The data that benchmarks send. A seed or a number decides every byte, so all sides get the same records.

pub(crate) mod log_fleet;
pub(crate) mod mixed_fleet;
pub(crate) mod protobuf;
pub(crate) mod random;
pub(crate) mod real_lines;
pub(crate) mod request_lines;
pub(crate) mod requests;

//! Behaviour of the crate as a whole.
#![allow(
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    clippy::cast_possible_wrap,
    clippy::cast_sign_loss
)]

pub(crate) mod build;
mod checklist;
mod corpus;
mod decoder_memory;
mod differential;
mod hostile;
pub(crate) mod level_patterns;
mod log_lines;
mod memory;
mod metrics;
mod model_calls;
mod senders;
mod spans;
pub(crate) mod translated;
mod ways_in;

//! The bridge with its socket, spoken to as any client does.

#![allow(clippy::unwrap_used)]

mod api;
mod at_limits;
mod cloud_events;
mod harness;
mod openapi;
mod push;
mod sqs;
mod waiting;

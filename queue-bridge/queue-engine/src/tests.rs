//! The engine as its callers see it, on a disk that lies and with a clock that is moved by hand.

#![allow(clippy::unwrap_used)]

mod behaviour;
mod crashes;
mod harness;
mod maintenance;
mod tenants;

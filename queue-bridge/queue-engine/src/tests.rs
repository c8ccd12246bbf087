//! The engine as its callers see it, on a faulty disk and with a manual clock.

#![allow(clippy::unwrap_used)]

mod behaviour;
mod crashes;
mod deferred;
mod harness;
mod maintenance;
mod ordering;
mod receipts;
mod tenants;

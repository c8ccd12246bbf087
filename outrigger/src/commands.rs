//! One module for each command, with its options.
//!
//! No command imports another. What they share is in `client`, `output` and `server`.

pub(crate) mod alerts;
pub(crate) mod cache;
pub(crate) mod check;
pub(crate) mod compare;
pub(crate) mod config;
pub(crate) mod dashboards;
pub(crate) mod data;
pub(crate) mod delete;
pub(crate) mod demo;
pub(crate) mod diff;
pub(crate) mod doctor;
pub(crate) mod exceptions;
pub(crate) mod find;
pub(crate) mod findings;
pub(crate) mod gate;
pub(crate) mod incident;
pub(crate) mod infrastructure;
pub(crate) mod ingestion;
pub(crate) mod logs;
pub(crate) mod mark;
pub(crate) mod mcp;
pub(crate) mod metrics;
pub(crate) mod query;
pub(crate) mod queue;
pub(crate) mod ready;
pub(crate) mod send;
pub(crate) mod services;
pub(crate) mod silence;
pub(crate) mod slo;
pub(crate) mod statements;
pub(crate) mod test_notification;
pub(crate) mod token;
pub(crate) mod token_init;
pub(crate) mod trace;
pub(crate) mod traces;

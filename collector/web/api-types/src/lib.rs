//! The responses of the collector's native API. The server serializes them; the CLI and the MCP tools deserialize them.
//!
//! Always true:
//! - the doc comments of a type with a schema are its descriptions in the OpenAPI document;
//! - fields are written in the order in which they are declared;
//! - records and cells are type parameters: the server borrows them, and clients read them as raw JSON.
//!
//! The Prometheus API has no types here: Prometheus defines that format, and clients read it as raw JSON.
//! Conversions from the engines' types are in the server crates, and errors are [`service::api_error::ErrorBody`].
//! Start at [`search`].

#![expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]

pub mod alerting;
pub mod backtest;
pub mod backup;
pub mod collectors;
pub mod compare;
pub mod completeness;
pub mod delete;
pub mod endpoints;
pub mod environments;
pub mod exceptions;
pub mod expiry;
pub mod fields;
pub mod findings;
pub mod gate;
pub mod gateways;
pub mod incidents;
pub mod infrastructure;
pub mod ingestion;
pub mod ingestion_rules;
pub mod journey;
pub mod names;
pub mod no_results;
pub mod patterns;
pub mod range;
pub mod runtime;
pub mod search;
pub mod services;
pub mod silences;
pub mod slos;
pub mod statements;
pub mod stats;
pub mod tail;
pub mod traces;

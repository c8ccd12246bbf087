//! The collector's native HTTP API, and the router that joins it with the APIs for Grafana and the MCP server.
//!
//! Handlers translate parameters into queries, and results into JSON. `api-core` runs the queries. This crate never accesses
//! the write-ahead log.
//!
//! Start at [`Api`]; `routes` lists every family of routes.

mod backup;
mod bridges;
mod collectors;
mod environments;
mod exceptions;
mod expiry;
mod federation;
mod findings;
mod gate;
mod incident_history;
mod incidents;
mod infrastructure;
mod journey;
mod limits;
mod names;
mod records;
mod routes;
mod runtime;
mod saved_views;
mod services;
mod statements;
mod traces;

pub use bridges::{Bridges, BridgesOfKind, RemoteBridge};
pub use collectors::KnownCollectors;
pub use names::NameIndexes;
pub use routes::{Api, ApiState, document, operations};
pub use saved_views::store::ViewStore;

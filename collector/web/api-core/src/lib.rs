//! The code that all HTTP APIs of the collector share: access, parameters, running a query, and writing its response.
//!
//! Always true:
//! - a query is parsed, executed and serialized on a query thread, never on the event loop. It stops soon after its caller
//!   disconnects;
//! - a response is charged to the query memory until it is written to the socket;
//! - an incomplete response says so, and names the collectors whose data it lacks.
//!
//! This crate has no routes. Start at [`query`].

pub mod access;
pub mod advice;
pub mod changes;
pub mod cursor;
pub mod json;
pub mod keyed_locks;
pub mod limits;
pub mod missing;
pub mod other_collectors;
pub mod otlp_json;
pub mod params;
pub mod query;
pub mod render;
pub mod response;
pub mod sampling;
pub mod state;
pub mod stats;
pub mod tail;
pub mod time_param;

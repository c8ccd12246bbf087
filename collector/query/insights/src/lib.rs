//! The views of services: their health and graph, their exceptions and database statements, and the path of a request.
//!
//! All reading goes through the scan of `executor`, so its rules on deadlines, memory and damage hold here too. The public
//! modules are the building blocks that the crates `findings` and `gate` share with these views.
//!
//! Start at [`services()`], [`exceptions()`], [`statements()`] and [`journey()`].

mod baseline;
mod environments;
mod exceptions;
pub mod grid;
mod journey;
mod limits;
pub mod margins;
pub mod query_text;
mod services;
mod statements;
mod text_attributes;
mod trace_key;
pub mod traffic;
mod usage;
pub mod versions;

pub use baseline::compared_from;
pub use environments::{
    EnvironmentSenders, Environments, environment_queries, first_match, known_from, newest, oldest,
};
pub use exceptions::{
    Cause, ExceptionExample, ExceptionGroup, ExceptionReports, ExceptionsRequest, ExceptionsResult, Frame, GroupNotes,
    exceptions, group_exceptions, root_cause, scan_exceptions, short_type,
};
pub use journey::{RequestStep, StepKind, StepProxy, covered, journey};
pub use services::{
    BreakerState, ClientStats, Dependency, Edge, GraphResult, GroupStats, Node, NodeKind, Operation, ProxyStats,
    Requests, RouteStats, RoutesRequest, RoutesResult, SeriesResult, SeriesShape, ServiceBucket, ServicesByAddress,
    ServicesRequest, ServicesResult, Stats, call_target, operations, peer_of_class, qualified_services, routes,
    service_filter, service_graph, service_labels, service_series, services, time_with_data,
};
pub use statements::{Statement, StatementCaller, StatementsRequest, StatementsResult, statements};
pub use trace_key::trace_key;
pub use traffic::for_each_stream;
pub use usage::{Usage, UsageGroup, usage};

/// The service of Outrigger's own spans.
const OWN_SERVICE: &str = "outrigger";

//! Analyses records: service health, the service graph, findings, exceptions, database statements, the path of a request,
//! deployment gates, comparisons, explanations of empty results, and the search for names.
//!
//! All reading goes through the scan of `executor`, so its rules on deadlines, memory and damage hold here too.
//!
//! Start at [`services`], [`findings`], [`exceptions`], [`statements`], [`gate`], [`journey`], [`compare`], [`nothing`] and [`TenantNames`].

mod baseline;
mod compare;
mod environments;
mod exceptions;
mod findings;
mod gate;
mod grid;
mod journey;
mod limits;
mod margins;
mod names;
mod no_results;
mod query_text;
mod services;
mod statements;
mod text_attributes;
mod trace_key;
mod traffic;
mod versions;

pub use compare::{
    CompareRequest, CompareResult, ComparedStep, ComparedTraces, Comparison, Difference, DurationsRequest,
    DurationsResult, ExampleTrace, Explanation, MainOperation, RecordSet, Relation, Sides, SlowOperation, compare,
    compare_records, duration_bound, durations, of_operation, slow_operations,
};
pub use environments::{EnvironmentSenders, Environments};
pub use exceptions::{ExceptionExample, ExceptionGroup, ExceptionsRequest, ExceptionsResult, Frame, exceptions};
pub use findings::{
    Called, Caller, Detail, DetailKind, Fault, FaultFigures, FaultKind, Finding, FindingsRequest, FindingsResult,
    FindingsSources, Incident, NewPattern, Only, Release, Severity, SharedValue, TrackedIncident, Watch, Watcher,
    findings,
};
pub use gate::{
    Change, ChangeKind, Compared, Count, Doubt, Effect, Effort, GateRequest, GateResult, Histogram, Profile, Side,
    Sources, Step, StepRole, StepTally, Verdict, diff, gate, profile,
};
pub use journey::{RequestStep, StepKind, StepProxy, journey};
pub use limits::NAME_BYTES_MAX;
pub use names::{
    FoundName, MetricSources, Name, NameKind, NameSources, NamesError, NamesRequest, NamesResult, TenantNames,
};
pub use no_results::{CountedFilter, Near, NoResultsReport, NoResultsRequest, field_of, nothing};
pub use services::{
    Dependency, Edge, Figures, GraphResult, GroupFigures, Node, NodeKind, Operation, ProxyFigures, SeriesResult,
    SeriesShape, ServiceBucket, ServicesRequest, ServicesResult, of_service, operations, qualified_services,
    service_graph, service_labels, service_series, services, time_with_data,
};
pub use statements::{Statement, StatementCaller, StatementsRequest, StatementsResult, statements};
pub use traffic::for_each_stream;
pub use versions::VERSION_FIELD;

#[cfg(test)]
mod tests;

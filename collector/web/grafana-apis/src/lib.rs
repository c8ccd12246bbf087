//! The query APIs of Prometheus, Loki, Tempo and Jaeger, so that Grafana's own data sources can read from the collector.
//!
//! Each API keeps the parameters, responses and errors of its project. docs/reference/grafana-apis.md lists what is supported.
//!
//! Start at [`router`].

mod jaeger;
mod limits;
mod loki;
mod prometheus;
mod state;
mod tempo;

pub use prometheus::{NamedSeries, PrometheusError, push_value, with_series};
pub use state::GrafanaState;

use api_core::state::Routes;
use axum::Router;
use model::Signal;
use service::Scope;
use service::openapi::Operation;

/// Creates the router that serves all four APIs.
pub fn router(state: GrafanaState) -> Router {
    let [logs, spans] = record_tables();
    let [prometheus, native] = metric_tables();
    prometheus
        .into_router(&state)
        .method_not_allowed_fallback(async || PrometheusError::wrong_method())
        .merge(native.into_router(&state))
        .merge(logs.into_router(&state.query.about(Signal::Logs)))
        .merge(spans.into_router(&state.query.about(Signal::Spans)))
}

/// Lists the operations of [`router`].
pub fn operations() -> Vec<Operation> {
    let records = record_tables().map(Routes::into_operations);
    records.into_iter().chain(metric_tables().map(Routes::into_operations)).flatten().collect()
}

/// Declares the routes about log records, and those about spans.
fn record_tables() -> [Routes; 2] {
    let [mut logs, mut spans] = [Scope::Query; 2].map(Routes::new);
    loki::declare(&mut logs);
    jaeger::declare(&mut spans);
    tempo::declare(&mut spans);
    [logs, spans]
}

/// Declares Prometheus' routes, and the native form of its delete, which has our own error body.
fn metric_tables() -> [Routes<GrafanaState>; 2] {
    let [mut prometheus, mut native] = [Scope::Query; 2].map(Routes::new);
    prometheus::declare(&mut prometheus);
    prometheus::declare_delete(&mut native);
    [prometheus, native]
}

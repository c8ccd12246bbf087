//! The query API of Prometheus (`/api/v1/query`, `/api/v1/labels` and others, also under `/prometheus`), so that
//! Grafana's data source and any other Prometheus client work on these metrics.
//!
//! Always true:
//! - answers and errors use Prometheus' envelope, wherever the request is refused;
//! - times are in seconds, values are strings, and labels are sorted by name;
//! - an incomplete response is an error that names the limit it reached.
//!
//! Start at [`declare`].

mod delete;
mod error;
mod exemplars;
mod hints;
mod listings;
mod numbers;
mod otel_names;
mod params;
mod queries;
pub(crate) mod response;
mod rules;

use crate::state::GrafanaState;
use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use axum::handler::Handler;
use error::PrometheusErrorBody;
use http::Method;
use response::Success;
use schemars::JsonSchema;
use service::json::Labels;
use service::openapi::Operation;

pub(crate) use delete::declare as declare_delete;
pub use error::PrometheusError;
pub use numbers::push_value;
pub use otel_names::{NamedSeries, with_series};
pub(crate) use params::Params;

/// Answers a query of this API, with errors in Prometheus' envelope too.
async fn run_query(
    state: &QueryState,
    access: &Access,
    route: &'static str,
    params: Params,
    work: impl Fn(&QueryContext<'_>, &Params) -> Result<BufferedResponse, PrometheusError> + Send + 'static,
) -> Result<BufferedResponse, PrometheusError> {
    let work = move |ctx: &QueryContext<'_>, params| work(ctx, &params).or_else(PrometheusError::finish);
    Ok(state.run_query(access, route, params, work).await?)
}

/// A parameter: its name and its description.
type Parameter = (&'static str, &'static str);

const QUERY: Parameter = ("query", "The PromQL expression.");
const START: Parameter = ("start", "Seconds since 1970, or RFC 3339.");
const END: Parameter = ("end", "Seconds since 1970, or RFC 3339.");
const LOOKBACK: Parameter = ("lookback_delta", "How long a series keeps the value of its last sample; 5m by default.");
const MATCH: Parameter = ("match[]", "A series selector; may be repeated.");
const LIMIT: Parameter = ("limit", "Maximum number of results; 0 for no limit.");

/// The prefixes of every path, each with its suffix for operation ids.
const PREFIXES: [(&str, &str); 2] = [("/api/v1", ""), ("/prometheus/api/v1", "_prefixed")];

const GET: &[Method] = &[Method::GET];
const GET_OR_POST: &[Method] = &[Method::GET, Method::POST];

/// An endpoint of Prometheus' API; `path` is relative to `/api/v1/`.
struct Endpoint {
    methods: &'static [Method],
    path: &'static str,
    summary: &'static str,
    parameters: &'static [Parameter],
}

pub(crate) fn declare(routes: &mut Routes<GrafanaState>) {
    let endpoint = |methods, path, summary, parameters| Endpoint { methods, path, summary, parameters };
    let time = &[QUERY, ("time", "Seconds since 1970, or RFC 3339; now by default."), LOOKBACK];
    endpoint(GET_OR_POST, "query", "Prometheus: an instant query", time).add::<response::QueryResult, _>(
        routes,
        "query_prometheus",
        queries::instant,
    );
    let steps =
        &[QUERY, START, END, ("step", "Seconds, or a duration such as `5m`; about 240 steps by default."), LOOKBACK];
    endpoint(GET_OR_POST, "query_range", "Prometheus: a range query", steps).add::<response::QueryResult, _>(
        routes,
        "query_prometheus_range",
        queries::range,
    );
    endpoint(GET_OR_POST, "query_exemplars", "Prometheus: the exemplars of a query's series", &[QUERY, START, END])
        .add::<Vec<exemplars::SeriesExemplars<'_>>, _>(routes, "query_prometheus_exemplars", exemplars::exemplars);
    let selection = &[MATCH, START, END, LIMIT];
    endpoint(GET_OR_POST, "series", "Prometheus: the labels of the matching series", selection)
        .add::<Vec<Labels<'_>>, _>(routes, "list_prometheus_series", listings::series);
    endpoint(GET_OR_POST, "labels", "Prometheus: label names", selection).add::<Vec<&str>, _>(
        routes,
        "list_prometheus_labels",
        listings::labels,
    );
    endpoint(GET_OR_POST, "label/{name}/values", "Prometheus: the values of a label", selection).add::<Vec<&str>, _>(
        routes,
        "list_prometheus_label_values",
        listings::label_values,
    );
    endpoint(GET, "metadata", "Prometheus: type, help and unit of metrics", &[("metric", "Only this metric."), LIMIT])
        .add::<listings::MetadataByName, _>(routes, "get_prometheus_metadata", listings::metadata);
    endpoint(GET, "status/buildinfo", "Prometheus: the version of this API", &[]).add::<listings::BuildInfo, _>(
        routes,
        "get_prometheus_build_info",
        listings::build_info,
    );
    let of_rules = &[
        ("type", "`alert` or `record`."),
        ("rule_name[]", "Only rules of this name; may be repeated."),
        ("rule_group[]", "Only groups of this name; may be repeated."),
        ("file[]", "Only groups of this file; may be repeated."),
        ("match[]", "Only rules whose own labels match this selector; may be repeated."),
        ("exclude_alerts", "`true` leaves out the active alerts."),
    ];
    endpoint(GET, "rules", "Prometheus: rules and their state", of_rules).add::<rules::RuleGroups<'_>, _>(
        routes,
        "list_prometheus_rules",
        rules::rules,
    );
    endpoint(GET, "alerts", "Prometheus: active alerts", &[]).add::<rules::ActiveAlerts<'_>, _>(
        routes,
        "list_prometheus_alerts",
        rules::alerts,
    );
    delete::declare_of_prometheus(routes);
}

impl Endpoint {
    /// Routes it under both prefixes. `D` is the `data` of its response, and `id` names its GET under `/api/v1`.
    fn add<D: JsonSchema, T: 'static>(
        &self,
        routes: &mut Routes<GrafanaState>,
        id: &str,
        handler: impl Handler<T, GrafanaState>,
    ) {
        for operation in self.operations(id) {
            routes.add(operation.json::<Success<D>>(200, "The result, in Prometheus' format."), handler.clone());
        }
    }

    fn operations(&self, id: &str) -> Vec<Operation> {
        let mut operations = Vec::new();
        for (prefix, prefix_suffix) in PREFIXES {
            for method in self.methods {
                let method_suffix = if method == Method::POST { "_by_post" } else { "" };
                let mut operation = Operation::new(method.clone(), &format!("{prefix}/{}", self.path), self.summary)
                    .named("prometheus", &format!("{id}{prefix_suffix}{method_suffix}"))
                    .json::<PrometheusErrorBody>(400, "A parameter is invalid.")
                    .json::<PrometheusErrorBody>(422, "The query cannot be evaluated.")
                    .json::<PrometheusErrorBody>(503, "The query timed out, or the collector is overloaded.");
                if method == Method::POST {
                    operation = operation.description("The parameters may also be sent as a form.");
                }
                for (name, description) in self.parameters {
                    operation = operation.query_parameter(name, description);
                }
                operations.push(operation);
            }
        }
        operations
    }
}

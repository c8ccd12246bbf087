//! The query API of Loki under `/loki/api/v1`, so that Grafana's data source, Logs Drilldown and `logcli` work on these logs.
//!
//! Always true:
//! - an error is plain text, as Loki's clients print it;
//! - an incomplete response says so in `warnings`, and that of a metric query is an error;
//! - a query runs under the same turns, deadline and memory as those of the native API.
//!
//! Start at [`declare`]. `logql` defines which labels a record has.

mod detected;
mod listings;
mod metrics;
pub(crate) mod params;
mod patterns;
mod selection;
mod streams;
mod tail;
mod volume;

use crate::prometheus::response::{QueryResult, Success};
use crate::prometheus::{Params, PrometheusError};
use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use axum::extract::{RawPathParams, State};
use axum::http::{HeaderMap, HeaderValue, Method, header};
use axum::response::{IntoResponse, Response};
use logql::Query;
use params::Request;
use schemars::JsonSchema;
use service::ApiError;
use service::json::Labels;
use service::openapi::Operation;

const PLAIN_TEXT: &str = "text/plain; charset=utf-8";

/// A parameter: its name and its description.
type Parameter = (&'static str, &'static str);

const QUERY: Parameter = ("query", "The LogQL query.");
const SELECTOR: Parameter = ("query", "A LogQL selector, with or without stages; every record by default.");
const START: Parameter =
    ("start", "Nanoseconds or seconds since 1970, or RFC 3339; `since` before the end by default.");
const END: Parameter = ("end", "Like `start`, and exclusive; now by default.");
const SINCE: Parameter = ("since", "A duration such as `15m`; 1h by default, and 6h for labels and series.");
const STEP: Parameter = ("step", "Seconds, or a duration such as `5m`; about 250 steps by default.");
const LIMIT: Parameter = ("limit", "Maximum number of results.");
const LINE_LIMIT: Parameter = ("line_limit", "How many of the newest lines are examined; 1,000 by default.");
const TARGETS: Parameter = ("targetLabels", "Comma-separated labels to group by; those of the selector by default.");
const AGGREGATE: Parameter = ("aggregateBy", "`series`, or `labels` for one result for each label's name.");

/// The response to `query_range`.
#[derive(JsonSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "describes what is streamed")]
enum LokiRangeResult {
    Lines(streams::LokiStreams),
    Numbers(QueryResult),
}

/// A path relative to `/loki/api/v1/`, and the operation id of its GET.
type Route = (&'static str, &'static str);

type Work = fn(&QueryContext<'_>, &Request) -> Result<BufferedResponse, ApiError>;

pub(crate) fn declare(routes: &mut Routes) {
    let time = ("time", "Nanoseconds or seconds since 1970, or RFC 3339; now by default.");
    add::<Success<QueryResult>>(routes, ("query", "query_loki"), "Loki: an instant query", &[QUERY, time], instant);
    let direction =
        ("direction", "`backward` for the newest lines, which is the default, or `forward` for the oldest.");
    let parameters = [QUERY, START, END, SINCE, STEP, LIMIT, direction];
    let route = ("query_range", "query_loki_range");
    add::<Success<LokiRangeResult>>(routes, route, "Loki: a range query", &parameters, range);
    let selection = [SELECTOR, START, END, SINCE];
    for route in [("labels", "list_loki_labels"), ("label", "list_loki_labels_legacy")] {
        add::<Success<Vec<&str>>>(routes, route, "Loki: the labels of streams", &selection, listings::labels);
    }
    let route = ("label/{name}/values", "list_loki_label_values");
    add::<Success<Vec<&str>>>(routes, route, "Loki: a label's values", &selection, listings::values);
    let parameters = [("match[]", "A selector; may be repeated."), START, END, SINCE];
    let route = ("series", "list_loki_series");
    add::<Success<Vec<Labels<'_>>>>(routes, route, "Loki: the matching streams", &parameters, listings::series);
    let route = ("index/stats", "get_loki_stats");
    add::<volume::LokiStats>(routes, route, "Loki: statistics for a selector", &selection, volume::stats);
    let parameters = [SELECTOR, START, END, SINCE, LIMIT, TARGETS, AGGREGATE, STEP];
    type Volumes<'a> = Success<volume::LokiVolumes<'a>>;
    let route = ("index/volume", "get_loki_volume");
    add::<Volumes<'_>>(routes, route, "Loki: bytes by labels", &parameters[..7], volume::total);
    let route = ("index/volume_range", "get_loki_volume_range");
    add::<Volumes<'_>>(routes, route, "Loki: bytes by labels and time", &parameters, volume::over_time);
    let route = ("detected_labels", "list_loki_detected_labels");
    let summary = "Loki: the labels of streams, and how many values each has";
    add::<detected::DetectedLabels<'_>>(routes, route, summary, &selection, detected::labels);
    let sample = [SELECTOR, START, END, SINCE, LIMIT, LINE_LIMIT];
    let route = ("detected_fields", "list_loki_detected_fields");
    let summary = "Loki: the fields of the newest lines";
    add::<detected::DetectedFields<'_>>(routes, route, summary, &sample, detected::fields);
    let route = ("detected_field/{name}/values", "list_loki_detected_field_values");
    let summary = "Loki: a field's values in the newest lines";
    add::<detected::DetectedValues<'_>>(routes, route, summary, &sample, detected::values);
    let parameters = [SELECTOR, START, END, SINCE, STEP];
    let route = ("patterns", "list_loki_patterns");
    add::<Success<Vec<patterns::LokiPattern>>>(routes, route, "Loki: patterns", &parameters, patterns::patterns);
    let route = ("drilldown-limits", "get_loki_drilldown_limits");
    let summary = "Loki: the limits that Logs Drilldown asks for";
    add::<listings::DrilldownSettings>(routes, route, summary, &[], listings::drilldown_limits);
    let route = ("status/buildinfo", "get_loki_build_info");
    let summary = "Loki: the version of this API";
    add::<listings::LokiBuildInfo>(routes, route, summary, &[], listings::build_info);
    tail::declare(routes);
}

/// Routes an endpoint for GET, and for POST with a form. `A` is its response.
fn add<A: JsonSchema>(routes: &mut Routes, route: Route, summary: &'static str, all: &[Parameter], work: Work) {
    let (path, id) = route;
    for (method, suffix) in [(Method::GET, ""), (Method::POST, "_by_post")] {
        let operation = operation(method, path, summary, all).json::<A>(200, "The result, in Loki's format.");
        add_handler(routes, operation.named("loki", &format!("{id}{suffix}")), path, work);
    }
}

fn operation(method: Method, path: &str, summary: &'static str, parameters: &[Parameter]) -> Operation {
    let mut operation = Operation::new(method.clone(), &format!("/loki/api/v1/{path}"), summary)
        .text(400, PLAIN_TEXT, "A parameter or the query is invalid, or not supported.")
        .text(503, PLAIN_TEXT, "The collector is overloaded.");
    if method == Method::POST {
        operation = operation.description("The parameters may also be sent as a form.");
    }
    parameters.iter().fold(operation, |operation, (name, description)| operation.query_parameter(name, description))
}

/// Is not generic, so axum's machinery is compiled once for all these routes.
fn add_handler(routes: &mut Routes, operation: Operation, route: &'static str, work: Work) {
    routes.add(
        operation,
        move |State(state): State<QueryState>,
              access: Access,
              path: RawPathParams,
              headers: HeaderMap,
              params: Result<Params, PrometheusError>| async move {
            let name = path.iter().next().map_or("", |(_, name)| name);
            let request = Request::new(params.map_err(ApiError::from)?, name, &headers);
            let work = move |ctx: &QueryContext<'_>, (_, request): (&str, Request)| work(ctx, &request);
            Ok::<BufferedResponse, LokiError>(state.run_query(&access, "loki", (route, request), work).await?)
        },
    );
}

/// `query`
fn instant(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let memory = ctx.guard.for_series();
    let time = request.time("time")?.unwrap_or_else(|| ctx.state.clock.now());
    match selection::parse(request.query()?, &memory)? {
        Query::Metric(metric) => metrics::instant(ctx, &metric, time, &memory),
        Query::Logs(_) => Err(params::invalid("a log query needs a time range; send it to /loki/api/v1/query_range")),
    }
}

/// `query_range`
fn range(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let memory = ctx.guard.for_series();
    let range = request.range(ctx.state.clock.now())?;
    match selection::parse(request.query()?, &memory)? {
        Query::Metric(metric) => metrics::over_time(ctx, &metric, range, request.step(range)?, &memory),
        Query::Logs(logs) => streams::respond(ctx, request, &logs, range),
    }
}

/// An error with the status that the native API gives it, as plain text.
struct LokiError(ApiError);

impl From<ApiError> for LokiError {
    fn from(error: ApiError) -> LokiError {
        LokiError(error)
    }
}

impl IntoResponse for LokiError {
    fn into_response(self) -> Response {
        let (_, message) = self.0.clone().into_parts();
        let mut response = self.0.into_response().map(|_| message.into());
        response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(PLAIN_TEXT));
        response
    }
}

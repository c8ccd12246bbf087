//! `GET /api/v1/services`, `…/services/series`, `…/services/{service}/operations` and `…/services/graph`: how requests went,
//! and which service calls which.

mod gateway;

use crate::limits::BUCKETS_DEFAULT;
use crate::records::histogram::{parse_interval, round_interval};
use api_core::access::Access;
use api_core::json::to_range;
use api_core::params::{FilterParams, Params, given};
use api_core::query::{QUERY_ERRORS, QueryContext, Selection, add_query};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::services::{
    GraphEdge, GraphNode, NodeKindName, OperationStats, Operations, ProxyLayer, ProxyRefusals, RequestStats,
    ServiceBucket, ServiceGraph, ServiceSeries, ServiceStats, Services,
};
use axum::extract::{Path, State};
use insights::{GroupStats, ProxyStats, SeriesShape, ServicesRequest, Stats};
use model::TimeRange;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::{Example, Operation};
use std::borrow::Cow;
use std::collections::BTreeMap;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ServicesParams {
    #[serde(flatten)]
    filter: FilterParams,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ServiceSeriesParams {
    #[serde(flatten)]
    filter: FilterParams,
    /// The width of a bucket, such as `5m`; buckets start at multiples of it since 1970. By default, the range is
    /// divided into about 60 buckets of a round width. Whole minutes are the fastest.
    interval: Option<String>,
    /// Only this service, and each of its `operations` too. This is faster than a condition in `q`.
    service: Option<String>,
}

/// A rate is unknown in a shorter time: exporters send their spans every five seconds.
const RATE_SECONDS_MIN: f64 = 10.0;
/// Most buckets of each service.
const SERIES_BUCKETS_MAX: u32 = 1_500;

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/services", "Requests, errors and durations of each service")
        .named("services", "list_services")
        .description("A request is a span of kind server or consumer, or a span without a parent. A sidecar's span is one only if \
             the service itself reports none for it. `q` selects spans.")
        .json::<Services<'_>>(200, "The services.")
        .examples(&[Example::new("all", "/api/v1/services?since=1h", include_str!("examples/services.json"))]);
    add_query(routes, operation.errors(QUERY_ERRORS), "services", services);

    let operation =
        Operation::get("/api/v1/services/series", "Requests, errors and durations of each service over time")
            .named("services", "get_service_series")
            .json::<ServiceSeries<'_>>(
                200,
                "Where a service and its sidecar both report, the one that saw more requests counts.",
            );
    add_query(routes, operation.errors(QUERY_ERRORS), "series", series);

    let operation = Operation::get(
        "/api/v1/services/{service}/operations",
        "Requests, errors and durations of each operation of a service",
    )
    .named("services", "list_service_operations")
    .query::<ServicesParams>()
    .json::<Operations<'_>>(200, "The operations; each of their spans counts as a request.");
    routes.add(operation.errors(QUERY_ERRORS), get_operations);

    gateway::declare(routes);

    let operation = Operation::get("/api/v1/services/graph", "The service graph")
        .named("services", "get_service_graph")
        .json::<ServiceGraph<'_>>(200, "Services, with the databases, caches, queues and servers that they call.")
        .examples(&[Example::new(
            "all",
            "/api/v1/services/graph?since=1h",
            include_str!("examples/services-graph.json"),
        )]);
    add_query(routes, operation.errors(QUERY_ERRORS), "graph", graph);
}

fn services(ctx: &QueryContext<'_>, params: ServicesParams) -> Result<BufferedResponse, ApiError> {
    let Selection { filter, closed_range: range, is_explained, .. } = ctx.select(&params.filter)?;
    let response = insights::services(&ctx.snapshot(), &ServicesRequest { filter, range }, ctx.guard)?;
    let known = insights::time_with_data(&ctx.snapshot(), range, ctx.guard);
    ctx.json(&Services {
        services: response.groups.iter().map(|group| service_stats(group, known)).collect(),
        range: to_range(range),
        effort: ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work)),
    })
}

fn series(ctx: &QueryContext<'_>, params: ServiceSeriesParams) -> Result<BufferedResponse, ApiError> {
    let Selection { present, filter, closed_range: range, is_explained, .. } = ctx.select(&params.filter)?;
    let interval = match params.interval.as_deref() {
        Some(text) => parse_interval(text, range, present.now, SERIES_BUCKETS_MAX)?,
        None => round_interval(range.end.since(range.start), BUCKETS_DEFAULT),
    };
    let request = ServicesRequest { filter, range };
    let shape = SeriesShape { width: interval, service: params.service.as_deref() };
    let response = insights::service_series(&ctx.snapshot(), &request, shape, ctx.guard)?;
    ctx.json(&ServiceSeries {
        services: buckets_by_name(&response.services),
        operations: buckets_by_name(&response.operations),
        interval_ms: interval.as_secs_f64() * 1000.0,
        range: to_range(range),
        effort: ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work)),
    })
}

fn buckets_by_name(
    found: &BTreeMap<Box<str>, Vec<insights::ServiceBucket>>,
) -> BTreeMap<Cow<'_, str>, Vec<ServiceBucket>> {
    found.iter().map(|(name, buckets)| (Cow::Borrowed(&**name), buckets.iter().map(render_bucket).collect())).collect()
}

/// Converts a bucket to its API form.
fn render_bucket(bucket: &insights::ServiceBucket) -> ServiceBucket {
    let insights::ServiceBucket { start, requests, errors, slow, p50_nanos, p95_nanos, p99_nanos } = *bucket;
    let start = Time::new(start);
    ServiceBucket { start, requests, errors, slow, p50_nano: p50_nanos, p95_nano: p95_nanos, p99_nano: p99_nanos }
}

async fn get_operations(
    State(state): State<QueryState>,
    access: Access,
    Path(service): Path<String>,
    params: Params<ServicesParams>,
) -> Result<BufferedResponse, ApiError> {
    let input = (service, given(params)?);
    state.run_query(&access, "operations", input, |ctx, (service, params)| operations(ctx, service, params)).await
}

fn operations(ctx: &QueryContext<'_>, service: String, params: ServicesParams) -> Result<BufferedResponse, ApiError> {
    let Selection { filter, closed_range: range, is_explained, .. } = ctx.select(&params.filter)?;
    let request = ServicesRequest { filter, range };
    let response = insights::operations(&ctx.snapshot(), &service, &request, ctx.guard)?;
    let known = insights::time_with_data(&ctx.snapshot(), range, ctx.guard);
    let operations = response.groups.iter().filter_map(|group| {
        let operation = group.operation.as_ref()?;
        Some(OperationStats {
            name: Cow::Borrowed(&operation.name),
            is_route: operation.is_route,
            kind: operation.kind.name().into(),
            stats: service_stats(group, known),
        })
    });
    ctx.json(&Operations {
        operations: operations.collect(),
        range: to_range(range),
        effort: ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work)),
    })
}

fn graph(ctx: &QueryContext<'_>, params: ServicesParams) -> Result<BufferedResponse, ApiError> {
    let Selection { filter, closed_range: range, is_explained, .. } = ctx.select(&params.filter)?;
    let graph = insights::service_graph(&ctx.snapshot(), &ServicesRequest { filter, range }, ctx.guard)?;
    let known = insights::time_with_data(&ctx.snapshot(), range, ctx.guard);
    let nodes = graph.nodes.iter().map(|node| GraphNode {
        name: Cow::Borrowed(&node.name),
        kind: NodeKindName(node.kind.name().into()),
        requests: request_stats(&node.stats, node.proxy.as_ref(), known),
    });
    let edges = graph.edges.iter().map(|edge| GraphEdge {
        from: Cow::Borrowed(&edge.from),
        to: Cow::Borrowed(&edge.to),
        requests: request_stats(&edge.stats, edge.proxy.as_ref(), known),
    });
    ctx.json(&ServiceGraph {
        nodes: nodes.collect(),
        edges: edges.collect(),
        range: to_range(range),
        effort: ctx.effort(graph.scanned, graph.cut_short, is_explained.then_some(&graph.work)),
    })
}

fn service_stats(group: &GroupStats, known: TimeRange) -> ServiceStats<'_> {
    let requests = request_stats(&group.stats, group.proxy.as_ref(), known);
    ServiceStats {
        service: Cow::Borrowed(&group.service),
        spans: group.spans,
        last_time: Time::new(group.last),
        requests,
    }
}

/// `known` is the time that has data.
pub(crate) fn request_stats(stats: &Stats, proxy: Option<&ProxyStats>, known: TimeRange) -> RequestStats {
    let Stats { requests, errors, p50_nanos, p95_nanos, p99_nanos } = *stats;
    let seconds = known.end.since(known.start).as_secs_f64();
    // Counts of spans are far below 2^53.
    let rate_per_s = (seconds >= RATE_SECONDS_MIN).then(|| requests as f64 / seconds);
    let proxy = proxy.map(|proxy| ProxyLayer {
        requests: proxy.requests,
        retries: proxy.retries,
        refused: proxy
            .refused
            .iter()
            .map(|(why, requests)| ProxyRefusals { reason: why.name().into(), requests: *requests })
            .collect(),
        p50_nano: proxy.p50_nanos,
        p95_nano: proxy.p95_nanos,
        is_only_source: proxy.is_only_source,
    });
    RequestStats { requests, errors, rate_per_s, p50_nano: p50_nanos, p95_nano: p95_nanos, p99_nano: p99_nanos, proxy }
}

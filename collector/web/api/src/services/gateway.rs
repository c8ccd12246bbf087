//! `GET /api/v1/services/routes`: the routes and the clients of an API gateway.

use super::request_stats;
use api_core::json::to_range;
use api_core::params::FilterParams;
use api_core::query::{QUERY_ERRORS, QueryContext, Selection, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::gateways::{GatewayClient, GatewayRoute, GatewayRoutes, OutcomeCount, RequestSourceName};
use insights::query_text::{equals, for_service};
use insights::{BreakerState, ClientStats, RouteStats, RoutesRequest};
use model::TimeRange;
use model::gateway::{CLIENT_KEY, OUTCOME_KEY};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::openapi::Operation;
use std::borrow::Cow;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct GatewayParams {
    #[serde(flatten)]
    filter: FilterParams,
    /// The gateway.
    service: String,
    /// Only the requests of this client.
    client: Option<String>,
}

pub(super) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/services/routes", "The routes and the clients of an API gateway")
        .named("services", "list_gateway_routes")
        .json::<GatewayRoutes<'_>>(
            200,
            "For each route its requests by outcome, their time, its breaker and its clients.",
        );
    add_query(routes, operation.errors(QUERY_ERRORS), "routes", gateway_routes);
}

fn gateway_routes(ctx: &QueryContext<'_>, params: GatewayParams) -> Result<BufferedResponse, ApiError> {
    let Selection { filter, closed_range: range, is_explained, .. } = ctx.select(&params.filter)?;
    let client = params.client.as_deref().filter(|client| !client.is_empty());
    let request = RoutesRequest { service: &params.service, client, filter: &filter, range };
    let found = insights::routes(&ctx.snapshot(), request, ctx.guard)?;
    let known = insights::time_with_data(&ctx.snapshot(), range, ctx.guard);
    let mut conditions = vec![for_service(&params.service), format!("{OUTCOME_KEY}:*")];
    conditions.extend(client.map(|client| equals(CLIENT_KEY, client)));
    if !params.filter.q.trim().is_empty() {
        conditions.push(format!("({})", params.filter.q));
    }
    ctx.json(&GatewayRoutes {
        routes: found.routes.iter().map(|route| render_route(route, known)).collect(),
        sources: found.sources.iter().map(|source| RequestSourceName(source.name().into())).collect(),
        clients: found.clients.iter().map(render_client).collect(),
        client_count: found.client_count as u64,
        q: conditions.join(" "),
        range: to_range(range),
        effort: ctx.effort(found.scanned, found.cut_short, is_explained.then_some(&found.work)),
    })
}

fn render_route(route: &RouteStats, known: TimeRange) -> GatewayRoute<'_> {
    let outcomes = route.outcomes.iter();
    GatewayRoute {
        route: Cow::Borrowed(&route.route),
        upstreams: route.upstreams.iter().map(|upstream| Cow::Borrowed(&**upstream)).collect(),
        requests: request_stats(&route.stats, None, known),
        outcomes: outcomes
            .map(|(outcome, requests)| OutcomeCount { outcome: outcome.name().into(), requests: *requests })
            .collect(),
        gateway_p95_nano: route.gateway_p95_nanos,
        upstream_p95_nano: route.upstream_p95_nanos,
        breaker: route.breaker.map(|state| match state {
            BreakerState::Open => "open".into(),
            BreakerState::Recovered => "recovered".into(),
        }),
        clients: route.clients.iter().map(render_client).collect(),
    }
}

fn render_client(client: &ClientStats) -> GatewayClient<'_> {
    GatewayClient { client: Cow::Borrowed(&client.client), requests: client.requests, refused: client.refused }
}

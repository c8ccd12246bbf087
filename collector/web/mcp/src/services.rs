//! The tools `services` and `names`.

use crate::arguments::{Call, address, encoded, within};
use crate::report::Report;
use api_types::gateways::{GatewayRoute, GatewayRoutes};
use api_types::names::{MessageHit, Names};
use api_types::services::{Operations, RequestStats, ServiceGraph, Services};
use axum::body::Bytes;
use serde_json::{Value, from_slice, json};
use service::ApiError;
use std::cmp::Reverse;

pub(crate) fn targets(call: &Call) -> Result<Vec<String>, ApiError> {
    Ok(match call.text("service") {
        "" => vec![call.target("services", &[])],
        service => vec![
            call.target(&format!("services/{}/operations", encoded(service)), &[]),
            call.target("services/graph", &[]),
            call.target("services/routes", &[("service", service), ("client", call.text("client"))]),
        ],
    })
}

pub(crate) fn report(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let service = call.text("service");
    let Some(graph) = bodies.get(1) else {
        let response: Services<'_> = from_slice(&bodies[0])?;
        let mut report = Report::new(call.link("services", &[]), "sorted by errors; set `service` to see one service");
        report.note_completeness(&response.effort.cut_short);
        match response.services.iter().min_by_key(|service| rank(&service.requests)) {
            Some(first) => {
                let arguments = within(call.range, json!({ "service": first.service }));
                report.suggest("The first service in detail", "services", arguments);
            }
            None => report.suggest(
                "Services that send only logs",
                "fields",
                within(call.range, json!({ "field": "service" })),
            ),
        }
        let services =
            response.services.iter().map(|service| (json!({ "service": service.service }), &service.requests));
        report.add("services", by_errors(services));
        return Ok(report);
    };
    let response: Operations<'_> = from_slice(&bodies[0])?;
    let graph: ServiceGraph<'_> = from_slice(graph)?;
    let link = call.link(&format!("service/{}", encoded(service)), &[]);
    let mut report = Report::new(link, "sorted by errors; `search` with `| stats` counts the rest");
    report.note_completeness(&response.effort.cut_short);
    report.note_completeness(&graph.effort.cut_short);
    let operations = &response.operations;
    let q = search_lang::render(&insights::service_filter(service), model::Signal::Spans).unwrap_or_default();
    if operations.is_empty() {
        report.suggest(
            "No spans from this service; find similar names",
            "names",
            json!({ "q": service, "kind": "service" }),
        );
    } else if operations.iter().any(|operation| operation.stats.requests.errors != 0) {
        let arguments = within(call.range, json!({ "q": q, "selected": "status:error" }));
        report.suggest("Common attributes of failed spans", "compare", arguments);
    } else {
        report.suggest("Common attributes of slow spans", "compare", within(call.range, json!({ "q": q })));
    }
    report.suggest(
        "Warning and error logs",
        "patterns",
        within(call.range, json!({ "q": format!("{q} level>=warn") })),
    );
    let gateway: GatewayRoutes<'_> = from_slice(&bodies[2])?;
    report.note_completeness(&gateway.effort.cut_short);
    if !gateway.routes.is_empty() {
        report.add("routes", by_errors(gateway.routes.iter().map(|route| (route_row(route), &route.requests))));
        report.add("clients", gateway.clients.iter().map(|client| json!(client)).collect::<Vec<_>>());
    }
    let operations = operations
        .iter()
        .filter(|operation| !operation.is_route)
        .map(|operation| (json!({ "name": operation.name, "kind": operation.kind }), &operation.stats.requests));
    let callers = graph.edges.iter().filter(|edge| edge.to == service);
    let callees = graph.edges.iter().filter(|edge| edge.from == service);
    report.add("operations", by_errors(operations));
    report.add("callers", by_errors(callers.map(|edge| (json!({ "from": edge.from }), &edge.requests))));
    report.add("callees", by_errors(callees.map(|edge| (json!({ "to": edge.to }), &edge.requests))));
    Ok(report)
}

fn route_row(route: &GatewayRoute<'_>) -> Value {
    let outcomes = route.outcomes.iter().map(|count| (count.outcome.to_string(), json!(count.requests)));
    json!({
        "route": route.route, "upstreams": route.upstreams, "outcomes": Value::Object(outcomes.collect()), "breaker": route.breaker,
        "gateway_p95_nano": route.gateway_p95_nano, "upstream_p95_nano": route.upstream_p95_nano, "clients": route.clients,
    })
}

/// Those with most errors first, then those with most requests.
fn rank(stats: &RequestStats) -> Reverse<(u64, u64)> {
    Reverse((stats.errors, stats.requests))
}

/// Adds its figures to each object, and sorts the objects by [`rank`].
fn by_errors<'a>(all: impl Iterator<Item = (Value, &'a RequestStats)>) -> Vec<Value> {
    let mut all: Vec<_> = all.collect();
    all.sort_by_key(|(_, stats)| rank(stats));
    let rows = all.into_iter().map(|(mut row, stats)| {
        row["requests"] = json!(stats.requests);
        row["errors"] = json!(stats.errors);
        row["p50_nano"] = json!(stats.p50_nano);
        row["p95_nano"] = json!(stats.p95_nano);
        row["p99_nano"] = json!(stats.p99_nano);
        row["proxy"] = json!(stats.proxy);
        row
    });
    rows.collect()
}

pub(crate) fn names_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let parameters = [("q", call.text("q")), ("kind", call.text("kind")), ("limit", call.or("limit", "15"))];
    Ok(vec![address("/api/v1/names", &parameters)])
}

pub(crate) fn names(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let mut report = Report::new(call.timeless_link("", &[]), "raise the limit, or add a word or a kind");
    let response: Names = from_slice(&bodies[0])?;
    report.has_more = response.has_more || response.has_more_messages;
    report.cut_short = json!(response.cut_short).as_str().map(str::to_owned);
    let all = &response.names;
    if let Some(query) = all.first().and_then(|name| name.queries.first()) {
        let (tool, arguments) = match query.signal.as_str() {
            "metrics" => ("metrics", json!({ "query": query.q })),
            signal => ("search", json!({ "signal": signal, "q": query.q })),
        };
        report.suggest("Data for the first match", tool, arguments);
    }
    let names = all.iter().map(|hit| {
        json!({
            "kind": hit.kind, "name": hit.name, "parent": hit.parent, "metric_type": hit.metric_type, "help": hit.help,
            "queries": hit.queries,
        })
    });
    report.add("names", names.collect::<Value>());
    if let Some(MessageHit { query, start, end, .. }) = response.messages.first() {
        let arguments = json!({ "signal": query.signal, "q": query.q, "start": start, "end": end });
        report.suggest("Records of the first message", "search", arguments);
        report.add("messages", &response.messages);
    }
    Ok(report)
}

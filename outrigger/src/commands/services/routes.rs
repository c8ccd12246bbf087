//! `outrigger services GATEWAY --routes`: the routes of a gateway, and its clients.

use super::errors;
use crate::client::api::decode;
use crate::failure::Failure;
use crate::output::response::print;
use crate::output::table::table;
use crate::output::values::{duration, text};
use crate::terminal::note;
use api_types::gateways::{GatewayClient, GatewayRoute, GatewayRoutes};
use serde_json::Value;

const ROUTE_COLUMNS: [&str; 9] =
    ["route", "requests", "errors", "p95", "in gateway", "in upstream", "breaker", "outcomes", "top clients"];

/// Prints the response of `/api/v1/services/routes`.
pub(super) fn show(json: &Value, is_json: bool) -> Result<(), Failure> {
    let found: GatewayRoutes<'_> = decode(json)?;
    print(json, is_json, |_| if found.routes.is_empty() { String::new() } else { tables(&found) })?;
    if found.routes.is_empty() && found.effort.cut_short.reason().is_none() {
        note("no such requests to a gateway in this time range; see docs/gateways.md for what a gateway must send");
    }
    Ok(())
}

fn tables(found: &GatewayRoutes<'_>) -> String {
    let sources: Vec<String> = found.sources.iter().map(|source| source.0.replace('_', " ")).collect();
    let mut shown = table(&ROUTE_COLUMNS, 1..6, found.routes.iter().map(route_cells));
    if !found.clients.is_empty() {
        shown.push('\n');
        shown.push_str(&table(&["client", "requests", "refused"], 1..3, found.clients.iter().map(client_cells)));
    }
    format!("{shown}\nclients: {}; counted from: {}\n", found.client_count, sources.join(", "))
}

fn route_cells(route: &GatewayRoute<'_>) -> Vec<String> {
    let outcomes: Vec<String> =
        route.outcomes.iter().map(|count| format!("{} {}", count.requests, count.outcome)).collect();
    let clients: Vec<String> = route.clients.iter().map(|client| text(&client.client)).collect();
    vec![
        text(&route.route),
        route.requests.requests.to_string(),
        errors(&route.requests),
        duration(route.requests.p95_nano),
        duration(route.gateway_p95_nano),
        duration(route.upstream_p95_nano),
        text(route.breaker.as_deref().unwrap_or("-")),
        text(&outcomes.join(", ")),
        clients.join(", "),
    ]
}

fn client_cells(client: &GatewayClient<'_>) -> Vec<String> {
    vec![text(&client.client), client.requests.to_string(), client.refused.to_string()]
}

//! `outrigger services`: shows the requests, errors and latency of services, of their operations, or of their calls.

mod routes;
mod runtime;

use crate::client::api::{decode, encoded};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::{get, why_nothing};
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::proxies;
use crate::output::response::{JsonArgs, print};
use crate::output::table::table;
use crate::output::values::{duration, text};
use crate::terminal::note;
use api_types::no_results::Nothing;
use api_types::services::{GraphEdge, OperationStats, Operations, RequestStats, ServiceGraph, ServiceStats, Services};

/// Show requests, errors and latency of each service.
#[derive(Debug, clap::Args)]
pub(crate) struct ServicesArgs {
    /// Show the operations of this service
    service: Option<String>,
    /// Show calls between services, including databases, caches and queues
    #[arg(long, conflicts_with = "service")]
    calls: bool,
    /// Show the instances of the service, with their heaps, garbage collection, threads and connection pools
    #[arg(long, requires = "service")]
    runtime: bool,
    /// Show the routes of a gateway, with their outcomes, breakers and clients
    #[arg(long, requires = "service", conflicts_with = "runtime")]
    routes: bool,
    /// With --routes, count only the requests of this client
    #[arg(long, requires = "routes")]
    client: Option<String>,
    #[command(flatten)]
    times: TimesArgs,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger services`
pub(crate) async fn run(args: ServicesArgs) -> Result<(), Failure> {
    if let Some(service) = &args.service
        && args.runtime
    {
        let mut parameters = args.times.parameters();
        parameters.push(("service", service.clone()));
        let json = get(&args.connection.resolve(), "/api/v1/services/runtime", &parameters, "").await?;
        return runtime::show(service, &json, args.output.json);
    }
    if let Some(service) = &args.service
        && args.routes
    {
        let mut parameters = args.times.parameters();
        parameters.push(("service", service.clone()));
        parameters.extend(args.client.clone().map(|client| ("client", client)));
        let json = get(&args.connection.resolve(), "/api/v1/services/routes", &parameters, "").await?;
        return routes::show(&json, args.output.json);
    }
    let path = match &args.service {
        Some(service) => format!("/api/v1/services/{}/operations", encoded(service)),
        None if args.calls => "/api/v1/services/graph".to_owned(),
        None => "/api/v1/services".to_owned(),
    };
    let connection = args.connection.resolve();
    let json = get(&connection, &path, &args.times.parameters(), "").await?;
    let (names, rows, effort): (&[&str], Vec<StatsRow>, _) = if args.service.is_some() {
        let Operations { operations, effort, .. } = decode(&json)?;
        (&["name", "kind"], operations.into_iter().map(operation_row).collect(), effort)
    } else if args.calls {
        let ServiceGraph { edges, effort, .. } = decode(&json)?;
        (&["from", "to"], edges.into_iter().map(call_row).collect(), effort)
    } else {
        let Services { services, effort, .. } = decode(&json)?;
        (&["service"], services.into_iter().map(service_row).collect(), effort)
    };
    print(&json, args.output.json, |_| stats_table(names, &rows) + &proxy_lines(&rows))?;
    if rows.is_empty() && effort.cut_short.reason().is_none() {
        if let Some(service) = &args.service {
            let query = format!("service=\"{}\"", service.replace('\\', r"\\").replace('"', r#"\""#));
            let found = why_nothing(&connection, &args.times, &query).await?;
            if let Some(hint) = near_services(found.as_ref()) {
                note(&hint);
                return Ok(());
            }
        }
        let list = FollowUp::new("services").in_same_range();
        match args.service {
            Some(_) => {
                note(&format!("no spans from that service in this time range; list active services with `{list}`"))
            }
            None if args.calls => note("no calls between services in this time range"),
            None => note("no spans in this time range; see docs/sending-data.md for how to send them"),
        }
    }
    Ok(())
}

/// A line for each service or call that has a proxy.
fn proxy_lines(rows: &[StatsRow]) -> String {
    let lines: String = rows
        .iter()
        .filter_map(|row| Some(format!("  {}: {}\n", row.proxy_name, proxies::summary(row.stats.proxy.as_ref()?))))
        .collect();
    if lines.is_empty() { lines } else { format!("\nsidecars and gateways\n{lines}") }
}

/// The services whose names are similar to one that sent nothing, if there are any.
fn near_services(nothing: Option<&Nothing>) -> Option<String> {
    // A suggestion with a star is a pattern, not a service name.
    let near: Vec<&str> = nothing?.near.iter().map(|near| &*near.found).filter(|name| !name.starts_with('*')).collect();
    let command = FollowUp::new("services").in_same_range().argument(near.first()?);
    Some(format!(
        "no spans from that service in this time range; similar names: {}; try: {command}",
        text(&near.join(", "))
    ))
}

const STATS: [&str; 6] = ["requests", "req/s", "errors", "p50", "p95", "p99"];

/// A service, an operation or a call.
struct StatsRow {
    /// The cells before the figures.
    names: Vec<String>,
    /// Its name in the list of proxies.
    proxy_name: String,
    stats: RequestStats,
}

fn service_row(service: ServiceStats<'_>) -> StatsRow {
    let name = text(&service.service);
    StatsRow { names: vec![name.clone()], proxy_name: name, stats: service.requests }
}

fn operation_row(operation: OperationStats<'_>) -> StatsRow {
    StatsRow { names: vec![text(&operation.name), text(&operation.kind)], ..service_row(operation.stats) }
}

fn call_row(edge: GraphEdge<'_>) -> StatsRow {
    let names = vec![text(&edge.from), text(&edge.to)];
    StatsRow { proxy_name: names.join(" to "), names, stats: edge.requests }
}

/// The given columns, followed by the columns of figures.
fn stats_table(names: &[&str], rows: &[StatsRow]) -> String {
    table(&[names, &STATS].concat(), names.len()..names.len() + STATS.len(), rows.iter().map(stats_cells))
}

/// Formats a row's names, counts and percentiles.
fn stats_cells(row: &StatsRow) -> Vec<String> {
    let StatsRow { names, stats, .. } = row;
    let rate = stats.rate_per_s.map_or_else(|| "-".to_owned(), |rate| format!("{rate:.2}"));
    let counts = [stats.requests.to_string(), rate, errors(stats)];
    let percentiles = [stats.p50_nano, stats.p95_nano, stats.p99_nano].map(duration);
    names.iter().cloned().chain(counts).chain(percentiles).collect()
}

/// How many failed, and their share.
fn errors(stats: &RequestStats) -> String {
    let RequestStats { errors, requests, .. } = *stats;
    if errors == 0 || requests == 0 {
        return errors.to_string();
    }
    // Counts of spans are far below 2^53.
    format!("{errors} ({:.1}%)", errors as f64 * 100.0 / requests as f64)
}

#[cfg(test)]
mod tests;

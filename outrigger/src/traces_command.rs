//! `outrigger traces`, `outrigger trace` and `outrigger services`: show traces and services in a terminal.
//!
//! They are ordinary clients of the collector's HTTP API. All text from senders is escaped before it is printed.

mod journey;
pub(crate) mod proxies;
mod waterfall;

use crate::connection::{Connection, ConnectionArgs};
use crate::failure::Failure;
use crate::findings_command::quoted;
use crate::logs_command::client::{ApiClient, decode, encoded};
use crate::logs_command::view::{escaped, json_line};
use crate::logs_command::{follow, note, nothing, terminal_columns};
use crate::plural::counted;
use crate::query_command::shown;
use crate::table::Table;
use api_types::completeness::Completeness;
use api_types::no_results::Nothing;
use api_types::search::{QueryResponse, SearchResponse};
use api_types::services::{
    GraphEdge, OperationFigures, Operations, RequestFigures, ServiceFigures, ServiceGraph, Services,
};
use api_types::traces::{ClockSkew, TraceSummary, Traces};
use serde::Deserialize;
use serde_json::{Value, json};
use std::io::{self, IsTerminal};
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

/// Find traces by any of their spans: 'service:cart duration>250ms status:error'.
#[derive(Debug, clap::Args)]
pub(crate) struct TracesArgs {
    /// The query that at least one span must match. With pipes, the result is a table: '* | stats p95(duration) by
    /// service, name'
    #[arg(default_value = "")]
    query: String,
    #[command(flatten)]
    times: TimesArgs,
    /// Show the traces with the slowest matching spans in the range, instead of the newest
    #[arg(long)]
    slowest: bool,
    /// Maximum number of traces or table rows [default: 20 traces]
    #[arg(short = 'n', long)]
    limit: Option<usize>,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The time range.
#[derive(Debug, clap::Args)]
pub(crate) struct TimesArgs {
    /// How far back to look, such as 15m, 6h or 7d
    #[arg(long, default_value = "1h", conflicts_with_all = ["start", "end"])]
    since: String,
    /// Start of the time range (inclusive): RFC 3339, or relative such as -2h
    #[arg(long, allow_hyphen_values = true)]
    start: Option<String>,
    /// End of the time range (exclusive), in the same format as --start
    #[arg(long, allow_hyphen_values = true)]
    end: Option<String>,
}

impl TimesArgs {
    /// The start and the end of the range, for an API that has no `since`.
    pub(crate) fn moments(&self) -> [(&'static str, String); 2] {
        let start = self.start.clone().unwrap_or_else(|| format!("-{}", self.since.trim_start_matches('-')));
        [("start", start), ("end", self.end.clone().unwrap_or_else(|| "now".to_owned()))]
    }

    pub(crate) fn parameters(&self) -> Vec<(&'static str, String)> {
        let since = Some(&self.since).filter(|_| self.start.is_none() && self.end.is_none());
        let all = [("since", since), ("start", self.start.as_ref()), ("end", self.end.as_ref())];
        all.into_iter().filter_map(|(name, value)| Some((name, value?.clone()))).collect()
    }
}

/// Show one trace: who called whom, how long each step took, and what was logged meanwhile.
#[derive(Debug, clap::Args)]
pub(crate) struct TraceArgs {
    /// The trace ID, as shown in logs and spans
    trace_id: String,
    /// Show the path of the request through services, caches and queues, with each one's share of the time
    #[arg(long)]
    journey: bool,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// Show requests, errors and latency of each service.
#[derive(Debug, clap::Args)]
pub(crate) struct ServicesArgs {
    /// Show the operations of this service
    service: Option<String>,
    /// Show calls between services, including databases, caches and queues
    #[arg(long, conflicts_with = "service")]
    calls: bool,
    #[command(flatten)]
    times: TimesArgs,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger traces`
pub(crate) async fn traces(args: TracesArgs) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    if args.query.contains('|') {
        let mut body = json!({ "q": args.query });
        args.times.parameters().into_iter().for_each(|(name, value)| body[name] = json!(value));
        if let Some(limit) = args.limit {
            body["limit"] = json!(limit.to_string());
        }
        let json = ApiClient::of(&connection, "/api/v1/spans/query")?.post(&body, &args.query).await?;
        let response: QueryResponse = decode(&json)?;
        // A `|` may also be inside quotes. Then the query has no pipe, and the user wants traces after all.
        if !matches!(response, QueryResponse::WithoutPipes(_)) {
            return print(&json, args.json, |_| shown(&response, columns()));
        }
    }
    let mut parameters = args.times.parameters();
    parameters.push(("q", args.query.clone()));
    parameters.extend(args.limit.map(|limit| ("limit", limit.to_string())));
    if args.slowest {
        parameters.push(("order", "slowest".to_owned()));
    }
    let json = get(&connection, "/api/v1/traces/search", &parameters, &args.query).await?;
    let response: Traces<'_> = decode(&json)?;
    print(&json, args.json, |_| table(&TRACES, 2..5, response.traces.iter().map(trace_cells)))?;
    let shown = response.traces.len();
    if shown == 0 && response.effort.cut_short.reason().is_none() {
        // Find out why no span matched, since a trace is found by any of its spans.
        let found = why_nothing(&connection, &args.times, &args.query).await?;
        let reasons = nothing::reasons(found.as_ref());
        match reasons.as_slice() {
            [] => note("no trace matches; widen --since, or list active services with `outrigger services`"),
            reasons => eprintln!("no trace matches\n{}", reasons.join("\n")),
        }
    }
    if response.has_more {
        let which = if args.slowest { "slowest" } else { "newest" };
        note(&format!("showing the {which} {}; raise -n to see more", counted(shown, "trace")));
    }
    Ok(())
}

/// `outrigger trace`
pub(crate) async fn trace(args: TraceArgs) -> Result<(), Failure> {
    let path = format!("/api/v1/traces/{}", encoded(&args.trace_id));
    if args.journey {
        let json = get(&args.connection.resolve(), &format!("{path}/journey"), &[], "").await?;
        let response = decode(&json)?;
        return print(&json, args.json, |_| journey::drawn(&response));
    }
    let json = get(&args.connection.resolve(), &path, &[], "").await?;
    let response = decode(&json)?;
    print(&json, args.json, |_| waterfall::drawn(&response, columns().unwrap_or(WIDTH_DEFAULT)))
}

/// `outrigger services`
pub(crate) async fn services(args: ServicesArgs) -> Result<(), Failure> {
    let path = match &args.service {
        Some(service) => format!("/api/v1/services/{}/operations", encoded(service)),
        None if args.calls => "/api/v1/services/graph".to_owned(),
        None => "/api/v1/services".to_owned(),
    };
    let connection = args.connection.resolve();
    let json = get(&connection, &path, &args.times.parameters(), "").await?;
    let (names, rows, effort): (&[&str], Vec<FiguresRow>, _) = if args.service.is_some() {
        let Operations { operations, effort, .. } = decode(&json)?;
        (&["name", "kind"], operations.into_iter().map(operation_row).collect(), effort)
    } else if args.calls {
        let ServiceGraph { edges, effort, .. } = decode(&json)?;
        (&["from", "to"], edges.into_iter().map(call_row).collect(), effort)
    } else {
        let Services { services, effort, .. } = decode(&json)?;
        (&["service"], services.into_iter().map(service_row).collect(), effort)
    };
    print(&json, args.json, |_| figures_table(names, &rows) + &proxy_lines(&rows))?;
    if rows.is_empty() && effort.cut_short.reason().is_none() {
        if let Some(service) = &args.service {
            let query = format!("service=\"{}\"", service.replace('\\', r"\\").replace('"', r#"\""#));
            let found = why_nothing(&connection, &args.times, &query).await?;
            if let Some(hint) = near_services(found.as_ref()) {
                note(&hint);
                return Ok(());
            }
        }
        note(match args.service {
            Some(_) => "no spans from that service in this time range; list active services with `outrigger services`",
            None if args.calls => "no calls between services in this time range",
            None => "no spans in this time range; see docs/sending-data.md for how to send them",
        });
    }
    Ok(())
}

/// A line for each service or call that has a proxy.
fn proxy_lines(rows: &[FiguresRow]) -> String {
    let line =
        |row: &FiguresRow| Some(format!("  {}: {}\n", row.proxy_name, proxies::summary(row.figures.proxy.as_ref()?)));
    let lines: String = rows.iter().filter_map(line).collect();
    if lines.is_empty() { lines } else { format!("\nsidecars and gateways\n{lines}") }
}

/// Finds out why no span matches.
async fn why_nothing(connection: &Connection, times: &TimesArgs, query: &str) -> Result<Option<Nothing>, Failure> {
    let why = [("limit", "1".to_owned()), ("why", "true".to_owned()), ("q", query.to_owned())];
    let parameters: Vec<_> = times.parameters().into_iter().chain(why).collect();
    let response: SearchResponse = decode(get(connection, "/api/v1/spans/search", &parameters, query).await?)?;
    Ok(response.summary.nothing)
}

/// The services whose names are similar to one that sent nothing, if there are any.
fn near_services(nothing: Option<&Nothing>) -> Option<String> {
    // A suggestion with a star is a pattern, not a service name.
    let near = nothing?.near.iter().map(|near| text(&near.found)).filter(|name| !name.starts_with('*'));
    let near: Vec<String> = near.collect();
    let first = near.first()?;
    Some(format!(
        "no spans from that service in this time range; similar names: {}; try: outrigger services {}",
        near.join(", "),
        quoted(first)
    ))
}

/// The width when the output is not a terminal.
const WIDTH_DEFAULT: usize = 120;

pub(crate) fn columns() -> Option<usize> {
    io::stdout().is_terminal().then(terminal_columns)
}

pub(crate) async fn get(
    connection: &Connection,
    path: &str,
    parameters: &[(&str, String)],
    query: &str,
) -> Result<Value, Failure> {
    check_environment(connection, parameters).await;
    ApiClient::of(connection, &with_parameters(path, parameters.iter()))?.get(query).await
}

fn with_parameters<'a>(path: &str, parameters: impl Iterator<Item = &'a (&'a str, String)>) -> String {
    let parameters: Vec<String> = parameters.map(|(name, value)| format!("{name}={}", encoded(value))).collect();
    if parameters.is_empty() { path.to_owned() } else { format!("{path}?{}", parameters.join("&")) }
}

/// Says once if the selected environment has sent nothing in the time range of `parameters`: a misspelt one would look healthy.
pub(crate) async fn check_environment(connection: &Connection, parameters: &[(&str, String)]) {
    static IS_CHECKED: AtomicBool = AtomicBool::new(false);
    let Some(own) = connection.environment.as_deref().filter(|_| !IS_CHECKED.swap(true, Ordering::Relaxed)) else {
        return;
    };
    let times = parameters.iter().filter(|(name, _)| ["since", "start", "end", "tz"].contains(name));
    // The command's own request reports what is wrong with the connection.
    let Ok(client) = ApiClient::of(connection, &with_parameters("/api/v1/environments", times)) else { return };
    let Ok(known) = client.get("").await else { return };
    let names: Vec<&str> = list(&known, "environments").iter().filter_map(|one| one["name"].as_str()).collect();
    if !names.is_empty() && !names.contains(&own) {
        note(&escaped(&format!("environment {own} has no recent logs or spans; these have: {}", names.join(", "))));
    }
}

pub(crate) fn print(response: &Value, as_json: bool, render: impl FnOnce(&Value) -> String) -> Result<(), Failure> {
    let text = if as_json { json_line(response, io::stdout().is_terminal()) } else { render(response) };
    crate::print(&text)?;
    if let Some(text) = Completeness::deserialize(response).ok().as_ref().and_then(follow::incomplete_text) {
        note(&text);
    }
    Ok(())
}

pub(crate) fn list<'a>(response: &'a Value, key: &str) -> &'a [Value] {
    response[key].as_array().map_or(&[], Vec::as_slice)
}

const TRACES: [&str; 7] = ["trace", "start", "duration", "spans", "errors", "service", "name"];
const FIGURES: [&str; 6] = ["requests", "req/s", "errors", "p50", "p95", "p99"];

fn trace_cells(trace: &TraceSummary<'_>) -> Vec<String> {
    vec![
        text(&trace.trace_id),
        trace.time.to_string(),
        duration(trace.duration_nano),
        trace.spans.to_string(),
        trace.errors.to_string(),
        trace_service(trace),
        trace_name(trace),
    ]
}

/// A service, an operation or a call.
struct FiguresRow {
    /// The cells before the figures.
    names: Vec<String>,
    /// Its name in the list of proxies.
    proxy_name: String,
    figures: RequestFigures,
}

fn service_row(service: ServiceFigures<'_>) -> FiguresRow {
    let name = text(&service.service);
    FiguresRow { names: vec![name.clone()], proxy_name: name, figures: service.requests }
}

fn operation_row(operation: OperationFigures<'_>) -> FiguresRow {
    FiguresRow { names: vec![text(&operation.name), text(&operation.kind)], ..service_row(operation.figures) }
}

fn call_row(edge: GraphEdge<'_>) -> FiguresRow {
    let names = vec![text(&edge.from), text(&edge.to)];
    FiguresRow { proxy_name: names.join(" to "), names, figures: edge.requests }
}

/// The given columns, followed by the columns of figures.
fn figures_table(names: &[&str], rows: &[FiguresRow]) -> String {
    let cells = |FiguresRow { names, figures, .. }: &FiguresRow| {
        let rate = figures.rate_per_s.map_or_else(|| "-".to_owned(), |rate| format!("{rate:.2}"));
        let counts = [figures.requests.to_string(), rate, errors(figures)];
        let percentiles = [figures.p50_nano, figures.p95_nano, figures.p99_nano].map(duration);
        names.iter().cloned().chain(counts).chain(percentiles).collect()
    };
    table(&[names, &FIGURES].concat(), names.len()..names.len() + FIGURES.len(), rows.iter().map(cells))
}

/// How many failed, and their share.
fn errors(figures: &RequestFigures) -> String {
    let RequestFigures { errors, requests, .. } = *figures;
    if errors == 0 || requests == 0 {
        return errors.to_string();
    }
    // Counts of spans are far below 2^53.
    format!("{errors} ({:.1}%)", errors as f64 * 100.0 / requests as f64)
}

/// A line for each wrong clock of a trace.
fn clock_lines(skews: Option<&[ClockSkew]>) -> String {
    skews.into_iter().flatten().map(|skew| text(&skew.message) + "\n").collect()
}

fn trace_service(trace: &TraceSummary<'_>) -> String {
    text(trace.first.as_ref().or(trace.root.as_ref()).map_or("", |span| &span.service))
}

fn trace_name(trace: &TraceSummary<'_>) -> String {
    match &trace.first {
        Some(first) => format!("{} (not the root)", text(&first.name)),
        None => text(trace.root.as_ref().map_or("", |root| &root.name)),
    }
}

fn text(text: &str) -> String {
    if text.is_empty() { "-".to_owned() } else { escaped(text) }
}

/// A duration with three significant digits.
pub(crate) fn duration(nanos: impl Into<Option<i64>>) -> String {
    let Some(nanos) = nanos.into() else { return "-".to_owned() };
    let digits = nanos.unsigned_abs().checked_ilog10().unwrap_or(0);
    let step = 10i64.pow(digits.saturating_sub(2));
    let rounded = nanos.saturating_add(nanos.signum() * step / 2) / step * step;
    let units = [("s", 1_000_000_000), ("ms", 1_000_000), ("µs", 1_000), ("ns", 1)];
    let (unit, size) = units.into_iter().find(|(_, size)| rounded.abs() >= *size).unwrap_or(("ns", 1));
    // Three digits convert to a double exactly.
    format!("{}{unit}", rounded as f64 / size as f64)
}

fn table(names: &[&str], numeric: Range<usize>, rows: impl ExactSizeIterator<Item = Vec<String>>) -> String {
    if rows.len() == 0 {
        return String::new();
    }
    Table::new(rows).header(names).align_right(numeric).fit(columns()).to_string()
}

#[cfg(test)]
mod tests;

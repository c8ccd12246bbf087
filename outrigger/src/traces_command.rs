//! `outrigger traces`, `outrigger trace` and `outrigger services`: show traces and services in a terminal.
//!
//! They are ordinary clients of the collector's HTTP API. All text from senders is escaped before it is printed.

mod journey;
pub(crate) mod proxies;
mod waterfall;

use crate::connection::{Connection, ConnectionArgs};
use crate::failure::Failure;
use crate::findings_command::quoted;
use crate::logs_command::client::{ApiClient, encoded};
use crate::logs_command::view::{escaped, json_line};
use crate::logs_command::{follow, note, nothing, terminal_columns};
use crate::query_command::shown;
use serde_json::{Value, json};
use std::io::{self, IsTerminal};

/// Find traces by any of their spans: 'service:cart duration>250ms status:error'.
#[derive(Debug, clap::Args)]
pub(crate) struct TracesArgs {
    /// The query that a span of the trace must match. With pipes, the answer is a table of spans: '* | stats
    /// p95(duration) by service, name'
    #[arg(default_value = "")]
    query: String,
    #[command(flatten)]
    times: TimesArgs,
    /// Show the traces with the slowest matching spans in the range, instead of the newest
    #[arg(long)]
    slowest: bool,
    /// Maximum number of traces, 20 by default, or of table rows
    #[arg(short = 'n', long)]
    limit: Option<usize>,
    /// Print the answer as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The time range.
#[derive(Debug, clap::Args)]
pub(crate) struct TimesArgs {
    /// How far back to look, for example 15m, 6h, 7d
    #[arg(long, default_value = "1h", conflicts_with_all = ["start", "end"])]
    since: String,
    /// Start of the range, inclusive: RFC 3339 or -2h
    #[arg(long, allow_hyphen_values = true)]
    start: Option<String>,
    /// End of the range, exclusive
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
    /// The trace id, as shown in records and spans
    trace_id: String,
    /// Show the path of the request through services, caches and queues, with each one's share of the time
    #[arg(long)]
    journey: bool,
    /// Print the answer as JSON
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
    /// Who calls whom, databases, caches and queues included
    #[arg(long, conflicts_with = "service")]
    calls: bool,
    #[command(flatten)]
    times: TimesArgs,
    /// Print the answer as JSON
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
        let answer = ApiClient::of(&connection, "/api/v1/spans/query")?.ask(&body, &args.query).await?;
        // A `|` may also be inside quotes. Then the query has no pipe, and the user wants traces after all.
        if answer.get("has_more").is_some() {
            return print(&answer, args.json, |answer| shown(answer, columns()));
        }
    }
    let mut parameters = args.times.parameters();
    parameters.push(("q", args.query.clone()));
    parameters.extend(args.limit.map(|limit| ("limit", limit.to_string())));
    if args.slowest {
        parameters.push(("order", "slowest".to_owned()));
    }
    let answer = get(&connection, "/api/v1/traces/search", &parameters, &args.query).await?;
    print(&answer, args.json, |answer| table(&TRACES, list(answer, "traces")))?;
    let shown = list(&answer, "traces").len();
    if shown == 0 && answer["cut_short"].is_null() {
        // Ask why no span matched, since a trace is found by any of its spans.
        let found = why_nothing(&connection, &args.times, &args.query).await?;
        let reasons = nothing::reasons(found.get("nothing"));
        match reasons.as_slice() {
            [] => note("no trace matches; widen --since, or see what came in with `outrigger services`"),
            reasons => eprintln!("no trace matches\n{}", reasons.join("\n")),
        }
    }
    if shown == args.limit.unwrap_or(TRACES_DEFAULT) {
        let which = if args.slowest { "slowest" } else { "newest" };
        note(&format!("these are the {shown} {which}; there may be more: a larger -n shows them"));
    }
    Ok(())
}

/// `outrigger trace`
pub(crate) async fn trace(args: TraceArgs) -> Result<(), Failure> {
    let path = format!("/api/v1/traces/{}", encoded(&args.trace_id));
    if args.journey {
        let answer = get(&args.connection.resolve(), &format!("{path}/journey"), &[], "").await?;
        return print(&answer, args.json, journey::drawn);
    }
    let answer = get(&args.connection.resolve(), &path, &[], "").await?;
    print(&answer, args.json, |answer| waterfall::drawn(answer, columns().unwrap_or(WIDTH_DEFAULT)))
}

/// `outrigger services`
pub(crate) async fn services(args: ServicesArgs) -> Result<(), Failure> {
    let (path, key, columns): (String, &str, &[Column]) = match &args.service {
        Some(service) => (format!("/api/v1/services/{}/operations", encoded(service)), "operations", &OPERATIONS),
        None if args.calls => ("/api/v1/services/graph".to_owned(), "edges", &CALLS),
        None => ("/api/v1/services".to_owned(), "services", &SERVICES),
    };
    let connection = args.connection.resolve();
    let answer = get(&connection, &path, &args.times.parameters(), "").await?;
    print(&answer, args.json, |answer| table(columns, list(answer, key)) + &proxy_lines(list(answer, key)))?;
    if list(&answer, key).is_empty() && answer["cut_short"].is_null() {
        if let Some(service) = &args.service {
            let query = format!("service=\"{}\"", service.replace('\\', r"\\").replace('"', r#"\""#));
            let found = why_nothing(&connection, &args.times, &query).await?;
            if let Some(told) = near_services(&found["nothing"]) {
                note(&told);
                return Ok(());
            }
        }
        note(match args.service {
            Some(_) => "no spans of that service came in that time; `outrigger services` lists those that sent some",
            None if args.calls => "no service called another in that time, according to the spans",
            None => "no spans came in that time; docs/traces.md says how services send them",
        });
    }
    Ok(())
}

/// A line for each service or call that has a proxy.
fn proxy_lines(rows: &[Value]) -> String {
    let line = |row: &Value| {
        let name = match row.get("from") {
            Some(from) => format!("{} to {}", text(from), text(&row["to"])),
            None => text(&row["service"]),
        };
        Some(format!("  {name}: {}\n", proxies::summary(&row["proxy"])?))
    };
    let lines: String = rows.iter().filter_map(line).collect();
    if lines.is_empty() { lines } else { format!("\nsidecars and gateways\n{lines}") }
}

/// Asks why no span matches.
async fn why_nothing(connection: &Connection, times: &TimesArgs, query: &str) -> Result<Value, Failure> {
    let why = [("limit", "1".to_owned()), ("why", "true".to_owned()), ("q", query.to_owned())];
    let asked: Vec<_> = times.parameters().into_iter().chain(why).collect();
    get(connection, "/api/v1/spans/search", &asked, query).await
}

/// The services whose names are similar to one that sent nothing, if there are any.
fn near_services(nothing: &Value) -> Option<String> {
    // A suggestion with a star is a pattern, not a service name.
    let near = list(nothing, "near").iter().map(|near| text(&near["found"])).filter(|name| !name.starts_with('*'));
    let near: Vec<String> = near.collect();
    let first = near.first()?;
    Some(format!(
        "no spans of that service came in that time; similar names: {}; try: outrigger services {}",
        near.join(", "),
        quoted(first)
    ))
}

/// How many traces the API returns by default.
const TRACES_DEFAULT: usize = 20;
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
    let parameters: Vec<String> = parameters.iter().map(|(name, value)| format!("{name}={}", encoded(value))).collect();
    let question = if parameters.is_empty() { String::new() } else { format!("?{}", parameters.join("&")) };
    ApiClient::of(connection, &format!("{path}{question}"))?.get(query).await
}

pub(crate) fn print(answer: &Value, as_json: bool, render: impl FnOnce(&Value) -> String) -> Result<(), Failure> {
    let text = if as_json { json_line(answer, io::stdout().is_terminal()) } else { render(answer) };
    crate::print(&text)?;
    if let Some(text) = follow::incomplete_text(answer) {
        note(&text);
    }
    Ok(())
}

pub(crate) fn list<'a>(answer: &'a Value, key: &str) -> &'a [Value] {
    answer[key].as_array().map_or(&[], Vec::as_slice)
}

/// A column of a table: its name, and the function that renders its cells.
type Column = (&'static str, fn(&Value) -> String);

const TRACES: [Column; 7] = [
    ("trace", |trace| text(&trace["trace_id"])),
    ("begun", |trace| text(&trace["time"])),
    ("took", |trace| duration(&trace["duration_nano"])),
    ("spans", |trace| trace["spans"].to_string()),
    ("errors", |trace| trace["errors"].to_string()),
    ("service", trace_service),
    ("name", trace_name),
];
const FIGURES: [Column; 6] = [
    ("requests", |row| row["requests"].to_string()),
    ("a second", |row| format!("{:.2}", row["rate_per_s"].as_f64().unwrap_or(0.0))),
    ("errors", errors),
    ("p50", |row| duration(&row["p50_nano"])),
    ("p95", |row| duration(&row["p95_nano"])),
    ("p99", |row| duration(&row["p99_nano"])),
];
const SERVICES: [Column; 7] = with_figures([("service", |row| text(&row["service"]))]);
const OPERATIONS: [Column; 8] = with_figures([("name", |row| text(&row["name"])), ("kind", |row| text(&row["kind"]))]);
const CALLS: [Column; 8] = with_figures([("from", |row| text(&row["from"])), ("to", |row| text(&row["to"]))]);

/// The given columns, followed by the columns of figures.
const fn with_figures<const NAMES: usize, const ALL: usize>(names: [Column; NAMES]) -> [Column; ALL] {
    assert!(NAMES + FIGURES.len() == ALL);
    let mut all = [FIGURES[0]; ALL];
    let mut place = 0;
    while place < ALL {
        all[place] = if place < NAMES { names[place] } else { FIGURES[place - NAMES] };
        place += 1;
    }
    all
}

/// How many failed, and their share.
fn errors(row: &Value) -> String {
    let (errors, requests) = (row["errors"].as_u64().unwrap_or(0), row["requests"].as_u64().unwrap_or(0));
    if errors == 0 || requests == 0 {
        return errors.to_string();
    }
    // Counts of spans are far below 2^53.
    format!("{errors} ({:.1} %)", errors as f64 * 100.0 / requests as f64)
}

/// A line for each wrong clock of a trace.
fn clock_lines(trace: &Value) -> String {
    list(trace, "clock_skews").iter().map(|skew| text(&skew["message"]) + "\n").collect()
}

fn trace_service(trace: &Value) -> String {
    text(&trace[if trace["first"].is_object() { "first" } else { "root" }]["service"])
}

fn trace_name(trace: &Value) -> String {
    match trace.get("first") {
        Some(first) => format!("{} (not the root)", text(&first["name"])),
        None => text(&trace["root"]["name"]),
    }
}

fn text(value: &Value) -> String {
    value.as_str().filter(|text| !text.is_empty()).map_or_else(|| "-".to_owned(), escaped)
}

/// A duration with three significant digits.
pub(crate) fn duration(nanos: &Value) -> String {
    let Some(nanos) = nanos.as_i64() else { return "-".to_owned() };
    let digits = nanos.unsigned_abs().checked_ilog10().unwrap_or(0);
    let step = 10i64.pow(digits.saturating_sub(2));
    let rounded = nanos.saturating_add(nanos.signum() * step / 2) / step * step;
    let units = [("s", 1_000_000_000), ("ms", 1_000_000), ("µs", 1_000), ("ns", 1)];
    let (unit, size) = units.into_iter().find(|(_, size)| rounded.abs() >= *size).unwrap_or(("ns", 1));
    // Three digits convert to a double exactly.
    format!("{}{unit}", rounded as f64 / size as f64)
}

fn table(columns: &[Column], rows: &[Value]) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let names: Vec<Value> = columns.iter().map(|(name, _)| json!(name)).collect();
    let rows = rows.iter().map(|row| columns.iter().map(|(_, cell)| json!(cell(row))).collect::<Vec<Value>>());
    shown(&json!({ "columns": names, "rows": rows.collect::<Vec<_>>() }), self::columns())
}

#[cfg(test)]
mod tests;

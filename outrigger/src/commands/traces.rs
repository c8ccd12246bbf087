//! `outrigger traces`: finds traces by any of their spans.
//!
//! It is an ordinary client of the collector's HTTP API. All text from senders is escaped before it is printed.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::{get, why_nothing};
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::nothing;
use crate::output::query_result::shown;
use crate::output::records::View;
use crate::output::response::{JsonArgs, print};
use crate::output::table::table;
use crate::output::times::millisecond;
use crate::output::traces::{trace_name, trace_service};
use crate::output::values::{duration, text};
use crate::plural::counted;
use crate::terminal::{columns, note};
use api_types::search::QueryResponse;
use api_types::traces::{TraceSummary, Traces};
use collector::client::Signal;
use serde_json::json;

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
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger traces`
pub(crate) async fn run(args: TracesArgs) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    if args.query.contains('|') {
        let mut body = json!({ "q": args.query });
        for (name, value) in args.times.parameters() {
            body[name] = json!(value);
        }
        if let Some(limit) = args.limit {
            body["limit"] = json!(limit.to_string());
        }
        let json = ApiClient::from_connection(&connection, "/api/v1/spans/query")?.post(&body, &args.query).await?;
        let response: QueryResponse = decode(&json)?;
        // A `|` may also be inside quotes. Then the query has no pipe, and the user wants traces after all.
        if !matches!(response, QueryResponse::WithoutPipes(_)) {
            let view = View::plain(columns());
            return print(&json, args.output.json, |_| shown(&response, &args.query, Signal::Spans, &view));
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
    print(&json, args.output.json, |_| table(&TRACES, 2..5, response.traces.iter().map(trace_cells)))?;
    let shown = response.traces.len();
    if shown == 0 && response.effort.cut_short.reason().is_none() {
        // Find out why no span matched, since a trace is found by any of its spans.
        let found = why_nothing(&connection, &args.times, &args.query).await?;
        let reasons = nothing::reasons(found.as_ref());
        match reasons.as_slice() {
            [] => note(&format!(
                "no trace matches; widen --since, or list active services with `{}`",
                FollowUp::new("services").in_same_range()
            )),
            reasons => eprintln!("no trace matches\n{}", reasons.join("\n")),
        }
    }
    if response.has_more {
        let which = if args.slowest { "slowest" } else { "newest" };
        note(&format!("showing the {which} {}; raise -n to see more", counted(shown, "trace")));
    }
    Ok(())
}

const TRACES: [&str; 7] = ["trace", "start", "duration", "spans", "errors", "service", "name"];

fn trace_cells(trace: &TraceSummary<'_>) -> Vec<String> {
    vec![
        text(&trace.trace_id),
        millisecond(trace.time.timestamp()),
        duration(trace.duration_nano),
        trace.spans.to_string(),
        trace.errors.to_string(),
        trace_service(trace),
        trace_name(trace),
    ]
}

//! `outrigger query`: a search with pipes, printed as a table or as records.
//!
//! It is an ordinary client of the collector's HTTP API. All text from senders is escaped before it is printed, as in
//! `outrigger logs`.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::output::query_result::shown;
use crate::output::response::note_completeness;
use crate::output::{explain, nothing};
use crate::terminal::text::json_line;
use crate::terminal::{note, terminal_columns};
use api_types::no_results::Nothing;
use api_types::search::{QueryRecords, QueryResponse, QueryTable, SearchResponse};
use serde_json::{Value, json};
use std::io::{self, IsTerminal, Write};

/// Search with pipes: 'level>=warn | stats count() as n by service | sort by n desc'.
#[derive(Debug, clap::Args)]
pub(crate) struct QueryArgs {
    /// The query, with optional pipes (see docs/reference/query-language.md). Put '--' before a query that starts with a minus
    query: String,
    /// How far back to look, such as 15m, 6h or 7d
    #[arg(long, default_value = "1h", conflicts_with_all = ["start", "end"])]
    since: String,
    /// Start of the time range (inclusive): RFC 3339, or relative such as -2h
    #[arg(long, allow_hyphen_values = true)]
    start: Option<String>,
    /// End of the time range (exclusive), in the same format as --start
    #[arg(long, allow_hyphen_values = true)]
    end: Option<String>,
    /// Time zone for dates, times and daily buckets in the query, such as Asia/Seoul or +09:00. Output is always in UTC
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true)]
    tz: Option<String>,
    /// Maximum number of rows
    #[arg(short = 'n', long)]
    limit: Option<usize>,
    /// Print each row as a JSON object, one per line
    #[arg(long)]
    json: bool,
    /// Show how much data the query read and skipped
    #[arg(long)]
    explain: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// Runs the query and prints the response.
pub(crate) async fn run(args: QueryArgs) -> Result<(), Failure> {
    let client = ApiClient::from_connection(&args.connection.resolve(), "/api/v1/logs/query")?;
    let mut body = json!({ "q": args.query, "why": true });
    let since = if args.start.is_none() && args.end.is_none() { Some(&args.since) } else { None };
    for (key, value) in
        [("since", since), ("start", args.start.as_ref()), ("end", args.end.as_ref()), ("tz", args.tz.as_ref())]
    {
        if let Some(value) = value {
            body[key] = json!(value);
        }
    }
    if let Some(limit) = args.limit {
        body["limit"] = json!(limit.to_string());
    }
    if args.explain {
        body["explain"] = json!(true);
    }
    let response: QueryResponse = decode(client.post(&body, &args.query).await?)?;
    let columns = io::stdout().is_terminal().then(terminal_columns);
    let text = if args.json { json_lines(&response, columns.is_some()) } else { shown(&response, columns) };
    let mut stdout = io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            return Err(Failure::unavailable(format!("cannot write to the output: {error}")));
        }
        Ok(()) | Err(_) => {}
    }
    note_completeness(response.completeness());
    if matches!(&response, QueryResponse::Table(table) if table.summary.approximate) {
        note(
            "the result is approximate: percentiles and distinct counts are within 1% for the records read, and `top` may lack rare values",
        );
    }
    let has_rows = matches!(&response, QueryResponse::Table(table) if !table.rows.is_empty());
    if let Some(nothing) = response.nothing() {
        eprint!("{}", why_nothing(nothing));
    } else if response.completeness().reason().is_none() && !has_rows && response.records().is_empty() {
        note("no rows found");
    }
    let (explained, scanned, took_ms, has_more) = match response {
        QueryResponse::Table(QueryTable { summary, .. }) | QueryResponse::Records(QueryRecords { summary, .. }) => {
            (summary.explain, summary.scanned, summary.took_ms, summary.has_more)
        }
        QueryResponse::WithoutPipes(SearchResponse { summary, .. }) => {
            (summary.explain, summary.scanned, summary.took_ms, summary.next.is_some())
        }
    };
    if let Some(explained) = &explained {
        eprint!("{}", explain::describe(explained, scanned, took_ms));
    }
    if has_more {
        note("there are more rows; raise --limit to see them");
    }
    Ok(())
}

/// Explains an empty result: the query matched nothing, or no record has a field that the pipes use.
fn why_nothing(why: &Nothing) -> String {
    let is_of_query = !why.conditions.is_empty();
    match nothing::unknown_fields(why) {
        Some(text) if !is_of_query => format!("note: {text}\n"),
        Some(_) | None => nothing::describe(Some(why)),
    }
}

/// Rows of a table as objects, records as the API gives them.
fn json_lines(response: &QueryResponse, is_for_terminal: bool) -> String {
    let QueryResponse::Table(table) = response else {
        return response.records().iter().map(|record| json_line(record, is_for_terminal)).collect();
    };
    let rows = table.rows.iter().map(|row| table.columns.iter().cloned().zip(row.iter().cloned()).collect::<Value>());
    rows.map(|row| json_line(&row, is_for_terminal)).collect()
}

#[cfg(test)]
mod tests;

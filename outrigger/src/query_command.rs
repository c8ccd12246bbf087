//! `outrigger query`: a search with pipes, answered as a table or as records.
//!
//! It is an ordinary client of the collector's HTTP API. All text from senders is escaped before it is printed, as in
//! `outrigger logs`.

use crate::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::logs_command::client::{ApiClient, decode};
use crate::logs_command::view::{Palette, View, columns_of, escaped, fitted, json_line, uncoloured};
use crate::logs_command::{explain, follow, note, nothing, terminal_columns};
use api_types::no_results::Nothing;
use api_types::search::{QueryRecords, QueryResponse, QueryTable, SearchResponse};
use serde_json::{Value, json};
use std::io::{self, IsTerminal, Write};

/// A column is never narrowed below this to fit the terminal.
const CELL_COLUMNS_MIN: usize = 8;
/// When the output is not a terminal, cells are padded to the widest in their column, but at most to this: one cell may
/// have a million characters.
const ALIGNED_COLUMNS_MAX: usize = 256;
/// Between two columns.
const GAP_COLUMNS: usize = 2;

/// Search with pipes: 'level>=warn | stats count() as n by service | sort by n desc'.
#[derive(Debug, clap::Args)]
pub(crate) struct QueryArgs {
    /// The query and its pipes; docs/search.md lists them. Put a query that begins with a minus after '--', so that a
    /// mistyped option is never taken for it
    query: String,
    /// How far back to look, for example 15m, 6h, 7d
    #[arg(long, default_value = "1h", conflicts_with_all = ["start", "end"])]
    since: String,
    /// Start of the range, inclusive: RFC 3339 or -2h
    #[arg(long, allow_hyphen_values = true)]
    start: Option<String>,
    /// End of the range, exclusive
    #[arg(long, allow_hyphen_values = true)]
    end: Option<String>,
    /// The time zone for days and times in the query, and for steps of days: Asia/Seoul, +09:00. Times are printed in
    /// UTC
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true)]
    tz: Option<String>,
    /// Maximum number of rows
    #[arg(short = 'n', long)]
    limit: Option<usize>,
    /// Print each row as a JSON object, one per line
    #[arg(long)]
    json: bool,
    /// Show what was skipped and what was read for the answer
    #[arg(long)]
    explain: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// Runs the query and prints the response.
pub(crate) async fn run(args: QueryArgs) -> Result<(), Failure> {
    let client = ApiClient::of(&args.connection.resolve(), "/api/v1/logs/query")?;
    let mut body = json!({ "q": args.query, "why": true });
    let since = Some(&args.since).filter(|_| args.start.is_none() && args.end.is_none());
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
    let response: QueryResponse = decode(client.ask(&body, &args.query).await?)?;
    let columns = io::stdout().is_terminal().then(terminal_columns);
    let text = if args.json { json_lines(&response, columns.is_some()) } else { shown(&response, columns) };
    let mut stdout = io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            return Err(Failure::unavailable(format!("cannot write to the output: {error}")));
        }
        Ok(()) | Err(_) => {}
    }
    if let Some(text) = follow::incomplete_text(response.completeness()) {
        note(&text);
    }
    let has_rows = matches!(&response, QueryResponse::Table(table) if !table.rows.is_empty());
    if let Some(nothing) = response.nothing() {
        eprint!("{}", why_nothing(nothing));
    } else if response.completeness().reason().is_none() && !has_rows && response.records().is_empty() {
        note("there are no rows");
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
        note("there are more rows; ask for them with --limit");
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

/// The readable form: a table, or one record per line.
pub(crate) fn shown(response: &QueryResponse, columns: Option<usize>) -> String {
    if let QueryResponse::Table(result) = response {
        return table(&result.columns, &result.rows, columns);
    }
    let view = View { palette: Palette::Plain, columns, shows_bodies: false };
    let mut out = String::new();
    for record in response.records() {
        let mut record = record.clone();
        // Fields made by pipes are shown with the attributes, and replace one of the same name.
        if let Some(Value::Object(fields)) = record.get_mut("fields").map(Value::take) {
            match record.get_mut("attributes") {
                Some(Value::Object(attributes)) => attributes.extend(fields),
                _ => record["attributes"] = Value::Object(fields),
            }
        }
        view.render(&record, &mut out);
    }
    out
}

pub(crate) fn table(names: &[impl AsRef<str>], rows: &[Vec<Value>], columns: Option<usize>) -> String {
    let header: Vec<String> = names.iter().map(|name| cell_text(&name.as_ref().into())).collect();
    let texts: Vec<Vec<String>> = rows.iter().map(|row| row.iter().map(cell_text).collect()).collect();
    let mut widths: Vec<usize> = header.iter().map(|text| columns_of(text)).collect();
    for row in &texts {
        for (width, text) in widths.iter_mut().zip(row) {
            *width = (*width).max(columns_of(text));
        }
    }
    match columns {
        Some(columns) => fit(&mut widths, columns),
        // Wider cells overflow their column; nothing is truncated.
        None => widths.iter_mut().for_each(|width| *width = (*width).min(ALIGNED_COLUMNS_MAX)),
    }
    let are_numbers: Vec<bool> = (0..header.len())
        .map(|place| {
            let cells = || rows.iter().filter_map(|row| row.get(place)).filter(|cell| !cell.is_null());
            cells().next().is_some() && cells().all(Value::is_number)
        })
        .collect();
    let mut out = String::new();
    for row in std::iter::once(&header).chain(&texts) {
        let mut line = String::new();
        for (place, (text, width)) in row.iter().zip(&widths).enumerate() {
            if place > 0 {
                line.push_str(&" ".repeat(GAP_COLUMNS));
            }
            if are_numbers[place] && columns_of(text) <= *width {
                line.push_str(&" ".repeat(width - columns_of(text)));
                line.push_str(text);
            } else if columns.is_none() && columns_of(text) > *width {
                line.push_str(text);
            } else {
                line.push_str(&fitted(text, *width));
            }
        }
        out.push_str(line.trim_end());
        out.push('\n');
    }
    out
}

/// Narrows the widest columns until the table fits, or all are at their minimum.
fn fit(widths: &mut [usize], columns: usize) {
    let gaps = GAP_COLUMNS * widths.len().saturating_sub(1);
    while widths.iter().sum::<usize>() + gaps > columns {
        match widths.iter_mut().max() {
            Some(widest) if *widest > CELL_COLUMNS_MIN => *widest -= 1,
            _ => return,
        }
    }
}

/// The text of a cell, with terminal control characters escaped.
fn cell_text(value: &Value) -> String {
    match value {
        Value::Null => "-".to_owned(),
        Value::String(text) => escaped(&uncoloured(text)),
        other => escaped(&other.to_string()),
    }
}

#[cfg(test)]
mod tests;

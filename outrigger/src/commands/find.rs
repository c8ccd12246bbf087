//! `outrigger find`: finds anything that has a name, and shows the command that opens it.

use crate::client::api::decode;
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::failure::Failure;
use crate::output::table::Table;
use crate::output::values::quoted;
use crate::terminal::note;
use crate::terminal::text::{escaped, json_line};
use api_types::names::{NameHit, NameHitKind, Names, NamesCutShort};
use serde_json::json;
use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

/// How long the command keeps polling a collector that is still indexing older data.
const INDEXING_WAIT: Duration = Duration::from_secs(30);
/// A longer help text is cut off in the table.
const HELP_CHARS_MAX: usize = 40;

/// Find services, operations, metrics, topics, cache namespaces, fields and values by name.
#[derive(Debug, clap::Args)]
pub(crate) struct FindArgs {
    /// A name, a prefix, or words from a name; typos are tolerated
    text: Vec<String>,
    /// Search only these kinds of name
    #[arg(long, short, value_delimiter = ',', value_parser = ["service", "operation", "metric", "topic", "namespace", "field", "value"])]
    kind: Vec<String>,
    /// Maximum number of results
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: usize,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger find`
pub(crate) async fn run(args: FindArgs) -> Result<(), Failure> {
    let text = args.text.join(" ");
    let mut parameters = vec![("q", text.clone()), ("limit", args.limit.to_string())];
    if !args.kind.is_empty() {
        parameters.push(("kind", args.kind.join(",")));
    }
    let connection = args.connection.resolve();
    let started = Instant::now();
    // Each request indexes some more, so there is no pause between them.
    let (response, json) = loop {
        let json = get(&connection, "/api/v1/names", &parameters, &text).await?;
        let response: Names = decode(&json)?;
        if response.cut_short != Some(NamesCutShort::Indexing) || started.elapsed() > INDEXING_WAIT {
            break (response, json);
        }
    };
    let url = args.connection.url.as_deref().map_or_else(String::new, |url| format!(" --url {}", quoted(url)));
    let names = &response.names;
    crate::terminal::print(&if args.json { json_line(&json, io::stdout().is_terminal()) } else { shown(names, &url) })?;
    if names.is_empty() {
        note("no name matches; to search the text of records, use `outrigger logs`");
    }
    if let Some(reason) = missing(&response) {
        crate::output::response::note_cut_short(&format!("names may be missing: {reason}"));
    }
    Ok(())
}

/// The table. `options` are added to each command that queries the collector.
fn shown(names: &[NameHit], options: &str) -> String {
    if names.is_empty() {
        return String::new();
    }
    Table::new(names.iter().map(|hit| table_row(options, hit)))
        .header(["kind", "name", "details", "open with"])
        .to_string()
}

/// Returns the cells of the table for one name.
fn table_row(options: &str, hit: &NameHit) -> [String; 4] {
    let kind = json!(hit.kind).as_str().unwrap_or_default().to_owned();
    [kind, hit.name.clone(), about(hit), command(hit, options)]
}

fn about(hit: &NameHit) -> String {
    let help = escaped(hit.help.as_deref().unwrap_or_default());
    match help.char_indices().nth(HELP_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &help[..end]),
        None if !help.is_empty() => help,
        None if let Some(parent) = &hit.parent => format!("of {}", escaped(parent)),
        None if hit.kind == NameHitKind::Metric => escaped(hit.metric_type.as_deref().unwrap_or_default()),
        None => hit.queries.iter().map(|query| escaped(&query.signal)).collect::<Vec<_>>().join(", "),
    }
}

fn command(hit: &NameHit, options: &str) -> String {
    let name = quoted(&hit.name);
    match (hit.kind, hit.queries.first()) {
        (NameHitKind::Topic, _) => format!("outrigger queue tail {name}"),
        (NameHitKind::Namespace, _) => format!("outrigger cache tail --namespace {name}"),
        (_, Some(query)) => {
            let command = match query.signal.as_str() {
                "spans" => "traces",
                "metrics" => "metrics",
                _ => "logs",
            };
            format!("outrigger {command}{options} {}", quoted(&query.q))
        }
        (_, None) => String::new(),
    }
}

fn missing(response: &Names) -> Option<String> {
    Some(match response.cut_short? {
        NamesCutShort::Indexing | NamesCutShort::Replaying => {
            "the collector is still loading its data; try again in a moment".to_owned()
        }
        NamesCutShort::Bridge => {
            let bridges: Vec<String> = response.missing_bridges.iter().map(|name| escaped(name)).collect();
            format!("no response from {}", bridges.join(", "))
        }
        NamesCutShort::Limit => "the name index is full, so names from the oldest data are omitted".to_owned(),
        NamesCutShort::Memory => "the collector has too little memory to index all of its data".to_owned(),
        NamesCutShort::Damaged => "a part is damaged; run `outrigger data check` for details".to_owned(),
        NamesCutShort::Unreachable => "some data could not be fetched from remote storage; try again".to_owned(),
        NamesCutShort::Missing => "a collector is unavailable or lagging".to_owned(),
    })
}

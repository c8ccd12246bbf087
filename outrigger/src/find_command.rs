//! `outrigger find`: finds anything that has a name, and shows the command that opens it.

use crate::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::findings_command::quoted;
use crate::logs_command::note;
use crate::logs_command::view::{escaped, json_line};
use crate::queue_command::view::table;
use crate::traces_command::{get, list};
use serde_json::Value;
use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

/// How long the command keeps asking a collector that is still indexing older data.
const INDEXING_WAIT: Duration = Duration::from_secs(30);
/// A longer help text is cut off in the table.
const HELP_CHARS_MAX: usize = 40;

/// Find services, operations, metrics, topics, cache namespaces, fields and values by name.
#[derive(Debug, clap::Args)]
pub(crate) struct FindArgs {
    /// A name, its beginning, or some of its words; typing errors are tolerated
    text: Vec<String>,
    /// Only names of these kinds
    #[arg(long, short, value_delimiter = ',', value_parser = ["service", "operation", "metric", "topic", "namespace", "field", "value"])]
    kind: Vec<String>,
    /// Maximum number of names
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: usize,
    /// Print the answer as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger find`
pub(crate) async fn run(args: FindArgs) -> Result<(), Failure> {
    let text = args.text.join(" ");
    let mut parameters = vec![("q", text.clone()), ("limit", args.limit.to_string())];
    parameters.extend((!args.kind.is_empty()).then(|| ("kind", args.kind.join(","))));
    let (connection, started) = (args.connection.resolve(), Instant::now());
    // Each request indexes some more, so there is no pause between them.
    let answer = loop {
        let answer = get(&connection, "/api/v1/names", &parameters, &text).await?;
        if answer["cut_short"] != "indexing" || started.elapsed() > INDEXING_WAIT {
            break answer;
        }
    };
    let url = args.connection.url.as_deref().map_or_else(String::new, |url| format!(" --url {}", quoted(url)));
    let names = list(&answer, "names");
    crate::print(&if args.json { json_line(&answer, io::stdout().is_terminal()) } else { shown(names, &url) })?;
    if names.is_empty() {
        note("no name matches; to search the text of records, use `outrigger logs`");
    }
    if let Some(reason) = missing(&answer) {
        note(&format!("names may be missing: {reason}"));
    }
    Ok(())
}

/// The table. `options` are added to each command that queries the collector.
fn shown(names: &[Value], options: &str) -> String {
    if names.is_empty() {
        return String::new();
    }
    let row = |hit: &Value| [plain(&hit["kind"]), plain(&hit["name"]), about(hit), escaped(&command(hit, options))];
    let header = ["kind", "name", "about", "open with"].map(str::to_owned);
    table(&std::iter::once(header).chain(names.iter().map(row)).collect::<Vec<_>>())
}

fn about(hit: &Value) -> String {
    let help = plain(&hit["help"]);
    match help.char_indices().nth(HELP_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &help[..end]),
        None if !help.is_empty() => help,
        None if hit["parent"].is_string() => format!("of {}", plain(&hit["parent"])),
        None if hit["kind"] == "metric" => plain(&hit["metric_type"]),
        None => list(hit, "queries").iter().map(|query| plain(&query["signal"])).collect::<Vec<_>>().join(", "),
    }
}

fn command(hit: &Value, options: &str) -> String {
    let name = quoted(hit["name"].as_str().unwrap_or_default());
    match (hit["kind"].as_str(), list(hit, "queries").first()) {
        (Some("topic"), _) => format!("outrigger queue tail {name}"),
        (Some("namespace"), _) => format!("outrigger cache tail --namespace {name}"),
        (_, Some(query)) => {
            let command = match query["signal"].as_str() {
                Some("spans") => "traces",
                Some("metrics") => "metrics",
                _ => "logs",
            };
            format!("outrigger {command}{options} {}", quoted(query["q"].as_str().unwrap_or_default()))
        }
        (_, None) => String::new(),
    }
}

fn missing(answer: &Value) -> Option<String> {
    Some(match answer["cut_short"].as_str()? {
        "indexing" | "replaying" => "the collector is still reading its data; ask again in a moment".to_owned(),
        "bridge" => {
            let bridges: Vec<String> = list(answer, "missing_bridges").iter().map(plain).collect();
            format!("no answer from {}", bridges.join(", "))
        }
        "limit" => "there are more than the index holds, so those of the oldest data are left out".to_owned(),
        "memory" => "the collector has too little memory to index all of its data".to_owned(),
        "damaged" => "a part is damaged; `outrigger data check` names it".to_owned(),
        "unreachable" => "a part could not be fetched from the bucket; ask again".to_owned(),
        "missing" => "another collector is away or behind".to_owned(),
        other => escaped(other),
    })
}

fn plain(value: &Value) -> String {
    escaped(value.as_str().unwrap_or_default())
}

//! `outrigger find`: finds anything that has a name, and messages by roughly what they say. It shows the command that opens each.

use crate::client::api::decode;
use crate::client::connection::{Connection, ConnectionArgs, URL_DEFAULT};
use crate::client::queries::get;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::JsonArgs;
use crate::output::table::Table;
use crate::output::times::{millisecond, second};
use crate::plural::counted;
use crate::terminal::note;
use crate::terminal::text::{display_width, escaped, fitted, json_line};
use api_types::names::{MessageHit, NameHit, NameHitKind, NameQuery, Names, NamesCutShort};
use serde_json::json;
use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

/// How long the command keeps polling a collector that is still indexing older data.
const INDEXING_WAIT: Duration = Duration::from_secs(30);
/// A longer help text is cut off in the table.
const HELP_CHARS_MAX: usize = 40;
/// A wider message is cut off.
const MESSAGE_WIDTH_MAX: usize = 160;

/// Find services, operations, metrics, topics, cache namespaces, fields and values by name, and messages by their words.
#[derive(Debug, clap::Args)]
pub(crate) struct FindArgs {
    /// A name, a prefix, or words from a name or a message; typos are tolerated
    text: Vec<String>,
    /// Search only these kinds
    #[arg(long, short, value_delimiter = ',', value_parser = ["service", "operation", "metric", "topic", "namespace", "field", "value", "message"])]
    kind: Vec<String>,
    /// Maximum number of results
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: usize,
    #[command(flatten)]
    output: JsonArgs,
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
    let names = &response.names;
    crate::terminal::print(&if args.output.json {
        json_line(&json, io::stdout().is_terminal())
    } else {
        let sections = [shown(names, &connection), shown_messages(&response.messages)];
        sections.into_iter().filter(|section| !section.is_empty()).collect::<Vec<_>>().join("\n")
    })?;
    if names.is_empty() && response.messages.is_empty() {
        note(&format!(
            "no name or message matches; to search the text of records, use `{}`",
            FollowUp::new("logs").argument(&text)
        ));
    }
    if let Some(reason) = missing(&response) {
        crate::output::response::note_cut_short(&format!("names or messages may be missing: {reason}"));
    }
    Ok(())
}

fn shown(names: &[NameHit], connection: &Connection) -> String {
    if names.is_empty() {
        return String::new();
    }
    Table::new(names.iter().map(|hit| table_row(connection, hit)))
        .header(["kind", "name", "details", "open with"])
        .to_string()
}

/// Returns the cells of the table for one name.
fn table_row(connection: &Connection, hit: &NameHit) -> [String; 4] {
    let kind = json!(hit.kind).as_str().unwrap_or_default().to_owned();
    [kind, hit.name.clone(), about(hit), command(hit, connection)]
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

fn command(hit: &NameHit, connection: &Connection) -> String {
    // The bridges of another collector are not at the default addresses, but its web UI reaches them.
    let url = connection.whole_url();
    match (hit.kind, hit.queries.first()) {
        (NameHitKind::Topic, _) if url != URL_DEFAULT => format!("{url}/ui/queues"),
        (NameHitKind::Namespace, _) if url != URL_DEFAULT => format!("{url}/ui/caches"),
        (NameHitKind::Topic, _) => FollowUp::for_bridge("queue tail").argument(&hit.name).to_string(),
        (NameHitKind::Namespace, _) => FollowUp::for_bridge("cache tail").option("namespace", &hit.name).to_string(),
        (_, Some(query)) => search_command(query).to_string(),
        (_, None) => String::new(),
    }
}

fn search_command(query: &NameQuery) -> FollowUp {
    let command = match query.signal.as_str() {
        "spans" => "traces",
        "metrics" => "metrics",
        _ => "logs",
    };
    FollowUp::new(command).argument(&query.q)
}

/// Each message takes three lines, because its text and its search are too long for a table.
fn shown_messages(messages: &[MessageHit]) -> String {
    messages.iter().map(shown_message).collect::<Vec<_>>().join("\n")
}

fn shown_message(hit: &MessageHit) -> String {
    let mut text = escaped(&hit.text);
    if display_width(&text) > MESSAGE_WIDTH_MAX {
        text = fitted(&text, MESSAGE_WIDTH_MAX);
    }
    let service = escaped(&hit.service);
    let count = counted(hit.count, if hit.exception_id.is_some() { "exception" } else { "record" });
    let last = second(hit.last_seen);
    let command = search_command(&hit.query).option("start", millisecond(hit.start.timestamp()));
    format!("{text}\n  {service}, {count}, last at {last}\n  {command}\n")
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
        NamesCutShort::Limit => "the name index is full, so the oldest data is omitted".to_owned(),
        NamesCutShort::Memory => "the collector has too little memory to index all of its data".to_owned(),
        NamesCutShort::Damaged => "a part is damaged; run `outrigger data check` for details".to_owned(),
        NamesCutShort::Unreachable => "some data could not be fetched from remote storage; try again".to_owned(),
        NamesCutShort::Missing => "a collector is unavailable or lagging".to_owned(),
    })
}

//! `outrigger cache keys`, `show`, `delete` and `slow`.

use super::{client, describe_for_cache, size};
use crate::client::api::{decode, encoded};
use crate::client::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::output::follow_up::shell_word;
use crate::output::response::{JsonArgs, print};
use crate::output::table::Table;
use crate::output::times::millisecond_from_text;
use crate::output::values::duration;
use crate::plural::counted;
use crate::terminal::text::escaped;
use crate::terminal::{columns, note};
use cache_proxy::api_types::{Databases, KeyContent, KeyPage, KeySummary, SlowCommands};

/// The options of `outrigger cache keys`.
#[derive(Debug, clap::Args)]
#[command(mut_args(describe_for_cache))]
pub(crate) struct KeysArgs {
    /// List only keys that start with this text, such as `user:`
    #[arg(default_value = "")]
    prefix: String,
    /// Number of the database [default: 0, or that of the backend's URL]
    #[arg(long, visible_alias = "db")]
    database: Option<usize>,
    /// Continue an earlier listing
    #[arg(long)]
    cursor: Option<String>,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The options of `outrigger cache show`.
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    key: KeyArgs,
}

/// A key at a cache-proxy.
#[derive(Debug, clap::Args)]
#[command(mut_args(describe_for_cache))]
pub(crate) struct KeyArgs {
    /// The full key, such as `user:7`
    key: String,
    /// Number of the database [default: 0, or that of the backend's URL]
    #[arg(long, visible_alias = "db")]
    database: Option<usize>,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The options of `outrigger cache delete`.
#[derive(Debug, clap::Args)]
pub(crate) struct DeleteArgs {
    /// Delete the key; without this, only show what it holds
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    key: KeyArgs,
}

fn database_suffix(database: Option<usize>) -> String {
    database.map_or_else(String::new, |number| format!("&database={number}"))
}

impl KeyArgs {
    async fn call(&self, method: &str) -> Result<serde_json::Value, Failure> {
        let path = format!("/v1/key?key={}{}", encoded(&self.key), database_suffix(self.database));
        client(&self.connection)?.call(method, &path).await
    }
}

pub(super) async fn keys(args: KeysArgs) -> Result<(), Failure> {
    let client = client(&args.connection)?;
    let cursor = args.cursor.map(|cursor| format!("&cursor={}", encoded(&cursor)));
    let path = format!(
        "/v1/keys?prefix={}{}{}",
        encoded(&args.prefix),
        database_suffix(args.database),
        cursor.unwrap_or_default()
    );
    let json = client.call("GET", &path).await?;
    if args.output.json {
        return print(&json, true, |_| String::new());
    }
    let KeyPage { prefixes, keys, cursor } = decode(json)?;
    let at_least = if cursor.is_some() { "at least " } else { "" };
    let folders = prefixes
        .into_iter()
        .map(|(prefix, keys)| [prefix, "prefix".into(), format!("{at_least}{}", counted(keys, "key")), String::new()]);
    let rows: Vec<[String; 4]> = folders
        .chain(keys.iter().map(|key| [key.key.clone(), key.kind.clone(), format_size(key), format_ttl(key)]))
        .collect();
    if rows.is_empty() {
        note(if cursor.is_some() { "no keys with this prefix so far" } else { "no keys with this prefix" });
    } else {
        crate::terminal::print(
            &Table::new(rows).header(["key", "type", "size", "expires in"]).align_right([2, 3]).to_string(),
        )?;
    }
    if let Some(cursor) = &cursor {
        note(&format!("there may be more; continue with --cursor {}", shell_word(cursor)));
    }
    if args.database.is_none() && args.prefix.is_empty() {
        let Databases { databases, default } = decode(client.call("GET", "/v1/databases").await?)?;
        for other in databases.iter().filter(|other| other.number != default) {
            note(&format!("--database {} has {}", other.number, counted(other.keys, "key")));
        }
    }
    Ok(())
}

fn format_size(key: &KeySummary) -> String {
    key.bytes.map(size).or_else(|| key.elements.map(|count| counted(count, "element"))).unwrap_or_default()
}

fn format_ttl(key: &KeySummary) -> String {
    key.ttl_ms.map_or_else(|| "never".to_owned(), |millis| format!("{}s", millis.div_ceil(1_000)))
}

pub(super) async fn show(ShowArgs { output, key }: ShowArgs) -> Result<(), Failure> {
    let json = key.call("GET").await?;
    if output.json {
        return print(&json, true, |_| String::new());
    }
    let KeyContent { summary, value, entries } = decode(json)?;
    let facts = [
        ["type".to_owned(), summary.kind.clone()],
        ["size".to_owned(), format_size(&summary)],
        ["expires in".to_owned(), format_ttl(&summary)],
    ];
    if let Some((rows, all)) = entries.as_ref().zip(summary.elements).filter(|(rows, all)| (rows.len() as u64) < *all) {
        note(&format!("showing {} of {all} elements", rows.len()));
    }
    let content =
        value.map(|value| escaped(&value) + "\n").or_else(|| entries.map(|rows| Table::new(rows).to_string()));
    crate::terminal::print(&format!("{}\n{}", Table::new(facts), content.unwrap_or_default()))
}

pub(super) async fn delete(DeleteArgs { yes, key }: DeleteArgs) -> Result<(), Failure> {
    if !yes {
        let KeyContent { summary, .. } = decode(key.call("GET").await?)?;
        let what = format!("a {} of {}", escaped(&summary.kind), format_size(&summary));
        return Err(Failure::usage(format!("this would delete {what} for good; add --yes to do it")));
    }
    key.call("DELETE").await?;
    crate::terminal::print("1 key deleted\n")
}

pub(super) async fn slow(connection: &ConnectionArgs, output: JsonArgs) -> Result<(), Failure> {
    let json = client(connection)?.call("GET", "/v1/slow-commands").await?;
    if output.json {
        return print(&json, true, |_| String::new());
    }
    let SlowCommands { commands } = decode(json)?;
    if commands.is_empty() {
        note("no slow commands; `CONFIG SET slowlog-log-slower-than MICROSECONDS` changes the threshold");
        return Ok(());
    }
    let rows = commands.into_iter().map(|command| {
        let took = duration(i64::try_from(command.took_us.saturating_mul(1_000)).ok());
        [millisecond_from_text(&command.time), took, command.client, command.arguments.join(" ")]
    });
    crate::terminal::print(
        &Table::new(rows).header(["time", "took", "client", "command"]).align_right([1]).fit(columns()).to_string(),
    )
}

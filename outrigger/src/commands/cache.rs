//! `outrigger cache`: shows what a cache-proxy holds and how well it works. An ordinary client of its HTTP API.

mod browse;
mod client;

use crate::client::api::{decode, encoded};
use crate::client::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::output::table::Table;
use cache_proxy::api_types::{BatchResponse, HotKeys, KeyCounts, Stats, TailLine};
use clap::{Args, Subcommand};
use client::CacheClient;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::ops::ControlFlow;

/// The default URL of a cache-proxy's HTTP API.
const URL_DEFAULT: &str = "http://127.0.0.1:7071";
const URL_VARIABLE: &str = "OUTRIGGER_CACHE_URL";

/// The subcommands of `outrigger cache`.
#[derive(Debug, Subcommand)]
pub(crate) enum CacheCommand {
    /// Show memory usage and hit rate
    Stats(StatsArgs),
    /// List the most frequently used keys
    Hot(HotArgs),
    /// Print the string value of a key
    Get(GetArgs),
    /// List keys by prefix, like folders
    Keys(browse::KeysArgs),
    /// Show a key of any type, with its time to live and its first elements
    Show(browse::KeyArgs),
    /// Delete a key of any type
    Delete(browse::DeleteArgs),
    /// List the latest slow commands
    Slow(StatsArgs),
    /// Stream commands as they complete, with their service, outcome and duration
    Tail(TailArgs),
}

/// The options of `outrigger cache stats` and `outrigger cache slow`.
#[derive(Debug, Args)]
#[command(mut_args(describe_for_cache))]
pub(crate) struct StatsArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The options of `outrigger cache hot`.
#[derive(Debug, Args)]
#[command(mut_args(describe_for_cache))]
pub(crate) struct HotArgs {
    /// Number of keys to list, up to 100
    #[arg(long, default_value_t = 10)]
    limit: u8,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The options of `outrigger cache tail`.
#[derive(Debug, Args)]
#[command(mut_args(describe_for_cache))]
pub(crate) struct TailArgs {
    /// Show only commands from this service, identified by its token name or client name
    #[arg(long)]
    service: Option<String>,
    /// Show only commands for keys that start with `NAMESPACE:`
    #[arg(long)]
    namespace: Option<String>,
    /// Show only this command, such as `get`
    #[arg(long)]
    command: Option<String>,
    /// Exit after this many commands [default: run until Ctrl-C]
    #[arg(long)]
    limit: Option<u64>,
    /// Print JSON, one object per line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The options of `outrigger cache get`.
#[derive(Debug, Args)]
#[command(mut_args(describe_for_cache))]
pub(crate) struct GetArgs {
    /// The full key, such as `user:7`
    key: String,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// Sends the request and prints the result.
pub(crate) async fn run(command: CacheCommand) -> Result<(), Failure> {
    match command {
        CacheCommand::Stats(args) => {
            crate::terminal::print(&stats_text(&post(&args.connection, "/v1/stats", &json!({})).await?))
        }
        CacheCommand::Hot(args) => {
            let path = format!("/v1/hot?limit={}", args.limit);
            crate::terminal::print(&hot_text(&post(&args.connection, &path, &json!({})).await?))
        }
        CacheCommand::Get(args) => {
            let BatchResponse::<Value> { mut values } =
                post(&args.connection, "/v1/batch", &json!({ "get": [args.key] })).await?;
            match values.remove(&args.key).flatten() {
                Some(Value::String(text)) => crate::terminal::print(&format!("{text}\n")),
                None => Err(Failure::unavailable(format!("no string value found at key {:?}", args.key))),
                Some(bytes) => crate::terminal::print(&format!("{bytes}\n")),
            }
        }
        CacheCommand::Keys(args) => browse::keys(args).await,
        CacheCommand::Show(args) => browse::show(args).await,
        CacheCommand::Delete(args) => browse::delete(args).await,
        CacheCommand::Slow(args) => browse::slow(&args.connection).await,
        CacheCommand::Tail(args) => tail(&args).await,
    }
}

async fn tail(args: &TailArgs) -> Result<(), Failure> {
    let wanted = [("service", &args.service), ("namespace", &args.namespace), ("command", &args.command)];
    let wanted = wanted.into_iter().filter_map(|(name, text)| Some(format!("{name}={}", encoded(text.as_ref()?))));
    let path = format!("/v1/tail?{}", wanted.collect::<Vec<_>>().join("&"));
    let mut left = args.limit.unwrap_or(u64::MAX);
    if left == 0 {
        return Ok(());
    }
    client(&args.connection)?
        .follow(&path, |line| {
            crate::terminal::print(&if args.json { format!("{line}\n") } else { tail_text(&decode(line)?) })?;
            left -= 1;
            Ok(if left == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })
        .await
}

async fn post<T: DeserializeOwned>(connection: &ConnectionArgs, path: &str, body: &Value) -> Result<T, Failure> {
    decode(client(connection)?.post(path, body).await?)
}

/// Replaces the help of the connection options, which is written for the collector.
fn describe_for_cache(arg: clap::Arg) -> clap::Arg {
    match arg.get_id().as_str() {
        "url" => arg.help(format!("URL of the cache-proxy's HTTP API [default: {URL_DEFAULT}] [env: {URL_VARIABLE}]")),
        "token_file" => {
            arg.help("File that contains an access token with the `cache` scope [env: OUTRIGGER_TOKEN_FILE]")
        }
        "environment" => arg.hide(true),
        _ => arg,
    }
}

fn client(connection: &ConnectionArgs) -> Result<CacheClient, Failure> {
    CacheClient::new(&connection.resolve_for_bridge(URL_VARIABLE, URL_DEFAULT))
}

fn stats_text(Stats { usage, commands, refused }: &Stats) -> String {
    let mut rows = vec![
        ("keys", usage.keys.to_string()),
        ("memory", format!("{} of {}", used_memory(&usage.counts), size(usage.limit_bytes))),
        ("clients", usage.clients.to_string()),
        ("commands", format!("{commands} ({refused} refused)")),
        ("reads", reads(&usage.counts)),
        ("expired", usage.counts.expired.unwrap_or(0).to_string()),
        ("evicted", usage.counts.evicted.unwrap_or(0).to_string()),
    ];
    for namespace in &usage.namespaces {
        rows.push((
            &namespace.name,
            format!("{}, reads: {}", used_memory(&namespace.counts), reads(&namespace.counts)),
        ));
    }
    Table::new(rows.iter().map(|(name, value)| [*name, value.as_str()])).to_string()
}

/// Formats the memory that keys use; an unknown size counts as zero.
fn used_memory(counts: &KeyCounts) -> String {
    size(counts.bytes.unwrap_or(0))
}

/// The number of reads, and how many of them were hits.
fn reads(KeyCounts { hits, misses, .. }: &KeyCounts) -> String {
    let all = hits + misses;
    (hits * 100).checked_div(all).map_or("none yet".to_owned(), |share| format!("{all} ({share}% hits)"))
}

fn size(bytes: u64) -> String {
    basics::ByteSize(bytes).rounded()
}

fn hot_text(response: &HotKeys) -> String {
    let rows = response.keys.iter().map(|hot| {
        let bytes = hot.bytes.map_or_else(String::new, size);
        [hot.frequency.to_string(), hot.kind.clone().unwrap_or_default(), bytes, hot.key.clone()]
    });
    Table::new(rows).header(["frequency", "type", "size", "key"]).align_right([0, 2]).to_string()
}

/// One command on a line: time, service, command, key, outcome, duration.
fn tail_text(line: &TailLine) -> String {
    let [time, service, command, outcome, key] =
        [&line.time, &line.service, &line.command, &line.outcome, &line.key].map(|text| service::escape::escaped(text));
    let time = time.split_once('T').map_or(&*time, |(_, time)| time);
    let millis = line.took_us as f64 / 1_000.0;
    let left_out = line.left_out.map_or_else(String::new, |count| format!("... {count} more\n"));
    let service = if service.is_empty() { "-" } else { &service };
    // The widths are fixed, because each line is printed before the next one is known.
    format!(
        "{left_out}{:<15.15}  {service:<12}  {:<8}  {outcome:<9}  {millis:>9.3}ms  {key}\n",
        time.trim_end_matches('Z'),
        command.to_uppercase(),
    )
}

#[cfg(test)]
mod tests;

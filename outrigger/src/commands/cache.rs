//! `outrigger cache`: shows what a cache-proxy holds and how well it works. An ordinary client of its HTTP API.

mod browse;
mod client;

use crate::client::api::{decode, encoded};
use crate::client::connection::{ConnectionArgs, describe_for_bridge};
use crate::failure::Failure;
use crate::output::response::{JsonArgs, print};
use crate::output::table::Table;
use crate::output::times::millisecond_from_text;
use cache_proxy::api_types::{BatchResponse, HotKeys, KeyCounts, Stats, TailLine};
use clap::{Args, Subcommand};
use client::CacheClient;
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
    Show(browse::ShowArgs),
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
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The options of `outrigger cache hot`.
#[derive(Debug, Args)]
#[command(mut_args(describe_for_cache))]
pub(crate) struct HotArgs {
    /// Number of keys to list, up to 100
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: u8,
    #[command(flatten)]
    output: JsonArgs,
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
    #[arg(short = 'n', long)]
    limit: Option<u64>,
    #[command(flatten)]
    output: JsonArgs,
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
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// Sends the request and prints the result.
pub(crate) async fn run(command: CacheCommand) -> Result<(), Failure> {
    match command {
        CacheCommand::Stats(args) => {
            let json = post(&args.connection, "/v1/stats", &json!({})).await?;
            let stats: Stats = decode(&json)?;
            print(&json, args.output.json, |_| stats_text(&stats))
        }
        CacheCommand::Hot(args) => {
            let json =
                post(&args.connection, &format!("/v1/hot?names=escaped&limit={}", args.limit), &json!({})).await?;
            let keys: HotKeys = decode(&json)?;
            print(&json, args.output.json, |_| hot_text(&keys))
        }
        CacheCommand::Get(args) => {
            let json = post(&args.connection, "/v1/batch", &json!({ "get": [args.key] })).await?;
            let BatchResponse::<Value> { mut values } = decode(json)?;
            match values.remove(&args.key).flatten() {
                Some(value) if args.output.json => print(&value, true, |_| String::new()),
                Some(Value::String(text)) => crate::terminal::print(&format!("{text}\n")),
                None => Err(Failure::unavailable(format!("no string value found at key {:?}", args.key))),
                Some(bytes) => crate::terminal::print(&format!("{bytes}\n")),
            }
        }
        CacheCommand::Keys(args) => browse::keys(args).await,
        CacheCommand::Show(args) => browse::show(args).await,
        CacheCommand::Delete(args) => browse::delete(args).await,
        CacheCommand::Slow(args) => browse::slow(&args.connection, args.output).await,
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
            crate::terminal::print(&if args.output.json { format!("{line}\n") } else { tail_text(&decode(line)?) })?;
            left -= 1;
            Ok(if left == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })
        .await
}

async fn post(connection: &ConnectionArgs, path: &str, body: &Value) -> Result<Value, Failure> {
    client(connection)?.post(path, body).await
}

fn describe_for_cache(arg: clap::Arg) -> clap::Arg {
    describe_for_bridge(
        arg,
        format!("URL of the cache-proxy's HTTP API [default: {URL_DEFAULT}] [env: {URL_VARIABLE}]"),
        "cache",
    )
}

fn client(connection: &ConnectionArgs) -> Result<CacheClient, Failure> {
    CacheClient::new(&connection.resolve_for_bridge(URL_VARIABLE, URL_DEFAULT))
}

fn stats_text(Stats { usage, commands, refused }: &Stats) -> String {
    // Redis reports a `maxmemory` of 0 when it has no limit.
    let limit =
        if usage.limit_bytes == 0 { ", no limit".to_owned() } else { format!(" of {}", size(usage.limit_bytes)) };
    let mut rows = vec![
        ("keys", usage.keys.to_string()),
        ("memory", format!("{}{limit}", used_memory(&usage.counts))),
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
        [format!("{:.2}", hot.requests_per_second), hot.kind.clone().unwrap_or_default(), bytes, hot.key.clone()]
    });
    Table::new(rows).header(["requests/s", "type", "size", "key"]).align_right([0, 2]).to_string()
}

/// One command on a line: time, service, command, key, outcome, duration.
fn tail_text(line: &TailLine) -> String {
    let [time, service, command, outcome, key] =
        [&line.time, &line.service, &line.command, &line.outcome, &line.key].map(|text| service::escape::escaped(text));
    let time = millisecond_from_text(&time);
    let time = time.split_once('T').map_or(&*time, |(_, time)| time);
    let millis = line.took_us as f64 / 1_000.0;
    let left_out = line.left_out.map_or_else(String::new, |count| format!("... {count} more\n"));
    let service = if service.is_empty() { "-" } else { &service };
    // The widths are fixed, because each line is printed before the next one is known.
    format!(
        "{left_out}{time:<12.12}  {service:<12}  {:<8}  {outcome:<9}  {millis:>9.3}ms  {key}\n",
        command.to_uppercase(),
    )
}

#[cfg(test)]
mod tests;

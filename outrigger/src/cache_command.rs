//! `outrigger cache`: shows what a cache-proxy holds and how well it works. An ordinary client of its HTTP API.

mod client;

use crate::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::logs_command::client::encoded;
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
    /// Show how full the cache is, and its hit rate [--url or OUTRIGGER_CACHE_URL, else http://127.0.0.1:7071]
    Stats(StatsArgs),
    /// Show the most used keys
    Hot(HotArgs),
    /// Print the string value of a key
    Get(GetArgs),
    /// Print commands as they are answered, with their client, outcome and duration
    Tail(TailArgs),
}

/// The options of `outrigger cache stats`.
#[derive(Debug, Args)]
pub(crate) struct StatsArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The options of `outrigger cache hot`.
#[derive(Debug, Args)]
pub(crate) struct HotArgs {
    /// Number of keys; at most 100
    #[arg(long, default_value_t = 10)]
    limit: u8,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The options of `outrigger cache tail`.
#[derive(Debug, Args)]
pub(crate) struct TailArgs {
    /// Only commands of this service: the name of its token, or the client name of its connections
    #[arg(long)]
    service: Option<String>,
    /// Only commands for keys that begin with this name and a colon
    #[arg(long)]
    namespace: Option<String>,
    /// Only this command, such as get
    #[arg(long)]
    command: Option<String>,
    /// Stop after this many commands; by default, run until Ctrl-C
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
pub(crate) struct GetArgs {
    /// The full key, as Redis clients name it
    key: String,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// Sends the request and prints the result.
pub(crate) async fn run(command: CacheCommand) -> Result<(), Failure> {
    match command {
        CacheCommand::Stats(args) => crate::print(&stats_text(&ask(&args.connection, "/v1/stats", &json!({})).await?)),
        CacheCommand::Hot(args) => {
            let path = format!("/v1/hot?limit={}", args.limit);
            crate::print(&hot_text(&ask(&args.connection, &path, &json!({})).await?))
        }
        CacheCommand::Get(args) => {
            let response = ask(&args.connection, "/v1/batch", &json!({ "get": [args.key] })).await?;
            match &response["values"][&args.key] {
                Value::String(text) => crate::print(&format!("{text}\n")),
                Value::Null => Err(Failure::unavailable(format!("there is no string value under {:?}", args.key))),
                bytes => crate::print(&format!("{bytes}\n")),
            }
        }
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
            crate::print(&if args.json { format!("{line}\n") } else { tail_text(line) })?;
            left -= 1;
            Ok(if left == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })
        .await
}

async fn ask(connection: &ConnectionArgs, path: &str, body: &Value) -> Result<Value, Failure> {
    client(connection)?.ask(path, body).await
}

fn client(connection: &ConnectionArgs) -> Result<CacheClient, Failure> {
    let mut resolved = connection.resolve();
    // OUTRIGGER_URL names a collector.
    let said = std::env::var(URL_VARIABLE).ok().filter(|url| !url.is_empty());
    resolved.url = connection.url.clone().or(said).unwrap_or_else(|| URL_DEFAULT.to_owned());
    CacheClient::new(&resolved)
}

fn stats_text(stats: &Value) -> String {
    let number = |name: &str| stats[name].as_u64().unwrap_or(0);
    let mut lines = vec![
        ("keys", number("keys").to_string()),
        ("memory", format!("{} of {}", size(number("bytes")), size(number("limit_bytes")))),
        ("clients", number("clients").to_string()),
        ("commands", format!("{}, {} of them refused", number("commands"), number("refused"))),
        ("reads", reads(stats)),
        ("expired", number("expired").to_string()),
        ("evicted", number("evicted").to_string()),
    ];
    for namespace in stats["namespaces"].as_array().into_iter().flatten() {
        let name = namespace["name"].as_str().unwrap_or_default();
        lines.push((name, format!("{}, {}", size(namespace["bytes"].as_u64().unwrap_or(0)), reads(namespace))));
    }
    lines.iter().map(|(name, value)| format!("{name:<10} {value}\n")).collect()
}

/// The number of reads, and how many of them were hits.
fn reads(counts: &Value) -> String {
    let (hits, misses) = (counts["hits"].as_u64().unwrap_or(0), counts["misses"].as_u64().unwrap_or(0));
    let all = hits + misses;
    (hits * 100).checked_div(all).map_or("none yet".to_owned(), |share| format!("{all}, {share}% hits"))
}

fn size(bytes: u64) -> String {
    basics::ByteSize(bytes).rounded()
}

fn hot_text(response: &Value) -> String {
    let mut text = format!("{:>9}  {:<6}  {:>8}  key\n", "frequency", "type", "size");
    for hot in response["keys"].as_array().into_iter().flatten() {
        let key = hot["key"].as_str().unwrap_or_default();
        text.push_str(&format!(
            "{:>9}  {:<6}  {:>8}  {}\n",
            hot["frequency"].as_u64().unwrap_or(0),
            hot["type"].as_str().unwrap_or_default(),
            hot["bytes"].as_u64().map_or_else(String::new, size),
            service::escape::escaped(key)
        ));
    }
    text
}

/// One command on a line: time, service, command, key, outcome, duration.
fn tail_text(seen: &Value) -> String {
    let text = |name: &str| service::escape::escaped(seen[name].as_str().unwrap_or_default()).to_string();
    let time = text("time");
    let time = time.split_once('T').map_or(&*time, |(_, time)| time);
    let millis = seen["took_us"].as_f64().unwrap_or(0.0) / 1_000.0;
    let left_out = seen["left_out"].as_u64().map_or_else(String::new, |count| format!("... {count} more\n"));
    let service = match text("service") {
        service if service.is_empty() => "-".to_owned(),
        service => service,
    };
    format!(
        "{left_out}{:<15.15}  {service:<12}  {:<8}  {:<9}  {millis:>9.3}ms  {}\n",
        time.trim_end_matches('Z'),
        text("command").to_uppercase(),
        text("outcome"),
        text("key"),
    )
}

#[cfg(test)]
mod tests;

//! `outrigger queue`: topics, publish, pull, tail, dead, redrive, routes, retake.
//!
//! An ordinary client of the queue-bridge's HTTP API. All text from publishers is escaped before it is printed, or
//! printed as JSON.

mod client;
pub(crate) mod view;

use crate::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::logs_command::client::encoded;
use client::{Call, QueueClient};
use serde_json::{Value, json};
use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::time::Duration;

/// The default URL of the queue-bridge.
const URL_DEFAULT: &str = "http://127.0.0.1:7072";
const URL_VARIABLE: &str = "OUTRIGGER_QUEUE_URL";
/// The interval between polls for new messages.
const TAIL_INTERVAL: Duration = Duration::from_millis(500);
/// Longest message that is read from standard input; the queue-bridge accepts none longer.
const INPUT_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// The subcommands of `outrigger queue`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum QueueCommand {
    /// List topics and subscriptions, with their backlogs
    Topics(TopicsArgs),
    /// Publish a message from an argument or from standard input
    Publish(PublishArgs),
    /// Pull messages from a subscription and print them, one JSON object per line; they are settled as done once
    /// printed
    Pull(PullArgs),
    /// Print messages as they are published, without consuming them
    Tail(TailArgs),
    /// List the dead letters of a subscription
    Dead(DeadArgs),
    /// Redeliver dead letters
    Redrive(RedriveArgs),
    /// List the routes to RabbitMQ: what they moved, what was refused, and what they wait for
    Routes(RoutesArgs),
    /// Retry RabbitMQ messages that their topic did not accept
    Retake(RetakeArgs),
}

/// The address of the queue-bridge, and the credentials for it.
#[derive(Debug, Clone, Default, clap::Args)]
pub(crate) struct QueueConnectionArgs {
    /// The URL of the queue-bridge, http:// or https:// [default: http://127.0.0.1:7072] [env: OUTRIGGER_QUEUE_URL]
    #[arg(long)]
    url: Option<String>,
    /// A file that holds a token of scope queue [env: OUTRIGGER_TOKEN_FILE]
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// For https://: the authorities to trust, in PEM, instead of those of the system [env: OUTRIGGER_CA_FILE]
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// For https://: the client certificate, in PEM [env: OUTRIGGER_CERTIFICATE_FILE]
    #[arg(long, value_name = "FILE")]
    certificate_file: Option<PathBuf>,
    /// For https://: the key of that certificate, in PEM [env: OUTRIGGER_KEY_FILE]
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
}

/// `outrigger queue topics`.
#[derive(Debug, clap::Args)]
pub(crate) struct TopicsArgs {
    /// Print each topic as a JSON object, one per line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue publish`.
#[derive(Debug, clap::Args)]
pub(crate) struct PublishArgs {
    /// The topic; it is created if it is missing
    topic: String,
    /// The payload; read from standard input by default
    data: Option<String>,
    /// The content type of the payload [default: application/json when it is JSON, else text/plain]
    #[arg(long)]
    content_type: Option<String>,
    /// A second message with this key within ten minutes counts as a duplicate
    #[arg(long)]
    idempotency_key: Option<String>,
    /// Messages with the same key are delivered in order, one at a time
    #[arg(long)]
    ordering_key: Option<String>,
    /// Deliver it only after this delay, for example 30s
    #[arg(long)]
    delay: Option<String>,
    /// Stop delivering it after this time, for example 1h
    #[arg(long)]
    ttl: Option<String>,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue pull`.
#[derive(Debug, clap::Args)]
pub(crate) struct PullArgs {
    /// The topic
    topic: String,
    /// The subscription; if it is missing it is created, starting at the oldest message
    #[arg(long, short)]
    subscription: String,
    /// Maximum number of messages
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: u32,
    /// How long to wait for the first one: seconds, or a duration such as 500ms
    #[arg(long, default_value = "0", value_parser = wait_ms)]
    wait: u64,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue tail`.
#[derive(Debug, clap::Args)]
pub(crate) struct TailArgs {
    /// The topic
    topic: String,
    /// First print this many of the existing messages
    #[arg(short = 'n', long, default_value_t = 10)]
    lines: u32,
    /// Exit after printing the existing messages
    #[arg(long)]
    no_follow: bool,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue dead`.
#[derive(Debug, clap::Args)]
pub(crate) struct DeadArgs {
    /// The topic
    topic: String,
    /// The subscription
    #[arg(long, short)]
    subscription: String,
    /// Maximum number of dead letters
    #[arg(short = 'n', long, default_value_t = 100)]
    limit: u32,
    /// Print each as a JSON object with its message, one per line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue redrive`.
#[derive(Debug, clap::Args)]
#[group(id = "which", required = true, multiple = false, args = ["all", "sequences", "reason"])]
pub(crate) struct RedriveArgs {
    /// The topic
    topic: String,
    /// The subscription
    #[arg(long, short)]
    subscription: String,
    /// All dead letters
    #[arg(long)]
    all: bool,
    /// The dead letters with these sequences, as `outrigger queue dead` shows them
    #[arg(long = "sequence", value_name = "SEQUENCE")]
    sequences: Vec<u64>,
    /// All dead letters with this reason
    #[arg(long)]
    reason: Option<String>,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue routes`.
#[derive(Debug, clap::Args)]
pub(crate) struct RoutesArgs {
    /// Print each route as a JSON object, one per line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue retake`.
#[derive(Debug, clap::Args)]
pub(crate) struct RetakeArgs {
    /// The RabbitMQ queue that they came from
    queue: String,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

impl QueueConnectionArgs {
    fn client(&self) -> Result<QueueClient, Failure> {
        let said = std::env::var(URL_VARIABLE).ok().filter(|url| !url.is_empty());
        let url = self.url.clone().or(said).unwrap_or_else(|| URL_DEFAULT.to_owned());
        let args = ConnectionArgs {
            url: Some(url),
            token_file: self.token_file.clone(),
            ca_file: self.ca_file.clone(),
            certificate_file: self.certificate_file.clone(),
            key_file: self.key_file.clone(),
            ..ConnectionArgs::default()
        };
        QueueClient::new(&args.resolve())
    }
}

/// Runs a subcommand and prints its result.
pub(crate) async fn run(command: QueueCommand) -> Result<(), Failure> {
    match command {
        QueueCommand::Topics(args) => topics(args).await,
        QueueCommand::Publish(args) => publish(args).await,
        QueueCommand::Pull(args) => pull(args).await,
        QueueCommand::Tail(args) => tail(args).await,
        QueueCommand::Dead(args) => dead(args).await,
        QueueCommand::Redrive(args) => redrive(args).await,
        QueueCommand::Routes(args) => routes(args).await,
        QueueCommand::Retake(args) => retake(args).await,
    }
}

fn of_subscription(topic: &str, subscription: &str) -> String {
    format!("/topics/{}/subscriptions/{}", encoded(topic), encoded(subscription))
}

async fn topics(args: TopicsArgs) -> Result<(), Failure> {
    let response = args.connection.client()?.call(Call::get("/topics")).await?;
    let topics = view::list(&response, "topics");
    if args.json { print(&view::lines(topics)) } else { print(&view::topics(topics)) }.map(drop)
}

async fn publish(args: PublishArgs) -> Result<(), Failure> {
    let payload = match args.data {
        Some(data) => data.into_bytes(),
        None => read_input()?,
    };
    let is_json = serde_json::from_slice::<serde::de::IgnoredAny>(&payload).is_ok();
    let content_type = args.content_type.as_deref().unwrap_or(if is_json { "application/json" } else { "text/plain" });
    let headers = [
        ("content-type", Some(content_type)),
        ("idempotency-key", args.idempotency_key.as_deref()),
        ("outrigger-ordering-key", args.ordering_key.as_deref()),
        ("outrigger-delay", args.delay.as_deref()),
        ("outrigger-ttl", args.ttl.as_deref()),
    ];
    let path = format!("/topics/{}/messages", encoded(&args.topic));
    let headers = headers.into_iter().filter_map(|(name, text)| Some((name, text?))).collect();
    let response = args.connection.client()?.call(Call { method: "POST", path, headers, body: payload }).await?;
    let duplicate = if response["duplicate"] == true { " (it was there already)" } else { "" };
    print(&format!("{} {}{duplicate}\n", response["sequence"], view::text(&response["id"]))).map(drop)
}

fn read_input() -> Result<Vec<u8>, Failure> {
    let mut payload = Vec::new();
    let read = io::stdin().lock().take(INPUT_BYTES_MAX + 1).read_to_end(&mut payload);
    read.map_err(|error| Failure::usage(format!("cannot read standard input: {error}")))?;
    Ok(payload)
}

fn wait_ms(text: &str) -> Result<u64, String> {
    match text.parse::<u32>() {
        Ok(seconds) => Ok(u64::from(seconds) * 1_000),
        Err(_) => basics::quantity::parse_duration_ms(text).map_err(|error| format!("{text:?} {error}")),
    }
}

async fn pull(args: PullArgs) -> Result<(), Failure> {
    let client = args.connection.client()?;
    let path = of_subscription(&args.topic, &args.subscription);
    let asked = json!({ "max_messages": args.limit, "wait_ms": args.wait });
    let response = client.call(Call::post(format!("{path}/pull"), &asked)).await?;
    let messages = view::list(&response, "messages");
    if messages.is_empty() {
        eprintln!("outrigger: there are no messages");
        return Ok(());
    }
    // Messages are settled only once printed: if the output is closed, they stay for the next pull.
    let is_read = print(&view::lines(messages))?;
    let action = if is_read { "ack" } else { "release" };
    let receipts = messages.iter().map(|message| json!({ "receipt": message["receipt"], "action": action }));
    let settled = client.call(Call::post(format!("{path}/settle"), &Value::Array(receipts.collect()))).await?;
    let lost = view::list(&settled, "results").iter().filter(|result| result["result"] != "done").count();
    if lost > 0 {
        eprintln!("outrigger: the lease of {lost} messages had ended; they will be redelivered");
    }
    Ok(())
}

async fn tail(args: TailArgs) -> Result<(), Failure> {
    let client = args.connection.client()?;
    let path = format!("/topics/{}", encoded(&args.topic));
    let end = client.call(Call::get(&path)).await?["next_sequence"].as_u64().unwrap_or(1);
    let mut next = end.saturating_sub(u64::from(args.lines)).max(1);
    loop {
        let page = client.call(Call::get(&format!("{path}/messages?from={next}"))).await?;
        let messages = view::list(&page, "messages");
        if !print(&view::lines(messages))? {
            return Ok(());
        }
        next = messages.last().and_then(|last| last["sequence"].as_u64()).map_or(next, |last| last + 1);
        if page["next"].is_null() {
            if args.no_follow {
                return Ok(());
            }
            tokio::time::sleep(TAIL_INTERVAL).await;
        }
    }
}

async fn dead(args: DeadArgs) -> Result<(), Failure> {
    let path = of_subscription(&args.topic, &args.subscription);
    let call = Call::get(&format!("{path}/dead-letters?limit={}", args.limit));
    let response = args.connection.client()?.call(call).await?;
    let letters = view::list(&response, "dead_letters");
    if letters.is_empty() {
        eprintln!("outrigger: there are no dead letters");
    }
    if args.json { print(&view::lines(letters)) } else { print(&view::dead_letters(letters)) }?;
    if !response["next"].is_null() {
        eprintln!("outrigger: there are more; ask for them with --limit");
    }
    Ok(())
}

async fn redrive(args: RedriveArgs) -> Result<(), Failure> {
    let which = match (&args.reason, args.all) {
        (Some(reason), _) => json!({ "reason": reason }),
        (None, true) => json!({ "all": true }),
        (None, false) => json!({ "sequences": args.sequences }),
    };
    let path = format!("{}/dead-letters/redrive", of_subscription(&args.topic, &args.subscription));
    let response = args.connection.client()?.call(Call::post(path, &which)).await?;
    let ttl = match response["ttl_removed"].as_u64() {
        None | Some(0) => String::new(),
        Some(count) => format!(" ({count} had a time to live, which no longer applies)"),
    };
    print(&format!("{} sent back{ttl}\n", response["count"])).map(drop)
}

async fn routes(args: RoutesArgs) -> Result<(), Failure> {
    let response = args.connection.client()?.call(Call::get("/routes")).await?;
    let routes = view::list(&response, "routes");
    if routes.is_empty() {
        eprintln!("outrigger: there are no routes; queue.rabbitmq in the configuration makes them");
    }
    if args.json { print(&view::lines(routes)) } else { print(&view::routes(routes)) }.map(drop)
}

async fn retake(args: RetakeArgs) -> Result<(), Failure> {
    let call = Call::post("/routes/retake".to_owned(), &json!({ "queue": args.queue }));
    let response = args.connection.client()?.call(call).await?;
    print(&format!("{} handed over again\n", response["count"])).map(drop)
}

/// Prints a result; `false` when the pipe is closed, as with `head`.
fn print(text: &str) -> Result<bool, Failure> {
    let mut stdout = io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(Failure::unavailable(format!("cannot write to the output: {error}"))),
    }
}

//! `outrigger queue`: topics, publish, pull, tail, peek, consumers, purge, dead, redrive, requirements.
//!
//! All but the last are ordinary clients of the queue-bridge's HTTP API. All text from publishers is escaped before it is printed, or
//! printed as JSON.

mod client;
mod requirements;
mod view;

use crate::client::api::{decode, encoded};
use crate::client::connection::{ConnectionArgs, describe_for_bridge};
use crate::failure::Failure;
use crate::output::response::JsonArgs;
use crate::plural::counted;
use crate::terminal::text::escaped;
use client::{Call, QueueClient};
use queue_bridge::api_types::{
    Backlog, Changed, ConsumerList, DeadLetters, Deliveries, DeliveryBody, MessageFields, Messages, Results, Stored,
    SubscriptionBody, TopicBody, Topics,
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::io::{self, Read, Write};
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
    /// Pull messages from a subscription, print them as JSON lines, and acknowledge them
    Pull(PullArgs),
    /// Print messages as they are published, without consuming them
    Tail(TailArgs),
    /// Print the oldest unsettled messages of a subscription as JSON lines, without leasing them
    Peek(PeekArgs),
    /// List who has pulled from a subscription in the last hour
    Consumers(ConsumersArgs),
    /// Drop all unsettled messages of a subscription
    Purge(PurgeArgs),
    /// List the dead letters of a subscription
    Dead(DeadArgs),
    /// Return dead letters to their subscription for redelivery
    Redrive(RedriveArgs),
    /// Print the topics, queues and permissions that the queue-bridge needs at its broker, or verify them
    Requirements(requirements::RequirementsArgs),
}

/// The address of the queue-bridge, and the credentials for it.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(mut_args(describe_for_queue))]
pub(crate) struct QueueConnectionArgs {
    #[command(flatten)]
    args: ConnectionArgs,
}

fn describe_for_queue(arg: clap::Arg) -> clap::Arg {
    describe_for_bridge(arg, format!("URL of the queue-bridge [default: {URL_DEFAULT}] [env: {URL_VARIABLE}]"), "queue")
}

/// `outrigger queue topics`.
#[derive(Debug, clap::Args)]
pub(crate) struct TopicsArgs {
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue publish`.
#[derive(Debug, clap::Args)]
pub(crate) struct PublishArgs {
    /// Topic to publish to; created if it does not exist
    topic: String,
    /// The payload; read from standard input by default
    data: Option<String>,
    /// The content type of the payload [default: application/json when it is JSON, else text/plain]
    #[arg(long)]
    content_type: Option<String>,
    /// Deduplicate messages that are published with this key within ten minutes
    #[arg(long)]
    idempotency_key: Option<String>,
    /// Deliver messages that share this key in order, one at a time
    #[arg(long)]
    ordering_key: Option<String>,
    /// Delay delivery by this duration, such as 30s
    #[arg(long)]
    delay: Option<String>,
    /// Expire the message after this duration, such as 1h
    #[arg(long)]
    ttl: Option<String>,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue pull`.
#[derive(Debug, clap::Args)]
pub(crate) struct PullArgs {
    /// Name of the topic
    topic: String,
    /// Subscription to pull from; if it does not exist, it is created at the oldest message
    #[arg(long, short)]
    subscription: String,
    /// Maximum number of messages
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: u32,
    /// How long to wait for the first message: seconds, or a duration such as 500ms
    #[arg(long, default_value = "0", value_parser = wait_ms)]
    wait: u64,
    // Messages are always printed as JSON.
    #[command(flatten)]
    _output: JsonArgs,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue tail`.
#[derive(Debug, clap::Args)]
pub(crate) struct TailArgs {
    /// Name of the topic
    topic: String,
    /// Number of existing messages to print first
    #[arg(short = 'n', long, default_value_t = 10)]
    lines: u32,
    /// Exit after printing the existing messages
    #[arg(long)]
    no_follow: bool,
    // Messages are always printed as JSON.
    #[command(flatten)]
    _output: JsonArgs,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// A subscription at a queue-bridge.
#[derive(Debug, clap::Args)]
pub(crate) struct SubscriptionArgs {
    /// Name of the topic
    topic: String,
    /// Name of the subscription
    #[arg(long, short)]
    subscription: String,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue peek`.
#[derive(Debug, clap::Args)]
pub(crate) struct PeekArgs {
    /// Maximum number of messages
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: u32,
    // Messages are always printed as JSON.
    #[command(flatten)]
    _output: JsonArgs,
    #[command(flatten)]
    of: SubscriptionArgs,
}

/// `outrigger queue consumers`.
#[derive(Debug, clap::Args)]
pub(crate) struct ConsumersArgs {
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    of: SubscriptionArgs,
}

/// `outrigger queue purge`.
#[derive(Debug, clap::Args)]
pub(crate) struct PurgeArgs {
    /// Drop the messages; without this, only show how many there are
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    of: SubscriptionArgs,
}

/// `outrigger queue dead`.
#[derive(Debug, clap::Args)]
pub(crate) struct DeadArgs {
    /// Name of the topic
    topic: String,
    /// Name of the subscription
    #[arg(long, short)]
    subscription: String,
    /// Maximum number of dead letters
    #[arg(short = 'n', long, default_value_t = 100)]
    limit: u32,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue redrive`.
#[derive(Debug, clap::Args)]
#[group(id = "which", required = true, multiple = false, args = ["all", "sequences", "reason"])]
pub(crate) struct RedriveArgs {
    /// Name of the topic
    topic: String,
    /// Name of the subscription
    #[arg(long, short)]
    subscription: String,
    /// Redrive all dead letters
    #[arg(long)]
    all: bool,
    /// Redrive the dead letter with this sequence number, as shown by `outrigger queue dead`; can be repeated
    #[arg(long = "sequence", value_name = "SEQUENCE")]
    sequences: Vec<u64>,
    /// Redrive all dead letters with this reason
    #[arg(long)]
    reason: Option<String>,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

impl QueueConnectionArgs {
    fn client(&self) -> Result<QueueClient, Failure> {
        QueueClient::new(&self.args.resolve_for_bridge(URL_VARIABLE, URL_DEFAULT))
    }
}

/// Runs a subcommand and prints its result.
pub(crate) async fn run(command: QueueCommand) -> Result<(), Failure> {
    match command {
        QueueCommand::Topics(args) => topics(args).await,
        QueueCommand::Publish(args) => publish(args).await,
        QueueCommand::Pull(args) => pull(args).await,
        QueueCommand::Tail(args) => tail(args).await,
        QueueCommand::Peek(args) => peek(args).await,
        QueueCommand::Consumers(args) => consumers(args).await,
        QueueCommand::Purge(args) => purge(args).await,
        QueueCommand::Dead(args) => dead(args).await,
        QueueCommand::Redrive(args) => redrive(args).await,
        QueueCommand::Requirements(args) => requirements::run(args).await,
    }
}

fn subscription_path(topic: &str, subscription: &str) -> String {
    format!("/topics/{}/subscriptions/{}", encoded(topic), encoded(subscription))
}

/// Lists arrive as raw JSON, so that `--json` prints fields that this version does not know.
fn decode_all<T: DeserializeOwned>(values: &[Value]) -> Result<Vec<T>, Failure> {
    values.iter().map(decode).collect()
}

async fn topics(args: TopicsArgs) -> Result<(), Failure> {
    let Topics::<Value> { topics } = args.connection.client()?.call(Call::get("/topics")).await?;
    print(&if args.output.json { view::lines(&topics) } else { view::topics(&decode_all(&topics)?) }).map(drop)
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
    let Stored { id, sequence, duplicate, .. } =
        args.connection.client()?.call(Call { method: "POST", path, headers, body: payload }).await?;
    let duplicate = if duplicate { " (duplicate)" } else { "" };
    print(&format!("{sequence} {}{duplicate}\n", escaped(&id))).map(drop)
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
    let path = subscription_path(&args.topic, &args.subscription);
    let body = json!({ "max_messages": args.limit, "wait_ms": args.wait });
    let Deliveries::<Vec<Value>> { messages, .. } = client.call(Call::post(format!("{path}/pull"), &body)).await?;
    if messages.is_empty() {
        eprintln!("outrigger: no messages available");
        return Ok(());
    }
    // Messages are settled only once printed: if the output is closed, they stay for the next pull.
    let deliveries: Vec<DeliveryBody> = decode_all(&messages)?;
    let is_read = print(&view::lines(&messages))?;
    let action = if is_read { "ack" } else { "release" };
    let receipts = deliveries.iter().map(|delivery| json!({ "receipt": delivery.receipt, "action": action }));
    let Results { results } =
        client.call(Call::post(format!("{path}/settle"), &Value::Array(receipts.collect()))).await?;
    let lost = results.iter().filter(|result| result.result != "done").count();
    if lost > 0 {
        eprintln!("outrigger: {} will be redelivered because the lease expired", counted(lost, "message"));
    }
    Ok(())
}

async fn tail(args: TailArgs) -> Result<(), Failure> {
    let client = args.connection.client()?;
    let path = format!("/topics/{}", encoded(&args.topic));
    let end = client.call::<TopicBody>(Call::get(&path)).await?.next_sequence;
    // A broker has none, and the next request gets the refusal that says what to do.
    let end = end.unwrap_or(0);
    let mut next = end.saturating_sub(u64::from(args.lines)).max(1);
    loop {
        let Messages::<Value> { messages, next: next_page } =
            client.call(Call::get(&format!("{path}/messages?from={next}"))).await?;
        if !print(&view::lines(&messages))? {
            return Ok(());
        }
        if let Some(last) = messages.last() {
            next = decode::<MessageFields>(last)?.sequence + 1;
        }
        if next_page.is_none() {
            if args.no_follow {
                return Ok(());
            }
            tokio::time::sleep(TAIL_INTERVAL).await;
        }
    }
}

async fn peek(PeekArgs { limit, of, .. }: PeekArgs) -> Result<(), Failure> {
    let path = format!("{}/messages?limit={limit}", subscription_path(&of.topic, &of.subscription));
    let Backlog::<Value> { messages, limitation } = of.connection.client()?.call(Call::get(&path)).await?;
    print(&view::lines(&messages))?;
    match limitation {
        Some(limitation) => eprintln!("outrigger: this backend lists {}", escaped(&limitation)),
        None if messages.is_empty() => eprintln!("outrigger: no messages are waiting"),
        None => {}
    }
    Ok(())
}

async fn consumers(ConsumersArgs { output, of }: ConsumersArgs) -> Result<(), Failure> {
    let path = format!("{}/consumers", subscription_path(&of.topic, &of.subscription));
    let response: Value = of.connection.client()?.call(Call::get(&path)).await?;
    if output.json {
        return print(&view::lines(&[response])).map(drop);
    }
    let ConsumerList { consumers } = decode(response)?;
    if consumers.is_empty() {
        eprintln!("outrigger: no pulls in the last hour; webhooks and native clients of a broker are not listed");
        return Ok(());
    }
    print(&view::consumers(&consumers)).map(drop)
}

async fn purge(PurgeArgs { yes, of }: PurgeArgs) -> Result<(), Failure> {
    let client = of.connection.client()?;
    let path = subscription_path(&of.topic, &of.subscription);
    if !yes {
        let SubscriptionBody { depth, .. } = client.call(Call::get(&path)).await?;
        return Err(Failure::usage(format!(
            "this would drop {} for good; add --yes to do it",
            counted(depth, "message")
        )));
    }
    let Changed { count, .. } = client.call(Call::post(format!("{path}/purge"), &json!({}))).await?;
    print(&format!("{} dropped\n", counted(count, "message"))).map(drop)
}

async fn dead(args: DeadArgs) -> Result<(), Failure> {
    let path = subscription_path(&args.topic, &args.subscription);
    let call = Call::get(&format!("{path}/dead-letters?limit={}", args.limit));
    let DeadLetters::<Value> { dead_letters, next } = args.connection.client()?.call(call).await?;
    if dead_letters.is_empty() {
        eprintln!("outrigger: there are no dead letters");
    }
    print(&if args.output.json {
        view::lines(&dead_letters)
    } else {
        view::dead_letters(&decode_all(&dead_letters)?)
    })?;
    if next.is_some() {
        eprintln!("outrigger: there are more dead letters; raise --limit to see them");
    }
    Ok(())
}

async fn redrive(args: RedriveArgs) -> Result<(), Failure> {
    let which = match (&args.reason, args.all) {
        (Some(reason), _) => json!({ "reason": reason }),
        (None, true) => json!({ "all": true }),
        (None, false) => json!({ "sequences": args.sequences }),
    };
    let path = format!("{}/dead-letters/redrive", subscription_path(&args.topic, &args.subscription));
    let Changed { count, ttl_removed } = args.connection.client()?.call(Call::post(path, &which)).await?;
    let ttl = match ttl_removed {
        None | Some(0) => String::new(),
        Some(count) => format!(" ({count} had a time to live, which no longer applies)"),
    };
    print(&format!("{} redriven{ttl}\n", counted(count, "message"))).map(drop)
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

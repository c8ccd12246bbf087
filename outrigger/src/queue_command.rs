//! `outrigger queue`: topics, publish, pull, tail, dead, redrive, routes, retake.
//!
//! A client of the queue-bridge's HTTP API like any other. Everything a publisher wrote is made harmless before it is printed,
//! or printed as JSON.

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

/// Where the queue-bridge is when nobody says otherwise.
const URL_DEFAULT: &str = "http://127.0.0.1:7072";
const URL_VARIABLE: &str = "OUTRIGGER_QUEUE_URL";
/// Pause between two looks for new messages.
const TAIL_INTERVAL: Duration = Duration::from_millis(500);
/// Longest message that is read from standard input; the queue-bridge takes no longer one.
const INPUT_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// What to do about queues.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum QueueCommand {
    /// List topics and subscriptions, with what waits in them
    Topics(TopicsArgs),
    /// Publish a message: as typed, or from standard input
    Publish(PublishArgs),
    /// Take messages from a subscription and print them, one JSON object a line; they are settled as done once printed
    Pull(PullArgs),
    /// Print messages as they are published, without consuming them
    Tail(TailArgs),
    /// List the dead letters of a subscription
    Dead(DeadArgs),
    /// Hand dead letters out again
    Redrive(RedriveArgs),
    /// List the routes to RabbitMQ: what they moved, what was refused, and what they wait for
    Routes(RoutesArgs),
    /// Hand messages of RabbitMQ that could not be taken to their topic once more
    Retake(RetakeArgs),
}

/// Which queue-bridge, and as whom.
#[derive(Debug, Clone, Default, clap::Args)]
pub(crate) struct QueueConnectionArgs {
    /// Where the queue-bridge is, http:// or https:// [default: http://127.0.0.1:7072] [env: OUTRIGGER_QUEUE_URL]
    #[arg(long)]
    url: Option<String>,
    /// A file that holds a token of scope queue [env: OUTRIGGER_TOKEN_FILE]
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// For https://: the authorities to trust, in PEM, instead of those of the system [env: OUTRIGGER_CA_FILE]
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// For https://: the certificate to show, in PEM [env: OUTRIGGER_CERTIFICATE_FILE]
    #[arg(long, value_name = "FILE")]
    certificate_file: Option<PathBuf>,
    /// For https://: the key of that certificate, in PEM [env: OUTRIGGER_KEY_FILE]
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
}

/// `outrigger queue topics`.
#[derive(Debug, clap::Args)]
pub(crate) struct TopicsArgs {
    /// Print each topic as a JSON object, one a line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue publish`.
#[derive(Debug, clap::Args)]
pub(crate) struct PublishArgs {
    /// The topic; it is made when it is missing
    topic: String,
    /// The payload; without it standard input is read
    data: Option<String>,
    /// What the payload is [default: application/json when it is JSON, else text/plain]
    #[arg(long)]
    content_type: Option<String>,
    /// A second message with this key within ten minutes is the same message
    #[arg(long)]
    idempotency_key: Option<String>,
    /// Messages with one key are handed out one after the other
    #[arg(long)]
    ordering_key: Option<String>,
    /// Hand it out only after so long, for example 30s
    #[arg(long)]
    delay: Option<String>,
    /// Hand it out no more after so long, for example 1h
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
    /// The subscription; it is made when it is missing, and begins with the oldest message
    #[arg(long, short)]
    subscription: String,
    /// Most messages
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: u32,
    /// How long to wait for the first one, in seconds
    #[arg(long, default_value_t = 0)]
    wait: u32,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue tail`.
#[derive(Debug, clap::Args)]
pub(crate) struct TailArgs {
    /// The topic
    topic: String,
    /// Print so many of the messages that are there first
    #[arg(short = 'n', long, default_value_t = 10)]
    lines: u32,
    /// End when all that are there are printed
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
    /// Most dead letters
    #[arg(short = 'n', long, default_value_t = 100)]
    limit: u32,
    /// Print each as a JSON object with its message, one a line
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
    /// These, by the sequences that `outrigger queue dead` shows
    #[arg(long = "sequence", value_name = "SEQUENCE")]
    sequences: Vec<u64>,
    /// All with this reason
    #[arg(long)]
    reason: Option<String>,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue routes`.
#[derive(Debug, clap::Args)]
pub(crate) struct RoutesArgs {
    /// Print each route as a JSON object, one a line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: QueueConnectionArgs,
}

/// `outrigger queue retake`.
#[derive(Debug, clap::Args)]
pub(crate) struct RetakeArgs {
    /// The queue of RabbitMQ that they came from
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

/// Does one thing and prints what came of it.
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
    let answer = args.connection.client()?.call(Call::get("/topics")).await?;
    let topics = view::list(&answer, "topics");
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
    let answer = args.connection.client()?.call(Call { method: "POST", path, headers, body: payload }).await?;
    let duplicate = if answer["duplicate"] == true { " (it was there already)" } else { "" };
    print(&format!("{} {}{duplicate}\n", answer["sequence"], view::text(&answer["id"]))).map(drop)
}

fn read_input() -> Result<Vec<u8>, Failure> {
    let mut payload = Vec::new();
    let read = io::stdin().lock().take(INPUT_BYTES_MAX + 1).read_to_end(&mut payload);
    read.map_err(|error| Failure::usage(format!("cannot read standard input: {error}")))?;
    Ok(payload)
}

async fn pull(args: PullArgs) -> Result<(), Failure> {
    let client = args.connection.client()?;
    let path = of_subscription(&args.topic, &args.subscription);
    let asked = json!({ "max_messages": args.limit, "wait_ms": u64::from(args.wait) * 1_000 });
    let answer = client.call(Call::post(format!("{path}/pull"), &asked)).await?;
    let messages = view::list(&answer, "messages");
    if messages.is_empty() {
        eprintln!("outrigger: there are no messages");
        return Ok(());
    }
    // Settled only when somebody has them: a reader that has gone leaves them to the next pull.
    let is_read = print(&view::lines(messages))?;
    let action = if is_read { "ack" } else { "release" };
    let receipts = messages.iter().map(|message| json!({ "receipt": message["receipt"], "action": action }));
    let settled = client.call(Call::post(format!("{path}/settle"), &Value::Array(receipts.collect()))).await?;
    let lost = view::list(&settled, "results").iter().filter(|result| result["result"] != "done").count();
    if lost > 0 {
        eprintln!("outrigger: the lease of {lost} messages had ended; they are handed out again");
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
    let answer = args.connection.client()?.call(call).await?;
    let letters = view::list(&answer, "dead_letters");
    if letters.is_empty() {
        eprintln!("outrigger: there are no dead letters");
    }
    if args.json { print(&view::lines(letters)) } else { print(&view::dead_letters(letters)) }?;
    if !answer["next"].is_null() {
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
    let answer = args.connection.client()?.call(Call::post(path, &which)).await?;
    let ttl = match answer["ttl_removed"].as_u64() {
        None | Some(0) => String::new(),
        Some(count) => format!(" ({count} had a time to live, which counts no more)"),
    };
    print(&format!("{} sent back{ttl}\n", answer["count"])).map(drop)
}

async fn routes(args: RoutesArgs) -> Result<(), Failure> {
    let answer = args.connection.client()?.call(Call::get("/routes")).await?;
    let routes = view::list(&answer, "routes");
    if routes.is_empty() {
        eprintln!("outrigger: there are no routes; queue.rabbitmq in the configuration makes them");
    }
    if args.json { print(&view::lines(routes)) } else { print(&view::routes(routes)) }.map(drop)
}

async fn retake(args: RetakeArgs) -> Result<(), Failure> {
    let call = Call::post("/routes/retake".to_owned(), &json!({ "queue": args.queue }));
    let answer = args.connection.client()?.call(call).await?;
    print(&format!("{} handed over again\n", answer["count"])).map(drop)
}

/// Prints a result; `false` when its reader has gone, as `head` does.
fn print(text: &str) -> Result<bool, Failure> {
    let mut stdout = io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(Failure::unavailable(format!("cannot write to the output: {error}"))),
    }
}

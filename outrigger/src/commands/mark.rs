//! `outrigger mark`: notes that something happened, such as a deployment. It is drawn on every chart.

use crate::client::api::ApiClient;
use crate::client::connection::ConnectionArgs;
use crate::client::times::timestamp;
use crate::failure::Failure;
use crate::zone;
use serde_json::json;

/// Mark a moment on all charts: outrigger mark 'checkout 1.8.2'
#[derive(Debug, clap::Args)]
pub(crate) struct MarkArgs {
    /// Text of the annotation, such as 'checkout 1.8.2'
    text: String,
    /// Service that the annotation applies to
    #[arg(long)]
    service: Option<String>,
    /// Time of the event, such as -5m, 12:00 or 2026-12-24T18:00:00Z [default: now]
    #[arg(long, allow_hyphen_values = true)]
    time: Option<String>,
    /// The service stops on purpose, so its silence opens no incident
    #[arg(long, requires = "service")]
    shutdown: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger mark`
pub(crate) async fn run(args: MarkArgs) -> Result<(), Failure> {
    let mut body = json!({ "text": args.text });
    if args.shutdown {
        body["shutdown"] = json!(true);
    }
    let time = args.time.map(|time| timestamp(&time, zone::chosen().unwrap_or_default())).transpose()?;
    let time = time.map(|time| time.to_string());
    let connection = args.connection.resolve();
    for (key, value) in [("service", args.service), ("time", time), ("environment", connection.environment.clone())] {
        if let Some(value) = value {
            body[key] = json!(value);
        }
    }
    ApiClient::from_connection(&connection, "/api/v1/marks")?.post(&body, "").await?;
    crate::terminal::print("marked\n")
}

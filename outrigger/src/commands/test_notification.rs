//! `outrigger test-notification`: has the collector send a test to its receivers, and prints their responses.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::output::response::JsonArgs;
use crate::terminal::text::escaped;
use api_types::alerting::TestResults;
use collector::TestResult;
use serde_json::json;

/// The options of `outrigger test-notification`.
#[derive(Debug, clap::Args)]
pub(crate) struct TestNotificationArgs {
    /// One receiver, by its key in the configuration, such as 'chats[0]' [default: all]
    receiver: Option<String>,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger test-notification`
pub(crate) async fn run(args: TestNotificationArgs) -> Result<(), Failure> {
    let client = ApiClient::from_connection(&args.connection.resolve(), "/api/v1/alerts/test")?;
    let response = client.post(&json!({ "receiver": args.receiver }), "").await?;
    let TestResults::<TestResult> { results } = decode(&response)?;
    crate::output::response::print(&response, args.output.json, |_| results.iter().map(line).collect())?;
    let failed = results.iter().filter(|result| !result.is_accepted).count();
    if failed > 0 {
        return Err(Failure::unavailable(format!("{failed} of {} receivers did not accept the test", results.len())));
    }
    Ok(())
}

fn line(result: &TestResult) -> String {
    let verdict = if result.is_accepted { "accepted" } else { "failed" };
    let status = result.status.map(|status| format!("{status} ")).unwrap_or_default();
    let body = result.body.as_ref().map(|body| format!(": {}", body.trim())).unwrap_or_default();
    escaped(&format!("{}: {verdict}, {status}{}{body}", result.receiver, result.reason)) + "\n"
}

//! `outrigger delete logs`, `spans` and `metrics`: permanently deletes the records or series that match.
//!
//! It is an ordinary client of the collector's HTTP API. Nothing is deleted without `--yes`.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::times::{TimesArgs, since_help};
use crate::failure::Failure;
use crate::output::response::incomplete_text;
use crate::output::times::second;
use crate::plural::counted;
use api_types::delete::{DeleteResponse, SeriesDeleteResponse};
use clap::Subcommand;
use serde_json::{Value, json};

/// Delete the records that match a query.
#[derive(Debug, clap::Args)]
#[command(mut_arg("since", |since| since.help(since_help("all time"))))]
#[command(group = clap::ArgGroup::new("what").required(true).args(["dry_run", "yes"]))]
pub(crate) struct DeleteArgs {
    /// What to delete: a query for logs and spans ('user_id:4711', or '*' for all), or a selector for metrics
    /// ('up{job="test"}'). Put '--' before a query that starts with a minus
    query: String,
    #[command(flatten)]
    times: TimesArgs,
    /// Count the matches without deleting anything
    #[arg(long)]
    dry_run: bool,
    /// Confirm the deletion, which cannot be undone
    #[arg(long)]
    yes: bool,
    /// Delete in batches if too many records match for one request, and proceed even if a collector is unavailable
    #[arg(long, requires = "yes")]
    in_steps: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// Deletes, or counts, and prints how many.
pub(crate) async fn run(command: DeleteCommand) -> Result<(), Failure> {
    let (path, args) = match command {
        DeleteCommand::Logs(args) => ("/api/v1/logs/delete", args),
        DeleteCommand::Spans(args) => ("/api/v1/spans/delete", args),
        DeleteCommand::Metrics(args) => return delete_series(&args).await,
    };
    let client = ApiClient::from_connection(&args.connection.resolve(), path)?;
    let body = body_from_args(&args);
    let mut total = 0;
    loop {
        let response: DeleteResponse = decode(client.post(&body, &args.query).await?)?;
        if args.dry_run {
            return crate::terminal::print(&dry_run_text(&response)?);
        }
        let deleted = response.deleted;
        total += deleted;
        match is_whole(&response) {
            true => return crate::terminal::print(&format!("{} deleted\n", counted(total, "record"))),
            // Retrying would make no progress.
            false if deleted == 0 => {
                let reason = incomplete_text(&response.cut_short).unwrap_or_default();
                return Err(Failure::unavailable(format!(
                    "{} deleted, but not all: {reason}",
                    counted(total, "record")
                )));
            }
            false => eprintln!("note: {} deleted so far", counted(total, "record")),
        }
    }
}

async fn delete_series(args: &DeleteArgs) -> Result<(), Failure> {
    let client = ApiClient::from_connection(&args.connection.resolve(), "/api/v1/metrics/delete")?;
    let body = with_range(json!({ "q": args.query, "dry_run": args.dry_run }), &args.times);
    let response: SeriesDeleteResponse = decode(client.post(&body, &args.query).await?)?;
    for note in &response.notes {
        eprintln!("note: {note}");
    }
    let matched = response.matched;
    if !args.dry_run {
        return crate::terminal::print(&format!("{matched} series deleted\n"));
    }
    let examples: String = response.examples.iter().map(|labels| format!("{}\n", json!(labels))).collect();
    crate::terminal::print(&format!("{examples}{matched} series matched; nothing was deleted\n"))
}

fn is_whole(response: &DeleteResponse) -> bool {
    !response.has_more && response.cut_short.reason().is_none()
}

fn body_from_args(args: &DeleteArgs) -> Value {
    with_range(json!({ "q": args.query, "dry_run": args.dry_run, "partial": args.in_steps }), &args.times)
}

fn with_range(mut body: Value, times: &TimesArgs) -> Value {
    for (key, value) in times.given_parameters() {
        body[key] = json!(value);
    }
    body
}

/// The result of a dry run. An incomplete response is a failure, because its count is too low.
fn dry_run_text(response: &DeleteResponse) -> Result<String, Failure> {
    let matched = response.matched;
    if let Some(reason) = incomplete_text(&response.cut_short) {
        let text = format!("at least {} matched: {reason}", counted(matched, "record"));
        return Err(Failure::unavailable(text));
    }
    let span = match (response.oldest, response.newest) {
        (Some(oldest), Some(newest)) => format!(", from {} to {}", second(oldest), second(newest)),
        _ => String::new(),
    };
    Ok(format!("{} matched{span}; nothing was deleted\n", counted(matched, "record")))
}

/// What to delete.
#[derive(Debug, Subcommand)]
pub(crate) enum DeleteCommand {
    /// Delete log records that match a query; they are hidden immediately and removed from disk within minutes
    Logs(DeleteArgs),
    /// Delete spans that match a query; they are hidden immediately and removed from disk within minutes
    #[command(visible_alias = "traces")]
    Spans(DeleteArgs),
    /// Delete the samples and exemplars of series that match a selector
    #[command(visible_alias = "series")]
    Metrics(DeleteArgs),
}

#[cfg(test)]
mod tests;

//! `outrigger logs`: search and follow logs in a terminal.
//!
//! It is an ordinary client of the collector's HTTP API, and reads no data directory.

mod events;
mod export;
pub(crate) mod follow;

use crate::client::api::{ApiClient, Page, SearchCall};
use crate::client::connection::ConnectionArgs;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::log_query::{self, LogQuery};
use crate::output::follow_up::FollowUp;
use crate::output::records::{Palette, View};
use crate::output::response::{JsonArgs, cut_short_text, note_cut_short};
use crate::output::{explain, nothing};
use crate::plural::counted;
use crate::terminal::text::json_line;
use crate::terminal::{note, terminal_columns};
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

/// How often `--follow` checks whether the collector has finished its replay.
const REPLAY_INTERVAL: Duration = Duration::from_millis(500);
/// Records requested in one call; more come page by page.
const PAGE_RECORDS_MAX: usize = 5_000;
/// Records that are printed by default.
const LIMIT_DEFAULT: usize = 100;

/// Search logs and print the newest matches, oldest first; `-f` then prints new records as they arrive.
#[derive(Debug, clap::Args)]
pub(crate) struct LogsArgs {
    /// The query, such as 'timeout service:checkout level>=warn', with optional pipes; omit it to match all records. Put '--' before a query
    /// that starts with a minus
    #[arg(default_value = "")]
    query: String,
    /// Keep printing records as they arrive
    #[arg(short, long)]
    follow: bool,
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of existing records to print; with --follow, 0 prints only new ones [default: 100, or all with
    /// --format]
    #[arg(short = 'n', long)]
    limit: Option<usize>,
    /// Print the full body of structured records instead of only the message
    #[arg(long, conflicts_with_all = ["json", "format"])]
    body: bool,
    #[command(flatten)]
    output: JsonArgs,
    /// Export all matches in this format, newest first, without truncation or terminal escaping
    #[arg(long, value_enum, conflicts_with_all = ["follow", "json"])]
    format: Option<export::Format>,
    /// Comma-separated columns for --format csv, such as time,level,user
    #[arg(long, requires = "format")]
    columns: Option<String>,
    /// Show how much data the query read and skipped
    #[arg(long, conflicts_with = "format")]
    explain: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
    /// When to use colour
    #[arg(long, value_enum, default_value_t = Color::Auto)]
    color: Color,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Color {
    /// On a terminal, unless NO_COLOR is set.
    Auto,
    Always,
    Never,
}

/// Runs the command until it is done or its output is closed.
pub(crate) async fn run(args: LogsArgs) -> Result<(), Failure> {
    if log_query::has_pipes(&args.query) {
        if args.follow || args.format.is_some() {
            return Err(Failure::usage(
                "--follow and --format take no pipes; use --json for the result, or quote | to search for it"
                    .to_owned(),
            ));
        }
        let view = view_for(&args);
        let LogsArgs { query, times, limit, output, explain, connection, .. } = &args;
        return LogQuery { query, times, limit: *limit, is_json: output.json, is_explained: *explain, view }
            .run(connection)
            .await;
    }
    if let Some(format) = args.format {
        return export::run(&args, format).await;
    }
    refuse_no_records(&args)?;
    let limit = args.limit.unwrap_or(LIMIT_DEFAULT);
    let connection = args.connection.resolve();
    crate::client::queries::check_environment(&connection, &[]).await;
    let client = ApiClient::new(&connection)?;
    let mut out = Printer { view: view_for(&args), as_json: args.output.json };
    let mut page = fetch(&client, &args, limit).await?;
    if args.follow && follow::is_replaying(&page) {
        note("following begins when the collector has replayed its log after a restart");
        while follow::is_replaying(&page) {
            tokio::time::sleep(REPLAY_INTERVAL).await;
            page = fetch(&client, &args, limit).await?;
        }
    }
    if out.print(page.records.iter().rev())?.is_gone() {
        return Ok(());
    }
    if let Some(reason) = &page.cut_short {
        note_cut_short(&cut_short_text(reason, &page.missing));
    }
    if page.is_sampled {
        note(api_types::completeness::SAMPLED);
    }
    let is_whole = limit > 0 && page.cut_short.as_deref().is_none_or(|reason| reason == "missing");
    if is_whole && page.records.is_empty() {
        eprint!("{}", nothing::describe(page.nothing.as_ref()));
    } else if is_whole && page.next.is_some() {
        note(&format!("showing the newest {}; use -n {} to see older ones", counted(limit, "record"), limit * 10));
    }
    if let Some(explained) = &page.explain {
        eprint!("{}", explain::describe(explained, page.scanned, page.took_ms));
    }
    if !args.follow {
        return Ok(());
    }
    follow::run(&args, &connection, page.newest_sequence, &mut out).await
}

/// With `--follow`, a limit of 0 means only new records. Without it, there would be nothing to print.
fn refuse_no_records(args: &LogsArgs) -> Result<(), Failure> {
    if args.limit != Some(0) || args.follow {
        return Ok(());
    }
    let count = FollowUp::new("logs").in_same_range().argument(format!("{} | stats count()", args.query).trim());
    Err(Failure::usage(format!(
        "--limit 0 prints nothing: use 1 or more, or add --follow to see only new records; to count matches, run `{count}`"
    )))
}

/// Fetches pages until there are `limit` records or no more. The store's position is taken from the first page, so that
/// following from there finds the records that arrived between pages.
async fn fetch(client: &ApiClient, args: &LogsArgs, limit: usize) -> Result<Page, Failure> {
    let times = args.times.parameters();
    let mut whole = Page::default();
    let mut cursor: Option<String> = None;
    loop {
        let left = limit - whole.records.len();
        let call = SearchCall {
            query: &args.query,
            times: &times,
            // With a limit of 0, the store's position is still needed.
            limit: left.clamp(1, PAGE_RECORDS_MAX),
            cursor: cursor.as_deref(),
            is_explained: args.explain,
            // Only the first page can show that nothing matches.
            explains_no_results: cursor.is_none() && limit > 0,
        };
        let mut page = client.search(&call).await?;
        page.records.truncate(left);
        if cursor.is_none() {
            whole.newest_sequence = page.newest_sequence;
            whole.nothing = page.nothing.take();
        }
        let stands_still = page.next.is_some() && page.next == cursor;
        whole.records.extend(page.records);
        whole.is_sampled |= page.is_sampled;
        whole.cut_short.take_if(|reason| leaves_no_gap(reason));
        whole.cut_short =
            whole.cut_short.take().filter(|reason| reason != "missing" || page.cut_short.is_none()).or(page.cut_short);
        if whole.missing.is_empty() {
            whole.missing = page.missing;
        }
        whole.next = page.next.clone();
        whole.scanned += page.scanned;
        whole.took_ms += page.took_ms;
        whole.explain = explain::sum(whole.explain.take(), page.explain.take());
        cursor = page.next;
        let is_at_limit = whole.records.len() >= limit;
        if is_at_limit {
            whole.cut_short.take_if(|reason| leaves_no_gap(reason));
        }
        if cursor.is_none() || stands_still || is_at_limit {
            return Ok(whole);
        }
    }
}

/// True when a page that was cut short for this reason lacks only older records, with which the next page begins.
fn leaves_no_gap(reason: &str) -> bool {
    matches!(reason, "memory" | "deadline")
}

fn view_for(args: &LogsArgs) -> View {
    let is_terminal = io::stdout().is_terminal();
    let has_color = match args.color {
        Color::Always => true,
        Color::Never => false,
        Color::Auto => is_terminal && std::env::var_os("NO_COLOR").is_none(),
    };
    let columns = is_terminal.then(terminal_columns);
    View { palette: if has_color { Palette::Ansi } else { Palette::Plain }, columns, shows_bodies: args.body }
}

struct Printer {
    view: View,
    as_json: bool,
}

/// Whether the output is still open.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OutputState {
    Present,
    Gone,
}

impl OutputState {
    fn is_gone(self) -> bool {
        self == OutputState::Gone
    }
}

impl Printer {
    fn print<'a>(&mut self, records: impl Iterator<Item = &'a serde_json::Value>) -> Result<OutputState, Failure> {
        let mut text = String::new();
        for record in records {
            if self.as_json {
                // JSON itself escapes control characters below space; the others are escaped for a terminal.
                text.push_str(&json_line(record, self.view.columns.is_some()));
            } else {
                self.view.render(record, &mut text);
            }
        }
        let mut stdout = io::stdout().lock();
        match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
            Ok(()) => Ok(OutputState::Present),
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(OutputState::Gone),
            Err(error) => Err(Failure::unavailable(format!("cannot write to the output: {error}"))),
        }
    }
}

#[cfg(test)]
mod tests;

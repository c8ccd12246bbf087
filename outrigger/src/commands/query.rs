//! `outrigger query`: a search with pipes, printed as a table or as records.

use crate::client::connection::ConnectionArgs;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::log_query::LogQuery;
use crate::output::records::View;
use crate::output::response::JsonArgs;
use crate::terminal::columns;

/// Search with pipes: 'level>=warn | stats count() as n by service | sort by n desc'.
#[derive(Debug, clap::Args)]
pub(crate) struct QueryArgs {
    /// The query, with optional pipes (see docs/reference/query-language.md). Put '--' before a query that starts with a minus
    query: String,
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of rows
    #[arg(short = 'n', long)]
    limit: Option<usize>,
    #[command(flatten)]
    output: JsonArgs,
    /// Show how much data the query read and skipped
    #[arg(long)]
    explain: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger query`
pub(crate) async fn run(args: QueryArgs) -> Result<(), Failure> {
    let QueryArgs { query, times, limit, output, explain, connection } = &args;
    let view = View::plain(columns());
    LogQuery { query, times, limit: *limit, is_json: output.json, is_explained: *explain, view }.run(connection).await
}

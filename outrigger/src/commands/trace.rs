//! `outrigger trace`: shows one trace as a waterfall, or as the path of its request.

mod journey;
mod waterfall;

use crate::client::api::{decode, encoded};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::failure::Failure;
use crate::output::response::print;
use crate::output::values::text;
use crate::terminal::columns;
use api_types::traces::ClockSkew;

/// Show one trace: who called whom, how long each step took, and what was logged meanwhile.
#[derive(Debug, clap::Args)]
pub(crate) struct TraceArgs {
    /// The trace ID, as shown in logs and spans
    trace_id: String,
    /// Show the path of the request through services, caches and queues, with each one's share of the time
    #[arg(long)]
    journey: bool,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger trace`
pub(crate) async fn run(args: TraceArgs) -> Result<(), Failure> {
    let path = format!("/api/v1/traces/{}", encoded(&args.trace_id));
    if args.journey {
        let json = get(&args.connection.resolve(), &format!("{path}/journey"), &[], "").await?;
        let response = decode(&json)?;
        return print(&json, args.json, |_| journey::drawn(&response));
    }
    let json = get(&args.connection.resolve(), &path, &[], "").await?;
    let response = decode(&json)?;
    print(&json, args.json, |_| waterfall::drawn(&response, columns().unwrap_or(WIDTH_DEFAULT)))
}

/// The width when the output is not a terminal.
const WIDTH_DEFAULT: usize = 120;

/// A line for each wrong clock of a trace.
fn clock_lines(skews: Option<&[ClockSkew]>) -> String {
    skews.into_iter().flatten().map(|skew| text(&skew.message) + "\n").collect()
}

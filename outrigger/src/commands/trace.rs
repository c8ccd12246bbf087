//! `outrigger trace`: shows one trace as a waterfall, or as the path of its request.

mod journey;
mod waterfall;

use crate::client::api::{decode, encoded};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::failure::Failure;
use crate::output::response::{JsonArgs, note_completeness, note_cut_short, print};
use crate::output::values::text;
use crate::terminal::columns;
use api_types::journey::Journey;
use api_types::traces::{ClockSkew, Trace};

/// Show one trace: who called whom, how long each step took, and what was logged meanwhile.
#[derive(Debug, clap::Args)]
pub(crate) struct TraceArgs {
    /// The trace ID, as shown in logs and spans
    trace_id: String,
    /// Show the path of the request through services, caches and queues, with each one's share of the time
    #[arg(long)]
    journey: bool,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger trace`
pub(crate) async fn run(args: TraceArgs) -> Result<(), Failure> {
    let path = format!("/api/v1/traces/{}", encoded(&args.trace_id));
    if args.journey {
        let json = get(&args.connection.resolve(), &format!("{path}/journey"), &[], "").await?;
        let response: Journey = decode(&json)?;
        print(&json, args.output.json, |_| journey::drawn(&response))?;
        if let Some(trace) = response.traces.iter().find(|trace| trace.cut_short.reason().is_some()) {
            note_completeness(&trace.cut_short);
        } else if response.has_more || response.traces.iter().any(|trace| trace.has_more) {
            note_cut_short("the result is incomplete: the journey has more spans or traces than a response holds");
        }
        return Ok(());
    }
    let json = get(&args.connection.resolve(), &path, &[], "").await?;
    let response: Trace = decode(&json)?;
    print(&json, args.output.json, |_| waterfall::drawn(&response, columns().unwrap_or(WIDTH_DEFAULT)))?;
    if response.end.has_more_spans || response.end.has_more_logs {
        note_cut_short("the result is incomplete: the trace has more spans or log records than a response holds");
    }
    Ok(())
}

/// The width when the output is not a terminal.
const WIDTH_DEFAULT: usize = 120;

/// A line for each wrong clock of a trace.
fn clock_lines(skews: Option<&[ClockSkew]>) -> String {
    skews.into_iter().flatten().map(|skew| text(&skew.message) + "\n").collect()
}

//! `GET /api/v1/ingest/advice`: what senders leave out or get wrong, and what to change.
//!
//! `outrigger doctor` and the web UI show all of it. A search or a PromQL query that finds nothing shows the part
//! that may be the reason. [`api_core::advice`] lists the problems.

mod level_rule;
mod metrics;
mod records;

pub use records::for_empty_search;

use api_core::params::RangeParams;
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::ingestion::AdviceList;
use service::ApiError;
use service::openapi::Operation;

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/ingest/advice", "Instrumentation problems, and how to fix them")
        .named("ingestion", "list_ingestion_advice")
        .description("Log records and spans are checked within the range; metrics as they are now.")
        .json::<AdviceList>(200, "For the caller's tenant; at most 20 services for each problem.");
    add_query(routes, operation, "advice", respond);
}

fn respond(ctx: &QueryContext<'_>, params: RangeParams) -> Result<BufferedResponse, ApiError> {
    let range = params.range(ctx.state.present(params.tz.as_deref())?)?;
    ctx.is_about(range);
    let mut advice = metrics::all(ctx);
    let (of_records, cut_short) = records::all(ctx, range)?;
    advice.extend(of_records);
    ctx.json(&AdviceList { advice, cut_short: ctx.lacks().with(cut_short) })
}

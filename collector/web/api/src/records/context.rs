//! `GET /api/v1/logs/context`: the records around one.

use crate::limits::{CONTEXT_DEFAULT, CONTEXT_MAX};
use crate::records::paths::{log_examples, signal_path, singular};
use api_core::params::{flag, number};
use api_core::query::{QUERY_ERRORS, QueryContext, add_query};
use api_core::render;
use api_core::render::AnyRecord;
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_core::stats::build_explanation;
use api_types::completeness::Completeness;
use api_types::stats::Explanation;
use basics::ErrorClass;
use executor::ContextRequest;
use model::{RecordPosition, Signal};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::openapi::{Example, Operation};

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ContextParams {
    /// The `id` of the record.
    id: Option<String>,
    /// Maximum number of records before it.
    #[schemars(with = "Option<usize>", range(max = CONTEXT_MAX), extend("default" = CONTEXT_DEFAULT))]
    before: Option<String>,
    /// Maximum number of records after it.
    #[schemars(with = "Option<usize>", range(max = CONTEXT_MAX), extend("default" = CONTEXT_DEFAULT))]
    after: Option<String>,
    /// `stream`: only records with the same resource and scope.
    #[schemars(extend("enum" = ["stream", "all"], "default" = "stream"))]
    of: Option<String>,
    /// Adds `explain` to the response: what was skipped and why, and what was read.
    #[schemars(with = "Option<bool>")]
    explain: Option<String>,
}

/// A record and its neighbours. When cut short for `memory` or `deadline`, it has the nearest ones.
#[derive(Serialize, JsonSchema)]
struct Context<'a> {
    /// The records after it, newest first.
    after: Vec<AnyRecord<'a>>,
    /// The records before it, newest first.
    before: Vec<AnyRecord<'a>>,
    #[serde(flatten)]
    cut_short: Completeness,
    #[serde(skip_serializing_if = "Option::is_none")]
    explain: Option<Explanation>,
    record: Option<AnyRecord<'a>>,
    took_ms: f64,
}

const EXAMPLE: Example = Example::new(
    "disk",
    "/api/v1/logs/context?id={id of disk}&before=1&after=1&of=all",
    include_str!("../examples/context.json"),
);

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let operation = Operation::get(&signal_path(signal, "context"), "The records around one record")
        .named("search", &format!("get_{}_context", singular(signal)))
        .json::<Context<'_>>(200, "The record and its neighbours, regardless of the range of any search.")
        .examples(log_examples(signal, &[EXAMPLE]))
        .errors(QUERY_ERRORS)
        .errors(&[404]);
    add_query(routes, operation, "context", around);
}

fn around(ctx: &QueryContext<'_>, params: ContextParams) -> Result<BufferedResponse, ApiError> {
    let request = ContextRequest {
        position: params
            .id
            .as_deref()
            .and_then(RecordPosition::parse)
            .ok_or_else(|| ApiError::parameter("id", "specify the `id` of a record from a search result"))?,
        before: number("before", params.before.as_deref(), 0..=CONTEXT_MAX, CONTEXT_DEFAULT)?,
        after: number("after", params.after.as_deref(), 0..=CONTEXT_MAX, CONTEXT_DEFAULT)?,
        is_of_stream: match params.of.as_deref() {
            None | Some("stream") => true,
            Some("all") => false,
            Some(_) => return Err(ApiError::parameter("of", "`of` must be stream or all")),
        },
    };
    let is_explained = flag("explain", params.explain.as_deref())?;
    let response = executor::context(&ctx.snapshot(), &request, ctx.guard)?;
    // Where the records after it are fewer than asked for, any later one would be in the response.
    let is_full = response.after.len() == request.after;
    let lacks = if is_full { ctx.lacks().near(response.after.iter().chain(&response.record)) } else { ctx.lacks() };
    if response.record.is_none() && response.cut_short.is_none() {
        return Err(ApiError::new(ErrorClass::NotFound, lacks.after(wording::query::record_not_found())));
    }
    ctx.json(&Context {
        after: response.after.iter().map(render::record).collect(),
        before: response.before.iter().map(render::record).collect(),
        cut_short: lacks.with(response.cut_short),
        explain: is_explained.then(|| build_explanation(&response.work, ctx.guard.fetches())),
        record: response.record.as_ref().map(render::record),
        took_ms: ctx.took_ms(),
    })
}

//! `GET` and `POST /api/v1/logs/query`: records, and what pipes make of them.
//!
//! A query without pipes has the response of a search.

use crate::limits::ROWS_DEFAULT;
use crate::records::paths::{log_examples, signal_path};
use crate::records::search::{SearchInput, SearchParams, accepts_ndjson, search_params, wants_ndjson};
use crate::records::{no_results, search};
use api_core::access::Access;
use api_core::json::NDJSON;
use api_core::limits::ROWS_MAX;
use api_core::missing::DataGaps;
use api_core::params::{Params, flag, given, number};
use api_core::query::{QUERY_ERRORS, QueryContext};
use api_core::render::{AnyCell, AnyRecord};
use api_core::response::{BufferedResponse, JSON, ResponseWriter, StopReason};
use api_core::state::{QueryState, Routes};
use api_core::stats::build_explanation;
use api_core::{json, render};
use api_types::completeness::Completeness;
use api_types::no_results::Nothing;
use api_types::search::{QueryResponse, QuerySummary};
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use executor::{CutShort, PipelineRequest, PipelineResult, PipelineRows};
use model::Signal;
use serde::Serialize;
use service::ApiError;
use service::openapi::{Example, Operation};
use std::io::Write;
use std::time::Duration;

const EXAMPLE: Example = Example::new(
    "table",
    "/api/v1/logs/query?q=timeout+%7C+stats+count()+as+n+by+user&since=2h",
    include_str!("../examples/query-table.json"),
);
const POSTED_EXAMPLE: Example = Example {
    body: Some(r#"{"q": "timeout | parse regex /took (?P<took>[0-9]+)ms/ | limit 1", "since": "2h"}"#),
    ..Example::new("records", "/api/v1/logs/query", include_str!("../examples/query-records.json"))
};

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let path = signal_path(signal, "query");
    let get = Operation::get(&path, "Records, processed by pipes")
        .named("search", &format!("query_{}", signal.name()))
        .query::<SearchParams>();
    routes.add(with_responses(signal, get, &[EXAMPLE]), by_get);
    let post = Operation::post(&path, "A query, with the parameters as a JSON object")
        .named("search", &format!("query_{}_by_post", signal.name()))
        .body::<SearchParams>();
    routes.add(with_responses(signal, post, &[POSTED_EXAMPLE]), by_post);
}

/// Declares the responses that GET and POST share.
fn with_responses(signal: Signal, operation: Operation, examples: &[Example]) -> Operation {
    operation
        .description("`q` may have pipes: `level>=warn | stats count() by service`. Without pipes this is a search.")
        .json::<QueryResponse<AnyRecord<'_>, AnyCell<'_>>>(200, "A table (`columns` and `rows`), or records.")
        .examples(log_examples(signal, examples))
        .text(
            200,
            NDJSON,
            "As NDJSON: a line with the key `columns` (tables only), one row or record per line, then a line with the \
                 key `summary`.",
        )
        .errors(QUERY_ERRORS)
}

async fn by_get(
    State(state): State<QueryState>,
    access: Access,
    headers: HeaderMap,
    params: Params<SearchParams>,
) -> Result<BufferedResponse, ApiError> {
    let input = (given(params)?, accepts_ndjson(&headers));
    state.run_query(&access, "query", input, respond).await
}

async fn by_post(
    State(state): State<QueryState>,
    access: Access,
    headers: HeaderMap,
    request: Request,
) -> Result<BufferedResponse, ApiError> {
    let input = (search_params(&state, &access, request).await?, accepts_ndjson(&headers));
    state.run_query(&access, "query", input, respond).await
}

fn respond(ctx: &QueryContext<'_>, input: SearchInput) -> Result<BufferedResponse, ApiError> {
    let (params, accepts_ndjson) = input;
    let guard = ctx.guard;
    let present = ctx.state.present(params.filter.tz.as_deref())?;
    let (filter, pipes) = search_lang::parse_pipeline(&params.filter.q, present)
        .map_err(|error| api_core::params::syntax_error(&error))?;
    if pipes.is_empty() {
        return search::search(ctx, (params, accepts_ndjson));
    }
    ctx.hold_regexes(&params.filter.q, present)?;
    for (name, value) in [("cursor", &params.cursor), ("after", &params.after)] {
        if value.is_some() {
            return Err(ApiError::parameter(name, "a query with pipes does not support pagination"));
        }
    }
    let is_explained = params.filter.is_explained()?;
    let wants_reason = flag("why", params.why.as_deref())?;
    let as_ndjson = wants_ndjson(params.format.as_deref(), accepts_ndjson)?;
    let range = params.filter.range(present)?;
    ctx.is_about(range);
    let rows_max = parse_rows(params.limit.as_deref())?;
    let request = PipelineRequest { filter, pipes, range, rows_max, now: present.now };
    let snapshot = ctx.snapshot();
    let result = executor::pipeline(&snapshot, &request, guard)?;
    let nothing = if wants_reason { no_results::diagnose_pipes(&snapshot, &request, &result, ctx)? } else { None };
    drop(snapshot);
    let sampled = ctx.is_sampled(&request.filter, range);
    let form = Form { as_ndjson, is_explained };
    render_result(
        SearchOutput { result, fetches: guard.fetches(), nothing, lacks: ctx.lacks(), sampled },
        form,
        ctx.text(),
        || ctx.took(),
    )
}

fn parse_rows(text: Option<&str>) -> Result<usize, ApiError> {
    number("limit", text, 1..=ROWS_MAX, ROWS_DEFAULT)
}

/// The result and, if requested, why it is empty.
struct SearchOutput {
    result: PipelineResult,
    fetches: executor::Fetches,
    nothing: Option<Nothing>,
    lacks: DataGaps,
    sampled: bool,
}

/// Consumes the rows too, so they are freed before their text waits for its reader.
fn summary(output: SearchOutput, is_explained: bool, took: Duration) -> QuerySummary {
    let SearchOutput { result, fetches, nothing, lacks, sampled } = output;
    QuerySummary {
        approximate: result.is_approximate,
        cut_short: Completeness { sampled, ..lacks.with(result.cut_short) },
        explain: is_explained.then(|| build_explanation(&result.work, fetches)),
        has_more: result.has_more,
        matched: result.matched,
        nothing,
        scanned: result.scanned,
        took_ms: json::milliseconds(took),
    }
}

#[derive(Serialize)]
#[serde(untagged)]
enum Row<'a> {
    Cells(Vec<AnyCell<'a>>),
    Record(&'a AnyRecord<'a>),
}

/// How a response is written.
#[derive(Debug, Clone, Copy)]
struct Form {
    as_ndjson: bool,
    is_explained: bool,
}

/// Writes a response: `columns` and `rows`, or `records`, then everything else. As NDJSON that is a line with the columns
/// (of a table), one row or record a line, and last a line with the key `summary`.
fn render_result(
    mut output: SearchOutput,
    form: Form,
    mut text: ResponseWriter<'_>,
    took: impl FnOnce() -> Duration,
) -> Result<BufferedResponse, ApiError> {
    let Form { as_ndjson, is_explained } = form;
    let response = &mut output.result;
    let begin = match (&response.rows, as_ndjson) {
        (PipelineRows::Records(_), true) => String::new(),
        (PipelineRows::Records(_), false) => "{\"records\":[".to_owned(),
        (PipelineRows::Table { columns, .. }, true) => format!("{{\"columns\":{}}}\n", json::value_text(columns)),
        (PipelineRows::Table { columns, .. }, false) => {
            format!("{{\"columns\":{},\"rows\":[", json::value_text(columns))
        }
    };
    text.piece(|text| text.write_all(begin.as_bytes()))?;
    let (between, after) = if as_ndjson { ("", "\n") } else { (",", "") };
    let mut is_first = true;
    let mut put = |row: &Row<'_>| -> Result<(), StopReason> {
        write_row(&mut text, if is_first { "" } else { between }, row, after)?;
        is_first = false;
        Ok(())
    };
    let written = match &response.rows {
        PipelineRows::Table { rows, .. } => {
            rows.iter().try_for_each(|row| put(&Row::Cells(row.iter().map(AnyCell).collect())))
        }
        PipelineRows::Records(rows) => {
            rows.iter().try_for_each(|row| put(&Row::Record(&render::record_with_fields(&row.record, &row.fields))))
        }
    };
    match written {
        Ok(()) => {}
        Err(StopReason::Memory) if !is_first => {
            response.cut_short = response.cut_short.into_iter().chain([CutShort::Memory]).min();
        }
        Err(stopped) => return Err(stopped.into()),
    }
    let summary = summary(output, is_explained, took());
    let (content_type, end) =
        if as_ndjson { (NDJSON, json::summary_line(&summary)) } else { (JSON, json::end_after_list(&summary)) };
    Ok(text.finish(content_type, end))
}

/// Writes a row and its separators as one piece of the response.
fn write_row(text: &mut ResponseWriter<'_>, before: &str, row: &Row<'_>, after: &str) -> Result<(), StopReason> {
    text.piece(|text| {
        text.write_all(before.as_bytes())?;
        serde_json::to_writer(&mut *text, row)?;
        text.write_all(after.as_bytes())
    })
}

#[cfg(test)]
mod tests;

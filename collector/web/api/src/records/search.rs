//! `GET` and `POST /api/v1/logs/search`: records, newest first.

use crate::records::no_results;
use crate::records::paths::{log_examples, signal_path};
use api_core::access::Access;
use api_core::cursor::CursorCodec;
use api_core::json::NDJSON;
use api_core::limits::{BODY_BYTES_MAX, LIMIT_DEFAULT, LIMIT_MAX};
use api_core::missing::DataGaps;
use api_core::params::{
    FilterParams, Params, TextOrNumber, flag, given, is_json, number, text_or_flag, text_or_number, with_allowed,
};
use api_core::query::{QUERY_ERRORS, QueryContext, Selection};
use api_core::render::AnyRecord;
use api_core::response::{BufferedResponse, JSON, ResponseWriter, StopReason};
use api_core::state::{QueryState, Routes};
use api_core::stats::build_explanation;
use api_core::{cursor, json, render};
use api_types::completeness::Completeness;
use api_types::no_results::Nothing;
use api_types::search::{SearchResponse, SearchSummary};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, header};
use basics::ErrorClass;
use executor::{ArrivalCursor, CutShort, HistogramRequest, QueryError, QueryGuard, SearchRequest};
use model::{Signal, TimeStep};
use record_store::Snapshot;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::openapi::{Example, Operation};
use std::io::Write;
use std::time::Duration;

/// The parameters of a search or a query.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SearchParams {
    #[serde(flatten)]
    pub(crate) filter: FilterParams,
    /// Maximum number of records: up to 5,000, and 100 by default. With pipes, of rows: up to 10,000, and 1,000 by
    /// default.
    #[serde(default, deserialize_with = "text_or_number")]
    #[schemars(with = "Option<usize>", range(min = 1))]
    pub(crate) limit: Option<String>,
    /// `next` of the previous response, to continue after it. Not supported with pipes.
    pub(crate) cursor: Option<String>,
    /// Only records that arrived later, whatever their time: `newest_sequence` of an earlier response, or the sequence
    /// of a record of this collector. Not supported with pipes.
    #[serde(default, deserialize_with = "text_or_number")]
    #[schemars(with = "Option<TextOrNumber>")]
    pub(crate) after: Option<String>,
    /// Adds `total`: all matches in the range as of `newest_sequence`, whatever `limit`, `cursor` and `after` are. Pipes
    /// ignore it.
    #[serde(default, deserialize_with = "text_or_flag")]
    #[schemars(with = "Option<bool>")]
    pub(crate) count: Option<String>,
    /// Adds `nothing`, which explains an empty result or an empty column. It takes a few seconds at most.
    #[serde(default, deserialize_with = "text_or_flag")]
    #[schemars(with = "Option<bool>")]
    pub(crate) why: Option<String>,
    /// By default, the Accept header decides; the default is `json`.
    #[schemars(extend("enum" = ["json", "ndjson"]))]
    pub(crate) format: Option<String>,
}

const EXAMPLES: &[Example] = &[
    Example::new(
        "newest",
        "/api/v1/logs/search?q=timeout&since=2h&limit=1",
        include_str!("../examples/search-newest.json"),
    ),
    Example::new(
        "explained",
        "/api/v1/logs/search?q=disk&since=2h&explain=true",
        include_str!("../examples/search-explained.json"),
    ),
    Example::new(
        "nothing",
        "/api/v1/logs/search?q=timeuot+user:anna&since=2h&why=true",
        include_str!("../examples/search-nothing.json"),
    ),
];
const POSTED_EXAMPLE: Example = Example {
    body: Some(r#"{"q": "level>=error", "since": "2h", "limit": 5}"#),
    ..Example::new("errors", "/api/v1/logs/search", include_str!("../examples/search-posted.json"))
};

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let path = signal_path(signal, "search");
    let get = Operation::get(&path, "Records, newest first by (time, sequence)")
        .named("search", &format!("search_{}", signal.name()))
        .query::<SearchParams>();
    routes.add(with_responses(signal, get, EXAMPLES), by_get);
    let post = Operation::post(&path, "Records, with the parameters as a JSON object")
        .named("search", &format!("search_{}_by_post", signal.name()))
        .body::<SearchParams>();
    routes.add(with_responses(signal, post, &[POSTED_EXAMPLE]), by_post);
}

/// Declares the responses that GET and POST share.
fn with_responses(signal: Signal, operation: Operation, examples: &[Example]) -> Operation {
    operation
        .json::<SearchResponse<AnyRecord<'_>>>(200, "The records and query statistics.")
        .examples(log_examples(signal, examples))
        .text(200, NDJSON, "As NDJSON: one record per line, then a line with the key `summary`.")
        .errors(QUERY_ERRORS)
}

async fn by_get(
    State(state): State<QueryState>,
    access: Access,
    headers: HeaderMap,
    params: Params<SearchParams>,
) -> Result<BufferedResponse, ApiError> {
    let input = (given(params)?, accepts_ndjson(&headers));
    state.run_query(&access, "search", input, search).await
}

async fn by_post(
    State(state): State<QueryState>,
    access: Access,
    headers: HeaderMap,
    request: Request,
) -> Result<BufferedResponse, ApiError> {
    let input = (search_params(&state, &access, request).await?, accepts_ndjson(&headers));
    state.run_query(&access, "search", input, search).await
}

/// The parameters that a request's body holds.
pub(crate) async fn search_params(
    state: &QueryState,
    access: &Access,
    request: Request,
) -> Result<SearchParams, ApiError> {
    if !is_json(request.headers()) {
        return Err(ApiError::new(ErrorClass::Invalid, "the content type must be application/json"));
    }
    let body = state.read_body(access, request.into_body(), BODY_BYTES_MAX).await?;
    serde_json::from_slice(&body).map_err(|error| {
        let message = with_allowed::<SearchParams>(format!("invalid search request: {error}"));
        ApiError::new(ErrorClass::Invalid, message)
    })
}

/// The parameters, and whether the Accept header asks for NDJSON.
pub(crate) type SearchInput = (SearchParams, bool);

pub(crate) fn search(ctx: &QueryContext<'_>, input: SearchInput) -> Result<BufferedResponse, ApiError> {
    let (params, accepts_ndjson) = input;
    let guard = ctx.guard;
    let Selection { filter, range, is_explained, .. } = ctx.select(&params.filter)?;
    let as_ndjson = wants_ndjson(params.format.as_deref(), accepts_ndjson)?;
    let arrivals = CursorCodec::from_state(&ctx.state);
    let request = SearchRequest {
        filter,
        range,
        limit: number("limit", params.limit.as_deref(), 1..=LIMIT_MAX, LIMIT_DEFAULT)?,
        before: cursor::parameter(params.cursor.as_deref())?,
        after_sequence: params.after.as_deref().map(|text| arrivals.read("after", text)).transpose()?,
    };
    let wants_reason = flag("why", params.why.as_deref())?;
    let wants_total = flag("count", params.count.as_deref())?;
    let snapshot = ctx.snapshot();
    let mut result = executor::search(&snapshot, &request, guard)?;
    // The next row group does not fit the memory of queries. A client that follows `next` would ask for it for ever.
    if result.cut_short == Some(CutShort::Memory) && result.records.is_empty() && result.next == request.before {
        result.next = None;
    }
    let mut newest = ArrivalCursor::at_end(&snapshot, arrivals.now);
    if let Some(after) = request.after_sequence.as_ref()
        && arrivals.now.is_some()
    {
        // The caller may come from a collector that has seen more.
        newest = newest.map(|_| after.past(&snapshot));
    }
    let newest_sequence = newest.and_then(|newest| arrivals.write(&newest));
    let is_nothing = result.records.is_empty() && result.next.is_none() && result.cut_short.is_none();
    let nothing = if wants_reason && is_nothing {
        Some(no_results::diagnose(&snapshot, &request.filter, request.range, ctx)?)
    } else {
        None
    };
    let total = if wants_total { count_matches(&snapshot, &request, guard)? } else { None };
    drop(snapshot);
    let sampled = ctx.is_sampled(&request.filter, range);
    let output = SearchOutput {
        result,
        newest_sequence,
        total,
        is_explained,
        fetches: guard.fetches(),
        nothing,
        lacks: ctx.lacks(),
        sampled,
    };
    render_result(output, as_ndjson, ctx.text(), || ctx.took())
}

/// Counts the matches in the range of a search; `None` if not all could be counted.
fn count_matches(snapshot: &Snapshot, request: &SearchRequest, guard: &QueryGuard) -> Result<Option<u64>, QueryError> {
    // A histogram reads precomputed counts where it can. Even an open range has only a few hundred years.
    let bucket = TimeStep::utc(Duration::from_hours(365 * 24));
    let request = HistogramRequest { filter: request.filter.clone(), range: request.range, bucket };
    let counts = executor::histogram(snapshot, &request, guard)?;
    Ok(counts.cut_short.is_none().then_some(counts.matched))
}

pub(crate) fn wants_ndjson(format: Option<&str>, accepts_ndjson: bool) -> Result<bool, ApiError> {
    match format {
        Some("json") => Ok(false),
        Some("ndjson") => Ok(true),
        Some(_) => Err(ApiError::parameter("format", "allowed formats: json, ndjson")),
        None => Ok(accepts_ndjson),
    }
}

pub(crate) fn accepts_ndjson(headers: &HeaderMap) -> bool {
    let accept = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or("");
    accept.split(',').any(|kind| kind.trim().starts_with(NDJSON))
}

/// The result, and the store's newest sequence at that time.
struct SearchOutput {
    result: executor::SearchResult,
    newest_sequence: Option<String>,
    total: Option<u64>,
    lacks: DataGaps,
    sampled: bool,
    is_explained: bool,
    fetches: executor::Fetches,
    /// Why nothing was found, if requested.
    nothing: Option<Nothing>,
}

/// Consumes the records too, so they are freed before their text waits for its reader.
fn summary(output: SearchOutput, took: Duration) -> SearchSummary {
    let SearchOutput { result, newest_sequence, total, is_explained, fetches, nothing, lacks, sampled } = output;
    SearchSummary {
        cut_short: Completeness { sampled, ..lacks.with(result.cut_short) },
        explain: is_explained.then(|| build_explanation(&result.work, fetches)),
        matched: result.matched,
        newest_sequence,
        next: result.next.map(|position| position.to_string()),
        nothing,
        scanned: result.scanned,
        took_ms: json::milliseconds(took),
        total,
    }
}

/// Writes a response: its records, then everything else. As NDJSON that is one record a line, and last a line with the
/// key `summary`, so that a cut-short result cannot pass for a whole one.
fn render_result(
    mut output: SearchOutput,
    as_ndjson: bool,
    mut text: ResponseWriter<'_>,
    took: impl FnOnce() -> Duration,
) -> Result<BufferedResponse, ApiError> {
    let (begin, between, after) = if as_ndjson { ("", "", "\n") } else { ("{\"records\":[", ",", "") };
    let mut shown = None;
    let response = &mut output.result;
    for record in &response.records {
        let before = if shown.is_none() { begin } else { between };
        let written = text.piece(|text| {
            text.write_all(before.as_bytes())?;
            serde_json::to_writer(&mut *text, &render::record(record))?;
            text.write_all(after.as_bytes())
        });
        match written {
            Ok(()) => shown = Some(record.position),
            Err(StopReason::Cancelled) => return Err(QueryError::Cancelled.into()),
            Err(stopped @ StopReason::Memory) if shown.is_none() => return Err(stopped.into()),
            Err(StopReason::Memory) => {
                response.cut_short = response.cut_short.into_iter().chain([CutShort::Memory]).min();
                response.next = shown;
                break;
            }
        }
    }
    let summary = summary(output, took());
    let (content_type, end) = if as_ndjson {
        (NDJSON, json::summary_line(&summary))
    } else {
        let begin = if shown.is_none() { begin } else { "" };
        (JSON, format!("{begin}{}", json::end_after_list(&summary)))
    };
    Ok(text.finish(content_type, end))
}

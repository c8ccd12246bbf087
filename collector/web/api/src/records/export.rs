//! `GET /api/v1/logs/export`: all matching records, newest first, as NDJSON or CSV.
//!
//! An export runs in steps. Each is an ordinary query with its own turn, snapshot and time limit, and continues where
//! the previous one ended. The next step starts when the client has read most of the text: a slow client holds some
//! text, but no thread, no turn, and nothing that keeps old parts from being removed.
//!
//! Always true:
//! - records come in exact order, each once;
//! - an incomplete export says so: NDJSON in its last line, which always has the key `summary`, CSV in a last line that
//!   begins with `# cut short`; a failed export aborts the response;
//! - if its token no longer permits it, an export ends after the current step.
//!
//! Start at [`by_get`]; one step is [`Export::step`].

use crate::limits::{EXPORT_FIRST_STEP_BYTES, EXPORT_MEMORY_TIMEOUT, EXPORT_PAUSE, EXPORT_STEP_BYTES_MAX};
use crate::records::csv;
use crate::records::csv::Csv;
use crate::records::paths::{log_examples, signal_path};
use api_core::access::Access;
use api_core::json::NDJSON;
use api_core::limits::{CHUNK_BYTES, EXPORTS_MAX, EXPORTS_PER_TENANT_MAX};
use api_core::missing::DataGaps;
use api_core::params::{Params, RangeParams, flag, given, parse_filter};
use api_core::query::{QUERY_ERRORS, hold_regexes};
use api_core::response::ResponseWriter;
use api_core::state::{QueryState, Routes};
use api_core::{cursor, json, render};
use api_types::search::ExportSummary;
use axum::body::Body;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use basics::{ErrorClass, TenantName};
use bytes::Bytes;
use executor::{CutShort, ExportEnd, ExportRequest, ExportRow, QueryGuard};
use http_body::Frame;
use model::{Field, Present, RecordPosition, Signal};
use scheduler::{JobSpec, LONG, Slot};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::Scope;
use service::openapi::{Example, Operation};
use std::collections::VecDeque;
use std::io::Write;
use std::ops::ControlFlow;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ExportParams {
    /// The query, in the search language. Empty matches every record.
    #[serde(default)]
    q: String,
    #[serde(flatten)]
    time: RangeParams,
    /// Maximum number of records; all by default.
    #[schemars(with = "Option<u64>", range(min = 1))]
    limit: Option<String>,
    /// `next` of an export or a search, to continue after it.
    cursor: Option<String>,
    #[schemars(extend("enum" = ["ndjson", "csv"], "default" = "ndjson"))]
    format: Option<String>,
    /// For CSV: comma-separated fields, as the pipe `fields` takes them. The default for logs is time, sequence, level,
    /// service, body, trace_id, span_id, attributes and resource.
    columns: Option<String>,
    /// For CSV: does not put `'` before texts that a spreadsheet would run as formulas. These start with a tab or a line
    /// break, or start with `=`, `+`, `-` or `@` and are not numbers.
    #[schemars(with = "Option<bool>")]
    raw: Option<String>,
    /// For CSV: begins with a byte order mark, which Excel needs for UTF-8, and writes times in the zone `tz` without an
    /// offset, and durations in seconds. Overrides `raw`.
    #[schemars(with = "Option<bool>")]
    spreadsheet: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    Ndjson,
    Csv(Csv),
}

const NDJSON_EXAMPLE: Example = Example::new(
    "errors",
    "/api/v1/logs/export?q=level%3E%3Derror&since=2h",
    include_str!("../examples/export.ndjson"),
);
const CSV_EXAMPLE: Example = Example::new(
    "columns",
    "/api/v1/logs/export?since=2h&format=csv&columns=level,user,body",
    "level,user,body\r\n\
     warn,anna,\"payment timeout, took 1200ms\"\r\n\
     error,bob,disk full on node-3\r\n\
     info,bob,order shipped\r\n\
     warn,anna,\"payment timeout, took 900ms\"\r\n",
);

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let description = format!(
        "The export is streamed, and limited only by `limit`. It can be cut short for the same reasons as a search, \
         for `stopping` when the collector stops, and for `revoked` when the token no longer permits it. An export \
         that is interrupted without a reason has failed. At most {EXPORTS_MAX} run at once, \
         {EXPORTS_PER_TENANT_MAX} per tenant."
    );
    let operation =
        Operation::get(&signal_path(signal, "export"), "All matching records, newest first, as NDJSON or CSV")
            .named("search", &format!("export_{}", signal.name()))
            .description(&description)
            .query::<ExportParams>()
            .text(200, NDJSON, "NDJSON has one record per line, as in a search, then a line with the key `summary`.")
            .examples(log_examples(signal, &[NDJSON_EXAMPLE]))
            .text(
                200,
                "text/csv",
                "CSV follows RFC 4180, with a header. If it is incomplete, its last line starts with `# cut short`.",
            )
            .examples(log_examples(signal, &[CSV_EXAMPLE]))
            .errors(QUERY_ERRORS);
    routes.add(operation, by_get);
}

fn admit(state: &QueryState, tenant: &TenantName) -> Result<Slot, ApiError> {
    state.require_running()?;
    state.exports.take(tenant).ok_or_else(|| {
        let message = format!(
            "at most {EXPORTS_MAX} exports can run at once, {EXPORTS_PER_TENANT_MAX} per tenant; try again when one has finished"
        );
        ApiError::new(ErrorClass::Overloaded, message)
    })
}

/// The longest text of a step. All of a tenant's exports fit into memory, each with another step in flight.
fn step_bytes_max(state: &QueryState) -> usize {
    let share = state.pool.export_bytes_max() / (EXPORTS_PER_TENANT_MAX as u64 * 4);
    usize::try_from(share).unwrap_or(usize::MAX).clamp(CHUNK_BYTES, EXPORT_STEP_BYTES_MAX)
}

async fn by_get(
    State(state): State<QueryState>,
    access: Access,
    params: Params<ExportParams>,
) -> Result<Response, ApiError> {
    access.require(Scope::Query)?;
    let params = given(params)?;
    let form = csv_form(&state, &params)?;
    let format = match params.format.as_deref() {
        None | Some("ndjson") => Format::Ndjson,
        Some("csv") => Format::Csv(form),
        Some(_) => return Err(ApiError::parameter("format", "allowed formats: ndjson, csv")),
    };
    let slot = admit(&state, access.tenant())?;
    state.prepare_query().await;
    let query_state = state.clone();
    let ((request, limit), regex_bytes) = state
        .pool
        .run(state.pool.job_spec(access.tenant()), move |_: &QueryGuard| {
            let present = query_state.present(params.time.tz.as_deref())?;
            request_from_params(&params, present, format)
                .map(|read| (read, search_lang::regex_bytes(&params.q, present)))
        })
        .await?;
    let (content_type, name) = match format {
        Format::Ndjson => (NDJSON, "attachment; filename=\"logs.ndjson\""),
        Format::Csv(_) => ("text/csv; charset=utf-8; header=present", "attachment; filename=\"logs.csv\""),
    };
    let headers = [(header::CONTENT_TYPE, content_type), (header::CONTENT_DISPOSITION, name)];
    let begun = state.clock.monotonic();
    let export = Export {
        lacks: state.lacks(request.range),
        state,
        access,
        _slot: slot,
        request,
        regex_bytes,
        limit,
        format,
        begun,
        records: 0,
        scanned: 0,
        has_begun: false,
        step_bytes: EXPORT_FIRST_STEP_BYTES,
        flaw: None,
        waited: Duration::ZERO,
    };
    let body = ExportBody { ready: VecDeque::new(), step: Some(Box::pin(export.step())), has_failed: false };
    Ok((headers, Body::new(body)).into_response())
}

fn csv_form(state: &QueryState, params: &ExportParams) -> Result<Csv, ApiError> {
    let is_raw = flag("raw", params.raw.as_deref())?;
    if flag("spreadsheet", params.spreadsheet.as_deref())? {
        return Ok(Csv::Spreadsheet(state.present(params.time.tz.as_deref())?.zone));
    }
    Ok(if is_raw { Csv::Raw } else { Csv::Escaped })
}

fn request_from_params(
    params: &ExportParams,
    present: Present,
    format: Format,
) -> Result<(ExportRequest, u64), ApiError> {
    let request = ExportRequest {
        filter: parse_filter(&params.q, present)?,
        range: params.time.range(present)?,
        before: cursor::parameter(params.cursor.as_deref())?,
        columns: params.columns.as_deref().map(|text| parse_columns(text, present.signal, format)).transpose()?,
    };
    Ok((request, parse_limit(params.limit.as_deref())?))
}

fn parse_limit(text: Option<&str>) -> Result<u64, ApiError> {
    let Some(text) = text else { return Ok(u64::MAX) };
    let limit = text.parse().ok().filter(|limit| *limit > 0);
    limit.ok_or_else(|| {
        ApiError::parameter("limit", "limit must be a whole number of at least 1; omit it to export everything")
    })
}

fn parse_columns(text: &str, signal: Signal, format: Format) -> Result<Vec<Field>, ApiError> {
    if format == Format::Ndjson {
        return Err(ApiError::parameter(
            "columns",
            "columns requires format=csv; NDJSON always contains whole records",
        ));
    }
    search_lang::parse_fields(text, signal).map_err(|error| ApiError::parameter("columns", error.to_string()))
}

/// An export between two steps.
struct Export {
    state: QueryState,
    access: Access,
    _slot: Slot,
    /// `before` is where the next step begins.
    request: ExportRequest,
    /// Reserved during each step.
    regex_bytes: usize,
    limit: u64,
    format: Format,
    begun: Duration,
    records: u64,
    scanned: u64,
    /// The first step was made.
    has_begun: bool,
    /// How much text the next step may have.
    step_bytes: usize,
    /// Why the export is incomplete although it continues.
    flaw: Option<CutShort>,
    /// What was missing when the newest records were read.
    lacks: DataGaps,
    /// How long no step has made progress.
    waited: Duration,
}

/// The text of a step, and the rest of the export.
struct StepOutput {
    chunks: VecDeque<Bytes>,
    /// `None` when the export has ended.
    rest: Option<Export>,
}

/// The result of a step's query.
struct StepResult {
    chunks: VecDeque<Bytes>,
    taken: u64,
    scanned: u64,
    cut_short: Option<CutShort>,
    next: Option<RecordPosition>,
}

impl Export {
    async fn step(mut self) -> Result<StepOutput, ExportFailed> {
        if self.state.stop.is_requested() {
            return Ok(self.ended(VecDeque::new(), Some("stopping")));
        }
        if !self.access.may_still(Scope::Query) {
            self.access.tell_revoked("export");
            return Ok(self.ended(VecDeque::new(), Some("revoked")));
        }
        let before = self.request.before;
        let step = match self.run().await {
            Ok(step) => step,
            // No turn or memory was available; the next step may get them.
            Err(error) if error.class().is_retryable() => {
                let cut_short = Some(CutShort::Memory);
                StepResult { chunks: VecDeque::new(), taken: 0, scanned: 0, cut_short, next: before }
            }
            Err(_) => return Err(ExportFailed),
        };
        let StepResult { chunks, taken, scanned, cut_short, next } = step;
        self.has_begun |= !chunks.is_empty();
        self.records += taken;
        self.scanned += scanned;
        if self.records >= self.limit {
            return Ok(self.ended(chunks, None));
        }
        if matches!(cut_short, Some(CutShort::Damaged | CutShort::Unreachable | CutShort::Replaying)) {
            self.flaw = self.flaw.or(cut_short);
        }
        let is_over = next.is_none() && (taken > 0 || cut_short != Some(CutShort::Memory));
        if is_over {
            self.request.before = None;
            let reason = self.flaw.or(cut_short).map(CutShort::name);
            return Ok(self.ended(chunks, reason));
        }
        if taken > 0 || next != before {
            self.request.before = next;
            self.step_bytes = (self.step_bytes * 2).min(step_bytes_max(&self.state));
            self.waited = Duration::ZERO;
        } else if self.waited >= EXPORT_MEMORY_TIMEOUT {
            return Ok(self.ended(chunks, Some(cut_short.unwrap_or(CutShort::Memory).name())));
        } else {
            self.waited += EXPORT_PAUSE;
            tokio::time::sleep(EXPORT_PAUSE).await;
        }
        Ok(StepOutput { chunks, rest: Some(self) })
    }

    /// Makes the text of the next records, up to the size of a step.
    async fn run(&self) -> Result<StepResult, ApiError> {
        let pool = &self.state.pool;
        let memory = pool.export_memory(self.access.tenant());
        let tenant = self.state.ingest.tenants().find(self.access.tenant());
        let environment = self.access.environment().cloned();
        let store = self.state.store.clone();
        let request = self.request.clone();
        let format = self.format;
        let left = self.limit - self.records;
        let is_first = !self.has_begun;
        let bytes_max = self.step_bytes;
        let regex_bytes = self.regex_bytes;
        // A step of a long export does not overtake short queries.
        pool.run(JobSpec { worked: LONG, ..pool.job_spec(self.access.tenant()) }, move |guard: &QueryGuard| {
            let regexes = guard.for_series();
            hold_regexes(&regexes, regex_bytes)?;
            let mut text = ResponseWriter::new(memory, guard);
            if let Format::Csv(form) = format
                && is_first
            {
                let header = csv::header(store.signal(), request.columns.as_deref(), form);
                text.piece(|text| text.write_all(header.as_bytes()))?;
            }
            let mut taken = 0;
            let mut is_refused = false;
            let snapshot = store.snapshot_for(tenant).in_environment(environment.as_ref());
            let response = executor::export(&snapshot, &request, guard, &mut |row: ExportRow| {
                let row = row_text(format, &row);
                if text.piece(|text| text.write_all(row.as_bytes())).is_err() {
                    is_refused = true;
                    return ControlFlow::Break(ExportEnd::Refused);
                }
                taken += 1;
                let is_enough = taken == left || text.len() >= bytes_max;
                if is_enough { ControlFlow::Break(ExportEnd::Enough) } else { ControlFlow::Continue(()) }
            })?;
            let cut_short = response.cut_short.or(is_refused.then_some(CutShort::Memory));
            // A header alone would come again with the next step.
            let chunks = if taken > 0 || response.next.is_none() { text.into_chunks() } else { VecDeque::new() };
            Ok::<_, ApiError>(StepResult { chunks, taken, scanned: response.scanned, cut_short, next: response.next })
        })
        .await
    }

    /// The last text, followed by the ending.
    fn ended(self, mut chunks: VecDeque<Bytes>, cut_short: Option<&'static str>) -> StepOutput {
        let next = cut_short.and(self.request.before).map(|position| position.to_string());
        let cut_short = self.lacks.reason(cut_short);
        let end = match (self.format, cut_short) {
            (Format::Ndjson, _) => {
                let took = self.state.clock.monotonic().saturating_sub(self.begun);
                let records = self.records;
                let scanned = self.scanned;
                let took_ms = json::milliseconds(took);
                json::summary_line(&ExportSummary {
                    cut_short: cut_short.map(str::to_owned),
                    missing: self.lacks.listed(),
                    next,
                    records,
                    scanned,
                    took_ms,
                })
            }
            (Format::Csv(_), None) => String::new(),
            (Format::Csv(_), Some(reason)) => {
                let next = next.map(|next| format!("; continue with cursor={next}")).unwrap_or_default();
                self.lacks.after(format!("# cut short: {reason}")).to_string() + &next + "\r\n"
            }
        };
        if !end.is_empty() {
            chunks.push_back(end.into());
        }
        StepOutput { chunks, rest: None }
    }
}

fn row_text(format: Format, row: &ExportRow) -> String {
    match (format, row) {
        (Format::Csv(form), ExportRow::Cells(cells)) => csv::cells(cells, form),
        (Format::Csv(form), ExportRow::Record(record)) => csv::record(record, form),
        (Format::Ndjson, ExportRow::Record(record)) => json::value_text(&render::record(record)) + "\n",
        (Format::Ndjson, ExportRow::Cells(_)) => String::new(),
    }
}

/// A step that is being made.
type NextStep = Pin<Box<dyn Future<Output = Result<StepOutput, ExportFailed>> + Send>>;

/// The text as it is made.
struct ExportBody {
    ready: VecDeque<Bytes>,
    step: Option<NextStep>,
    has_failed: bool,
}

/// A step failed; the process log has the reason.
#[derive(Debug, thiserror::Error)]
#[error("the export failed")]
struct ExportFailed;

impl http_body::Body for ExportBody {
    type Data = Bytes;
    type Error = ExportFailed;

    fn poll_frame(mut self: Pin<&mut Self>, ctx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, ExportFailed>>> {
        // The next step is made while the last chunk of this one is on its way.
        while self.ready.len() <= 1
            && let Some(step) = &mut self.step
            && let Poll::Ready(made) = step.as_mut().poll(ctx)
        {
            self.has_failed = made.is_err();
            let StepOutput { chunks, rest } = made.unwrap_or(StepOutput { chunks: VecDeque::new(), rest: None });
            self.step = rest.map(|rest| -> NextStep { Box::pin(rest.step()) });
            self.ready.extend(chunks);
        }
        match self.ready.pop_front() {
            Some(chunk) => Poll::Ready(Some(Ok(Frame::data(chunk)))),
            None if self.step.is_some() => Poll::Pending,
            None if std::mem::take(&mut self.has_failed) => Poll::Ready(Some(Err(ExportFailed))),
            None => Poll::Ready(None),
        }
    }
}

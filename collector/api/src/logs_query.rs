//! `GET` and `POST /api/v1/logs/query`: records, and what pipes make of them.
//!
//! A query without pipes is answered as a search is.

use crate::answer_text::{Answer, AnswerText, JSON, Stopped};
use crate::error::ApiError;
use crate::limits::{ROWS_DEFAULT, ROWS_MAX};
use crate::logs_search::{self, Asked, SearchParams, accepts_ndjson, params_of, parse_range, wants_ndjson};
use crate::nothing;
use crate::params::{Params, flag, given};
use crate::question::Question;
use crate::render;
use crate::routes::{Access, ApiState};
use crate::work;
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use query::{CutShort, PipelineAnswer, PipelineRequest, PipelineRows};
use serde_json::{Value as Json, json};
use std::io::Write;
use std::time::Duration;

pub(crate) async fn by_get(
    State(state): State<ApiState>,
    access: Access,
    headers: HeaderMap,
    params: Params<SearchParams>,
) -> Result<Answer, ApiError> {
    let asked = (given(params)?, accepts_ndjson(&headers));
    state.ask(&access, "query", asked, answer).await
}

pub(crate) async fn by_post(
    State(state): State<ApiState>,
    access: Access,
    headers: HeaderMap,
    request: Request,
) -> Result<Answer, ApiError> {
    let asked = (params_of(&state, &access, request).await?, accepts_ndjson(&headers));
    state.ask(&access, "query", asked, answer).await
}

fn answer(question: &Question<'_>, (params, accepts_ndjson): Asked) -> Result<Answer, ApiError> {
    let guard = question.guard;
    let present = question.state.present(params.tz.as_deref())?;
    let (filter, pipes) =
        search_lang::parse_pipeline(&params.q, present).map_err(|mistake| ApiError::query(&mistake))?;
    if pipes.is_empty() {
        return logs_search::search(question, (params, accepts_ndjson));
    }
    question.hold_regexes_of(&params.q, present)?;
    for (name, value) in [("cursor", &params.cursor), ("after", &params.after)] {
        if value.is_some() {
            return Err(ApiError::parameter(name, "a query with pipes is answered at once; it has no pages"));
        }
    }
    let is_explained = flag("explain", params.explain.as_deref())?;
    let is_asked_why = flag("why", params.why.as_deref())?;
    let as_ndjson = wants_ndjson(params.format.as_deref(), accepts_ndjson)?;
    let range = parse_range(params.since.as_deref(), params.start.as_deref(), params.end.as_deref(), present)?;
    let rows_max = parse_rows(params.limit.as_deref())?;
    let request = PipelineRequest { filter, pipes, range, rows_max, now: present.now };
    let snapshot = question.snapshot();
    let answer = query::pipeline(&snapshot, &request, guard)?;
    let nothing = match is_asked_why {
        true => nothing::look_behind_pipes(&snapshot, &request, &answer, guard)?,
        false => None,
    };
    drop(snapshot);
    let form = Form { as_ndjson, is_explained };
    render_answer(Answered { answer, nothing }, form, question.text(), || question.took())
}

fn parse_rows(text: Option<&str>) -> Result<usize, ApiError> {
    let Some(text) = text else { return Ok(ROWS_DEFAULT) };
    let limit = text.parse().ok().filter(|limit| (1..=ROWS_MAX).contains(limit));
    limit.ok_or_else(|| ApiError::parameter("limit", format!("limit is a whole number from 1 to {ROWS_MAX}")))
}

/// What came out, and why nothing did, when that was asked.
struct Answered {
    answer: PipelineAnswer,
    nothing: Option<Json>,
}

/// Everything about an answer but its rows.
fn summary(answered: &Answered, is_explained: bool, took: Duration) -> Json {
    let Answered { answer, nothing } = answered;
    let mut summary = json!({
        "scanned": answer.scanned,
        "matched": answer.matched,
        "took_ms": render::milliseconds(took),
        "cut_short": answer.cut_short.map(CutShort::name),
        "has_more": answer.has_more,
    });
    if is_explained {
        summary["explain"] = work::render(&answer.work);
    }
    if let Some(nothing) = nothing {
        summary["nothing"] = nothing.clone();
    }
    summary
}

/// How an answer is written.
#[derive(Debug, Clone, Copy)]
struct Form {
    as_ndjson: bool,
    is_explained: bool,
}

/// Writes an answer: `columns` and `rows`, or `records`, then everything else. As NDJSON that is a line with the columns
/// (of a table), one row or record a line, and last a line with the key `summary`.
fn render_answer(
    mut answered: Answered,
    form: Form,
    mut text: AnswerText<'_>,
    took: impl FnOnce() -> Duration,
) -> Result<Answer, ApiError> {
    let Form { as_ndjson, is_explained } = form;
    let answer = &mut answered.answer;
    let begin = match (&answer.rows, as_ndjson) {
        (PipelineRows::Records(_), true) => String::new(),
        (PipelineRows::Records(_), false) => "{\"records\":[".to_owned(),
        (PipelineRows::Table { columns, .. }, true) => format!("{}\n", json!({ "columns": columns })),
        (PipelineRows::Table { columns, .. }, false) => format!("{{\"columns\":{},\"rows\":[", json!(columns)),
    };
    text.piece(|text| text.write_all(begin.as_bytes()))?;
    let (between, after) = if as_ndjson { ("", "\n") } else { (",", "") };
    let mut is_first = true;
    let mut put = |row: &Json| -> Result<(), Stopped> {
        text.piece(|text| {
            text.write_all(if is_first { "" } else { between }.as_bytes())?;
            serde_json::to_writer(&mut *text, row)?;
            text.write_all(after.as_bytes())
        })?;
        is_first = false;
        Ok(())
    };
    let written = match &answer.rows {
        PipelineRows::Table { rows, .. } => {
            rows.iter().try_for_each(|row| put(&Json::Array(row.iter().map(render::cell).collect())))
        }
        PipelineRows::Records(rows) => rows.iter().try_for_each(|row| {
            let mut shown = render::record(&row.record);
            if let (false, Json::Object(object)) = (row.fields.is_empty(), &mut shown) {
                let fields = row.fields.iter().map(|(name, cell)| (name.to_string(), render::cell(cell)));
                object.insert("fields".into(), Json::Object(fields.collect()));
            }
            put(&shown)
        }),
    };
    match written {
        Ok(()) => {}
        Err(Stopped::Memory) if !is_first => {
            answer.cut_short = answer.cut_short.into_iter().chain([CutShort::Memory]).min();
        }
        Err(stopped) => return Err(stopped.into()),
    }
    let summary = summary(&answered, is_explained, took()).to_string();
    let (content_type, end) = if as_ndjson {
        ("application/x-ndjson", format!("{{\"summary\":{summary}}}\n"))
    } else {
        (JSON, format!("],{}", summary.strip_prefix('{').unwrap_or(&summary)))
    };
    // The rows go before their text waits for its reader.
    drop(answered);
    Ok(text.into_answer(content_type, end))
}

#[cfg(test)]
mod tests;

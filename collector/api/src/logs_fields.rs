//! `GET /api/v1/logs/fields`: which fields the records that match have.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::limits::{FIELDS_DEFAULT, FIELDS_MAX, FIELDS_SAMPLE_DEFAULT, FIELDS_SAMPLE_MAX};
use crate::logs_search::parse_range;
use crate::params::{Params, flag, given, number};
use crate::question::Question;
use crate::render;
use crate::routes::{Access, ApiState};
use crate::work;
use axum::extract::State;
use model::{Signal, ValueKind};
use query::{FieldFacts, FieldsAnswer, FieldsRequest};
use serde::Deserialize;
use serde_json::{Map, Value as Json_, json};
use std::time::Duration;

/// What a caller may say.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FieldsParams {
    #[serde(default)]
    q: String,
    since: Option<String>,
    start: Option<String>,
    end: Option<String>,
    /// Whose days and times without a zone are meant.
    tz: Option<String>,
    limit: Option<String>,
    sample: Option<String>,
    explain: Option<String>,
}

pub(crate) async fn by_get(
    State(state): State<ApiState>,
    access: Access,
    params: Params<FieldsParams>,
) -> Result<Answer, ApiError> {
    state.ask(&access, "fields", given(params)?, fields).await
}

fn fields(question: &Question<'_>, params: FieldsParams) -> Result<Answer, ApiError> {
    let present = question.state.present(params.tz.as_deref())?;
    let filter = question.filter(&params.q, present)?;
    let range = parse_range(params.since.as_deref(), params.start.as_deref(), params.end.as_deref(), present)?;
    let limit = number("limit", params.limit.as_deref(), 1..=FIELDS_MAX, FIELDS_DEFAULT)?;
    let records_max = number("sample", params.sample.as_deref(), 1..=FIELDS_SAMPLE_MAX, FIELDS_SAMPLE_DEFAULT)?;
    let is_explained = flag("explain", params.explain.as_deref())?;
    let request = FieldsRequest { filter, range, records_max };
    let answer = query::fields(&question.snapshot(), &request, question.guard)?;
    let mut shown = render(&answer, present.signal, limit, question.took());
    if is_explained {
        shown["explain"] = work::render(&answer.work);
    }
    question.json(&shown)
}

fn render(answer: &FieldsAnswer, signal: Signal, limit: usize, took: Duration) -> Json_ {
    let shown: Vec<Json_> =
        answer.fields.iter().take(limit).map(|facts| field(facts, signal, answer.records)).collect();
    json!({
        "fields": shown,
        "has_more": answer.fields.len() > limit,
        "records": answer.records,
        "is_sample": answer.is_sample,
        "scanned": answer.scanned,
        "took_ms": render::milliseconds(took),
        "cut_short": answer.cut_short.map(query::CutShort::name),
    })
}

fn field(facts: &FieldFacts, signal: Signal, records: u64) -> Json_ {
    let mut types = Map::new();
    for (kind, count) in &facts.kinds {
        types.insert(name_of_kind(*kind).to_owned(), json!(count));
    }
    // Counts of records are far below 2^53.
    let share = facts.records as f64 / records.max(1) as f64;
    json!({
        "name": search_lang::field_name(&facts.field, signal),
        "records": facts.records,
        "share": share,
        "types": types,
    })
}

fn name_of_kind(kind: ValueKind) -> &'static str {
    match kind {
        ValueKind::Empty => "null",
        ValueKind::Str => "string",
        ValueKind::Bool => "bool",
        ValueKind::Int => "int",
        ValueKind::Double => "double",
        ValueKind::Bytes => "bytes",
        ValueKind::Array => "list",
        ValueKind::Map => "map",
    }
}

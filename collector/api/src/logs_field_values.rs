//! `GET /api/v1/logs/field-values`: the most frequent values of a field. The pipe `top` counts them.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::limits::{ROWS_MAX, VALUES_DEFAULT};
use crate::logs_search::parse_range;
use crate::params::{self, Params, flag, given, number};
use crate::question::Question;
use crate::render;
use crate::routes::{Access, ApiState};
use crate::work;
use axum::extract::State;
use model::Pipe;
use query::{PipelineRequest, PipelineRows};
use serde::Deserialize;
use serde_json::{Value as Json_, json};

/// What a caller may say.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ValuesParams {
    field: Option<String>,
    #[serde(default)]
    q: String,
    since: Option<String>,
    start: Option<String>,
    end: Option<String>,
    /// Whose days and times without a zone are meant.
    tz: Option<String>,
    limit: Option<String>,
    explain: Option<String>,
}

pub(crate) async fn by_get(
    State(state): State<ApiState>,
    access: Access,
    params: Params<ValuesParams>,
) -> Result<Answer, ApiError> {
    state.ask(&access, "field-values", given(params)?, values).await
}

fn values(question: &Question<'_>, params: ValuesParams) -> Result<Answer, ApiError> {
    let present = question.state.present(params.tz.as_deref())?;
    let field = params::field("field", params.field.as_deref(), present.signal)?;
    let filter = question.filter(&params.q, present)?;
    let range = parse_range(params.since.as_deref(), params.start.as_deref(), params.end.as_deref(), present)?;
    let limit = number("limit", params.limit.as_deref(), 1..=ROWS_MAX, VALUES_DEFAULT)?;
    let is_explained = flag("explain", params.explain.as_deref())?;
    // One more than is shown tells whether there are more.
    let count = u32::try_from(limit).unwrap_or(u32::MAX).saturating_add(1);
    let pipes = vec![Pipe::Top { count, field: field.clone() }];
    let request = PipelineRequest { filter, pipes, range, rows_max: limit, now: present.now };
    let answer = query::pipeline(&question.snapshot(), &request, question.guard)?;
    let values: Vec<Json_> = match &answer.rows {
        PipelineRows::Table { rows, .. } => rows.iter().map(|row| value(row)).collect(),
        PipelineRows::Records(_) => Vec::new(),
    };
    let mut shown = json!({
        "field": search_lang::field_name(&field, present.signal),
        "values": values,
        "has_more": answer.has_more,
        "scanned": answer.scanned,
        "matched": answer.matched,
        "took_ms": question.took_ms(),
        "cut_short": answer.cut_short.map(query::CutShort::name),
    });
    if is_explained {
        shown["explain"] = work::render(&answer.work);
    }
    question.json(&shown)
}

fn value(row: &[query::Cell]) -> Json_ {
    let cell = |place: usize| row.get(place).map_or(Json_::Null, render::cell);
    json!({ "value": cell(0), "count": cell(1) })
}

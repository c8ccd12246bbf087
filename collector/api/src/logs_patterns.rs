//! `GET /api/v1/logs/patterns`: the shapes of the bodies that match, with counts, newest records and trends.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::limits::{PATTERN_BUCKETS_DEFAULT, PATTERN_BUCKETS_MAX, PATTERNS_DEFAULT, PATTERNS_MAX};
use crate::logs_histogram::{parse_interval, round_interval};
use crate::logs_search::parse_range;
use crate::params::{Params, closed, flag, given, number};
use crate::question::Question;
use crate::render;
use crate::routes::{Access, ApiState};
use crate::work;
use axum::extract::State;
use model::TimeStep;
use query::{PatternFacts, PatternsAnswer, PatternsRequest};
use serde::Deserialize;
use serde_json::{Value as Json_, json};
use std::time::Duration;

/// What a caller may say.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PatternsParams {
    #[serde(default)]
    q: String,
    since: Option<String>,
    start: Option<String>,
    end: Option<String>,
    /// Whose days and times without a zone are meant.
    tz: Option<String>,
    limit: Option<String>,
    interval: Option<String>,
    explain: Option<String>,
}

pub(crate) async fn by_get(
    State(state): State<ApiState>,
    access: Access,
    params: Params<PatternsParams>,
) -> Result<Answer, ApiError> {
    state.ask(&access, "patterns", given(params)?, patterns).await
}

fn patterns(question: &Question<'_>, params: PatternsParams) -> Result<Answer, ApiError> {
    let present = question.state.present(params.tz.as_deref())?;
    let filter = question.filter(&params.q, present)?;
    let range = parse_range(params.since.as_deref(), params.start.as_deref(), params.end.as_deref(), present)?;
    let range = closed(range, params.end.is_some(), present.now);
    let count = number("limit", params.limit.as_deref(), 1..=PATTERNS_MAX, PATTERNS_DEFAULT)?;
    let bucket = match params.interval.as_deref() {
        Some(text) => parse_interval(text, range, present.now, PATTERN_BUCKETS_MAX)?,
        None => round_interval(range.end.since(range.start), PATTERN_BUCKETS_DEFAULT),
    };
    let is_explained = flag("explain", params.explain.as_deref())?;
    let step = TimeStep { width: bucket, zone: present.zone };
    let request = PatternsRequest { filter, range, count, bucket: step, now: present.now };
    let answer = query::patterns(&question.snapshot(), &request, question.guard)?;
    let mut shown = render(&answer, bucket, question.took());
    if is_explained {
        shown["explain"] = work::render(&answer.work);
    }
    question.json(&shown)
}

fn pattern(facts: &PatternFacts) -> Json_ {
    json!({
        "pattern": facts.pattern,
        "count": facts.count,
        "example": facts.example,
        "record": facts.record.as_ref().map(render::record),
        "trend": facts.trend,
    })
}

fn render(answer: &PatternsAnswer, bucket: Duration, took: Duration) -> Json_ {
    let patterns: Vec<Json_> = answer.patterns.iter().map(pattern).collect();
    let starts: Vec<String> = answer.bucket_starts.iter().map(ToString::to_string).collect();
    json!({
        "patterns": patterns,
        "has_more": answer.has_more,
        "interval_ms": bucket.as_secs_f64() * 1000.0,
        "bucket_starts": starts,
        "scanned": answer.scanned,
        "matched": answer.matched,
        "took_ms": render::milliseconds(took),
        "cut_short": answer.cut_short.map(query::CutShort::name),
    })
}

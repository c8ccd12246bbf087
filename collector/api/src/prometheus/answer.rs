//! Answers in Prometheus' envelope: `{"status":"success","data":…}`.

use super::error::PrometheusError;
use super::numbers::{push_time, push_value};
use crate::answer_text::{Answer, AnswerText, JSON};
use crate::error::ApiError;
use crate::json::{Labels, text_of};
use crate::question::Question;
use model::LabelSet;
use promql::Value;
use schemars::JsonSchema;
use serde::Serialize;
use std::io::Write;

/// A series is written in pieces of this many samples.
const SAMPLES_AT_ONCE: usize = 1_000;

/// The envelope of every successful answer.
#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
pub(super) struct Success<T> {
    /// Always `success`.
    status: &'static str,
    data: T,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    infos: Vec<String>,
}

impl<T> Success<T> {
    pub(super) fn of(data: T) -> Success<T> {
        Success { status: "success", data, warnings: Vec::new(), infos: Vec::new() }
    }
}

/// The result of a PromQL query. A sample is a time in seconds and a value as text.
#[derive(JsonSchema)]
#[serde(tag = "resultType", content = "result", rename_all = "lowercase")]
#[expect(dead_code, reason = "describes what `write` streams")]
pub(super) enum QueryResult {
    Scalar(Sample),
    String(Sample),
    Vector(Vec<InstantSeries>),
    Matrix(Vec<RangeSeries>),
}

type Sample = (f64, String);

#[derive(JsonSchema)]
#[expect(dead_code, reason = "describes what `write` streams")]
pub(super) struct InstantSeries {
    metric: Labels<'static>,
    value: Sample,
}

#[derive(JsonSchema)]
#[expect(dead_code, reason = "describes what `write` streams")]
pub(super) struct RangeSeries {
    metric: Labels<'static>,
    values: Vec<Sample>,
}

/// Writes the answer to a query, piece by piece.
pub(super) fn write(answer: &promql::Answer, mut text: AnswerText<'_>) -> Result<Answer, ApiError> {
    let mut line = String::from("{\"status\":\"success\",\"data\":{\"resultType\":\"");
    let mut piece = |line: &mut String| {
        let written = text.piece(|text| text.write_all(line.as_bytes()));
        line.clear();
        written
    };
    match &answer.value {
        Value::Scalar { time_ms, value } => {
            line.push_str("scalar\",\"result\":");
            push_sample(&mut line, *time_ms, *value);
        }
        Value::Text { time_ms, text } => {
            line.push_str("string\",\"result\":[");
            push_time(&mut line, *time_ms);
            line.push(',');
            push_text(&mut line, text);
            line.push(']');
        }
        Value::Vector(points) => {
            line.push_str("vector\",\"result\":[");
            for (index, point) in points.iter().enumerate() {
                begin_series(&mut line, index, &point.labels);
                line.push_str(",\"value\":");
                push_sample(&mut line, point.time_ms, point.value);
                line.push('}');
                piece(&mut line)?;
            }
            line.push(']');
        }
        Value::Matrix(all) => {
            line.push_str("matrix\",\"result\":[");
            for (index, series) in all.iter().enumerate() {
                begin_series(&mut line, index, &series.labels);
                line.push_str(",\"values\":[");
                let samples = series.samples.times_ms.iter().zip(&series.samples.values);
                for (index, (time_ms, value)) in samples.enumerate() {
                    if index > 0 {
                        line.push(',');
                    }
                    push_sample(&mut line, *time_ms, *value);
                    if index % SAMPLES_AT_ONCE == SAMPLES_AT_ONCE - 1 {
                        piece(&mut line)?;
                    }
                }
                line.push_str("]}");
                piece(&mut line)?;
            }
            line.push(']');
        }
    }
    line.push('}');
    for (name, notes) in [("warnings", &answer.warnings), ("infos", &answer.infos)] {
        if !notes.is_empty() {
            line.push_str(&format!(",\"{name}\":{}", text_of(notes)));
        }
    }
    line.push('}');
    piece(&mut line)?;
    Ok(text.into_answer(JSON, String::new()))
}

/// Some value as the answer.
pub(super) fn data(question: &Question<'_>, data: impl Serialize) -> Result<Answer, PrometheusError> {
    Ok(question.json(&Success::of(data))?)
}

/// Writes a list, with a warning if it is truncated. Items are written one at a time, because a long list of JSON
/// values takes many times the memory of its text.
pub(super) fn list(
    question: &Question<'_>,
    items: impl ExactSizeIterator<Item: Serialize>,
    limit: usize,
) -> Result<Answer, PrometheusError> {
    let end = if items.len() > limit { "],\"warnings\":[\"results truncated due to limit\"]}" } else { "]}" };
    let mut text = question.text();
    let mut write = |before: &str, item: &str| {
        let written = text.piece(|text| {
            text.write_all(before.as_bytes())?;
            text.write_all(item.as_bytes())
        });
        written.map_err(ApiError::from)
    };
    write("{\"status\":\"success\",\"data\":[", "")?;
    for (index, item) in items.take(limit).enumerate() {
        write(if index > 0 { "," } else { "" }, &text_of(&item))?;
    }
    Ok(text.into_answer(JSON, end.to_owned()))
}

fn begin_series(line: &mut String, index: usize, labels: &LabelSet) {
    line.push_str(if index > 0 { ",{\"metric\":{" } else { "{\"metric\":{" });
    for (index, (name, value)) in labels.iter().enumerate() {
        if index > 0 {
            line.push(',');
        }
        push_text(line, name);
        line.push(':');
        push_text(line, value);
    }
    line.push('}');
}

fn push_sample(line: &mut String, time_ms: i64, value: f64) {
    line.push('[');
    push_time(line, time_ms);
    line.push_str(",\"");
    push_value(line, value);
    line.push_str("\"]");
}

fn push_text(line: &mut String, text: &str) {
    line.push_str(&text_of(&text));
}

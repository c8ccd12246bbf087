//! Responses in Prometheus' envelope: `{"status":"success","data":…}`.

use super::error::PrometheusError;
use super::numbers::{push_time, push_value};
use api_core::json::value_text;
use api_core::query::QueryContext;
use api_core::response::{BufferedResponse, JSON, ResponseWriter};
use model::{LabelSet, NativeHistogram, Sample as SeriesSample, SampleValue};
use promql::Value;
use schemars::JsonSchema;
use serde::Serialize;
use service::ApiError;
use service::json::Labels;
use std::io::Write;

/// A series is written in pieces of about this many bytes.
const PIECE_BYTES: usize = 32 * 1024;

/// The envelope of every successful response.
#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
pub(crate) struct Success<T> {
    /// Always `success`.
    status: &'static str,
    data: T,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    infos: Vec<String>,
}

impl<T> Success<T> {
    pub(crate) fn from_data(data: T) -> Success<T> {
        Success { status: "success", data, warnings: Vec::new(), infos: Vec::new() }
    }

    pub(crate) fn warning(self, warnings: Vec<String>) -> Success<T> {
        Success { warnings, ..self }
    }
}

/// The result of a PromQL query. A sample is a time in seconds and a value as text.
#[derive(JsonSchema)]
#[serde(tag = "resultType", content = "result", rename_all = "lowercase")]
#[expect(dead_code, reason = "describes what `write` streams")]
pub(crate) enum QueryResult {
    Scalar(Sample),
    String(Sample),
    Vector(Vec<InstantSeries>),
    Matrix(Vec<RangeSeries>),
}

type Sample = (f64, String);
type HistogramSample = (f64, HistogramValue);

/// A series with either `value` or `histogram`.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "describes what `write` streams")]
pub(crate) struct InstantSeries {
    metric: Labels<'static>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Sample")]
    value: Option<Sample>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "HistogramSample")]
    histogram: Option<HistogramSample>,
}

/// A series with `values`, `histograms`, or both.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "describes what `write` streams")]
pub(crate) struct RangeSeries {
    metric: Labels<'static>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    values: Vec<Sample>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    histograms: Vec<HistogramSample>,
}

/// A native histogram.
#[derive(JsonSchema)]
#[expect(dead_code, reason = "describes what `write` streams")]
pub(crate) struct HistogramValue {
    count: String,
    sum: String,
    /// The buckets that are not empty, in ascending order: which bounds are included (0 the upper, 1 the lower, 3 both),
    /// the lower bound, the upper bound, and the count.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    buckets: Vec<(u8, String, String, String)>,
}

/// Writes the response to a query, piece by piece.
pub(crate) fn write(
    response: &promql::QueryOutput,
    mut text: ResponseWriter<'_>,
) -> Result<BufferedResponse, ApiError> {
    write_pieces(response, &mut |line| {
        let written = text.piece(|text| text.write_all(line.as_bytes()));
        line.clear();
        Ok(written?)
    })?;
    Ok(text.finish(JSON, String::new()))
}

/// `piece` takes the text so far and clears it.
fn write_pieces(
    response: &promql::QueryOutput,
    piece: &mut dyn FnMut(&mut String) -> Result<(), ApiError>,
) -> Result<(), ApiError> {
    let mut line = String::from("{\"status\":\"success\",\"data\":{\"resultType\":\"");
    match &response.value {
        Value::Scalar { time_ms, value } => {
            line.push_str("scalar\",\"result\":");
            push_sample(&mut line, SeriesSample::float(*time_ms, *value));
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
                line.push_str(if point.histogram.is_some() { ",\"histogram\":" } else { ",\"value\":" });
                push_sample(&mut line, point.sample());
                line.push('}');
                piece(&mut line)?;
            }
            line.push(']');
        }
        Value::Matrix(all) => {
            line.push_str("matrix\",\"result\":[");
            for (index, series) in all.iter().enumerate() {
                begin_series(&mut line, index, &series.labels);
                for (opening, are_histograms) in [(",\"values\":[", false), (",\"histograms\":[", true)] {
                    let is_listed =
                        |sample: &SeriesSample<'_>| matches!(sample.value, SampleValue::Histogram(_)) == are_histograms;
                    let mut before = opening;
                    for sample in series.samples.iter().filter(is_listed) {
                        line.push_str(std::mem::replace(&mut before, ","));
                        push_sample(&mut line, sample);
                        if line.len() >= PIECE_BYTES {
                            piece(&mut line)?;
                        }
                    }
                    line.push_str(if before == opening { "" } else { "]" });
                }
                line.push('}');
                piece(&mut line)?;
            }
            line.push(']');
        }
    }
    line.push('}');
    for (name, notes) in [("warnings", &response.warnings), ("infos", &response.infos)] {
        if !notes.is_empty() {
            line.push_str(&format!(",\"{name}\":{}", value_text(notes)));
        }
    }
    line.push('}');
    piece(&mut line)
}

/// Some value as the response.
pub(super) fn data(ctx: &QueryContext<'_>, data: impl Serialize) -> Result<BufferedResponse, PrometheusError> {
    Ok(ctx.json(&Success::from_data(data))?)
}

/// Writes a list, with a warning if it is truncated. Items are written one at a time, because a long list of JSON
/// values takes many times the memory of its text.
pub(super) fn list(
    ctx: &QueryContext<'_>,
    items: impl ExactSizeIterator<Item: Serialize>,
    limit: usize,
) -> Result<BufferedResponse, PrometheusError> {
    let warning = (items.len() > limit).then_some("results truncated due to limit");
    list_with_warning(ctx, items.take(limit), warning)
}

/// Like [`list`], for a list that the caller has shortened.
pub(super) fn list_with_warning(
    ctx: &QueryContext<'_>,
    items: impl Iterator<Item: Serialize>,
    warning: Option<&str>,
) -> Result<BufferedResponse, PrometheusError> {
    let warnings: Vec<String> = warning.map(str::to_owned).into_iter().chain(ctx.lacks().text()).collect();
    let end = if warnings.is_empty() { "]}".to_owned() } else { format!("],\"warnings\":{}}}", value_text(&warnings)) };
    let mut text = ctx.text();
    write_item(&mut text, "{\"status\":\"success\",\"data\":[", "")?;
    for (index, item) in items.enumerate() {
        write_item(&mut text, if index > 0 { "," } else { "" }, &value_text(&item))?;
    }
    Ok(text.finish(JSON, end))
}

/// Writes a list item and what precedes it as one piece of the response.
fn write_item(text: &mut api_core::response::ResponseWriter<'_>, before: &str, item: &str) -> Result<(), ApiError> {
    let written = text.piece(|text| {
        text.write_all(before.as_bytes())?;
        text.write_all(item.as_bytes())
    });
    written.map_err(ApiError::from)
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

fn push_sample(line: &mut String, sample: SeriesSample<'_>) {
    line.push('[');
    push_time(line, sample.time_ms);
    match sample.value {
        SampleValue::Float(value) => push_quoted(line, ",", value),
        SampleValue::Histogram(histogram) => push_histogram(line, histogram),
    }
    line.push(']');
}

fn push_histogram(line: &mut String, histogram: &NativeHistogram) {
    push_quoted(line, ",{\"count\":", histogram.count);
    push_quoted(line, ",\"sum\":", histogram.sum);
    let mut has_buckets = false;
    for range in histogram.ranges() {
        line.push_str(if std::mem::replace(&mut has_buckets, true) { "," } else { ",\"buckets\":[" });
        line.push_str(match promql::included_bounds(&histogram.layout, range) {
            (false, true) => "[0",
            (true, false) => "[1",
            (false, false) => "[2",
            (true, true) => "[3",
        });
        for number in [range.lower, range.upper, range.count] {
            push_quoted(line, ",", number);
        }
        line.push(']');
    }
    line.push_str(if has_buckets { "]}" } else { "}" });
}

fn push_quoted(line: &mut String, before: &str, value: f64) {
    line.push_str(before);
    line.push('"');
    push_value(line, value);
    line.push('"');
}

fn push_text(line: &mut String, text: &str) {
    line.push_str(&value_text(&text));
}

#[cfg(test)]
mod tests;

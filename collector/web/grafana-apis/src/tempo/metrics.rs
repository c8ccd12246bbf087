//! `GET /tempo/api/metrics/query_range` and `query`: TraceQL queries that end with a function such as `rate()`.
//!
//! A value covers the step that ends at its time. Steps end at multiples of their length. As with LogQL, a result that is
//! cut short is an error, so that no alert judges partial counts.

use super::search::{FILTER_COPIES, label};
use super::{Progress, compile, progress, set};
use crate::limits::{TEMPO_STEPS_DEFAULT, TEMPO_STEPS_MAX};
use crate::loki::params::parse_time;
use api_core::query::{QueryContext, add_query};
use api_core::response::{BufferedResponse, JSON, put_list};
use api_core::state::Routes;
use basics::{ErrorClass, Timestamp};
use executor::{TRACE_SERIES_MAX, TraceMetricRequest, TraceSeries, Windows};
use model::{Aggregate, Amount, AmountKind, MetricFunction, TimeRange, Value};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::json::Text;
use service::openapi::Operation;
use std::time::Duration;

/// The range of a request that names none.
const SINCE_DEFAULT: Duration = Duration::from_secs(3_600);

#[derive(Debug, Clone, Deserialize, JsonSchema)]
struct MetricParams {
    /// A query in TraceQL, such as `{ status = error } | rate() by (resource.service.name)`.
    q: Option<String>,
    /// The same as `q`.
    query: Option<String>,
    /// In seconds or nanoseconds since 1970, or in RFC 3339.
    start: Option<String>,
    end: Option<String>,
    /// The length of the range if `start` is missing; an hour by default.
    since: Option<String>,
    /// A duration such as `30s`, or seconds. `query` ignores it.
    step: Option<String>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TempoMetrics")]
struct Found {
    series: Vec<TempoSeries>,
    metrics: Progress,
}

#[derive(Serialize, JsonSchema)]
struct TempoSeries {
    /// As the attributes in OTLP's JSON.
    labels: Vec<serde_json::Value>,
    /// From `query_range`.
    #[serde(skip_serializing_if = "Option::is_none")]
    samples: Option<Vec<TempoSample>>,
    /// From `query`.
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<f64>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct TempoSample {
    timestamp_ms: Text<i64>,
    value: f64,
}

pub(super) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/tempo/api/metrics/query", "Tempo: TraceQL metrics, with one value for the range");
    let operation = operation.named("tempo", "query_tempo_metrics").json::<Found>(200, "The series.");
    add_query(routes, operation, "tempo metrics", |ctx, params: MetricParams| {
        respond(ctx, &params, Windows::from_range(params.range(ctx)?), false)
    });
    let operation = Operation::get("/tempo/api/metrics/query_range", "Tempo: TraceQL metrics over time");
    let operation = operation.named("tempo", "query_tempo_metrics_range").json::<Found>(200, "The series.");
    add_query(routes, operation, "tempo metrics", |ctx, params: MetricParams| {
        respond(ctx, &params, params.steps(params.range(ctx)?)?, true)
    });
}

impl MetricParams {
    fn range(&self, ctx: &QueryContext<'_>) -> Result<TimeRange, ApiError> {
        let end = parse_bound("end", &self.end)?.unwrap_or_else(|| ctx.state.clock.now());
        let since = duration("since", self.since.as_ref())?.unwrap_or(SINCE_DEFAULT);
        let range = TimeRange { start: parse_bound("start", &self.start)?.unwrap_or(end.saturating_sub(since)), end };
        ctx.is_about(range);
        if range.is_empty() { Err(ApiError::parameter("end", "end must be after start")) } else { Ok(range) }
    }

    fn steps(&self, range: TimeRange) -> Result<Windows, ApiError> {
        let default = Duration::from_secs((range.end.since(range.start) / TEMPO_STEPS_DEFAULT).as_secs().max(1));
        let step = duration("step", self.step.as_ref())?.unwrap_or(default);
        let nanos = i64::try_from(step.as_nanos()).unwrap_or(i64::MAX);
        let first = range.start.0.div_euclid(nanos) + 1;
        let last = (range.end.0 - 1).div_euclid(nanos) + 1;
        let count = u32::try_from((last - first).max(0) + 1).ok().filter(|count| *count <= TEMPO_STEPS_MAX);
        Ok(Windows {
            first_end: Timestamp(first.saturating_mul(nanos)),
            step,
            count: count.ok_or_else(too_many_steps)?,
            length: step,
        })
    }
}

/// Returns the error for a step that is too short for the range.
fn too_many_steps() -> ApiError {
    ApiError::parameter("step", format!("a series can have at most {TEMPO_STEPS_MAX} points; use a longer step"))
}

/// Parses an optional start or end, which must not be before 1970.
fn parse_bound(name: &'static str, text: &Option<String>) -> Result<Option<Timestamp>, ApiError> {
    let Some(text) = set(text.as_ref()) else { return Ok(None) };
    match parse_time(text) {
        Some(bound) if bound.0 >= 0 => Ok(Some(bound)),
        _ => Err(ApiError::parameter(name, format!("{name} must be seconds or nanoseconds since 1970, or RFC 3339"))),
    }
}

fn duration(name: &'static str, text: Option<&String>) -> Result<Option<Duration>, ApiError> {
    set(text)
        .filter(|text| *text != "0s")
        .map(|text| {
            let amount = Amount::parse(text).filter(|amount| amount.kind == AmountKind::Duration);
            let seconds =
                amount.map(|amount| amount.quantity / 1e9).or(text.parse().ok()).filter(|seconds| *seconds >= 1e-3);
            let duration = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
            duration.ok_or_else(|| ApiError::parameter(name, format!("{name} must be a duration such as 30s")))
        })
        .transpose()
}

fn respond(
    ctx: &QueryContext<'_>,
    params: &MetricParams,
    windows: Windows,
    is_range: bool,
) -> Result<BufferedResponse, ApiError> {
    let query =
        compile(ctx, set(params.q.as_ref().or(params.query.as_ref())).ok_or_else(missing_metric)?, FILTER_COPIES)?;
    let metric = query.metric.as_ref().ok_or_else(missing_metric)?;
    let request = TraceMetricRequest { query: &query.spanset, metric, windows };
    let result = executor::trace_metric(&ctx.snapshot(), request, ctx.guard)?;
    if result.has_too_many {
        let message =
            format!("the query makes more than {TRACE_SERIES_MAX} series; use attributes with fewer values in `by`");
        return Err(ApiError::new(ErrorClass::Invalid, message));
    }
    let metrics = progress(ctx, 0, result.cut_short)?;
    let time_ms = |step: u32| windows.first_end.saturating_add(windows.step.saturating_mul(step)).0 / 1_000_000;
    let series = result.series.iter().map(|TraceSeries { labels, values }| {
        let mut labels: Vec<_> = labels.iter().map(|(name, value)| label(name, value)).collect();
        if labels.is_empty() {
            labels.push(label(model::NAME_LABEL, &Value::Str(function_name(&metric.function).into())));
        }
        let sample = |(step, value): (u32, &Option<f64>)| {
            Some(TempoSample { timestamp_ms: Text(time_ms(step)), value: (*value)? })
        };
        let samples = is_range.then(|| (0..).zip(values).filter_map(sample).collect());
        TempoSeries { labels, samples, value: if !is_range { values[0] } else { None } }
    });
    let mut text = ctx.text();
    put_list(&mut text, r#"{"series":["#, series)?;
    Ok(text.finish(JSON, format!(r#"],"metrics":{}}}"#, api_core::json::value_text(&metrics))))
}

/// Returns the error for a query without a metrics function.
fn missing_metric() -> ApiError {
    ApiError::parameter("q", "q must end with a metrics function, as in { status = error } | rate()")
}

/// The name of a series without labels.
fn function_name(function: &MetricFunction) -> &'static str {
    match function {
        MetricFunction::Rate => "rate",
        MetricFunction::Aggregate(Aggregate::Count) => "count_over_time",
        MetricFunction::Aggregate(Aggregate::Sum) => "sum_over_time",
        MetricFunction::Aggregate(Aggregate::Min) => "min_over_time",
        MetricFunction::Aggregate(Aggregate::Max) => "max_over_time",
        MetricFunction::Aggregate(Aggregate::Average) => "avg_over_time",
        MetricFunction::Quantiles(_) => "quantile_over_time",
        MetricFunction::Histogram => "histogram_over_time",
    }
}

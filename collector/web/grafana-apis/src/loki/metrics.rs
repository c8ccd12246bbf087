//! Metric queries: the range aggregations are counted, and PromQL's engine evaluates the expression around them.

use super::params::invalid;
use super::selection::{Reader, stopped};
use crate::limits::LOKI_SERIES_MAX;
use crate::prometheus::{PrometheusError, response};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use basics::Timestamp;
use executor::scanning::Stop;
use executor::{RangeRequest, SeriesGuard, Windows};
use logql::{LogqlError, MetricQuery, RangeResults};
use model::TimeRange;
use promql::{Engine, PromqlError, Settings, Steps, Value};
use service::ApiError;
use std::time::Duration;

pub(super) fn instant(
    ctx: &QueryContext<'_>,
    metric: &MetricQuery,
    time: Timestamp,
    memory: &SeriesGuard,
) -> Result<BufferedResponse, ApiError> {
    let steps = Windows { first_end: time, step: Duration::from_secs(1), count: 1, length: Duration::ZERO };
    answered(ctx, metric, steps, memory, |engine, query, steps| engine.instant(query, steps.first_ms))
}

/// The steps begin at the start of the range, and may include its end.
pub(super) fn over_time(
    ctx: &QueryContext<'_>,
    metric: &MetricQuery,
    range: TimeRange,
    step: Duration,
    memory: &SeriesGuard,
) -> Result<BufferedResponse, ApiError> {
    let count = u32::try_from(range.end.since(range.start).as_nanos() / step.as_nanos() + 1).unwrap_or(u32::MAX);
    let steps = Windows { first_end: range.start, step, count, length: Duration::ZERO };
    answered(ctx, metric, steps, memory, |engine, query, steps| engine.range(query, steps))
}

/// `steps` are windows that have no length yet.
fn answered(
    ctx: &QueryContext<'_>,
    metric: &MetricQuery,
    steps: Windows,
    memory: &SeriesGuard,
    evaluate: fn(&Engine<'_>, &promql::Query, Steps) -> Result<promql::QueryOutput, PromqlError>,
) -> Result<BufferedResponse, ApiError> {
    let query = promql::Query::parse_under(&metric.promql, memory).map_err(|error| query_error(metric, error))?;
    let mut reader = Reader::from_ctx(ctx);
    let counts = metric
        .ranges
        .iter()
        .map(|range| {
            let counted = reader.count(RangeRequest::new(range, steps))?;
            // An alert would judge partial counts, whatever warning came with them.
            counted.cut_short.map_or(Ok(counted), |reason| Err(stopped(Stop::CutShort(reason))))
        })
        .collect::<Result<Vec<_>, _>>()?;
    let first_ms = steps.first_end.as_millis();
    let step_ms = i64::try_from(steps.step.as_millis()).unwrap_or(1);
    let steps = Steps { first_ms, last_ms: first_ms + step_ms * i64::from(steps.count - 1), step_ms };
    // A value must not outlast its step.
    let settings = Settings { lookback_ms: 1, ..Settings::default() };
    let watch = ctx.guard.for_series();
    let source = RangeResults { ranges: counts.iter().map(|counted| &counted.series[..]).collect(), first_ms, step_ms };
    let engine = Engine { source: &source, watch: &watch, workers: &watch, settings: &settings };
    let evaluated = evaluate(&engine, &query, steps).map_err(|error| query_error(metric, error))?;
    let series = match &evaluated.value {
        Value::Vector(points) => points.len(),
        Value::Matrix(series) => series.len(),
        Value::Scalar { .. } | Value::Text { .. } => 1,
    };
    if series > LOKI_SERIES_MAX {
        // Grafana recognises the first words.
        return Err(invalid(format!(
            "maximum number of series ({LOKI_SERIES_MAX}) reached for a single query; keep fewer labels with \
             sum by (…), or fewer series with topk"
        )));
    }
    response::write(&promql::QueryOutput { warnings: reader.warnings, infos: Vec::new(), ..evaluated }, ctx.text())
}

/// Converts an error of the PromQL engine, reporting a position in LogQL's format.
fn query_error(metric: &MetricQuery, error: PromqlError) -> ApiError {
    match error {
        PromqlError::Text { position: Some(index), message } => {
            invalid(LogqlError::at(&metric.promql, index.offset, message).to_string())
        }
        other => PrometheusError::from(other).into(),
    }
}

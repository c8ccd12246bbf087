//! Metric queries: the range aggregations are counted, and PromQL's engine evaluates the expression around them.
//!
//! The engine sees each range aggregation as a metric with one sample at every step whose window has lines.

use super::params::invalid;
use super::selection::{Reader, stopped};
use crate::limits::LOKI_SERIES_MAX;
use crate::prometheus::{PrometheusError, response};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use basics::Timestamp;
use executor::scanning::Stop;
use executor::{CountResult, SeriesGuard, Windows};
use logql::{LogqlError, MetricQuery, RangeQuery};
use model::{FoundSeries, NAME_LABEL, QueryWatch, Samples, SeriesError, SeriesSelection, SeriesSource, TimeRange};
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
    let refused = |error| match error {
        PromqlError::Text { place: Some(place), message } => {
            invalid(LogqlError::at(&metric.promql, place.offset, message).to_string())
        }
        other => PrometheusError::from(other).into(),
    };
    let query = promql::Query::parse_under(&metric.promql, memory).map_err(refused)?;
    let mut reader = Reader::of(ctx);
    let count = |range: &RangeQuery| {
        let first_end = Timestamp(steps.first_end.0.saturating_sub(range.offset_nanos));
        let windows = Windows { first_end, length: range.range, ..steps };
        let counted = reader.count(&range.logs, range.function, &range.grouping, windows, TimeRange::ALL)?;
        // An alert would judge partial counts, whatever warning came with them.
        counted.cut_short.map_or(Ok(counted), |reason| Err(stopped(Stop::CutShort(reason))))
    };
    let ranges = metric.ranges.iter().map(count).collect::<Result<_, _>>()?;
    let (first_ms, step_ms) =
        (steps.first_end.0.div_euclid(1_000_000), i64::try_from(steps.step.as_millis()).unwrap_or(1));
    let steps = Steps { first_ms, last_ms: first_ms + step_ms * i64::from(steps.count - 1), step_ms };
    // A value must not outlast its step.
    let settings = Settings { lookback_ms: 1, ..Settings::default() };
    let watch = ctx.guard.for_series();
    let engine = Engine { source: &Counted { ranges, steps }, watch: &watch, workers: &watch, settings: &settings };
    let evaluated = evaluate(&engine, &query, steps).map_err(refused)?;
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

/// The results of the range aggregations, as the metrics `_0`, `_1` and so on. Their series carry no name.
struct Counted {
    ranges: Vec<CountResult>,
    steps: Steps,
}

impl Counted {
    fn selected(&self, selection: &SeriesSelection) -> Option<&CountResult> {
        let name = selection.matchers.iter().find(|matcher| *matcher.name == *NAME_LABEL)?;
        let is_selected = |index: &usize| name.matches(&format!("_{index}"));
        (0..self.ranges.len()).find(is_selected).map(|index| &self.ranges[index])
    }
}

impl SeriesSource for Counted {
    fn find(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let series = self.selected(selection).map_or(&[][..], |counted| &counted.series);
        watch.worked(series.len())?;
        Ok((0..).zip(series).map(|(place, (labels, _))| FoundSeries { labels: labels.clone(), place }).collect())
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        let Some(counted) = self.selected(selection) else { return Ok(()) };
        let mut samples = Samples::default();
        for (index, found) in series.iter().enumerate() {
            let Some((_, values)) = usize::try_from(found.place).ok().and_then(|place| counted.series.get(place))
            else {
                continue;
            };
            watch.worked(values.len())?;
            samples.clear();
            for (step, value) in values {
                let time_ms = self.steps.first_ms + i64::from(*step) * self.steps.step_ms;
                if (selection.first_ms..=selection.last_ms).contains(&time_ms) {
                    samples.push(time_ms, *value);
                }
            }
            each(index, &samples)?;
        }
        Ok(())
    }
}

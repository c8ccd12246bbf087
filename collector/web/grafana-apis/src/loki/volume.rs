//! `index/stats`, `index/volume` and `index/volume_range`: how many bytes the lines of a selector have.
//!
//! Grafana asks for these before any query, and over long ranges. So beyond [`LOKI_EXACT_BYTES_LINES`] lines, bytes are
//! estimated from the exact number of lines and the mean length of the newest ones. Loki's figures are estimates too.

use super::params::Request;
use super::selection::Reader;
use crate::limits::{LOKI_EXACT_BYTES_LINES, LOKI_SAMPLE_LINES, LOKI_SERIES_MAX};
use crate::prometheus::response::Success;
use api_core::limits::LIMIT_DEFAULT;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use executor::{CountResult, LinesRequest, Windows};
use logql::{Entry, Grouping, LogQuery, RangeFunction, SERVICE_NAME};
use model::TimeRange;
use schemars::JsonSchema;
use serde::Serialize;
use service::ApiError;
use service::json::Labels;
use std::collections::BTreeMap;

#[derive(Serialize, JsonSchema)]
pub(super) struct LokiStats {
    streams: usize,
    /// Always 0: records are not stored in chunks.
    chunks: u64,
    entries: u64,
    bytes: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

/// Bytes by labels, the largest first. A sample is a time in seconds and a number as text.
#[derive(Serialize, JsonSchema)]
#[serde(tag = "resultType", content = "result", rename_all = "lowercase")]
pub(super) enum LokiVolumes<'a> {
    Vector(Vec<LokiVolume<'a>>),
    Matrix(Vec<LokiVolumeOverTime<'a>>),
}

#[derive(Serialize, JsonSchema)]
pub(super) struct LokiVolume<'a> {
    metric: Labels<'a>,
    value: (i64, String),
}

#[derive(Serialize, JsonSchema)]
pub(super) struct LokiVolumeOverTime<'a> {
    metric: Labels<'a>,
    values: Vec<(i64, String)>,
}

pub(super) fn stats(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let mut reader = Reader::from_ctx(ctx);
    let range = request.range(ctx.state.clock.now())?;
    let logs = reader.selector(request)?;
    let (entries, found) = sizes(&mut reader, &logs, &Grouping::Streams, Windows::from_range(range), range)?;
    let streams = found.series.len();
    let bytes = sum(&found);
    ctx.json(&LokiStats { streams, chunks: 0, entries, bytes, warnings: reader.warnings })
}

pub(super) fn total(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let range = request.range(ctx.state.clock.now())?;
    volumes(ctx, request, Windows::from_range(range), range, |series| {
        LokiVolumes::Vector(series.into_iter().filter_map(LokiVolumeOverTime::into_last).collect())
    })
}

/// Each step has the bytes since the step before.
pub(super) fn over_time(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let range = request.range(ctx.state.clock.now())?;
    let step = request.step(range)?;
    let count = u32::try_from(range.end.since(range.start).as_nanos().div_ceil(step.as_nanos())).unwrap_or(u32::MAX);
    let first = Windows::from_range(TimeRange { start: range.start, end: range.start.saturating_add(step) });
    volumes(ctx, request, Windows { count, ..first }, range, |series| LokiVolumes::Matrix(series))
}

impl<'a> LokiVolumeOverTime<'a> {
    fn into_last(mut self) -> Option<LokiVolume<'a>> {
        Some(LokiVolume { value: self.values.pop()?, metric: self.metric })
    }
}

fn volumes(
    ctx: &QueryContext<'_>,
    request: &Request,
    windows: Windows,
    range: TimeRange,
    shape: for<'a> fn(Vec<LokiVolumeOverTime<'a>>) -> LokiVolumes<'a>,
) -> Result<BufferedResponse, ApiError> {
    let mut reader = Reader::from_ctx(ctx);
    let logs = reader.selector(request)?;
    let is_by_name = request.is_second("aggregateBy", ["series", "labels"])?;
    let limit = request.count("limit", LIMIT_DEFAULT)?.min(LOKI_SERIES_MAX);
    let targets = request.params.text("targetLabels").into_iter().flat_map(|targets| targets.split(','));
    let targets: Vec<Box<str>> =
        targets.take(logql::limits::ITEMS_MAX).map(|name| logql::sanitized(name.trim()).into()).collect();
    let grouping = match (&targets[..], &logs.selected_labels[..]) {
        ([], _) if is_by_name => Grouping::Streams,
        ([], []) => Grouping::By(vec![SERVICE_NAME.into()]),
        ([], labels) | (labels, _) => Grouping::By(labels.to_vec()),
    };
    let (_, found) = sizes(&mut reader, &logs, &grouping, windows, range)?;
    let mut volumes: BTreeMap<Labels<'_>, BTreeMap<u32, u64>> = BTreeMap::new();
    for (labels, values) in &found.series {
        let metrics = match is_by_name {
            true => labels.iter().map(|(name, _)| Labels::from([((&**name).into(), "".into())])).collect(),
            false if labels.is_empty() || targets.iter().any(|name| labels.value(name).is_none()) => Vec::new(),
            false => vec![service::json::labels_from_pairs(labels.iter())],
        };
        for metric in metrics {
            reader.hold(values.len() * POINT_BYTES)?;
            let sums = volumes.entry(metric).or_default();
            for (window, bytes) in values {
                *sums.entry(*window).or_default() += whole(*bytes);
            }
        }
    }
    let mut volumes: Vec<_> = volumes.into_iter().collect();
    volumes.sort_by_cached_key(|(_, sums)| std::cmp::Reverse(sums.values().sum::<u64>()));
    let sample = |(window, bytes): (u32, u64)| {
        let end = range.start.saturating_add(windows.step.saturating_mul(window + 1)).min(range.end);
        (end.0.div_euclid(1_000_000_000), bytes.to_string())
    };
    reader.note_cut(volumes.len(), limit);
    let series = volumes.into_iter().take(limit);
    let series =
        series.map(|(metric, sums)| LokiVolumeOverTime { metric, values: sums.into_iter().map(sample).collect() });
    ctx.json(&Success::from_data(shape(series.collect())).warning(reader.warnings))
}

/// The memory of a point of the response.
const POINT_BYTES: usize = 128;

/// The number of lines, and their bytes by series and window.
fn sizes(
    reader: &mut Reader<'_>,
    logs: &LogQuery,
    grouping: &Grouping,
    windows: Windows,
    range: TimeRange,
) -> Result<(u64, CountResult), ApiError> {
    let request = executor::RangeRequest { logs, grouping, function: RangeFunction::Count, windows, range };
    let mut counted = reader.count(request)?;
    let lines = sum(&counted);
    if lines <= LOKI_EXACT_BYTES_LINES {
        return Ok((lines, reader.count(executor::RangeRequest { function: RangeFunction::Bytes, ..request })?));
    }
    let plan = reader.plan(logs, range)?;
    let newest = reader.lines(&LinesRequest { plan: &plan, range, limit: LOKI_SAMPLE_LINES, is_forward: false })?;
    let bytes: usize = newest.records.iter().map(|record| Entry::from_record(record).line.len()).sum();
    #[expect(clippy::cast_precision_loss, reason = "an estimate")]
    let mean = bytes as f64 / newest.records.len().max(1) as f64;
    for (_, lines) in counted.series.iter_mut().flat_map(|(_, values)| values) {
        *lines *= mean;
    }
    Ok((lines, counted))
}

fn sum(counted: &CountResult) -> u64 {
    counted.series.iter().flat_map(|(_, values)| values).map(|(_, value)| whole(*value)).sum()
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a number of lines or bytes")]
fn whole(value: f64) -> u64 {
    value.round() as u64
}

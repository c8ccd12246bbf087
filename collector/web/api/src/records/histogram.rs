//! `GET /api/v1/logs/histogram`: how many records match, by time and level.

use crate::limits::{BUCKETS_DEFAULT, BUCKETS_MAX};
use crate::records::paths::{log_examples, signal_path, singular};
use api_core::params::FilterParams;
use api_core::query::{QUERY_ERRORS, QueryContext, Selection, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::stats::Effort;
use basics::Timestamp;
use executor::{HistogramRequest, HistogramResult};
use model::{Level, Signal, TimeRange, TimeStep};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::json::Time;
use service::openapi::{Example, Operation};
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct HistogramParams {
    #[serde(flatten)]
    filter: FilterParams,
    /// The width of a bucket, such as `30s`; buckets start at multiples of it since 1970. By default, the range is
    /// divided into about 60 buckets of a round width.
    interval: Option<String>,
}

#[derive(Serialize, JsonSchema)]
struct Histogram {
    buckets: Vec<HistogramBucket>,
    interval_ms: f64,
    matched: u64,
    #[serde(flatten)]
    effort: Effort,
}

#[derive(Serialize, JsonSchema)]
struct HistogramBucket {
    count: u64,
    /// Counts by level; `none` for records without one.
    levels: BTreeMap<&'static str, u64>,
    start: Time,
}

const EXAMPLE: Example = Example::new(
    "hours",
    "/api/v1/logs/histogram?start=-2h&interval=2h&explain=true",
    include_str!("../examples/histogram.json"),
);

/// Widths that people read easily, in seconds.
const ROUND_SECONDS: [u64; 17] =
    [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200, 86_400];

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let operation = Operation::get(&signal_path(signal, "histogram"), "Counts of matching records, by time and level")
        .named("search", &format!("get_{}_histogram", singular(signal)))
        .json::<Histogram>(200, "Buckets in time order, empty ones included. Without `end` the range ends now.")
        .examples(log_examples(signal, &[EXAMPLE]))
        .errors(QUERY_ERRORS);
    add_query(routes, operation, "histogram", histogram);
}

fn histogram(ctx: &QueryContext<'_>, params: HistogramParams) -> Result<BufferedResponse, ApiError> {
    let guard = ctx.guard;
    let Selection { present, filter, closed_range: range, is_explained, .. } = ctx.select(&params.filter)?;
    let interval = match params.interval.as_deref() {
        Some(text) => parse_interval(text, range, present.now, BUCKETS_MAX)?,
        None => round_interval(range.end.since(range.start), BUCKETS_DEFAULT),
    };
    let request = HistogramRequest { filter, range, bucket: TimeStep { width: interval, zone: present.zone } };
    let response = match ctx.tenant {
        Some(_) => executor::histogram(&ctx.snapshot(), &request, guard)?,
        None => HistogramResult::without_records(&request, guard)?,
    };
    let mut effort = ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work));
    effort.cut_short.sampled = ctx.is_sampled(&request.filter, range);
    ctx.json(&Histogram {
        buckets: response.buckets.iter().map(bucket).collect(),
        interval_ms: interval.as_secs_f64() * 1000.0,
        matched: response.matched,
        effort,
    })
}

/// Reads a width that divides the range into at most `buckets_max` buckets.
pub(crate) fn parse_interval(
    text: &str,
    range: TimeRange,
    now: Timestamp,
    buckets_max: u32,
) -> Result<Duration, ApiError> {
    let span = range.end.since(range.start);
    let back = search_lang::parse_time(&format!("-{}", text.trim_start_matches('-')), now)
        .ok_or_else(|| ApiError::parameter("interval", "interval must be a duration such as 30s, 5m or 1h"))?;
    let interval = now.since(back);
    if interval < Duration::from_millis(1) {
        return Err(ApiError::parameter("interval", "interval must be at least 1ms"));
    }
    if span.as_nanos() / interval.as_nanos() >= u128::from(buckets_max) {
        let message = format!("this range has more than {buckets_max} buckets of that width; choose a wider interval");
        return Err(ApiError::parameter("interval", message));
    }
    Ok(interval)
}

/// Returns the narrowest round width that divides the span into at most `buckets`; above a day, whole days.
pub(crate) fn round_interval(span: Duration, buckets: u32) -> Duration {
    let seconds = span.as_secs().div_ceil(u64::from(buckets)).max(1);
    let round = ROUND_SECONDS.into_iter().find(|width| *width >= seconds);
    Duration::from_secs(round.unwrap_or_else(|| seconds.div_ceil(86_400) * 86_400))
}

fn bucket(bucket: &executor::HistogramBucket) -> HistogramBucket {
    let levels = bucket.levels().filter(|(_, count)| *count > 0);
    let levels = levels.map(|(level, count)| (level.map_or("none", Level::name), count)).collect();
    HistogramBucket { count: bucket.count, levels, start: Time::new(bucket.start) }
}

#[cfg(test)]
mod tests;

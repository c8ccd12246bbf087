//! Advice from the newest values of metrics.

use api_core::advice::{advice_for, collisions, overflows, series_limit};
use api_core::limits::ADVICE_SERVICES_MAX;
use api_core::query::QueryContext;
use api_types::ingestion::{Advice, Problem};
use basics::TenantId;
use model::BucketLayout;
use promql::{Engine, Point, Query, Settings, Value};
use std::collections::BTreeMap;

/// The services in which most Python processes have a twin with the same memory usage, to the byte. Only Python has the label `type`.
const FORKED_WORKERS: &str = r#"
    sum by (job) (count_values by (job) ("bytes", process_memory_usage_bytes and on (job, instance) process_cpu_time_seconds_total{type="user"}) > 1)
    > count by (job) (process_memory_usage_bytes) / 2"#;
const NEGATIVE_CONNECTIONS: &str = "db_client_connection_count < 0";
/// Most histograms whose scale is checked.
const HISTOGRAMS_MAX: usize = 200;
/// How the counter of k6's rate `http_req_failed` ends; its prefix is a setting of k6.
const K6_FAILED: &str = "http_req_failed_total";

pub(super) fn all(ctx: &QueryContext<'_>) -> Vec<Advice> {
    let Some(tenant) = ctx.tenant else { return Vec::new() };
    let metrics = &ctx.state.metrics.latest;
    let mut advice: Vec<Advice> = series_limit(metrics, tenant).into_iter().chain(overflows(metrics, tenant)).collect();
    let shared = metrics.two_writers(tenant).into_iter().take(ADVICE_SERVICES_MAX);
    advice.extend(shared.map(|found| advice_for(Problem::TwoWriters, &found.job, 0, &found.metric)));
    advice.extend(collisions(metrics, tenant));
    let of_k6 = metrics.families_named(tenant, &|name| name.ends_with(K6_FAILED)).into_iter().next();
    advice.extend(of_k6.map(|family| advice_for(Problem::FailedCountsAll, "", 0, &family.name)));
    advice.extend(advice_by_job(Problem::ForkedWorkers, evaluate(ctx, tenant, FORKED_WORKERS)));
    advice.extend(advice_by_job(Problem::NegativeConnections, evaluate(ctx, tenant, NEGATIVE_CONNECTIONS)));
    // Histograms with explicit buckets have no series under their own name.
    let histograms = metrics.families_named(tenant, &|_| true).into_iter().filter(|family| family.kind == "histogram");
    let points = histograms
        .take(HISTOGRAMS_MAX)
        .flat_map(|histogram| evaluate(ctx, tenant, &format!("{{__name__={:?}}}", histogram.name)));
    advice.extend(advice_by_job(Problem::CoarseHistogram, points.filter(has_lost_its_scale).collect()));
    advice
}

/// Gives one piece of advice for each job among the points.
fn advice_by_job(problem: Problem, points: Vec<Point>) -> Vec<Advice> {
    let by_job: BTreeMap<&str, &Point> = points.iter().map(|point| (point.labels.get("job"), point)).collect();
    by_job
        .into_iter()
        .take(ADVICE_SERVICES_MAX)
        .map(|(job, point)| {
            let name = point.labels.get("__name__");
            // An aggregation has no name, and its value is a count.
            let count = if name.is_empty() { point.value.to_string().parse().unwrap_or(0) } else { 0 };
            advice_for(problem, job, count, name)
        })
        .collect::<Vec<Advice>>()
}

/// The present result of a query; none if it fails, as it does when time is up.
fn evaluate(ctx: &QueryContext<'_>, tenant: TenantId, query: &str) -> Vec<Point> {
    let source = ctx.state.metrics.history.snapshot(tenant);
    let watch = ctx.guard.for_series();
    let engine = Engine { source: &source, watch: &watch, workers: &watch, settings: &Settings::default() };
    let now_ms = ctx.state.clock.now().as_millis();
    match Query::parse(query).and_then(|query| engine.instant(&query, now_ms)).map(|output| output.value) {
        Ok(Value::Vector(points)) => points,
        _ => Vec::new(),
    }
}

fn has_lost_its_scale(point: &Point) -> bool {
    point.histogram.as_ref().is_some_and(|histogram| {
        let is_coarse = matches!(histogram.layout, BucketLayout::Exponential { scale, .. } if scale <= 0);
        is_coarse && histogram.zero_count > 0.0 && !histogram.positive.is_empty()
    })
}

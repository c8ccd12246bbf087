//! Advice from the newest values of metrics.

use api_core::advice::{advice_for, overflows, series_limit};
use api_core::limits::ADVICE_SERVICES_MAX;
use api_core::query::QueryContext;
use api_types::ingestion::{Advice, Problem};

/// How the counter of k6's rate `http_req_failed` ends; its prefix is a setting of k6.
const K6_FAILED: &str = "http_req_failed_total";

pub(super) fn all(ctx: &QueryContext<'_>) -> Vec<Advice> {
    let Some(tenant) = ctx.tenant else { return Vec::new() };
    let metrics = &ctx.state.metrics.latest;
    let mut advice: Vec<Advice> = series_limit(metrics, tenant).into_iter().chain(overflows(metrics, tenant)).collect();
    let shared = metrics.two_writers(tenant).into_iter().take(ADVICE_SERVICES_MAX);
    advice.extend(shared.map(|found| advice_for(Problem::TwoWriters, &found.job, 0, &found.metric)));
    let of_k6 = metrics.families_named(tenant, &|name| name.ends_with(K6_FAILED)).into_iter().next();
    advice.extend(of_k6.map(|family| advice_for(Problem::FailedCountsAll, "", 0, &family.name)));
    advice
}

//! `labels`, `label/{name}/values`, `series`, and what the API says about itself.
//!
//! The lists are exact for their range: they come from counting the lines, mostly in rollups.

use super::params::Request;
use super::selection::Reader;
use crate::limits::{LOKI_LIST_MAX, LOKI_SERIES_MAX};
use crate::prometheus::response::Success;
use api_core::limits::LIMIT_MAX;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use logql::Grouping;
use schemars::JsonSchema;
use serde::Serialize;
use service::ApiError;
use service::json::labels_from_pairs;
use std::collections::BTreeSet;

/// The version of Loki whose API this follows. Clients choose their requests by it.
const VERSION: &str = "3.5.0";

pub(super) fn labels(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let mut reader = Reader::from_ctx(ctx);
    let range = request.listing_range(ctx.state.clock.now())?;
    let streams = reader.series(&reader.selector(request)?, &Grouping::Streams, range)?;
    let names = streams.series.iter().flat_map(|(labels, _)| labels.iter().map(|(name, _)| &**name));
    list(ctx, reader, names.collect::<BTreeSet<&str>>().into_iter())
}

/// Also lists the values of structured metadata.
pub(super) fn values(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let mut reader = Reader::from_ctx(ctx);
    let range = request.listing_range(ctx.state.clock.now())?;
    let name = logql::sanitized(&request.name);
    let found = reader.series(&reader.selector(request)?, &Grouping::By(vec![(*name).into()]), range)?;
    list(ctx, reader, found.series.iter().filter_map(|(labels, _)| labels.value(&name).map(|value| &**value)))
}

pub(super) fn series(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let mut reader = Reader::from_ctx(ctx);
    let range = request.listing_range(ctx.state.clock.now())?;
    let mut selectors: Vec<&str> = request.params.all("match[]").chain(request.params.all("match")).collect();
    selectors.retain(|selector| !selector.is_empty());
    if selectors.is_empty() {
        selectors.push("{}");
    }
    let found: Vec<_> = selectors
        .into_iter()
        .map(|selector| reader.series(&reader.logs(selector)?, &Grouping::Streams, range))
        .collect::<Result<_, _>>()?;
    let streams: BTreeSet<_> = found.iter().flat_map(|found| &found.series).map(|(labels, _)| labels).collect();
    list(ctx, reader, streams.into_iter().map(|labels| labels_from_pairs(labels.iter())))
}

fn list(
    ctx: &QueryContext<'_>,
    mut reader: Reader<'_>,
    mut items: impl Iterator<Item: Serialize>,
) -> Result<BufferedResponse, ApiError> {
    let listed: Vec<_> = items.by_ref().take(LOKI_LIST_MAX).collect();
    if items.next().is_some() {
        let warning =
            format!("only the first {LOKI_LIST_MAX} results are listed; narrow the selector or the time range");
        reader.warnings.push(warning);
    }
    ctx.json(&Success::from_data(listed).warning(reader.warnings))
}

#[derive(Serialize, JsonSchema)]
pub(super) struct LokiBuildInfo {
    /// Always `outrigger`.
    application: &'static str,
    /// The version of Loki whose API this follows.
    version: &'static str,
}

pub(super) fn build_info(ctx: &QueryContext<'_>, _: &Request) -> Result<BufferedResponse, ApiError> {
    ctx.json(&LokiBuildInfo { application: "outrigger", version: VERSION })
}

/// The features and limits that are available to Logs Drilldown.
#[derive(Serialize, JsonSchema)]
pub(super) struct DrilldownSettings {
    /// The limits, named as in Loki's configuration.
    limits: serde_json::Value,
    pattern_ingester_enabled: bool,
    version: &'static str,
}

pub(super) fn drilldown_limits(ctx: &QueryContext<'_>, _: &Request) -> Result<BufferedResponse, ApiError> {
    // `0s` leaves the choice of time free.
    let limits = serde_json::json!({
        "discover_log_levels": true,
        "discover_service_name": [logql::SERVICE_NAME],
        "log_level_fields": ["level"],
        "max_entries_limit_per_query": LIMIT_MAX,
        "max_query_length": "0s",
        "max_query_lookback": "0s",
        "max_query_range": "0s",
        "max_query_series": LOKI_SERIES_MAX,
        "metric_aggregation_enabled": false,
        "pattern_persistence_enabled": true,
        "retention_period": "0s",
        "volume_enabled": true,
        "volume_max_series": LOKI_SERIES_MAX,
    });
    ctx.json(&DrilldownSettings { limits, pattern_ingester_enabled: true, version: VERSION })
}

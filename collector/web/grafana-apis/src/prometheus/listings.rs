//! Listings: series, label names and values, and metrics with their types.

use super::error::PrometheusError;
use super::params::Params;
use super::{response, run_query};
use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::QueryState;
use axum::Json;
use axum::extract::{Path, State};
use basics::TenantId;
use executor::SeriesGuard;
use metric_store::{ClassicView, SeriesSnapshot};
use model::{SeriesError, SeriesSelection, SeriesSource};
use schemars::JsonSchema;
use serde::Serialize;
use service::Scope;
use service::json::labels_from_pairs;
use std::collections::{BTreeMap, BTreeSet};

/// The Prometheus version whose API this is; tools read it to detect features.
const PROMETHEUS_VERSION: &str = "3.0.0";

/// `GET` and `POST /api/v1/series`
pub(crate) async fn series(
    State(state): State<QueryState>,
    access: Access,
    params: Params,
) -> Result<BufferedResponse, PrometheusError> {
    run_query(&state, &access, "series", params, list_series).await
}

/// Lists the label sets that match any of the selectors.
fn list_series(ctx: &QueryContext<'_>, params: &Params) -> Result<BufferedResponse, PrometheusError> {
    let limits = ctx.guard.for_series();
    let selections = params.selections(ctx.state.clock.now(), &limits)?;
    if selections.is_empty() {
        return Err(PrometheusError::parameter("match[]", "missing value; expected a selector such as match[]=up"));
    }
    let limit = params.limit()?;
    let stored = series_source(ctx)?;
    let source = ClassicView::new(&stored);
    let mut found = BTreeSet::new();
    for selection in &selections {
        found.extend(source.find(selection, &limits)?.into_iter().map(|series| series.labels));
    }
    found.retain(|labels| ctx.state.shows(labels));
    response::list(ctx, found.iter().map(|labels| labels_from_pairs(labels.iter())), limit)
}

/// `GET` and `POST /api/v1/labels`
pub(crate) async fn labels(
    State(state): State<QueryState>,
    access: Access,
    params: Params,
) -> Result<BufferedResponse, PrometheusError> {
    run_query(&state, &access, "labels", params, |ctx: &QueryContext<'_>, params: &Params| {
        listed(ctx, params, |source, selection, limits| source.label_names(selection, limits))
    })
    .await
}

/// `GET /api/v1/label/{name}/values`
pub(crate) async fn label_values(
    State(state): State<QueryState>,
    access: Access,
    Path(name): Path<String>,
    params: Params,
) -> Result<BufferedResponse, PrometheusError> {
    // It precedes any caller's parameter with the same name.
    run_query(&state, &access, "label values", params.with(LABEL, name), |ctx: &QueryContext<'_>, params: &Params| {
        let name = unescaped(params.text(LABEL).unwrap_or_default());
        listed(ctx, params, |source, selection, limits| source.label_values(&name, selection, limits))
    })
    .await
}

/// Stands for the label that the path names.
const LABEL: &str = "label name";

/// Texts of the series that are selected, each once.
fn listed(
    ctx: &QueryContext<'_>,
    params: &Params,
    check: impl Fn(&ClassicView<'_>, &SeriesSelection, &SeriesGuard) -> Result<BTreeSet<Box<str>>, SeriesError>,
) -> Result<BufferedResponse, PrometheusError> {
    let limits = ctx.guard.for_series();
    let selections = params.selections_or_all(ctx.state.clock.now(), &limits)?;
    let source = series_source(ctx)?;
    let limit = params.limit()?;
    let mut texts: BTreeSet<Box<str>> = BTreeSet::new();
    for selection in &selections {
        texts.extend(check(&ClassicView::new(&source), selection, &limits)?);
    }
    response::list(ctx, texts.iter(), limit)
}

fn series_source(ctx: &QueryContext<'_>) -> Result<SeriesSnapshot, PrometheusError> {
    Ok(ctx.state.metrics.history.snapshot(ctx.tenant.unwrap_or(TenantId::UNKNOWN)))
}

pub(super) type MetadataByName = BTreeMap<Box<str>, [Metadata; 1]>;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "MetricMetadata")]
pub(super) struct Metadata {
    r#type: &'static str,
    help: Box<str>,
    unit: Box<str>,
}

/// `GET /api/v1/metadata`: the metadata that senders gave for their metrics.
pub(crate) async fn metadata(
    State(state): State<QueryState>,
    access: Access,
    params: Params,
) -> Result<BufferedResponse, PrometheusError> {
    run_query(&state, &access, "metadata", params, |ctx: &QueryContext<'_>, params: &Params| {
        let limit = params.limit()?;
        let wanted = params.text("metric");
        let families = ctx.tenant.into_iter().flat_map(|tenant| ctx.state.metrics.latest.families(tenant));
        let mut families = families.filter(|family| wanted.is_none_or(|wanted| *wanted == *family.name));
        let mut shown = MetadataByName::new();
        for family in families.by_ref().take(limit) {
            shown.insert(family.name, [Metadata { r#type: family.kind, help: family.help, unit: family.unit }]);
        }
        let warning = families.next().map(|_| "results truncated due to limit".to_owned());
        Ok(ctx.json(&response::Success::from_data(shown).warning(warning.into_iter().collect()))?)
    })
    .await
}

// It has no `features`: those would make Grafana ask for more than there is.
#[derive(Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct BuildInfo {
    branch: &'static str,
    build_date: &'static str,
    build_user: &'static str,
    go_version: &'static str,
    /// The version of Outrigger.
    revision: &'static str,
    /// The version of Prometheus whose API this is.
    version: &'static str,
}

/// `GET /api/v1/status/buildinfo`
pub(super) async fn build_info(access: Access) -> Result<Json<response::Success<BuildInfo>>, PrometheusError> {
    access.require(Scope::Query)?;
    let revision = concat!("outrigger-", env!("CARGO_PKG_VERSION"));
    Ok(Json(response::Success::from_data(BuildInfo { revision, version: PROMETHEUS_VERSION, ..BuildInfo::default() })))
}

/// Unescapes a label name such as `U__http_2e_route`. Clients write each character that does not fit in a path as its
/// code between underscores, and double each underscore.
fn unescaped(name: &str) -> String {
    let Some(mut rest) = name.strip_prefix("U__") else { return name.to_owned() };
    let mut plain = String::new();
    while let Some((before, behind)) = rest.split_once('_') {
        plain.push_str(before);
        let (code, behind) = behind.split_once('_').unwrap_or((behind, ""));
        if code.is_empty() {
            plain.push('_');
        } else {
            match u32::from_str_radix(code, 16).ok().and_then(char::from_u32) {
                Some(letter) => plain.push(letter),
                None => return name.to_owned(),
            }
        }
        rest = behind;
    }
    plain.push_str(rest);
    plain
}

#[cfg(test)]
mod tests;

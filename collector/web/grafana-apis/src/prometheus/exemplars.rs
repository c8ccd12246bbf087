//! `query_exemplars`: the stored exemplars of the series that the selectors of a query match.

use super::error::PrometheusError;
use super::numbers::push_value;
use super::otel_names::with_series;
use super::params::Params;
use super::{queries, response, run_query};
use crate::limits::EXEMPLARS_MAX;
use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::QueryState;
use axum::extract::State;
use model::{LabelSet, SeriesSelection};
use schemars::JsonSchema;
use serde::Serialize;
use service::json::{Labels, labels_from_pairs};
use std::collections::BTreeMap;

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct SeriesExemplars<'a> {
    exemplars: Vec<Exemplar<'a>>,
    series_labels: Labels<'a>,
}

#[derive(Serialize, JsonSchema)]
struct Exemplar<'a> {
    /// Usually `trace_id` and `span_id`.
    labels: Labels<'a>,
    /// Seconds since 1970.
    timestamp: f64,
    value: String,
}

type ExemplarsBySeries = BTreeMap<LabelSet, Vec<model::Exemplar>>;

/// `GET` and `POST /api/v1/query_exemplars`
pub(super) async fn exemplars(
    State(state): State<QueryState>,
    access: Access,
    params: Params,
) -> Result<BufferedResponse, PrometheusError> {
    run_query(&state, &access, "exemplars", params, answered).await
}

fn answered(ctx: &QueryContext<'_>, params: &Params) -> Result<BufferedResponse, PrometheusError> {
    let (first_ms, last_ms) = params.range(ctx.state.clock.now())?;
    let limits = ctx.guard.for_series();
    let (query, _) = queries::read(params, None, &limits)?;
    let mut found = ExemplarsBySeries::new();
    with_series(&ctx.state, ctx.tenant, |source| {
        for matchers in query.selectors() {
            let selection =
                source.stored_names(&SeriesSelection { matchers: matchers.to_vec(), first_ms, last_ms }, &limits)?;
            found.extend(source.series.exemplars(&selection, &limits)?);
        }
        Ok(())
    })?;
    found.retain(|labels, _| ctx.state.shows(labels));
    let warning = keep_largest(&mut found, EXEMPLARS_MAX).then(|| {
        format!("there are more than {EXEMPLARS_MAX} exemplars, so only the largest in each interval are shown")
    });
    let shown = found.iter().map(|(labels, exemplars)| SeriesExemplars {
        exemplars: exemplars.iter().map(shown).collect(),
        series_labels: labels_from_pairs(labels.iter()),
    });
    response::list_with_warning(ctx, shown, warning.as_deref())
}

fn shown(exemplar: &model::Exemplar) -> Exemplar<'_> {
    let mut value = String::new();
    push_value(&mut value, exemplar.value);
    Exemplar { labels: labels_from_pairs(exemplar.labels.iter()), timestamp: exemplar.time_ms as f64 / 1_000.0, value }
}

/// Keeps the largest of each few neighbours, so that `count_max` and one for each series are left. False when all fit.
fn keep_largest(found: &mut ExemplarsBySeries, count_max: usize) -> bool {
    let neighbours = found.values().map(Vec::len).sum::<usize>().div_ceil(count_max);
    if neighbours <= 1 {
        return false;
    }
    for exemplars in found.values_mut() {
        *exemplars = exemplars.chunks(neighbours).filter_map(largest_exemplar).collect();
    }
    true
}

/// Picks the exemplar with the highest value.
fn largest_exemplar(exemplars: &[model::Exemplar]) -> Option<model::Exemplar> {
    exemplars.iter().max_by(|left, right| left.value.total_cmp(&right.value)).cloned()
}

#[cfg(test)]
mod tests;

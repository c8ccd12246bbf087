//! `query`, `query_range` and `query_exemplars`.

use super::error::PrometheusError;
use super::listings::UNKNOWN_TENANT;
use super::otel_names::NamedSeries;
use super::params::Params;
use super::{answer, ask};
use crate::answer_text::Answer;
use crate::json::{Labels, labels_of};
use crate::limits::{LOOKBACK_MS, RANGE_STEPS_MAX, STEPS_USUAL};
use crate::question::Question;
use crate::routes::{Access, ApiState};
use axum::extract::State;
use metric_store::{ClassicView, metric_of};
use model::{LabelMatcher, QuestionWatch};
use promql::{Engine, PromqlError, Query, Settings, Steps};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::HashSet;
use std::time::Duration;

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct SeriesExemplars<'a> {
    exemplars: Vec<Exemplar>,
    series_labels: Labels<'a>,
}

#[derive(Serialize, JsonSchema)]
struct Exemplar {
    labels: ExemplarLabels,
    /// Seconds since 1970.
    timestamp: f64,
    value: String,
}

#[derive(Serialize, JsonSchema)]
struct ExemplarLabels {
    span_id: String,
    trace_id: String,
}

/// `GET` and `POST /api/v1/query`
pub(crate) async fn instant(
    State(state): State<ApiState>,
    access: Access,
    params: Params,
) -> Result<Answer, PrometheusError> {
    let work = |question: &Question<'_>, params: &Params| {
        let now = question.state.clock.now();
        let time_ms = params.time("time", now)?.unwrap_or(now.0.div_euclid(1_000_000));
        answered(question, params, None, |engine, query| engine.instant(query, time_ms))
    };
    ask(&state, &access, "instant query", params, work).await
}

/// `GET` and `POST /api/v1/query_range`
pub(crate) async fn range(
    State(state): State<ApiState>,
    access: Access,
    params: Params,
) -> Result<Answer, PrometheusError> {
    let work = |question: &Question<'_>, params: &Params| {
        let now = question.state.clock.now();
        let (first_ms, last_ms) = (params.needed_time("start", now)?, params.needed_time("end", now)?);
        if last_ms < first_ms {
            return Err(PrometheusError::parameter("end", "it is before start"));
        }
        let step_ms = params.duration("step")?.unwrap_or_else(|| usual_step(last_ms.saturating_sub(first_ms)));
        if last_ms.saturating_sub(first_ms) / step_ms > RANGE_STEPS_MAX {
            let message = format!("a series may have {RANGE_STEPS_MAX} points at most; choose a longer step");
            return Err(PrometheusError::parameter("step", message));
        }
        let steps = Steps { first_ms, last_ms, step_ms };
        answered(question, params, Some(step_ms), |engine, query| engine.range(query, steps))
    };
    ask(&state, &access, "range query", params, work).await
}

/// A step that gives as many points as a chart has room for, in whole seconds.
fn usual_step(length_ms: i64) -> i64 {
    (length_ms / STEPS_USUAL / 1_000).max(1) * 1_000
}

/// `GET` and `POST /api/v1/query_exemplars`: of each series that a selector of the query finds, the newest examples that are kept.
pub(crate) async fn exemplars(
    State(state): State<ApiState>,
    access: Access,
    params: Params,
) -> Result<Answer, PrometheusError> {
    ask(&state, &access, "exemplars", params, examples).await
}

fn examples(question: &Question<'_>, params: &Params) -> Result<Answer, PrometheusError> {
    let now = question.state.clock.now();
    let (first_ms, last_ms) = (params.needed_time("start", now)?, params.needed_time("end", now)?);
    let limits = question.guard.for_series();
    let (query, _) = read(params, None, &limits)?;
    let selectors = query.selectors();
    let asked = question.state.metrics.as_ref().zip(question.tenant);
    // A selector without a name may mean any metric.
    let names: Option<Vec<&str>> = selectors.iter().map(|matchers| matchers.iter().find_map(metric_of)).collect();
    let names: Option<HashSet<&str>> = names
        .map(|names| names.into_iter().flat_map(|name| [name, name.strip_suffix("_bucket").unwrap_or(name)]).collect());
    let is_meant = |family: &str| names.as_ref().is_none_or(|names| names.contains(family));
    let all = asked.map(|(metrics, tenant)| metrics.exemplars(tenant, first_ms..=last_ms, &is_meant, &limits));
    let all = all.transpose()?.unwrap_or_default();
    let mut found = Vec::new();
    for of_series in all {
        limits.worked(of_series.labels.len() * selectors.len())?;
        let fits = |one: &LabelMatcher| one.matches(of_series.labels.get(&one.name));
        if selectors.iter().any(|matchers| matchers.iter().all(fits)) {
            found.push(of_series);
        }
    }
    let shown = found.iter().map(|of_series| {
        let exemplars = of_series.exemplars.iter().map(|exemplar| {
            let mut value = String::new();
            super::numbers::push_value(&mut value, exemplar.value);
            let labels = ExemplarLabels { span_id: hex(&exemplar.span_id), trace_id: hex(&exemplar.trace_id) };
            let timestamp = Duration::from_millis(exemplar.time_unix_nano / 1_000_000).as_secs_f64();
            Exemplar { labels, timestamp, value }
        });
        SeriesExemplars { exemplars: exemplars.collect(), series_labels: labels_of(&of_series.labels) }
    });
    answer::list(question, shown, usize::MAX)
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Reads the query under the settings that the caller may choose.
fn read(
    params: &Params,
    step_ms: Option<i64>,
    watch: &dyn QuestionWatch,
) -> Result<(Query, Settings), PrometheusError> {
    let defaults = Settings::default();
    let settings = Settings {
        lookback_ms: params.duration("lookback_delta")?.unwrap_or(LOOKBACK_MS),
        subquery_step_ms: step_ms.unwrap_or(defaults.subquery_step_ms).max(1_000),
        ..defaults
    };
    let query = Query::parse_under(params.query()?, &settings, watch);
    let query = query.map_err(|error| PrometheusError::from(error).in_parameter("query"))?;
    Ok((query, settings))
}

/// The warning that answers carry for a few seconds after a start.
const REPLAYING: &str = "the newest samples are still being read back after a restart, and may be missing";

/// Reads a query, evaluates it, and writes its answer.
fn answered(
    question: &Question<'_>,
    params: &Params,
    step_ms: Option<i64>,
    evaluate: impl FnOnce(&Engine<'_>, &Query) -> Result<promql::Answer, PromqlError>,
) -> Result<Answer, PrometheusError> {
    let state = &question.state;
    // What it holds is charged until the answer is written.
    let limits = question.guard.for_series();
    let (query, settings) = read(params, step_ms, &limits)?;
    let series = state.series()?.snapshot(question.tenant.unwrap_or(UNKNOWN_TENANT));
    let of_tenant = state.metrics.as_ref().zip(question.tenant);
    let families = || of_tenant.map(|(metrics, tenant)| metrics.families(tenant)).unwrap_or_default();
    let source = NamedSeries { series: ClassicView::of(&series), families: &families };
    let engine = Engine { source: &source, watch: &limits, workers: &limits, settings: &settings };
    let mut answer = evaluate(&engine, &query)?;
    if state.metrics_ingest.as_ref().is_some_and(|ingest| ingest.is_replaying()) {
        answer.warnings.push(REPLAYING.to_owned());
    }
    Ok(answer::write(&answer, question.text())?)
}

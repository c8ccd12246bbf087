//! Deletes series: `POST /api/v1/metrics/delete`, and Prometheus' `delete_series` and `clean_tombstones`. Samples are hidden
//! at once and removed from disk later.
//!
//! Always true: a delete covers everything that was acknowledged before it. The process log records what was deleted, by whom,
//! and for which selectors.

use super::error::{PrometheusError, PrometheusErrorBody};
use super::otel_names::with_series;
use super::params::Params;
use super::response::Success;
use crate::limits::{DELETE_EXAMPLES_MAX, REMOVAL_WAIT};
use crate::state::GrafanaState;
use api_core::access::Access;
use api_core::changes::{read_delete_params, wait_until_stored};
use api_core::json::milliseconds;
use api_core::params::{TextOrNumber, parse_range, text_or_number};
use api_core::query::QUERY_ERRORS;
use api_core::state::{QueryState, Routes};
use api_types::delete::SeriesDeleteResponse;
use axum::Json;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use basics::{ErrorClass, TenantId, error_chain};
use executor::QueryGuard;
use metric_store::{FreezeNow, MetricStoreError, SeriesDelete};
use model::{LabelSet, QueryWatch, SeriesSelection, TimeRange};
use record_store::StoreError;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::Scope;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::collections::BTreeSet;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What to delete. Without `since`, `start` and `end`, samples of all times match.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SeriesDeleteParams {
    /// A series selector, such as `http_requests_total{job="test"}`.
    q: String,
    /// How far back from now, such as `15m`. Cannot be combined with `start` or `end`.
    since: Option<String>,
    /// The start of the range, inclusive: RFC 3339, a Unix time, or `-2h`.
    #[serde(default, deserialize_with = "text_or_number")]
    #[schemars(with = "Option<TextOrNumber>")]
    start: Option<String>,
    /// The end of the range, exclusive.
    #[serde(default, deserialize_with = "text_or_number")]
    #[schemars(with = "Option<TextOrNumber>")]
    end: Option<String>,
    /// The time zone for dates and times without an offset.
    tz: Option<String>,
    /// Only counts the matches.
    #[serde(default)]
    dry_run: bool,
}

/// A delete as the caller wrote it.
#[derive(Clone)]
struct Deletion {
    selectors: Vec<String>,
    /// Both ends included.
    range_ms: (i64, i64),
    dry_run: bool,
}

/// The series that match, and the notes for the caller.
type MatchedSeries = (BTreeSet<LabelSet>, Vec<String>);

pub(crate) fn declare(routes: &mut Routes<GrafanaState>) {
    let operation = Operation::post(
        "/api/v1/metrics/delete",
        "Deletes the samples and exemplars of the matching series",
    )
    .named("admin", "delete_metrics")
    .description(
        "Once the response is sent, the samples appear in no result, even after a crash. They are removed from disk \
         within minutes. Samples that arrive later are stored as usual.",
    )
    .needs(Scope::Admin)
    .body::<SeriesDeleteParams>()
    .body_as::<SeriesDeleteParams>("application/x-www-form-urlencoded")
    .json::<SeriesDeleteResponse>(200, "What was deleted, or would be deleted in a dry run.")
    .errors(QUERY_ERRORS);
    routes.add(operation, by_post);
}

pub(super) fn declare_of_prometheus(routes: &mut Routes<GrafanaState>) {
    for (prefix, prefix_suffix) in super::PREFIXES {
        for (method, method_suffix) in [(Method::POST, ""), (Method::PUT, "_by_put")] {
            let id_suffix = format!("{prefix_suffix}{method_suffix}");
            let summary = "Prometheus: deletes the samples of series";
            let delete =
                admin_operation(&method, prefix, &id_suffix, "delete_series", "delete_prometheus_series", summary)
                    .json::<Success<()>>(200, "Done, with warnings about names that are not stored.")
                    .json::<PrometheusErrorBody>(
                        400,
                        "A parameter is invalid, or the selector matches only computed series.",
                    );
            let parameters = [super::MATCH, super::START, super::END].into_iter();
            routes
                .add(parameters.fold(delete, |delete, (name, text)| delete.query_parameter(name, text)), delete_series);
            let summary = "Prometheus: removes deleted samples from disk now";
            routes.add(
                admin_operation(
                    &method,
                    prefix,
                    &id_suffix,
                    "clean_tombstones",
                    "clean_prometheus_tombstones",
                    summary,
                ),
                clean_tombstones,
            );
        }
    }
}

/// Declares an operation with the scope and responses of Prometheus's admin API.
fn admin_operation(
    method: &Method,
    prefix: &str,
    id_suffix: &str,
    path: &str,
    id: &str,
    summary: &'static str,
) -> Operation {
    Operation::new(method.clone(), &format!("{prefix}/admin/tsdb/{path}"), summary)
        .named("prometheus", &format!("{id}{id_suffix}"))
        .needs(Scope::Admin)
        .empty(204, "Done.")
        .json::<PrometheusErrorBody>(503, "The request timed out, or the collector is overloaded.")
}

async fn by_post(
    State(state): State<GrafanaState>,
    access: Access,
    headers: HeaderMap,
    request: Request,
) -> Result<Json<SeriesDeleteResponse>, ApiError> {
    access.require(Scope::Admin)?;
    access.require_all_environments()?;
    let SeriesDeleteParams { q, since, start, end, tz, dry_run } = read_delete_params(&headers, request).await?;
    let started = state.query.clock.monotonic();
    let present = state.query.present(tz.as_deref())?;
    let range = if since.is_some() || start.is_some() || end.is_some() {
        parse_range(since.as_deref(), start.as_deref(), end.as_deref(), present)?
    } else {
        TimeRange::ALL
    };
    let first_ms = range.start.0.saturating_sub(1).div_euclid(1_000_000) + 1;
    let end_ms = range.end.0.saturating_sub(1).div_euclid(1_000_000) + 1;
    let deletion = Deletion { selectors: vec![q], range_ms: (first_ms, end_ms - 1), dry_run };
    let (series, notes) = run(&state, &access, deletion).await?;
    Ok(Json(SeriesDeleteResponse {
        deleted: if dry_run { 0 } else { series.len() },
        dry_run,
        examples: series
            .iter()
            .take(DELETE_EXAMPLES_MAX)
            .map(|labels: &LabelSet| labels.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect())
            .collect(),
        matched: series.len(),
        notes,
        took_ms: milliseconds(state.query.clock.monotonic().saturating_sub(started)),
    }))
}

async fn delete_series(
    State(state): State<GrafanaState>,
    access: Access,
    params: Params,
) -> Result<Response, PrometheusError> {
    access.require(Scope::Admin)?;
    access.require_all_environments()?;
    let selectors: Vec<String> = params.selectors().map(str::to_owned).collect();
    if selectors.is_empty() {
        return Err(PrometheusError::parameter("match[]", "missing value; expected a selector such as match[]=up"));
    }
    let deletion = Deletion { selectors, range_ms: params.range(state.query.clock.now())?, dry_run: false };
    let (series, notes) = run(&state, &access, deletion).await?;
    if series.is_empty() && !notes.is_empty() {
        return Err(PrometheusError::parameter("match[]", notes.join("; ")));
    }
    if notes.is_empty() {
        Ok(StatusCode::NO_CONTENT.into_response())
    } else {
        Ok(Json(Success::from_data(()).warning(notes)).into_response())
    }
}

async fn clean_tombstones(State(state): State<GrafanaState>, access: Access) -> Result<StatusCode, PrometheusError> {
    access.require(Scope::Admin)?;
    access.require_all_environments()?;
    let store = &state.query.metrics.history;
    let tenant = state.query.ingest.tenants().find(access.tenant()).unwrap_or(TenantId::UNKNOWN);
    let removed = tokio::time::timeout(REMOVAL_WAIT, async {
        while store.hurry_removal(tenant) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    });
    let unfinished = "deleted samples are still being removed from disk; repeat the request to wait for the rest";
    removed.await.map_err(|_| PrometheusError::new(ErrorClass::Overloaded, unfinished.to_owned()))?;
    Ok(StatusCode::NO_CONTENT)
}

async fn run(state: &GrafanaState, access: &Access, deletion: Deletion) -> Result<MatchedSeries, ApiError> {
    wait_until_stored(&state.backup, &state.backup.target()).await?;
    if deletion.dry_run {
        state.query.prepare_query().await;
    } else {
        state.query.prepare_delete().await;
        if let Some(why) = state.query.lacks(TimeRange::ALL).text() {
            return Err(ApiError::new(
                ErrorClass::Unavailable,
                format!("no samples were deleted: {why}; try again when it is back"),
            ));
        }
    }
    access.require_still(Scope::Admin)?;
    let tenant_name = access.tenant().clone();
    let caller = access.name().to_owned();
    let peer = access.peer().to_string();
    let shared = state.query.clone();
    let tenant = state.query.ingest.tenants().find(&tenant_name);
    let name = tenant_name.to_string();
    let is_dry_run = deletion.dry_run;
    let matched = state.query.pool.run(state.query.pool.job_spec(&tenant_name), move |guard: &QueryGuard| {
        let query = deletion.selectors.join(" or ");
        let (first_ms, last_ms) = deletion.range_ms;
        let (series, notes) = deletion.apply(&shared, tenant, &guard.for_series(), &|error: MetricStoreError| {
            let tenant = name.as_str();
            let causes = error_chain(&error);
            tracing::warn!(target: AUDIT_TARGET, tenant, caller, peer, query, error = causes, "series could not be deleted");
            refused(&error)
        })?;
        if !is_dry_run {
            let tenant = name.as_str();
            let series = series.len();
            tracing::warn!(target: AUDIT_TARGET, tenant, caller, peer, query, first_ms, last_ms, series, "series deleted");
        }
        Ok::<_, PrometheusError>((series, notes))
    }).await?;
    if !is_dry_run {
        state.query.finish_delete().await;
        (state.on_series_deleted)(&tenant_name);
    }
    Ok(matched)
}

impl Deletion {
    fn apply(
        &self,
        state: &QueryState,
        tenant: Option<TenantId>,
        watch: &dyn QueryWatch,
        failed: &dyn Fn(MetricStoreError) -> PrometheusError,
    ) -> Result<MatchedSeries, PrometheusError> {
        let (first_ms, last_ms) = self.range_ms;
        let mut selectors = Vec::new();
        let mut notes = Vec::new();
        with_series(state, tenant, |source| {
            for matchers in promql::matchers(self.selectors.iter().map(String::as_str), watch)? {
                let written = SeriesSelection { matchers, first_ms, last_ms };
                let selection = source.stored_names(&written, watch)?;
                for (name, histogram) in source.series.histograms_behind(&selection, watch)? {
                    notes.push(format!(
                        "{name} is not stored but computed from a native histogram; to remove it, delete {histogram}"
                    ));
                }
                selectors.push(selection.matchers);
            }
            Ok(())
        })?;
        let fleet = &state.metrics.latest;
        let store = &state.metrics.history;
        let now = state.clock.now();
        let Some(tenant) = tenant else { return Ok((BTreeSet::new(), notes)) };
        let delete = SeriesDelete { tenant, selectors, first_ms, last_ms };
        if self.dry_run {
            return Ok((store.matching(&delete, watch)?, notes));
        }
        // The newest values are dropped as the head is frozen: no point comes between the two, and its seal saves the rest.
        let forget = || {
            for selection in delete.selections() {
                fleet.forget(tenant, &selection, now);
            }
        };
        let deleted = store.delete(
            &delete,
            now,
            &|freeze: FreezeNow<'_>| {
                fleet.freeze(|next, newest| {
                    freeze(next, &|| {
                        forget();
                        newest()
                    })
                })
            },
            watch,
        );
        Ok((deleted.map_err(failed)?, notes))
    }
}

fn refused(error: &MetricStoreError) -> PrometheusError {
    let (class, why) = match error {
        MetricStoreError::External(error) => return PrometheusError::new(error.class(), error.to_string()),
        MetricStoreError::Search(_) => (error.class(), error.to_string()),
        MetricStoreError::Store(StoreError::TooManyDeleted { limit, .. }) => {
            (error.class(), format!("more than {limit} series match; use narrower selectors"))
        }
        MetricStoreError::Store(StoreError::TooManyHidden { .. }) => (
            error.class(),
            "too many deleted series are waiting to be removed from disk; try again in a minute".to_owned(),
        ),
        // Their messages contain file paths.
        MetricStoreError::Store(_) | MetricStoreError::Newest { .. } => (
            ErrorClass::Unavailable,
            "the delete could not be written to disk; see the server log for details".to_owned(),
        ),
    };
    PrometheusError::new(class, format!("no samples were deleted: {why}"))
}

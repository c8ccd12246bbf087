//! Which path is answered by what, and who may ask.

use crate::alert_sender::{self, AlertReceivers};
use crate::error::ApiError;
use crate::limits::{ApiSettings, VIEW_CHANGES_MAX};
use crate::logs_export::Exports;
use crate::logs_tail::Tails;
use crate::params::present;
use crate::places::Places;
use crate::query_pool::QueryPool;
use crate::rule_book::RuleBook;
use crate::view_store::ViewStore;
use crate::{
    backup, findings, fleet, ingest_page, jaeger, journey, logs_context, logs_delete, logs_export, logs_field_values,
    logs_fields, logs_histogram, logs_patterns, logs_query, logs_search, logs_tail, openapi, prometheus,
    refused_requests, saved_views, services, traces,
};
use axum::Router;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::routing::{get, post};
use basics::{Clock, ErrorClass, MemoryBudget, TenantName};
use bytes::Bytes;
use fleet_metrics::FleetMetrics;
use http::{Request, Response};
use http_body_util::BodyExt;
use ingest::{DataBackup, Ingest};
use metric_store::MetricStore;
use model::{Present, Signal};
use service::telemetry::AUDIT_TARGET;
use service::{BoxError, Caller, ResponseBody, Scope, Shutdown};
use signals::{RecordStore, RetentionSettings};
use std::net::SocketAddr;
use std::sync::Arc;
use tower_service::Service;

/// The rooms of one signal.
#[derive(Clone)]
pub struct SignalRooms {
    /// The store that is asked.
    pub store: Arc<RecordStore>,
    /// The way in, whose ledger is shown.
    pub ingest: Arc<Ingest>,
    /// How long its records are kept, to tell how long the room lasts.
    pub retention: RetentionSettings,
}

/// What the routes stand on.
#[derive(Clone)]
pub struct ApiState {
    /// Of the signal that a route is about.
    pub(crate) store: Arc<RecordStore>,
    pub(crate) ingest: Arc<Ingest>,
    /// Of both, for routes about more than one.
    pub(crate) logs: SignalRooms,
    pub(crate) spans: SignalRooms,
    pub(crate) pool: Arc<QueryPool>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) backup: Option<Arc<DataBackup>>,
    pub(crate) metrics: Option<Arc<FleetMetrics>>,
    pub(crate) series: Option<Arc<MetricStore>>,
    /// The way in of metrics.
    pub(crate) metrics_ingest: Option<Arc<Ingest>>,
    pub(crate) rules: Option<Arc<RuleBook>>,
    pub(crate) alert_receivers: AlertReceivers,
    pub(crate) views: Option<Arc<ViewStore>>,
    pub(crate) view_changes: Arc<Places>,
    pub(crate) tails: Arc<Tails>,
    pub(crate) exports: Arc<Exports>,
    stop: Shutdown,
}

impl ApiState {
    /// Connects the rooms of the signals.
    pub fn new(
        logs: SignalRooms,
        spans: SignalRooms,
        clock: Arc<dyn Clock>,
        budget: &MemoryBudget,
        settings: ApiSettings,
    ) -> ApiState {
        let pool = Arc::new(QueryPool::new(clock.clone(), budget, settings));
        let stop = Shutdown::new();
        let tails = Arc::new(Tails::new(stop.clone()));
        let exports = Arc::new(Exports::new(stop.clone()));
        let SignalRooms { store, ingest, .. } = logs.clone();
        ApiState {
            store,
            ingest,
            logs,
            spans,
            pool,
            clock,
            backup: None,
            metrics: None,
            series: None,
            metrics_ingest: None,
            rules: None,
            alert_receivers: AlertReceivers::default(),
            views: None,
            view_changes: Arc::new(Places::new(VIEW_CHANGES_MAX, VIEW_CHANGES_MAX / 2)),
            tails,
            exports,
            stop,
        }
    }

    /// The same for routes about a signal.
    pub(crate) fn about(&self, signal: Signal) -> ApiState {
        let SignalRooms { store, ingest, .. } = match signal {
            Signal::Logs => self.logs.clone(),
            Signal::Spans => self.spans.clone(),
        };
        ApiState { store, ingest, ..self.clone() }
    }

    /// What a question is read with; `zone` as the caller wrote it.
    pub(crate) fn present(&self, zone: Option<&str>) -> Result<Present, ApiError> {
        present(self.clock.now(), self.store.signal(), zone)
    }

    /// The same, able to make backups.
    #[must_use]
    pub fn with_backup(self, backup: Arc<DataBackup>) -> ApiState {
        ApiState { backup: Some(backup), ..self }
    }

    /// The same, with metrics to scrape.
    #[must_use]
    pub fn with_metrics(self, metrics: Arc<FleetMetrics>) -> ApiState {
        ApiState { metrics: Some(metrics), ..self }
    }

    /// The same, with the history of metrics and the way in to it.
    #[must_use]
    pub fn with_series(self, series: Arc<MetricStore>, ingest: Arc<Ingest>) -> ApiState {
        ApiState { series: Some(series), metrics_ingest: Some(ingest), ..self }
    }

    /// The same, with rules and the receivers of their alerts to show.
    #[must_use]
    pub fn with_rules(self, rules: Arc<RuleBook>, alert_receivers: AlertReceivers) -> ApiState {
        ApiState { rules: Some(rules), alert_receivers, ..self }
    }

    /// The same, able to save views.
    #[must_use]
    pub fn with_views(self, views: Arc<ViewStore>) -> ApiState {
        ApiState { views: Some(views), ..self }
    }
}

/// The native API. Clones share everything.
#[derive(Clone)]
pub struct Api {
    router: Router,
    stop: Shutdown,
}

impl Api {
    /// The API over these rooms.
    pub fn new(state: ApiState) -> Api {
        Api { stop: state.stop.clone(), router: routes(state) }
    }

    /// Ends the answers that go on for as long as their readers like, and takes no more of them: the first step of a stop.
    pub fn end_streams(&self) {
        self.stop.request();
    }

    /// Answers one request; never fails, since every failure has an answer.
    ///
    /// The request carries a [`Caller`] in its extensions, put there by the process kit.
    pub async fn answer<B>(&self, request: Request<B>) -> Response<ResponseBody>
    where
        B: http_body::Body<Data = Bytes> + Send + 'static,
        B::Error: Into<BoxError>,
    {
        let request = request.map(axum::body::Body::new);
        // A router is a service that is always ready; its clone is a few counters.
        let answer = self.router.clone().call(request).await.unwrap_or_else(|never| match never {});
        answer.map(|body| body.map_err(BoxError::from).boxed_unsync())
    }
}

/// All routes of the native API.
fn routes(state: ApiState) -> Router {
    let about = |signal: Signal| records().with_state(state.about(signal));
    Router::new()
        .nest("/api/v1/logs", about(Signal::Logs))
        .nest("/api/v1/spans", about(Signal::Spans))
        .route("/api/v1/traces/search", get(traces::search))
        .route("/api/v1/traces/{trace_id}", get(traces::one))
        .route("/api/v1/traces/{trace_id}/journey", get(journey::show))
        .route("/api/v1/services", get(services::all))
        .route("/api/v1/services/graph", get(services::graph))
        .route("/api/v1/services/{service}/operations", get(services::operations))
        .route("/api/services", get(jaeger::services))
        .route("/api/services/{service}/operations", get(jaeger::operation_names))
        .route("/api/operations", get(jaeger::operations))
        .route("/api/traces", get(jaeger::traces))
        .route("/api/traces/{trace_id}", get(jaeger::trace))
        .route("/api/dependencies", get(jaeger::dependencies))
        .route("/metrics/fleet", get(fleet::scrape))
        .merge(Router::new().nest("/api/v1", prometheus::routes()).nest("/prometheus/api/v1", prometheus::routes()))
        .route("/api/v1/alerts/receivers", get(alert_sender::refused::show))
        .route("/api/v1/alerts/retry", post(alert_sender::refused::retry))
        .route("/api/v1/findings", get(findings::show))
        .route("/api/v1/ingest", get(ingest_page::show))
        .route("/api/v1/ingest/refused", get(refused_requests::show))
        .route("/api/v1/views", get(saved_views::list).post(saved_views::save).delete(saved_views::delete))
        .route("/api/v1/backup", post(backup::by_post))
        .route("/api/v1/openapi.json", get(openapi::show))
        .fallback(not_found)
        .method_not_allowed_fallback(wrong_method)
        .with_state(state)
}

/// What every signal's records are asked.
fn records() -> Router<ApiState> {
    Router::new()
        .route("/search", get(logs_search::by_get).post(logs_search::by_post))
        .route("/query", get(logs_query::by_get).post(logs_query::by_post))
        .route("/histogram", get(logs_histogram::by_get))
        .route("/delete", post(logs_delete::by_post))
        .route("/fields", get(logs_fields::by_get))
        .route("/field-values", get(logs_field_values::by_get))
        .route("/patterns", get(logs_patterns::by_get))
        .route("/context", get(logs_context::by_get))
        .route("/tail", get(logs_tail::by_get))
        .route("/export", get(logs_export::by_get))
        .fallback(not_found)
        .method_not_allowed_fallback(wrong_method)
}

async fn not_found() -> ApiError {
    ApiError::new(ErrorClass::NotFound, "there is no such page; /api/v1/openapi.json lists what there is")
}

async fn wrong_method() -> ApiError {
    ApiError::new(ErrorClass::Invalid, "this page does not take that method; /api/v1/openapi.json says which")
}

/// Who asks. A request that carries no caller gets nowhere.
pub(crate) struct Access(Caller);

impl Access {
    pub(crate) fn require(&self, scope: Scope) -> Result<(), ApiError> {
        self.0.require(scope).map_err(|refusal| ApiError::new(refusal.class(), refusal.to_string()))
    }

    pub(crate) fn allows(&self, scope: Scope) -> bool {
        self.0.scopes.has(scope)
    }

    /// Whether the credential permits it still, now that an answer has gone on for a while.
    pub(crate) fn may_still(&self, scope: Scope) -> bool {
        self.0.may_still(scope)
    }

    /// Passes when the credential permits it still, now that the request has been read.
    pub(crate) fn require_still(&self, scope: Scope) -> Result<(), ApiError> {
        if self.may_still(scope) {
            return Ok(());
        }
        Err(ApiError::new(ErrorClass::Forbidden, "the credential no longer permits this"))
    }

    /// Tells the operator that an answer was ended because its token went.
    pub(crate) fn tell_revoked(&self, answer: &'static str) {
        let Caller { tenant, name, peer, .. } = &self.0;
        tracing::info!(target: AUDIT_TARGET, answer, caller = &**name, %tenant, %peer, "ended: the token no longer permits it");
    }

    pub(crate) fn tenant(&self) -> &TenantName {
        &self.0.tenant
    }

    /// The name of the credential, for logs.
    pub(crate) fn name(&self) -> &str {
        &self.0.name
    }

    /// Where the call comes from, for logs.
    pub(crate) fn peer(&self) -> SocketAddr {
        self.0.peer
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Access {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Access, ApiError> {
        let caller = parts.extensions.get::<Caller>().cloned();
        caller.map(Access).ok_or_else(|| ApiError::new(ErrorClass::Forbidden, "credentials are needed"))
    }
}

//! The route table of the API, the state of its handlers, and the caller's access.
//!
//! Each file declares its operations beside its handlers. The router and the OpenAPI document both come from these declarations.
//!
//! Start at [`tables`].

use crate::adopt::{self, Adopter};
use crate::alert_sender::{self, AlertReceivers};
use crate::collectors::{self, BucketCollectors};
use crate::error::ApiError;
use crate::incident::IncidentFile;
use crate::limits::{ApiSettings, VIEW_CHANGES_MAX};
use crate::logs_export::Exports;
use crate::logs_tail::Tails;
use crate::names::{self, NameIndexes};
use crate::params::present;
use crate::peers::Peers;
use crate::prometheus::PrometheusError;
use crate::query_pool::QueryPool;
use crate::rule_book::RuleBook;
use crate::slots::Slots;
use crate::view_store::ViewStore;
use crate::{
    advice, backup, bridges, findings, fleet, ingest_page, jaeger, journey, logs_context, logs_delete, logs_export,
    logs_field_values, logs_fields, logs_histogram, logs_patterns, logs_query, logs_search, logs_tail, loki, mcp,
    prometheus, refused_requests, saved_views, services, traces,
};
use axum::Router;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use basics::{Clock, ErrorClass, MemoryBudget, TenantName};
use bytes::Bytes;
use live_series::FleetMetrics;
use http::{Request, Response};
use http_body_util::BodyExt;
use pipeline::{DataBackup, Ingest};
use metric_store::MetricStore;
use model::{Present, Signal};
use serde_json::Value;
use service::openapi::{Document, Example, Operation};
use service::telemetry::AUDIT_TARGET;
use service::{BoxError, Caller, ResponseBody, Scope, Shutdown};
use record_store::{MissingData, RecordStore, RetentionSettings};
use std::net::SocketAddr;
use std::sync::Arc;
use tower_service::Service;

pub(crate) type Routes = service::openapi::Routes<ApiState>;

/// The store and the ingestion of one signal.
#[derive(Clone)]
pub struct SignalStore {
    /// The store that is asked.
    pub store: Arc<RecordStore>,
    /// Its ingestion, whose ledger is shown.
    pub ingest: Arc<Ingest>,
    /// The retention, for estimating when the disk is full.
    pub retention: RetentionSettings,
}

/// The state of the handlers.
#[derive(Clone)]
pub struct ApiState {
    /// Of the signal that a route is about.
    pub(crate) store: Arc<RecordStore>,
    pub(crate) ingest: Arc<Ingest>,
    /// Of both, for routes about more than one.
    pub(crate) logs: SignalStore,
    pub(crate) spans: SignalStore,
    pub(crate) pool: Arc<QueryPool>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) backup: Option<Arc<DataBackup>>,
    pub(crate) metrics: Option<Arc<FleetMetrics>>,
    pub(crate) series: Option<Arc<MetricStore>>,
    /// The ingestion of metrics.
    pub(crate) metrics_ingest: Option<Arc<Ingest>>,
    pub(crate) rules: Option<Arc<RuleBook>>,
    pub(crate) alert_receivers: AlertReceivers,
    pub(crate) views: Option<Arc<ViewStore>>,
    pub(crate) view_changes: Arc<Slots>,
    pub(crate) tails: Arc<Tails>,
    pub(crate) exports: Arc<Exports>,
    pub(crate) names: Arc<NameIndexes>,
    /// The file that the stores were filled from, if any.
    pub(crate) incident: Option<Arc<IncidentFile>>,
    /// Where people reach the page; empty if that is not configured.
    pub(crate) external_url: Arc<str>,
    /// What answers lack of other collectors.
    pub(crate) missing: Arc<MissingData>,
    /// `None` without a bucket.
    pub(crate) peers: Option<Arc<dyn Peers>>,
    /// `None` without a bucket.
    pub(crate) collectors: Option<Arc<dyn BucketCollectors>>,
    pub(crate) adopter: Option<Arc<dyn Adopter>>,
    stop: Shutdown,
}

impl ApiState {
    /// Creates the state for logs and spans.
    pub fn new(
        logs: SignalStore,
        spans: SignalStore,
        clock: Arc<dyn Clock>,
        budget: &MemoryBudget,
        settings: ApiSettings,
    ) -> ApiState {
        let pool = Arc::new(QueryPool::new(clock.clone(), budget, settings));
        let stop = Shutdown::new();
        let tails = Arc::new(Tails::new(stop.clone()));
        let exports = Arc::new(Exports::new(stop.clone()));
        let SignalStore { store, ingest, .. } = logs.clone();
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
            incident: None,
            collectors: None,
            adopter: None,
            missing: Arc::default(),
            peers: None,
            external_url: Arc::default(),
            view_changes: Arc::new(Slots::new(VIEW_CHANGES_MAX, VIEW_CHANGES_MAX / 2)),
            tails,
            exports,
            names: Arc::new(NameIndexes::new(budget, stop.clone())),
            stop,
        }
    }

    /// Returns the state for routes about a signal.
    pub(crate) fn about(&self, signal: Signal) -> ApiState {
        let SignalStore { store, ingest, .. } = match signal {
            Signal::Logs => self.logs.clone(),
            Signal::Spans => self.spans.clone(),
        };
        ApiState { store, ingest, ..self.clone() }
    }

    /// The context in which a query is parsed; `zone` as the caller wrote it.
    pub(crate) fn present(&self, zone: Option<&str>) -> Result<Present, ApiError> {
        present(self.clock.now(), self.store.signal(), zone)
    }

    pub(crate) fn rule_book(&self) -> Result<Arc<RuleBook>, ApiError> {
        self.rules.clone().ok_or_else(|| ApiError::new(ErrorClass::NotFound, "this collector evaluates no rules"))
    }

    /// Enables backups.
    #[must_use]
    pub fn with_backup(self, backup: Arc<DataBackup>) -> ApiState {
        ApiState { backup: Some(backup), ..self }
    }

    /// Adds the latest values of metrics, for scraping.
    #[must_use]
    pub fn with_metrics(self, metrics: Arc<FleetMetrics>) -> ApiState {
        ApiState { metrics: Some(metrics), ..self }
    }

    /// Adds the history of metrics and their ingestion.
    #[must_use]
    pub fn with_series(self, series: Arc<MetricStore>, ingest: Arc<Ingest>) -> ApiState {
        ApiState { series: Some(series), metrics_ingest: Some(ingest), ..self }
    }

    /// Adds rules and the receivers of their alerts.
    #[must_use]
    pub fn with_rules(self, rules: Arc<RuleBook>, alert_receivers: AlertReceivers) -> ApiState {
        ApiState { rules: Some(rules), alert_receivers, ..self }
    }

    /// Sets the address at which people reach the page, for links.
    #[must_use]
    pub fn with_external_url(self, url: &str) -> ApiState {
        ApiState { external_url: url.into(), ..self }
    }

    /// Lets answers name the collectors whose newest data they lack.
    #[must_use]
    pub fn with_missing(self, missing: Arc<MissingData>) -> ApiState {
        ApiState { missing, ..self }
    }

    /// Enables saved views.
    #[must_use]
    pub fn with_views(self, views: Arc<ViewStore>) -> ApiState {
        ApiState { views: Some(views), ..self }
    }
}

/// The native API. Clones share everything.
#[derive(Clone)]
pub struct Api {
    router: Router,
    state: Arc<ApiState>,
    document: fn() -> Value,
}

impl Api {
    /// Creates the API. `document` generates what `/api/v1/openapi.json` serves: [`document`] of all operations on the port.
    pub fn new(state: ApiState, document: fn() -> Value) -> Api {
        let [general, of_spans, prometheus] = tables(document).map(|routes| routes.into_parts().0);
        let router = general
            .merge(of_spans.with_state(state.about(Signal::Spans)))
            .merge(prometheus.method_not_allowed_fallback(async || PrometheusError::wrong_method()))
            .fallback(not_found)
            .method_not_allowed_fallback(wrong_method);
        Api { router: router.with_state(state.clone()), state: Arc::new(state), document }
    }

    /// Creates the same API for stores that were filled from an incident file.
    #[must_use]
    pub fn showing(&self, file: Arc<IncidentFile>) -> Api {
        Api::new(ApiState { incident: Some(file), ..(*self.state).clone() }, self.document)
    }

    /// Creates the same API for a collector that shares a bucket.
    #[must_use]
    pub fn with_peers(&self, peers: Arc<dyn Peers>) -> Api {
        Api::new(ApiState { peers: Some(peers), ..(*self.state).clone() }, self.document)
    }

    /// Deletes samples of this collector because another one has asked for it; see [`PeerDelete::Series`](crate::PeerDelete).
    ///
    /// # Errors
    /// Who must act, and why no samples were deleted.
    pub async fn delete_series_for_peer(
        &self,
        tenant: &TenantName,
        selectors: Vec<String>,
        range_ms: (i64, i64),
        hashes: Option<Vec<u128>>,
    ) -> Result<(), (ErrorClass, String)> {
        let deleted = prometheus::delete_for_peer(&self.state, tenant, selectors, range_ms, hashes).await;
        deleted.map_err(|error| (error.class(), error.into_parts().1))
    }

    /// Creates the same API for a process that shares a bucket with these collectors.
    #[must_use]
    pub fn listing(&self, collectors: Arc<dyn BucketCollectors>) -> Api {
        Api::new(ApiState { collectors: Some(collectors), ..(*self.state).clone() }, self.document)
    }

    /// Creates the same API for a collector that can adopt others.
    #[must_use]
    pub fn adopting(&self, adopter: Arc<dyn Adopter>) -> Api {
        Api::new(ApiState { adopter: Some(adopter), ..(*self.state).clone() }, self.document)
    }

    /// Ends open-ended responses and refuses new ones: the first step of a shutdown.
    pub fn end_streams(&self) {
        self.state.stop.request();
    }

    /// Answers one request; never fails, since every failure has an answer.
    ///
    /// The request carries a [`Caller`] in its extensions, put there by the process kit.
    pub async fn answer<B>(&self, request: Request<B>) -> Response<ResponseBody>
    where
        B: http_body::Body<Data = Bytes> + Send + 'static,
        B::Error: Into<BoxError>,
    {
        let mut request = request.map(axum::body::Body::new);
        if request.uri().path() == mcp::PATH {
            request.extensions_mut().insert(mcp::OwnRoutes(self.router.clone()));
        }
        // A router is a service that is always ready; its clone is a few counters.
        let answer = self.router.clone().call(request).await.unwrap_or_else(|never| match never {});
        answer.map(|body| body.map_err(BoxError::from).boxed_unsync())
    }
}

/// Lists all operations of [`Api`] and [`Bridges`](crate::Bridges).
pub fn operations() -> Vec<Operation> {
    tables(Value::default).into_iter().flat_map(|routes| routes.into_parts().1).collect()
}

/// Generates the OpenAPI document of operations that answer errors in the form of this API.
pub fn document(operations: &[Operation]) -> Value {
    let document = Document {
        title: "Outrigger collector",
        description: "Searches logs, traces and metrics, and reports on their ingestion. A caller sees the tenant of its token, \
                      or the tenant `default` without a token.",
        error_description: "What is wrong, where, and what may have been meant.",
    };
    document.generate::<ApiError>(operations)
}

/// Declares all routes in three tables: the general one, one whose state is about spans, and Prometheus' with its own errors.
fn tables(document: fn() -> Value) -> [Routes; 3] {
    let [mut general, mut of_spans, mut of_prometheus] = [Scope::Query; 3].map(Routes::new);
    for (routes, signal) in [(&mut general, Signal::Logs), (&mut of_spans, Signal::Spans)] {
        logs_search::declare(routes, signal);
        logs_query::declare(routes, signal);
        logs_histogram::declare(routes, signal);
        logs_fields::declare(routes, signal);
        logs_field_values::declare(routes, signal);
        logs_patterns::declare(routes, signal);
        crate::compare::declare(routes, signal);
        logs_context::declare(routes, signal);
        logs_tail::declare(routes, signal);
        logs_export::declare(routes, signal);
        logs_delete::declare(routes, signal);
    }
    traces::declare(&mut of_spans);
    journey::declare(&mut of_spans);
    services::declare(&mut of_spans);
    jaeger::declare(&mut of_spans);
    crate::tempo::declare(&mut of_spans);
    prometheus::declare(&mut of_prometheus);
    prometheus::declare_delete(&mut general);
    prometheus::declare_rules_check(&mut general);
    loki::declare(&mut general);
    fleet::declare(&mut general);
    alert_sender::refused::declare(&mut general);
    crate::alerting::declare(&mut general);
    crate::silences::routes::declare(&mut general);
    crate::saved_rules::routes::declare(&mut general);
    names::declare(&mut general);
    findings::declare(&mut general);
    crate::gate::declare(&mut general);
    ingest_page::declare(&mut general);
    collectors::declare(&mut general);
    adopt::declare(&mut general);
    refused_requests::declare(&mut general);
    advice::declare(&mut general);
    saved_views::declare(&mut general);
    backup::declare(&mut general);
    crate::incident::declare(&mut general);
    bridges::declare(&mut general);
    mcp::declare(&mut general);
    general.add_document("/api/v1/openapi.json", document);
    [general, of_spans, of_prometheus]
}

/// Returns the path of a route that logs and spans both have.
pub(crate) fn signal_path(signal: Signal, route: &str) -> String {
    format!("/api/v1/{}/{route}", signal.name())
}

/// Returns the examples for logs and none for spans, since their targets are paths of logs.
pub(crate) fn log_examples(signal: Signal, examples: &[Example]) -> &[Example] {
    if signal == Signal::Logs { examples } else { &[] }
}

async fn not_found() -> ApiError {
    ApiError::new(ErrorClass::NotFound, "there is no such page; /api/v1/openapi.json lists what there is")
}

async fn wrong_method(uri: http::Uri) -> axum::response::Response {
    if uri.path() == mcp::PATH {
        return mcp::only_post();
    }
    let message = "this page does not take that method; /api/v1/openapi.json says which";
    axum::response::IntoResponse::into_response(ApiError::new(ErrorClass::Invalid, message))
}

/// The caller of a request. A request without one is refused.
pub(crate) struct Access(Caller);

impl Access {
    pub(crate) fn of(caller: Caller) -> Access {
        Access(caller)
    }

    pub(crate) fn caller(&self) -> &Caller {
        &self.0
    }

    pub(crate) fn require(&self, scope: Scope) -> Result<(), ApiError> {
        self.0.require(scope).map_err(|refusal| ApiError::new(refusal.class(), refusal.to_string()))
    }

    pub(crate) fn allows(&self, scope: Scope) -> bool {
        self.0.scopes.has(scope)
    }

    /// Whether the credential still permits it, for long-running answers.
    pub(crate) fn may_still(&self, scope: Scope) -> bool {
        self.0.may_still(scope)
    }

    /// Fails unless the credential still permits it after the request has been read.
    pub(crate) fn require_still(&self, scope: Scope) -> Result<(), ApiError> {
        if self.may_still(scope) {
            return Ok(());
        }
        Err(ApiError::new(ErrorClass::Forbidden, "the credential no longer permits this"))
    }

    /// Logs that an answer was ended because its token was revoked.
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

    /// Like [`Access::name`], but `None` for a caller without credentials.
    pub(crate) fn known_name(&self) -> Option<&str> {
        (!matches!(self.0.proof, service::Proof::None)).then(|| self.name())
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

#[cfg(test)]
pub(crate) mod tests;

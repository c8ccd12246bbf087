//! The route table of the web port, and the state that it hands to each family of routes.
//!
//! Each file declares its operations beside its handlers. The router and the OpenAPI document both come from these declarations.
//!
//! Start at [`query_tables`] and [`stateful_table`].

use crate::collectors::{self, KnownCollectors};
use crate::names::{self, NameIndexes};
use crate::saved_views::store::ViewStore;
use crate::{
    backup, bridges, environments, exceptions, expiry, federation, findings, gate, incident_history, incidents,
    infrastructure, journey, records, runtime, saved_views, services, statements, traces,
};
use alerts::{AlertReceivers, RuleRegistry};
use api_core::state::{QueryState, Routes};
use axum::Router;
use axum::extract::FromRef;
use basics::ErrorClass;
use bytes::Bytes;
use dashboard_api::{DashboardStore, SharedResults};
use grafana_apis::GrafanaState;
use http::{Request, Response};
use http_body_util::BodyExt;
use incident::IncidentFile;
use ingestion_api::IngestionRuleStore;
use maintenance::Expiry;
use mcp::McpState;
use model::Signal;
use pipeline::DataBackup;
use serde_json::Value;
use service::api_error::ErrorBody;
use service::openapi::{Document, Operation};
use service::{ApiError, BoxError, ResponseBody, Scope};
use std::sync::Arc;
use tower_service::Service;

/// Everything that the routes use. No handler sees all of it: each extracts the fields that it needs.
#[derive(Clone)]
pub struct ApiState {
    /// The stores and the query pool.
    pub query: QueryState,
    /// Makes backups.
    pub backup: Arc<DataBackup>,
    /// Holds back expiry, and confirms it.
    pub expiry: Arc<Expiry>,
    /// Rules, alerts and silences.
    pub rules: Arc<RuleRegistry>,
    /// The receivers of alerts.
    pub alert_receivers: AlertReceivers,
    /// The saved views.
    pub views: Arc<ViewStore>,
    /// The ingestion rules that tenants have saved.
    pub ingestion_rules: Arc<IngestionRuleStore>,
    /// The saved and the provisioned dashboards.
    pub dashboards: Arc<DashboardStore>,
    /// The responses that the tabs of a dashboard share.
    pub shared_results: Arc<SharedResults>,
    /// The index of names of each tenant.
    pub names: Arc<NameIndexes>,
    /// The address of the web UI, for links; empty if it is not configured.
    pub external_url: Arc<str>,
    /// The incident file that the stores were filled from, if any.
    pub incident: Option<Arc<IncidentFile>>,
    /// The collectors of the bucket; `None` without a bucket.
    pub collectors: Option<Arc<dyn KnownCollectors>>,
}

/// Lets handlers extract these fields as their `State`.
macro_rules! substates {
    ($($field:ident: $type:ty,)*) => {$(
        impl FromRef<ApiState> for $type {
            fn from_ref(state: &ApiState) -> $type {
                state.$field.clone()
            }
        }
    )*};
}

substates! {
    query: QueryState,
    backup: Arc<DataBackup>,
    expiry: Arc<Expiry>,
    rules: Arc<RuleRegistry>,
    alert_receivers: AlertReceivers,
    views: Arc<ViewStore>,
    ingestion_rules: Arc<IngestionRuleStore>,
    dashboards: Arc<DashboardStore>,
    names: Arc<NameIndexes>,
    incident: Option<Arc<IncidentFile>>,
    collectors: Option<Arc<dyn KnownCollectors>>,
}

impl ApiState {
    fn for_grafana(&self) -> GrafanaState {
        let ApiState { query, rules, backup, names, .. } = self.clone();
        GrafanaState { query, rules, backup, on_series_deleted: Arc::new(move |tenant| names.forget(tenant)) }
    }

    fn for_mcp(&self, api: Router) -> McpState {
        let ApiState { query, external_url, incident, .. } = self.clone();
        McpState { query, api, external_url, incident_end: incident.map(|file| file.end) }
    }
}

/// The native API, together with the APIs for Grafana and the MCP server. Clones share everything.
#[derive(Clone)]
pub struct Api {
    router: Router,
    state: Arc<ApiState>,
    document: fn() -> Value,
}

impl Api {
    /// Creates the API. `document` generates what `/api/v1/openapi.json` serves: [`document`] of all operations on the port.
    pub fn new(state: ApiState, document: fn() -> Value) -> Api {
        let [general, of_spans] = query_tables(document);
        let api = grafana_apis::router(state.for_grafana())
            .merge(general.into_router(&state.query))
            .merge(of_spans.into_router(&state.query.about(Signal::Spans)))
            .merge(stateful_table().into_router(&state))
            .fallback(not_found)
            .method_not_allowed_fallback(wrong_method);
        Api { router: api.clone().merge(mcp::router(state.for_mcp(api))), state: Arc::new(state), document }
    }

    /// Changes the state during start-up. Clones that were made earlier keep the old state.
    pub fn configure(&mut self, change: impl FnOnce(&mut ApiState)) {
        let mut state = (*self.state).clone();
        change(&mut state);
        *self = Api::new(state, self.document);
    }

    /// Ends open-ended responses and refuses new ones: the first step of a shutdown.
    pub fn end_streams(&self) {
        self.state.query.stop.request();
    }

    /// Handles one request, which must have a [`service::Caller`] in its extensions. Errors become responses.
    pub async fn handle<B>(&self, request: Request<B>) -> Response<ResponseBody>
    where
        B: http_body::Body<Data = Bytes> + Send + 'static,
        B::Error: Into<BoxError>,
    {
        let request = request.map(axum::body::Body::new);
        let response = self.state.shared_results.respond(request, |request| self.route(request)).await;
        response.map(|body| body.map_err(BoxError::from).boxed_unsync())
    }

    async fn route(&self, request: axum::extract::Request) -> axum::response::Response {
        // A router is always ready, and cheap to clone.
        let Ok(response) = self.router.clone().call(request).await;
        response
    }
}

/// Lists all operations of [`Api`] and [`Bridges`](crate::Bridges).
pub fn operations() -> Vec<Operation> {
    let [general, of_spans] = query_tables(Value::default).map(Routes::into_operations);
    let all = [general, of_spans, stateful_table().into_operations(), grafana_apis::operations(), mcp::operations()];
    all.into_iter().flatten().collect()
}

/// Generates the collector's OpenAPI document for these operations.
pub fn document(operations: &[Operation]) -> Value {
    let document = Document {
        title: "Outrigger collector",
        description: "Searches logs, traces and metrics, and reports on their ingestion. A caller sees the tenant of its token, \
                      or the tenant `default` without a token. The header `X-Outrigger-Environment` limits a query to one \
                      deployment environment.",
        error_description: "The error, its location, and a suggestion if there is one.",
    };
    document.generate::<ErrorBody>(operations)
}

/// Declares the routes that only run queries: the general ones, and those about spans.
fn query_tables(document: fn() -> Value) -> [Routes; 2] {
    let [mut general, mut of_spans] = [Scope::Query; 2].map(Routes::new);
    records::declare(&mut general, Signal::Logs);
    records::declare(&mut of_spans, Signal::Spans);
    traces::declare(&mut of_spans);
    journey::declare(&mut of_spans);
    services::declare(&mut of_spans);
    runtime::declare(&mut of_spans);
    federation::declare(&mut general);
    environments::declare(&mut general);
    statements::declare(&mut of_spans);
    infrastructure::declare(&mut general);
    gate::declare(&mut general);
    alerting_api::declare_queries(&mut general);
    ingestion_api::declare_queries(&mut general);
    bridges::declare(&mut general);
    general.add_document("/api/v1/openapi.json", document);
    [general, of_spans]
}

/// Declares the routes that have state of their own.
fn stateful_table() -> Routes<ApiState> {
    let mut routes = Routes::new(Scope::Query);
    alerting_api::declare(&mut routes);
    names::declare(&mut routes);
    findings::declare(&mut routes);
    exceptions::declare(&mut routes);
    incident_history::declare(&mut routes);
    incidents::declare(&mut routes);
    saved_views::declare(&mut routes);
    ingestion_api::declare(&mut routes);
    dashboard_api::declare(&mut routes);
    backup::declare(&mut routes);
    expiry::declare(&mut routes);
    collectors::declare(&mut routes);
    routes
}

async fn not_found() -> ApiError {
    ApiError::new(ErrorClass::NotFound, "unknown path; /api/v1/openapi.json lists all paths")
}

async fn wrong_method() -> ApiError {
    ApiError::new(ErrorClass::Invalid, "method not allowed for this path; see /api/v1/openapi.json")
}

#[cfg(test)]
pub(crate) mod tests;

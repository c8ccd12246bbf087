//! `/api/v1/dashboards`: lists, shows, changes and exports the dashboards of the caller's tenant.
//!
//! The scope `query` may also make changes: like a saved view, a dashboard holds only queries, and reveals no data.

use crate::change::DashboardChange;
use crate::dashboard::{Dashboard, Panel};
use crate::grafana;
use crate::limits::APPLY_BODY_BYTES_MAX;
use crate::responses::{AppliedDashboard, DashboardExport, DashboardList, ShownDashboard};
use crate::store::{Author, DashboardStore, Overwrite, PinTarget};
use api_core::access::Access;
use api_core::params::{Params, given, is_json};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use axum::Json;
use axum::extract::{FromRef, Request, State};
use basics::ErrorClass;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use service::{ApiError, Scope};
use std::sync::Arc;
use wording::Wording;

const TAG: &str = "dashboards";
const READ_ERRORS: &[u16] = &[400, 404, 500, 503];
const CHANGE_ERRORS: &[u16] = &[400, 404, 413, 500, 503];

type Store = State<Arc<DashboardStore>>;

#[derive(Debug, Clone, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DashboardName {
    /// The name of the dashboard.
    name: String,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ExportParams {
    /// The name of the dashboard.
    name: String,
    /// `yaml` (the default) or `grafana`.
    format: Option<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DashboardRemoval {
    /// The name of the dashboard.
    name: String,
    /// Deletes the dashboard only if it still has this revision.
    revision: Option<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PinRequest {
    /// The dashboard, which is created if it does not exist.
    name: String,
    /// With `new`, a name that is taken is refused. With `existing`, no dashboard is created.
    #[serde(default)]
    target: PinTarget,
    panel: Panel,
    /// The time range of a new dashboard; `1h` by default.
    since: Option<String>,
    /// The environment of a new dashboard.
    #[serde(default)]
    environment: String,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DashboardChangeRequest {
    name: String,
    /// The revision that the change was made on. If it is outdated, the error has the code `conflict`.
    revision: String,
    change: DashboardChange,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DashboardCopyRequest {
    name: String,
    /// The name of the copy.
    to: String,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DashboardFile {
    yaml: String,
    /// Replaces a dashboard of that name only if it has this revision.
    revision: Option<String>,
    /// Replaces it even if it has been edited since a file was last applied.
    #[serde(default, rename = "force")]
    is_forced: bool,
}

/// Declares the routes of dashboards.
pub fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<DashboardStore>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/dashboards", "The dashboards of the caller's tenant")
        .named(TAG, "list_dashboards")
        .json::<DashboardList>(200, "The saved and the provisioned dashboards.")
        .errors(&[503]);
    routes.add(operation, list);

    let operation = Operation::get("/api/v1/dashboards/show", "A dashboard with its panels")
        .named(TAG, "show_dashboard")
        .query::<DashboardName>()
        .json::<ShownDashboard>(200, "The dashboard.");
    routes.add(operation.errors(READ_ERRORS), show);

    let operation = Operation::get("/api/v1/dashboards/export", "A dashboard as YAML, or for Grafana")
        .named(TAG, "export_dashboard")
        .query::<ExportParams>()
        .json::<DashboardExport>(200, "The file, and what could not be translated.");
    routes.add(operation.errors(READ_ERRORS), export);

    let operation = Operation::post("/api/v1/dashboards/pin", "Adds a panel to a new or existing dashboard")
        .named(TAG, "pin_panel")
        .description("Every change of a dashboard is durable before the response is sent.")
        .body::<PinRequest>()
        .json::<ShownDashboard>(200, "The dashboard, which ends with the panel.");
    routes.add(operation.errors(CHANGE_ERRORS).needs(Scope::Edit), pin);

    let operation = Operation::post("/api/v1/dashboards/change", "Changes a dashboard or one of its panels")
        .named(TAG, "change_dashboard")
        .body::<DashboardChangeRequest>()
        .json::<ShownDashboard>(200, "The changed dashboard.");
    routes.add(operation.errors(CHANGE_ERRORS).needs(Scope::Edit), change);

    let operation = Operation::post("/api/v1/dashboards/copy", "Copies a dashboard")
        .named(TAG, "copy_dashboard")
        .body::<DashboardCopyRequest>()
        .json::<ShownDashboard>(200, "The copy.");
    routes.add(operation.errors(CHANGE_ERRORS).needs(Scope::Edit), copy);

    let operation = Operation::post("/api/v1/dashboards/apply", "Creates or replaces a dashboard from its YAML")
        .named(TAG, "apply_dashboard")
        .body::<DashboardFile>()
        .json::<AppliedDashboard>(200, "The dashboard equals the file.");
    routes.add(operation.errors(CHANGE_ERRORS).needs(Scope::Edit), apply);

    let operation = Operation::post("/api/v1/dashboards/remove", "Deletes a dashboard")
        .named(TAG, "delete_dashboard")
        .body::<DashboardRemoval>()
        .json::<DashboardName>(200, "The dashboard is deleted.");
    routes.add(operation.errors(CHANGE_ERRORS).needs(Scope::Edit), delete);
}

async fn list(
    State(state): State<QueryState>,
    State(store): Store,
    access: Access,
) -> Result<BufferedResponse, ApiError> {
    let tenant = access.tenant().clone();
    state.run_query(&access, "dashboards", (), move |ctx: &QueryContext<'_>, ()| ctx.json(&store.list(&tenant))).await
}

async fn show(
    State(state): State<QueryState>,
    State(store): Store,
    access: Access,
    params: Params<DashboardName>,
) -> Result<BufferedResponse, ApiError> {
    let tenant = access.tenant().clone();
    state
        .run_query(&access, "dashboard", given(params)?, move |ctx: &QueryContext<'_>, params: DashboardName| {
            ctx.json(&store.find(&tenant, &params.name)?)
        })
        .await
}

async fn export(
    State(state): State<QueryState>,
    State(store): Store,
    access: Access,
    params: Params<ExportParams>,
) -> Result<BufferedResponse, ApiError> {
    let tenant = access.tenant().clone();
    state
        .run_query(&access, "dashboard export", given(params)?, move |ctx: &QueryContext<'_>, params: ExportParams| {
            let dashboard = store.find(&tenant, &params.name)?.dashboard;
            match params.format.as_deref() {
                None | Some("yaml") => ctx.json(&DashboardExport { text: dashboard.to_yaml(), notes: Vec::new() }),
                Some("grafana") => ctx.json(&grafana::export(&dashboard)),
                Some(_) => Err(ApiError::parameter("format", "format must be yaml or grafana")),
            }
        })
        .await
}

async fn pin(
    State(state): State<QueryState>,
    State(store): Store,
    access: Access,
    request: Request,
) -> Result<Json<ShownDashboard>, ApiError> {
    let PinRequest { name, target, mut panel, since, environment } =
        state.read_change(&access, Scope::Edit, request, "a panel to pin").await?;
    let empty = Dashboard::new(&name);
    let initial = Dashboard { since: since.unwrap_or_else(|| empty.since.clone()), environment, ..empty };
    // The YAML of a dashboard keeps no white space around a query.
    panel.query = panel.query.trim().to_owned();
    for overlay in &mut panel.overlays {
        overlay.query = overlay.query.trim().to_owned();
    }
    let author = author(&state, &access);
    let shown = state.change_on_disk(&access, move |_| store.pin(&author, &initial, target, &panel)).await?;
    audit(&access, &name, "pinned");
    Ok(Json(shown))
}

async fn change(
    State(state): State<QueryState>,
    State(store): Store,
    access: Access,
    request: Request,
) -> Result<Json<ShownDashboard>, ApiError> {
    let DashboardChangeRequest { name, revision, change } =
        state.read_change(&access, Scope::Edit, request, "a change of a dashboard").await?;
    let author = author(&state, &access);
    let shown = state.change_on_disk(&access, move |_| store.change(&author, &name, &revision, &change)).await?;
    audit(&access, &shown.dashboard.name, "edited");
    Ok(Json(shown))
}

async fn copy(
    State(state): State<QueryState>,
    State(store): Store,
    access: Access,
    request: Request,
) -> Result<Json<ShownDashboard>, ApiError> {
    let DashboardCopyRequest { name, to } = state.read_change(&access, Scope::Edit, request, "a pair of names").await?;
    let author = author(&state, &access);
    let shown = state.change_on_disk(&access, move |_| store.copy(&author, &name, &to)).await?;
    audit(&access, &shown.dashboard.name, "copied");
    Ok(Json(shown))
}

async fn apply(
    State(state): State<QueryState>,
    State(store): Store,
    access: Access,
    request: Request,
) -> Result<Json<AppliedDashboard>, ApiError> {
    let file = read_file(&state, &access, request).await?;
    let overwrite = match (file.revision, file.is_forced) {
        (None, false) => Overwrite::IfUnedited,
        (None, true) => Overwrite::Always,
        (Some(revision), false) => Overwrite::IfRevision(revision),
        (Some(_), true) => return Err(ApiError::parameter("force", "force cannot be combined with a revision")),
    };
    let author = author(&state, &access);
    let applied = state
        .change_on_disk(&access, move |_| {
            let dashboard = Dashboard::from_yaml("yaml", &file.yaml)
                .map_err(|invalid| ApiError::parameter("yaml", Wording::join(invalid.problems, "\n")))?;
            let outcome = store.apply(&author, &dashboard, &overwrite)?;
            Ok(AppliedDashboard { revision: dashboard.revision(), name: dashboard.name, outcome })
        })
        .await?;
    audit(&access, &applied.name, "applied");
    Ok(Json(applied))
}

/// Like [`QueryState::read_change`], for a body that may be larger.
async fn read_file(state: &QueryState, access: &Access, request: Request) -> Result<DashboardFile, ApiError> {
    access.require(Scope::Edit)?;
    if !is_json(request.headers()) {
        return Err(ApiError::new(ErrorClass::Invalid, "the content type must be application/json"));
    }
    let body = state.read_body(access, request.into_body(), APPLY_BODY_BYTES_MAX).await?;
    access.require_still(Scope::Edit)?;
    serde_json::from_slice(&body)
        .map_err(|error| ApiError::new(ErrorClass::Invalid, format!("the body is not a dashboard file: {error}")))
}

async fn delete(
    State(state): State<QueryState>,
    State(store): Store,
    access: Access,
    request: Request,
) -> Result<Json<DashboardName>, ApiError> {
    let DashboardRemoval { name, revision } = state.read_change(&access, Scope::Edit, request, "a name").await?;
    let name = state
        .change_on_disk(&access, move |tenant| store.delete(tenant, &name, revision.as_deref()).map(|()| name))
        .await?;
    audit(&access, &name, "deleted");
    Ok(Json(DashboardName { name }))
}

fn author(state: &QueryState, access: &Access) -> Author {
    let name = access.known_name().unwrap_or_default().to_owned();
    Author { tenant: access.tenant().clone(), name, time_ms: state.clock.now().as_millis() }
}

fn audit(access: &Access, name: &str, done: &'static str) {
    let tenant = access.tenant();
    tracing::info!(target: AUDIT_TARGET, %tenant, caller = access.name(), name, done, "dashboard changed");
}

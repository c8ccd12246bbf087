//! `/api/v1/views`: named addresses of the web UI, shared within a tenant.
//!
//! The scope `query` may also save, rename and delete: a view is a shared bookmark, and reveals no data.

pub(crate) mod store;

use crate::limits::{VIEW_NAME_CHARS_MAX, VIEW_PATH_BYTES_MAX};
use crate::saved_views::store::{ViewName, ViewPath, ViewStore};
use api_core::access::Access;
use api_core::params::{Params, given};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use axum::extract::FromRef;
use axum::extract::{Request, State};
use basics::TenantName;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::Scope;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::sync::Arc;

/// A view to save.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Saved {
    #[schemars(length(min = 1, max = VIEW_NAME_CHARS_MAX))]
    name: String,
    /// As in the address bar, from `/ui/` on: `/ui/logs?q=level%3Aerror&since=1h`. A relative range stays relative.
    #[schemars(length(max = VIEW_PATH_BYTES_MAX))]
    path: String,
    /// The view that this one replaces: the same name to overwrite it, another to rename it. Without this, a name that is
    /// taken is refused.
    replaces: Option<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Named {
    /// The name of the view.
    name: String,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Views")]
struct ViewList<'a> {
    views: Vec<View<'a>>,
}

#[derive(Serialize, JsonSchema)]
struct View<'a> {
    name: &'a str,
    /// An address below `/ui/` on the same port.
    path: &'a str,
}

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<ViewStore>: FromRef<S>,
{
    const PATH: &str = "/api/v1/views";
    let operation = Operation::get(PATH, "The saved views of the caller's tenant")
        .named("views", "list_views")
        .json::<ViewList<'_>>(200, "All views, by name.")
        .errors(&[404, 500, 503]);
    routes.add(operation, list);

    let operation = Operation::post(PATH, "Saves, replaces or renames a view")
        .named("views", "save_view")
        .description(
            "A view is a named web UI path, shared within a tenant. It is durable before the response is sent.",
        )
        .body::<Saved>()
        .json::<ViewList<'_>>(200, "All views, including this one.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Edit), save);

    let operation = Operation::delete(PATH, "Deletes a view")
        .named("views", "delete_view")
        .query::<Named>()
        .json::<ViewList<'_>>(200, "The remaining views.")
        .errors(&[400, 404, 500, 503]);
    routes.add(operation.needs(Scope::Edit), delete);
}

async fn list(
    State(state): State<QueryState>,
    State(store): State<Arc<ViewStore>>,
    access: Access,
) -> Result<BufferedResponse, ApiError> {
    shown(&state, store, &access).await
}

async fn save(
    State(state): State<QueryState>,
    State(store): State<Arc<ViewStore>>,
    access: Access,
    request: Request,
) -> Result<BufferedResponse, ApiError> {
    let Saved { name, path, replaces } = state.read_change(&access, Scope::Edit, request, "a view").await?;
    let name = parse_name("name", &name)?;
    let path = ViewPath::parse(&path).map_err(|error| ApiError::parameter("path", error))?;
    let replaces = replaces.map(|text| parse_name("replaces", &text)).transpose()?;
    change(&state, store, &access, "saved", name.clone(), move |store, tenant| {
        store.save(tenant, store::View { name, path }, replaces.as_ref())
    })
    .await
}

/// Parses a view's name; an error names the parameter.
fn parse_name(parameter: &'static str, text: &str) -> Result<ViewName, ApiError> {
    ViewName::parse(text).map_err(|error| ApiError::parameter(parameter, error))
}

async fn delete(
    State(state): State<QueryState>,
    State(store): State<Arc<ViewStore>>,
    access: Access,
    params: Params<Named>,
) -> Result<BufferedResponse, ApiError> {
    access.require(Scope::Edit)?;
    let name = ViewName::parse(&given(params)?.name).map_err(|error| ApiError::parameter("name", error))?;
    change(&state, store, &access, "deleted", name.clone(), move |store, tenant| store.delete(tenant, &name)).await
}

/// Runs a change on a thread that may wait for the disk, and answers with all views as they are then.
async fn change(
    state: &QueryState,
    store: Arc<ViewStore>,
    access: &Access,
    done: &'static str,
    name: ViewName,
    alter: impl FnOnce(&ViewStore, &TenantName) -> Result<(), ApiError> + Send + 'static,
) -> Result<BufferedResponse, ApiError> {
    // The response lists all views.
    access.require(Scope::Query)?;
    let changed = store.clone();
    state.change_on_disk(access, move |tenant| alter(&changed, tenant)).await?;
    let tenant = access.tenant();
    let caller = access.name();
    tracing::info!(target: AUDIT_TARGET, %tenant, caller, name = name.as_str(), done, "saved views changed");
    shown(state, store, access).await
}

async fn shown(state: &QueryState, store: Arc<ViewStore>, access: &Access) -> Result<BufferedResponse, ApiError> {
    state
        .run_query(access, "views", access.tenant().clone(), move |ctx: &QueryContext<'_>, tenant: TenantName| {
            let views = store.for_tenant(&tenant)?;
            let views =
                views.iter().map(|store::View { name, path }| View { name: name.as_str(), path: path.as_str() });
            ctx.json(&ViewList { views: views.collect() })
        })
        .await
}

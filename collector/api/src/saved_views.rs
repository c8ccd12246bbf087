//! `/api/v1/views`: names for addresses of the page, kept for everybody of a tenant.
//!
//! Whoever may search may save, rename and delete: a view is a bookmark that a team shares, and shows nothing to anybody who
//! could not ask for it.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::limits::BODY_BYTES_MAX;
use crate::logs_search::is_json;
use crate::params::{Params, given};
use crate::question::Question;
use crate::routes::{Access, ApiState};
use crate::view_store::{ViewError, ViewName, ViewPath, ViewStore, Views};
use axum::extract::{Request, State};
use basics::{ErrorClass, TenantName, error_chain};
use serde::Deserialize;
use serde_json::{Value as Json_, json};
use service::Scope;
use service::telemetry::AUDIT_TARGET;
use std::sync::Arc;

/// A view to save.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Saved {
    name: String,
    /// As the address bar has it, from `/ui/` on.
    path: String,
    /// The name of the view that this one takes the place of: its own to replace it, another to rename that.
    replaces: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Named {
    name: String,
}

pub(crate) async fn list(State(state): State<ApiState>, access: Access) -> Result<Answer, ApiError> {
    shown(&state, &access).await
}

pub(crate) async fn save(State(state): State<ApiState>, access: Access, request: Request) -> Result<Answer, ApiError> {
    access.require(Scope::Query)?;
    let Saved { name, path, replaces } = read(&state, &access, request).await?;
    access.require_still(Scope::Query)?;
    let parsed = |parameter, text: &str| {
        ViewName::parse(text).map_err(|error| ApiError::parameter(parameter, error.to_string()))
    };
    let name = parsed("name", &name)?;
    let path = ViewPath::parse(&path).map_err(|error| ApiError::parameter("path", error.to_string()))?;
    let replaces = replaces.map(|text| parsed("replaces", &text)).transpose()?;
    change(&state, &access, "saved", name.clone(), move |store, tenant| {
        store.save(tenant, (name, path), replaces.as_ref())
    })
    .await
}

pub(crate) async fn delete(
    State(state): State<ApiState>,
    access: Access,
    params: Params<Named>,
) -> Result<Answer, ApiError> {
    access.require(Scope::Query)?;
    let name = ViewName::parse(&given(params)?.name).map_err(|error| ApiError::parameter("name", error.to_string()))?;
    change(&state, &access, "deleted", name.clone(), move |store, tenant| store.delete(tenant, &name)).await
}

async fn read(state: &ApiState, access: &Access, request: Request) -> Result<Saved, ApiError> {
    if !is_json(request.headers()) {
        return Err(ApiError::new(ErrorClass::Invalid, "the content type must be application/json"));
    }
    let body = state.read_body(access, request.into_body(), BODY_BYTES_MAX).await?;
    serde_json::from_slice(&body)
        .map_err(|error| ApiError::new(ErrorClass::Invalid, format!("the body is not a view: {error}")))
}

/// Runs a change on a thread that may wait for the disk, and answers with all views as they are then.
async fn change(
    state: &ApiState,
    access: &Access,
    done: &'static str,
    name: ViewName,
    alter: impl FnOnce(&ViewStore, &TenantName) -> Result<Views, ViewError> + Send + 'static,
) -> Result<Answer, ApiError> {
    let busy = || ApiError::new(ErrorClass::Overloaded, "many changes of views wait for the disk; try again");
    let (store, place) = (store_of(state)?, state.view_changes.take(access.tenant()).ok_or_else(busy)?);
    let task = state.pool.threads().spawn(move || {
        let outcome = alter(&store, &place.tenant).map(drop);
        drop(place);
        outcome
    });
    match task.await {
        Ok(Ok(())) => {
            let (tenant, caller) = (access.tenant(), access.name());
            tracing::info!(target: AUDIT_TARGET, %tenant, caller, name = name.as_str(), done, "saved views changed");
            shown(state, access).await
        }
        Ok(Err(error)) => Err(refused(&error)),
        Err(error) => {
            tracing::error!(error = %error, "a change of the saved views panicked");
            Err(ApiError::new(ErrorClass::Internal, "the view was not saved; this is a bug, and it stands in the log"))
        }
    }
}

fn store_of(state: &ApiState) -> Result<Arc<ViewStore>, ApiError> {
    let store = state.views.clone();
    store.ok_or_else(|| ApiError::new(ErrorClass::NotFound, "this collector keeps nothing on disk"))
}

async fn shown(state: &ApiState, access: &Access) -> Result<Answer, ApiError> {
    let work = |question: &Question<'_>, tenant: TenantName| {
        let views = store_of(&question.state)?.of(&tenant).map_err(|error| refused(&error))?;
        let views = views.iter().map(|(name, path)| json!({ "name": name.as_str(), "path": path.as_str() }));
        question.json(&json!({ "views": views.collect::<Vec<Json_>>() }))
    };
    state.ask(access, "views", access.tenant().clone(), work).await
}

fn refused(error: &ViewError) -> ApiError {
    if let ViewError::Disk { .. } = error {
        let causes = error_chain(error);
        tracing::warn!(error = causes.as_str(), "saved views could not be changed");
        return ApiError::new(error.class(), "the disk refused to save it; the log of the process says why. Try again");
    }
    ApiError::new(error.class(), error.to_string())
}

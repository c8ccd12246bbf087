//! `GET /api/v1/incident/file` saves an incident file, and `GET /api/v1/incident` describes the one that is open.

use crate::findings;
use api_core::access::Access;
use api_core::limits::FINDINGS_MAX;
use api_core::params::{Params, given};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use axum::Json;
use axum::extract::FromRef;
use axum::extract::State;
use basics::ErrorClass;
use incident::{IncidentFile, IncidentSummary, MEDIA_TYPE, SaveParams};
use service::ApiError;
use service::Scope;
use service::openapi::Operation;
use std::sync::Arc;

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Option<Arc<IncidentFile>>: FromRef<S>,
    Arc<alerts::RuleRegistry>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/incident/file", "Saves a time range as an incident file")
        .named("analysis", "export_incident")
        .description(
            "The file holds the caller's logs, spans, metrics and findings, masked. `outrigger incident open` opens \
             it in the web UI. A range that exceeds the timeout or memory limit of one query is refused.",
        )
        .text(200, MEDIA_TYPE, "The file: a tar archive, compressed with zstd.");
    routes.add(operation.query::<SaveParams>().errors(&[400, 503]), save);
    let operation = Operation::get("/api/v1/incident", "The incident file that this server shows")
        .named("analysis", "get_incident")
        .json::<IncidentSummary>(200, "The server was started by `outrigger incident open`.")
        .errors(&[404]);
    routes.add(operation, describe);
}

async fn describe(
    State(file): State<Option<Arc<IncidentFile>>>,
    access: Access,
) -> Result<Json<IncidentSummary>, ApiError> {
    access.require(Scope::Query)?;
    file.map(|file| Json(file.summary.clone()))
        .ok_or_else(|| ApiError::new(ErrorClass::NotFound, "this collector shows live data, not an incident file"))
}

async fn save(
    State(state): State<QueryState>,
    State(file): State<Option<Arc<IncidentFile>>>,
    State(book): State<Arc<alerts::RuleRegistry>>,
    access: Access,
    params: Params<SaveParams>,
) -> Result<BufferedResponse, ApiError> {
    let known = findings::KnownFindings::new(file, &book, access.tenant());
    state
        .run_query(&access, "incident file", given(params)?, move |ctx: &QueryContext<'_>, params| {
            incident::save(ctx, params, &|range| findings::respond(ctx, &known, range, FINDINGS_MAX, false))
        })
        .await
}

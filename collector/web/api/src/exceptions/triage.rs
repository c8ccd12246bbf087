//! `/api/v1/exceptions/resolve`, `ignore` and `reopen`: what people decide about a group of exceptions.

use alerts::{Author, RuleRegistry};
use api_core::access::Access;
use api_core::state::{QueryState, Routes};
use api_types::exceptions::{ExceptionDecision, ExceptionId, IgnoreException, ResolveException};
use axum::Json;
use axum::extract::{FromRef, Request, State};
use basics::Timestamp;
use findings::{Decision, Triage};
use insights::ExceptionGroup;
use service::json::Time;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use service::{ApiError, Scope};
use std::sync::Arc;
use std::time::Duration;

pub(super) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
{
    let operation = Operation::post("/api/v1/exceptions/resolve", "Marks a group of exceptions as resolved")
        .named("analysis", "resolve_exception")
        .description("Its next occurrence is a finding, and opens an incident.");
    routes.add(as_change(operation.body::<ResolveException>()), resolve);

    let operation = Operation::post("/api/v1/exceptions/ignore", "Ignores a group of exceptions")
        .named("analysis", "ignore_exception")
        .description("It is still stored and counted, but gives no finding. Requests that it makes fail still do.");
    routes.add(as_change(operation.body::<IgnoreException>()), ignore);

    let operation = Operation::post("/api/v1/exceptions/reopen", "Withdraws the decision about a group of exceptions")
        .named("analysis", "reopen_exception");
    routes.add(as_change(operation.body::<ExceptionId>()), reopen);
}

fn as_change(operation: Operation) -> Operation {
    let operation = operation.json::<ExceptionId>(200, "The change is durable.");
    operation.errors(&[400, 404, 413, 500, 503]).needs(Scope::Alerts)
}

async fn resolve(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<ExceptionId>, ApiError> {
    let ResolveException { id, service, title, old_versions, by } =
        state.read_change(&access, Scope::Alerts, request, "an exception to resolve").await?;
    let Author { name, now } = Author::new(access.known_name(), by.as_deref(), state.clock.now())?;
    let decision = Decision::Resolved { old_versions, returned: None };
    decide(&state, book, &access, Triage { group: parse_id(&id)?, decision, time: now, by: name, service, title }).await
}

async fn ignore(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<ExceptionId>, ApiError> {
    let IgnoreException { id, service, title, duration, by } =
        state.read_change(&access, Scope::Alerts, request, "an exception to ignore").await?;
    let Author { name, now } = Author::new(access.known_name(), by.as_deref(), state.clock.now())?;
    let duration = duration.as_deref().map(parse_duration).transpose()?;
    let decision = Decision::Ignored { until: duration.map(|duration| now.saturating_add(duration)) };
    decide(&state, book, &access, Triage { group: parse_id(&id)?, decision, time: now, by: name, service, title }).await
}

async fn decide(
    state: &QueryState,
    book: Arc<RuleRegistry>,
    access: &Access,
    triage: Triage,
) -> Result<Json<ExceptionId>, ApiError> {
    let id = format_id(triage.group);
    let done = triage.state(None, triage.time).name();
    state.change_on_disk(access, move |tenant| book.exceptions.decide(tenant, triage)).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), id, done, "exception changed");
    Ok(Json(ExceptionId { id }))
}

async fn reopen(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<ExceptionId>, ApiError> {
    let ExceptionId { id } = state.read_change(&access, Scope::Alerts, request, "an exception id").await?;
    let group = parse_id(&id)?;
    state.change_on_disk(&access, move |tenant| book.exceptions.reopen(tenant, group)).await?;
    let done = "reopened";
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), id, done, "exception changed");
    Ok(Json(ExceptionId { id }))
}

pub(super) fn format_id(group: u64) -> String {
    format!("{group:016x}")
}

fn parse_id(text: &str) -> Result<u64, ApiError> {
    let group = u64::from_str_radix(text, 16).ok().filter(|group| format_id(*group) == text);
    group.ok_or_else(|| ApiError::parameter("id", "the id of an exception has 16 hexadecimal digits in lower case"))
}

fn parse_duration(text: &str) -> Result<Duration, ApiError> {
    let millis = basics::quantity::parse_duration_ms::<u64>(text).ok().filter(|millis| *millis > 0);
    let message = "`for` must be a duration such as 7d; leave it out to ignore the exception for ever";
    millis.map(Duration::from_millis).ok_or_else(|| ApiError::parameter("for", message))
}

/// A decision with the state that it has at `now`, given the occurrences of its group.
pub(super) fn render(triage: &Triage, group: Option<&ExceptionGroup>, now: Timestamp) -> ExceptionDecision {
    let mut shown = ExceptionDecision {
        id: format_id(triage.group),
        state: triage.state(group, now).name().to_owned(),
        service: triage.service.clone(),
        title: triage.title.clone(),
        time: Time::new(triage.time),
        by: triage.by.clone(),
        old_versions: Vec::new(),
        until: None,
    };
    match &triage.decision {
        Decision::Resolved { old_versions, .. } => shown.old_versions.clone_from(old_versions),
        Decision::Ignored { until } => shown.until = until.map(Time::new),
    }
    shown
}

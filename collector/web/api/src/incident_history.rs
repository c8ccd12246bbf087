//! `/api/v1/incidents`: lists the tracked incidents and their history, and acknowledges, closes, reopens and annotates them.
//!
//! Always true: the list reads no telemetry, so it is quick while findings are slow, and complete after the spans have expired.

use crate::findings;
use crate::limits::{INCIDENTS_DEFAULT, INCIDENTS_MAX};
use ::findings::{Finding, TrackedIncident};
use alerts::{Author, IncidentRecord, Incidents, RuleRegistry, Silence, SilenceSnapshot, incident_labels};
use api_core::access::Access;
use api_core::params::{Params, given, number, parse_range};
use api_core::query::QueryContext;
use api_core::render::{AnyRecord, LogRecord};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::findings::IncidentId;
use api_types::incidents::{IncidentChange, IncidentEvent, IncidentList, IncidentSilence, NewIncidentNote};
use axum::Json;
use axum::extract::{FromRef, Request, State};
use basics::TenantName;
use model::{Environment, TimeRange};
use schemars::JsonSchema;
use serde::Deserialize;
use service::json::Time;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use service::{ApiError, Scope};
use std::cmp::Ordering;
use std::sync::Arc;
use wording::{Language, Wording};

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ListParams {
    /// Only the `open` incidents, which include the acknowledged ones, or only those that have `ended`.
    state: Option<StateFilter>,
    /// Only those that blame or affect this service.
    service: Option<String>,
    /// Only those that have all of these words in their id, services, headlines or notes.
    find: Option<String>,
    /// Only the incident with this id, in whatever environment it is.
    id: Option<String>,
    /// Only those that lasted into this time: RFC 3339, or `-7d`. By default the whole history.
    start: Option<String>,
    /// Only those that began before this time.
    end: Option<String>,
    /// Maximum number of incidents.
    #[schemars(with = "Option<usize>", range(min = 0, max = INCIDENTS_MAX), extend("default" = INCIDENTS_DEFAULT))]
    limit: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
enum StateFilter {
    Open,
    Ended,
}

/// What the list depends on besides its parameters.
#[derive(Debug, Clone)]
struct Viewer {
    tenant: TenantName,
    name: Option<String>,
    may_change: bool,
}

/// A method of [`Incidents`] that changes the state of one incident.
type Action = fn(&Incidents, &TenantName, &str, &Author) -> Result<(), ApiError>;

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/incidents", "Open incidents, and the history of ended ones")
        .named("analysis", "list_incidents")
        .description(
            "These are the incidents that receivers are told of. They are kept for 400 days, whatever the retention of \
             telemetry. `/api/v1/findings` also finds trouble in imported data, and trouble that is minor.",
        )
        .query::<ListParams>()
        .json::<IncidentList<LogRecord<'_>>>(200, "The incidents of the caller's tenant.")
        .errors(&[400, 404, 503]);
    routes.add(operation, list);

    let operation = Operation::post("/api/v1/incidents/acknowledge", "Acknowledges an open incident")
        .named("analysis", "acknowledge_incident")
        .description(
            "It no longer causes reminders to chats and webhooks. The acknowledgement ends if the incident gets worse.",
        );
    routes.add(as_change(operation.body::<IncidentChange>()), |state, book, access, request| {
        change(state, book, access, request, "acknowledged", Incidents::acknowledge)
    });

    let operation = Operation::post("/api/v1/incidents/unacknowledge", "Withdraws the acknowledgement of an incident")
        .named("analysis", "unacknowledge_incident");
    routes.add(as_change(operation.body::<IncidentChange>()), |state, book, access, request| {
        change(state, book, access, request, "unacknowledged", Incidents::unacknowledge)
    });

    let operation = Operation::post("/api/v1/incidents/close", "Closes an open incident")
        .named("analysis", "close_incident")
        .description(
            "Use this when a change is intended, such as a service that was shut down. Receivers get its resolution.",
        );
    routes.add(as_change(operation.body::<IncidentChange>()), |state, book, access, request| {
        change(state, book, access, request, "closed", Incidents::dismiss)
    });

    let operation =
        Operation::post("/api/v1/incidents/reopen", "Reopens an incident that was closed without a recovery")
            .named("analysis", "reopen_incident")
            .description("Receivers are notified again, and the incident stays open until its recovery is seen.");
    routes.add(as_change(operation.body::<IncidentChange>()), |state, book, access, request| {
        change(state, book, access, request, "reopened", Incidents::reopen)
    });

    let operation = Operation::post("/api/v1/incidents/note", "Adds a note to an incident, open or ended")
        .named("analysis", "add_incident_note");
    routes.add(as_change(operation.body::<NewIncidentNote>()), add_note);

    let operation = Operation::post("/api/v1/incidents/delete", "Deletes an ended incident from the history")
        .named("analysis", "delete_incident")
        .description("Use this when its messages or notes hold data that must not be kept.");
    routes.add(as_change(operation.body::<IncidentId>()).needs(Scope::Admin), delete);
}

fn as_change(operation: Operation) -> Operation {
    let operation = operation.json::<IncidentId>(200, "The change is durable.");
    operation.errors(&[400, 404, 413, 500, 503]).needs(Scope::Alerts)
}

async fn change(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
    done: &'static str,
    action: Action,
) -> Result<Json<IncidentId>, ApiError> {
    let IncidentChange { id, by } = state.read_change(&access, Scope::Alerts, request, "an incident id").await?;
    let author = Author::new(access.known_name(), by.as_deref(), state.clock.now())?;
    let incident = id.clone();
    state.change_on_disk(&access, move |tenant| action(&book.incidents, tenant, &incident, &author)).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), id, done, "incident changed");
    Ok(Json(IncidentId { id }))
}

async fn add_note(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<IncidentId>, ApiError> {
    let NewIncidentNote { id, text, by } = state.read_change(&access, Scope::Alerts, request, "a note").await?;
    let author = Author::new(access.known_name(), by.as_deref(), state.clock.now())?;
    let incident = id.clone();
    state.change_on_disk(&access, move |tenant| book.incidents.add_note(tenant, &incident, &text, &author)).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), id, "note added to an incident");
    Ok(Json(IncidentId { id }))
}

async fn delete(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<IncidentId>, ApiError> {
    let IncidentId { id } = state.read_change(&access, Scope::Admin, request, "an incident id").await?;
    let now = state.clock.now();
    let incident = id.clone();
    state.change_on_disk(&access, move |tenant| book.incidents.delete(tenant, &incident, now)).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), id, "incident deleted");
    Ok(Json(IncidentId { id }))
}

async fn list(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    params: Params<ListParams>,
) -> Result<BufferedResponse, ApiError> {
    let viewer = Viewer {
        tenant: access.tenant().clone(),
        name: access.known_name().map(str::to_owned),
        may_change: access.allows(Scope::Alerts),
    };
    state
        .run_query(&access, "incidents", (viewer, given(params)?), move |ctx, request| {
            let (viewer, params) = request;
            respond(ctx, &book, viewer, &params)
        })
        .await
}

fn respond(
    ctx: &QueryContext<'_>,
    book: &RuleRegistry,
    viewer: Viewer,
    params: &ListParams,
) -> Result<BufferedResponse, ApiError> {
    let limit = number("limit", params.limit.as_deref(), 0..=INCIDENTS_MAX, INCIDENTS_DEFAULT)?;
    let present = ctx.state.present(None)?;
    let range = if params.start.is_none() && params.end.is_none() {
        TimeRange::ALL
    } else {
        parse_range(None, params.start.as_deref(), params.end.as_deref(), present)?
    };
    let find = params.find.as_deref().unwrap_or_default().to_lowercase();
    let words: Vec<&str> = find.split_whitespace().collect();
    let mut records = book.incidents.records(&viewer.tenant, present.now);
    records.retain(|record| {
        is_selected(&record.incident, params, ctx.state.environment.as_ref())
            && overlaps(&record.incident, range)
            && has_words(record, &words)
    });
    records.sort_by(|left, right| compare(&left.incident, &right.incident));
    let silences = book.silences.in_effect();
    let listed = records.iter().take(limit).map(|record| render(record, book, &viewer.tenant, &silences));
    let problems: Vec<Wording> = book.incidents.damage().into_iter().map(ApiError::into_wording).collect();
    ctx.json(&IncidentList {
        incidents: listed.collect(),
        total: records.len(),
        open: records.iter().filter(|record| record.incident.closed.is_none()).count(),
        problems: Wording::in_english(&problems),
        problem_wordings: problems,
        caller: viewer.name.clone(),
        may_change: viewer.may_change,
    })
}

fn is_selected(incident: &TrackedIncident, params: &ListParams, environment: Option<&Environment>) -> bool {
    if let Some(id) = &params.id {
        return incident.id == *id;
    }
    let state = if incident.closed.is_none() { StateFilter::Open } else { StateFilter::Ended };
    let concerns =
        |service: &str| *incident.service == *service || incident.affects().iter().any(|other| **other == *service);
    params.state.is_none_or(|wanted| wanted == state)
        && params.service.as_deref().is_none_or(concerns)
        && incident.environment.as_ref().zip(environment).is_none_or(|(own, wanted)| own == wanted)
}

fn overlaps(incident: &TrackedIncident, range: TimeRange) -> bool {
    incident.since() < range.end && incident.until().is_none_or(|until| until >= range.start)
}

/// Whether an incident has all of these words, which are in lower case.
fn has_words(record: &IncidentRecord, words: &[&str]) -> bool {
    if words.is_empty() {
        return true;
    }
    let incident = &record.incident;
    let mut text = format!("{} {} {}", incident.id, incident.severity.name(), incident.affects().join(" "));
    for finding in &incident.findings {
        let headline = finding.wording();
        text += &format!(" {headline} {}", headline.text(Language::Korean));
    }
    for event in &record.events {
        text += &format!(" {} {}", event.by, event.text);
    }
    let text = text.to_lowercase();
    words.iter().all(|word| text.contains(word))
}

/// Puts open incidents first, by their urgency, and then the ended ones, the latest first.
fn compare(left: &TrackedIncident, right: &TrackedIncident) -> Ordering {
    let order = match (left.closed, right.closed) {
        (None, None) => left.cmp_urgency(right),
        (None, Some(_)) => Ordering::Less,
        (Some(_), None) => Ordering::Greater,
        (Some(_), Some(_)) => right.since().cmp(&left.since()),
    };
    order.then_with(|| left.id.cmp(&right.id))
}

fn render<'a>(
    record: &'a IncidentRecord,
    book: &RuleRegistry,
    tenant: &TenantName,
    silences: &SilenceSnapshot,
) -> api_types::incidents::TrackedIncident<AnyRecord<'a>> {
    let incident = &*record.incident;
    let acknowledged = record.acknowledgement();
    let state = match (incident.closed, incident.is_dismissed, acknowledged) {
        (None, _, None) => "open",
        (None, _, Some(_)) => "acknowledged",
        (Some(_), false, _) => "resolved",
        (Some(_), true, _) => "closed",
    };
    let labels = book.sent_labels(tenant, &incident_labels(incident).pop().unwrap_or_default());
    let silence = if incident.closed.is_none() { silences.silencing(tenant, &labels) } else { None };
    let mut faults = Vec::new();
    let mut patterns = Vec::new();
    for finding in &incident.findings {
        match finding {
            Finding::Fault(fault) => faults.push(findings::fault(fault)),
            Finding::Pattern(pattern) => patterns.push(findings::pattern(pattern)),
        }
    }
    let cause = incident.leading_finding();
    api_types::incidents::TrackedIncident {
        id: incident.id.clone(),
        state: state.to_owned(),
        severity: incident.severity.name().to_owned(),
        service: incident.service.to_string(),
        environment: incident.environment.as_ref().map(|environment| environment.0.clone()),
        title: cause.map(Finding::headline).unwrap_or_default(),
        finding: cause.map_or("", Finding::id).to_owned(),
        since: Time::new(incident.since()),
        until: incident.until().map(Time::new),
        affects: incident.affects(),
        recurrences: incident.recurrences,
        acknowledged: acknowledged.map(render_event),
        silence: silence.map(|silence| render_silence(silence, &incident.id, silences.now_ms)),
        labels: labels.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
        faults,
        patterns,
        events: record.events.iter().map(render_event).collect(),
    }
}

fn render_silence(silence: &Silence, incident: &str, now_ms: i64) -> IncidentSilence {
    let until_ms = silence.periods_after(now_ms).next().map_or(silence.ends_ms, |period| period.end);
    let matchers = silence.matchers.written();
    IncidentSilence {
        id: silence.id.clone(),
        until: Time::from_unix_ms(until_ms),
        is_own: matchers
            .iter()
            .any(|matcher| matcher.name == "incident" && matcher.is_equal && matcher.value == incident),
        by: silence.by.clone(),
        reason: silence.reason.clone(),
    }
}

fn render_event(event: &alerts::IncidentEvent) -> IncidentEvent {
    IncidentEvent {
        kind: event.kind.name().to_owned(),
        time: Time::new(event.time),
        by: event.by.clone(),
        text: event.text.clone(),
    }
}

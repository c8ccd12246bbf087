//! `/api/v1/silences`: lists, adds and ends the silences of the caller's tenant.

use alerts::{AlertReceivers, Matcher, NewSilence, Recurrence, RuleRegistry, Silence, SilenceSnapshot};
use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::silences::{AddedSilence, ShownSilence, SilenceId, SilenceList, SilencePeriod, SilenceSchedule};
use axum::Json;
use axum::extract::FromRef;
use axum::extract::{Request, State};
use basics::TenantName;
use service::ApiError;
use service::Scope;
use service::json::Time;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
    AlertReceivers: FromRef<S>,
{
    let operation = Operation::get("/api/v1/silences", "The active and scheduled silences of the caller's tenant")
        .named("alerts", "list_silences")
        .json::<SilenceList<ShownSilence<Matcher>>>(
            200,
            "Silences created here and in the Alertmanagers, ordered by the end of their next period.",
        )
        .errors(&[404, 500, 503]);
    routes.add(operation, list);

    let operation = Operation::post("/api/v1/silences/add", "Creates a silence")
        .named("alerts", "create_silence")
        .description("The silence is durable before the response is sent, and is then copied to each Alertmanager.")
        .body::<NewSilence>()
        .json::<AddedSilence>(200, "The silence is in effect, or scheduled.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), add);

    let operation = Operation::post("/api/v1/silences/end", "Ends a silence now")
        .named("alerts", "end_silence")
        .body::<SilenceId>()
        .json::<SilenceId>(200, "The silence has ended.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), end);
}

async fn list(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    State(receivers): State<AlertReceivers>,
    access: Access,
) -> Result<BufferedResponse, ApiError> {
    state
        .run_query(&access, "silences", access.tenant().clone(), move |ctx: &QueryContext<'_>, tenant: TenantName| {
            book.silences.damage().map_or(Ok(()), Err)?;
            let silences = shown(&receivers, &book, &book.silences.in_effect(), &tenant);
            ctx.json(&SilenceList { silences })
        })
        .await
}

async fn add(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<AddedSilence>, ApiError> {
    let new: NewSilence = state.read_change(&access, Scope::Alerts, request, "a silence").await?;
    let caller = access.known_name().map(str::to_owned);
    let now_ms = book.silences.now_ms();
    let (silence, alerts) = state
        .change_on_disk(&access, move |tenant: &TenantName| {
            let silence = new.checked(caller, now_ms)?;
            book.silences.add(tenant, silence.clone())?;
            let alerts = book.alert_labels(tenant).iter().filter(|labels| silence.matchers.matches(labels)).count();
            Ok((silence, alerts))
        })
        .await?;
    let period = next_period(&silence, now_ms).expect("a silence without a period is refused");
    let Silence { id, ends_ms, reason, by, .. } = silence;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), id, by, reason, "silence added");
    Ok(Json(AddedSilence { id, until: Time::from_unix_ms(ends_ms), period, alerts }))
}

async fn end(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<SilenceId>, ApiError> {
    let SilenceId { id } = state.read_change(&access, Scope::Alerts, request, "a silence id").await?;
    let id = state.change_on_disk(&access, move |tenant| book.silences.end(tenant, &id).map(|()| id)).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), id, "silence ended");
    Ok(Json(SilenceId { id }))
}

/// The silences that a tenant sees. Of those made in an Alertmanager it sees the ones that match one of its alerts or
/// name it, and the tenant of the rule files also sees all that could match one of its alerts.
pub(crate) fn shown(
    receivers: &AlertReceivers,
    book: &RuleRegistry,
    all: &SilenceSnapshot,
    tenant: &TenantName,
) -> Vec<ShownSilence<Matcher>> {
    let labels = book.alert_labels(tenant);
    let mut seen = BTreeSet::new();
    let mut listed = Vec::new();
    for (silence, made_in) in all.for_tenant(tenant) {
        let Some(period) = next_period(silence, all.now_ms) else { continue };
        // The members of a cluster list the same silences.
        if !seen.insert(&silence.id) {
            continue;
        }
        let alerts = labels.iter().filter(|labels| silence.matchers.matches(labels)).count();
        let is_seen = made_in.is_none() || alerts > 0 || silence.matchers.is_meant_for(tenant, book.has_files(tenant));
        if !is_seen {
            continue;
        }
        listed.push(ShownSilence {
            id: silence.id.clone(),
            matchers: silence.matchers.written(),
            since: Time::from_unix_ms(silence.starts_ms),
            until: Time::from_unix_ms(silence.ends_ms),
            repeat: silence.recurrence.as_ref().map(schedule),
            period,
            by: silence.by.clone(),
            reason: silence.reason.clone(),
            alerts,
            made_in: made_in.map(str::to_owned),
            missing_in: if made_in.is_none() { receivers.lacking(&silence.id) } else { Vec::new() },
        });
    }
    listed.sort_by_key(|silence| silence.period.end.timestamp());
    listed
}

/// The current period of a silence, or else its next one.
fn next_period(silence: &Silence, now_ms: i64) -> Option<SilencePeriod> {
    let period_ms = silence.periods_after(now_ms).next()?;
    Some(SilencePeriod {
        start: Time::from_unix_ms(period_ms.start),
        end: Time::from_unix_ms(period_ms.end),
        is_active: period_ms.start <= now_ms,
    })
}

fn schedule(recurrence: &Recurrence) -> SilenceSchedule {
    SilenceSchedule {
        days: recurrence.days().into_iter().map(str::to_owned).collect(),
        from: recurrence.start_time(),
        to: recurrence.end_time(),
        time_zone: recurrence.zone().to_string(),
    }
}

//! `/api/v1/alerts/receivers`, `retry` and `test`: the state of each receiver, resending what it refused, and testing it.

use alerts::{AlertReceiver, AlertReceivers, RuleRegistry, TestResult};
use api_core::access::Access;
use api_core::state::{QueryState, Routes};
use api_types::alerting::{AlertReceiverList, RetriedAlerts, TestResults};
use axum::Json;
use axum::extract::FromRef;
use axum::extract::{Request, State};
use http::StatusCode;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::Scope;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::sync::Arc;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TestRequest {
    /// The name of one receiver, or its first word, such as `chats[0]`. Without it, all receivers are tested.
    receiver: Option<String>,
}

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
    AlertReceivers: FromRef<S>,
{
    let operation =
        Operation::get("/api/v1/alerts/receivers", "Alertmanagers and webhooks, and the alerts they refused")
            .named("alerts", "list_alert_receivers")
            .description("Refused alerts are kept in memory for 30 days, up to 1 MiB per receiver.")
            .json::<AlertReceiverList<AlertReceiver>>(200, "All receivers.");
    routes.add(operation.needs(Scope::Admin), show);

    let operation = Operation::post("/api/v1/alerts/retry", "Retries refused alerts")
        .named("alerts", "retry_refused_alerts")
        .description(
            "Each alert is sent to the receiver that refused it. An alert that is refused again is kept, with the \
             new reason.",
        )
        .json::<RetriedAlerts>(202, "The requests are queued.");
    routes.add(operation.needs(Scope::Admin), retry);

    let operation = Operation::post("/api/v1/alerts/test", "Sends a test notification")
        .named("alerts", "send_test_notification")
        .description(
            "The alert `TestNotification` bypasses silences and `match`, and resolves by itself. A receiver can be \
             tested once in ten seconds.",
        )
        .body::<TestRequest>()
        .json::<TestResults<TestResult>>(200, "What each receiver responded, even if it refused the test.")
        .errors(&[400, 413, 429]);
    routes.add(operation.needs(Scope::Alerts), send_test);
}

async fn show(
    State(receivers): State<AlertReceivers>,
    access: Access,
) -> Result<Json<AlertReceiverList<AlertReceiver>>, ApiError> {
    access.require(Scope::Admin)?;
    Ok(Json(AlertReceiverList { receivers: receivers.states() }))
}

async fn retry(
    State(receivers): State<AlertReceivers>,
    access: Access,
) -> Result<(StatusCode, Json<RetriedAlerts>), ApiError> {
    access.require(Scope::Admin)?;
    Ok((StatusCode::ACCEPTED, Json(RetriedAlerts { retried: receivers.retry() })))
}

async fn send_test(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    State(receivers): State<AlertReceivers>,
    access: Access,
    request: Request,
) -> Result<Json<TestResults<TestResult>>, ApiError> {
    let TestRequest { receiver } = state.read_change(&access, Scope::Alerts, request, "a test request").await?;
    let alert = book.test_alert(access.tenant(), state.clock.now().as_millis());
    let mut results = receivers.send_test(receiver.as_deref(), alert).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), receiver, "test notification sent");
    // All tenants share the receivers, and a body may describe the operator's account.
    if !access.allows(Scope::Admin) {
        for result in &mut results {
            result.body = None;
        }
    }
    Ok(Json(TestResults { results }))
}

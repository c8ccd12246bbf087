//! `/api/v1/alerts/receivers` and `/api/v1/alerts/retry`: the state of each receiver, and resending what it refused.

use alerts::{AlertReceiver, AlertReceivers};
use api_core::access::Access;
use api_core::state::Routes;
use api_types::alerting::{AlertReceiverList, RetriedAlerts};
use axum::Json;
use axum::extract::FromRef;
use axum::extract::State;
use http::StatusCode;
use service::ApiError;
use service::Scope;
use service::openapi::Operation;

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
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

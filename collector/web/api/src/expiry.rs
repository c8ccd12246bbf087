//! `/api/v1/expiry`: shows the data whose expiry is held back, and confirms that it may be removed.

use api_core::access::Access;
use api_core::state::{QueryState, Routes};
use api_types::expiry::{HeldExpiry, HeldSignal};
use axum::Json;
use axum::extract::{FromRef, State};
use basics::ErrorClass;
use maintenance::{Expiry, HeldData, HoldReason};
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use service::{ApiError, Scope};
use std::sync::Arc;

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<Expiry>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/expiry", "Lists the data that is kept beyond its retention")
        .named("admin", "get_held_expiry")
        .description(
            "Expiry is held back after a jump of the clock, and for data far older than the default whose retention was never set.",
        )
        .needs(Scope::Admin)
        .json::<HeldExpiry>(200, "What a confirmation would remove, for all tenants.");
    routes.add(operation, show);
    let operation = Operation::post("/api/v1/expiry/confirm", "Removes the data that is kept beyond its retention")
        .named("admin", "confirm_expiry")
        .description("Accepts the clock and the retention as they are. This cannot be undone.")
        .needs(Scope::Admin)
        .json::<HeldExpiry>(200, "What is being removed.");
    routes.add(operation, confirm);
}

async fn show(State(expiry): State<Arc<Expiry>>, access: Access) -> Result<Json<HeldExpiry>, ApiError> {
    access.require(Scope::Admin)?;
    Ok(Json(response(&expiry.held())))
}

async fn confirm(
    State(state): State<QueryState>,
    State(expiry): State<Arc<Expiry>>,
    access: Access,
) -> Result<Json<HeldExpiry>, ApiError> {
    access.require(Scope::Admin)?;
    let confirmed = state.pool.threads().spawn(move || expiry.confirm()).await;
    let held = confirmed.map_err(|_| ApiError::new(ErrorClass::Internal, "the confirmation failed; this is a bug"))?;
    let removed: Vec<String> = held.iter().map(|held| held.data.to_string()).collect();
    tracing::info!(target: AUDIT_TARGET, caller = access.name(), removed = removed.join("; "), "expiry confirmed");
    Ok(Json(response(&held)))
}

fn response(held: &[HeldData]) -> HeldExpiry {
    HeldExpiry { held: held.iter().map(held_signal).collect() }
}

fn held_signal(held: &HeldData) -> HeldSignal {
    let reason = match held.reason {
        HoldReason::UnknownRetention => "unknown_retention",
        HoldReason::ClockJump(_) => "clock_jump",
    };
    HeldSignal {
        signal: held.data.signal.name().to_owned(),
        reason: reason.to_owned(),
        bytes: held.data.bytes,
        data: held.data.to_string(),
        message: held.to_string(),
        advice: held.reason.advice().to_owned(),
    }
}

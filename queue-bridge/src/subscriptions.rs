//! Shows, sets, seeks and deletes subscriptions.

use crate::access::Right;
use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::operations::{READ_ERRORS, Routes, WRITE_ERRORS, on_subscription};
use crate::subscription_json::{ChangesBody, PositionBody, SubscriptionBody};
use crate::target::Target;
use crate::{body, subscribing};
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, Request, State};
use axum::{Extension, Json};
use basics::ErrorClass;
use http::{Method, StatusCode};
use queue_backend::Capability;
use queue_engine::SubscriptionView;
use schemars::JsonSchema;
use serde::Deserialize;
use service::Caller;

pub(crate) fn declare(routes: &mut Routes) {
    let operation = on_subscription(Method::GET, "", "Get a subscription")
        .named("subscriptions", "get_subscription")
        .json::<SubscriptionBody>(200, "The subscription.");
    routes.add(operation.errors(READ_ERRORS), show);

    let operation = on_subscription(Method::PUT, "", "Create or update a subscription")
        .named("subscriptions", "put_subscription")
        .description("Creates the topic if needed. The first pull also creates both.")
        .body::<ChangesBody>()
        .body_is_optional()
        .body_example(r#"{"max_attempts": 3, "start": "earliest"}"#)
        .json::<SubscriptionBody>(200, "The subscription with its new settings.");
    routes.add(operation.errors(WRITE_ERRORS), set);

    let operation = on_subscription(Method::DELETE, "", "Delete a subscription")
        .named("subscriptions", "delete_subscription")
        .description("A subscription with dead letters is refused with 409, unless `dead_letters=delete` is given.")
        .query::<DeleteParams>()
        .empty(204, "Deleted.");
    routes.add(operation.errors(WRITE_ERRORS).errors(&[409]), delete);

    let operation = on_subscription(Method::POST, "/seek", "Seek a subscription to replay or skip messages")
        .named("subscriptions", "seek_subscription")
        .description("Dead letters are kept.")
        .body::<SeekBody>()
        .body_example(r#"{"to": "earliest"}"#)
        .json::<SubscriptionBody>(200, "The subscription at its new position.");
    routes.add(operation.errors(WRITE_ERRORS), seek);
}

/// `GET …/subscriptions/{subscription}`.
async fn show(State(state): State<ApiState>, target: Target) -> Result<Json<SubscriptionBody>, ApiError> {
    let view = state.backend.subscription(target.subscription()).await?;
    Ok(Json(SubscriptionBody::new(&view, state.backend.kind(), state.clock.now())))
}

/// `PUT …/subscriptions/{subscription}`.
async fn set(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    target: Target,
    request: Request,
) -> Result<Json<SubscriptionBody>, ApiError> {
    let whole = body::read(request.into_body(), &state.budget).await?;
    let mut changes: ChangesBody = body::json(&whole.bytes)?;
    let of = target.subscription();
    let limits_dead_letters = changes.limits_dead_letters();
    if limits_dead_letters {
        state.services.require(&caller, Right::Administer, of.topic, Some(of.subscription))?;
    }
    if changes.takes_over() {
        state.services.require_takeover(&caller)?;
    }
    changes.check(&state.portability, state.allows_private_webhooks)?;
    let start = changes.start.take().map(PositionBody::read).transpose()?;
    let start = subscribing::admit(&state, &caller, of, start).await?;
    state.backend.change_subscription(of, Box::new(|of| changes.apply(of)), start).await?;
    if limits_dead_letters {
        target.audit(&caller, None, "dead letter limits set");
    }
    show(State(state), target).await
}

/// What to do with the dead letters of a deleted subscription.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct DeleteParams {
    /// `delete` confirms that its dead letters are deleted too.
    dead_letters: Option<DeadLettersToo>,
    /// With a broker: keep its queue or group, and its dead letters, at the broker.
    forget: bool,
}

#[derive(Debug, Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum DeadLettersToo {
    Delete,
}

/// `DELETE …/subscriptions/{subscription}`.
async fn delete(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    target: Target,
    params: Result<Query<DeleteParams>, QueryRejection>,
) -> Result<StatusCode, ApiError> {
    let Query(params) = params.map_err(|error| ApiError::invalid(error.body_text()))?;
    if params.forget {
        state.portability.require(Capability::Forgetting)?;
        state.backend.forget_subscription(target.subscription()).await?;
        target.audit(&caller, None, "subscription forgotten");
        return Ok(StatusCode::NO_CONTENT);
    }
    let SubscriptionView { depth, dead, .. } = state.backend.subscription(target.subscription()).await?;
    if dead > 0 && params.dead_letters.is_none() {
        return Err(ApiError::new(
            ErrorClass::Invalid,
            "has_dead_letters",
            format!(
                "the subscription has dead letters ({dead}) that would be lost; redrive them first, or retry \
                 with ?dead_letters=delete"
            ),
        ));
    }
    state.backend.delete_subscription(target.subscription()).await?;
    target.audit(&caller, Some(depth + dead), "subscription deleted");
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SeekBody {
    to: PositionBody,
}

/// `POST …/seek`.
async fn seek(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    target: Target,
    request: Request,
) -> Result<Json<SubscriptionBody>, ApiError> {
    let whole = body::read(request.into_body(), &state.budget).await?;
    let position = body::json::<SeekBody>(&whole.bytes)?.to.read()?;
    state.portability.require_position(position)?;
    state.backend.seek(target.subscription(), position).await?;
    target.audit(&caller, None, "subscription moved");
    show(State(state), target).await
}

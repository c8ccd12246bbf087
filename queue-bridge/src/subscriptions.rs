//! Shows, sets, seeks and deletes subscriptions.

use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::body;
use crate::operations::{READ_ERRORS, Routes, WRITE_ERRORS, on_subscription};
use crate::subscription_json::{ChangesBody, PositionBody, SubscriptionBody};
use crate::target::Target;
use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, Request, State};
use basics::ErrorClass;
use http::{Method, StatusCode};
use queue_engine::TopicPosition;
use schemars::JsonSchema;
use serde::Deserialize;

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
    target: Target,
    request: Request,
) -> Result<Json<SubscriptionBody>, ApiError> {
    let whole = body::read(request.into_body(), &state.budget).await?;
    let mut changes: ChangesBody = body::json(&whole.bytes)?;
    if let Some(Some(webhook)) = &changes.push {
        webhook.check(state.allows_private_webhooks)?;
    }
    let start = changes.start.take().map_or(Ok(TopicPosition::Earliest), PositionBody::read)?;
    changes.check_support(state.backend.kind())?;
    state.backend.change_subscription(target.subscription(), Box::new(|of| changes.apply(of)), start).await?;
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
    target: Target,
    params: Result<Query<DeleteParams>, QueryRejection>,
) -> Result<StatusCode, ApiError> {
    let Query(params) = params.map_err(|error| ApiError::invalid(error.body_text()))?;
    if params.forget {
        state.backend.forget_subscription(target.subscription()).await?;
        return Ok(StatusCode::NO_CONTENT);
    }
    let dead = state.backend.subscription(target.subscription()).await?.dead;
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
    target: Target,
    request: Request,
) -> Result<Json<SubscriptionBody>, ApiError> {
    let whole = body::read(request.into_body(), &state.budget).await?;
    let index = body::json::<SeekBody>(&whole.bytes)?.to.read()?;
    state.backend.seek(target.subscription(), index).await?;
    show(State(state), target).await
}

//! Shows and purges the messages that a subscription has not settled.

use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::dead_letters::Changed;
use crate::limits::PAGE_BYTES_MAX;
use crate::message_json::{MessageBody, MessageFields};
use crate::operations::{READ_ERRORS, Routes, WRITE_ERRORS, on_subscription};
use crate::responses;
use crate::target::Target;
use crate::topics::PageParams;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::response::Response;
use axum::{Extension, Json};
use basics::ErrorClass;
use http::Method;
use queue_backend::Capability;
use queue_engine::{PageSize, UnsettledMessage};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::Caller;

/// The oldest messages that are neither settled nor dead letters.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Backlog<M = UnsettledBody> {
    /// The oldest first.
    pub messages: Vec<M>,
    /// Which messages this backend cannot show; absent if it shows all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limitation: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "UnsettledMessage")]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct UnsettledBody<M = MessageFields> {
    /// A consumer has leased it.
    pub is_in_flight: bool,
    /// Delivery attempts so far.
    pub attempts: u32,
    #[serde(flatten)]
    pub message: M,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PeekParams {
    /// Maximum number of messages: up to 1,000, and 100 by default.
    limit: Option<usize>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PurgeParams {
    /// Drop nothing if the subscription has more messages than this. The response is then 409 with the code `has_grown`.
    depth_max: Option<u64>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = on_subscription(Method::GET, "/messages", "List unsettled messages without leasing them")
        .named("messages", "peek_messages")
        .query::<PeekParams>()
        .json::<Backlog>(200, "The messages.");
    routes.add(operation.errors(READ_ERRORS), peek);

    let operation = on_subscription(Method::POST, "/purge", "Drop all unsettled messages of a subscription")
        .named("subscriptions", "purge_subscription")
        .description("Leases end. Dead letters and other subscriptions keep their messages.")
        .query::<PurgeParams>()
        .json::<Changed>(200, "The depth of the subscription just before.");
    routes.add(operation.errors(WRITE_ERRORS).errors(&[409]), purge);
}

/// `GET …/subscriptions/{subscription}/messages`.
async fn peek(
    State(state): State<ApiState>,
    target: Target,
    params: Result<Query<PeekParams>, QueryRejection>,
) -> Result<Response, ApiError> {
    let (_, limit) = PageParams::read(params.map(|Query(PeekParams { limit })| Query(PageParams { from: 0, limit })))?;
    let share = state.shares.for_tenant(&target.tenant);
    let _turn = share.page_turn().await;
    let found = state.backend.peek(target.subscription(), PageSize { messages: limit, bytes: PAGE_BYTES_MAX }).await?;
    let bytes = found.iter().map(|entry| entry.message.stored_len() as u64).sum();
    let messages = found.into_iter().map(|UnsettledMessage { message, is_leased, attempts }| UnsettledBody {
        is_in_flight: is_leased,
        attempts,
        message: MessageBody(message),
    });
    let limitation = Some(state.backend.kind().support(Capability::Peeking).note()).filter(|note| !note.is_empty());
    let backlog = Backlog { messages: messages.collect(), limitation: limitation.map(str::to_owned) };
    responses::json(&share.responses, bytes, backlog).await
}

/// `POST …/purge`.
async fn purge(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    target: Target,
    params: Result<Query<PurgeParams>, QueryRejection>,
) -> Result<Json<Changed>, ApiError> {
    let Query(PurgeParams { depth_max }) = params.map_err(|rejection| ApiError::invalid(rejection.body_text()))?;
    let of = target.subscription();
    let depth = state.backend.subscription(of).await?.depth;
    if let Some(depth_max) = depth_max.filter(|depth_max| depth > *depth_max) {
        let message =
            format!("nothing was purged, because the subscription has {depth} messages and `depth_max` is {depth_max}");
        return Err(ApiError::new(ErrorClass::Invalid, "has_grown", message));
    }
    state.backend.purge(of).await?;
    target.audit(&caller, Some(depth), "subscription purged");
    Ok(Json(Changed { count: usize::try_from(depth).unwrap_or(usize::MAX), ttl_removed: None }))
}

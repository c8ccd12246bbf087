//! Decides whether a subscription may be created, and where it starts. The rules are the same on every backend.

use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::target::readings;
use crate::topics;
use queue_backend::{BackendError, Capability};
use queue_engine::{SubscriptionRef, TopicPosition};
use service::Caller;

/// Creates a missing subscription for its first pull.
pub(crate) async fn ensure(state: &ApiState, caller: &Caller, of: SubscriptionRef<'_>) -> Result<(), ApiError> {
    let Err(BackendError::Queue(missing)) = state.backend.require_subscription(of) else { return Ok(()) };
    if !state.creates_on_use {
        return Err(BackendError::NotCreated(missing).into());
    }
    let start = Box::pin(admit(state, caller, of, None)).await?;
    Ok(state.backend.change_subscription(of, Box::new(|_| ()), start).await?)
}

/// Checks a subscription that may be new, and returns where it starts in that case.
pub(crate) async fn admit(
    state: &ApiState,
    caller: &Caller,
    of: SubscriptionRef<'_>,
    start: Option<TopicPosition>,
) -> Result<TopicPosition, ApiError> {
    if state.backend.require_subscription(of).is_ok() {
        return Ok(TopicPosition::Earliest);
    }
    state.portability.require_names(of)?;
    state.services.require_readings(caller, of)?;
    check_unambiguous(state, of)?;
    match start {
        None if state.portability.withholds_earlier_messages() && has_delivered(state, of).await? => {
            Ok(TopicPosition::Latest)
        }
        None => Ok(TopicPosition::Earliest),
        Some(TopicPosition::Earliest) => match state.portability.require(Capability::EarlierMessages) {
            Err(refusal) if has_delivered(state, of).await? => Err(refusal),
            Ok(()) | Err(_) => Ok(TopicPosition::Earliest),
        },
        Some(TopicPosition::Latest) => Ok(TopicPosition::Latest),
        Some(position @ (TopicPosition::Sequence(_) | TopicPosition::Time(_))) => {
            state.portability.require_position(position).map(|()| position)
        }
    }
}

/// Refuses `a.b` with `c` beside `a` with `b.c`. A broker knows both as `a.b.c`.
fn check_unambiguous(state: &ApiState, of: SubscriptionRef<'_>) -> Result<(), ApiError> {
    for (topic, subscription) in readings(of) {
        let other = SubscriptionRef { topic: &topic, subscription: &subscription, ..of };
        if state.backend.require_subscription(other).is_ok() {
            return Err(name_taken(other));
        }
    }
    Ok(())
}

/// The refusal of a subscription that a broker would confuse with `other`.
pub(crate) fn name_taken(other: SubscriptionRef<'_>) -> ApiError {
    let SubscriptionRef { topic, subscription, .. } = other;
    ApiError::invalid(format!(
        "the subscription {subscription} of the topic {topic} already has the name {topic}.{subscription}; choose another name"
    ))
}

/// Tells whether a topic is known to have had messages for its other subscriptions.
async fn has_delivered(state: &ApiState, of: SubscriptionRef<'_>) -> Result<bool, ApiError> {
    let view = match state.backend.topic(of.tenant, of.topic).await {
        Err(BackendError::Queue(_)) => return Ok(false),
        view => view?,
    };
    let was_published_to = view.counts.published > 0 || view.messages > 0 || view.next_sequence > 1;
    let topic = topics::response_bodies(state, vec![view]).await?.remove(0);
    Ok(topic.subscriptions.iter().any(|other| was_published_to || other.depth + other.dead_letters > 0))
}

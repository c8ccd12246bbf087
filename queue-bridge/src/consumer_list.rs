//! Lists the recent consumers of a subscription.

use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::consumers::ConsumerList;
use crate::operations::{READ_ERRORS, Routes, on_subscription};
use crate::target::Target;
use axum::Json;
use axum::extract::State;
use http::Method;

pub(crate) fn declare(routes: &mut Routes) {
    let operation = on_subscription(Method::GET, "/consumers", "List the consumers of a subscription")
        .named("subscriptions", "list_consumers")
        .json::<ConsumerList>(200, "The consumers.");
    routes.add(operation.errors(READ_ERRORS), list);
}

/// `GET …/consumers`.
async fn list(State(state): State<ApiState>, target: Target) -> Result<Json<ConsumerList>, ApiError> {
    state.backend.subscription(target.subscription()).await?;
    Ok(Json(ConsumerList { consumers: state.consumers.get(target.subscription(), state.clock.now()) }))
}

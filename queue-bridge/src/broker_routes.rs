//! The RabbitMQ routes for operators: listing them, and retrying refused messages.

use crate::api_error::ApiError;
use crate::body;
use crate::rabbitmq;
use crate::rabbitmq::status::RouteStatus;
use crate::routes::{ApiState, Routes, Tenant};
use axum::Json;
use axum::extract::{Request, State};
use basics::ErrorClass;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::Operation;

#[derive(Debug, Serialize, JsonSchema)]
struct RouteList {
    routes: Vec<RouteStatus>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/queue/routes", "Routes to and from RabbitMQ")
        .json::<RouteList>(200, "What each route moved, what was refused, and what it waits for.");
    routes.add(operation, list);

    let operation = Operation::post("/api/v1/queue/routes/retake", "Retries the parked messages of a RabbitMQ queue")
        .description("Answers 404 if no route reads this queue.")
        .body::<QueueBody>()
        .body_example(r#"{"queue": "orders"}"#)
        .json::<Retaken>(200, "They are offered to their topic again.");
    routes.add(operation.errors(&[400, 404, 413, 503]), retake);
}

/// `GET …/routes`.
async fn list(State(state): State<ApiState>, Tenant(tenant): Tenant) -> Json<RouteList> {
    Json(RouteList { routes: state.broker_routes.of(&tenant) })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct QueueBody {
    /// The RabbitMQ queue that the messages came from.
    queue: String,
}

/// How many messages were retried.
#[derive(Debug, Serialize, JsonSchema)]
struct Retaken {
    count: u64,
}

/// `POST …/routes/retake`.
async fn retake(
    State(state): State<ApiState>,
    Tenant(tenant): Tenant,
    request: Request,
) -> Result<Json<Retaken>, ApiError> {
    let whole = body::read(request.into_body(), &state.budget).await?;
    let QueueBody { queue } = body::json(&whole.bytes)?;
    if !state.broker_routes.reads(&tenant, &queue) {
        let message = format!("no queue {queue:?} of RabbitMQ is read into a topic; queue.rabbitmq.consume names them");
        return Err(ApiError::new(ErrorClass::NotFound, "route_not_found", message));
    }
    let count = rabbitmq::retake(&state, &queue).await?;
    Ok(Json(Retaken { count }))
}

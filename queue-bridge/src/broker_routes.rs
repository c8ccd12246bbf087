//! The RabbitMQ routes for operators: listing them, and retrying refused messages.

use crate::api_error::ApiError;
use crate::body;
use crate::routes::{ApiState, Routes, Tenant};
use axum::Json;
use axum::extract::{Request, State};
use basics::ErrorClass;
use queue_rabbitmq::routes::RouteStatus;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::Operation;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct RouteList<R = RouteStatus> {
    pub routes: Vec<R>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/queue/routes", "List imports and exports")
        .named("routes", "list_routes")
        .json::<RouteList>(200, "The status and message counts of each route.");
    routes.add(operation, list);

    let operation = Operation::post("/api/v1/queue/routes/retake", "Retry the parked messages of a RabbitMQ queue")
        .named("routes", "retake_parked_messages")
        .description("Returns 404 if no route reads this queue.")
        .body::<QueueBody>()
        .body_example(r#"{"queue": "orders"}"#)
        .json::<Retaken>(200, "The messages were offered to their topic again.");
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
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Retaken {
    pub count: u64,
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
        let message = format!("no route imports the RabbitMQ queue {queue:?}; see queue.rabbitmq.import");
        return Err(ApiError::new(ErrorClass::NotFound, "route_not_found", message));
    }
    let count = queue_rabbitmq::routes::retake(&state.broker_routes, &queue).await?;
    Ok(Json(Retaken { count }))
}

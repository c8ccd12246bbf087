//! The routes to RabbitMQ, for operators: listed, and told to try once more what could not be taken.

use crate::api_error::ApiError;
use crate::body;
use crate::rabbitmq;
use crate::rabbitmq::status::RouteStatus;
use crate::routes::{ApiState, Tenant};
use axum::Json;
use axum::extract::{Request, State};
use basics::ErrorClass;
use serde::{Deserialize, Serialize};

/// Routes.
#[derive(Debug, Serialize)]
pub(crate) struct Routes {
    routes: Vec<RouteStatus>,
}

/// `GET …/routes`.
pub(crate) async fn list(State(state): State<ApiState>, Tenant(tenant): Tenant) -> Json<Routes> {
    Json(Routes { routes: state.broker_routes.of(&tenant) })
}

/// Which queue of RabbitMQ.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct QueueBody {
    queue: String,
}

/// How many messages were handed over again.
#[derive(Debug, Serialize)]
pub(crate) struct Retaken {
    count: u64,
}

/// `POST …/routes/retake`.
pub(crate) async fn retake(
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

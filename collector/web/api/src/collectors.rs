//! `GET /api/v1/collectors`: the collectors whose data this process shows.

use api_core::access::Access;
use api_core::state::Routes;
use api_types::collectors::Collectors;
use axum::Json;
use axum::extract::{FromRef, State};
use service::openapi::Operation;
use std::sync::Arc;

/// The collectors of a ClickHouse, as this process knows them.
pub trait KnownCollectors: Send + Sync {
    /// All of them, by name.
    fn collectors(&self) -> Collectors;
}

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    Option<Arc<dyn KnownCollectors>>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/collectors", "The collectors that share the storage")
        .named("admin", "list_collectors")
        .json::<Collectors>(200, "The collectors, with their state.");
    routes.add(operation, show);
}

async fn show(State(known): State<Option<Arc<dyn KnownCollectors>>>, _access: Access) -> Json<Collectors> {
    Json(known.map_or(Collectors { collectors: Vec::new() }, |known| known.collectors()))
}

//! `POST /api/v1/collectors/adopt`: this collector takes over another one of its bucket for good.

use api_core::access::Access;
use api_core::state::Routes;
use api_types::collectors::Adoption;
use axum::Json;
use axum::body::Bytes;
use axum::extract::FromRef;
use axum::extract::State;
use basics::{ErrorClass, Timestamp};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::Scope;
use service::json::Time;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::pin::Pin;
use std::sync::Arc;

/// Adopts collectors.
pub trait Adopter: Send + Sync {
    /// Begins an adoption, which continues when its outcome is dropped.
    fn adopt(&self, name: &str, is_forced: bool) -> AdoptionOutcome;
}

/// An adoption, or the class and the message of its refusal.
pub type AdoptionOutcome = Pin<Box<dyn Future<Output = Result<AdoptedCollector, (ErrorClass, String)>> + Send>>;

/// What an adoption found.
#[derive(Debug, Clone, Copy)]
pub struct AdoptedCollector {
    /// Its parts.
    pub parts: u64,
    /// Its requests that were not sealed.
    pub requests: u64,
    /// What it acknowledged from this time on may be lost.
    pub lost_since: Option<Timestamp>,
    /// Its log objects that could not be read.
    pub lost_objects: u64,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AdoptParams {
    /// The name of the collector in the bucket.
    name: String,
    /// Adopts the collector even if it is running, has a longer retention, or has unpublished or unreadable data.
    #[serde(default)]
    force: bool,
}

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    Option<Arc<dyn Adopter>>: FromRef<S>,
{
    let operation = Operation::post("/api/v1/collectors/adopt", "Adopts a collector that has left")
        .named("admin", "adopt_collector")
        .description(
            "This collector then seals, expires and deletes the other one's data, also after restarts. A collector that has not \
             stopped cleanly is first watched for up to 15 seconds. `outrigger data adopt NAME --url URL` calls this.",
        )
        .needs(Scope::Admin)
        .body::<AdoptParams>()
        .json::<Adoption>(200, "The collector is adopted.")
        .errors(&[400, 404, 413, 503]);
    routes.add(operation, by_post);
}

async fn by_post(
    State(adopter): State<Option<Arc<dyn Adopter>>>,
    access: Access,
    body: Bytes,
) -> Result<Json<Adoption>, ApiError> {
    access.require(Scope::Admin)?;
    let Some(adopter) = adopter else {
        return Err(ApiError::new(
            ErrorClass::NotFound,
            "this process cannot adopt a collector because it does not publish to a bucket",
        ));
    };
    let AdoptParams { name, force } = serde_json::from_slice(&body).map_err(|error| {
        ApiError::new(ErrorClass::Invalid, format!("the body is not {{\"name\": \"NAME\"}}: {error}"))
    })?;
    let adopted = adopter.adopt(&name, force).await.map_err(|(class, message)| ApiError::new(class, message))?;
    tracing::info!(target: AUDIT_TARGET, caller = access.name(), collector = name.as_str(), force, "collector adopted");
    let AdoptedCollector { parts, requests, lost_since, lost_objects } = adopted;
    Ok(Json(Adoption { parts, requests, lost_since: lost_since.map(Time::of), lost_objects }))
}

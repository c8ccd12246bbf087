//! The API that shows operators the state of each destination, and resends refused requests.

mod schema;

pub use schema::operations;

use crate::ForwardRoute;
use crate::limits::SHOWN_MAX;
use basics::ErrorClass;
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use schema::{ForwardRouteStatus, ForwardStatus, KeptRequest, RetriedRequests};
use serde::Serialize;
use serde_json::json;
use service::{Body, ResponseBody, full};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The path of the API: `GET` lists all destinations, and `POST` to `/retry` below it resends refused requests.
pub const FORWARD_PATH: &str = "/api/v1/forward";

/// The API. It shows requests of all tenants, so callers need access to all of them.
#[derive(Clone, Default)]
pub struct ForwardApi {
    routes: Arc<[Arc<ForwardRoute>]>,
}

impl ForwardApi {
    /// The API for these routes.
    pub fn new(routes: impl IntoIterator<Item = Arc<ForwardRoute>>) -> ForwardApi {
        ForwardApi { routes: routes.into_iter().collect() }
    }

    /// Answers a request to a path that begins with [`FORWARD_PATH`].
    pub fn respond(&self, request: &Request<Body>) -> Response<ResponseBody> {
        let rest = request.uri().path().strip_prefix(FORWARD_PATH).unwrap_or_default();
        match (request.method(), rest) {
            (&Method::GET, "") => respond(
                StatusCode::OK,
                &ForwardStatus { routes: self.routes.iter().map(|route| shown(route)).collect() },
            ),
            (&Method::POST, "/retry") => self.retry(request.uri().query().unwrap_or_default()),
            _ => {
                let message = "use GET /api/v1/forward to list destinations, or POST /api/v1/forward/retry?destination=NAME to retry refused requests";
                error(StatusCode::NOT_FOUND, ErrorClass::NotFound, message)
            }
        }
    }

    fn retry(&self, query: &str) -> Response<ResponseBody> {
        let wanted = query.split('&').find_map(|pair| pair.strip_prefix("destination=")).unwrap_or_default();
        let chosen: Vec<_> = self.routes.iter().filter(|route| route.destination() == wanted).collect();
        if chosen.is_empty() {
            let mut known: Vec<_> = self.routes.iter().map(|route| route.destination()).collect();
            known.dedup();
            let message = match known.as_slice() {
                [] => "no destination is configured in collector.forward".to_owned(),
                known => format!("specify the destination: ?destination=NAME, one of {}", known.join(", ")),
            };
            return error(StatusCode::BAD_REQUEST, ErrorClass::Invalid, &message);
        }
        for route in &chosen {
            route.is_retry_wanted.store(true, Ordering::Release);
        }
        let requests: usize = chosen.iter().map(|route| route.kept().len()).sum();
        respond(StatusCode::ACCEPTED, &RetriedRequests { retried: requests })
    }
}

fn shown(route: &ForwardRoute) -> ForwardRouteStatus {
    let kept = route.kept();
    let stats = route.stats();
    // Newest first, since they show the current problem.
    let refused = kept.iter().rev().take(SHOWN_MAX).map(|kept| KeptRequest {
        position: kept.position,
        tenant: kept.tenant.clone(),
        time: kept.refused_at.to_string(),
        reason: kept.reason.clone(),
        bytes: kept.body_bytes,
    });
    ForwardRouteStatus {
        destination: route.destination().to_owned(),
        signal: route.signal().name(),
        waiting: stats.lag.load(Ordering::Relaxed),
        waiting_for: route.waiting_for().clone(),
        sent: stats.sent.load(Ordering::Relaxed),
        refused: stats.refused.load(Ordering::Relaxed),
        skipped: stats.skipped.load(Ordering::Relaxed),
        expired: stats.expired.load(Ordering::Relaxed),
        kept: kept.len(),
        kept_requests: refused.collect(),
    }
}

fn error(status: StatusCode, class: ErrorClass, message: &str) -> Response<ResponseBody> {
    respond(status, &json!(service::ApiError::new(class, message).into_body()))
}

fn respond(status: StatusCode, body: &impl Serialize) -> Response<ResponseBody> {
    let mut response = Response::new(full(json!(body).to_string()));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

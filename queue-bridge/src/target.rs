//! Extracts the tenant, the topic and the subscription that a request is for.

use crate::api_error::ApiError;
use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use basics::{ErrorClass, TenantName};
use http::{Method, Request};
use percent_encoding::percent_decode_str;
use queue_engine::{Name, SubscriptionRef};
use service::{Body, Caller};
use std::collections::HashMap;

/// The path of a topic, without its name.
pub(crate) const TOPICS: &str = "/api/v1/queue/topics/";
/// The path of a publish, below its topic.
pub(crate) const MESSAGES: &str = "/messages";

/// The tenant of a request, and the topic and subscription in its path.
#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) tenant: TenantName,
    pub(crate) topic: Name,
    subscription: Option<Name>,
}

impl Target {
    /// The target of a well-formed `POST …/messages`; `None` for any other request, which is left to the router.
    pub(crate) fn for_publish(request: &Request<Body>) -> Option<Target> {
        let path = (request.method() == Method::POST).then(|| request.uri().path())?;
        let topic =
            path.strip_prefix(TOPICS)?.strip_suffix(MESSAGES).filter(|name| !name.contains('/'))?.parse().ok()?;
        Some(Target { tenant: request.extensions().get::<Caller>()?.tenant.clone(), topic, subscription: None })
    }

    /// The target of a request below a subscription with valid names; `None` for any other.
    pub(crate) fn for_subscription(request: &Request<Body>) -> Option<Target> {
        let mut segments = request.uri().path().strip_prefix(TOPICS)?.split('/');
        let topic = parse_segment(segments.next()?)?;
        segments.next().filter(|segment| *segment == "subscriptions")?;
        let subscription = Some(parse_segment(segments.next()?)?);
        Some(Target { tenant: request.extensions().get::<Caller>()?.tenant.clone(), topic, subscription })
    }

    /// The subscription that the path names.
    pub(crate) fn subscription(&self) -> SubscriptionRef<'_> {
        // Routes without one in their path do not use it.
        let subscription = self.subscription.as_ref().unwrap_or(&self.topic);
        SubscriptionRef { tenant: &self.tenant, topic: &self.topic, subscription }
    }
}

/// Parses a percent-encoded path segment as a name.
fn parse_segment(segment: &str) -> Option<Name> {
    percent_decode_str(segment).decode_utf8().ok()?.parse().ok()
}

impl<S: Send + Sync> FromRequestParts<S> for Target {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Target, ApiError> {
        let tenant = request_tenant(parts)?;
        let Path(names) = Path::<HashMap<String, String>>::from_request_parts(parts, state)
            .await
            .map_err(|error| ApiError::invalid(error.body_text()))?;
        let name = |key: &str| names.get(key).map(|text| text.parse::<Name>()).transpose();
        let topic = name("topic")?.ok_or_else(|| ApiError::invalid("the path is missing a topic"))?;
        Ok(Target { tenant, topic, subscription: name("subscription")? })
    }
}

/// The tenant of a request.
pub(crate) struct Tenant(pub(crate) TenantName);

impl<S: Send + Sync> FromRequestParts<S> for Tenant {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Tenant, ApiError> {
        request_tenant(parts).map(Tenant)
    }
}

/// Refuses a request that carries no caller.
fn request_tenant(parts: &Parts) -> Result<TenantName, ApiError> {
    let caller = parts.extensions.get::<Caller>();
    caller
        .map(|caller| caller.tenant.clone())
        .ok_or_else(|| ApiError::new(ErrorClass::Forbidden, "forbidden", "authentication is required"))
}

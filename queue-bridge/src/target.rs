//! Extracts the tenant, the topic and the subscription that a request is for.

use crate::api_error::ApiError;
use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use basics::{ErrorClass, TenantName};
use http::{Method, Request};
use percent_encoding::percent_decode_str;
use queue_engine::{Name, SubscriptionRef};
use service::telemetry::AUDIT_TARGET;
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

    /// Writes an audit record for a change that can cost messages. `count` is their number, where that is known.
    pub(crate) fn audit(&self, caller: &Caller, count: Option<u64>, action: &str) {
        let tenant = self.tenant.as_str();
        let topic = self.topic.as_str();
        let subscription = self.subscription.as_ref().map(Name::as_str);
        tracing::info!(target: AUDIT_TARGET, tenant, caller = &*caller.name, topic, subscription, depth = count, "{action}");
    }

    /// The subscription that the path names.
    pub(crate) fn subscription(&self) -> SubscriptionRef<'_> {
        // Routes without one in their path do not use it.
        let subscription = self.subscription.as_ref().unwrap_or(&self.topic);
        SubscriptionRef { tenant: &self.tenant, topic: &self.topic, subscription }
    }
}

/// Parses a percent-encoded path segment as a name.
pub(crate) fn parse_segment(segment: &str) -> Option<Name> {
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

/// Refuses a request that carries no caller.
fn request_tenant(parts: &Parts) -> Result<TenantName, ApiError> {
    let caller = parts.extensions.get::<Caller>();
    caller
        .map(|caller| caller.tenant.clone())
        .ok_or_else(|| ApiError::new(ErrorClass::Forbidden, "forbidden", "authentication is required"))
}

/// Lists the other topics and subscriptions that a broker knows by the same name: `a.b` with `c` for `a` with `b.c`.
pub(crate) fn readings(of: SubscriptionRef<'_>) -> impl Iterator<Item = (Name, Name)> {
    let joined = format!("{}.{}", of.topic, of.subscription);
    let mut readings: Vec<(Name, Name)> = Vec::new();
    for (index, _) in joined.match_indices('.').filter(|(index, _)| *index != of.topic.as_str().len()) {
        readings.extend(joined[..index].parse().ok().zip(joined[index + 1..].parse().ok()));
    }
    readings.into_iter()
}

//! A subscription's webhook settings, stored as JSON in the subscription's note.

use crate::api_error::ApiError;
use crate::webhook_address::{REFUSED, is_allowed};
use http::{HeaderValue, Uri};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::http_client::{check_path, normalised};
use std::net::IpAddr;
use std::time::Duration;

/// Most requests of one subscription at once.
const CONCURRENCY_MAX: usize = 100;
/// Longest time for a response.
const TIMEOUT_MAX: Duration = Duration::from_secs(600);

/// Pushes messages to a webhook as CloudEvents. 2xx acknowledges a message, 415 makes it a dead letter, and any other status is a
/// failed attempt. An endpoint that is unreachable, or fails every message, uses no attempts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Webhook {
    /// Where messages are posted. Addresses in private networks need `queue.webhooks.allow_private`.
    pub(crate) url: String,
    #[serde(default, deserialize_with = "crate::body::or_default")]
    pub(crate) format: WebhookFormat,
    /// Maximum number of concurrent requests.
    #[schemars(range(min = 1, max = CONCURRENCY_MAX))]
    #[serde(default = "default_concurrency")]
    pub(crate) concurrency: usize,
    /// How long to wait for a response.
    #[serde(default = "default_timeout_ms")]
    pub(crate) timeout_ms: u64,
    /// Sent as the header `authorization`, and never shown. It is kept as long as `url` stays the same.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) authorization: Option<String>,
}

/// The format of the CloudEvents that are sent.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum WebhookFormat {
    /// Attributes as `ce-…` headers, and the payload as it was published.
    #[default]
    Binary,
    /// One JSON object.
    Structured,
}

fn default_concurrency() -> usize {
    10
}

fn default_timeout_ms() -> u64 {
    30_000
}

impl Webhook {
    /// Fails unless a valid request can be built from these settings.
    pub(crate) fn check(&self, allow_private: bool) -> Result<(), ApiError> {
        let uri: Option<Uri> = self.url.parse().ok();
        let uri = uri
            .filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")) && normalised(uri).is_some())
            .ok_or_else(|| ApiError::invalid("push.url must start with http:// or https://"))?;
        check_path(&uri).map_err(|error| ApiError::invalid(format!("push.url: {error}")))?;
        if !may_lead_to(&uri, allow_private) {
            return Err(ApiError::invalid(REFUSED));
        }
        if !(1..=CONCURRENCY_MAX).contains(&self.concurrency) {
            return Err(ApiError::invalid(format!("push.concurrency must be an integer from 1 to {CONCURRENCY_MAX}")));
        }
        if self.timeout_ms == 0 || self.timeout() > TIMEOUT_MAX {
            return Err(ApiError::invalid("push.timeout_ms must be between 1 and 600000"));
        }
        if self.authorization.as_ref().is_none_or(|text| HeaderValue::from_str(text).is_ok()) {
            return Ok(());
        }
        Err(ApiError::invalid("push.authorization is not a valid header value"))
    }

    pub(crate) fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms)
    }

    /// Replaces an earlier webhook. The credential is kept, so other settings can be changed without knowing it, but
    /// never for a different URL.
    pub(crate) fn in_place_of(mut self, before: Option<Webhook>) -> Webhook {
        let known = before.filter(|before| before.url == self.url).and_then(|before| before.authorization);
        self.authorization = self.authorization.or(known);
        self
    }

    /// The text that is kept with the subscription.
    pub(crate) fn to_note(&self) -> String {
        serde_json::to_string(self).expect("texts and numbers can be written as JSON")
    }

    /// The webhook of a subscription; `None` when it has none.
    pub(crate) fn from_note(note: &str) -> Option<Webhook> {
        serde_json::from_str(note).ok()
    }

    /// These settings without the credential.
    pub(crate) fn shown(self) -> Webhook {
        Webhook { authorization: None, ..self }
    }
}

/// Tells whether a URL is allowed, judging by its text. Host names are checked when resolved; IP addresses are never
/// resolved, so they are checked here.
pub(crate) fn may_lead_to(uri: &Uri, allow_private: bool) -> bool {
    let Some(url) = normalised(uri) else { return false };
    let host = url.host_str().unwrap_or_default();
    let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    host.parse::<IpAddr>().map_or(true, |ip| is_allowed(ip, allow_private))
}

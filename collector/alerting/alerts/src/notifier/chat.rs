//! Chat receivers, and the body of their messages.

use super::formats::ChatFormat;
use super::route::Route;
use crate::locale::Locale;
use rules::{Alert, AlertState, Notification, Template};
use service::secret::Secret;

/// Alerts that a template gets. If its result is too long, it gets fewer.
const TEMPLATE_ALERTS_MAX: usize = 100;

/// A chat, or another receiver whose body is a template.
#[derive(Debug, Clone)]
pub struct Chat {
    /// Its path or query is a key.
    pub url: Secret<String>,
    /// How a message is written.
    pub body: ChatBody,
    /// Which alerts it gets. The formats expect groups of one name.
    pub route: Route,
}

/// How the body of a message is made.
#[derive(Debug, Clone)]
pub enum ChatBody {
    /// In the form that a chat expects.
    Ready {
        /// Which chat.
        format: ChatFormat,
        /// The chat that a Telegram bot writes to; else empty.
        chat_id: String,
        /// The language of its fixed words, and the zone of its times.
        locale: Locale,
    },
    /// By the operator's template.
    Template {
        /// Of the whole body.
        template: Template,
        /// The header `Content-Type`.
        content_type: String,
    },
}

impl ChatBody {
    /// Its `format` as in the configuration, or `template`.
    pub(super) fn name(&self) -> String {
        match self {
            ChatBody::Ready { format, .. } => serde_json::json!(format).as_str().unwrap_or_default().to_owned(),
            ChatBody::Template { .. } => "template".to_owned(),
        }
    }

    /// The headers of a message.
    pub(super) fn headers(&self) -> Vec<(&'static str, &str)> {
        match self {
            ChatBody::Template { content_type, .. } => vec![("content-type", content_type)],
            ChatBody::Ready { format: ChatFormat::Jandi, .. } => {
                vec![("content-type", "application/json"), ("accept", "application/vnd.tosslab.jandi-v2+json")]
            }
            ChatBody::Ready { .. } => vec![("content-type", "application/json")],
        }
    }

    /// The message about alerts of one name. Those that changed last come first, since a long message is cut.
    ///
    /// # Errors
    /// A template that fails, or whose result is not the JSON that it should be.
    pub(super) fn render(&self, alerts: &[Alert], external_url: &str) -> Result<String, String> {
        let mut alerts = without_superseded(alerts);
        // Of the alerts that changed together, a message lists only the first few.
        alerts.sort_by_cached_key(|alert| {
            let environment = alert.labels.get("environment");
            let is_elsewhere = !environment.is_empty() && !model::Environment::is_production(environment);
            (alert.labels.get(rules::OVERFLOW).is_empty(), is_elsewhere, alert.labels.get("severity") != "critical")
        });
        alerts.sort_by_key(|alert| {
            std::cmp::Reverse(if let AlertState::Resolved { at_ms } = alert.state {
                Some(at_ms)
            } else {
                alert.fired_ms
            })
        });
        // An escalation has the start of its incident, so it may be the news however old it looks.
        if let Some((_, older)) = alerts.split_first_mut() {
            older.sort_by_key(|alert| escalation(alert) == 0);
        }
        let (template, is_json) = match self {
            ChatBody::Ready { format, chat_id, locale } => {
                return Ok(format.body(&alerts, external_url, chat_id, *locale).to_string());
            }
            ChatBody::Template { template, content_type } => (template, content_type.contains("json")),
        };
        let shown = alerts.len().min(TEMPLATE_ALERTS_MAX);
        let mut notification = Notification { alerts: &alerts, shown, external_url, is_json };
        let body = loop {
            match notification.expand(template) {
                Ok(body) => break body,
                Err(_) if notification.shown > 1 => notification.shown /= 2,
                Err(reason) => return Err(format!("the body template failed: {reason}")),
            }
        };
        match is_json.then(|| serde_json::from_str::<serde::de::IgnoredAny>(&body)) {
            Some(Err(error)) => Err(format!("the body template produced invalid JSON: {error}")),
            Some(Ok(_)) | None => Ok(body),
        }
    }
}

/// Keeps one alert of each incident: its latest escalation. The earlier ones have the same text.
fn without_superseded(alerts: &[Alert]) -> Vec<Alert> {
    let escalated: Vec<&Alert> = alerts.iter().filter(|alert| escalation(alert) > 0).collect();
    let latest = alerts.iter().filter(|alert| !escalated.iter().any(|later| supersedes(later, alert)));
    latest.cloned().collect()
}

fn supersedes(later: &Alert, alert: &Alert) -> bool {
    later.labels.get("incident") == alert.labels.get("incident")
        && later.fired_ms == alert.fired_ms
        && escalation(later) > escalation(alert)
}

/// How often the alert's incident was sent before; 0 for the alert of a rule.
fn escalation(alert: &Alert) -> u32 {
    if alert.labels.get("incident").is_empty() { 0 } else { alert.labels.get("escalation").parse().unwrap_or(0) }
}

#[cfg(test)]
mod tests;

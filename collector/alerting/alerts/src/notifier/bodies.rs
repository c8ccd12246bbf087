//! The bodies of messages to Alertmanagers and webhooks.

use super::route::Route;
use rules::{Alert, AlertState};
use serde_json::{Value, json};
use service::json::{Labels, Time, labels_from_pairs};
use std::time::Duration;

/// Builds the body for version 2 of Alertmanager's API.
pub(super) fn for_alertmanager(alerts: &[Alert], timeout: Duration, external_url: &str) -> Value {
    let timeout_ms = basics::millis(timeout);
    alerts.iter().map(|alert| render_posted_alert(timeout_ms, external_url, alert)).collect()
}

/// Renders an alert for Alertmanager. An active alert expires `timeout_ms` after it was sent.
fn render_posted_alert(timeout_ms: i64, external_url: &str, alert: &Alert) -> Value {
    let last_ms = match alert.state {
        AlertState::Resolved { at_ms } => at_ms,
        AlertState::Pending | AlertState::Firing => alert.sent_ms().saturating_add(timeout_ms),
    };
    let mut posted = json!({
        "labels": labels_from_pairs(alert.labels.iter()), "annotations": labels_from_pairs(alert.annotations.iter()),
        "startsAt": Time::from_unix_ms(alert.fired_ms.unwrap_or(alert.active_ms)), "endsAt": Time::from_unix_ms(last_ms),
    });
    // Alertmanager refuses an alert whose address is not a URL.
    let url = alert.url(external_url);
    if url.starts_with("http://") || url.starts_with("https://") {
        posted["generatorURL"] = url.into();
    }
    posted
}

/// Builds the body that Alertmanager itself sends to a webhook, version 4, for the alerts of one group.
pub(super) fn for_webhook(alerts: &[Alert], route: &Route, external_url: &str) -> Value {
    let is_firing = alerts.iter().any(|alert| alert.state == AlertState::Firing);
    let group = alerts.first().map(|alert| route.group(&alert.labels)).unwrap_or_default();
    let group = labels_from_pairs(group.iter());
    let key: Vec<String> = group.iter().map(|(label, value)| format!("{label}={value:?}")).collect();
    json!({
        "version": "4", "groupKey": format!("{{}}:{{{}}}", key.join(", ")), "truncatedAlerts": 0, "status": if is_firing { "firing" } else { "resolved" },
        "receiver": "outrigger", "groupLabels": group, "externalURL": external_url,
        "commonLabels": common_pairs(alerts, |alert| labels_from_pairs(alert.labels.iter())),
        "commonAnnotations": common_pairs(alerts, |alert| labels_from_pairs(alert.annotations.iter())),
        "alerts": alerts.iter().map(|alert| render_webhook_alert(external_url, alert)).collect::<Vec<_>>(),
    })
}

/// Returns the pairs that all alerts share.
fn common_pairs(alerts: &[Alert], pairs_of: fn(&Alert) -> Labels<'_>) -> Labels<'_> {
    let shared = alerts.iter().map(pairs_of).reduce(|mut shared, pairs| {
        shared.retain(|name, value| pairs.get(name) == Some(value));
        shared
    });
    shared.unwrap_or_default()
}

/// Renders one element of a webhook's `alerts`.
fn render_webhook_alert(external_url: &str, alert: &Alert) -> Value {
    let (status, end) = match alert.state {
        AlertState::Resolved { at_ms } => ("resolved", json!(Time::from_unix_ms(at_ms))),
        AlertState::Pending | AlertState::Firing => ("firing", json!("0001-01-01T00:00:00Z")),
    };
    json!({
        "status": status, "labels": labels_from_pairs(alert.labels.iter()), "annotations": labels_from_pairs(alert.annotations.iter()),
        "startsAt": Time::from_unix_ms(alert.fired_ms.unwrap_or(alert.active_ms)), "endsAt": end,
        "generatorURL": alert.url(external_url), "fingerprint": format!("{:016x}", alert.fingerprint()),
    })
}

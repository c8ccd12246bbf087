//! Chat receivers: which alerts they get, and the body of a message.
//!
//! Always true: a chat hears of an alert when it fires, when it ends, and after each `repeat_interval` in between. What
//! it has heard is kept in memory, so it hears it once more after a restart.

use super::AlertBatch;
use super::formats::ChatFormat;
use crate::silences::millis;
use model::LabelSet;
use rules::{Alert, AlertState, Notification, Template};
use service::secret::Secret;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Alerts that a template gets. If its result is too long, it gets fewer.
const TEMPLATE_ALERTS_MAX: usize = 100;
/// Alerts that are remembered for each chat. It hears of further ones each time that they are resent.
const HEARD_MAX: usize = 100_000;

/// A chat, or another receiver whose body is a template.
#[derive(Debug, Clone)]
pub struct Chat {
    /// Its path or query is a key.
    pub url: Secret<String>,
    /// How a message is written.
    pub body: ChatBody,
    /// It gets only alerts that have these labels.
    pub labels: LabelSet,
    /// After this time it is reminded of an alert that still fires.
    pub repeat_interval: Duration,
    /// Whether it is told about the end of an alert.
    pub send_resolved: bool,
}

impl Chat {
    pub(super) fn takes(&self, labels: &LabelSet) -> bool {
        self.labels.iter().all(|(name, value)| labels.get(name) == &**value)
    }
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
    },
    /// By the operator's template.
    Template {
        /// Of the whole body.
        template: Template,
        /// The header `Content-Type`.
        content_type: String,
    },
}

/// What a chat has been told, or is about to be.
#[derive(Default)]
pub(super) struct Notified(BTreeMap<AlertKey, NotifiedAlert>);

/// The labels of an alert, and when it fired. Two rules may have alerts with the same labels at once.
type AlertKey = (LabelSet, Option<i64>);

struct NotifiedAlert {
    state: AlertState,
    sent_ms: i64,
    /// Unless the rules resend it before.
    forget_ms: i64,
}

impl Notified {
    /// The alerts that are news to this chat, and the firing ones of the same names.
    pub(super) fn select<'a>(&mut self, chat: &Chat, news: &'a AlertBatch) -> Vec<&'a Alert> {
        let now_ms = news.alerts.iter().map(Alert::sent_ms).max().unwrap_or(i64::MIN);
        self.0.retain(|_, notified| notified.forget_ms > now_ms);
        let is_wanted =
            |alert: &&Alert| chat.takes(&alert.labels) && (chat.send_resolved || alert.state == AlertState::Firing);
        let wanted = || news.alerts.iter().filter(is_wanted);
        wanted().for_each(|alert| self.prolong(alert, news));
        let is_new = |alert: &Alert| match self.0.get(&key_of(alert)) {
            Some(notified) if notified.state == alert.state => {
                alert.state == AlertState::Firing && now_ms - notified.sent_ms >= millis(chat.repeat_interval)
            }
            Some(_) | None => true,
        };
        let name_of = |alert: &'a Alert| alert.labels.get("alertname");
        let names: BTreeSet<&str> = wanted().filter(|alert| is_new(alert)).map(name_of).collect();
        let goes_along = |alert: &'a Alert| alert.state == AlertState::Firing && names.contains(name_of(alert));
        wanted().filter(|alert| is_new(alert) || goes_along(alert)).collect()
    }

    /// Keeps remembering an alert that the rules have resent.
    pub(super) fn prolong(&mut self, alert: &Alert, news: &AlertBatch) {
        self.0.entry(key_of(alert)).and_modify(|notified| notified.forget_ms = forget_ms(alert, news));
    }

    /// Notes that an alert was taken from the queue without being sent.
    pub(super) fn forget(&mut self, alert: &Alert) {
        self.0.remove(&key_of(alert));
    }

    /// Notes that an alert was queued.
    pub(super) fn note(&mut self, alert: &Alert, news: &AlertBatch) {
        if self.0.len() < HEARD_MAX || self.0.contains_key(&key_of(alert)) {
            let (state, sent_ms) = (alert.state, alert.sent_ms());
            self.0.insert(key_of(alert), NotifiedAlert { state, sent_ms, forget_ms: forget_ms(alert, news) });
        }
    }
}

fn key_of(alert: &Alert) -> AlertKey {
    (alert.labels.clone(), alert.fired_ms)
}

/// Rules resend an alert several times within its validity period. The hour allows for a slow evaluation.
fn forget_ms(alert: &Alert, news: &AlertBatch) -> i64 {
    alert.sent_ms().saturating_add(millis(news.validity + Duration::from_secs(3_600)))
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
    pub(super) fn of(&self, alerts: &[Alert], external_url: &str) -> Result<String, String> {
        let mut alerts = alerts.to_vec();
        alerts.sort_by_key(|alert| {
            std::cmp::Reverse(if let AlertState::Resolved { at_ms } = alert.state {
                Some(at_ms)
            } else {
                alert.fired_ms
            })
        });
        let (template, is_json) = match self {
            ChatBody::Ready { format, chat_id } => return Ok(format.body(&alerts, external_url, chat_id).to_string()),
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

#[cfg(test)]
mod tests;

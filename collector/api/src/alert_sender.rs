//! Sends alerts to Alertmanagers and webhooks.
//!
//! Always true:
//! - each receiver has its own list of unsent alerts, so a slow or unreachable receiver delays no other;
//! - the newest state of an alert is sent, including its resolution, however long the receiver was unreachable;
//! - a receiver that permanently refuses one alert still gets the others. That alert is kept ([`refused`]).
//!
//! The lists are in memory. After a restart, the rules send their firing and recently resolved alerts again.

pub(crate) mod refused;

use crate::json::{Labels, Time, labels_of, text_pairs};
use basics::error_chain;
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{Request, StatusCode};
use http_body_util::{BodyExt, Full};
use model::LabelSet;
use refused::Refused;
use rules::{Alert, AlertState};
use serde_json::{Value, json};
use service::Shutdown;
use service::http_client::HttpClient;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;

/// Longest wait for an answer.
const DEADLINE: Duration = Duration::from_secs(10);
/// The first and the longest pause before a failed delivery is retried.
const PAUSE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
/// Bytes of a response that are kept as the reason for a refusal.
const REASON_BYTES_MAX: usize = 300;
/// Alerts in one message.
const MESSAGE_ALERTS_MAX: usize = 500;
/// Unsent alerts per receiver. Beyond this new ones are dropped and counted; those that still fire return a minute
/// later.
const UNSENT_MAX: usize = 10_000;
/// How long sending may continue at shutdown. Alerts that still fire are sent again after the next start.
const STOP_GRACE: Duration = Duration::from_millis(500);

/// Alerts to be sent.
#[derive(Debug)]
pub struct AlertNews {
    /// Firing or resolved.
    pub alerts: Vec<Alert>,
    /// How long a firing alert stays valid without an update.
    pub patience: Duration,
    /// The address at which people reach this collector; may be empty.
    pub external_url: String,
}

/// The task that sends alerts.
pub struct AlertSender {
    receivers: Vec<Arc<Receiver>>,
    news: mpsc::Receiver<AlertNews>,
}

/// The receivers, for the API and for metrics. Clones share them.
#[derive(Clone, Default)]
pub struct AlertReceivers(Vec<Arc<Receiver>>);

/// Figures of one receiver, in alerts.
#[derive(Debug, Clone, Copy, Default)]
pub struct AlertCounts {
    /// Accepted since the start.
    pub sent: u64,
    /// Refused permanently.
    pub refused: u64,
    /// Not queued, because too many were waiting.
    pub dropped: u64,
    /// Refused, and later removed at the retention limits.
    pub expired: u64,
    /// Currently waiting to be sent.
    pub waiting: u64,
    /// Refused and currently kept.
    pub kept: u64,
}

impl AlertReceivers {
    /// The name and the figures of each.
    pub fn counts(&self) -> impl Iterator<Item = (&str, AlertCounts)> {
        self.0.iter().map(|receiver| (receiver.name.as_str(), receiver.unsent().counts()))
    }
}

struct Receiver {
    name: String,
    url: String,
    is_webhook: bool,
    client: HttpClient,
    unsent: Mutex<UnsentAlerts>,
    /// Signals new alerts, or that no more will come.
    changed: Notify,
}

/// The alerts that a receiver has not accepted yet.
#[derive(Default)]
struct UnsentAlerts {
    alerts: BTreeMap<LabelSet, Alert>,
    /// How long a firing alert stays valid at the receiver.
    patience: Duration,
    external_url: String,
    /// The name of the alerts in the last message to a webhook. Names take turns, so one that fails delays no other.
    last_name: String,
    /// No more rules are evaluated.
    is_last: bool,
    refused: Refused,
    counts: AlertCounts,
}

impl UnsentAlerts {
    fn expire(&mut self) {
        self.counts.expired += self.refused.expire(Instant::now());
    }

    fn counts(&mut self) -> AlertCounts {
        self.expire();
        AlertCounts { waiting: self.alerts.len() as u64, kept: self.refused.count() as u64, ..self.counts }
    }

    /// Queues alerts, replacing older states of the same ones. Returns how many were dropped.
    fn add(&mut self, news: &AlertNews) -> u64 {
        self.patience = news.patience;
        self.external_url.clone_from(&news.external_url);
        let mut dropped = 0;
        for alert in &news.alerts {
            if self.alerts.len() >= UNSENT_MAX && !self.alerts.contains_key(&alert.labels) {
                dropped += 1;
            } else {
                self.alerts.insert(alert.labels.clone(), alert.clone());
            }
        }
        self.counts.dropped += dropped;
        dropped
    }

    /// The alerts of the next message to a webhook: those of one name.
    fn next_group(&mut self) -> Vec<Alert> {
        let names = || self.alerts.keys().map(|labels| labels.get("alertname"));
        let next = names().filter(|name| **name > *self.last_name).min().or_else(|| names().min());
        self.last_name = next.unwrap_or_default().to_owned();
        let group = self.alerts.values().filter(|alert| alert.labels.get("alertname") == self.last_name);
        group.take(MESSAGE_ALERTS_MAX).cloned().collect()
    }

    /// Removes the alerts that were sent, unless they have a newer state.
    fn forget(&mut self, told: &[Alert]) {
        for alert in told {
            if self.alerts.get(&alert.labels).is_some_and(|newest| newest.told_ms() == alert.told_ms()) {
                self.alerts.remove(&alert.labels);
            }
        }
    }
}

/// The outcome of sending a message.
#[derive(Debug, PartialEq, Eq)]
enum SendOutcome {
    Yes,
    /// The message should be retried.
    Later(String),
    /// A retry would be refused again.
    Refused(String),
    /// It failed, perhaps because of one of these alerts.
    Failed(String),
}

impl AlertSender {
    /// Creates a sender for these addresses.
    pub fn new(alertmanagers: &[String], webhooks: &[String], news: mpsc::Receiver<AlertNews>) -> AlertSender {
        let trimmed = |url: &str| url.trim_end_matches('/').to_owned();
        let managers = alertmanagers.iter().map(|url| (format!("{}/api/v2/alerts", trimmed(url)), false));
        let hooks = webhooks.iter().map(|url| (url.clone(), true));
        let receivers = managers.chain(hooks).zip(1..).map(|((url, is_webhook), number): (_, u32)| {
            let (client, unsent, changed) = (client(&url), Mutex::default(), Notify::new());
            Arc::new(Receiver {
                name: format!("{number} {}", origin_of(&url)),
                url,
                is_webhook,
                client,
                unsent,
                changed,
            })
        });
        AlertSender { receivers: receivers.collect(), news }
    }

    /// Returns a shared view of its receivers.
    pub fn receivers(&self) -> AlertReceivers {
        AlertReceivers(self.receivers.clone())
    }

    /// Sends until rule evaluation ends. Requests in flight are abandoned soon after `shutdown`.
    pub async fn run(mut self, shutdown: Shutdown) {
        let told = async {
            let mut telling: JoinSet<()> = self.receivers.iter().map(|receiver| Arc::clone(receiver).run()).collect();
            while let Some(news) = self.news.recv().await {
                self.receivers.iter().for_each(|receiver| receiver.add(&news));
            }
            for receiver in &self.receivers {
                receiver.unsent().is_last = true;
                receiver.changed.notify_one();
            }
            while telling.join_next().await.is_some() {}
        };
        let given_up = async {
            shutdown.requested().await;
            tokio::time::sleep(STOP_GRACE).await;
        };
        tokio::select! {
            () = told => {}
            () = given_up => tracing::info!("unsent alerts are sent after the next start, if they still fire"),
        }
    }
}

impl Receiver {
    fn unsent(&self) -> MutexGuard<'_, UnsentAlerts> {
        self.unsent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn add(&self, news: &AlertNews) {
        let dropped = self.unsent().add(news);
        if dropped > 0 {
            let receiver = self.name.as_str();
            tracing::error!(
                receiver,
                dropped,
                "alerts are dropped: {UNSENT_MAX} others already wait for their receiver"
            );
        }
        self.changed.notify_one();
    }

    async fn run(self: Arc<Self>) {
        let (mut pause, mut is_away) = (PAUSE.0, false);
        loop {
            let (alerts, patience, is_last) = {
                let mut unsent = self.unsent();
                let alerts = if self.is_webhook {
                    unsent.next_group()
                } else {
                    unsent.alerts.values().take(MESSAGE_ALERTS_MAX).cloned().collect()
                };
                (alerts, unsent.patience, unsent.is_last)
            };
            if alerts.is_empty() {
                if is_last {
                    return;
                }
                self.changed.notified().await;
                continue;
            }
            let receiver = self.name.as_str();
            match self.tell(&alerts, patience).await {
                Ok(()) => {
                    if is_away {
                        tracing::info!(receiver, "alerts are delivered again");
                    }
                    (pause, is_away) = (PAUSE.0, false);
                }
                Err(problem) => {
                    // Logged once per outage.
                    if !is_away {
                        tracing::warn!(
                            receiver,
                            problem = &*problem,
                            "cannot deliver alerts; they are sent as soon as the receiver answers"
                        );
                    }
                    is_away = true;
                    tokio::time::sleep(pause).await;
                    pause = (2 * pause).min(PAUSE.1);
                }
            }
        }
    }

    /// Sends alerts, one by one if they are refused together.
    async fn tell(&self, alerts: &[Alert], patience: Duration) -> Result<(), String> {
        match (self.send(alerts, patience).await, alerts) {
            (SendOutcome::Yes, _) => self.note_sent(alerts),
            (SendOutcome::Later(problem), _) | (SendOutcome::Failed(problem), [_]) => return Err(problem),
            (SendOutcome::Refused(reason), [alert]) => self.keep(alert, reason),
            (SendOutcome::Refused(_) | SendOutcome::Failed(_), _) => return self.tell_each(alerts, patience).await,
        }
        Ok(())
    }

    /// An alert that fails while the receiver takes others counts as refused.
    async fn tell_each(&self, alerts: &[Alert], patience: Duration) -> Result<(), String> {
        let (mut failed, mut is_well) = (Vec::new(), false);
        for alert in alerts {
            let one = std::slice::from_ref(alert);
            match self.send(one, patience).await {
                SendOutcome::Yes => {
                    self.note_sent(one);
                    is_well = true;
                }
                SendOutcome::Later(problem) => return Err(problem),
                SendOutcome::Refused(reason) => self.keep(alert, reason),
                SendOutcome::Failed(reason) => failed.push((alert, reason)),
            }
        }
        for (alert, reason) in failed {
            if !is_well {
                return Err(reason);
            }
            // An outage may have ended since this alert failed, so it gets one more attempt.
            let one = std::slice::from_ref(alert);
            match self.send(one, patience).await {
                SendOutcome::Yes => self.note_sent(one),
                SendOutcome::Later(problem) => return Err(problem),
                SendOutcome::Refused(reason) | SendOutcome::Failed(reason) => self.keep(alert, reason),
            }
        }
        Ok(())
    }

    fn note_sent(&self, alerts: &[Alert]) {
        let mut unsent = self.unsent();
        unsent.counts.sent += alerts.len() as u64;
        unsent.forget(alerts);
        alerts.iter().for_each(|alert| unsent.refused.forget(alert));
    }

    fn keep(&self, alert: &Alert, reason: String) {
        let (receiver, name) = (self.name.as_str(), alert.labels.get("alertname"));
        tracing::error!(receiver, reason, alert = name, "a refused alert is kept, see /api/v1/alerts/receivers");
        let mut unsent = self.unsent();
        unsent.counts.refused += 1;
        unsent.forget(std::slice::from_ref(alert));
        unsent.refused.keep(alert, reason);
        unsent.expire();
    }

    async fn send(&self, alerts: &[Alert], patience: Duration) -> SendOutcome {
        let external_url = self.unsent().external_url.clone();
        let body =
            if self.is_webhook { for_webhook(alerts, &external_url) } else { for_alertmanager(alerts, patience) };
        let request = Request::post(&self.url)
            .header(CONTENT_TYPE, "application/json")
            .body(Full::new(Bytes::from(body.to_string())));
        let request = match request {
            Ok(request) => request,
            Err(error) => return SendOutcome::Later(error_chain(&error)),
        };
        match tokio::time::timeout(DEADLINE, self.client.request(request)).await {
            Ok(Ok(answer)) => {
                let (status, mut body) = (answer.status(), answer.into_body());
                let first = tokio::time::timeout(DEADLINE, body.frame()).await.ok().flatten();
                let mut said = first.and_then(|frame| frame.ok()?.into_data().ok()).unwrap_or_default();
                said.truncate(REASON_BYTES_MAX);
                heard(status, format!("{status} {}", String::from_utf8_lossy(&said)).trim_end().to_owned())
            }
            Ok(Err(error)) => SendOutcome::Later(error_chain(&error)),
            Err(_) => SendOutcome::Later(format!("no answer within {} s", DEADLINE.as_secs())),
        }
    }
}

/// An address without the path: webhooks have their secret in it.
fn origin_of(url: &str) -> String {
    let start = url.split('/').take(3).collect::<Vec<_>>().join("/");
    match start.split_once("://") {
        Some((scheme, rest)) => format!("{scheme}://{}", rest.rsplit('@').next().unwrap_or_default()),
        None => start,
    }
}

/// Classifies a response. An operator can fix a wrong token or path, so those are retried.
fn heard(status: StatusCode, reason: String) -> SendOutcome {
    match status.as_u16() {
        200..=299 => SendOutcome::Yes,
        400 | 413 | 415 | 422 => SendOutcome::Refused(reason),
        500 => SendOutcome::Failed(reason),
        _ => SendOutcome::Later(reason),
    }
}

fn client(url: &str) -> HttpClient {
    // Without authorities every connection fails, and its error says why.
    HttpClient::for_url(url, None, DEADLINE).unwrap_or_else(|_| HttpClient::new(None, DEADLINE))
}

/// Builds the body for version 2 of Alertmanager's API.
fn for_alertmanager(alerts: &[Alert], patience: Duration) -> Value {
    let patience_ms = i64::try_from(patience.as_millis()).unwrap_or(i64::MAX);
    let one = |alert: &Alert| {
        let last_ms = match alert.state {
            AlertState::Resolved { at_ms } => at_ms,
            AlertState::Pending | AlertState::Firing => alert.told_ms().saturating_add(patience_ms),
        };
        json!({
            "labels": labels_of(&alert.labels), "annotations": text_pairs(&alert.annotations),
            "startsAt": Time::of_unix_ms(alert.fired_ms.unwrap_or(alert.active_ms)), "endsAt": Time::of_unix_ms(last_ms),
        })
    };
    alerts.iter().map(one).collect()
}

/// Builds the body that Alertmanager itself sends to a webhook, version 4, with `group_by: [alertname]`.
fn for_webhook(alerts: &[Alert], external_url: &str) -> Value {
    let one = |alert: &Alert| {
        let (status, end) = match alert.state {
            AlertState::Resolved { at_ms } => ("resolved", json!(Time::of_unix_ms(at_ms))),
            AlertState::Pending | AlertState::Firing => ("firing", json!("0001-01-01T00:00:00Z")),
        };
        json!({
            "status": status, "labels": labels_of(&alert.labels), "annotations": text_pairs(&alert.annotations),
            "startsAt": Time::of_unix_ms(alert.fired_ms.unwrap_or(alert.active_ms)), "endsAt": end,
            "generatorURL": external_url, "fingerprint": format!("{:016x}", alert.fingerprint()),
        })
    };
    let is_firing = alerts.iter().any(|alert| alert.state == AlertState::Firing);
    let name = alerts.first().map_or("", |alert| alert.labels.get("alertname"));
    let common = |pairs_of: fn(&Alert) -> Labels<'_>| {
        let shared = alerts.iter().map(pairs_of).reduce(|mut shared, pairs| {
            shared.retain(|name, value| pairs.get(name) == Some(value));
            shared
        });
        shared.unwrap_or_default()
    };
    json!({
        "version": "4", "groupKey": format!("{{}}:{{alertname={name:?}}}"), "truncatedAlerts": 0, "status": if is_firing { "firing" } else { "resolved" },
        "receiver": "outrigger", "groupLabels": { "alertname": name }, "externalURL": external_url,
        "commonLabels": common(|alert| labels_of(&alert.labels)),
        "commonAnnotations": common(|alert| text_pairs(&alert.annotations)),
        "alerts": alerts.iter().map(one).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests;

//! Tells Alertmanagers and webhooks of alerts.
//!
//! Always true:
//! - each receiver has a list of its own of what it has not heard: a receiver that is slow or away holds up no other;
//! - of an alert the newest state is told, and its end too, however long the receiver was away;
//! - a receiver that refuses one alert for good hears the others. That alert is kept ([`refused`]).
//!
//! The lists are in memory. After a restart alerts that last are told anew.

pub(crate) mod refused;

use crate::json::{Time, labels_of, text_pairs};
use basics::error_chain;
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{Request, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use model::LabelSet;
use refused::Refused;
use rules::{Alert, AlertState};
use rustls::{ClientConfig, RootCertStore};
use serde_json::{Value, json};
use service::Shutdown;
use service::tls::{ClientTlsFiles, client_config};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;

/// Longest wait for an answer.
const DEADLINE: Duration = Duration::from_secs(10);
/// The first and the longest pause before a receiver that could not be told is told again.
const PAUSE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
/// The beginning of an answer that is kept as the reason of a refusal.
const REASON_BYTES_MAX: usize = 300;
/// Alerts in one message.
const MESSAGE_ALERTS_MAX: usize = 500;
/// Alerts that one receiver has not heard of. Beyond it new ones are dropped and counted; those that last come again a minute later.
const UNTOLD_MAX: usize = 10_000;
/// How long sending may continue at shutdown. Alerts that still fire are sent again after the next start.
const LAST_NEWS: Duration = Duration::from_millis(500);

/// Alerts to be sent.
#[derive(Debug)]
pub struct AlertNews {
    /// Firing, or over.
    pub alerts: Vec<Alert>,
    /// How long one that fires may be believed without hearing more of it.
    pub patience: Duration,
}

/// The task that tells them.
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
    /// Taken since the start.
    pub sent: u64,
    /// Refused for good.
    pub refused: u64,
    /// Not queued, because too many were waiting.
    pub dropped: u64,
    /// Refused, and removed at the ceilings of what is kept.
    pub expired: u64,
    /// To be sent, at the moment.
    pub waiting: u64,
    /// Refused and kept, at the moment.
    pub kept: u64,
}

impl AlertReceivers {
    /// The name and the figures of each.
    pub fn counts(&self) -> impl Iterator<Item = (&str, AlertCounts)> {
        self.0.iter().map(|receiver| (receiver.name.as_str(), receiver.untold().counts()))
    }
}

struct Receiver {
    name: String,
    url: String,
    is_webhook: bool,
    client: Client<HttpsConnector<HttpConnector>, Full<Bytes>>,
    untold: Mutex<Untold>,
    /// There is something to tell, or there will be nothing more.
    changed: Notify,
}

/// What a receiver has not heard.
#[derive(Default)]
struct Untold {
    alerts: BTreeMap<LabelSet, Alert>,
    /// How long it may believe an alert that fires.
    patience: Duration,
    /// No more rules are evaluated.
    is_last: bool,
    refused: Refused,
    counts: AlertCounts,
}

impl Untold {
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
        let mut dropped = 0;
        for alert in &news.alerts {
            if self.alerts.len() >= UNTOLD_MAX && !self.alerts.contains_key(&alert.labels) {
                dropped += 1;
            } else {
                self.alerts.insert(alert.labels.clone(), alert.clone());
            }
        }
        self.counts.dropped += dropped;
        dropped
    }

    /// Forgets what was told, unless there is newer news of it.
    fn forget(&mut self, told: &[Alert]) {
        for alert in told {
            if self.alerts.get(&alert.labels).is_some_and(|newest| newest.told_ms() == alert.told_ms()) {
                self.alerts.remove(&alert.labels);
            }
        }
    }
}

/// What a receiver made of a message.
#[derive(Debug, PartialEq, Eq)]
enum Heard {
    Yes,
    /// It is to be told again.
    Later(String),
    /// Told again it would refuse again.
    Refused(String),
    /// It failed, perhaps because of one of these alerts.
    Failed(String),
}

impl AlertSender {
    /// For these addresses.
    pub fn new(alertmanagers: &[String], webhooks: &[String], news: mpsc::Receiver<AlertNews>) -> AlertSender {
        let trimmed = |url: &str| url.trim_end_matches('/').to_owned();
        let managers = alertmanagers.iter().map(|url| (format!("{}/api/v2/alerts", trimmed(url)), false));
        let hooks = webhooks.iter().map(|url| (url.clone(), true));
        let receivers = managers.chain(hooks).zip(1..).map(|((url, is_webhook), number): (_, u32)| {
            let (client, untold, changed) = (client(&url), Mutex::default(), Notify::new());
            Arc::new(Receiver {
                name: format!("{number} {}", origin_of(&url)),
                url,
                is_webhook,
                client,
                untold,
                changed,
            })
        });
        AlertSender { receivers: receivers.collect(), news }
    }

    /// What others see of its receivers.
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
                receiver.untold().is_last = true;
                receiver.changed.notify_one();
            }
            while telling.join_next().await.is_some() {}
        };
        let given_up = async {
            shutdown.requested().await;
            tokio::time::sleep(LAST_NEWS).await;
        };
        tokio::select! {
            () = told => {}
            () = given_up => tracing::info!("unsent alerts are sent after the next start, if they still fire"),
        }
    }
}

impl Receiver {
    fn untold(&self) -> MutexGuard<'_, Untold> {
        self.untold.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn add(&self, news: &AlertNews) {
        let dropped = self.untold().add(news);
        if dropped > 0 {
            let receiver = self.name.as_str();
            tracing::error!(
                receiver,
                dropped,
                "alerts are dropped: {UNTOLD_MAX} others already wait for their receiver"
            );
        }
        self.changed.notify_one();
    }

    async fn run(self: Arc<Self>) {
        let (mut pause, mut is_away) = (PAUSE.0, false);
        loop {
            let (alerts, patience, is_last) = {
                let untold = self.untold();
                let alerts: Vec<Alert> = untold.alerts.values().take(MESSAGE_ALERTS_MAX).cloned().collect();
                (alerts, untold.patience, untold.is_last)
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
                    // Said once.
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

    /// Tells of alerts, one by one when they are refused together.
    async fn tell(&self, alerts: &[Alert], patience: Duration) -> Result<(), String> {
        match (self.send(alerts, patience).await, alerts) {
            (Heard::Yes, _) => self.note_sent(alerts),
            (Heard::Later(problem), _) | (Heard::Failed(problem), [_]) => return Err(problem),
            (Heard::Refused(reason), [alert]) => self.keep(alert, reason),
            (Heard::Refused(_) | Heard::Failed(_), _) => return self.tell_each(alerts, patience).await,
        }
        Ok(())
    }

    /// An alert that fails while the receiver takes others counts as refused.
    async fn tell_each(&self, alerts: &[Alert], patience: Duration) -> Result<(), String> {
        let (mut failed, mut is_well) = (Vec::new(), false);
        for alert in alerts {
            let one = std::slice::from_ref(alert);
            match self.send(one, patience).await {
                Heard::Yes => {
                    self.note_sent(one);
                    is_well = true;
                }
                Heard::Later(problem) => return Err(problem),
                Heard::Refused(reason) => self.keep(alert, reason),
                Heard::Failed(reason) => failed.push((alert, reason)),
            }
        }
        for (alert, reason) in failed {
            if !is_well {
                return Err(reason);
            }
            // An outage may have ended since this alert failed, so it gets one more attempt.
            let one = std::slice::from_ref(alert);
            match self.send(one, patience).await {
                Heard::Yes => self.note_sent(one),
                Heard::Later(problem) => return Err(problem),
                Heard::Refused(reason) | Heard::Failed(reason) => self.keep(alert, reason),
            }
        }
        Ok(())
    }

    fn note_sent(&self, alerts: &[Alert]) {
        let mut untold = self.untold();
        untold.counts.sent += alerts.len() as u64;
        untold.forget(alerts);
        alerts.iter().for_each(|alert| untold.refused.forget(alert));
    }

    fn keep(&self, alert: &Alert, reason: String) {
        let (receiver, name) = (self.name.as_str(), alert.labels.get("alertname"));
        tracing::error!(receiver, reason, alert = name, "a refused alert is kept, see /api/v1/alerts/receivers");
        let mut untold = self.untold();
        untold.counts.refused += 1;
        untold.forget(std::slice::from_ref(alert));
        untold.refused.keep(alert, reason);
        untold.expire();
    }

    async fn send(&self, alerts: &[Alert], patience: Duration) -> Heard {
        let body = if self.is_webhook { for_webhook(alerts) } else { for_alertmanager(alerts, patience) };
        let request = Request::post(&self.url)
            .header(CONTENT_TYPE, "application/json")
            .body(Full::new(Bytes::from(body.to_string())));
        let request = match request {
            Ok(request) => request,
            Err(error) => return Heard::Later(error_chain(&error)),
        };
        match tokio::time::timeout(DEADLINE, self.client.request(request)).await {
            Ok(Ok(answer)) => {
                let (status, mut body) = (answer.status(), answer.into_body());
                let first = tokio::time::timeout(DEADLINE, body.frame()).await.ok().flatten();
                let mut said = first.and_then(|frame| frame.ok()?.into_data().ok()).unwrap_or_default();
                said.truncate(REASON_BYTES_MAX);
                heard(status, format!("{status} {}", String::from_utf8_lossy(&said)).trim_end().to_owned())
            }
            Ok(Err(error)) => Heard::Later(error_chain(&error)),
            Err(_) => Heard::Later(format!("no answer within {} s", DEADLINE.as_secs())),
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

/// What an answer means. A wrong token or path is mended by an operator, and the alert is told then.
fn heard(status: StatusCode, reason: String) -> Heard {
    match status.as_u16() {
        200..=299 => Heard::Yes,
        400 | 413 | 415 | 422 => Heard::Refused(reason),
        500 => Heard::Failed(reason),
        _ => Heard::Later(reason),
    }
}

fn client(url: &str) -> Client<HttpsConnector<HttpConnector>, Full<Bytes>> {
    let without = || ClientConfig::builder().with_root_certificates(RootCertStore::empty()).with_no_client_auth();
    let tls = if url.starts_with("https://") {
        // Without authorities every connection fails, and says so.
        client_config(&ClientTlsFiles { ca: None, identity: None }).unwrap_or_else(|_| without())
    } else {
        without()
    };
    let connector = HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http().enable_http1().build();
    Client::builder(TokioExecutor::new()).pool_max_idle_per_host(1).build(connector)
}

/// What the second version of Alertmanager's API takes.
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

/// What Alertmanager itself sends to a webhook, version 4.
fn for_webhook(alerts: &[Alert]) -> Value {
    let one = |alert: &Alert| {
        let (status, end) = match alert.state {
            AlertState::Resolved { at_ms } => ("resolved", json!(Time::of_unix_ms(at_ms))),
            AlertState::Pending | AlertState::Firing => ("firing", json!("0001-01-01T00:00:00Z")),
        };
        json!({
            "status": status, "labels": labels_of(&alert.labels), "annotations": text_pairs(&alert.annotations),
            "startsAt": Time::of_unix_ms(alert.fired_ms.unwrap_or(alert.active_ms)), "endsAt": end, "generatorURL": "", "fingerprint": "",
        })
    };
    let is_firing = alerts.iter().any(|alert| alert.state == AlertState::Firing);
    json!({
        "version": "4", "groupKey": "outrigger", "truncatedAlerts": 0, "status": if is_firing { "firing" } else { "resolved" },
        "receiver": "outrigger", "groupLabels": {}, "commonLabels": {}, "commonAnnotations": {}, "externalURL": "",
        "alerts": alerts.iter().map(one).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests;

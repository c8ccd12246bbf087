//! Sends alerts to Alertmanagers, webhooks and chats.
//!
//! Always true:
//! - each receiver has its own list of unsent alerts, so a slow or unreachable receiver delays no other;
//! - the newest state of an alert is sent, including its resolution, however long the receiver was unreachable;
//! - a receiver that permanently refuses one alert still gets the others. That alert is kept ([`refused`]);
//! - a silenced alert reaches no webhook and no chat, except the end of an incident that they know of. Alertmanagers get it,
//!   and the silence too ([`silence_copies`]);
//! - a message to a webhook or a chat has the alerts of one tenant;
//! - the path and query of a receiver's URL are secret: they appear in no log and no response.
//!
//! The lists are in memory. After a restart, the rules send their firing and recently resolved alerts again. The [`route`] of
//! a webhook or a chat passes on those that are not in its [`log`].

mod bodies;
mod chat;
pub(crate) mod deliveries;
mod first_deliveries;
mod formats;
mod log;
mod refused;
mod route;
mod silence_copies;
mod test_notification;

use crate::silences::Silences;
use crate::tenant_label::TENANT_LABEL;
use basics::{Clock, error_chain};
use bodies::{for_alertmanager, for_webhook};
use bytes::Bytes;
use first_deliveries::FirstDeliveries;
use http::header::RETRY_AFTER;
use http::{HeaderMap, Request, StatusCode};
use http_body_util::{BodyExt, Full};
use log::ReceiverLog;
use model::LabelSet;
use parking_lot::{Mutex, MutexGuard};
use refused::RefusalLog;
use route::Router;
use rules::{Alert, AlertState};
use serde_json::Value;
use service::http_client::HttpClient;
use service::{Backoff, Shutdown};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;

pub use chat::{Chat, ChatBody};
pub use formats::ChatFormat;
pub(crate) use log::NotificationLog;
pub use refused::AlertReceiver;
pub use route::Route;
pub use test_notification::TestResult;

/// Longest wait for a response.
const DEADLINE: Duration = Duration::from_secs(10);
/// The first and the longest pause before a failed delivery is retried.
const PAUSE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
/// The longest wait that a receiver may ask for.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3_600);
/// The pause after a message to a chat. Most take about one a second.
const CHAT_PAUSE: Duration = Duration::from_secs(1);
/// Bytes of a response that are read.
const RESPONSE_BYTES_MAX: usize = 8 << 10;
/// Bytes of a response that are kept as the reason for a refusal.
const REASON_BYTES_MAX: usize = 300;
/// Alerts in one message, except to a chat.
const MESSAGE_ALERTS_MAX: usize = 500;
/// Unsent alerts per receiver. Beyond this new ones are dropped and counted; those that still fire return a minute
/// later.
const UNSENT_MAX: usize = 100_000;
/// How long sending may continue at shutdown. Alerts that still fire are sent again after the next start.
const STOP_GRACE: Duration = Duration::from_millis(500);
/// The shortest time between two writes of the notification log.
const LOG_PAUSE: Duration = Duration::from_millis(200);

/// Alerts to be sent.
#[derive(Debug)]
pub(crate) struct AlertBatch {
    /// Firing or resolved.
    pub(crate) alerts: Vec<Alert>,
    /// How long a firing alert stays valid without an update.
    pub(crate) validity: Duration,
    /// The address at which people reach this collector; may be empty.
    pub(crate) external_url: String,
}

/// Where alerts are sent.
#[derive(Debug, Clone, Default)]
pub struct ReceiverSettings {
    /// The URLs of Alertmanagers.
    pub alertmanagers: Vec<String>,
    /// The URLs of webhooks.
    pub webhooks: Vec<String>,
    /// How often webhooks are notified.
    pub webhook_route: Route,
    /// Chats, and webhooks with a template.
    pub chats: Vec<Chat>,
}

/// The task that sends alerts.
pub struct Notifier {
    receivers: Vec<Arc<Receiver>>,
    log: Arc<Mutex<NotificationLog>>,
    /// Signals that the log is behind.
    delivered: Arc<Notify>,
    batch: mpsc::Receiver<AlertBatch>,
    silences: Arc<Silences>,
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

    /// Writes the notification log.
    async fn save(&self, log: Arc<Mutex<NotificationLog>>) {
        let receivers = self.0.clone();
        let written = tokio::task::spawn_blocking(move || {
            // The lock orders a write that was given up before the last one.
            let mut log = log.lock();
            log.write(&receivers.iter().map(|receiver| (receiver.id, receiver.unsent().to_log())).collect());
        });
        basics::ignore_error(written.await, "a missing log only repeats messages");
    }

    /// Whether the last attempt to reach some receiver has failed.
    pub fn is_any_unreachable(&self) -> bool {
        self.0.iter().any(|receiver| receiver.unsent().is_unreachable)
    }
}

struct Receiver {
    name: String,
    /// Identifies it in the notification log, wherever it is in the configuration.
    id: u64,
    url: String,
    kind: ReceiverKind,
    client: HttpClient,
    clock: Arc<dyn Clock>,
    unsent: Mutex<UnsentAlerts>,
    /// Signals new alerts, or that no more will come.
    changed: Notify,
}

enum ReceiverKind {
    Alertmanager,
    Webhook(Route),
    Chat(ChatBody),
}

/// The alerts that a receiver has not accepted yet.
#[derive(Default)]
struct UnsentAlerts {
    alerts: BTreeMap<LabelSet, Alert>,
    /// How long a firing alert stays valid at the receiver.
    validity: Duration,
    external_url: String,
    /// The tenant of the last message to a webhook or a chat. Tenants take turns, however many alerts each has.
    last_tenant: String,
    /// The group of each tenant's last message. Groups take turns too, so one that fails delays no other.
    last_groups: BTreeMap<String, LabelSet>,
    first_deliveries: FirstDeliveries,
    /// Of an Alertmanager: the ids of the silences that it has.
    copied_silences: BTreeSet<String>,
    /// Why the last exchange of silences with it failed.
    silence_problem: Option<String>,
    /// No more rules are evaluated.
    is_last: bool,
    /// The last message could not be delivered.
    is_unreachable: bool,
    /// When a message last failed or was refused, and why.
    last_failure: Option<(Instant, String)>,
    /// When it last got a test notification.
    last_test: Option<Instant>,
    /// How long the last response asked to wait.
    retry_after: Duration,
    /// `None` for an Alertmanager, which routes alerts itself.
    router: Option<Router>,
    refused: RefusalLog,
    counts: AlertCounts,
}

impl UnsentAlerts {
    /// The state of a receiver after a restart. An Alertmanager has no route.
    fn restored(route: Option<&Route>, logged: &ReceiverLog) -> UnsentAlerts {
        let router = route.map(|route| Router::new(route.clone(), logged.notices.clone()));
        UnsentAlerts { router, first_deliveries: logged.restore_first_deliveries(), ..UnsentAlerts::default() }
    }

    /// What must outlast a restart.
    fn to_log(&self) -> ReceiverLog {
        let notices = self.router.as_ref().map(Router::delivered).unwrap_or_default();
        ReceiverLog { notices, first_deliveries: self.first_deliveries.list() }
    }

    fn expire(&mut self) {
        self.counts.expired += self.refused.expire(Instant::now());
    }

    fn counts(&mut self) -> AlertCounts {
        self.expire();
        AlertCounts { waiting: self.alerts.len() as u64, kept: self.refused.count() as u64, ..self.counts }
    }

    /// Queues alerts, replacing older states of the same ones. Returns how many were dropped.
    fn add(&mut self, batch: &AlertBatch, now: Instant) -> u64 {
        self.validity = batch.validity;
        self.external_url.clone_from(&batch.external_url);
        let selected = match &mut self.router {
            Some(router) => router.select(batch, now),
            None => route::QueueChanges { to_send: batch.alerts.clone(), withdrawn: Vec::new() },
        };
        for labels in &selected.withdrawn {
            self.alerts.remove(labels);
        }
        let mut dropped = 0;
        for alert in selected.to_send {
            if self.alerts.len() >= UNSENT_MAX && !self.alerts.contains_key(&alert.labels) {
                dropped += 1;
            } else {
                if let Some(router) = &mut self.router {
                    router.note_queued(&alert, batch);
                }
                self.alerts.insert(alert.labels.clone(), alert);
            }
        }
        self.counts.dropped += dropped;
        dropped
    }

    /// Whether a silenced alert is sent anyway. A receiver that never hears of an incident's end would keep it open for ever.
    fn passes_silence(&self, alert: &Alert) -> bool {
        self.router.as_ref().is_some_and(|router| router.awaits_end(alert))
    }

    /// Notes the silenced alerts of some news. An older state of them that still waits must not be sent later.
    fn withhold(&mut self, silenced: &[Alert], batch: &AlertBatch) {
        let Some(router) = &mut self.router else { return };
        for alert in silenced {
            router.note_silenced(alert, batch);
            if let Some(waiting) = &self.alerts.remove(&alert.labels) {
                router.note_unsent(waiting);
            }
        }
    }

    /// Queues the reminders that are due. A state of an alert that already waits is at least as new.
    fn add_reminders(&mut self, now: Instant) {
        let Some(router) = &mut self.router else { return };
        for alert in router.take_reminders(now) {
            if self.alerts.contains_key(&alert.labels) {
                continue;
            }
            if self.alerts.len() < UNSENT_MAX {
                self.alerts.insert(alert.labels.clone(), alert);
            } else {
                // The rule's next resend brings it back.
                router.note_unsent(&alert);
            }
        }
    }

    /// The alerts of the next message. Without any, the error says when a waiting group or a reminder is due.
    fn next_message(&mut self, limit: usize, now: Instant) -> Result<Vec<Alert>, Option<Instant>> {
        self.add_reminders(now);
        let Some(router) = &self.router else {
            return Some(self.alerts.values().take(limit).cloned().collect::<Vec<_>>())
                .filter(|all| !all.is_empty())
                .ok_or(None);
        };
        let mut groups = BTreeMap::<LabelSet, Vec<&Alert>>::new();
        for alert in self.alerts.values() {
            groups.entry(router.route.group(&alert.labels)).or_default().push(alert);
        }
        let first_due = groups.keys().filter_map(|group| router.due(group)).chain(router.next_reminder()).min();
        groups.retain(|group, _| router.due(group).is_none_or(|due| due <= now));
        let tenants = groups.keys().map(|group| group.get(TENANT_LABEL));
        let tenant = next_in_turn(tenants, self.last_tenant.as_str()).ok_or(first_due)?;
        tenant.clone_into(&mut self.last_tenant);
        let last = self.last_groups.entry(tenant.to_owned()).or_default();
        let group = next_in_turn(groups.keys().filter(|group| group.get(TENANT_LABEL) == tenant), last).ok_or(None)?;
        last.clone_from(group);
        Ok(groups[group].iter().take(limit).map(|alert| (*alert).clone()).collect())
    }

    /// Notes that the receiver has accepted these alerts of one message.
    fn note_delivered(&mut self, alerts: &[Alert], now: Instant) {
        self.forget(alerts);
        let Some(router) = &mut self.router else { return };
        let Some(first) = alerts.first() else { return };
        for alert in alerts {
            router.note_delivered(alert);
        }
        // The rest of a group that does not fit into one message follows at once.
        if alerts.len() != MESSAGE_ALERTS_MAX {
            router.note_flushed(&router.route.group(&first.labels), now);
        }
    }

    /// Removes the alerts that were sent, unless they have a newer state.
    fn forget(&mut self, delivered: &[Alert]) {
        for alert in delivered {
            if self.alerts.get(&alert.labels).is_some_and(|newest| newest.sent_ms() == alert.sent_ms()) {
                self.alerts.remove(&alert.labels);
            }
        }
    }
}

/// Returns the first item after `last` in a circle.
fn next_in_turn<'a, T: Ord + ?Sized>(items: impl Iterator<Item = &'a T>, last: &T) -> Option<&'a T> {
    items.min_by_key(|item| (*item <= last, *item))
}

/// Splits alerts into the silenced ones and the others. Many alerts and silences take too long for the event loop.
async fn split_silenced(silences: &Silences, alerts: &[Alert]) -> (Vec<Alert>, Vec<Alert>) {
    let silences = silences.in_effect();
    let copies = alerts.to_vec();
    let parted = tokio::task::spawn_blocking(move || copies.into_iter().partition(|alert| silences.is_muted(alert)));
    parted.await.unwrap_or_else(|_| (Vec::new(), alerts.to_vec()))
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

/// The response of a receiver.
struct Response {
    status: StatusCode,
    /// The start of its body, without the secrets of the URL.
    excerpt: String,
    /// How long it asks to wait.
    retry_after: Duration,
}

impl Notifier {
    /// Creates a sender for these receivers, and reads the log.
    pub(crate) fn new(
        settings: &ReceiverSettings,
        mut log: NotificationLog,
        batch: mpsc::Receiver<AlertBatch>,
        silences: Arc<Silences>,
        clock: &Arc<dyn Clock>,
    ) -> Notifier {
        let ReceiverSettings { alertmanagers, webhooks, webhook_route, chats } = settings;
        let managers = alertmanagers.iter().enumerate().map(|(index, url)| {
            let url = format!("{}/api/v2/alerts", url.trim_end_matches('/'));
            (format!("alertmanagers[{index}]"), url, ReceiverKind::Alertmanager, None)
        });
        let hooks = webhooks.iter().enumerate().map(|(index, url)| {
            (
                format!("webhooks[{index}]"),
                url.clone(),
                ReceiverKind::Webhook(webhook_route.clone()),
                Some(webhook_route),
            )
        });
        let chats = chats.iter().enumerate().map(|(index, chat)| {
            let key = format!("chats[{index}] ({})", chat.body.name());
            (key, chat.url.expose().clone(), ReceiverKind::Chat(chat.body.clone()), Some(&chat.route))
        });
        let logged = log.read();
        let receivers = managers.chain(hooks).chain(chats).map(|(key, url, kind, route)| {
            let id = receiver_id(&url, &kind, route);
            let client = client(&url);
            let unsent = Mutex::new(UnsentAlerts::restored(route, logged.get(&id).unwrap_or(&ReceiverLog::default())));
            let name = format!("{key} {}", url_origin(&url));
            Arc::new(Receiver { name, id, url, kind, client, clock: clock.clone(), unsent, changed: Notify::new() })
        });
        Notifier {
            receivers: receivers.collect(),
            log: Arc::new(Mutex::new(log)),
            delivered: Arc::default(),
            batch,
            silences,
        }
    }

    /// Returns a shared view of its receivers.
    pub fn receivers(&self) -> AlertReceivers {
        AlertReceivers(self.receivers.clone())
    }

    /// Sends until rule evaluation ends. Requests in flight are abandoned soon after `shutdown`.
    pub async fn run(mut self, shutdown: Shutdown) {
        let log = self.log.clone();
        let receivers = self.receivers();
        let delivered = self.delivered.clone();
        let logging = async {
            loop {
                delivered.notified().await;
                receivers.save(log.clone()).await;
                tokio::time::sleep(LOG_PAUSE).await;
            }
        };
        let sending = async {
            let mut telling: JoinSet<()> = self
                .receivers
                .iter()
                .cloned()
                .map(|receiver| receiver.run(self.silences.clone(), self.delivered.clone()))
                .collect();
            let managers =
                self.receivers.iter().filter(|receiver| matches!(receiver.kind, ReceiverKind::Alertmanager)).cloned();
            // These end when they are dropped.
            let _copying: JoinSet<()> =
                managers.zip(0..).map(|(manager, index)| manager.copy_silences(self.silences.clone(), index)).collect();
            while let Some(batch) = self.batch.recv().await {
                let (silenced, alerts) = split_silenced(&self.silences, &batch.alerts).await;
                for receiver in &self.receivers {
                    match receiver.kind {
                        ReceiverKind::Alertmanager => receiver.add(&batch),
                        ReceiverKind::Webhook(_) | ReceiverKind::Chat(_) => {
                            let (mut audible, muted): (Vec<Alert>, Vec<Alert>) =
                                silenced.iter().cloned().partition(|alert| receiver.unsent().passes_silence(alert));
                            receiver.unsent().withhold(&muted, &batch);
                            audible.extend_from_slice(&alerts);
                            let external_url = batch.external_url.clone();
                            receiver.add(&AlertBatch { alerts: audible, validity: batch.validity, external_url });
                        }
                    }
                    let ends = batch.alerts.iter().filter(|alert| alert.state != AlertState::Firing);
                    for alert in ends {
                        receiver.unsent().first_deliveries.forget(alert);
                    }
                }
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
            () = sending => {}
            () = given_up => tracing::info!("unsent alerts are sent after the next start, if they still fire"),
            () = logging => {}
        }
        if receivers.counts().any(|(_, counts)| counts.sent > 0) {
            receivers.save(log).await;
        }
    }
}

impl Receiver {
    fn unsent(&self) -> MutexGuard<'_, UnsentAlerts> {
        self.unsent.lock()
    }

    fn chat(&self) -> Option<&ChatBody> {
        if let ReceiverKind::Chat(chat) = &self.kind { Some(chat) } else { None }
    }

    fn add(&self, batch: &AlertBatch) {
        let dropped = self.unsent().add(batch, Instant::now());
        if dropped > 0 {
            let receiver = self.name.as_str();
            tracing::error!(receiver, dropped, "alerts dropped: {UNSENT_MAX} are already queued for this receiver");
        }
        self.changed.notify_one();
    }

    async fn run(self: Arc<Self>, silences: Arc<Silences>, delivered: Arc<Notify>) {
        let mut backoff = Backoff::new(PAUSE.0, PAUSE.1);
        let most = if self.chat().is_some() { UNSENT_MAX } else { MESSAGE_ALERTS_MAX };
        loop {
            let (next, timeout, is_last) = {
                let mut unsent = self.unsent();
                (unsent.next_message(most, Instant::now()), unsent.validity, unsent.is_last)
            };
            let alerts = match next {
                Ok(alerts) => alerts,
                // A group that is not due is not in the log either, so it is sent after the next start.
                Err(_) if is_last => return,
                Err(due) => {
                    let wait = due.map_or(Duration::MAX, |due| due.saturating_duration_since(Instant::now()));
                    basics::ignore_error(tokio::time::timeout(wait, self.changed.notified()).await, "a group is due");
                    continue;
                }
            };
            if !matches!(self.kind, ReceiverKind::Alertmanager) {
                // A silence may have begun while they waited.
                let (mut silenced, _) = split_silenced(&silences, &alerts).await;
                silenced.retain(|alert| !self.unsent().passes_silence(alert));
                if !silenced.is_empty() {
                    let mut unsent = self.unsent();
                    unsent.forget(&silenced);
                    if let Some(router) = &mut unsent.router {
                        for alert in &silenced {
                            router.note_unsent(alert);
                        }
                    }
                    continue;
                }
            }
            let receiver = self.name.as_str();
            let delivery = self.tell(&alerts, timeout).await;
            // An Alertmanager gets every alert each minute, which mostly changes nothing in the log.
            let has_new_times = std::mem::take(&mut self.unsent().first_deliveries.is_unsaved);
            if has_new_times || self.unsent().router.is_some() {
                delivered.notify_one();
            }
            let was_unreachable = std::mem::replace(&mut self.unsent().is_unreachable, delivery.is_err());
            match delivery {
                Ok(()) => {
                    if was_unreachable {
                        tracing::info!(receiver, "alert delivery has resumed");
                    }
                    backoff.reset();
                    if self.chat().is_some() && !is_last {
                        tokio::time::sleep(service::timers::scaled(CHAT_PAUSE)).await;
                    }
                }
                Err(problem) => {
                    // Logged once per outage.
                    if !was_unreachable {
                        tracing::warn!(
                            receiver,
                            problem = &*problem,
                            "cannot deliver alerts; retrying until the receiver responds"
                        );
                    }
                    let retry_after = std::mem::take(&mut self.unsent().retry_after);
                    tokio::time::sleep(service::timers::scaled(backoff.next_pause()).max(retry_after)).await;
                }
            }
        }
    }

    /// Sends alerts, one by one if they are refused together. A chat never gets them one by one, which would flood it.
    async fn tell(&self, alerts: &[Alert], timeout: Duration) -> Result<(), String> {
        match (self.send(alerts, timeout).await, alerts) {
            (SendOutcome::Yes, _) => self.note_sent(alerts),
            (SendOutcome::Later(problem), _) | (SendOutcome::Failed(problem), [_]) => return Err(problem),
            (SendOutcome::Failed(problem), _) if self.chat().is_some() => return Err(problem),
            (SendOutcome::Refused(reason), _) if alerts.len() == 1 || self.chat().is_some() => {
                self.keep(alerts, &reason)
            }
            (SendOutcome::Refused(_) | SendOutcome::Failed(_), _) => return self.tell_each(alerts, timeout).await,
        }
        Ok(())
    }

    /// An alert that fails while the receiver takes others counts as refused.
    async fn tell_each(&self, alerts: &[Alert], timeout: Duration) -> Result<(), String> {
        let mut failed = Vec::new();
        let mut is_well = false;
        for alert in alerts {
            let single = std::slice::from_ref(alert);
            match self.send(single, timeout).await {
                SendOutcome::Yes => {
                    self.note_sent(single);
                    is_well = true;
                }
                SendOutcome::Later(problem) => return Err(problem),
                SendOutcome::Refused(reason) => self.keep(single, &reason),
                SendOutcome::Failed(reason) => failed.push((alert, reason)),
            }
        }
        for (alert, reason) in failed {
            if !is_well {
                return Err(reason);
            }
            // An outage may have ended since this alert failed, so it gets one more attempt.
            let single = std::slice::from_ref(alert);
            match self.send(single, timeout).await {
                SendOutcome::Yes => self.note_sent(single),
                SendOutcome::Later(problem) => return Err(problem),
                SendOutcome::Refused(reason) | SendOutcome::Failed(reason) => self.keep(single, &reason),
            }
        }
        Ok(())
    }

    fn note_sent(&self, alerts: &[Alert]) {
        let now_ms = self.clock.now().as_millis();
        let mut unsent = self.unsent();
        unsent.counts.sent += alerts.len() as u64;
        unsent.note_delivered(alerts, Instant::now());
        for alert in alerts {
            unsent.refused.forget(alert);
            unsent.first_deliveries.note_accepted(alert, now_ms);
        }
    }

    fn keep(&self, alerts: &[Alert], reason: &str) {
        let receiver = self.name.as_str();
        let name = alerts.first().map(|alert| alert.labels.get("alertname"));
        tracing::error!(receiver, reason, alert = name, "the receiver refused an alert; see /api/v1/alerts/receivers");
        let mut unsent = self.unsent();
        unsent.counts.refused += alerts.len() as u64;
        unsent.forget(alerts);
        for alert in alerts {
            unsent.refused.keep(alert, reason.to_owned());
            unsent.expire();
        }
    }

    async fn send(&self, alerts: &[Alert], timeout: Duration) -> SendOutcome {
        let outcome = self.post(alerts, timeout).await;
        if let SendOutcome::Later(reason) | SendOutcome::Refused(reason) | SendOutcome::Failed(reason) = &outcome {
            self.unsent().last_failure = Some((Instant::now(), without_secrets(reason.clone(), &self.url)));
        }
        outcome
    }

    async fn post(&self, alerts: &[Alert], timeout: Duration) -> SendOutcome {
        let Response { status, excerpt, retry_after } = match self.exchange(alerts, timeout).await {
            Ok(response) => response,
            Err(outcome) => return outcome,
        };
        if !status.is_success() {
            self.unsent().retry_after = retry_after;
        }
        classify_response(status, format!("{status} {excerpt}").trim_end().to_owned())
    }

    /// Writes one message and sends it. The error says why there is no response.
    async fn exchange(&self, alerts: &[Alert], timeout: Duration) -> Result<Response, SendOutcome> {
        let external_url = self.unsent().external_url.clone();
        let body = match &self.kind {
            ReceiverKind::Alertmanager => for_alertmanager(alerts, timeout, &external_url).to_string(),
            ReceiverKind::Webhook(route) => for_webhook(alerts, route, &external_url).to_string(),
            ReceiverKind::Chat(chat) => {
                // A template over many alerts takes too long for the event loop.
                let body = chat.clone();
                let alerts = alerts.to_vec();
                match tokio::task::spawn_blocking(move || body.render(&alerts, &external_url)).await {
                    Ok(Ok(body)) => body,
                    Ok(Err(reason)) => return Err(SendOutcome::Refused(reason)),
                    Err(error) => return Err(SendOutcome::Refused(error_chain(&error))),
                }
            }
        };
        let headers = self.chat().map_or_else(|| vec![("content-type", "application/json")], ChatBody::headers);
        let request =
            headers.into_iter().fold(Request::post(&self.url), |request, (name, text)| request.header(name, text));
        let request = match request.body(Full::new(Bytes::from(body))) {
            Ok(request) => request,
            Err(error) => return Err(SendOutcome::Later(error_chain(&error))),
        };
        match tokio::time::timeout(DEADLINE, self.client.request(request)).await {
            Ok(Ok(response)) => {
                let (http::response::Parts { status, headers, .. }, mut body) = response.into_parts();
                let first = tokio::time::timeout(DEADLINE, body.frame()).await.ok().flatten();
                let mut excerpt = first.and_then(|frame| frame.ok()?.into_data().ok()).unwrap_or_default();
                excerpt.truncate(RESPONSE_BYTES_MAX);
                let retry_after = retry_after(&headers, &excerpt);
                let mut excerpt = without_secrets(String::from_utf8_lossy(&excerpt).into_owned(), &self.url);
                excerpt.truncate(excerpt.floor_char_boundary(REASON_BYTES_MAX));
                Ok(Response { status, excerpt, retry_after })
            }
            Ok(Err(error)) => Err(SendOutcome::Later(error_chain(&error))),
            Err(_) => Err(SendOutcome::Later(format!("no response within {} s", DEADLINE.as_secs()))),
        }
    }
}

/// A hash of what tells two receivers apart. Telegram's chats share a URL.
fn receiver_id(url: &str, kind: &ReceiverKind, route: Option<&Route>) -> u64 {
    let chat_id = if let ReceiverKind::Chat(ChatBody::Ready { chat_id, .. }) = kind { chat_id.as_str() } else { "" };
    let built_in = [("__url__", url), ("__chat__", chat_id)].map(|(name, value)| (name.into(), value.into()));
    let matched = route.iter().flat_map(|route| route.labels.iter().cloned());
    rules::fingerprint(&LabelSet::new(matched.chain(built_in).collect()))
}

/// An address without the path: webhooks have their secret in it.
fn url_origin(url: &str) -> String {
    let start = url.split(['/', '?', '#']).take(3).collect::<Vec<_>>().join("/");
    match start.split_once("://") {
        Some((scheme, rest)) => format!("{scheme}://{}", rest.rsplit('@').next().unwrap_or_default()),
        None => start,
    }
}

/// Removes the parts of a URL's path and query from a response that repeats them. Short ones are no keys.
fn without_secrets(text: String, url: &str) -> String {
    let parts = url.splitn(3, '/').nth(2).and_then(|rest| rest.split_once(['/', '?'])).map_or("", |(_, parts)| parts);
    let parts = parts.split(['/', '?', '&', '=', ':', '%']).filter(|part| part.len() >= 6);
    parts.fold(text, |text, part| text.replace(part, "…"))
}

/// The wait that a response asks for, in seconds: by its header, or by its body as Discord and Telegram do.
fn retry_after(headers: &HeaderMap, body: &[u8]) -> Duration {
    let header = headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.trim().parse().ok());
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    let seconds = header.or(body["retry_after"].as_f64()).or(body["parameters"]["retry_after"].as_f64());
    seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()).unwrap_or_default().min(RETRY_AFTER_MAX)
}

/// Classifies a response. An operator can fix a wrong token or path, so those are retried.
fn classify_response(status: StatusCode, reason: String) -> SendOutcome {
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

#[cfg(test)]
mod tests;

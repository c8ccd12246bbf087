//! Decides when a webhook or a chat is notified of a group of alerts, as a route of Alertmanager does.
//!
//! Rules resend their alerts every minute, because Alertmanager expects that. A [`Router`] passes on only the news.
//!
//! Always true:
//! - a receiver hears of an alert when it fires, after each `repeat_interval`, and once when it ends;
//! - a reminder has its own timer, so it does not wait for the rule's next resend;
//! - a message has every firing alert of its group, whichever rule raised it;
//! - an alert that ends before its group's first message is never announced.
//!
//! Start at [`Router::select`].

use super::AlertBatch;
use crate::incidents::{is_acknowledged, is_incident};
use crate::tenant_label::TENANT_LABEL;
use basics::millis;
use model::LabelSet;
use rules::{Alert, AlertState};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// Alerts that are remembered for each receiver. It hears of further ones each time that they are resent.
const ALERTS_MAX: usize = 100_000;
/// An alert is remembered this long after its validity, which allows for a slow evaluation.
const FORGET_AFTER_MS: i64 = 3_600_000;
/// In `group_by`, it stands for all labels.
const ALL_LABELS: &str = "...";

/// Which alerts a receiver gets, and how often. The names are Alertmanager's.
#[derive(Debug, Clone)]
pub struct Route {
    /// It gets only alerts that have these labels.
    pub labels: LabelSet,
    /// Alerts with equal values of these labels share a message. Those of two tenants never do.
    pub group_by: Vec<String>,
    /// How long the first message of a group waits for more alerts.
    pub group_wait: Duration,
    /// The shortest time between two messages of a group.
    pub group_interval: Duration,
    /// After this time it is reminded of an alert that still fires.
    pub repeat_interval: Duration,
    /// Whether it is told about the end of an alert.
    pub send_resolved: bool,
}

impl Default for Route {
    fn default() -> Route {
        Route {
            labels: LabelSet::default(),
            group_by: vec!["alertname".to_owned()],
            group_wait: Duration::ZERO,
            group_interval: Duration::ZERO,
            repeat_interval: Duration::from_secs(4 * 3_600),
            send_resolved: true,
        }
    }
}

impl Route {
    pub(super) fn takes(&self, labels: &LabelSet) -> bool {
        self.labels.iter().all(|(name, value)| labels.get(name) == &**value)
    }

    /// The labels of an alert's group.
    pub(super) fn group(&self, labels: &LabelSet) -> LabelSet {
        LabelSet::new(labels.iter().filter(|(name, _)| self.groups_by(name)).cloned().collect())
    }

    /// Whether the label is part of a group's key. The tenant always is.
    fn groups_by(&self, name: &str) -> bool {
        name == TENANT_LABEL || self.group_by.iter().any(|by| by == name || by == ALL_LABELS)
    }
}

/// The fingerprint of an alert, and when it fired. Two rules may have alerts with the same labels at once.
pub(super) type AlertKey = (u64, i64);

/// A state of an alert that was passed on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Notice {
    pub(super) is_resolved: bool,
    /// The time of the evaluation that sent it.
    pub(super) sent_ms: i64,
}

/// What one receiver has been told, or is about to be.
#[derive(Default)]
pub(super) struct Router {
    pub(super) route: Route,
    alerts: BTreeMap<AlertKey, NoticeState>,
    /// The groups that have firing or waiting alerts.
    groups: BTreeMap<LabelSet, Group>,
    /// No group has an earlier reminder. It spares a scan of all groups before each message.
    next_reminder: Option<Instant>,
}

#[derive(Default)]
struct NoticeState {
    queued: Option<Notice>,
    delivered: Option<Notice>,
    /// Unless the rules resend it before. `None` until the first news after a restart.
    forget_ms: Option<i64>,
}

struct Group {
    /// The newest state of each alert that fires and is not silenced, and until when that state is valid.
    firing: BTreeMap<AlertKey, (Alert, i64)>,
    /// Its next message is not sent before.
    due: Instant,
    /// No message of it was delivered yet.
    is_new: bool,
    reminder: Option<Reminder>,
}

/// When the firing alerts of a group are sent again.
#[derive(Clone, Copy)]
struct Reminder {
    due: Instant,
    /// The same moment on the clock of the rules.
    due_ms: i64,
}

impl Reminder {
    fn after(wait: Duration, now: Instant, now_ms: i64) -> Option<Reminder> {
        Some(Reminder { due: now.checked_add(wait)?, due_ms: now_ms.saturating_add(millis(wait)) })
    }
}

/// What some news mean for the queue of a receiver.
#[derive(Default)]
pub(super) struct QueueChanges {
    pub(super) to_send: Vec<Alert>,
    /// They ended within `group_wait`.
    pub(super) withdrawn: Vec<LabelSet>,
}

impl Router {
    /// `delivered` is what the receiver was told before a restart.
    pub(super) fn new(route: Route, delivered: Vec<(AlertKey, Notice)>) -> Router {
        let alerts = delivered.into_iter().map(|(key, notice)| (key, delivered_state(notice))).collect();
        Router { route, alerts, groups: BTreeMap::new(), next_reminder: None }
    }

    /// The alerts that are news to the receiver, and the firing ones of their groups.
    pub(super) fn select(&mut self, batch: &AlertBatch, now: Instant) -> QueueChanges {
        let Some(now_ms) = batch.alerts.iter().map(Alert::sent_ms).max() else { return QueueChanges::default() };
        self.expire(now_ms, now);
        let mut selected = QueueChanges::default();
        let mut changed = BTreeSet::new();
        for alert in &batch.alerts {
            if !self.route.takes(&alert.labels) {
                continue;
            }
            self.prolong(alert, batch);
            let key = alert_key(alert);
            let labels = self.route.group(&alert.labels);
            let NoticeState { queued, delivered, .. } = *self.alerts.get(&key).unwrap_or(&NoticeState::default());
            let is_resolved = alert.state != AlertState::Firing;
            if is_resolved && queued.is_some_and(|queued| queued.is_resolved) {
                continue;
            }
            let due = now + self.route.group_wait;
            let group = self.groups.entry(labels.clone()).or_insert(Group {
                firing: BTreeMap::new(),
                due,
                is_new: true,
                reminder: None,
            });
            group.is_new &= delivered.is_none();
            if !is_resolved {
                group.firing.insert(key, (alert.clone(), now_ms.saturating_add(millis(batch.validity))));
                let left_ms = queued.map_or(0, |queued| millis(self.route.repeat_interval) - (now_ms - queued.sent_ms));
                let is_reminder = queued.is_some_and(|queued| !queued.is_resolved);
                if left_ms <= 0 && !(is_reminder && is_acknowledged(alert)) {
                    changed.insert(labels);
                } else if group.reminder.is_none() {
                    // The receiver was told before a restart or a silence.
                    group.reminder = Reminder::after(Duration::from_millis(left_ms.unsigned_abs()), now, now_ms);
                }
                continue;
            }
            let was_waiting = group.firing.remove(&key).is_some() && group.is_new && now < group.due;
            if was_waiting {
                selected.withdrawn.push(alert.labels.clone());
            }
            if was_waiting || !self.route.send_resolved {
                // The end counts as told.
                self.note_queued(alert, batch);
                self.alerts.entry(key).and_modify(|known| known.delivered = known.queued);
            } else {
                selected.to_send.push(alert.clone());
                changed.insert(labels);
            }
        }
        for labels in &changed {
            let Some(group) = self.groups.get_mut(labels) else { continue };
            selected.to_send.extend(group.firing.values().map(|(alert, _)| alert.resent_at(now_ms)));
            group.reminder = Reminder::after(self.route.repeat_interval, now, now_ms);
        }
        self.find_next_reminder();
        selected
    }

    /// The firing alerts of the groups whose reminder is due. They count as queued.
    pub(super) fn take_reminders(&mut self, now: Instant) -> Vec<Alert> {
        let mut reminded = Vec::new();
        if self.next_reminder.is_none_or(|due| now < due) {
            return reminded;
        }
        for group in self.groups.values_mut() {
            let Some(reminder) = group.reminder.take_if(|reminder| reminder.due <= now) else { continue };
            let now_ms = reminder.due_ms.saturating_add(millis(now - reminder.due));
            group.firing.retain(|_, (_, valid_ms)| *valid_ms > now_ms);
            if group.firing.values().any(|(alert, _)| !is_acknowledged(alert)) {
                reminded.extend(group.firing.values().map(|(alert, _)| alert.resent_at(now_ms)));
            }
            if !group.firing.is_empty() {
                group.reminder = Reminder::after(self.route.repeat_interval, now, now_ms);
            }
        }
        for alert in &reminded {
            self.alerts.entry(alert_key(alert)).and_modify(|known| known.queued = Some(alert_notice(alert)));
        }
        self.find_next_reminder();
        reminded
    }

    /// When [`Router::take_reminders`] has something to return.
    pub(super) fn next_reminder(&self) -> Option<Instant> {
        self.next_reminder
    }

    fn find_next_reminder(&mut self) {
        self.next_reminder = self.groups.values().filter_map(|group| Some(group.reminder?.due)).min();
    }

    fn expire(&mut self, now_ms: i64, now: Instant) {
        self.alerts.retain(|_, known| *known.forget_ms.get_or_insert(now_ms + FORGET_AFTER_MS) > now_ms);
        self.groups.retain(|_, group| {
            group.firing.retain(|_, (_, valid_ms)| *valid_ms > now_ms);
            !group.firing.is_empty() || now < group.due
        });
    }

    /// Keeps remembering an alert that the rules have resent.
    fn prolong(&mut self, alert: &Alert, batch: &AlertBatch) {
        self.alerts.entry(alert_key(alert)).and_modify(|known| known.forget_ms = Some(forget_ms(alert, batch)));
    }

    /// Notes that an alert is silenced, and so is in no message of its group.
    pub(super) fn note_silenced(&mut self, alert: &Alert, batch: &AlertBatch) {
        self.prolong(alert, batch);
        if let Some(group) = self.groups.get_mut(&self.route.group(&alert.labels)) {
            group.firing.remove(&alert_key(alert));
        }
    }

    pub(super) fn note_queued(&mut self, alert: &Alert, batch: &AlertBatch) {
        if self.alerts.len() < ALERTS_MAX || self.alerts.contains_key(&alert_key(alert)) {
            let known = self.alerts.entry(alert_key(alert)).or_default();
            known.queued = Some(alert_notice(alert));
            known.forget_ms = Some(forget_ms(alert, batch));
        }
    }

    /// Notes that an alert was taken from the queue without being sent.
    pub(super) fn note_unsent(&mut self, alert: &Alert) {
        self.alerts.entry(alert_key(alert)).and_modify(|known| known.queued = known.delivered);
    }

    pub(super) fn note_delivered(&mut self, alert: &Alert) {
        self.alerts.entry(alert_key(alert)).and_modify(|known| known.delivered = Some(alert_notice(alert)));
    }

    /// Starts a group's `group_interval`.
    pub(super) fn note_flushed(&mut self, group: &LabelSet, now: Instant) {
        if let Some(group) = self.groups.get_mut(group) {
            group.due = now + self.route.group_interval;
            group.is_new = false;
        }
    }

    /// When the next message of a group may be sent; `None` for at any time.
    pub(super) fn due(&self, group: &LabelSet) -> Option<Instant> {
        self.groups.get(group).map(|group| group.due)
    }

    /// Whether this is the end of an incident that the receiver believes to be open.
    pub(super) fn awaits_end(&self, alert: &Alert) -> bool {
        let delivered = self.alerts.get(&alert_key(alert)).and_then(|known| known.delivered);
        is_incident(alert) && alert.state != AlertState::Firing && delivered.is_some_and(|notice| !notice.is_resolved)
    }

    /// What the receiver has been told.
    pub(super) fn delivered(&self) -> Vec<(AlertKey, Notice)> {
        self.alerts.iter().filter_map(|(key, known)| Some((*key, known.delivered?))).collect()
    }
}

/// Returns the state of a notice that needs no further delivery.
fn delivered_state(notice: Notice) -> NoticeState {
    NoticeState { queued: Some(notice), delivered: Some(notice), forget_ms: None }
}

pub(super) fn alert_key(alert: &Alert) -> AlertKey {
    (alert.fingerprint(), alert.fired_ms.unwrap_or(alert.active_ms))
}

fn alert_notice(alert: &Alert) -> Notice {
    Notice { is_resolved: alert.state != AlertState::Firing, sent_ms: alert.sent_ms() }
}

/// Rules resend an alert several times within its validity period.
fn forget_ms(alert: &Alert, batch: &AlertBatch) -> i64 {
    alert.sent_ms().saturating_add(millis(batch.validity)).saturating_add(FORGET_AFTER_MS)
}

#[cfg(test)]
mod tests;

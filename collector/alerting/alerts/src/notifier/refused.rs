//! Alerts that a receiver refused permanently: kept with the reason, listed, and resent on demand.
//!
//! Always true: only the newest state of an alert is kept, and only until the receiver accepts some state of it.
//! Resending therefore never revives a resolved alert.

use super::{AlertCounts, AlertReceivers, Receiver};
use rules::Alert;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

/// Memory for the refused alerts of one receiver. Beyond it the oldest expire, and are counted.
pub(super) const KEPT_BYTES_MAX: usize = 1 << 20;
/// How long refused alerts are kept. Older ones expire, and are counted.
pub(super) const KEPT_FOR: Duration = Duration::from_secs(30 * 86_400);
/// The memory of a kept alert without its texts.
const ALERT_BYTES: usize = 512;
/// Alerts that are shown of each receiver. The others are counted.
const SHOWN_MAX: usize = 100;

/// What one receiver refused, the oldest first.
#[derive(Default)]
pub(super) struct RefusalLog(VecDeque<RefusalEntry>);

struct RefusalEntry {
    alert: Alert,
    reason: String,
    since: Instant,
    bytes: usize,
}

impl RefusalLog {
    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    pub(super) fn keep(&mut self, alert: &Alert, reason: String) {
        self.forget(alert);
        let labels = alert.labels.iter().map(|(name, value)| name.len() + value.len());
        let annotations = alert.annotations.iter().map(|(name, text)| name.len() + text.len());
        let bytes = ALERT_BYTES + reason.len() + labels.chain(annotations).sum::<usize>();
        self.0.push_back(RefusalEntry { alert: alert.clone(), reason, since: Instant::now(), bytes });
    }

    pub(super) fn reason(&self, labels: &model::LabelSet) -> Option<&str> {
        self.0.iter().find(|kept| kept.alert.labels == *labels).map(|kept| &*kept.reason)
    }

    pub(super) fn forget(&mut self, alert: &Alert) {
        self.0.retain(|kept| kept.alert.labels != alert.labels);
    }

    /// Removes the oldest beyond the limits; returns how many.
    pub(super) fn expire(&mut self, now: Instant) -> u64 {
        let mut bytes = self.0.iter().map(|kept| kept.bytes).sum::<usize>();
        let mut expired = 0;
        while let Some(oldest) =
            self.0.pop_front_if(|kept| bytes > KEPT_BYTES_MAX || now.duration_since(kept.since) > KEPT_FOR)
        {
            bytes -= oldest.bytes;
            expired += 1;
        }
        expired
    }
}

impl AlertReceivers {
    /// Returns the counts and the refused alerts of each receiver.
    pub fn states(&self) -> Vec<AlertReceiver> {
        self.0.iter().map(|receiver| shown(receiver)).collect()
    }

    /// Queues all refused alerts again; returns how many.
    pub fn retry(&self) -> usize {
        let mut count = 0;
        for receiver in &self.0 {
            let unsent = &mut *receiver.unsent();
            unsent.expire();
            for RefusalEntry { alert, .. } in &unsent.refused.0 {
                unsent.alerts.entry(alert.labels.clone()).or_insert_with(|| alert.clone());
                count += 1;
            }
            receiver.changed.notify_one();
        }
        count
    }
}

/// The counts and the refused alerts of one receiver.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(description = "")]
#[expect(missing_docs, reason = "comments on the fields would change the schema")]
pub struct AlertReceiver {
    /// Its key in `collector.rules` and its address without the path: `chats[2] (discord) https://discord.com`.
    pub receiver: String,
    /// Whether the last message could not be delivered, and is being retried.
    pub failing: bool,
    /// The last message that failed or was refused, even if later ones were delivered.
    pub last_failure: Option<ReceiverFailure>,
    /// Alerts that are not sent yet.
    pub waiting: u64,
    /// Alerts sent since start-up. `refused`, `dropped` and `expired` cover the same period.
    pub sent: u64,
    pub refused: u64,
    /// Alerts dropped because the queue was full.
    pub dropped: u64,
    /// Refused alerts that were removed by the age or memory limit.
    pub expired: u64,
    /// Refused alerts that are kept now.
    pub kept: u64,
    /// The 100 most recent refused alerts.
    pub kept_alerts: Vec<RefusedAlert>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct ReceiverFailure {
    seconds_ago: u64,
    pub reason: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct RefusedAlert {
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
    #[schemars(extend("enum" = ["firing", "inactive"]))]
    state: String,
    time: Time,
    pub reason: String,
}

fn shown(receiver: &Receiver) -> AlertReceiver {
    let mut unsent = receiver.unsent();
    let AlertCounts { sent, refused, dropped, expired, waiting, kept } = unsent.counts();
    let kept_alerts = unsent
        .refused
        .0
        .iter()
        .rev()
        .take(SHOWN_MAX)
        .map(|RefusalEntry { alert, reason, .. }| RefusedAlert {
            labels: alert.labels.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
            annotations: alert.annotations.iter().cloned().collect(),
            state: alert.state.name().to_owned(),
            time: Time::from_unix_ms(alert.sent_ms()),
            reason: reason.clone(),
        })
        .collect();
    let last_failure = unsent.last_failure.clone();
    let last_failure = last_failure.map(|(at, reason)| ReceiverFailure { seconds_ago: at.elapsed().as_secs(), reason });
    let receiver = receiver.name.clone();
    let failing = unsent.is_unreachable;
    AlertReceiver { receiver, failing, last_failure, waiting, sent, refused, dropped, expired, kept, kept_alerts }
}

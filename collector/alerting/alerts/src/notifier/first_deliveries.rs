//! Remembers when a receiver first accepted each firing alert. The [`log`](super::log) keeps these times across restarts.

use super::route::{AlertKey, alert_key};
use rules::{Alert, AlertState};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Firing alerts per receiver whose time is remembered. Beyond this the oldest are forgotten, and shown as unsent.
const ALERTS_MAX: usize = 100_000;

/// The first delivery of one alert. Times are in milliseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FirstDelivery {
    pub(super) fingerprint: u64,
    pub(super) fired_ms: i64,
    pub(super) accepted_ms: i64,
}

/// The first deliveries to one receiver.
#[derive(Debug, Default)]
pub(super) struct FirstDeliveries {
    /// By the time at which the alert fired, and its fingerprint.
    accepted_ms: BTreeMap<(i64, u64), i64>,
    /// The log is behind.
    pub(super) is_unsaved: bool,
}

impl FirstDeliveries {
    /// Restores what [`FirstDeliveries::list`] returned. Of two entries for one alert, the later one counts.
    pub(super) fn new(saved: impl Iterator<Item = FirstDelivery>) -> FirstDeliveries {
        let entries = saved.map(|first| ((first.fired_ms, first.fingerprint), first.accepted_ms));
        FirstDeliveries { accepted_ms: entries.collect(), is_unsaved: false }
    }

    pub(super) fn list(&self) -> Vec<FirstDelivery> {
        let entries = self.accepted_ms.iter();
        entries
            .map(|(&(fired_ms, fingerprint), &accepted_ms)| FirstDelivery { fingerprint, fired_ms, accepted_ms })
            .collect()
    }

    pub(super) fn accepted_ms(&self, key: AlertKey) -> Option<i64> {
        let (fingerprint, fired_ms) = key;
        self.accepted_ms.get(&(fired_ms, fingerprint)).copied()
    }

    /// Notes that the receiver has accepted this state of an alert.
    pub(super) fn note_accepted(&mut self, alert: &Alert, now_ms: i64) {
        if alert.state != AlertState::Firing {
            return self.forget(alert);
        }
        let (fingerprint, fired_ms) = alert_key(alert);
        if self.accepted_ms.contains_key(&(fired_ms, fingerprint)) {
            return;
        }
        if self.accepted_ms.len() >= ALERTS_MAX {
            self.accepted_ms.pop_first();
        }
        self.accepted_ms.insert((fired_ms, fingerprint), now_ms);
        self.is_unsaved = true;
    }

    /// Forgets an alert that has ended.
    pub(super) fn forget(&mut self, alert: &Alert) {
        let (fingerprint, fired_ms) = alert_key(alert);
        self.is_unsaved |= self.accepted_ms.remove(&(fired_ms, fingerprint)).is_some();
    }
}

//! Reports the delivery of an alert to each receiver, for the alert's tenant.

use super::{AlertReceivers, Receiver};
use model::LabelSet;
use schemars::JsonSchema;
use serde::Serialize;
use service::json::Time;
use std::time::Duration;

/// The delivery status of an alert at one receiver.
#[derive(Serialize, JsonSchema)]
pub struct Delivery {
    receiver: String,
    /// `unsent` while the alert is pending, and if it was silenced before it could be sent.
    #[schemars(extend("enum" = ["sent", "waiting", "failing", "refused", "unsent"]))]
    state: &'static str,
    /// When the receiver first accepted the alert.
    sent_at: Option<Time>,
    /// Seconds since then.
    sent_seconds_ago: Option<f64>,
    /// Why it is failing or was refused; only for callers with the scope `admin`.
    reason: Option<String>,
}

/// Whether a receiver is reachable.
#[derive(Serialize, JsonSchema)]
#[schemars(description = "")]
pub struct ReceiverHealth {
    name: String,
    /// Whether its last message, or the last exchange of silences with it, failed.
    failing: bool,
    /// Only for callers with the scope `admin`, since it may quote the alerts of any tenant.
    reason: Option<String>,
}

impl AlertReceivers {
    /// The receivers that take alerts with these labels.
    fn taking<'a>(&'a self, labels: &'a LabelSet) -> impl Iterator<Item = &'a Receiver> {
        self.0
            .iter()
            .map(|receiver| &**receiver)
            .filter(|receiver| receiver.unsent().router.as_ref().is_none_or(|router| router.route.takes(labels)))
    }

    /// Names the receivers that take alerts with these labels.
    pub fn names_taking(&self, labels: &LabelSet) -> Vec<String> {
        self.taking(labels).map(|receiver| receiver.name.clone()).collect()
    }

    /// Returns the state of one alert at each of its receivers. Reasons for failures are included only with `has_reasons`.
    /// `fired_ms` is `None` while the alert is pending.
    pub fn deliveries(&self, labels: &LabelSet, fired_ms: Option<i64>, has_reasons: bool) -> Vec<Delivery> {
        self.taking(labels).map(|receiver| delivery_status(labels, fired_ms, has_reasons, receiver)).collect()
    }

    /// Returns the health of each receiver. Reasons for failures are included only with `has_reasons`.
    pub fn health(&self, has_reasons: bool) -> Vec<ReceiverHealth> {
        self.0.iter().map(|receiver| receiver_health(has_reasons, receiver)).collect()
    }
}

/// Reports whether a receiver is failing to take alerts or silences.
fn receiver_health(has_reasons: bool, receiver: &Receiver) -> ReceiverHealth {
    let unsent = receiver.unsent();
    let failure = if unsent.is_unreachable { unsent.last_failure.as_ref().map(|(_, reason)| reason) } else { None };
    let reason = failure.or(unsent.silence_problem.as_ref());
    let name = receiver.name.clone();
    let failing = reason.is_some();
    ReceiverHealth { name, failing, reason: if has_reasons { reason.cloned() } else { None } }
}

/// Reports how far an alert has got on its way to one receiver.
fn delivery_status(labels: &LabelSet, fired_ms: Option<i64>, has_reasons: bool, receiver: &Receiver) -> Delivery {
    let unsent = receiver.unsent();
    let now_ms = receiver.clock.now().as_millis();
    let sent_ms =
        fired_ms.and_then(|fired_ms| unsent.first_deliveries.accepted_ms((rules::fingerprint(labels), fired_ms)));
    let is_waiting = unsent.alerts.contains_key(labels);
    let (state, reason) = match unsent.refused.reason(labels) {
        Some(reason) => ("refused", Some(reason)),
        None if is_waiting && unsent.is_unreachable => ("failing", unsent.last_failure.as_ref().map(|last| &*last.1)),
        None if sent_ms.is_some() => ("sent", None),
        None if is_waiting => ("waiting", None),
        None => ("unsent", None),
    };
    Delivery {
        receiver: receiver.name.clone(),
        state,
        sent_at: sent_ms.map(Time::from_unix_ms),
        sent_seconds_ago: sent_ms
            .map(|sent_ms| Duration::from_millis((now_ms - sent_ms).max(0).unsigned_abs()).as_secs_f64()),
        reason: if has_reasons { reason.map(str::to_owned) } else { None },
    }
}

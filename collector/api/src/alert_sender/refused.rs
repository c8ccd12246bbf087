//! Alerts that a receiver refused for good: kept with the reason, shown, and sent again on demand.
//!
//! Always true: only the newest state of an alert is kept, and only until the receiver takes a state of it. So sending again never
//! revives an alert that is over.

use super::{AlertReceivers, Receiver, annotations, moment, object};
use crate::error::ApiError;
use crate::routes::{Access, ApiState};
use axum::Json;
use axum::extract::State;
use http::StatusCode;
use rules::Alert;
use serde_json::{Value, json};
use service::Scope;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// Memory for the refused alerts of one receiver. Beyond it the oldest expire, and are counted.
pub(super) const KEPT_BYTES_MAX: usize = 1 << 20;
/// The same for their age.
pub(super) const KEPT_FOR: Duration = Duration::from_secs(30 * 86_400);
/// The memory of a kept alert without its texts.
const ALERT_BYTES: usize = 512;
/// Alerts that are shown of each receiver. The others are counted.
const SHOWN_MAX: usize = 100;

/// What one receiver refused, the oldest first.
#[derive(Default)]
pub(super) struct Refused(VecDeque<Kept>);

struct Kept {
    alert: Alert,
    reason: String,
    since: Instant,
    bytes: usize,
}

impl Refused {
    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    pub(super) fn keep(&mut self, alert: &Alert, reason: String) {
        self.forget(alert);
        let labels = alert.labels.iter().map(|(name, value)| name.len() + value.len());
        let annotations = alert.annotations.iter().map(|(name, text)| name.len() + text.len());
        let bytes = ALERT_BYTES + reason.len() + labels.chain(annotations).sum::<usize>();
        self.0.push_back(Kept { alert: alert.clone(), reason, since: Instant::now(), bytes });
    }

    pub(super) fn forget(&mut self, alert: &Alert) {
        self.0.retain(|kept| kept.alert.labels != alert.labels);
    }

    /// Removes the oldest beyond the ceilings; returns how many.
    pub(super) fn expire(&mut self, now: Instant) -> u64 {
        let (mut bytes, mut expired) = (self.0.iter().map(|kept| kept.bytes).sum::<usize>(), 0);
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
    /// Queues all refused alerts again; returns how many.
    pub(super) fn retry(&self) -> usize {
        let mut count = 0;
        for receiver in &self.0 {
            let untold = &mut *receiver.untold();
            untold.expire();
            for Kept { alert, .. } in &untold.refused.0 {
                untold.alerts.entry(alert.labels.clone()).or_insert_with(|| alert.clone());
                count += 1;
            }
            receiver.changed.notify_one();
        }
        count
    }
}

/// `GET /api/v1/alerts/receivers`
pub(crate) async fn show(State(state): State<ApiState>, access: Access) -> Result<Json<Value>, ApiError> {
    access.require(Scope::Admin)?;
    let receivers: Vec<Value> = state.alert_receivers.0.iter().map(|receiver| shown(receiver)).collect();
    Ok(Json(json!({ "receivers": receivers })))
}

/// `POST /api/v1/alerts/retry`
pub(crate) async fn retry(
    State(state): State<ApiState>,
    access: Access,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    access.require(Scope::Admin)?;
    Ok((StatusCode::ACCEPTED, Json(json!({ "retried": state.alert_receivers.retry() }))))
}

fn shown(receiver: &Receiver) -> Value {
    let one = |Kept { alert, reason, .. }: &Kept| {
        json!({
            "labels": object(&alert.labels), "annotations": annotations(alert), "state": alert.state.name(),
            "time": moment(alert.told_ms()), "reason": reason,
        })
    };
    let mut untold = receiver.untold();
    let counts = untold.counts();
    json!({
        "receiver": receiver.name, "waiting": counts.waiting, "sent": counts.sent, "refused": counts.refused, "dropped": counts.dropped,
        "expired": counts.expired, "kept": counts.kept, "kept_alerts": untold.refused.0.iter().rev().take(SHOWN_MAX).map(one).collect::<Value>(),
    })
}

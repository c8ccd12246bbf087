//! Sends a test notification, and reports what each receiver responds.
//!
//! Always true:
//! - a test is written and sent like a real alert, but bypasses silences, `match`, grouping and retries;
//! - it does not stay firing: webhooks and chats get its resolution at once, and in an Alertmanager it expires;
//! - a receiver gets at most one test in [`TEST_NOTIFICATION_PAUSE`], whoever asks.

use super::{AlertReceivers, CHAT_PAUSE, Receiver, ReceiverKind, SendOutcome, without_secrets};
use crate::limits::TEST_NOTIFICATION_PAUSE;
use crate::registry::RuleRegistry;
use basics::{ErrorClass, TenantName};
use model::LabelSet;
use rules::{Alert, AlertState};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::{ApiError, timers};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// How long the test fires in an Alertmanager. It must outlast the `group_wait` there, which is 30 seconds by default.
const VALIDITY: Duration = Duration::from_secs(5 * 60);

/// What a receiver did with a test notification.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TestResult {
    /// The receiver's name.
    pub receiver: String,
    /// Whether it accepted the notification and its resolution.
    pub is_accepted: bool,
    /// The HTTP status of its response; `null` if there was none.
    pub status: Option<u16>,
    /// The reason phrase of that status, or why there was no response.
    pub reason: String,
    /// The start of the response's body. Only for callers with the scope `admin`.
    pub body: Option<String>,
}

impl RuleRegistry {
    /// The alert of a tenant's test. It has a random label, because an Alertmanager does not repeat an alert that it has just sent.
    pub fn test_alert(&self, tenant: &TenantName, now_ms: i64) -> Alert {
        let mut id = [0; 4];
        service::fill_random(&mut id);
        let id = format!("{:08x}", u32::from_le_bytes(id));
        let labels = LabelSet::new(vec![("alertname".into(), "TestNotification".into()), ("test".into(), id.into())]);
        let mut alert = Alert::raised(self.sent_labels(tenant, &labels), now_ms, now_ms);
        let summary = self.language().choose(
            "This is a test notification from Outrigger. Nothing is wrong, and no action is needed.",
            "Outrigger에서 보낸 테스트 알림입니다. 실제 문제가 아니므로 조치할 필요가 없습니다.",
        );
        alert.annotations.push(("summary".to_owned(), summary.to_owned()));
        alert
    }
}

impl AlertReceivers {
    /// Sends a test to the named receiver, or to all. A name may be given by its first word, such as `chats[0]`.
    pub async fn send_test(&self, name: Option<&str>, alert: Alert) -> Result<Vec<TestResult>, ApiError> {
        let receivers = self.named(name)?;
        start_pause(&receivers)?;
        let mut tests = JoinSet::new();
        for (index, receiver) in receivers.into_iter().enumerate() {
            let alert = alert.clone();
            tests.spawn(async move { (index, receiver.test(alert).await) });
        }
        let mut results = tests.join_all().await;
        results.sort_by_key(|(index, _)| *index);
        Ok(results.into_iter().map(|(_, result)| result).collect())
    }

    /// Tells the receivers the address for links, which they otherwise learn from the first alert.
    pub(crate) fn set_external_url(&self, url: &str) {
        for receiver in &self.0 {
            url.clone_into(&mut receiver.unsent().external_url);
        }
    }

    fn named(&self, name: Option<&str>) -> Result<Vec<Arc<Receiver>>, ApiError> {
        if self.0.is_empty() {
            return Err(ApiError::new(ErrorClass::Invalid, wording::alerting::no_receivers()));
        }
        let Some(name) = name else { return Ok(self.0.clone()) };
        let Some(receiver) = self.0.iter().find(|receiver| receiver.name == name || receiver.key() == name) else {
            let keys: Vec<&str> = self.0.iter().map(|receiver| receiver.key()).collect();
            return Err(ApiError::parameter("receiver", wording::alerting::unknown_receiver(keys.join(", "))));
        };
        Ok(vec![receiver.clone()])
    }
}

/// Notes the time of a test in all receivers, unless one of them had a test too recently.
fn start_pause(receivers: &[Arc<Receiver>]) -> Result<(), ApiError> {
    let now = Instant::now();
    // All callers lock in the order of the configuration.
    let mut states: Vec<_> = receivers.iter().map(|receiver| receiver.unsent()).collect();
    let pause_end = states.iter().filter_map(|state| state.last_test).max().map(|last| last + TEST_NOTIFICATION_PAUSE);
    if let Some(pause_end) = pause_end.filter(|pause_end| *pause_end > now) {
        let seconds = (pause_end - now).as_secs() + 1;
        let message = wording::alerting::test_too_soon(seconds);
        return Err(ApiError::new(ErrorClass::Quota, message));
    }
    for state in &mut states {
        state.last_test = Some(now);
    }
    Ok(())
}

impl Receiver {
    /// Its key in the configuration, such as `chats[0]`.
    fn key(&self) -> &str {
        self.name.split(' ').next().unwrap_or_default()
    }

    async fn test(&self, mut alert: Alert) -> TestResult {
        let result = self.post_test(&alert).await;
        let takes_resolutions = self.unsent().router.as_ref().is_some_and(|router| router.route.send_resolved);
        if !result.is_accepted || !takes_resolutions {
            return result;
        }
        if matches!(self.kind, ReceiverKind::Chat(_)) {
            tokio::time::sleep(timers::scaled(CHAT_PAUSE)).await;
        }
        alert.state = AlertState::Resolved { at_ms: alert.sent_ms() };
        let resolution = self.post_test(&alert).await;
        if resolution.is_accepted {
            return result;
        }
        TestResult {
            reason: format!("{} (for the resolution; the test itself was accepted)", resolution.reason),
            ..resolution
        }
    }

    async fn post_test(&self, alert: &Alert) -> TestResult {
        let receiver = self.name.clone();
        match self.exchange(std::slice::from_ref(alert), VALIDITY).await {
            Ok(response) => TestResult {
                receiver,
                is_accepted: response.status.is_success(),
                status: Some(response.status.as_u16()),
                reason: response.status.canonical_reason().unwrap_or_default().to_owned(),
                body: Some(response.excerpt).filter(|excerpt| !excerpt.is_empty()),
            },
            Err(outcome) => {
                let reason = match outcome {
                    SendOutcome::Later(reason) | SendOutcome::Refused(reason) | SendOutcome::Failed(reason) => reason,
                    SendOutcome::Yes => String::new(),
                };
                let reason = without_secrets(reason, &self.url);
                TestResult { receiver, is_accepted: false, status: None, reason, body: None }
            }
        }
    }
}

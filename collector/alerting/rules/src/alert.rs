//! The life cycle of one alert.

use crate::url::url_query;
use basics::millis;
use model::LabelSet;
use std::time::Duration;

/// An alert of one series.
#[derive(Debug, Clone, PartialEq)]
pub struct Alert {
    /// The labels that identify it.
    pub labels: LabelSet,
    /// Texts for people.
    pub annotations: Vec<(String, String)>,
    /// The query's latest value.
    pub value: f64,
    /// Its state.
    pub state: AlertState,
    /// When the series appeared, in milliseconds.
    pub active_ms: i64,
    /// When it fired.
    pub fired_ms: Option<i64>,
    /// The path of the page that shows its chart or its records. It is set in the alerts to send, unless the rule's query is not known.
    pub link: Option<String>,
    /// The start of the oldest window in which late records raised it; else `active_ms`.
    pub(crate) earliest_ms: i64,
    /// When its series first went missing, while the alert keeps firing.
    pub(crate) missing_ms: Option<i64>,
    /// When it was last sent.
    pub(crate) sent_ms: Option<i64>,
}

/// The state of an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AlertState {
    /// The series is there, and not yet for long enough.
    Pending,
    /// Notifications are sent.
    Firing,
    /// It has ended; kept for a while, so that its end is sent.
    Resolved {
        /// In milliseconds.
        at_ms: i64,
    },
}

impl AlertState {
    /// As in the label `alertstate` and in responses.
    pub fn name(self) -> &'static str {
        match self {
            AlertState::Pending => "pending",
            AlertState::Firing => "firing",
            AlertState::Resolved { .. } => "inactive",
        }
    }
}

/// How long the end of an alert keeps being sent.
const END_RESENT_MS: i64 = 15 * 60_000;
/// How long the end of an alert is saved while a receiver has not accepted all alerts.
const END_KEPT_MS: i64 = 24 * 3_600_000;
/// The interval at which a firing alert is resent.
pub const RESEND_INTERVAL: Duration = Duration::from_secs(60);

impl Alert {
    /// A firing alert with these labels, which are also its annotations, to try a template on.
    pub fn sample(labels: LabelSet) -> Alert {
        Alert {
            annotations: labels.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
            labels,
            value: 1.0,
            state: AlertState::Firing,
            active_ms: 0,
            fired_ms: Some(0),
            link: None,
            earliest_ms: 0,
            missing_ms: None,
            sent_ms: None,
        }
    }

    /// A firing alert that no rule raised, as it is sent at `now_ms`.
    pub fn raised(labels: LabelSet, fired_ms: i64, now_ms: i64) -> Alert {
        let times =
            Alert { active_ms: fired_ms, fired_ms: Some(fired_ms), sent_ms: Some(now_ms), ..Alert::sample(labels) };
        Alert { annotations: Vec::new(), earliest_ms: fired_ms, ..times }
    }

    /// The same state, as it is sent once more at `now_ms`.
    #[must_use]
    pub fn resent_at(&self, now_ms: i64) -> Alert {
        Alert { sent_ms: Some(self.sent_ms().max(now_ms)), ..self.clone() }
    }

    /// When it was last sent, in milliseconds; when it became active if it never was.
    pub fn sent_ms(&self) -> i64 {
        self.sent_ms.unwrap_or(self.active_ms)
    }

    /// See [`fingerprint`].
    pub fn fingerprint(&self) -> u64 {
        fingerprint(&self.labels)
    }

    /// Its address on the Alerts page; empty without an `external_url`. The address also holds `link`, so that it still
    /// leads to the chart or the records when the alert is over. A `link` that is a whole URL is the address itself.
    pub fn url(&self, external_url: &str) -> String {
        if let Some(url) = self.link.as_ref().filter(|link| link.starts_with("http")) {
            return url.clone();
        }
        if external_url.is_empty() {
            return String::new();
        }
        let link = self.link.as_deref().unwrap_or_default();
        let link = link.strip_prefix("/ui/").map(|rest| format!("&in={}", rest.replacen('?', "&", 1)));
        let rule = url_query(self.labels.get("alertname")).unwrap_or_default();
        format!("{external_url}/ui/alerts?open={:016x}&rule={rule}{}", self.fingerprint(), link.unwrap_or_default())
    }

    pub(crate) fn is_active(&self) -> bool {
        !matches!(self.state, AlertState::Resolved { .. })
    }

    /// Notes that its series is present now. It fires once it has been active for `hold`.
    pub(crate) fn see(&mut self, hold: Duration, now_ms: i64) {
        self.missing_ms = None;
        let held = now_ms.saturating_sub(self.active_ms);
        if self.state == AlertState::Pending && held >= millis(hold) {
            self.state = AlertState::Firing;
            self.fired_ms = Some(now_ms);
        }
    }

    /// Notes that late records have shown a pending alert to be active since an earlier time.
    pub(crate) fn backdate(&mut self, hold: Duration, active_ms: i64, now_ms: i64) {
        if self.state == AlertState::Pending {
            self.active_ms = self.active_ms.min(active_ms);
            self.see(hold, now_ms);
        }
    }

    /// Fires because of late records from this time on. Their own windows have already lasted for the rule's `for`.
    pub(crate) fn fire_late(&mut self, earliest_ms: i64, now_ms: i64) {
        self.state = AlertState::Firing;
        self.fired_ms = self.fired_ms.or(Some(now_ms));
        self.earliest_ms = self.earliest_ms.min(earliest_ms);
    }

    /// Notes that its series is missing. False when the alert may be forgotten at once.
    pub(crate) fn miss(&mut self, keep_firing: Duration, now_ms: i64) -> bool {
        match self.state {
            AlertState::Pending => false,
            AlertState::Firing => {
                let since = *self.missing_ms.get_or_insert(now_ms);
                if now_ms.saturating_sub(since) >= millis(keep_firing) {
                    self.state = AlertState::Resolved { at_ms: now_ms };
                }
                true
            }
            AlertState::Resolved { .. } => true,
        }
    }

    /// Whether its end has been sent for long enough. While a receiver is behind it is kept, for a restart to send it.
    pub(crate) fn is_expired(&self, now_ms: i64, is_receiver_behind: bool) -> bool {
        let AlertState::Resolved { at_ms } = self.state else { return false };
        // After a restart it is unknown whether the end was delivered, so it is sent once more however old it is.
        self.sent_ms.is_some()
            && now_ms.saturating_sub(at_ms) >= if is_receiver_behind { END_KEPT_MS } else { END_RESENT_MS }
    }

    /// Whether it must be sent now.
    pub(crate) fn is_due(&self, now_ms: i64, resend_interval: Duration) -> bool {
        let is_sent_recently = self.sent_ms.is_some_and(|sent| now_ms.saturating_sub(sent) < millis(resend_interval));
        match self.state {
            AlertState::Pending => false,
            AlertState::Firing => !is_sent_recently,
            AlertState::Resolved { at_ms } => {
                self.sent_ms.is_none_or(|sent| sent < at_ms) || !(is_sent_recently || self.is_expired(now_ms, false))
            }
        }
    }
}

/// Identifies an alert by its labels, as Alertmanager does: FNV-1a over names and values, each followed by the byte 255.
pub fn fingerprint(labels: &LabelSet) -> u64 {
    let texts = labels.iter().flat_map(|(name, value)| [name, value]);
    let bytes = texts.flat_map(|text| text.bytes().chain([0xff]));
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

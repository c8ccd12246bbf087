//! What the watcher does when it cannot notice everything: it examines the worst candidates only, and sends an alert about that.
//!
//! Start at [`Shortfall::note_check`].

use super::END_RESENT;
use basics::Timestamp;
use executor::CutShort;
use findings::{FindingsResult, OPEN_INCIDENTS_MAX};
use model::LabelSet;
use rules::{Alert, AlertState};
use std::time::Duration;
use wording::Language;

const ALERT_NAME: &str = "IncidentsMayBeMissed";
/// The candidates of each detector after a look has run out of time or memory. New ones come before tracked ones.
const REDUCED_CANDIDATES_MAX: usize = 50;
/// After this time, a look tries all candidates again.
const REDUCED_FOR: Duration = Duration::from_secs(10 * 60);
/// Looks in a row that must fall short before the alert fires. One may have met a busy moment.
const SHORT_CHECKS_MIN: u32 = 3;

/// How complete the latest looks at a tenant were.
#[derive(Debug, Default)]
pub(super) struct Shortfall {
    /// When the last look that ran out of time or memory was.
    overloaded: Option<Timestamp>,
    short_check_count: u32,
    alert: Option<ShortfallAlert>,
}

#[derive(Debug)]
struct ShortfallAlert {
    reason: Reason,
    fired: Timestamp,
    resolved: Option<Timestamp>,
}

#[derive(Debug, Clone, Copy)]
enum Reason {
    Overload,
    TooManyOpen,
}

impl Shortfall {
    /// How many candidates each detector examines in a look at this time.
    pub(super) fn candidates_max(&self, now: Timestamp) -> usize {
        if self.is_reduced(now) { REDUCED_CANDIDATES_MAX } else { usize::MAX }
    }

    /// Notes the look that began at `now`, and returns whether the alert has fired or resolved.
    pub(super) fn note_check(&mut self, result: &FindingsResult, open_count: usize, now: Timestamp) -> bool {
        let is_overloaded = matches!(result.cut_short, Some(CutShort::Deadline | CutShort::Memory));
        let reason = if is_overloaded || result.lacks_metrics || (self.is_reduced(now) && result.has_more) {
            Some(Reason::Overload)
        } else {
            (open_count >= OPEN_INCIDENTS_MAX).then_some(Reason::TooManyOpen)
        };
        if is_overloaded {
            self.overloaded = Some(now);
        }
        self.short_check_count = if reason.is_some() { self.short_check_count.saturating_add(1) } else { 0 };
        let firing = self.alert.as_mut().filter(|alert| alert.resolved.is_none());
        match (firing, reason) {
            (Some(alert), None) => alert.resolved = Some(now),
            (None, Some(reason)) if self.short_check_count >= SHORT_CHECKS_MIN => {
                self.alert = Some(ShortfallAlert { reason, fired: now, resolved: None });
            }
            (Some(_), Some(_)) | (None, _) => return false,
        }
        true
    }

    /// The alert while it fires, and while its end is resent.
    pub(super) fn alert(&self, language: Language, now: Timestamp) -> Option<Alert> {
        let ShortfallAlert { reason, fired, resolved } = self.alert.as_ref()?;
        if resolved.is_some_and(|resolved| now.since(resolved) >= END_RESENT) {
            return None;
        }
        let labels = [("alertname", ALERT_NAME), ("severity", "critical")];
        let labels = LabelSet::new(labels.map(|(name, value)| (name.into(), value.into())).into());
        let mut alert = Alert::raised(labels, fired.as_millis(), now.as_millis());
        if let Some(resolved) = resolved {
            alert.state = AlertState::Resolved { at_ms: resolved.as_millis() };
        }
        let summary = match reason {
            Reason::Overload => language.choose(
                "The check for incidents runs out of time or memory, so some faults are not examined".to_owned(),
                "인시던트 검사의 시간이나 메모리가 부족해 일부 장애를 검사하지 못합니다".to_owned(),
            ),
            Reason::TooManyOpen => language.choose(
                format!("{OPEN_INCIDENTS_MAX} incidents are open, so the least urgent faults get none"),
                format!("인시던트 {OPEN_INCIDENTS_MAX}건이 열려 있어 긴급도가 낮은 장애는 인시던트가 되지 않습니다"),
            ),
        };
        alert.annotations.push(("summary".to_owned(), summary));
        Some(alert)
    }

    fn is_reduced(&self, now: Timestamp) -> bool {
        self.overloaded.is_some_and(|overloaded| now.since(overloaded) < REDUCED_FOR)
    }
}

#[cfg(test)]
mod tests;

//! Validates a silence that a caller wants to add.

use super::recurrence::NewRecurrence;
use super::{Matcher, Matchers, Silence};
use crate::limits::{
    AUTHOR_CHARS_MAX, RECURRING_SILENCE_DURATION_DEFAULT, RECURRING_SILENCE_DURATION_MAX, SILENCE_DELAY_MAX,
    SILENCE_DURATION_MAX, SILENCE_MATCHERS_MAX, SILENCE_REASON_CHARS_MAX, SILENCE_REGEXES_MAX, SILENCE_TEXT_BYTES_MAX,
};
use basics::{Timestamp, millis};
use model::LabelSet;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::tenant_file::one_line;
use wording::Wording;

/// A silence to create.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(description = "")]
pub struct NewSilence {
    /// An alert is silenced if all matchers match. At least one must not match an empty value.
    matchers: Vec<Matcher>,
    /// The start time, in RFC 3339, within a year. Defaults to now.
    start: Option<String>,
    /// The duration from the start, such as `4h`, up to 90 days. Set either this or `until`. With `repeat`, the limit
    /// and the default are a year.
    #[serde(rename = "for")]
    duration: Option<String>,
    /// The end time, in RFC 3339.
    until: Option<String>,
    /// Limits the silence to some hours of each week, between its start and its end.
    repeat: Option<NewRecurrence>,
    #[schemars(length(min = 1, max = SILENCE_REASON_CHARS_MAX))]
    reason: String,
    /// The author. Required without authentication; otherwise the name of the credential is used.
    by: Option<String>,
}

impl NewSilence {
    /// Validates the silence, and gives it an id. `caller` is the name of the credential, if any. An error names the invalid field.
    pub fn checked(self, caller: Option<String>, now_ms: i64) -> Result<Silence, ApiError> {
        let recurrence = self.repeat.as_ref().map(NewRecurrence::checked).transpose()?;
        let requested_start_ms = self.starts_ms(now_ms)?;
        let ends_ms = self.ends_ms(requested_start_ms)?;
        if ends_ms <= now_ms {
            return Err(ApiError::parameter("start", wording::alerting::silence_has_ended()));
        }
        // A start in the past would mute resolutions that were due before the silence existed.
        let starts_ms = requested_start_ms.max(now_ms);
        let reason = one_line("reason", &self.reason, SILENCE_REASON_CHARS_MAX)?;
        let by = match (caller, &self.by) {
            (Some(name), _) => name,
            (None, Some(name)) => one_line("by", name, AUTHOR_CHARS_MAX)?,
            (None, None) => {
                let message = "by must be the name of the silence's author; on the command line, pass --by NAME";
                return Err(ApiError::parameter("by", message));
            }
        };
        let matchers = checked_matchers(self.matchers).map_err(|message| ApiError::parameter("matchers", message))?;
        let mut id = [0; 8];
        service::fill_random(&mut id);
        let id = format!("{:016x}", u64::from_le_bytes(id));
        let silence = Silence { id, matchers, starts_ms, ends_ms, recurrence, by, reason };
        if silence.periods_after(now_ms).next().is_none() {
            let message = wording::alerting::silence_never_occurs();
            return Err(ApiError::parameter("repeat", message));
        }
        Ok(silence)
    }

    fn starts_ms(&self, now_ms: i64) -> Result<i64, ApiError> {
        let Some(start) = &self.start else { return Ok(now_ms) };
        let starts_ms = Timestamp::parse_rfc3339(start).map(Timestamp::as_millis);
        starts_ms
            .filter(|starts_ms| *starts_ms <= now_ms + millis(SILENCE_DELAY_MAX))
            .ok_or_else(|| ApiError::parameter("start", wording::alerting::silence_starts_too_late()))
    }

    fn ends_ms(&self, starts_ms: i64) -> Result<i64, ApiError> {
        let ends_ms = match (&self.duration, &self.until) {
            (Some(duration), None) => {
                basics::quantity::parse_duration_ms::<i64>(duration).ok().map(|ms| starts_ms.saturating_add(ms))
            }
            (None, Some(until)) => Timestamp::parse_rfc3339(until).map(Timestamp::as_millis),
            (None, None) if self.repeat.is_some() => Some(starts_ms + millis(RECURRING_SILENCE_DURATION_DEFAULT)),
            (None, None) | (Some(_), Some(_)) => None,
        };
        let (duration_max, message) = if self.repeat.is_some() {
            (RECURRING_SILENCE_DURATION_MAX, wording::alerting::recurring_silence_too_long())
        } else {
            let message = wording::alerting::silence_too_long();
            (SILENCE_DURATION_MAX, message)
        };
        let allowed_ms = starts_ms + 1..=starts_ms + millis(duration_max);
        ends_ms.filter(|ends_ms| allowed_ms.contains(ends_ms)).ok_or_else(|| ApiError::parameter("for", message))
    }
}

fn checked_matchers(matchers: Vec<Matcher>) -> Result<Matchers, Wording> {
    let bytes: usize = matchers.iter().map(|matcher| matcher.name.len() + matcher.value.len()).sum();
    let regexes = matchers.iter().filter(|matcher| matcher.is_regex).count();
    if matchers.len() > SILENCE_MATCHERS_MAX || bytes > SILENCE_TEXT_BYTES_MAX || regexes > SILENCE_REGEXES_MAX {
        return Err(format!(
            "a silence can have at most {SILENCE_MATCHERS_MAX} matchers, {SILENCE_TEXT_BYTES_MAX} bytes in total, \
             and {SILENCE_REGEXES_MAX} regular expressions"
        )
        .into());
    }
    if matchers.iter().any(|matcher| matcher.name.is_empty()) {
        return Err("a matcher needs a label name".into());
    }
    let matchers = Matchers::compile(matchers)?;
    if matchers.matches(&LabelSet::default()) {
        return Err(wording::alerting::matchers_match_everything());
    }
    if let Some(name) = matchers.find_contradiction() {
        return Err(wording::alerting::contradicting_matchers(name));
    }
    Ok(matchers)
}

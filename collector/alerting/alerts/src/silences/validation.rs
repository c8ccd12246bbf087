//! Validates a silence that a caller wants to add.

use super::{Matcher, Matchers, Silence};
use crate::limits::{
    AUTHOR_CHARS_MAX, SILENCE_DURATION_MAX, SILENCE_MATCHERS_MAX, SILENCE_REASON_CHARS_MAX, SILENCE_REGEXES_MAX,
    SILENCE_TEXT_BYTES_MAX,
};
use basics::{Timestamp, millis};
use model::LabelSet;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::tenant_file::one_line;

/// A silence to create.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(description = "")]
pub struct NewSilence {
    /// An alert is silenced if all matchers match. At least one must not match an empty value.
    matchers: Vec<Matcher>,
    /// The duration of the silence, such as `4h`, up to 90 days. Set either this or `until`.
    #[serde(rename = "for")]
    duration: Option<String>,
    /// The end time, in RFC 3339.
    until: Option<String>,
    #[schemars(length(min = 1, max = SILENCE_REASON_CHARS_MAX))]
    reason: String,
    /// The author. Required without authentication; otherwise the name of the credential is used.
    by: Option<String>,
}

impl NewSilence {
    /// Validates the silence, and gives it an id. `caller` is the name of the credential, if any. An error names the invalid field.
    pub fn checked(self, caller: Option<String>, now_ms: i64) -> Result<Silence, ApiError> {
        let ends_ms = match (&self.duration, &self.until) {
            (Some(duration), None) => {
                basics::quantity::parse_duration_ms::<i64>(duration).ok().map(|ms| now_ms.saturating_add(ms))
            }
            (None, Some(until)) => Timestamp::parse_rfc3339(until).map(|time| time.as_millis()),
            (None, None) | (Some(_), Some(_)) => None,
        };
        let ends_ms = ends_ms.filter(|ends_ms| (now_ms + 1..=now_ms + millis(SILENCE_DURATION_MAX)).contains(ends_ms));
        let ends_ms = ends_ms.ok_or_else(|| {
            let message = "a silence must end within 90 days: set either `for`, such as 4h, or `until` in RFC 3339";
            ApiError::parameter("for", message)
        })?;
        let reason = one_line("reason", &self.reason, SILENCE_REASON_CHARS_MAX)?;
        let by = caller.map_or_else(|| one_line("by", &self.by.unwrap_or_default(), AUTHOR_CHARS_MAX), Ok)?;
        let matchers = checked_matchers(self.matchers).map_err(|message| ApiError::parameter("matchers", message))?;
        let mut id = [0; 8];
        service::fill_random(&mut id);
        Ok(Silence { id: format!("{:016x}", u64::from_le_bytes(id)), matchers, starts_ms: now_ms, ends_ms, by, reason })
    }
}

fn checked_matchers(matchers: Vec<Matcher>) -> Result<Matchers, String> {
    let bytes: usize = matchers.iter().map(|matcher| matcher.name.len() + matcher.value.len()).sum();
    let regexes = matchers.iter().filter(|matcher| matcher.is_regex).count();
    if matchers.len() > SILENCE_MATCHERS_MAX || bytes > SILENCE_TEXT_BYTES_MAX || regexes > SILENCE_REGEXES_MAX {
        return Err(format!(
            "a silence can have at most {SILENCE_MATCHERS_MAX} matchers, {SILENCE_TEXT_BYTES_MAX} bytes in total, \
             and {SILENCE_REGEXES_MAX} regular expressions"
        ));
    }
    if matchers.iter().any(|matcher| matcher.name.is_empty()) {
        return Err("a matcher needs a label name".to_owned());
    }
    let matchers = Matchers::compile(matchers)?;
    if matchers.matches(&LabelSet::default()) {
        return Err("at least one matcher must not match an empty value, such as alertname=DiskFull".to_owned());
    }
    Ok(matchers)
}

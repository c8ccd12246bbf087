//! How rules behave while data of other collectors is missing.
//!
//! Rules go on with the data that is there, so new alerts fire. No alert ends, because its series may only be out of sight. A
//! collector may be gone for good, so each absence holds alerts for a limited time. Every rule reports the absence as its error.
//! Samples that the database cannot return hold the alerts of their rule without a limit.

use crate::group::Group;
use crate::limits::MISSING_HOLD_MAX;
use basics::millis;
use std::collections::BTreeMap;

/// The collectors whose data is missing, and since when, in milliseconds.
#[derive(Debug, Default)]
pub struct MissingCollectors(BTreeMap<String, i64>);

impl MissingCollectors {
    /// Notes all that is missing now: whose data, such as `collector b`, and from which time on if that is known.
    pub fn update(&mut self, missing: impl IntoIterator<Item = (String, Option<i64>)>, now_ms: i64) {
        let known = std::mem::take(&mut self.0);
        for (whose, since_ms) in missing {
            let since_ms = known.get(&whose).copied().unwrap_or(now_ms).min(since_ms.unwrap_or(now_ms));
            self.0.insert(whose, since_ms);
        }
    }

    /// Prepares a group for the evaluation that follows at once.
    pub fn prepare(&self, group: &mut Group, now_ms: i64) {
        group.holds_alerts = !group.is_removed
            && self.0.values().any(|since_ms: &i64| now_ms.saturating_sub(*since_ms) < millis(MISSING_HOLD_MAX));
        group.missing = (!self.0.is_empty()).then(|| {
            let whose = self.0.keys().map(String::as_str).collect::<Vec<_>>().join(" and ");
            let effect = if group.holds_alerts {
                format!("alerts will not resolve for up to {} minutes", MISSING_HOLD_MAX.as_secs() / 60)
            } else {
                "see the ingestion page of the web UI".to_owned()
            };
            format!("the rule was evaluated, but data from {whose} may be missing: {effect}")
        });
    }
}

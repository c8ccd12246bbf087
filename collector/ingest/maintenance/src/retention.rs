//! The retention in effect: what the configuration says, completed by what the data directory remembers.
//!
//! Always true: only a setting shortens a retention. A missing setting keeps each record for the longer of its remembered
//! retention and the default, so a start without the configuration deletes nothing early.
//!
//! Start at [`Retention::read`]. [`crate::Expiry`] saves it, and applies it over time.

mod file;

use basics::{Disk, StateError, Timestamp, error_chain};
use engine::expiry::{RetentionRule, RetentionRules, TenantNames};
use engine::retention::RetentionSettings;
use file::Remembered;
use pipeline::Telemetry;
use pipeline::limits::RETENTION;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

/// The settings of one signal. `None` stands for a key that the configuration lacks.
#[derive(Debug, Clone, Default)]
pub struct ConfiguredRetention {
    /// How long to keep records that match no rule.
    pub default: Option<Duration>,
    /// The rules, in order.
    pub rules: Option<Vec<RetentionRule>>,
    /// The size limit. It is not remembered, because its absence deletes nothing.
    pub bytes_max: Option<u64>,
}

/// How long the records of one signal are kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Policy {
    pub(crate) default: Duration,
    pub(crate) rules: Vec<RetentionRule>,
}

/// The retention of all signals.
#[derive(Debug, Clone)]
pub struct Retention {
    /// When the directory began to remember. Data that was far older than the default by then had an unknown retention.
    pub(crate) remembered_since: Timestamp,
    pub(crate) signals: BTreeMap<Telemetry, SignalRetention>,
}

#[derive(Debug, Clone)]
pub(crate) struct SignalRetention {
    pub(crate) policy: Policy,
    bytes_max: Option<u64>,
    /// False while neither a setting nor a command has ever said how long this signal is kept.
    pub(crate) is_confirmed: bool,
    /// True when the remembered retention keeps some records for longer than the configuration alone would.
    pub(crate) is_inherited: bool,
    /// True when a setting may keep some records for a shorter time than the last run did.
    pub(crate) is_shortened: bool,
}

impl Retention {
    /// Completes the configuration with what `dir` remembers, and writes nothing. A damaged file remembers nothing.
    ///
    /// # Errors
    /// When the disk fails, or a later version wrote the file.
    pub fn read(
        disk: &dyn Disk,
        dir: &Path,
        configured: &BTreeMap<Telemetry, ConfiguredRetention>,
        now: Timestamp,
    ) -> Result<Retention, StateError> {
        let remembered = match file::read(disk, dir) {
            Err(error @ StateError::Damaged { .. }) => {
                tracing::warn!(error = error_chain(&error), "the remembered retention is lost");
                None
            }
            read => read?,
        };
        let remembered = remembered.unwrap_or(Remembered { since: now, policies: BTreeMap::new() });
        let mut signals = BTreeMap::new();
        for signal in Telemetry::ALL {
            let configured = configured.get(&signal).cloned().unwrap_or_default();
            signals.insert(signal, SignalRetention::new(&configured, remembered.policies.get(&signal)));
        }
        Ok(Retention { remembered_since: remembered.since, signals })
    }

    /// The default retention and the size limit of a signal.
    pub fn settings(&self, signal: Telemetry) -> RetentionSettings {
        let retention = &self.signals[&signal];
        RetentionSettings { keep: retention.policy.default, bytes_max: retention.bytes_max }
    }

    /// The rules of a signal, with its default.
    pub fn rules(&self, signal: Telemetry, tenant_names: TenantNames) -> RetentionRules {
        let policy = &self.signals[&signal].policy;
        RetentionRules { rules: policy.rules.as_slice().into(), default: policy.default, tenant_names }
    }

    /// Each retention that any record may have.
    pub(crate) fn keeps(&self) -> impl Iterator<Item = Duration> {
        self.signals.values().flat_map(|retention| retention.policy.keeps())
    }

    /// Makes `dir` remember the confirmed signals. Blocks for the disk.
    pub(crate) fn save(&self, disk: &dyn Disk, dir: &Path) -> Result<(), StateError> {
        let mut policies = BTreeMap::new();
        for (signal, retention) in &self.signals {
            if retention.is_confirmed {
                policies.insert(*signal, retention.policy.clone());
            }
        }
        let wanted = Remembered { since: self.remembered_since, policies };
        if file::read(disk, dir).is_ok_and(|saved| saved.as_ref() == Some(&wanted)) {
            return Ok(());
        }
        file::write(disk, dir, &wanted)
    }
}

impl SignalRetention {
    fn new(configured: &ConfiguredRetention, remembered: Option<&Policy>) -> SignalRetention {
        let alone = configured.complete(None);
        let policy = configured.complete(remembered);
        let is_shortened = match remembered {
            Some(remembered) => policy.may_shorten(remembered),
            // The last run may have had any retention.
            None => configured.is_set(),
        };
        SignalRetention {
            bytes_max: configured.bytes_max,
            is_confirmed: remembered.is_some() || configured.is_set(),
            is_inherited: policy != alone,
            is_shortened,
            policy,
        }
    }
}

impl ConfiguredRetention {
    fn is_set(&self) -> bool {
        self.default.is_some() || self.rules.is_some()
    }

    /// Fills in the missing keys.
    ///
    /// With `1y` and a rule of `3d` remembered, no settings give `1y` and a rule of `30d`. `retention: 1y` alone gives no rule.
    fn complete(&self, remembered: Option<&Policy>) -> Policy {
        let least = self.default.unwrap_or(RETENTION);
        let default = match (self.default, remembered) {
            (None, Some(remembered)) => remembered.default.max(least),
            (Some(_), _) | (None, None) => least,
        };
        if let Some(rules) = &self.rules {
            return Policy { default, rules: rules.clone() };
        }
        let mut rules = remembered.map(|remembered| remembered.rules.clone()).unwrap_or_default();
        for rule in &mut rules {
            rule.keep = rule.keep.max(least);
        }
        // An earlier rule with the default's retention still hides its records from later rules, so only the last ones are useless.
        while rules.last().is_some_and(|rule| rule.keep == default) {
            rules.pop();
        }
        Policy { default, rules }
    }
}

impl Policy {
    fn keeps(&self) -> impl Iterator<Item = Duration> {
        self.rules.iter().map(|rule| rule.keep).chain([self.default])
    }

    /// True unless this policy obviously keeps every record at least as long as `earlier`.
    fn may_shorten(&self, earlier: &Policy) -> bool {
        // Rules with the same conditions in the same places match the same records.
        let pairs = self.rules.iter().zip(&earlier.rules);
        let shared = pairs.clone().take_while(|(rule, old)| has_same_conditions(rule, old)).count();
        if pairs.take(shared).any(|(rule, old)| rule.keep < old.keep) {
            return true;
        }
        self.keeps().skip(shared).min() < earlier.keeps().skip(shared).max()
    }
}

fn has_same_conditions(rule: &RetentionRule, other: &RetentionRule) -> bool {
    *rule == RetentionRule { keep: rule.keep, ..other.clone() }
}

#[cfg(test)]
mod tests;

//! The keys about retention in `collector.logs`, `collector.traces` and `collector.metrics`.

use super::{check_tenants, tenant_names};
use engine::expiry::RetentionRule;
use maintenance::ConfiguredRetention;
use model::{Level, Telemetry};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigDuration, ConfigSize};
use std::collections::BTreeMap;

/// The keys about retention in the section of one signal.
pub(super) struct RetentionKeys {
    pub(super) signal: Telemetry,
    pub(super) section: &'static str,
    pub(super) retention: Option<ConfigDuration>,
    pub(super) rules: Option<Vec<RetentionRuleConfig>>,
    pub(super) bytes: Option<ConfigSize>,
}

/// Overrides the retention of matching records. A record must meet all conditions of the rule.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RetentionRuleConfig {
    /// The tenants that the rule applies to; all by default.
    #[serde(default)]
    pub tenants: Vec<String>,
    /// The services that the rule applies to, as `name` or `name.namespace`; all by default. `*` is a wildcard.
    #[serde(default)]
    #[schemars(length(max = 256))]
    pub services: Vec<String>,
    /// The levels that the rule applies to; all by default. A failed span has the level `error`, and any other `none`. The rest of
    /// a failed span's trace is kept as long as that span.
    #[serde(default)]
    pub levels: Vec<RetentionLevel>,
    /// Attributes that the resource must have: `k8s.container.name: istio-proxy`. `*` is a wildcard.
    #[serde(default)]
    pub resource: BTreeMap<String, String>,
    /// How long to keep matching records.
    #[schemars(extend("x-least" = "1h"))]
    pub retention: ConfigDuration,
}

/// The level of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RetentionLevel {
    /// The record has no level.
    None,
    /// Severity 1 to 4.
    Trace,
    /// Severity 5 to 8.
    Debug,
    /// Severity 9 to 12.
    Info,
    /// Severity 13 to 16.
    Warn,
    /// Severity 17 to 20.
    Error,
    /// Severity 21 to 24.
    Fatal,
}

/// Overrides the metric retention of some tenants.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TenantRetentionConfig {
    /// The tenants that the rule applies to.
    #[schemars(length(min = 1))]
    pub tenants: Vec<String>,
    /// How long to keep the samples of these tenants.
    #[schemars(extend("x-least" = "1h"))]
    pub retention: ConfigDuration,
}

impl RetentionKeys {
    pub(super) fn check(&self, check: &mut Check<'_>) {
        check_rules(self.section, self.rules.as_deref().unwrap_or_default(), check);
    }

    pub(super) fn settings(&self) -> ConfiguredRetention {
        ConfiguredRetention {
            default: self.retention.map(|retention| retention.0),
            rules: self.rules.as_ref().map(|rules| rules.iter().map(RetentionRuleConfig::settings).collect()),
            bytes_max: self.bytes.map(|size| size.0),
        }
    }
}

impl From<&TenantRetentionConfig> for RetentionRuleConfig {
    fn from(rule: &TenantRetentionConfig) -> RetentionRuleConfig {
        let tenants = rule.tenants.clone();
        let retention = rule.retention;
        RetentionRuleConfig { tenants, services: Vec::new(), levels: Vec::new(), resource: BTreeMap::new(), retention }
    }
}

impl RetentionRuleConfig {
    fn settings(&self) -> RetentionRule {
        RetentionRule {
            tenants: tenant_names(&self.tenants),
            services: self.services.clone(),
            levels: self.levels.iter().map(|level| level.level()).collect(),
            resource: self.resource.clone().into_iter().collect(),
            keep: self.retention.0,
        }
    }

    /// True when this rule obviously matches every record that `other` matches.
    fn covers(&self, other: &RetentionRuleConfig) -> bool {
        fn includes<T: PartialEq>(values: &[T], other: &[T]) -> bool {
            values.is_empty() || (!other.is_empty() && other.iter().all(|item| values.contains(item)))
        }
        includes(&self.tenants, &other.tenants)
            && (self.services.iter().any(|service| matches_everything(service))
                || includes(&self.services, &other.services))
            && includes(&self.levels, &other.levels)
            && self.resource.iter().all(|(key, value)| {
                other.resource.get(key).is_some_and(|other| other == value || matches_everything(value))
            })
    }

    fn has_condition(&self) -> bool {
        !(self.tenants.is_empty() && self.services.is_empty() && self.levels.is_empty() && self.resource.is_empty())
    }
}

/// Whether a pattern consists only of wildcards.
fn matches_everything(pattern: &str) -> bool {
    !pattern.is_empty() && pattern.bytes().all(|byte| byte == b'*')
}

impl RetentionLevel {
    fn level(self) -> Option<Level> {
        match self {
            RetentionLevel::None => None,
            RetentionLevel::Trace => Some(Level::Trace),
            RetentionLevel::Debug => Some(Level::Debug),
            RetentionLevel::Info => Some(Level::Info),
            RetentionLevel::Warn => Some(Level::Warn),
            RetentionLevel::Error => Some(Level::Error),
            RetentionLevel::Fatal => Some(Level::Fatal),
        }
    }
}

/// Reports invalid tenants, and rules that would apply to all records or to none. `section` is the key of the signal.
fn check_rules(section: &str, rules: &[RetentionRuleConfig], check: &mut Check<'_>) {
    let key_of = |index: usize| format!("{section}.retention_rules[{index}]");
    for (index, rule) in rules.iter().enumerate() {
        let key = key_of(index);
        check_tenants(&rule.tenants, &key, check);
        if !rule.has_condition() {
            check.refuse(
                &[&key],
                "the rule has no condition",
                format!("a condition; {section}.retention is the default"),
            );
        }
        if let Some((index, _)) =
            rules[..index].iter().enumerate().find(|(index, earlier): &(usize, &RetentionRuleConfig)| {
                !check.is_invalid(&key_of(*index)) && earlier.covers(rule)
            })
        {
            let message =
                format!("the rule never applies, because retention_rules[{index}] matches all its records first");
            check.refuse(&[&key], message, "narrower rules before wider ones");
        }
    }
}

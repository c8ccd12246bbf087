//! Rules that give some records another retention than the default. The first rule that matches a record counts.

use super::FailedTraces;
use basics::{TenantId, TenantName};
use model::{Level, Severity, Stream, Value};
use std::sync::Arc;
use std::time::Duration;

/// One rule. A record must meet all its conditions; an empty list is no condition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RetentionRule {
    /// The record belongs to one of these tenants.
    pub tenants: Vec<TenantName>,
    /// Its service has one of these names, alone or with its namespace. `*` stands for any characters.
    pub services: Vec<String>,
    /// It has one of these levels; `None` stands for no level.
    pub levels: Vec<Option<Level>>,
    /// Its resource has all these attributes. `*` in a value stands for any characters.
    pub resource: Vec<(String, String)>,
    /// How long it is kept.
    pub keep: Duration,
}

/// Finds the name of a tenant. Rules may name tenants that have no id yet.
pub type TenantNames = Arc<dyn Fn(TenantId) -> Option<TenantName> + Send + Sync>;

/// The rules of one signal.
#[derive(Clone)]
pub struct RetentionRules {
    /// The rules, in order.
    pub rules: Arc<[RetentionRule]>,
    /// How long a record is kept that no rule matches.
    pub default: Duration,
    /// The names of tenants.
    pub tenant_names: TenantNames,
}

/// The rules that can apply to the records of one tenant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TenantRetention<'a> {
    /// The rules with a condition besides the tenant, in order.
    pub rules: Vec<&'a RetentionRule>,
    /// How long the tenant's other records are kept.
    pub default: Duration,
    /// The traces whose spans are kept as long as their failed span, once they are known.
    pub(crate) failed: Option<FailedTraces>,
}

/// How long the records of one stream are kept: those without a level, and those of each level.
#[derive(Debug, Clone, Copy)]
pub struct StreamRetention([Duration; Level::ALL.len() + 1]);

impl std::fmt::Debug for RetentionRules {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("RetentionRules").field("rules", &self.rules).field("default", &self.default).finish()
    }
}

impl RetentionRules {
    /// One retention for all records.
    pub fn uniform(default: Duration) -> RetentionRules {
        RetentionRules { rules: Arc::default(), default, tenant_names: Arc::new(|_| None) }
    }

    /// The rules of a tenant.
    pub fn for_tenant(&self, tenant: TenantId) -> TenantRetention<'_> {
        let has_names = self.rules.iter().any(|rule| !rule.tenants.is_empty());
        self.for_name(has_names.then(|| (self.tenant_names)(tenant)).flatten().as_ref())
    }

    /// The rules of the tenant with this name.
    pub fn for_name(&self, name: Option<&TenantName>) -> TenantRetention<'_> {
        let mut rules = Vec::new();
        for rule in self.rules.iter() {
            let applies = rule.tenants.is_empty() || name.is_some_and(|name| rule.tenants.contains(name));
            if !applies {
                continue;
            }
            if rule.services.is_empty() && rule.levels.is_empty() && rule.resource.is_empty() {
                return TenantRetention { rules, default: rule.keep, failed: None };
            }
            rules.push(rule);
        }
        TenantRetention { rules, default: self.default, failed: None }
    }
}

impl TenantRetention<'_> {
    /// Each retention that a record may have, possibly more than once.
    pub(crate) fn keeps(&self) -> impl Iterator<Item = Duration> {
        self.rules.iter().map(|rule| rule.keep).chain([self.default])
    }

    /// The longest retention that a record may have.
    pub fn longest(&self) -> Duration {
        self.keeps().fold(self.default, Duration::max)
    }

    /// The shortest retention that a record may have.
    pub fn shortest(&self) -> Duration {
        self.keeps().fold(self.default, Duration::min)
    }

    /// True when all records have one retention.
    pub(crate) fn is_uniform(&self) -> bool {
        self.keeps().all(|keep| keep == self.default)
    }

    /// True when a failed span may be kept for longer than the other spans of its stream.
    pub(crate) fn depends_on_level(&self) -> bool {
        !self.is_uniform() && self.rules.iter().any(|rule| !rule.levels.is_empty())
    }

    /// How long the records of a stream are kept, apart from the spans of failed traces.
    pub fn for_stream(&self, stream: &Stream) -> StreamRetention {
        let rules: Vec<_> = self.rules.iter().filter(|rule| rule.matches_stream(stream)).collect();
        StreamRetention(std::array::from_fn(|index| {
            let level = index.checked_sub(1).map(|index| Level::ALL[index]);
            let rule = rules.iter().find(|rule| rule.levels.is_empty() || rule.levels.contains(&level));
            rule.map_or(self.default, |rule| rule.keep)
        }))
    }
}

impl StreamRetention {
    /// How long a record of this severity is kept.
    pub fn for_severity(&self, severity: Severity) -> Duration {
        // Each level has four severities.
        self.0[usize::from(severity.0.div_ceil(4)).min(Level::ALL.len())]
    }
}

impl RetentionRule {
    fn matches_stream(&self, stream: &Stream) -> bool {
        (self.services.is_empty() || self.matches_service(stream))
            && self.resource.iter().all(|(key, pattern)| has_attribute(stream, key, pattern))
    }

    /// Whether a pattern of the rule matches the stream's service, with or without its namespace.
    fn matches_service(&self, stream: &Stream) -> bool {
        let id = stream.service_id();
        let names = [vec![id.name.to_string()], id.qualified_names()].concat();
        // Only a pattern with a dot can mean a namespace: `*-prod` must not match `shop.eu-prod`.
        self.services.iter().any(|pattern| {
            let name_count = if pattern.contains('.') { names.len() } else { 1 };
            names.iter().take(name_count).any(|name| is_match(pattern, name))
        })
    }
}

/// Whether the resource has an attribute whose value matches a pattern.
fn has_attribute(stream: &Stream, key: &str, pattern: &str) -> bool {
    stream.resource.iter().filter(|(name, _)| **name == *key).any(|(_, value)| is_value_match(pattern, value))
}

/// Matches the text that a search shows, so that `7` is both the number and the string. An empty value never matches.
fn is_value_match(pattern: &str, value: &Value) -> bool {
    let mut text = String::new();
    value.plain_text(&mut text);
    !text.is_empty() && is_match(pattern, &text)
}

/// Matches a whole text in any case, as a search does. `*` stands for any characters.
fn is_match(pattern: &str, text: &str) -> bool {
    let pattern = pattern.to_lowercase();
    let text = text.to_lowercase();
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = text.strip_prefix(first).and_then(|text| text.strip_suffix(last));
    between.and_then(|text| middle.split('*').try_fold(text, |text, piece| Some(text.split_once(piece)?.1))).is_some()
}

#[cfg(test)]
mod tests;

//! Rules that tenants save through the API: a count of records, a statistic of them, or a PromQL query, above or below
//! a threshold. docs/formats/saved-rules.md describes the file.
//!
//! Always true:
//! - a saved rule is evaluated from the same text that is exported as a rule file;
//! - it has no template of the caller's, and adds no labels but `service` and `environment`;
//! - its worst [`SAVED_RULE_ALERTS_MAX`] series or groups have an alert each, and one more alert counts the others.

mod threshold;
mod validation;

pub use validation::NewRule;

use crate::limits::{SAVED_RULE_ALERTS_MAX, SAVED_RULES_BYTES_MAX, SAVED_RULES_PER_TENANT_MAX};
use basics::{ByteReader, Disk, ErrorClass, StateFormat, StateLayout, TenantName, Timestamp};
use model::{ENVIRONMENT_KEYS, Field, Filter, GroupColumn, Pipe, Present, Signal, StatColumn};
use rules::{AlertLimit, RuleFile};
use serde_json::json;
use service::ApiError;
use service::tenant_file::{Entry, TenantFile, put_text};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use threshold::{Direction, RuleSource, Threshold, ThresholdUnit};
use wording::Language;

/// What stands in the place of a file's name in the groups of saved rules.
pub const SAVED_RULES_FILE: &str = "(saved)";

/// Stands in the place of the signal in an entry that has the fields of a threshold.
const LONG_ENTRY: &str = "threshold";

/// One saved rule.
#[derive(Debug, Clone, PartialEq)]
pub struct SavedRule {
    /// The name of its alert, and of its group.
    name: String,
    source: RuleSource,
    /// PromQL, a search without pipes, or a search that ends in a `stats` with one function.
    q: String,
    threshold: Threshold,
    /// 0 for PromQL.
    window_minutes: u16,
    /// How long the value must be beyond the threshold.
    for_minutes: u16,
    /// The label `service`, or empty.
    service: String,
    /// The environment that its PromQL has been limited to, or empty.
    environment: String,
    /// Empty where callers have no credentials.
    pub by: String,
    /// When it was saved, in milliseconds since 1970.
    pub saved_ms: i64,
}

impl SavedRule {
    /// The name of the rule and of its alert.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Writes rules as a rule file. Each has a group of its own, so that they are evaluated one at a time.
    pub fn file(rules: &[SavedRule], language: Language) -> String {
        if rules.is_empty() {
            return "groups: []\n".to_owned();
        }
        format!("groups:\n{}", rules.iter().map(|rule| rule.group(language)).collect::<String>())
    }

    /// Reads [`SavedRule::file`] for evaluation, and limits the alerts of each rule.
    pub(crate) fn parse_all(rules: &[SavedRule], language: Language, interval: Duration) -> RuleFile {
        let mut file = RuleFile::parse(SAVED_RULES_FILE, &SavedRule::file(rules, language), interval);
        for rule in rules {
            let is_lower_worse = rule.threshold.direction == Direction::Below;
            file.limit_alerts(&rule.name, AlertLimit { count: SAVED_RULE_ALERTS_MAX, is_lower_worse });
        }
        file
    }

    /// The `expr` or the `search` of the rule, with its comparison.
    pub fn query(&self) -> String {
        let q = &self.q;
        let Threshold { direction, value, unit } = self.threshold;
        let operator = direction.operator();
        let RuleSource::Records(signal) = self.source else {
            return format!("({q}) {operator} {value}");
        };
        let Some((function, _)) = self.last_stats() else {
            return format!("{q} | stats count() as matches | where matches {operator} {value}");
        };
        let column = search_lang::field_name(&function.column(), signal);
        format!("{q} | where {column} {operator} {value}{}", unit.search_suffix())
    }

    /// Its search, parsed; `None` for PromQL.
    fn pipeline(&self) -> Option<(Filter, Vec<Pipe>)> {
        let RuleSource::Records(signal) = self.source else { return None };
        let present = Present { signal, ..Present::from(Timestamp::from_millis(self.saved_ms)) };
        search_lang::parse_pipeline(&self.q, present).ok()
    }

    /// The function and the groups of the `stats` that ends its search.
    fn last_stats(&self) -> Option<(StatColumn, Vec<GroupColumn>)> {
        let Pipe::Stats { mut columns, groups } = self.pipeline()?.1.pop()? else { return None };
        Some((columns.pop()?, groups))
    }

    /// The environment that its query is limited to. A label is a template, so a name that could be one is left out.
    fn environment(&self) -> Option<Box<str>> {
        let filter = self.pipeline().map(|(filter, _)| filter);
        let name = filter.as_ref().map_or(Some(self.environment.as_str()), required_environment)?;
        (!name.contains("{{")).then(|| name.into())
    }

    /// The template of the summary. It has no text of the caller's.
    pub fn summary(&self, language: Language) -> String {
        let Threshold { direction, value, unit } = self.threshold;
        let minutes = self.window_minutes;
        let counted = match self.source {
            RuleSource::Records(_) if self.last_stats().is_some() => None,
            RuleSource::Records(Signal::Logs) => Some(language.choose("log records", "로그 레코드")),
            RuleSource::Records(Signal::Spans) => Some(language.choose("spans", "스팬")),
            RuleSource::Metrics => None,
        };
        if let Some(what) = counted {
            let count = r#"{{ printf "%.0f" $value }}"#;
            return language.choose(
                format!("Matching {what} in {minutes} min: {count} (threshold {value})"),
                format!("{minutes}분간 일치한 {what}: {count}건(임계값 {value})"),
            );
        }
        let current = unit.template("$value");
        let limit = unit.template(&format!("\"{value}\""));
        match (language, direction) {
            (Language::English, _) => format!("The value is {current}, {} the threshold of {limit}", direction.name()),
            (Language::Korean, Direction::Above) => format!("현재 값 {current}, 임계값 {limit} 초과"),
            (Language::Korean, Direction::Below) => format!("현재 값 {current}, 임계값 {limit} 미만"),
        }
    }

    /// A text in JSON is a text in YAML.
    fn group(&self, language: Language) -> String {
        let name = json!(self.name);
        let query = json!(self.query());
        let mut lines = vec![format!("  - name: {name}"), "    rules:".to_owned(), format!("      - alert: {name}")];
        match self.source {
            RuleSource::Records(signal) => {
                lines.push(format!("        signal: {}", signal.name()));
                lines.push(format!("        search: {query}"));
                lines.push(format!("        window: {}m", self.window_minutes));
            }
            RuleSource::Metrics => lines.push(format!("        expr: {query}")),
        }
        if self.for_minutes > 0 {
            lines.push(format!("        for: {}m", self.for_minutes));
        }
        lines.push(format!("        annotations: {{ summary: {} }}", json!(self.summary(language))));
        let environment = self.environment().unwrap_or_default();
        let labels = [("service", self.service.as_str()), ("environment", &environment)]
            .into_iter()
            .filter(|(_, value)| !value.is_empty());
        let labels: Vec<String> = labels.map(|(name, value)| format!("{name}: {}", json!(value))).collect();
        let label = (!labels.is_empty()).then(|| format!("        labels: {{ {} }}", labels.join(", ")));
        lines.into_iter().chain(label).map(|line| line + "\n").collect()
    }

    /// The threshold, if the rule fits a short entry: it fires as soon as more records than this match.
    fn plain_count(&self) -> Option<u32> {
        // All entries are written at each change, so only a search that may have pipes is parsed.
        let is_count = self.source != RuleSource::Metrics && (!self.q.contains('|') || self.last_stats().is_none());
        if !is_count || self.threshold.direction != Direction::Above || self.for_minutes > 0 {
            return None;
        }
        self.threshold.value.to_string().parse().ok()
    }
}

fn required_environment(filter: &Filter) -> Option<&str> {
    match filter {
        Filter::Equals { field: Field::Attribute(key), value } => ENVIRONMENT_KEYS.contains(&&**key).then_some(value),
        Filter::And(all) => all.iter().find_map(required_environment),
        Filter::Or(any) => required_environment(any.first()?)
            .filter(|name| any.iter().all(|filter| required_environment(filter) == Some(name))),
        _ => None,
    }
}

impl Entry for SavedRule {
    const FILE: &str = "saved-rules";
    const FORMAT: StateFormat =
        StateFormat { magic: *b"OTRRULES", version: 1, bytes_max: SAVED_RULES_BYTES_MAX, layout: StateLayout::Single };

    fn name(&self) -> &str {
        &self.name
    }

    /// Plain counts are written as short entries, which every release can read.
    fn write(&self, out: &mut Vec<u8>) {
        let plain_count = self.plain_count();
        put_text(out, &self.name);
        if plain_count.is_none() {
            put_text(out, LONG_ENTRY);
        }
        for text in [self.source.name(), &self.q, &self.service, &self.by] {
            put_text(out, text);
        }
        if let Some(above) = plain_count {
            out.extend(above.to_le_bytes());
        } else {
            put_text(out, &self.environment);
            out.extend([self.threshold.direction as u8, self.threshold.unit as u8]);
            out.extend(self.threshold.value.to_le_bytes());
            out.extend(self.for_minutes.to_le_bytes());
        }
        out.extend(self.window_minutes.to_le_bytes());
        out.extend(self.saved_ms.to_le_bytes());
    }

    fn read(input: &mut ByteReader<'_>) -> Option<SavedRule> {
        let name = input.text()?.to_owned();
        let kind = input.text()?;
        let is_long = kind == LONG_ENTRY;
        let source = RuleSource::from_name(if is_long { input.text()? } else { kind })?;
        let q = input.text()?.to_owned();
        let service = input.text()?.to_owned();
        let by = input.text()?.to_owned();
        let environment = if is_long { input.text()?.to_owned() } else { String::new() };
        let threshold = if is_long {
            let direction = *Direction::ALL.get(usize::from(input.u8()?))?;
            let unit = *ThresholdUnit::ALL.get(usize::from(input.u8()?))?;
            Threshold { direction, unit, value: f64::from_bits(input.u64()?) }
        } else {
            Threshold { direction: Direction::Above, unit: ThresholdUnit::Number, value: f64::from(input.u32()?) }
        };
        let for_minutes = if is_long { input.u16()? } else { 0 };
        let window_minutes = input.u16()?;
        let saved_ms = input.i64()?;
        Some(SavedRule { name, source, q, threshold, window_minutes, for_minutes, service, environment, by, saved_ms })
    }

    /// The fixed part stands for the state of the rule while it is evaluated.
    fn bytes(&self) -> usize {
        4_096 + self.name.len() + self.q.len() + self.service.len() + self.by.len()
    }
}

/// Parses `logs` or `spans`.
pub fn signal_named(name: &str) -> Option<Signal> {
    Signal::ALL.into_iter().find(|signal| signal.name() == name)
}

/// The saved rules of all tenants.
pub struct SavedRules(pub(crate) Arc<TenantFile<SavedRule>>);

impl SavedRules {
    pub(crate) fn open(disk: Arc<dyn Disk>, dir: &Path) -> SavedRules {
        SavedRules(Arc::new(TenantFile::open(disk, dir)))
    }

    /// The rules of each tenant that has some; `None` if the file is damaged.
    pub fn all(&self) -> Option<Arc<BTreeMap<TenantName, Arc<Vec<SavedRule>>>>> {
        self.0.all().ok()
    }

    pub fn for_tenant(&self, tenant: &TenantName) -> Result<Arc<Vec<SavedRule>>, ApiError> {
        self.0.for_tenant(tenant)
    }

    /// Blocks for the disk.
    pub fn add(&self, tenant: &TenantName, rule: SavedRule) -> Result<(), ApiError> {
        self.0.change(tenant, |rules| {
            if rules.iter().any(|other| other.name == rule.name) {
                return Err(name_taken(&rule.name));
            }
            if rules.len() >= SAVED_RULES_PER_TENANT_MAX {
                let message = wording::alerting::too_many_rules(SAVED_RULES_PER_TENANT_MAX);
                return Err(ApiError::new(ErrorClass::TooLarge, message));
            }
            rules.push(rule.clone());
            Ok(())
        })
    }

    /// Replaces a rule. With `saved_ms`, one that was saved at another time is kept. Blocks for the disk.
    ///
    /// Its alerts go on as long as their labels stay the same, which include its name.
    pub fn replace(
        &self,
        tenant: &TenantName,
        name: &str,
        saved_ms: Option<i64>,
        rule: &SavedRule,
    ) -> Result<(), ApiError> {
        self.0.change(tenant, |rules| {
            let index = position(rules, name)?;
            if saved_ms.is_some_and(|seen_ms| seen_ms != rules[index].saved_ms) {
                let message = wording::alerting::rule_changed();
                return Err(ApiError::parameter("saved_at", message).with_code("conflict"));
            }
            if rule.name != name && rules.iter().any(|other| other.name == rule.name) {
                return Err(name_taken(&rule.name));
            }
            rules[index] = rule.clone();
            Ok(())
        })
    }

    /// Blocks for the disk.
    pub fn remove(&self, tenant: &TenantName, name: &str) -> Result<(), ApiError> {
        self.0.change(tenant, |rules| {
            rules.remove(position(rules, name)?);
            Ok(())
        })
    }
}

fn position(rules: &[SavedRule], name: &str) -> Result<usize, ApiError> {
    let index = rules.iter().position(|rule| rule.name == name);
    index.ok_or_else(|| ApiError::new(ErrorClass::NotFound, wording::alerting::rule_not_found(name)))
}

/// The error for a rule whose name is in use.
pub fn name_taken(name: &str) -> ApiError {
    ApiError::parameter("name", wording::alerting::rule_exists(name))
}

#[cfg(test)]
mod tests;

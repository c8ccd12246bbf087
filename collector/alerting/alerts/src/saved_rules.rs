//! Rules that tenants save through the API: "more than N records match this search within M minutes".
//! docs/formats/saved-rules.md describes the file.
//!
//! Always true:
//! - a saved rule is evaluated from the same text that is exported as a rule file;
//! - it has at most one alert, no template of the caller's, and no labels but `service` and `environment`.

mod validation;

pub use validation::NewRule;

use crate::limits::{SAVED_RULES_BYTES_MAX, SAVED_RULES_PER_TENANT_MAX};
use basics::{ByteReader, Disk, ErrorClass, StateFormat, StateLayout, TenantName, Timestamp};
use model::{ENVIRONMENT_KEYS, Field, Filter, Present, Signal};
use serde_json::json;
use service::ApiError;
use service::tenant_file::{Entry, TenantFile, put_text};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

/// What stands in the place of a file's name in the groups of saved rules.
pub const SAVED_RULES_FILE: &str = "(saved)";

/// One saved rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedRule {
    /// The name of its alert, and of its group.
    name: String,
    signal: Signal,
    /// A search without pipes.
    q: String,
    above: u32,
    window_minutes: u16,
    /// The label `service`, or empty.
    service: String,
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
    pub fn file(rules: &[SavedRule]) -> String {
        if rules.is_empty() {
            return "groups: []\n".to_owned();
        }
        format!("groups:\n{}", rules.iter().map(SavedRule::group).collect::<String>())
    }

    fn search(&self) -> String {
        format!("{} | stats count() as matches | where matches > {}", self.q, self.above)
    }

    /// The environment that its search is limited to. A label is a template, so a name that could be one is left out.
    fn environment(&self) -> Option<Box<str>> {
        let present = Present { signal: self.signal, ..Present::from(Timestamp::from_millis(self.saved_ms)) };
        required_environment(&search_lang::parse(&self.q, present).ok()?)
            .filter(|name| !name.contains("{{"))
            .map(Box::from)
    }

    /// A text in JSON is a text in YAML.
    fn group(&self) -> String {
        let SavedRule { name, signal, above, window_minutes, service, .. } = self;
        let name = json!(name);
        let search = json!(self.search());
        let what = match signal {
            Signal::Logs => "log records",
            Signal::Spans => "spans",
        };
        let summary =
            format!("Matching {what} in {window_minutes} min: {{{{ printf \"%.0f\" $value }}}} (threshold {above})");
        let lines = [
            format!("  - name: {name}"),
            "    rules:".to_owned(),
            format!("      - alert: {name}"),
            format!("        signal: {}", signal.name()),
            format!("        search: {search}"),
            format!("        window: {window_minutes}m"),
            format!("        annotations: {{ summary: {} }}", json!(summary)),
        ];
        let environment = self.environment().unwrap_or_default();
        let labels = [("service", service.as_str()), ("environment", &environment)]
            .into_iter()
            .filter(|(_, value)| !value.is_empty());
        let labels: Vec<String> = labels.map(|(name, value)| format!("{name}: {}", json!(value))).collect();
        let label = (!labels.is_empty()).then(|| format!("        labels: {{ {} }}", labels.join(", ")));
        lines.into_iter().chain(label).map(|line| line + "\n").collect()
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

    fn write(&self, out: &mut Vec<u8>) {
        let texts = [&self.name, self.signal.name(), &self.q, &self.service, &self.by];
        for text in texts {
            put_text(out, text);
        }
        out.extend(self.above.to_le_bytes());
        out.extend(self.window_minutes.to_le_bytes());
        out.extend(self.saved_ms.to_le_bytes());
    }

    fn read(input: &mut ByteReader<'_>) -> Option<SavedRule> {
        let name = input.text()?.to_owned();
        let signal = signal_named(input.text()?)?;
        let q = input.text()?.to_owned();
        let service = input.text()?.to_owned();
        let by = input.text()?.to_owned();
        let above = input.u32()?;
        let window_minutes = input.u16()?;
        let saved_ms = input.i64()?;
        Some(SavedRule { name, signal, q, above, window_minutes, service, by, saved_ms })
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
                let message =
                    format!("a tenant can have at most {SAVED_RULES_PER_TENANT_MAX} saved rules; remove one first");
                return Err(ApiError::new(ErrorClass::TooLarge, message));
            }
            rules.push(rule.clone());
            Ok(())
        })
    }

    /// Blocks for the disk.
    pub fn remove(&self, tenant: &TenantName, name: &str) -> Result<(), ApiError> {
        self.0.change(tenant, |rules| {
            let Some(index) = rules.iter().position(|rule| rule.name == name) else {
                return Err(ApiError::new(ErrorClass::NotFound, format!("there is no saved rule named {name:?}")));
            };
            rules.remove(index);
            Ok(())
        })
    }
}

/// The error for a rule whose name is in use.
pub fn name_taken(name: &str) -> ApiError {
    ApiError::parameter("name", format!("a rule named {name:?} already exists; choose another name"))
}

#[cfg(test)]
mod tests;

//! The file in which a data directory remembers its retention. docs/formats/retention.md shows its JSON.

use super::Policy;
use basics::{Disk, MIB, StateError, StateFormat, StateLayout, TenantName, Timestamp};
use engine::expiry::RetentionRule;
use model::Level;
use pipeline::{RETENTION_FILE, Telemetry};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

const FORMAT: StateFormat =
    StateFormat { magic: *b"OTRRETEN", version: 1, bytes_max: 16 * MIB, layout: StateLayout::Single };
/// The name of the level of records that have none.
const NO_LEVEL: &str = "none";

/// What a data directory remembers.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Remembered {
    pub(super) since: Timestamp,
    /// It lacks the signals whose retention was never set or confirmed.
    pub(super) policies: BTreeMap<Telemetry, Policy>,
}

#[derive(Serialize, Deserialize)]
struct StoredState {
    since_ns: i64,
    signals: BTreeMap<String, StoredPolicy>,
}

#[derive(Serialize, Deserialize)]
struct StoredPolicy {
    retention_ms: u64,
    rules: Vec<StoredRule>,
}

#[derive(Serialize, Deserialize)]
struct StoredRule {
    tenants: Vec<String>,
    services: Vec<String>,
    levels: Vec<String>,
    resource: Vec<(String, String)>,
    retention_ms: u64,
}

/// Reads the file; `None` when there is none.
pub(super) fn read(disk: &dyn Disk, dir: &Path) -> Result<Option<Remembered>, StateError> {
    let path = dir.join(RETENTION_FILE);
    let Some(json) = FORMAT.read(disk, &path)? else { return Ok(None) };
    let state: StoredState =
        serde_json::from_slice(&json).map_err(|error| StateError::damaged(&path, error.to_string()))?;
    let mut policies = BTreeMap::new();
    for signal in Telemetry::ALL {
        let Some(stored) = state.signals.get(signal.name()) else { continue };
        let rules: Option<Vec<RetentionRule>> = stored.rules.iter().map(StoredRule::to_rule).collect();
        let rules = rules.ok_or_else(|| StateError::damaged(&path, "a rule has an invalid tenant or level"))?;
        policies.insert(signal, Policy { default: Duration::from_millis(stored.retention_ms), rules });
    }
    Ok(Some(Remembered { since: Timestamp(state.since_ns), policies }))
}

/// Replaces the file.
pub(super) fn write(disk: &dyn Disk, dir: &Path, remembered: &Remembered) -> Result<(), StateError> {
    let mut signals = BTreeMap::new();
    for (signal, policy) in &remembered.policies {
        let rules = policy.rules.iter().map(StoredRule::from_rule).collect();
        let stored = StoredPolicy { retention_ms: basics::unsigned_millis(policy.default), rules };
        signals.insert(signal.name().to_owned(), stored);
    }
    let state = StoredState { since_ns: remembered.since.0, signals };
    let json = serde_json::to_vec(&state).expect("maps with text keys are valid JSON");
    FORMAT.write(disk, &dir.join(RETENTION_FILE), &[&json])
}

impl StoredRule {
    fn from_rule(rule: &RetentionRule) -> StoredRule {
        StoredRule {
            tenants: rule.tenants.iter().map(TenantName::to_string).collect(),
            services: rule.services.clone(),
            levels: rule.levels.iter().map(|level| level.map_or(NO_LEVEL, Level::name).to_owned()).collect(),
            resource: rule.resource.clone(),
            retention_ms: basics::unsigned_millis(rule.keep),
        }
    }

    fn to_rule(&self) -> Option<RetentionRule> {
        let mut levels = Vec::new();
        for name in &self.levels {
            levels.push(if name == NO_LEVEL { None } else { Some(Level::parse(name)?) });
        }
        Some(RetentionRule {
            tenants: self.tenants.iter().map(|name| name.parse().ok()).collect::<Option<_>>()?,
            services: self.services.clone(),
            levels,
            resource: self.resource.clone(),
            keep: Duration::from_millis(self.retention_ms),
        })
    }
}

//! Saved ingestion rules on disk, and their way into ingestion. docs/formats/ingestion-rules.md describes the file.
//!
//! Always true:
//! - a change is in effect on this collector before it is acknowledged;
//! - a tenant's rules have distinct names, because they are counted by name.
//!
//! See [`TenantFile`] for durability and damage. Start at [`IngestionRuleStore::save`].

use crate::limits::{
    SAVED_INGESTION_RULES_BYTES_MAX, SAVED_INGESTION_RULES_MAX, SAVED_REGEX_BYTES_MAX, SAVED_RULE_SET_BYTES_MAX,
};
use crate::preview::invalid_rules;
use basics::{ByteReader, Disk, ErrorClass, StateFormat, StateLayout, TenantName, Timestamp, ignore_error};
use ingest_rules::{ActiveRules, Rule, parse_rules};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use service::tenant_file::{self, Entries, Entry, ReadError, TenantEntries, TenantFile, put_text};
use service::{ApiError, Shutdown};
use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;

const ENTRY_VERSION: u32 = 1;

/// Rules that were saved together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RuleSet {
    version: u32,
    /// Random, and new at each change, so that a request never changes what its caller has not seen.
    pub(super) id: String,
    /// One at least.
    pub(super) names: Vec<String>,
    /// As it was typed.
    pub(super) rules: String,
    pub(super) by: String,
    pub(super) saved_ms: i64,
    /// The estimated memory of its regular expressions.
    #[serde(default)]
    regex_bytes: usize,
}

/// The saved ingestion rules of a data directory.
pub struct IngestionRuleStore {
    file: Arc<TenantFile<RuleSet>>,
    active: Arc<ActiveRules>,
    /// The entries that `active` has. Held while they are compiled, so that an older version never replaces a newer one.
    activated: Mutex<Arc<Entries<RuleSet>>>,
}

impl RuleSet {
    /// Validates a text of rules for a tenant.
    pub(super) fn new(rules: String, tenant: &TenantName, by: String, now: Timestamp) -> Result<RuleSet, ApiError> {
        if *tenant == TenantName::self_tenant() {
            return Err(ApiError::new(ErrorClass::Forbidden, wording::ingestion::saved_rule_for_own_telemetry()));
        }
        if rules.len() > SAVED_RULE_SET_BYTES_MAX {
            let message = wording::ingestion::saved_rules_too_large(SAVED_RULE_SET_BYTES_MAX);
            return Err(ApiError::new(ErrorClass::TooLarge, message));
        }
        let regex_bytes = Cell::new(0);
        let admit = |bytes: usize| {
            regex_bytes.update(|total| total + bytes);
            regex_bytes.get() <= SAVED_REGEX_BYTES_MAX
        };
        let compiled = parse_rules(&rules, &admit);
        let regex_bytes = regex_bytes.get();
        require_regex_memory(regex_bytes)?;
        let compiled = compiled.map_err(|errors| invalid_rules(&errors))?;
        if let Some(other) = compiled.iter().flat_map(|rule| &rule.tenants).find(|named| *named != tenant) {
            let message = wording::ingestion::saved_rule_for_other_tenant(tenant, other);
            return Err(ApiError::parameter("rules", message));
        }
        if let Some(field) = compiled.iter().find_map(|rule| rule.filter.conflicting_field()) {
            return Err(ApiError::parameter("rules", wording::search::conflicting_values(field.column_name())));
        }
        let mut names: Vec<String> = compiled.iter().map(|rule| rule.name.to_string()).collect();
        // A rule for both signals is compiled twice.
        names.dedup();
        if names.is_empty() {
            return Err(ApiError::parameter("rules", wording::ingestion::no_rule_to_save()));
        }
        let id = format!("{:016x}", service::clock::random_u64());
        Ok(RuleSet { version: ENTRY_VERSION, id, names, rules, by, saved_ms: now.0 / 1_000_000, regex_bytes })
    }
}

impl Entry for RuleSet {
    const FILE: &str = "ingestion-rules";
    const FORMAT: StateFormat = StateFormat {
        magic: *b"OTRINGRU",
        version: 1,
        bytes_max: SAVED_INGESTION_RULES_BYTES_MAX,
        layout: StateLayout::Single,
    };

    fn name(&self) -> &str {
        &self.names[0]
    }

    fn write(&self, out: &mut Vec<u8>) {
        put_text(out, &serde_json::to_string(self).expect("texts and numbers can be written as JSON"));
    }

    fn read(input: &mut ByteReader<'_>) -> Option<RuleSet> {
        let set: RuleSet = serde_json::from_str(input.text()?).ok()?;
        (set.version == ENTRY_VERSION && !set.names.is_empty()).then_some(set)
    }

    /// The fixed part covers the name of the tenant.
    fn bytes(&self) -> usize {
        let mut stored = Vec::new();
        self.write(&mut stored);
        80 + stored.len()
    }
}

impl IngestionRuleStore {
    /// Reads `dir/ingestion-rules`, and puts its rules into effect. A missing file means that nothing was ever saved.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path, active: Arc<ActiveRules>) -> IngestionRuleStore {
        if !matches!(RuleSet::FORMAT.read(&*disk, &dir.join(RuleSet::FILE)), Ok(None)) {
            active.note_saved_earlier();
        }
        let file = Arc::new(TenantFile::open(disk, dir));
        let store = IngestionRuleStore { file, active, activated: Mutex::default() };
        store.activate();
        store
    }

    /// Verifies that file without changing it. Returns its name, and its number of entries or its damage.
    pub fn check(disk: &dyn Disk, dir: &Path) -> (&'static str, Result<usize, ReadError>) {
        tenant_file::check::<RuleSet>(disk, dir)
    }

    /// The rules, for sharing them with other collectors.
    pub fn entries(&self) -> Arc<dyn TenantEntries> {
        self.file.clone()
    }

    /// Puts the changes of other collectors into effect, until the stop.
    pub async fn follow(self: Arc<Self>, stop: Shutdown) {
        let mut changes = self.file.changes();
        loop {
            let store = self.clone();
            ignore_error(tokio::task::spawn_blocking(move || store.activate()).await, "a panic has been logged");
            tokio::select! {
                _ = changes.changed() => {}
                () = stop.requested() => return,
            }
        }
    }

    pub(super) fn for_tenant(&self, tenant: &TenantName) -> Result<Arc<Vec<RuleSet>>, ApiError> {
        self.file.for_tenant(tenant)
    }

    /// Saves rules in the place of those with the id `replaced`, or after all others. Blocks for the disk.
    pub(super) fn save(&self, tenant: &TenantName, set: &RuleSet, replaced: Option<&str>) -> Result<(), ApiError> {
        let in_file = self.active.in_file(Some(tenant));
        self.file.change(tenant, |sets| {
            let mut position = sets.len();
            if let Some(id) = replaced {
                position = find(sets, id)?;
                sets.remove(position);
            }
            let saved_names = sets.iter().flat_map(|other| &other.names).map(String::as_str);
            let mut taken = in_file.iter().map(|rule| &*rule.name).chain(saved_names.clone());
            if let Some(name) = taken.find(|name| set.names.iter().any(|new| new == name)) {
                let message = wording::alerting::rule_exists(name);
                return Err(ApiError::parameter("rules", message));
            }
            if saved_names.count() + set.names.len() > SAVED_INGESTION_RULES_MAX {
                let message = wording::alerting::too_many_rules(SAVED_INGESTION_RULES_MAX);
                return Err(ApiError::new(ErrorClass::TooLarge, message));
            }
            sets.insert(position, set.clone());
            require_regex_memory(sets.iter().map(|set| set.regex_bytes).sum())
        })?;
        self.activate();
        Ok(())
    }

    /// Removes the rules with this id, and returns them. Blocks for the disk.
    pub(super) fn remove(&self, tenant: &TenantName, id: &str) -> Result<RuleSet, ApiError> {
        let removed = Cell::new(None);
        self.file.change(tenant, |sets| {
            let position = find(sets, id)?;
            removed.set(Some(sets.remove(position)));
            Ok(())
        })?;
        self.activate();
        Ok(removed.take().expect("a change that succeeds has run"))
    }

    /// Compiles the rules of each tenant whose entries have changed. A damaged file has none, which was logged.
    fn activate(&self) {
        let mut activated = self.activated.lock();
        let all = self.file.all().unwrap_or_default();
        for tenant in activated.keys().filter(|tenant| !all.contains_key(*tenant)) {
            self.active.replace_saved(tenant, Vec::new());
        }
        for (tenant, sets) in all.iter() {
            if activated.get(tenant) != Some(sets) {
                self.active.replace_saved(tenant, sets.iter().flat_map(|set| compile(tenant, set)).collect());
            }
        }
        *activated = all;
    }
}

fn require_regex_memory(bytes: usize) -> Result<(), ApiError> {
    if bytes <= SAVED_REGEX_BYTES_MAX {
        return Ok(());
    }
    Err(ApiError::new(ErrorClass::TooLarge, wording::ingestion::saved_regexes_too_large(SAVED_REGEX_BYTES_MAX >> 20)))
}

fn find(sets: &[RuleSet], id: &str) -> Result<usize, ApiError> {
    let message = wording::ingestion::saved_rules_changed();
    sets.iter().position(|set| set.id == id).ok_or_else(|| ApiError::new(ErrorClass::NotFound, message))
}

/// Rules that a newer version has saved may be invalid here. Their records are then stored unchanged.
fn compile(tenant: &TenantName, set: &RuleSet) -> Vec<Rule> {
    parse_rules(&set.rules, &|_| true).unwrap_or_else(|errors| {
        let error = errors.first().map(ToString::to_string);
        tracing::error!(%tenant, name = set.name(), error, "cannot use saved ingestion rules; save them again");
        Vec::new()
    })
}

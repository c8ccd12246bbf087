//! Saved ingestion rules, the effect of rules, and what takes the most space.

use crate::completeness::Completeness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use wording::Wording;

/// What one rule did, or would do.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RuleEffect {
    /// The rule's name.
    pub name: String,
    /// `logs` or `spans`.
    pub signal: String,
    /// Records that its query selected.
    pub matched: u64,
    /// Those of them that it dropped, or did not keep in its sample.
    pub dropped: u64,
    /// Those of them that it left unchanged, because a step failed.
    pub failed: u64,
    /// Why a step failed most recently.
    pub problem: Option<String>,
    /// The same in each language.
    pub problem_wording: Option<Wording>,
}

/// What draft rules would make of stored records.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RulesPreview {
    /// Stored records in the range that a rule's query selects.
    pub matched: u64,
    /// The even sample of them that the rules were tried on.
    pub tried: u64,
    /// What each rule did to that sample.
    pub rules: Vec<RuleEffect>,
    /// What the rules would drop of each signal that they apply to.
    pub shares: Vec<DroppedShare>,
    /// Some records of the sample. Different outcomes take turns.
    pub examples: Vec<RuleExample>,
    #[serde(flatten)]
    pub cut_short: Completeness,
}

/// How many of a tenant's records some rules would drop.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DroppedShare {
    /// `logs` or `spans`.
    pub signal: String,
    /// All stored records in the range. A sampled one that the rules select counts for all that it stands for.
    pub stored: u64,
    /// Those of them that the rules would drop, estimated from the sample.
    pub dropped: u64,
}

/// The ingestion rules that a tenant has saved.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SavedIngestionRules {
    /// The caller's tenant, which is the only one that they apply to.
    pub tenant: String,
    /// Whether the caller has the scope `admin`, which changes need, and the tenant is not `_self`.
    pub may_change: bool,
    /// In the order in which they run, after the rules of the file.
    pub saved: Vec<SavedRuleSet>,
}

/// Ingestion rules that were saved together.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SavedRuleSet {
    /// Stands for this version of the rules. It changes when they are replaced.
    pub id: String,
    pub names: Vec<String>,
    /// Their text, as in a file of ingestion rules.
    pub rules: String,
    /// Who saved them; empty where callers have no credentials.
    pub by: String,
    pub saved_at: Time,
}

/// One record before and after the rules.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RuleExample {
    /// The rule that drops it, if one does.
    pub dropped_by: Option<String>,
    /// The rules that fail on it, each as its name, a colon and the reason.
    pub problems: Vec<String>,
    /// The same in each language.
    #[serde(default)]
    pub problem_wordings: Vec<Wording>,
    /// Its time, level, service and body, and each other field that changes.
    pub fields: Vec<FieldChange>,
}

/// A field as text; null where the record lacks it.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FieldChange {
    pub name: String,
    pub before: Option<String>,
    pub after: Option<String>,
}

/// What takes the most space in a time range. All figures are estimates from an even sample.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct StorageUsage {
    /// The stored bytes of all logs and spans in the range.
    pub bytes: u64,
    /// The logs and the spans of each service, largest first.
    pub services: Vec<UsageRow>,
    /// The patterns of log messages and the names of spans, by service, largest first.
    pub patterns: Vec<UsageRow>,
    #[serde(flatten)]
    pub cut_short: Completeness,
}

/// A group of records.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct UsageRow {
    /// `logs` or `spans`.
    pub signal: String,
    pub service: String,
    /// The pattern of their messages, or the name of the spans; null for all records of the service.
    pub pattern: Option<String>,
    pub records: u64,
    /// Compressed, with their share of the indexes.
    pub bytes: u64,
    /// The search that finds them.
    pub query: String,
    /// A file of ingestion rules that keeps a tenth of them, in this tenant only.
    pub rule: String,
}

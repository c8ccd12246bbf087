//! Names and messages that match a search.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

/// Matching names, best match first.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Names {
    pub names: Vec<NameHit>,
    /// True when more names match.
    pub has_more: bool,
    /// The log patterns and exception groups that say roughly what `q` says, best match first.
    pub messages: Vec<MessageHit>,
    /// True when more messages match.
    pub has_more_messages: bool,
    /// Why names or messages may be missing; null when none are.
    pub cut_short: Option<NamesCutShort>,
    /// The bridges whose topics or namespaces are missing, such as `queue-bridge shop`.
    pub missing_bridges: Vec<String>,
    pub took_ms: f64,
}

/// A matching name.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct NameHit {
    pub kind: NameHitKind,
    /// The name. Field names are in query syntax.
    pub name: String,
    /// The service of an operation, the field of a value, or the bridge of a topic or namespace.
    pub parent: Option<String>,
    /// The type of a metric, where it is known.
    pub metric_type: Option<String>,
    /// The help text of a metric.
    pub help: Option<String>,
    /// How many stored records have the name: an estimate for fields and values, 0 for what is not in records.
    pub records: u64,
    /// True for a fuzzy match, which assumes a typo in `q`.
    pub has_typo: bool,
    /// For each signal that has the name, a query that shows its data.
    pub queries: Vec<NameQuery>,
}

/// A matching log pattern or exception group.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct MessageHit {
    /// The pattern, with `<_>` for what varies in it; or the type, the place and a message of the exception group.
    pub text: String,
    /// The id of the exception group; null for a pattern.
    pub exception_id: Option<String>,
    pub service: String,
    /// How often it occurs in the stored records of the request's environment.
    pub count: u64,
    /// The time of its last record.
    pub last_seen: Time,
    /// False when some word of `q` matches nothing in it.
    pub has_all_words: bool,
    /// The search for its records.
    pub query: NameQuery,
    /// The start of a range that has all these records.
    pub start: Time,
    /// The end of that range, exclusive.
    pub end: Time,
}

/// What a name stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum NameHitKind {
    Service,
    Operation,
    Metric,
    Topic,
    Namespace,
    Field,
    Value,
}

/// A query that shows the data of a name.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct NameQuery {
    /// `logs`, `spans` or `metrics`.
    pub signal: String,
    /// In the search language, or for metrics in PromQL.
    pub q: String,
}

/// Why names may be missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum NamesCutShort {
    /// The write-ahead log is still being replayed after a restart.
    Replaying,
    /// A part is damaged.
    Damaged,
    /// Some data could not be fetched from remote storage.
    Unreachable,
    /// There is not enough memory to index all data.
    Memory,
    /// Older data has not been indexed yet. Each request continues the work.
    Indexing,
    /// A bridge did not respond; see `missing_bridges`.
    Bridge,
    /// There are more names of a kind, or more messages, than the index holds.
    Limit,
    /// Data of another collector has not reached this one.
    Missing,
}

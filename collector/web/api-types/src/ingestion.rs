//! Advice for senders, the loss ledger, and refused requests.

use crate::completeness::Completeness;
use crate::ingestion_rules::RuleEffect;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use std::borrow::Cow;
use std::collections::BTreeMap;
use wording::Wording;

/// One problem of one sender.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Advice {
    /// How many records, spans or values it concerns; 0 where nothing is counted.
    pub count: u64,
    /// The problem, as a sentence.
    #[schemars(description = "")]
    pub message: String,
    /// The metric or the example that `message` names, the SDK's language for `no_logs`, or the rule for `unread_level`; empty for none.
    pub name: String,
    pub problem: Problem,
    /// What to change.
    pub remedy: String,
    /// The service, or for metrics the label `job`; empty for none.
    pub service: String,
}

/// What is wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "SenderProblem")]
pub enum Problem {
    NoService,
    NoLevel,
    UnreadLevel,
    NoTraceId,
    NoLogs,
    NotInstrumented,
    NoDuration,
    NotSampled,
    NoRoute,
    FailuresAsInfo,
    StatusBeforeFailure,
    FailedCountsAll,
    TwoWriters,
    CollidingResources,
    ForkedWorkers,
    CompositeSampler,
    CoarseHistogram,
    NegativeConnections,
    TooManyNames,
    SeriesLimit,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AdviceList {
    pub advice: Vec<Advice>,
    // Some checks did not finish, and their advice is missing.
    #[serde(flatten)]
    pub cut_short: Completeness,
}

/// Ingestion totals. In every account, received = stored + rejected + dropped + in_flight.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Ingest")]
pub struct IngestPage {
    pub accounts: Vec<Account>,
    #[serde(flatten)]
    pub logs: SignalStorage,
    pub spans: SignalStorage,
    /// Requires the admin scope.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wal: Option<WalState>,
    pub replay: Replay,
    /// Why the file of ingestion rules cannot be loaded, while its earlier rules stay in effect. Requires the admin scope.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules_error: Option<String>,
    /// The same in each language, as a list of errors.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rules_error_wording: Option<Wording>,
    /// For `logs`, `spans` and `metrics`: the rules in order, then the default. Without the admin scope, only the rules for the
    /// caller's tenant.
    pub retention: BTreeMap<String, Vec<Retention>>,
}

/// The retention period of records that meet all conditions. An empty list matches everything.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Retention {
    pub tenants: Vec<String>,
    pub services: Vec<String>,
    pub levels: Vec<String>,
    pub resource: BTreeMap<String, String>,
    /// As in the configuration: `30d`.
    pub retention: String,
}

/// The parts of a signal. Those at the top level are for log records.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SignalStorage {
    pub parts: PartsState,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Account {
    pub tenant: String,
    /// `logs`, `spans` or `metrics`.
    pub signal: String,
    pub received: u64,
    pub stored: u64,
    pub rejected: BTreeMap<String, u64>,
    /// Acknowledged and not stored, by reason. Any reason but `rule` is a fault.
    pub dropped: BTreeMap<String, u64>,
    pub in_flight: u64,
    /// Refused requests, by reason. The senders still have the data.
    pub refused: BTreeMap<String, RefusedCount>,
    /// Duplicate requests, which were stored only once.
    pub retries: u64,
    /// Secrets that were masked since the process started, by preset or rule of `collector.mask`.
    pub masked: BTreeMap<String, u64>,
    /// Records that were dropped since the process started, by ingestion rule.
    pub dropped_by_rule: BTreeMap<String, u64>,
    /// What each ingestion rule did since the process started.
    #[serde(default)]
    pub rules: Vec<RuleEffect>,
    /// Records that were received since the process started, by protocol: `otlp`, `remote_write`, `loki`, `elasticsearch`,
    /// `zipkin`, `syslog`, `scrape`, `file` for `outrigger send`, `rule` for recorded samples, or `access_log` for the requests of gateways.
    #[serde(default)]
    pub received_by_protocol: BTreeMap<String, u64>,
    pub is_balanced: bool,
    /// The equation without the records that earlier runs had received.
    #[serde(default)]
    pub since_startup: RecordTotals,
}

/// Records by what became of them. The others are in flight.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct RecordTotals {
    pub received: u64,
    pub stored: u64,
    pub rejected: u64,
    pub dropped: u64,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RefusedCount {
    pub requests: u64,
    pub bytes: u64,
}

/// The write-ahead log, which all signals share.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WalState {
    pub state: String,
    pub used_bytes: u64,
    pub limit_bytes: u64,
    pub syncs: u64,
    pub failures: u64,
    pub lost_entries: u64,
    pub quarantined_bytes: u64,
}

/// The parts on disk: for all tenants with the admin scope, otherwise for the caller's tenant.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct PartsState {
    pub parts: u64,
    pub records: u64,
    pub bytes: u64,
    /// Damaged parts, which are not searched.
    pub quarantined: u64,
    /// Parts whose index is damaged; searches read their records instead.
    pub damaged_indexes: u64,
    /// Deleted records that are still to be removed.
    pub hidden_records: u64,
    /// At the present rate; null when unknown.
    pub bytes_per_day: Option<f64>,
    /// Until the disk is full at that rate; null when old parts expire first, or when unknown.
    pub days_left: Option<f64>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Replay {
    pub is_replaying: bool,
    /// Entries of the write-ahead log that were read since the start. Requires the admin scope.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replayed_entries: Option<u64>,
    /// The total number of entries to replay. Requires the admin scope.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entries: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RefusedRequests<'a> {
    pub refused: Vec<RefusedRequest<'a>>,
}

/// Refused requests that differ only in their time.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RefusedRequest<'a> {
    /// The sender's address.
    pub address: Cow<'a, str>,
    /// The sender's user agent.
    pub agent: Cow<'a, str>,
    pub first_time: Time,
    /// The error message that the sender received.
    pub message: Cow<'a, str>,
    /// Without the query string.
    pub path: Cow<'a, str>,
    #[schemars(extend("enum" = ["http", "grpc"]))]
    pub protocol: Cow<'static, str>,
    /// The reason in the ledger, or why they did not get that far.
    pub reason: Cow<'static, str>,
    /// How to fix it.
    pub remedy: Cow<'static, str>,
    pub requests: u64,
    pub tenant: Cow<'a, str>,
    /// When the last one arrived.
    pub time: Time,
}

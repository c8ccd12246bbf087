//! `GET /api/v1/ingest`: the loss ledger.
//!
//! The write-ahead log, the disk and how fast both fill are those of all tenants: that is for scope admin. Others see what is theirs.

use api_core::access::Access;
use api_core::query::Question;
use api_core::response::Answer;
use api_core::state::{QueryState, Routes, SignalStore};
use axum::extract::State;
use basics::{TenantId, TenantName};
use pipeline::{AccountView, LogView, ReplayProgress};
use record_store::{DaysLeft, PartStats, RecordStore, RetentionRule, RetentionRules};
use schemars::JsonSchema;
use serde::Serialize;
use service::ApiError;
use service::Scope;
use service::config::ConfigDuration;
use service::openapi::Operation;
use std::collections::BTreeMap;

/// What came in and where it is: received = stored + rejected + dropped + in_flight in every account.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Ingest")]
struct IngestPage {
    accounts: Vec<Account>,
    #[serde(flatten)]
    logs: SignalStorage,
    spans: SignalStorage,
    /// Only with scope admin.
    #[serde(skip_serializing_if = "Option::is_none")]
    wal: Option<WalState>,
    replay: Replay,
    /// For `logs`, `spans` and `metrics`: the rules in their order, and the default last. Without scope admin, those of the
    /// caller's tenant.
    retention: BTreeMap<&'static str, Vec<Retention>>,
}

/// How long the records are kept that meet all conditions. An empty list is no condition.
#[derive(Debug, Serialize, JsonSchema)]
struct Retention {
    tenants: Vec<String>,
    services: Vec<String>,
    levels: Vec<&'static str>,
    resource: BTreeMap<String, String>,
    /// As in the configuration: `30d`.
    retention: String,
}

/// The parts of a signal. Those at the top level are for log records.
#[derive(Debug, Serialize, JsonSchema)]
struct SignalStorage {
    parts: PartsState,
}

#[derive(Debug, Serialize, JsonSchema)]
struct Account {
    tenant: String,
    /// `logs`, `spans` or `metrics`.
    signal: &'static str,
    received: u64,
    stored: u64,
    rejected: BTreeMap<&'static str, u64>,
    /// Acknowledged and not stored, by reason. Any reason but `rule` is a fault.
    dropped: BTreeMap<&'static str, u64>,
    in_flight: u64,
    /// Requests that were refused whole, by reason. Their senders still have them.
    refused: BTreeMap<&'static str, RefusedCount>,
    /// Requests that came again and were stored once.
    retries: u64,
    /// Secrets that were masked since the process started, by preset or rule of `collector.mask`.
    masked: BTreeMap<String, u64>,
    /// Records that were dropped since the process started, by rule of `collector.mask.drop`.
    dropped_by_rule: BTreeMap<String, u64>,
    is_balanced: bool,
}

#[derive(Debug, Serialize, JsonSchema)]
struct RefusedCount {
    requests: u64,
    bytes: u64,
}

/// The write-ahead log, which all signals share.
#[derive(Debug, Serialize, JsonSchema)]
struct WalState {
    state: &'static str,
    used_bytes: u64,
    limit_bytes: u64,
    syncs: u64,
    failures: u64,
    lost_entries: u64,
    quarantined_bytes: u64,
}

/// The parts on disk: of all tenants with scope admin, otherwise of the caller's.
#[derive(Debug, Serialize, JsonSchema)]
struct PartsState {
    parts: u64,
    records: u64,
    bytes: u64,
    /// Damaged parts, which are not searched.
    quarantined: u64,
    /// Parts whose index is damaged; searches read their records instead.
    damaged_indexes: u64,
    /// Deleted records that are still to be removed.
    hidden_records: u64,
    /// At the present rate; null when unknown.
    bytes_per_day: Option<f64>,
    /// Until the disk is full at that rate; null when old parts expire first, or when unknown.
    days_left: Option<f64>,
}

#[derive(Debug, Serialize, JsonSchema)]
struct Replay {
    is_replaying: bool,
    /// Entries of the write-ahead log that were read since the start. Only with scope admin.
    #[serde(skip_serializing_if = "Option::is_none")]
    replayed_entries: Option<u64>,
    /// Entries to read in all. Only with scope admin.
    #[serde(skip_serializing_if = "Option::is_none")]
    entries: Option<u64>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation =
        Operation::get("/api/v1/ingest", "The loss ledger: received = stored + rejected + dropped + in_flight")
            .json::<IngestPage>(200, "The caller's tenant, or all tenants with scope admin.")
            .errors(&[503]);
    routes.add(operation, show);
}

/// Shows the caller's tenant; all tenants to a caller with scope admin.
async fn show(State(state): State<QueryState>, access: Access) -> Result<Answer, ApiError> {
    state.ask(&access, "ingest", (access.tenant().clone(), access.allows(Scope::Admin)), page).await
}

fn page(question: &Question<'_>, (tenant, sees_all): (TenantName, bool)) -> Result<Answer, ApiError> {
    let (state, own) = (&question.state, question.tenant);
    let mut accounts = Vec::new();
    let ingests = [&state.logs.ingest, &state.spans.ingest, &state.metrics.ingest].into_iter();
    for ((tenant, signal), mut view) in state.ingest.ledger().view() {
        if !sees_all && Some(tenant) != own {
            continue;
        }
        if let Some(ingest) = ingests.clone().find(|ingest| ingest.signal() == signal) {
            ingest.list_idle_rules(tenant, &mut view);
        }
        let name = state.ingest.tenants().name_of(tenant).map_or_else(|| tenant.to_string(), |name| name.to_string());
        accounts.push(account(name, signal.name(), view));
    }
    let ReplayProgress { is_replaying, replayed_entries, entries } = state.ingest.log().replay_progress();
    let replay = Replay {
        is_replaying,
        replayed_entries: sees_all.then_some(replayed_entries),
        entries: sees_all.then_some(entries),
    };
    let asked = (!sees_all).then_some(&tenant);
    let retention = ingests.map(|ingest| (ingest.signal().name(), retention_of(ingest.retention(), asked))).collect();
    if !sees_all {
        let [logs, spans] = [&state.logs, &state.spans].map(|of| own_storage(of, own));
        return question.json(&IngestPage { accounts, logs, spans, wal: None, replay, retention });
    }
    let both = [&state.logs, &state.spans];
    let left = record_store::days_left(both.iter().map(|of| (&*of.store, of.retention)), state.clock.now());
    let left_of = |place: usize| left.get(place).copied().flatten();
    let [logs, spans] = [0, 1].map(|place| SignalStorage { parts: parts_state(&both[place].store, left_of(place)) });
    question.json(&IngestPage {
        accounts,
        logs,
        spans,
        wal: Some(wal_state(state.ingest.log().view())),
        replay,
        retention,
    })
}

/// The rules of one tenant, which name no other, or those of all.
fn retention_of(rules: &RetentionRules, tenant: Option<&TenantName>) -> Vec<Retention> {
    let (rules, keep) = match tenant.map(|tenant| rules.of_name(Some(tenant))) {
        Some(own) => (own.rules, own.default),
        None => (rules.rules.iter().collect(), rules.default),
    };
    let shown = |rule: &RetentionRule| Retention {
        tenants: rule.tenants.iter().filter(|_| tenant.is_none()).map(TenantName::to_string).collect(),
        services: rule.services.clone(),
        levels: rule.levels.iter().map(|level| level.map_or("none", model::Level::name)).collect(),
        resource: rule.resource.iter().cloned().collect(),
        retention: ConfigDuration(rule.keep).to_string(),
    };
    rules.into_iter().chain([&RetentionRule { keep, ..RetentionRule::default() }]).map(shown).collect()
}

/// What a tenant has of a signal.
fn own_storage(of: &SignalStore, tenant: Option<TenantId>) -> SignalStorage {
    let snapshot = of.store.snapshot_of(tenant);
    // Like the ledger, this describes one collector.
    let own = of.store.collector();
    let parts = snapshot.parts().iter().filter(|part| part.part().collector() == own).map(|part| part.entry());
    let parts = PartsState {
        parts: parts.clone().count() as u64,
        records: parts.clone().map(|entry| entry.records).sum(),
        bytes: parts.map(|entry| entry.file_bytes()).sum(),
        quarantined: snapshot.quarantined().iter().filter(|(collector, _)| *collector == own).count() as u64,
        damaged_indexes: 0,
        hidden_records: 0,
        bytes_per_day: None,
        days_left: None,
    };
    SignalStorage { parts }
}

fn wal_state(log: LogView) -> WalState {
    let LogView { condition, used_bytes, limit_bytes, syncs, failures, lost_entries, quarantined_bytes, .. } = log;
    WalState { state: condition, used_bytes, limit_bytes, syncs, failures, lost_entries, quarantined_bytes }
}

fn parts_state(store: &RecordStore, left: Option<DaysLeft>) -> PartsState {
    let PartStats { parts, records, file_bytes, quarantined, hidden_records, damaged_indexes } = store.part_stats();
    PartsState {
        parts,
        records,
        bytes: file_bytes,
        quarantined,
        damaged_indexes,
        hidden_records,
        bytes_per_day: left.map(|left| left.bytes_per_day),
        days_left: left.and_then(|left| left.days),
    }
}

fn account(tenant: String, signal: &'static str, view: AccountView) -> Account {
    let is_balanced = view.is_balanced();
    let refused = view
        .refused
        .into_iter()
        .map(|(reason, refused)| (reason, RefusedCount { requests: refused.requests, bytes: refused.bytes }))
        .collect();
    let [masked, dropped_by_rule] = [view.by_rule.masked, view.by_rule.dropped]
        .map(|counts| counts.into_iter().map(|(rule, count)| (rule.to_string(), count)).collect());
    Account {
        tenant,
        signal,
        received: view.received + view.doubtful,
        stored: view.stored,
        rejected: view.rejected,
        dropped: view.dropped,
        in_flight: view.in_flight + view.doubtful,
        refused,
        retries: view.retries,
        masked,
        dropped_by_rule,
        is_balanced,
    }
}

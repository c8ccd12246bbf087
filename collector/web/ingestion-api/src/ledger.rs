//! `GET /api/v1/ingest`: the loss ledger.
//!
//! The write-ahead log, the disk and how fast both fill are those of all tenants: that is for scope admin. Others see what is theirs.

use super::preview::rule_effect;
use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes, SignalStore};
use api_types::ingestion::{
    Account, IngestPage, PartsState, RecordTotals, RefusedCount, Replay, Retention, SignalStorage, WalState,
};
use api_types::ingestion_rules::RuleEffect;
use axum::extract::State;
use basics::{TenantId, TenantName};
use ingest_rules::Rule;
use pipeline::{AccountView, LogView, ReplayProgress};
use record_store::{DaysLeft, PartStats, RecordStore, RetentionRule, RetentionRules};
use service::ApiError;
use service::Scope;
use service::config::ConfigDuration;
use service::openapi::Operation;
use std::sync::Arc;

pub(crate) fn declare(routes: &mut Routes) {
    let operation =
        Operation::get("/api/v1/ingest", "The loss ledger: received = stored + rejected + dropped + in_flight")
            .named("ingestion", "get_loss_ledger")
            .json::<IngestPage>(200, "The caller's tenant, or all tenants with scope admin.")
            .errors(&[503]);
    routes.add(operation, show);
}

/// Shows the caller's tenant; all tenants to a caller with scope admin.
async fn show(State(state): State<QueryState>, access: Access) -> Result<BufferedResponse, ApiError> {
    let input = (access.tenant().clone(), access.allows(Scope::Admin));
    state.run_query(&access, "ingest", input, |ctx, (tenant, sees_all)| page(ctx, tenant, sees_all)).await
}

fn page(ctx: &QueryContext<'_>, tenant: TenantName, sees_all: bool) -> Result<BufferedResponse, ApiError> {
    let state = &ctx.state;
    let caller_tenant = ctx.tenant;
    let mut accounts = Vec::new();
    let ingests = [&state.logs.ingest, &state.spans.ingest, &state.metrics.ingest].into_iter();
    for ((tenant, signal), mut view) in state.ingest.ledger().view() {
        if !sees_all && Some(tenant) != caller_tenant {
            continue;
        }
        if let Some(ingest) = ingests.clone().find(|ingest| ingest.signal() == signal) {
            ingest.list_idle_rules(tenant, &mut view);
        }
        let name = state.ingest.tenants().name_for(tenant);
        let rules = state.ingest.active_rules().for_tenant(name.as_ref());
        let mut account =
            account(name.map_or_else(|| tenant.to_string(), |name| name.to_string()), signal.name(), view);
        account.rules = in_effect(account.rules, &rules);
        accounts.push(account);
    }
    let ReplayProgress { is_replaying, replayed_entries, entries } = state.ingest.log().replay_progress();
    let replay = Replay {
        is_replaying,
        replayed_entries: sees_all.then_some(replayed_entries),
        entries: sees_all.then_some(entries),
    };
    let only_tenant = (!sees_all).then_some(&tenant);
    let retention = ingests
        .map(|ingest| (ingest.signal().name().to_owned(), tenant_retention(ingest.retention(), only_tenant)))
        .collect();
    if !sees_all {
        let [logs, spans] = [&state.logs, &state.spans].map(|of| own_storage(of, caller_tenant));
        return ctx.json(&IngestPage {
            accounts,
            logs,
            spans,
            wal: None,
            replay,
            rules_error: None,
            rules_error_wording: None,
            retention,
        });
    }
    let both = [&state.logs, &state.spans];
    let left = record_store::days_left(both.iter().map(|of| (&*of.store, of.retention)), state.clock.now());
    let [logs, spans] = [0, 1]
        .map(|index| SignalStorage { parts: parts_state(&both[index].store, left.get(index).copied().flatten()) });
    let rules_error = state.ingest.active_rules().error();
    ctx.json(&IngestPage {
        accounts,
        logs,
        spans,
        wal: Some(wal_state(state.ingest.log().view())),
        replay,
        rules_error: rules_error.as_ref().map(ToString::to_string),
        rules_error_wording: rules_error,
        retention,
    })
}

/// Leaves out the ingestion rules that were removed, and puts the others in the order in which they run.
fn in_effect(mut effects: Vec<RuleEffect>, rules: &[Arc<Rule>]) -> Vec<RuleEffect> {
    let position = |effect: &RuleEffect| rules.iter().position(|rule| *rule.name == effect.name);
    effects.retain(|effect| position(effect).is_some());
    effects.sort_by_cached_key(position);
    effects
}

/// The rules of one tenant, which name no other, or those of all.
fn tenant_retention(rules: &RetentionRules, tenant: Option<&TenantName>) -> Vec<Retention> {
    let (rules, keep) = match tenant.map(|tenant| rules.for_name(Some(tenant))) {
        Some(overrides) => (overrides.rules, overrides.default),
        None => (rules.rules.iter().collect(), rules.default),
    };
    rules
        .into_iter()
        .chain([&RetentionRule { keep, ..RetentionRule::default() }])
        .map(|rule| Retention {
            tenants: if tenant.is_none() {
                rule.tenants.iter().map(TenantName::to_string).collect()
            } else {
                Vec::new()
            },
            services: rule.services.clone(),
            levels: rule.levels.iter().map(|level| level.map_or("none", model::Level::name).to_owned()).collect(),
            resource: rule.resource.iter().cloned().collect(),
            retention: ConfigDuration(rule.keep).to_string(),
        })
        .collect()
}

/// What a tenant has of a signal.
fn own_storage(store: &SignalStore, tenant: Option<TenantId>) -> SignalStorage {
    let snapshot = store.store.snapshot_for(tenant);
    let parts = snapshot.parts().iter().map(|part| part.entry());
    let parts = PartsState {
        parts: parts.clone().count() as u64,
        records: parts.clone().map(|entry| entry.records).sum(),
        bytes: parts.map(|entry| entry.file_bytes()).sum(),
        quarantined: snapshot.quarantined().len() as u64,
        damaged_indexes: 0,
        hidden_records: 0,
        bytes_per_day: None,
        days_left: None,
    };
    SignalStorage { parts }
}

fn wal_state(log: LogView) -> WalState {
    let LogView { condition, used_bytes, limit_bytes, syncs, failures, lost_entries, quarantined_bytes, .. } = log;
    WalState { state: condition.to_owned(), used_bytes, limit_bytes, syncs, failures, lost_entries, quarantined_bytes }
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
    let since_startup = since_startup(&view);
    let refused = view
        .refused
        .into_iter()
        .map(|(reason, refused)| (reason.to_owned(), RefusedCount { requests: refused.requests, bytes: refused.bytes }))
        .collect();
    let masked = view.by_rule.masked.into_iter().map(|(rule, count)| (rule.to_string(), count)).collect();
    let rules: Vec<_> =
        view.by_rule.ingestion.into_iter().map(|(name, count)| rule_effect(&name, signal, count)).collect();
    let [rejected, dropped] = [view.rejected, view.dropped]
        .map(|counts| counts.into_iter().map(|(reason, count)| (reason.to_owned(), count)).collect());
    Account {
        tenant,
        signal: signal.to_owned(),
        received: view.received + view.maybe_duplicate,
        stored: view.stored,
        rejected,
        dropped,
        in_flight: view.in_flight + view.maybe_duplicate,
        refused,
        retries: view.retries,
        masked,
        dropped_by_rule: rules.iter().map(|rule| (rule.name.clone(), rule.dropped)).collect(),
        rules,
        received_by_protocol: view.by_protocol.into_iter().map(|(way, count)| (way.name().to_owned(), count)).collect(),
        is_balanced,
        since_startup,
    }
}

fn since_startup(view: &AccountView) -> RecordTotals {
    let earlier = view.earlier;
    let earlier_stored = earlier.received.saturating_sub(earlier.rejected + earlier.dropped);
    RecordTotals {
        received: view.received + view.maybe_duplicate - earlier.received,
        // During a replay, some earlier records are still in flight.
        stored: view.stored.saturating_sub(earlier_stored),
        rejected: view.rejected.values().sum::<u64>() - earlier.rejected,
        dropped: view.dropped.values().sum::<u64>() - earlier.dropped,
    }
}

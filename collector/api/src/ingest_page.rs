//! `GET /api/v1/ingest`: the loss ledger.
//!
//! The write-ahead log, the disk and how fast both fill are those of all tenants: that is for scope admin. Others see what is theirs.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::params::snapshot_of;
use crate::question::Question;
use crate::routes::{Access, ApiState, SignalRooms};
use axum::extract::State;
use basics::TenantId;
use ingest::AccountView;
use serde::Serialize;
use service::Scope;
use signals::{DaysLeft, PartStats, RecordStore};
use std::collections::BTreeMap;

/// What came in and where it is: received = stored + rejected + dropped + in_flight in every account.
#[derive(Debug, Serialize)]
pub(crate) struct IngestPage {
    accounts: Vec<Account>,
    /// Of logs.
    #[serde(flatten)]
    logs: Rooms,
    spans: Rooms,
}

/// The log and the store of a signal.
#[derive(Debug, Serialize)]
struct Rooms {
    #[serde(skip_serializing_if = "Option::is_none")]
    log: Option<LogState>,
    parts: PartsState,
    replay: Replay,
}

#[derive(Debug, Serialize)]
struct Account {
    tenant: String,
    signal: &'static str,
    received: u64,
    stored: u64,
    rejected: BTreeMap<&'static str, u64>,
    dropped: BTreeMap<&'static str, u64>,
    in_flight: u64,
    /// Whole requests turned away; their senders still have them.
    refused: BTreeMap<&'static str, Refused>,
    /// Requests that came again and were stored once.
    retries: u64,
    is_balanced: bool,
}

#[derive(Debug, Serialize)]
struct Refused {
    requests: u64,
    bytes: u64,
}

/// The write-ahead log of the signal.
#[derive(Debug, Serialize)]
struct LogState {
    state: &'static str,
    used_bytes: u64,
    limit_bytes: u64,
    syncs: u64,
    failures: u64,
    lost_entries: u64,
    quarantined_bytes: u64,
}

/// The parts on disk.
#[derive(Debug, Serialize)]
struct PartsState {
    parts: u64,
    records: u64,
    bytes: u64,
    quarantined: u64,
    damaged_indexes: u64,
    /// Deleted records that are still to be removed.
    hidden_records: u64,
    /// At the present rate; null when nobody knows.
    bytes_per_day: Option<f64>,
    /// Until there is no room; null when old parts go by age before that, or nobody knows.
    days_left: Option<f64>,
}

#[derive(Debug, Serialize)]
struct Replay {
    is_replaying: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    position: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    end: Option<u64>,
}

/// Shows the caller's tenant; all tenants to a caller with scope admin.
pub(crate) async fn show(State(state): State<ApiState>, access: Access) -> Result<Answer, ApiError> {
    state.ask(&access, "ingest", access.allows(Scope::Admin), page).await
}

fn page(question: &Question<'_>, sees_all: bool) -> Result<Answer, ApiError> {
    let (state, own) = (&question.state, question.tenant);
    let mut accounts = Vec::new();
    for ((tenant, signal), view) in state.ingest.ledger().view() {
        if !sees_all && Some(tenant) != own {
            continue;
        }
        let name = state.ingest.tenants().name_of(tenant).map_or_else(|| tenant.to_string(), |name| name.to_string());
        accounts.push(account(name, signal.name(), view));
    }
    if !sees_all {
        let [logs, spans] = [&state.logs, &state.spans].map(|of| own_rooms(of, own));
        return question.json(&IngestPage { accounts, logs, spans });
    }
    let both = [&state.logs, &state.spans];
    let left = signals::days_left(both.iter().map(|of| (&*of.store, of.retention)), state.clock.now());
    let left_of = |place: usize| left.get(place).copied().flatten();
    question.json(&IngestPage {
        accounts,
        logs: rooms(&state.logs, left_of(0)),
        spans: rooms(&state.spans, left_of(1)),
    })
}

/// What a tenant has of a signal.
fn own_rooms(of: &SignalRooms, tenant: Option<TenantId>) -> Rooms {
    let snapshot = snapshot_of(&of.store, tenant);
    let parts = snapshot.parts().iter().map(|part| part.entry());
    let parts = PartsState {
        parts: snapshot.parts().len() as u64,
        records: parts.clone().map(|entry| entry.records).sum(),
        bytes: parts.map(|entry| entry.file_bytes()).sum(),
        quarantined: snapshot.quarantined().len() as u64,
        damaged_indexes: 0,
        hidden_records: 0,
        bytes_per_day: None,
        days_left: None,
    };
    Rooms { log: None, parts, replay: Replay { is_replaying: of.store.is_replaying(), position: None, end: None } }
}

fn rooms(of: &SignalRooms, left: Option<DaysLeft>) -> Rooms {
    let log = of.ingest.log_view();
    let (position, end) = of.ingest.replay_progress();
    Rooms {
        log: Some(LogState {
            state: log.condition,
            used_bytes: log.used_bytes,
            limit_bytes: log.limit_bytes,
            syncs: log.syncs,
            failures: log.failures,
            lost_entries: log.lost_entries,
            quarantined_bytes: log.quarantined_bytes,
        }),
        parts: parts_state(&of.store, left),
        replay: Replay { is_replaying: of.store.is_replaying(), position: Some(position), end: Some(end) },
    }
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
        .map(|(reason, refused)| (reason, Refused { requests: refused.requests, bytes: refused.bytes }))
        .collect();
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
        is_balanced,
    }
}

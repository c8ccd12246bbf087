//! Finds out whether a search runs over records that ingestion rules have sampled. The records say so, whatever the rules are now.

use crate::limits::SAMPLING_PROBE_MAX;
use crate::state::QueryState;
use basics::TenantId;
use executor::{QueryGuard, SearchRequest};
use model::{Filter, TimeRange};
use record_store::Snapshot;

/// False if no record of this snapshot can be sampled, so that most collectors never search for one.
pub fn may_have_sampled(state: &QueryState, tenant: Option<TenantId>, snapshot: &Snapshot, guard: &QueryGuard) -> bool {
    let Some(tenant) = tenant else { return false };
    state.ingest.active_rules().may_have_sampled(tenant, snapshot.signal(), || {
        find_sampled(&snapshot.in_environment(None), &Filter::All, TimeRange::ALL, guard) == Some(true)
    })
}

/// Whether any of the records that a search is about were sampled. If the time runs out, they are taken to be.
pub fn is_sampled(snapshot: &Snapshot, search: &Filter, range: TimeRange, guard: &QueryGuard) -> bool {
    find_sampled(snapshot, search, range, guard).unwrap_or(true)
}

/// `None` if the search for one did not finish.
fn find_sampled(snapshot: &Snapshot, search: &Filter, range: TimeRange, guard: &QueryGuard) -> Option<bool> {
    let filter = ingest_rules::sampled_among(search);
    let request = SearchRequest { filter, range, limit: 1, before: None, after_sequence: None };
    let found = executor::search(snapshot, &request, &guard.sooner(SAMPLING_PROBE_MAX)).ok()?;
    let has_any = !found.records.is_empty();
    (has_any || found.cut_short.is_none()).then_some(has_any)
}

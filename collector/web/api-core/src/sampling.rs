//! Tells whether a query has to look for records that ingestion rules have sampled.

use crate::state::QueryState;
use basics::TenantId;
use executor::QueryGuard;
use record_store::Snapshot;

/// False if no record of this snapshot can be sampled, so that most collectors never search for one.
pub fn may_have_sampled(state: &QueryState, tenant: Option<TenantId>, snapshot: &Snapshot, guard: &QueryGuard) -> bool {
    let Some(tenant) = tenant else { return false };
    let rules = state.ingest.active_rules();
    rules.may_have_sampled(tenant, snapshot.signal(), || executor::has_any_sampled(snapshot, guard))
}

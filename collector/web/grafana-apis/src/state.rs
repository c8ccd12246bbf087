//! The state of these APIs. Only Prometheus' routes for rules and deletes need more than the [`QueryState`].

use alerts::RuleRegistry;
use api_core::state::QueryState;
use axum::extract::FromRef;
use basics::TenantName;
use pipeline::DataBackup;
use std::sync::Arc;

/// The state of the handlers. Clones share everything.
#[derive(Clone)]
pub struct GrafanaState {
    /// The stores and the query pool.
    pub query: QueryState,
    /// The rules and alerts that Prometheus' API lists.
    pub rules: Arc<RuleRegistry>,
    /// Tells when acknowledged samples have reached the store. A delete waits for that.
    pub backup: Arc<DataBackup>,
    /// Called after series of a tenant were deleted, so that caches can drop their names.
    pub on_series_deleted: Arc<dyn Fn(&TenantName) + Send + Sync>,
}

impl FromRef<GrafanaState> for QueryState {
    fn from_ref(state: &GrafanaState) -> QueryState {
        state.query.clone()
    }
}

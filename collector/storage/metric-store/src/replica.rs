//! The parts of another collector's series, by its manifest.

use crate::MetricStoreError;
use crate::head::Head;
use crate::series_kind::SeriesKind;
use crate::snapshot::SeriesSnapshot;
use basics::{MemoryBudget, TenantId};
use engine::manifest::ManifestState;
use engine::{RemoteParts, SideFiles, Store};
use std::sync::Arc;

/// The sealed series of another collector. One thread follows its manifests; any thread takes snapshots.
#[derive(Debug)]
pub struct MetricReplica(Store<SeriesKind>);

impl MetricReplica {
    pub(crate) fn new(kind: SeriesKind, remote: Arc<dyn RemoteParts>, budget: &MemoryBudget) -> MetricReplica {
        MetricReplica(Store::replica(kind, Head::new(budget), remote))
    }

    /// Shows the parts of a manifest. Of the side files it reads only the tombstones.
    ///
    /// # Errors
    /// When a tombstone is missing or damaged, or a part needs a newer program. Nothing has changed then.
    pub fn follow(&self, state: ManifestState, side_files: &SideFiles) -> Result<(), MetricStoreError> {
        Ok(self.0.follow_series(state, side_files)?)
    }

    /// See [`Store::refetch_damaged`].
    pub fn refetch_damaged(&self) -> Vec<(engine::PartId, String)> {
        self.0.refetch_damaged()
    }

    /// Adds the parts of a tenant, by the owner's number, to a snapshot.
    pub(crate) fn add_to(&self, snapshot: &mut SeriesSnapshot, tenant: TenantId) {
        snapshot.add(tenant, [], self.0.tenant_view(tenant, |_| ()));
    }
}

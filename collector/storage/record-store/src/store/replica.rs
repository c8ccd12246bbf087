//! A read-only copy of another collector's store. One thread follows its manifests.

use super::RecordStore;
use crate::assemble::first_sequence_of;
use crate::columns::layout;
use engine::manifest::ManifestState;
use engine::{RemoteParts, SideFiles, StoreError};
use model::CollectorId;
use std::sync::Arc;

impl RecordStore {
    /// An empty replica of the store that `collector` has for this signal. It shares this store's cache of indexes.
    pub fn new_replica(&self, collector: CollectorId, remote: Arc<dyn RemoteParts>) -> RecordStore {
        RecordStore::with(self.signal, self.parts.new_replica(layout(self.signal).taken_in_by(collector), remote))
    }

    /// Shows the parts and deletes of a manifest, and in the same step drops the records in memory that those parts hold.
    /// [`RecordStore::appended`] is then at least the sealed position.
    ///
    /// # Errors
    /// When a tombstone is missing or damaged, or a part needs a newer program. Nothing has changed then.
    pub fn follow(&self, state: ManifestState, side_files: &SideFiles) -> Result<(), StoreError> {
        let (mut writing, sealed) = (self.writing(), state.sealed());
        self.parts.follow(state, side_files, first_sequence_of(sealed))?;
        writing.next = writing.next.max(sealed);
        Ok(())
    }
}

//! A replica of another collector's store of records: its parts by its manifests, and a head of what it has not sealed.
//!
//! Always true: a record moves from the head to a part in one step, so a snapshot has it once.

use super::{Records, hide};
use crate::layout::Layout;
use crate::manifest::ManifestState;
use crate::store::{PartKind, PartStore, RemoteParts, SideFiles, Store, StoreError};
use std::path::Path;
use std::sync::Arc;

impl PartStore {
    /// An empty replica that shares the index cache of this store, so that replicas need no memory for theirs.
    pub fn new_replica(&self, layout: Layout, remote: Arc<dyn RemoteParts>) -> PartStore {
        let Records { settings, index_cache, .. } = &self.kind;
        let kind = Records { layout: Arc::new(layout), settings: *settings, index_cache: index_cache.clone() };
        let head = kind.new_head();
        Store::replica(kind, head, remote)
    }

    /// Shows the parts and deletes of `state`, and drops the head's records below `first_unsealed`, which is a sequence.
    /// An error changes nothing. The caller does not append meanwhile.
    pub fn follow(&self, state: ManifestState, side_files: &SideFiles, first_unsealed: u64) -> Result<(), StoreError> {
        let dir = self.replica_dir.as_ref().expect("only a replica follows a manifest");
        // The new head takes the charges of the old one, so nothing may fail after it is built.
        dir.check_versions(&state, Records::FORMAT)?;
        let has_same_deletes = self.state().tombstones().eq(state.tombstones());
        let hidden = (!has_same_deletes).then(|| hide::read_hidden(side_files, Path::new(""), &state)).transpose()?;
        // It is freed here, and not under the readers' lock.
        let old_head = self.active_head();
        let head = Arc::new(old_head.split_off(first_unsealed));
        self.follow_with(state, &|view| {
            view.active = head.clone();
            if let Some(hidden) = &hidden {
                view.hidden = hidden.clone();
            }
        })
    }
}

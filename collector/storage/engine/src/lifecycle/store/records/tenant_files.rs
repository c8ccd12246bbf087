//! Lists a tenant's live files for other programs. Takes no lock and writes nothing, so the store may be in use.

use super::{Records, hide};
use crate::formats::hidden::HiddenSequences;
use crate::formats::layout::Layout;
use crate::formats::manifest::{Manifest, ManifestState};
use crate::formats::part::{PartSettings, RECORDS_FILE};
use crate::lifecycle::store::{LivePart, PartKind, StoreDir, StoreError};
use basics::{Disk, TenantId};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Attempts to read a store whose files are being replaced. The result of the last one is returned.
const ATTEMPTS_MAX: usize = 5;

/// The sealed records of one tenant, as one state of the manifest has them.
#[derive(Default)]
pub struct TenantFiles {
    /// The live parts on the local disk, each with the path of its Parquet file.
    pub parts: Vec<(PathBuf, LivePart)>,
    /// Deleted records that the parts may still hold.
    pub hidden: HiddenSequences,
    /// Parts that are in quarantine.
    pub quarantined_count: usize,
    /// Live parts that are not on the local disk.
    pub missing_count: usize,
}

impl TenantFiles {
    /// Passes the files of the store in `dir` to `describe`. Starts over if a merge may have removed some of them meanwhile.
    pub fn read(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        layout: Layout,
        tenant: TenantId,
        describe: &dyn Fn(&TenantFiles) -> Result<String, StoreError>,
    ) -> Result<String, StoreError> {
        let kind = Records::new(layout, PartSettings::SEALED);
        let store_dir = StoreDir::new(disk.clone(), dir);
        let mut attempts = 0;
        loop {
            let state = Manifest::read(&**disk, dir)?.unwrap_or_default();
            let result = TenantFiles::new(&kind, &store_dir, &state, tenant).and_then(|files| describe(&files));
            let later = Manifest::read(&**disk, dir)?.unwrap_or_default();
            let has_lost_parts = state.parts().any(|entry| entry.tenant == tenant && later.part(entry.id).is_none());
            attempts += 1;
            if attempts == ATTEMPTS_MAX || result.is_ok() && !has_lost_parts {
                return result;
            }
        }
    }

    fn new(kind: &Records, dir: &StoreDir, state: &ManifestState, tenant: TenantId) -> Result<TenantFiles, StoreError> {
        let hidden = hide::read_hidden_sequences(&*dir.disk, &dir.path, state, tenant)?;
        let mut files = TenantFiles { hidden, ..TenantFiles::default() };
        for entry in state.parts().filter(|entry| entry.tenant == tenant) {
            if !state.is_live(entry.id) {
                files.quarantined_count += 1;
            } else if dir.missing_files(entry, Records::FORMAT).next().is_some() {
                files.missing_count += 1;
            } else {
                let part = LivePart::open(kind, dir, entry.clone());
                files.parts.push((part.part().dir().join(RECORDS_FILE), part));
            }
        }
        Ok(files)
    }
}

//! Rebuilds damaged or missing indexes in a store that is not in use.
//!
//! A part with intact records is rewritten from them. The new part replaces the old one in one commit of the manifest, which
//! also ends a quarantine. A part with damaged records is reported and left alone.

use super::Records;
use crate::formats::layout::Layout;
use crate::formats::manifest::{Edit, Manifest, PartEntry, PartId};
use crate::formats::part::{PartSettings, RebuildDirs, RebuildFailure, rebuild};
use crate::lifecycle::store::{Durable, LivePart, PartKind, PartStore, StoreError};
use basics::{Disk, error_chain};
use std::path::Path;
use std::sync::Arc;

/// What a rebuild of indexes did.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RebuildReport {
    /// Intact parts, which were left alone.
    pub whole: u64,
    /// The old and the new id of each rebuilt part.
    pub rebuilt: Vec<(PartId, PartId)>,
    /// Parts whose records are damaged too, and how. They cannot be rebuilt.
    pub damaged: Vec<(PartId, String)>,
}

impl RebuildReport {
    /// Verifies each part of the store in `dir` and rebuilds those whose index is damaged or of another version; `None` when
    /// there is no store. No other process may use it meanwhile. After an error the parts rebuilt so far stay, and a retry
    /// continues with the rest.
    pub fn run(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        layout: Layout,
        settings: PartSettings,
    ) -> Result<Option<RebuildReport>, StoreError> {
        if Manifest::read(&**disk, dir)?.is_none() {
            return Ok(None);
        }
        PartStore::open(disk.clone(), dir, layout, settings)?.rebuild_indexes().map(Some)
    }
}

impl PartStore {
    fn rebuild_indexes(&self) -> Result<RebuildReport, StoreError> {
        self.learn_spellings();
        let mut report = RebuildReport::default();
        let Some(mut durable) = self.durable() else { return Ok(report) };
        let state = self.state();
        for entry in state.parts() {
            let is_intact = state.is_live(entry.id)
                && LivePart::open(&self.kind, &durable.dir, entry.clone()).part().verify_with_versions().is_ok();
            if is_intact {
                report.whole += 1;
                continue;
            }
            match self.rebuild_part(&mut durable, entry)? {
                Ok(id) => report.rebuilt.push((entry.id, id)),
                Err(what) => report.damaged.push((entry.id, what)),
            }
        }
        Ok(report)
    }

    /// The inner error says what is wrong with the part's records.
    fn rebuild_part(&self, durable: &mut Durable, entry: &PartEntry) -> Result<Result<PartId, String>, StoreError> {
        let scratch_id = durable.new_part_id();
        let id = durable.new_part_id();
        let dir = durable.dir.clone();
        let from = dir.part_dir(entry.id);
        let to = dir.part_dir(id);
        let scratch = dir.part_dir(scratch_id);
        let positions = RebuildDirs { from: &from, scratch, to: &to };
        let settings = PartSettings { group_records: self.kind.settings.group_records, ..PartSettings::MERGED };
        let written =
            rebuild(&dir.disk, &positions, Records::FORMAT.files(entry).records, &self.kind.layout, &settings);
        dir.remove_part(scratch_id);
        let new = match written.inspect_err(|_| dir.remove_part(id)) {
            Ok(written) => Records::FORMAT.entry(id, entry.tenant, entry.day, &written),
            Err(RebuildFailure::Records(error)) => return Ok(Err(error_chain(&error))),
            Err(RebuildFailure::Output(error)) => return Err(error.into()),
        };
        if let Some(what) = what_differs(entry, &new) {
            dir.remove_part(id);
            return Ok(Err(what));
        }
        self.commit(durable, &[Edit::RemovePart(entry.id), Edit::AddPart(new)], &|_| {})?;
        // The commit deletes the files of a live part, but not those of one in quarantine.
        dir.remove_part(entry.id);
        Ok(Ok(id))
    }
}

/// The new part must hold the records that the manifest lists for the old one.
fn what_differs(old: &PartEntry, new: &PartEntry) -> Option<String> {
    let is_same = old.records == new.records
        && old.time_min == new.time_min
        && old.time_max == new.time_max
        && old.sequence_min == new.sequence_min
        && old.sequence_max == new.sequence_max;
    (!is_same).then(|| format!("it has {} records, but the manifest lists {}", new.records, old.records))
}

#[cfg(test)]
mod tests;

//! Reads the records that were found, in their order.
//!
//! They are the newest, so they are in few row groups, some thousands of records apart. Only these records are read
//! from a row group, all at once.

use crate::limits::PICKED_GROUPS_MAX;
use crate::scan::{FoundRecord, PickedRecords, Sources};
use engine::{Batch, StoredGroup};
use filter::limits::OPEN_GROUPS_MAX;
use filter::{QueryGuard, Stop};
use std::collections::HashMap;
use std::sync::Arc;

/// Where the found records are.
#[derive(Debug)]
pub(crate) struct FoundRows<'s> {
    sources: &'s Sources,
    /// For each source, the records found in it, ascending.
    rows: HashMap<usize, Vec<usize>>,
    /// The open sources, the most recently used last.
    picked: Vec<(usize, PickedRecords)>,
}

impl<'s> FoundRows<'s> {
    pub(crate) fn new(sources: &'s Sources, found: &[FoundRecord]) -> FoundRows<'s> {
        let mut rows: HashMap<usize, Vec<usize>> = HashMap::new();
        for found in found {
            rows.entry(found.source).or_default().push(found.row);
        }
        for rows in rows.values_mut() {
            rows.sort_unstable();
            rows.dedup();
        }
        FoundRows { sources, rows, picked: Vec::new() }
    }

    /// The batch with a found record, and the record's number in it.
    pub(crate) fn open(&mut self, found: &FoundRecord, guard: &QueryGuard) -> Result<(Arc<Batch>, usize), Stop> {
        let index = self.picked.iter().position(|(source, _)| *source == found.source);
        match index {
            Some(index) => {
                let last = self.picked.remove(index);
                self.picked.push(last);
            }
            None => {
                self.make_room();
                let rows = &self.rows[&found.source];
                let picked = self.sources.picked(found.source, rows, guard).or_else(|_| {
                    self.picked.clear();
                    self.sources.picked(found.source, rows, guard)
                })?;
                self.picked.push((found.source, picked));
            }
        }
        let (_, picked) = self.picked.last().expect("one was pushed");
        let index = self.rows[&found.source].binary_search(&found.row).expect("it was noted when it was found");
        Ok((picked.batch.clone(), picked.row(found.row, index)))
    }

    /// Prepares for one more source. Neighbours in time are spread over all row groups of a stripe, which must stay open.
    fn make_room(&mut self) {
        let mut open_max = OPEN_GROUPS_MAX;
        for (_, picked) in &mut self.picked {
            if picked.batch.group().is_some_and(StoredGroup::is_clustered) {
                picked.release_pages();
                open_max += 1;
            }
        }
        if self.picked.len() >= open_max.min(PICKED_GROUPS_MAX) {
            self.picked.remove(0);
        }
    }

    /// Closes all sources except the most recently used.
    pub(crate) fn close_others(&mut self) {
        let others = self.picked.len().saturating_sub(1);
        self.picked.drain(..others);
    }
}

//! The series that a query has found so far, by their labels.

use super::Sources;
use hashbrown::HashTable;
use model::LabelSet;

#[derive(Default)]
pub(super) struct SeriesTable {
    by_hash: HashTable<usize>,
    hashes: Vec<u64>,
    pub(super) labels: Vec<LabelSet>,
    pub(super) sources: Vec<Sources>,
}

impl SeriesTable {
    /// The series with this hash whose labels are the right ones.
    pub(super) fn find(&self, hash: u64, are_right: &dyn Fn(&LabelSet) -> bool) -> Option<usize> {
        self.by_hash.find(hash, |series| self.hashes[*series] == hash && are_right(&self.labels[*series])).copied()
    }

    pub(super) fn add(&mut self, hash: u64, labels: LabelSet) -> usize {
        let series = self.labels.len();
        self.hashes.push(hash);
        self.labels.push(labels);
        self.sources.push(Sources::default());
        let hashes = &self.hashes;
        self.by_hash.insert_unique(hash, series, |series| hashes[*series]);
        series
    }
}

//! The data of other collectors that results lack.
//!
//! Not done here: keeping it up to date (`clickhouse-writer`).

use basics::Timestamp;
use model::TimeRange;
use parking_lot::RwLock;
use std::sync::Arc;
use std::time::Duration;

/// Records arrive this long after their own time, as a rule. A query that ends earlier than this before a collector went
/// missing is taken to be complete.
const ARRIVAL_MARGIN: Duration = Duration::from_secs(600);

/// Data that answers lack.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataGap {
    /// The collector that took it in.
    pub collector: Arc<str>,
    /// What it took in from this time on may be missing; `None` when all of its data may be.
    pub since: Option<Timestamp>,
}

/// All data that answers lack at present. Empty for a collector that works alone.
#[derive(Debug, Default)]
pub struct MissingData(RwLock<Vec<DataGap>>);

impl DataGap {
    /// True when a result about this range may lack some of it.
    pub fn meets(&self, range: TimeRange) -> bool {
        self.since.is_none_or(|since| range.end > since.saturating_sub(ARRIVAL_MARGIN))
    }
}

impl MissingData {
    /// What a result about this range may lack.
    pub fn within(&self, range: TimeRange) -> Vec<DataGap> {
        let all = self.0.read();
        all.iter().filter(|missing| missing.meets(range)).cloned().collect()
    }

    /// Notes what is missing of one collector.
    pub fn set(&self, missing: DataGap) {
        let mut all = self.0.write();
        all.retain(|other| other.collector != missing.collector);
        all.push(missing);
        all.sort_by(|left, right| left.collector.cmp(&right.collector));
    }

    /// Notes that nothing is missing of a collector.
    pub fn clear(&self, collector: &str) {
        let mut all = self.0.write();
        all.retain(|missing| *missing.collector != *collector);
    }
}

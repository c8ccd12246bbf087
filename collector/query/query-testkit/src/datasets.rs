//! Random stores and time ranges for property tests.

use crate::records::TENANT;
use crate::stores::{new_logs, store_with_parts};
use basics::{TenantId, Timestamp};
use model::{Record, TimeRange};
use proptest::collection::vec;
use proptest::prelude::*;
use record_store::{NewRecords, Snapshot};
use testkit::generate;

/// Requests of several tenants as they were sent, and what is stored of them.
pub struct Dataset {
    /// The stored records of [`TENANT`].
    pub snapshot: Snapshot,
    /// The records of [`TENANT`], in no order.
    pub records: Vec<Record>,
}

impl std::fmt::Debug for Dataset {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{} batches, {:#?}", self.snapshot.batches().len(), self.records)
    }
}

/// Some requests: each of one tenant, its records out of order and with rejected ones among them, cut into batches and
/// merged as the store likes; and behind some of them everything is moved into parts of small row groups.
pub fn dataset() -> impl Strategy<Value = Dataset> {
    let record = (generate::log_record(), prop_oneof![4 => Just(0u32), 1 => 1..3u32]);
    let request = (0..3u64, vec(record, 0..24), prop_oneof![3 => Just(false), 1 => Just(true)]);
    vec(request, 0..8).prop_map(|requests| {
        let store = store_with_parts();
        let mut records = Vec::new();
        for (position, (tenant, sent, is_sealed)) in (1..).zip(requests) {
            // One request in three is another tenant's.
            let tenant = if tenant == 0 { TenantId(17) } else { TENANT };
            let mut ordinals: Vec<u32> = Vec::new();
            let mut kept = Vec::new();
            for (mut record, rejected_before) in sent {
                let ordinal = ordinals.last().map_or(0, |last| last + 1) + rejected_before;
                // Time 0 would mean "not given".
                record.position.time = Timestamp(record.position.time.0 + 1);
                record.position.sequence = position << 20 | u64::from(ordinal);
                record.observed = record.position.time;
                ordinals.push(ordinal);
                kept.push(record);
            }
            let is_whole = ordinals.last().is_none_or(|last| *last as usize + 1 == ordinals.len());
            let ordinals = if !is_whole { Some(ordinals) } else { None };
            store.append(vec![NewRecords { tenant, ..new_logs(position, &kept, ordinals) }]);
            if tenant == TENANT {
                records.extend(kept);
            }
            if is_sealed && store.freeze() {
                store.seal().unwrap();
            }
        }
        Dataset { snapshot: store.snapshot(TENANT), records }
    })
}

/// A range of times around those of the records; empty ones too.
pub fn range() -> impl Strategy<Value = TimeRange> {
    prop_oneof![
        1 => Just(TimeRange::ALL),
        2 => (0..24i64, 0..24i64).prop_map(|(start, end)| TimeRange { start: Timestamp(start), end: Timestamp(end) }),
    ]
}

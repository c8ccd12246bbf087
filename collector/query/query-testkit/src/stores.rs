//! Stores that hold given records, in the head or in parts.

use crate::records::{NOW, TENANT};
use model::{Filter, Record};
use record_store::{NewRecords, PartSettings, RecordStore, Snapshot};
use std::path::Path;
use std::sync::Arc;
use testkit::decoded_records::to_log_batch;
use testkit::faulty_disk::FaultyDisk;

/// A store with one request of these records.
pub fn build_snapshot(records: &[Record]) -> Snapshot {
    let store = RecordStore::new(model::Signal::Logs);
    store.append(vec![new_logs(1, records, None)]);
    store.snapshot(TENANT)
}

/// A store on a disk of its own, whose parts have small row groups.
pub fn store_with_parts() -> RecordStore {
    let settings = PartSettings { group_records: 9, ..PartSettings::SEALED };
    RecordStore::open_with(model::Signal::Logs, Arc::new(FaultyDisk::new(1)), Path::new("/data/logs"), settings)
        .unwrap()
}

/// A store with one request of these records, all of them in a part.
pub fn build_sealed_snapshot(records: &[Record]) -> Snapshot {
    let store = store_with_parts();
    store.append(vec![new_logs(1, records, None)]);
    assert!(store.freeze());
    store.seal().unwrap();
    store.snapshot(TENANT)
}

/// The records as one request at this position of the write-ahead log.
pub fn new_logs(position: u64, records: &[Record], ordinals: Option<Vec<u32>>) -> NewRecords {
    let batch = to_log_batch(records);
    NewRecords { tenant: TENANT, position, received: NOW, batch, ordinals, reservation: None }
}

/// Checks which of the records `search` finds for a query, by their indexes: in the head, in a part, and by the reference.
#[track_caller]
pub fn check_search(query: &str, records: &[Record], want: &[usize], search: fn(&Snapshot, Filter) -> Vec<Record>) {
    let filter = search_lang::parse(query, NOW).unwrap_or_else(|error| panic!("{query}: {error}"));
    for (index, snapshot) in [("head", build_snapshot(records)), ("part", build_sealed_snapshot(records))] {
        let mut found: Vec<usize> = search(&snapshot, filter.clone()).iter().map(record_index).collect();
        found.sort_unstable();
        assert_eq!(found, want, "in the {index}, query: {query}");
    }
    let naive: Vec<usize> =
        (0..records.len()).filter(|index| testkit::naive::matches(&filter, &records[*index])).collect();
    assert_eq!(naive, want, "the reference, query: {query}");
}

fn record_index(record: &Record) -> usize {
    usize::try_from(record.position.sequence & 0xf_ffff).unwrap()
}

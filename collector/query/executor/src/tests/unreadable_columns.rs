//! An accumulator that only passes errors on never sees the values of a damaged column.

use crate::scan::{Accumulator, HeldMemory, Matches, Scan};
use filter::{CutShort, QueryGuard, Stop};
use model::{Signal, TimeRange};
use query_testkit::{NOW, TENANT, new_logs, record, unlimited_guard};
use record_store::{PartSettings, RecordStore};
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;

const RECORDS: usize = 20;
const GROUP_RECORDS: usize = 10;
const BODY: &str = "disk full";

#[derive(Default)]
struct Bodies(Vec<String>);

impl Accumulator for Bodies {
    fn add(&mut self, matches: &Matches<'_>, _held: &mut HeldMemory<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
        let bodies = matches.columns().body()?;
        self.0.extend(matches.rows().map(|row| bodies.value(row).to_owned()));
        Ok(())
    }
}

fn open(disk: &FaultyDisk) -> RecordStore {
    let settings = PartSettings { group_records: GROUP_RECORDS, ..PartSettings::SEALED };
    RecordStore::open_with(Signal::Logs, Arc::new(disk.clone()), Path::new("/logs"), settings).unwrap()
}

#[test]
fn an_unreadable_column_costs_its_row_group_and_is_reported() {
    let mut records = vec![record(BODY); RECORDS];
    for (record, time) in records.iter_mut().zip(NOW.0..) {
        record.position.time.0 = time;
    }
    let whole = FaultyDisk::new(1);
    let store = open(&whole);
    store.append(vec![new_logs(1, &records, None)]);
    assert!(store.freeze());
    store.seal().unwrap();
    drop(store);

    let file = whole.paths().into_iter().find(|path| path.ends_with("records.parquet")).unwrap();
    let mut has_lost_one_group = false;
    // Every column chunk is longer than this step.
    for offset in (0..whole.bytes(&file).len() as u64).step_by(17) {
        let disk = whole.copy();
        disk.flip(&file, offset, 3);
        let store = open(&disk);
        let guard = unlimited_guard();
        let scan = Scan::unfiltered(&store.snapshot(TENANT), TimeRange::ALL, &guard);
        let mut bodies = Bodies::default();
        let progress = scan.newest_first(&mut bodies, &guard);

        assert!(bodies.0.iter().all(|body| body == BODY), "byte {offset}");
        assert_eq!(progress.stop, None, "byte {offset}");
        assert_eq!(progress.scanned, bodies.0.len() as u64, "byte {offset}");
        assert_eq!(scan.flaw() == Some(CutShort::Damaged), bodies.0.len() < RECORDS, "byte {offset}");
        has_lost_one_group |= bodies.0.len() == RECORDS - GROUP_RECORDS;
    }
    assert!(has_lost_one_group);
}

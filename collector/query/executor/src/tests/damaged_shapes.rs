//! A search in a part whose stored shapes are damaged reads the texts instead.

use crate::matching::collect_matches;
use crate::scan::{Scan, Window};
use model::{Record, Signal, TimeRange};
use query_testkit::{NOW, TENANT, new_logs, record, unlimited_guard};
use record_store::{PartSettings, RecordStore};
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;

/// Letters that hardly compress, so that the shapes are most of the index.
fn letters(seed: u64) -> String {
    let states = std::iter::successors(Some(seed), |state: &u64| {
        Some(state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1))
    })
    .take(200);
    states.map(|state| char::from(b'a' + state.to_be_bytes()[0] % 26)).collect()
}

#[test]
fn damaged_shapes_are_tried_once_for_a_part_and_nothing_is_missed() {
    let disk = FaultyDisk::new(1);
    let settings = PartSettings { group_records: 9, ..PartSettings::SEALED };
    let open = || RecordStore::open_with(Signal::Logs, Arc::new(disk.clone()), Path::new("/logs"), settings).unwrap();
    let states = ["disk full", "disk\\nfull", "disk 7 fine"].iter().cycle();
    let records: Vec<Record> =
        (0..300).zip(states).map(|(seed, state)| record(&format!("{state} {}", letters(seed)))).collect();
    let store = open();
    store.append(vec![new_logs(1, &records, None)]);
    assert!(store.freeze());
    store.seal().unwrap();
    drop(store);
    let file = disk.paths().into_iter().find(|path| path.ends_with("index")).expect("a part");
    let bytes = disk.bytes(&file);
    let shapes = bytes.windows(8).position(|magic| magic == b"OTRSHAPE").expect("its shapes");
    disk.flip(&file, shapes as u64, 0);
    for (compiled, want) in [("full", 200), ("\"disk full\"", 200), ("NOT full", 100), ("\"7 fine\"", 100)] {
        let filter = search_lang::parse(compiled, NOW).unwrap();
        let store = open();
        let snapshot = store.snapshot(TENANT);
        let scan = Scan::new(&snapshot, &filter, Window::from_range(TimeRange::ALL), &query_testkit::unlimited_guard())
            .unwrap();
        let (result, _) = collect_matches(&scan, None, &unlimited_guard()).unwrap();
        assert_eq!(result.matched, want, "{compiled}");
        let read = scan.sources.work().index_bytes_read;
        assert!(read < 2 * bytes.len() as u64, "{compiled} read {read} bytes of an index of {}", bytes.len());
    }
}

use super::*;
use model::Signal;
use proptest::prelude::*;
use query_testkit::{Dataset, TENANT, build_guard, build_snapshot, dataset, exact, new_logs, record, unlimited_guard};
use record_store::RecordStore;
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;
use testkit::generate;

fn cursor(after: Option<u64>) -> ArrivalCursor {
    after.map(|after| ArrivalCursor::after(CollectorId(0), after)).unwrap_or_default()
}

/// By rising sequence.
fn arrived_since(dataset: &Dataset, filter: &Filter, after: Option<u64>) -> Vec<Record> {
    let mut found: Vec<Record> = dataset
        .records
        .iter()
        .filter(|record| after.is_none_or(|after| record.position.sequence > after))
        .filter(|record| testkit::naive::matches(filter, record))
        .cloned()
        .collect();
    found.sort_by_key(|record| record.position.sequence);
    found
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn whoever_asks_on_is_given_every_record_once_in_the_order_of_arrival(
        dataset in dataset(), filter in generate::filter(), after in proptest::option::of(0..9u64), records_max in 1..6usize,
    ) {
        let mut request =
            TailRequest { filter: filter.clone(), after: cursor(after.map(|after| after << 20)), records_max, backlog_max: 10_000 };
        let want = arrived_since(&dataset, &filter, after.map(|after| after << 20));
        let mut found = Vec::new();
        loop {
            let result = tail(&dataset.snapshot, &request, &unlimited_guard()).unwrap();
            prop_assert_eq!((result.missed, result.cut_short), (0, None));
            prop_assert!(result.records.len() <= records_max && result.next.after >= request.after.after);
            found.extend(result.records);
            request.after = result.next;
            if !result.has_more {
                break;
            }
        }
        prop_assert_eq!(exact(&found), exact(&want));
        let nothing = tail(&dataset.snapshot, &request, &unlimited_guard()).unwrap();
        prop_assert_eq!((nothing.records.len(), nothing.next, nothing.has_more), (0, request.after, false));
    }

    #[test]
    fn what_is_too_much_is_counted_and_the_newest_are_given(
        dataset in dataset(), filter in generate::filter(), backlog_max in 1..6usize, records_max in 1..6usize,
    ) {
        let mut request = TailRequest { filter: filter.clone(), after: cursor(None), records_max, backlog_max };
        let want = arrived_since(&dataset, &filter, None);
        let first = tail(&dataset.snapshot, &request, &unlimited_guard()).unwrap();
        let left_out = want.len().saturating_sub(backlog_max);
        prop_assert_eq!(first.missed, left_out as u64);
        let mut found = first.records;
        let mut has_more = first.has_more;
        request.after = first.next;
        while has_more {
            let result = tail(&dataset.snapshot, &request, &unlimited_guard()).unwrap();
            prop_assert_eq!(result.missed, 0);
            found.extend(result.records);
            request.after = result.next;
            has_more = result.has_more;
        }
        prop_assert_eq!(exact(&found), exact(&want[left_out..].to_vec()));
    }
}

#[test]
fn what_there_is_no_memory_for_is_missed_and_nothing_else() {
    let mut records = vec![record("small"), record(&"long ".repeat(100_000)), record("last")];
    records.push(record("very last"));
    let snapshot = build_snapshot(&records);
    let mut request = TailRequest { filter: Filter::All, after: cursor(None), records_max: 10, backlog_max: 10 };
    let mut found = Vec::new();
    let mut missed = 0;
    for _ in 0..10 {
        let result = tail(&snapshot, &request, &build_guard(1 << 30, 400_000)).unwrap();
        assert_eq!(result.cut_short, None);
        found.extend(result.records.iter().map(|record| record.body.to_string()));
        missed += result.missed;
        request.after = result.next;
    }
    assert_eq!((found, missed), (["\"small\"", "\"last\"", "\"very last\""].map(str::to_owned).to_vec(), 1));
}

#[test]
fn without_time_the_stream_goes_on_behind_what_was_not_looked_through() {
    let snapshot = build_snapshot(&[record("a")]);
    let request = TailRequest { filter: Filter::All, after: cursor(None), records_max: 10, backlog_max: 10 };
    let result = tail(&snapshot, &request, &build_guard(0, 1 << 30)).unwrap();
    assert_eq!((result.cut_short, result.next), (Some(CutShort::Deadline), cursor(Some(1 << 20))));
}

#[test]
fn a_damaged_part_is_reported_once_and_what_arrived_beside_it_is_given() {
    let dir = Path::new("/data/logs");
    let disk = FaultyDisk::new(1);
    let store = RecordStore::open(Signal::Logs, Arc::new(disk.clone()), dir).unwrap();
    store.append(vec![new_logs(1, &[record("in the part"), record("in the part too")], None)]);
    assert!(store.freeze());
    store.seal().unwrap();
    drop(store);
    let file = disk.paths().into_iter().find(|path| path.ends_with("records.parquet")).expect("a part");
    let bytes = disk.bytes(&file).len() as u64;
    let mut told = 0;
    for offset in (0..bytes).step_by(usize::try_from(bytes / 60).unwrap().max(1)) {
        let disk = disk.copy();
        disk.flip(&file, offset, 3);
        let Ok(store) = RecordStore::open(Signal::Logs, Arc::new(disk), dir) else { continue };
        store.append(vec![new_logs(2, &[record("in memory")], None)]);
        let mut request = TailRequest { filter: Filter::All, after: cursor(None), records_max: 10, backlog_max: 10 };
        let result = tail(&store.snapshot(TENANT), &request, &unlimited_guard()).unwrap();
        let bodies: Vec<String> = result.records.iter().map(|record| record.body.to_string()).collect();
        let (in_part, in_memory) = bodies.split_at(bodies.len() - 1);
        assert_eq!(in_memory, ["\"in memory\""], "at {offset}");
        let whole = ["\"in the part\"", "\"in the part too\""];
        assert_eq!(in_part, if result.flaw.is_some() { &whole[..0] } else { &whole[..] }, "at {offset}");
        told += u32::from(result.flaw.is_some());
        request.after = result.next;
        let later = tail(&store.snapshot(TENANT), &request, &unlimited_guard()).unwrap();
        assert_eq!((later.records.len(), later.flaw), (0, None), "at {offset}");
    }
    assert!(told > 20, "{told} answers told of damage");
}

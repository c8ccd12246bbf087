//! Samples of ranges with more row groups than a sample may read (issue 73).

use super::*;
use model::{Severity, Value};
use query_testkit::{NOW, TENANT, build_snapshot, new_logs, record_with, unlimited_guard};
use record_store::{PartSettings, RecordStore};
use std::sync::{Arc, LazyLock};
use testkit::faulty_disk::{Chance, FaultyDisk};

const GROUP_RECORDS: usize = 24;
const STORED: usize = 2 * SAMPLED_GROUPS_MAX * GROUP_RECORDS;
const IN_HEAD: usize = STORED / 20;

static RECORDS: LazyLock<Vec<Record>> = LazyLock::new(draw_records);
static STORE: LazyLock<RecordStore> = LazyLock::new(|| build_store(&RECORDS));

/// Errors are rare in the first half and frequent in the second. Fatal records are in few row groups.
fn draw_records() -> Vec<Record> {
    let mut chance = Chance::new(73);
    let mut records = Vec::new();
    for number in 0..STORED + IN_HEAD {
        let value = i64::try_from(number).unwrap();
        let mut record = record_with(&[("n", Value::Int(value))]);
        record.position.time.0 += value;
        if chance.once_in(if number < STORED / 2 { 16 } else { 2 }) {
            record.severity = Severity(17);
        }
        if number % 12_000 > 10_000 && number < STORED {
            record.severity = Severity(21);
        }
        records.push(record);
    }
    records
}

fn build_store(records: &[Record]) -> RecordStore {
    let settings = PartSettings { group_records: GROUP_RECORDS, ..PartSettings::SEALED };
    let disk = Arc::new(FaultyDisk::new(1));
    let store = RecordStore::open_with(model::Signal::Logs, disk, "/logs".as_ref(), settings).unwrap();
    store.append(vec![new_logs(1, &records[..STORED], None)]);
    store.seal_all().unwrap();
    store.append(vec![new_logs(2, &records[STORED..], None)]);
    store
}

/// The result, and the numbers of the sampled records in ascending order.
fn draw_sample(snapshot: &Snapshot, filter: &Filter) -> (SampleResult, Vec<usize>) {
    let request = SampleRequest { filter, range: TimeRange::ALL, records_max: 5_000 };
    let mut numbers = Vec::new();
    let result = sample(snapshot, request, &unlimited_guard(), &mut |record, _| {
        numbers.push(usize::try_from(record.position.time.0 - NOW.0).unwrap());
        Ok(())
    });
    numbers.sort_unstable();
    (result.unwrap(), numbers)
}

#[test]
fn a_long_range_is_counted_exactly_and_sampled_evenly() {
    let records = &*RECORDS;
    let snapshot = STORE.snapshot(TENANT);
    // Rollups count the first two, but not the third.
    for (query, is_counted) in [("level=error", true), ("NOT level=error", true), ("level=error n>=0", false)] {
        let filter = search_lang::parse(query, NOW).unwrap();
        let is_match = |number: &usize| testkit::naive::matches(&filter, &records[*number]);
        let all: Vec<usize> = (0..records.len()).filter(is_match).collect();
        let (result, numbers) = draw_sample(&snapshot, &filter);
        assert_eq!((result.matched, result.cut_short), (all.len() as u64, None), "{query}");
        assert!(numbers.len() >= SAMPLED_GROUPS_MAX && numbers.iter().all(is_match), "{query}");
        assert!(numbers.is_sorted_by(|current, next| current < next), "{query}: a record was drawn twice");
        for end in [STORED / 4, STORED / 2, STORED] {
            let share = |list: &[usize]| list.partition_point(|number| *number < end) as f64 / list.len() as f64;
            assert!((share(&numbers) - share(&all)).abs() < 0.03, "{query}, before {end}");
        }
        if is_counted {
            assert!(result.work.groups_opened <= SAMPLED_GROUPS_MAX as u64, "{query}: {:?}", result.work);
        }
    }
}

#[test]
fn matches_in_few_row_groups_of_a_long_range_give_the_sample_of_the_head() {
    let filter = search_lang::parse("level=fatal", NOW).unwrap();
    let (result, numbers) = draw_sample(&STORE.snapshot(TENANT), &filter);
    let (want, want_numbers) = draw_sample(&build_snapshot(&RECORDS[..STORED]), &filter);
    assert!(want.matched > want_numbers.len() as u64);
    assert_eq!((result.matched, numbers), (want.matched, want_numbers));
}

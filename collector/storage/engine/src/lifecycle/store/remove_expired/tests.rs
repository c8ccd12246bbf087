use crate::expiry::{RetentionRule, RetentionRules};
use crate::formats::part::PartSettings;
use crate::lifecycle::retention::RetentionSettings;
use crate::lifecycle::store::tests::{DAY, DIR, TENANTS, part_dirs, sequences};
use crate::lifecycle::store::{DeletedRecords, MergeOutcome, PartStore, StoreError};
use crate::tests::{Sample, attribute, batch, new_layout, sample, text};
use basics::{TenantId, Timestamp, ignore_error};
use model::Stream;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use testkit::faulty_disk::FaultyDisk;
use testkit::store_faults::{StoreWorkload, check_every_fault};

const TENANT: TenantId = TENANTS[0];
const MINUTE: i64 = DAY / 1_440;
const HOUR: i64 = 60 * MINUTE;
/// The services of these tests, and the days that [`rules`] keeps them. The last has no rule.
const SERVICES: [(&str, i64); 3] = [("debug", 3), ("access", 730), ("shop", 30)];

fn days(count: i64) -> Duration {
    Duration::from_nanos((count * DAY).cast_unsigned())
}

fn rules() -> RetentionRules {
    let rule = |(service, keep): &(&str, i64)| RetentionRule {
        services: vec![(*service).into()],
        keep: days(*keep),
        ..RetentionRule::default()
    };
    RetentionRules { rules: SERVICES[..2].iter().map(rule).collect(), ..RetentionRules::uniform(days(30)) }
}

fn open(disk: &FaultyDisk, rules: RetentionRules) -> Result<PartStore, StoreError> {
    let settings = PartSettings { group_records: 64, ..PartSettings::SEALED };
    let store = PartStore::open(Arc::new(disk.clone()), Path::new(DIR), new_layout(), settings)?;
    store.retain_by(rules);
    Ok(store)
}

/// Seals one part. The services take turns, and a record's sequence is its place in `times`.
fn fill(store: &PartStore, times: &[i64]) {
    let streams = SERVICES.map(|(name, _)| {
        Arc::new(Stream { resource: vec![attribute("service.name", text(name))], ..Stream::default() })
    });
    let samples: Vec<Sample> = (0..)
        .zip(times)
        .zip(streams.iter().cycle())
        .map(|((sequence, time), stream)| Sample { stream: stream.clone(), ..sample(*time, sequence) })
        .collect();
    store.append(TENANT, batch(&samples), None);
    store.freeze(times.len() as u64);
    store.seal().unwrap();
}

/// One record a minute, through the first day.
fn whole_day() -> Vec<i64> {
    (0..1_440).map(|minute| minute * MINUTE).collect()
}

/// Does all that maintenance would do now. Returns how many records that wrote.
fn maintain(store: &PartStore, now: i64) -> Result<u64, StoreError> {
    let mut written = 0;
    while let MergeOutcome::Merged(report) = store.merge(Timestamp(now), &|| false)? {
        written += report.records;
    }
    store.expire(RetentionSettings { keep: days(30), bytes_max: None }, Timestamp(now))?;
    Ok(written)
}

/// The records that have not expired at this moment.
fn unexpired(times: &[i64], keeps: [i64; 3], now: i64) -> Vec<u64> {
    let records = (0..).zip(times).zip(keeps.iter().cycle());
    records.filter(|((_, time), keep)| **time + **keep * DAY >= now).map(|((sequence, _), _)| sequence).collect()
}

/// Follows a day's part through the days on which it expires. Returns the records written on each of them.
fn follow(rules: RetentionRules, keeps: [i64; 3]) -> Vec<u64> {
    let disk = FaultyDisk::new(1);
    let times = whole_day();
    let store = open(&disk, rules).unwrap();
    fill(&store, &times);
    let mut written = Vec::new();
    for day in BTreeSet::from(keeps) {
        let mut sum = 0;
        for now in (-12..300).map(|step| day * DAY + step * 5 * MINUTE + 1) {
            sum += maintain(&store, now).unwrap();
            let found: BTreeSet<u64> = sequences(&store, TENANT).into_iter().collect();
            assert_eq!(found.len() as u64, store.part_stats().records, "each record is there once");
            assert!(found.is_superset(&unexpired(&times, keeps, now).into_iter().collect()), "lost at {now}");
            assert!(
                found.is_subset(&unexpired(&times, keeps, now - 50 * MINUTE).into_iter().collect()),
                "late at {now}"
            );
            assert!(part_dirs(&disk) == store.part_stats().parts && part_dirs(&disk) <= 13);
        }
        written.push(sum);
    }
    assert_eq!((store.part_stats().parts, store.ledger_bases()), (0, vec![(TENANT, 1_440)]));
    written
}

#[test]
fn changed_rules_apply_to_what_is_stored_and_deleted_records_stay_deleted() {
    let disk = FaultyDisk::new(1);
    let times = whole_day();
    let store = open(&disk, RetentionRules::uniform(days(30))).unwrap();
    fill(&store, &times);
    assert_eq!(maintain(&store, 10 * DAY).unwrap(), 0);
    let time_min = Timestamp(0);
    let time_max = Timestamp(DAY);
    let now = Timestamp(40 * DAY);
    store.hide(DeletedRecords { tenant: TENANT, sequences: vec![1], time_min, time_max, next: 2, now }).unwrap();
    drop(store);

    let store = open(&disk, rules()).unwrap();
    // Before the part is examined, the default retention must not remove it.
    assert_eq!(store.expire(RetentionSettings { keep: days(30), bytes_max: None }, now).unwrap().aged, 0);
    assert_eq!(maintain(&store, now.0).unwrap(), 479);
    assert_eq!(sequences(&store, TENANT), unexpired(&times, [3, 730, 30], now.0)[1..]);
}

#[test]
fn a_part_without_expired_records_is_not_rewritten_although_its_rollup_leaves_that_open() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk, rules()).unwrap();
    fill(&store, &[20 * HOUR, 0, HOUR]);
    assert_eq!(maintain(&store, 3 * DAY + 19 * HOUR).unwrap(), 0);
    assert_eq!(maintain(&store, 3 * DAY + 20 * HOUR + 1).unwrap(), 2);
}

#[test]
fn days_left_allows_for_each_retention() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk, rules()).unwrap();
    fill(&store, &whole_day());
    maintain(&store, DAY).unwrap();
    // A third of each day stays 3 days and a third 30 days, which takes the space of 11 days. The last third fills the rest.
    let bytes_max = Some(store.part_stats().file_bytes * 51);
    let left = store.days_left(RetentionSettings { keep: days(30), bytes_max }, 0.0, Timestamp(DAY)).unwrap();
    assert!(left.days.is_some_and(|days| (115.0..125.0).contains(&days)), "{left:?}");
}

/// A part is split into two slices and a remainder.
struct Split;

impl Split {
    const TIMES: [i64; 7] = [0, 0, 0, 2 * HOUR, HOUR, HOUR, 9 * HOUR];
    const NOW: i64 = 3 * DAY + HOUR;

    fn check(store: &PartStore) {
        let after = unexpired(&Split::TIMES, [3, 730, 30], Split::NOW);
        let found = sequences(store, TENANT);
        assert!(found == after || found == (0..7).collect::<Vec<_>>(), "{found:?}");
    }
}

impl StoreWorkload for Split {
    type Store = PartStore;
    type Writes = ();

    fn run(&self, disk: &FaultyDisk) -> (Option<PartStore>, ()) {
        let store = open(disk, rules()).unwrap();
        fill(&store, &Split::TIMES);
        for _ in 0..2 {
            ignore_error(maintain(&store, Split::NOW), "the fault under test may last");
        }
        (Some(store), ())
    }

    fn check_running(&self, store: &PartStore, (): &()) {
        Split::check(store);
    }

    fn check_restart(&self, disk: &FaultyDisk, (): &()) {
        let store = open(disk, rules()).unwrap();
        Split::check(&store);
        maintain(&store, Split::NOW).unwrap();
        assert_eq!(sequences(&store, TENANT), [1, 2, 3, 4, 5, 6]);
        assert_eq!((store.part_stats().parts, part_dirs(disk)), (3, 3));
    }
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn records_with_a_longer_retention_are_rewritten_once_for_each_shorter_one() {
        assert_eq!(follow(rules(), SERVICES.map(|(_, keep)| keep)), [1_744, 1_258, 778]);
    }

    #[test]
    #[ignore = "suite proofs"]
    fn a_split_survives_every_fault_of_the_disk() {
        let disk = FaultyDisk::new(1);
        fill(&open(&disk, rules()).unwrap(), &Split::TIMES);
        check_every_fault(&Split, disk.call_count());
    }

    #[test]
    #[ignore = "suite proofs"]
    fn under_the_default_retention_each_record_leaves_within_the_hour_and_is_rewritten_less_than_twice() {
        // docs/design/write-path.md#expiry quotes these figures.
        assert_eq!(follow(RetentionRules::uniform(days(30)), [30; 3]), [2_364]);
    }
}

//! What queries are told.

use super::*;

fn with_name(name: &str) -> SeriesSelection {
    let name = LabelMatcher { name: "__name__".into(), test: LabelTest::Equal(name.into()), is_negated: false };
    SeriesSelection { matchers: vec![name], ..all_time() }
}

fn sample(number: usize, time_ms: i64, value: f64) -> Request {
    Request::floats(0, [(number, time_ms, value.to_bits())])
}

#[test]
fn who_asks_twice_is_answered_alike_whatever_comes_meanwhile() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let mut requests = vec![sample(0, 1_000, 1.0), sample(1, 1_000, 2.0)];
    for request in &requests {
        write(&store, request);
    }
    let snapshot = store.snapshot(TENANTS[0]);
    let before = answered(&snapshot, &all_time()).unwrap();
    for request in [sample(0, 2_000, 3.0), sample(4, 2_000, 4.0)] {
        write(&store, &request);
        requests.push(request);
        seal(&store, &requests).unwrap();
    }
    merge_all(&store);
    assert_eq!(answered(&snapshot, &all_time()).unwrap(), before);
    drop(snapshot);
    check_all(&store, &requests);
}

#[test]
fn what_comes_right_after_a_seal_is_in_no_result_that_was_requested_before() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let mut requests = vec![sample(0, 1_000, 1.0)];
    write(&store, &requests[0]);
    seal(&store, &requests).unwrap();
    let snapshot = store.snapshot(TENANTS[0]);
    requests.push(sample(0, 2_000, 2.0));
    write(&store, &requests[1]);
    assert_eq!(answered(&snapshot, &all_time()).unwrap(), expected(&requests[..1], 0, &all_time()));
    check_all(&store, &requests);
}

#[test]
fn files_of_merged_parts_stay_as_long_as_somebody_reads_them() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let mut requests = Vec::new();
    for step in 0..3 {
        requests.push(sample(0, step * 15_000, 1.0));
        write(&store, &requests[requests.len() - 1]);
        seal(&store, &requests).unwrap();
    }
    let files = || disk.paths().iter().filter(|path| path.ends_with("series.parquet")).count();
    let snapshot = store.snapshot(TENANTS[0]);
    merge_all(&store);
    assert_eq!(files(), 4);
    assert_eq!(answered(&snapshot, &all_time()).unwrap(), expected(&requests, 0, &all_time()));
    drop(snapshot);
    assert_eq!(files(), 1);
    assert_eq!(store.lifecycle().part_stats().records, 3);
}

#[test]
fn labels_are_listed_by_name_and_value_of_what_matches_in_the_range() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let mut requests: Vec<Request> = (0..9).map(|number| sample(number, 1_000, 1.0)).collect();
    for request in &requests {
        write(&store, request);
    }
    seal(&store, &requests).unwrap();
    requests.push(sample(10, DAY_MS * 2, 1.0));
    write(&store, &requests[9]);
    let snapshot = store.snapshot(TENANTS[0]);
    let names = |selection: &SeriesSelection| snapshot.label_names(selection, &Patient).unwrap().join(" ");
    let values =
        |label, selection: &SeriesSelection| snapshot.label_values(label, selection, &Patient).unwrap().join(" ");
    assert_eq!(names(&all_time()), "Zone __name__ instance job");
    assert_eq!(names(&with_name("up")), "__name__ instance");
    assert_eq!(values("instance", &all_time()), "host-0 host-1 host-2 host-3");
    assert_eq!(values("instance", &with_name("requests_total")), "host-0 host-1 host-2");
    assert_eq!(values("__name__", &all_time()), "requests_total up");
    assert_eq!(values("instance", &SeriesSelection { first_ms: DAY_MS, ..all_time() }), "host-3");
    assert_eq!(values("absent", &all_time()), "");
}

#[test]
fn a_series_without_samples_for_long_leaves_the_memory_and_keeps_its_history() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let mut requests = vec![sample(0, 0, 1.0)];
    let number = store.write(TENANTS[0], |sink| {
        let number = sink.series(&series(0)).unwrap();
        assert!(sink.append(number, 0, 1.0));
        number
    });
    for step in 1..12 {
        requests.push(sample(1, step * 600_000, 1.0));
        write(&store, &requests[requests.len() - 1]);
        seal(&store, &requests).unwrap();
    }
    assert_eq!(store.head_stats().series, 1);
    assert!(!store.write(TENANTS[0], |sink| sink.append(number, 7_000_000, 1.0)), "the number is not known any more");
    write(&store, &sample(5, 1, 1.0));
    assert!(!store.write(TENANTS[0], |sink| sink.append(number, 7_000_000, 1.0)), "nor that of another series");
    requests.extend([sample(5, 1, 1.0), sample(0, 7_000_000, 3.0)]);
    write(&store, &requests[requests.len() - 1]);
    check_all(&store, &requests);
}

#[test]
fn a_copy_of_a_store_in_use_opens_and_has_all_that_was_sealed() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let mut requests: Vec<Request> = (0..9).map(|number| sample(number, 1_000, 1.0)).collect();
    for request in &requests {
        write(&store, request);
    }
    seal(&store, &requests).unwrap();
    let copy = Path::new("/data/copy");
    disk.create_dir_all(copy).unwrap();
    let backup = store.backup(copy).unwrap();
    assert_eq!((backup.records, backup.sealed), (9, 9));
    requests.push(sample(0, 2_000, 2.0));
    write(&store, &requests[9]);
    seal(&store, &requests).unwrap();
    merge_all(&store);
    drop(store);
    disk.sync_dir(Path::new("/data")).unwrap();
    disk.cut_power(UnsyncedFate::Lost);
    let store = MetricStore::open(Arc::new(disk), copy, SETTINGS, &MemoryBudget::new(GIB)).unwrap();
    replay(&store, &requests[..9]);
    check_all(&store, &requests[..9]);
}

#[test]
fn parts_go_by_age() {
    use engine::retention::RetentionSettings;
    use std::time::Duration;
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let requests = [sample(0, 0, 1.0), sample(0, DAY_MS * 5, 2.0)];
    for request in &requests {
        write(&store, request);
    }
    seal(&store, &requests).unwrap();
    let keep = RetentionSettings { keep: Duration::from_secs(86_400), bytes_max: None };
    let report = store.lifecycle().expire(keep, Timestamp::from_millis(DAY_MS * 5)).unwrap();
    assert_eq!((report.aged, report.records), (1, 1));
    assert_eq!(answered(&store.snapshot(TENANTS[0]), &all_time()).unwrap(), expected(&requests[1..], 0, &all_time()));
    assert_eq!(store.ledger_bases(), [(TENANTS[0], 2)], "what went was stored all the same");
}

#[test]
fn expired_samples_leave_a_part_that_has_later_ones() {
    use engine::expiry::{RetentionRule, RetentionRules};
    use std::time::Duration;
    const HOUR_MS: i64 = DAY_MS / 24;
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let rule = RetentionRule {
        tenants: vec![basics::TenantName::default_tenant()],
        keep: Duration::from_secs(86_400),
        ..RetentionRule::default()
    };
    let tenant_names = Arc::new(|tenant| (tenant == TENANTS[0]).then(basics::TenantName::default_tenant));
    store.lifecycle().retain_by(RetentionRules { rules: [rule].into(), default: Duration::MAX, tenant_names });
    let requests =
        [sample(1, 0, 1.0), sample(0, HOUR_MS, 2.0), sample(0, 3 * HOUR_MS, 3.0), sample(0, 23 * HOUR_MS, 4.0)];
    for request in &requests {
        write(&store, request);
    }
    seal(&store, &requests).unwrap();
    let now = Timestamp::from_millis(DAY_MS + 2 * HOUR_MS);
    while store.lifecycle().merge(now, &|| false).unwrap() != engine::MergeOutcome::Idle {}
    assert_eq!(answered(&store.snapshot(TENANTS[0]), &all_time()).unwrap(), expected(&requests[2..], 0, &all_time()));
    let stats = store.lifecycle().part_stats();
    assert_eq!(
        (stats.parts, stats.records, disk.paths().iter().filter(|path| path.ends_with("index")).count()),
        (2, 2, 2)
    );
}

#[test]
fn the_listed_metrics_are_those_of_the_series_in_the_range() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let requests: Vec<Request> = (0..60).zip(0..).map(|(number, time)| sample(number, time * 7 % 60, 1.0)).collect();
    for request in &requests {
        write(&store, request);
    }
    seal(&store, &requests).unwrap();
    let snapshot = store.snapshot(TENANTS[0]);
    for first_ms in 0..60 {
        let selection = SeriesSelection { first_ms, last_ms: first_ms + first_ms % 9, ..all_time() };
        let found = snapshot.find(&selection, &Patient).unwrap();
        let mut names: Vec<Box<str>> =
            found.iter().filter_map(|series| series.labels.value("__name__")).map(|name| Box::from(&**name)).collect();
        names.sort();
        names.dedup();
        assert_eq!(snapshot.label_values("__name__", &selection, &Patient).unwrap(), names, "{first_ms}");
    }
}

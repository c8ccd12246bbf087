//! Deleted series stay deleted, whatever fails and whenever the power is cut.

use super::histograms::{exemplar, histogram};
use super::*;
use testkit::store_faults::{StoreWorkload, check_every_fault};

fn select_instance(instance: &str) -> SeriesSelection {
    let matcher = LabelMatcher { name: "instance".into(), test: LabelTest::Equal(instance.into()), is_negated: false };
    SeriesSelection { matchers: vec![matcher], ..all_time() }
}

/// One sample for series of `host-0` and `host-1`.
fn request(tenant: usize, time_ms: i64) -> Request {
    Request::floats(tenant, [0, 3].map(|number| (number, time_ms, 2.5f64.to_bits())))
}

/// Writes, deletes what is in a part and in the head, writes the series again, and removes the deleted samples.
struct Workload;

/// The write-ahead log, and what a store may hold: one state, or two after a delete that failed.
type Writes = (Vec<Request>, Vec<Vec<Request>>);

impl StoreWorkload for Workload {
    type Store = MetricStore;
    type Writes = Writes;

    fn run(&self, disk: &FaultyDisk) -> (Option<MetricStore>, Writes) {
        let Ok(store) = open(disk) else { return (None, (Vec::new(), vec![Vec::new()])) };
        let mut log = vec![request(0, 1_000)];
        write(&store, &log[0]);
        let _left_to_the_delete = seal(&store, &log);
        log.push(request(0, 2_000));
        write(&store, &log[1]);
        let mut states = vec![without(&log, 0, &select_instance("host-0"))];
        states.extend(delete(&store, &log, 0, &select_instance("host-0")).err().map(|_| log.clone()));
        let later = request(0, 1_500);
        write(&store, &later);
        for requests in states.iter_mut().chain([&mut log]) {
            requests.push(later.clone());
        }
        for _ in 0..3 {
            drop(store.lifecycle().merge(LATER, &|| false));
        }
        (Some(store), (log, states))
    }

    fn check_running(&self, store: &MetricStore, writes: &Writes) {
        let (_, states) = writes;
        let answered = answered(&store.snapshot(TENANTS[0]), &all_time()).unwrap();
        assert!(states.iter().any(|state| answered == expected(state, 0, &all_time())), "{answered:?}");
    }

    fn check_restart(&self, disk: &FaultyDisk, written: &Writes) {
        let store = open(disk).unwrap();
        replay(&store, &written.0);
        self.check_running(&store, written);
        merge_all(&store);
        self.check_running(&store, written);
        assert_eq!(store.lifecycle().part_stats().hidden_records, 0);
    }
}

#[test]
fn a_deleted_series_leaves_results_and_listings_at_once_and_the_disk_after_a_minute() {
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let mut log = vec![request(0, 1_000), request(1, 1_000), request(0, DAY_MS)];
    let value = Value::Histogram(histogram(ResetHint::Delta, &[1.0]));
    log[2].points.push((1, 5, Point { start_ms: 1, value }));
    log[2].exemplars.push((2, exemplar(7, 1.0, "secret")));
    for request in &log {
        write(&store, request);
    }
    assert_eq!(delete(&store, &log, 0, &select_instance("host-0")).unwrap(), 3);
    let left = without(&log, 0, &select_instance("host-0"));
    let snapshot = store.snapshot(TENANTS[0]);
    check_all(&store, &left);
    assert_eq!(snapshot.label_values("instance", &all_time(), &Patient).unwrap().join(" "), "host-1");
    assert_eq!(snapshot.label_names(&all_time(), &Patient).unwrap().join(" "), "Zone __name__ instance");
    assert!(snapshot.histogram_names(&all_time(), &Patient).unwrap().is_empty());

    let copy = Path::new("/data/copy");
    disk.create_dir_all(copy).unwrap();
    store.backup(copy).unwrap();
    check_all(&MetricStore::open(Arc::new(disk.clone()), copy, SETTINGS, &MemoryBudget::new(GIB)).unwrap(), &left);

    let merge = || store.lifecycle().merge(DELETED_AT, &|| false).unwrap();
    assert_eq!(merge(), MergeOutcome::Idle);
    assert!(store.hurry_removal(TENANTS[0]) && !store.hurry_removal(TENANTS[1]));
    while merge() != MergeOutcome::Idle {}
    let stats = store.lifecycle().part_stats();
    assert_eq!((stats.records, stats.hidden_records, store.hurry_removal(TENANTS[0])), (4, 0, false));
    assert!(disk.list(&Path::new(DIR).join("tombstones")).unwrap().is_empty());
    check_all(&store, &left);
}

#[test]
fn samples_that_were_never_logged_are_deleted_too() {
    for log in [vec![], vec![request(0, 1_000)]] {
        let store = open(&FaultyDisk::new(1)).unwrap();
        for request in &log {
            write(&store, request);
        }
        seal(&store, &log).unwrap();
        let all = [&log[..], &[request(0, 2_000)]].concat();
        write(&store, &all[log.len()]);
        delete(&store, &log, 0, &select_instance("host-0")).unwrap();
        merge_all(&store);
        check_all(&store, &without(&all, 0, &select_instance("host-0")));
    }
}

#[test]
fn a_delete_during_a_merge_covers_its_output_and_no_part_of_the_next_run() {
    for is_cut_off in [false, true] {
        let disk = FaultyDisk::new(1);
        let store = open(&disk).unwrap();
        let mut log = Vec::new();
        for time_ms in [1_000, 2_000, 3_000] {
            log.push(request(0, time_ms));
            write(&store, &log[log.len() - 1]);
            seal(&store, &log).unwrap();
        }
        let once = std::cell::OnceCell::new();
        let selection = SeriesSelection { first_ms: 2_000, ..select_instance("host-0") };
        store
            .lifecycle()
            .merge(LATER, &|| {
                // The first calls come before the merge has begun its output.
                let is_merging = disk.list(&Path::new(DIR).join("parts")).unwrap().len() == 4;
                is_merging && *once.get_or_init(|| delete(&store, &log, 0, &selection).unwrap()) == 1 && is_cut_off
            })
            .unwrap();
        let mut left = without(&log, 0, &selection);
        check_all(&store, &left);
        drop(store);
        disk.cut_power(UnsyncedFate::Lost);
        let store = open(&disk).unwrap();
        for requests in [&mut log, &mut left] {
            requests.push(request(0, 4_000));
        }
        replay(&store, &log);
        seal(&store, &log).unwrap();
        check_all(&store, &left);
    }
}

#[test]
fn a_delete_whose_search_is_stopped_never_reaches_the_newest_values() {
    struct Impatient;
    impl QueryWatch for Impatient {
        fn worked(&self, _: usize) -> Result<(), SeriesError> {
            Err(SeriesError::Stopped("timed out".to_owned()))
        }
        fn holds(&self, _: isize) -> Result<(), SeriesError> {
            Ok(())
        }
    }
    let store = open(&FaultyDisk::new(1)).unwrap();
    let log = [request(0, 1_000)];
    write(&store, &log[0]);
    let selectors = vec![select_instance("host-0").matchers];
    let delete = SeriesDelete { tenant: TENANTS[0], selectors, first_ms: 0, last_ms: 2_000 };
    let stopped = store.delete(&delete, DELETED_AT, &|_| panic!("the newest values were dropped"), &Impatient);
    assert!(matches!(stopped, Err(MetricStoreError::Search(_))));
    check_all(&store, &log);
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn no_fault_brings_back_a_deleted_sample_or_takes_a_later_one() {
        check_every_fault(&Workload, 0);
    }
}

//! Every call of the disk fails once, in each way it can.

use super::*;
use testkit::store_faults::{StoreWorkload, check_every_fault};

fn workload() -> Vec<Step> {
    let write = |tenant, number: usize, time_ms| {
        let samples = (0..4).map(|index| {
            (number + index, time_ms + i64::try_from(index).unwrap() * 1_000, (index as f64 / 4.0).to_bits())
        });
        let mut request = Request::floats(tenant, samples);
        // Some parts have only floats.
        if number == 2 && time_ms > DAY_MS {
            let value = Value::Histogram(histograms::histogram(ResetHint::Delta, &[1.0, 0.0, 3.0]));
            request.points.push((0, time_ms + 1, Point { start_ms: 7, value }));
            request.exemplars.push((0, histograms::exemplar(time_ms, 0.5, "a")));
        }
        Step::Write(request)
    };
    let mut steps = vec![write(0, 0, DAY_MS - 2_000), write(1, 1, 5_000), Step::Seal];
    for round in 0..3 {
        steps.extend([write(0, round, DAY_MS + 9_000), write(0, 2, DAY_MS - 2_500), Step::Seal, Step::Merge]);
    }
    steps.push(write(1, 4, 6_000));
    steps
}

/// Runs the workload as a process would: what fails is tried again once, or left to the next one.
fn run(disk: &FaultyDisk, steps: &[Step]) -> (Option<MetricStore>, Vec<Request>) {
    let mut requests = Vec::new();
    let Ok(store) = open(disk) else { return (None, requests) };
    for step in steps {
        match step {
            Step::Write(request) => {
                write(&store, request);
                requests.push(request.clone());
            }
            Step::Seal => {
                if seal(&store, &requests).is_err() {
                    let _again = store.seal();
                }
            }
            Step::Merge => drop(store.lifecycle().merge(LATER, &|| false)),
            Step::Restart | Step::Delete(..) => unreachable!("a fault restarts, and deletes have their own workload"),
        }
        // What has failed or not: all that was written is there.
        if !disk.is_stopped() && disk.faults().iter().all(|(_, fault)| !fault.is_silent()) {
            for (number, tenant) in TENANTS.into_iter().enumerate() {
                if let Ok(answered) = answered(&store.snapshot(tenant), &all_time()) {
                    assert_eq!(answered, expected(&requests, number, &all_time()));
                }
            }
        }
    }
    (Some(store), requests)
}

struct Workload(Vec<Step>);

impl StoreWorkload for Workload {
    type Store = MetricStore;
    type Writes = Vec<Request>;

    fn run(&self, disk: &FaultyDisk) -> (Option<MetricStore>, Vec<Request>) {
        run(disk, &self.0)
    }

    fn check_running(&self, store: &MetricStore, requests: &Vec<Request>) {
        check_all(store, requests);
    }

    fn check_restart(&self, disk: &FaultyDisk, requests: &Vec<Request>) {
        let store = open(disk).unwrap();
        replay(&store, requests);
        check_all(&store, requests);
        let part_dirs = disk.list(&Path::new(DIR).join("parts")).unwrap().len() as u64;
        assert_eq!(part_dirs, store.lifecycle().part_stats().parts, "nothing is left over");
        seal(&store, requests).unwrap();
        merge_all(&store);
        check_all(&store, requests);
    }
}

#[test]
fn a_damaged_part_is_put_aside_and_the_others_answer() {
    let disk = FaultyDisk::new(3);
    let store = open(&disk).unwrap();
    let request = |time_ms| Request::floats(0, [(1, time_ms, 2.5f64.to_bits())]);
    let mut requests = Vec::new();
    for time_ms in [1_000, DAY_MS + 1_000] {
        requests.push(request(time_ms));
        write(&store, &requests[requests.len() - 1]);
        seal(&store, &requests).unwrap();
    }
    let path = disk.paths().into_iter().find(|path| path.ends_with("series.parquet")).unwrap();
    for offset in 4..disk.bytes(&path).len() as u64 {
        disk.flip(&path, offset, 1);
    }
    let damage = |selection: &SeriesSelection| answered(&store.snapshot(TENANTS[0]), selection);
    assert!(matches!(damage(&all_time()), Err(SeriesError::Damaged(_))));
    assert!(store.lifecycle().quarantine_damaged().len() <= 1);
    let second_day = SeriesSelection { first_ms: DAY_MS, ..all_time() };
    assert_eq!(damage(&second_day).unwrap(), expected(&requests, 0, &second_day), "another day is not affected");
    assert!(matches!(damage(&all_time()), Err(SeriesError::Damaged(_))), "what is missing is still said");
    let snapshot = store.snapshot(TENANTS[0]).past_damage();
    assert_eq!(answered(&snapshot, &all_time()).unwrap(), expected(&requests, 0, &second_day));
    assert_eq!(snapshot.damage().len(), 1, "{:?}", snapshot.damage());
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn no_fault_at_any_call_loses_or_alters_a_sample() {
        check_every_fault(&Workload(workload()), 0);
    }

    #[test]
    #[ignore = "suite proofs"]
    fn a_flipped_bit_is_damage_and_never_another_result() {
        let disk = FaultyDisk::new(3);
        let (_, requests) = run(&disk, &workload());
        let parts: Vec<_> = disk.paths().into_iter().filter(|path| path.starts_with("data/metrics/parts")).collect();
        assert!(parts.len() > 4, "{parts:?}");
        let mut damaged = 0;
        for path in parts {
            for offset in (0..disk.bytes(&path).len() as u64).step_by(if cases(1).cases > 1 { 1 } else { 3 }) {
                let disk = disk.copy();
                disk.start_again();
                disk.flip(&path, offset, u32::try_from(offset % 8).unwrap());
                let store = open(&disk).unwrap();
                replay(&store, &requests);
                for (number, tenant) in TENANTS.into_iter().enumerate() {
                    let snapshot = store.snapshot(tenant);
                    let exemplars = snapshot.exemplars(&all_time(), &Patient);
                    match answered(&snapshot, &all_time()).and_then(|samples| Ok((samples, exemplars?))) {
                        Ok(answered) => {
                            assert_eq!(answered.0, expected(&requests, number, &all_time()));
                            assert_eq!(answered.1, expected_exemplars(&requests, number));
                        }
                        Err(SeriesError::Damaged(what)) => {
                            assert!(!what.contains("/data"), "{what}");
                            damaged += 1;
                        }
                        Err(SeriesError::Stopped(what)) => panic!("{what}"),
                    }
                }
                if offset % 24 == 0 {
                    let disk: Arc<dyn Disk> = Arc::new(disk);
                    let check = MetricStore::check(&disk, Path::new(DIR)).unwrap().unwrap();
                    assert_eq!(check.damaged.len(), 1, "{path:?} at {offset}");
                }
            }
        }
        assert!(damaged > 100, "{damaged}");
    }
}
